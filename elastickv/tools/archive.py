"""`elastickv archive`: archives a running cluster continuously."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from elastickv.config import BOOLEAN, duration, flag
from elastickv.tools.frame import Action, Call, Tool
from elastickv.tools.settings import SecretSettings


@dataclass(frozen=True, slots=True)
class ArchiveSettings(SecretSettings):
    """Flags of `elastickv archive`"""

    every: float = flag("every", duration(least=1), "24h", "time between two complete backups")
    keep: float = flag("keep", duration(least=1), "168h", "how far back the cluster can be restored to any second")
    as_json: bool = flag(
        "json", BOOLEAN, "false", "write the log as JSON, also on a terminal, and the result of --forget"
    )
    forget: bool = flag(
        "forget", BOOLEAN, "false", "instead, tell the cluster that it has no archive any more; needs no DIRECTORY"
    )


USAGE = """\
Usage: elastickv archive DIRECTORY [flags]
       elastickv archive --forget [flags]

Archives a running cluster continuously, until it is stopped: complete backups, and between them every change within a
second. `elastickv restore DIRECTORY --until TIME` restores the data of any second. The directory must not fail
together with the nodes. If nodes fail, it uses others, and after a restart it goes on where it was. If several
machines run it with the same directory, one of them archives, and another one continues when that one fails.

The cluster keeps the log entries that the archive still needs, and warns when the archive is behind.

"""


def _archive(call: Call[ArchiveSettings]) -> None:
    from elastickv.observability.logs import Logging
    from elastickv.pb import raftadmin_pb2 as pb
    from elastickv.tools.backups.archiver import Archiver
    from elastickv.tools.backups.client import call_leader
    from elastickv.tools.backups.follower import Schedule

    settings, secret = call.settings, call.use_credentials()
    if settings.forget:
        call.warn_unused("with --forget", "every", "keep")
        call_leader(settings.address_texts, pb.RecordArchiveRequest(forget=True), pb.RecordArchiveResponse, secret)
        call.result(
            {"archive": None}, "the cluster has no archive now, unless `elastickv archive` still runs somewhere"
        )
        return
    with Logging("json" if settings.as_json else "auto", "info"), suppress(KeyboardInterrupt):
        schedule, directory = Schedule(settings.every, settings.keep), Path(call.operands[0])
        Archiver(directory, settings.address_texts, schedule, lambda: call.use_credentials(again=True)).run()


archive = Tool(
    "archive", USAGE, {"": Action(ArchiveSettings, _archive, ("DIRECTORY",), instead="forget")}, has_drafts=True
)
