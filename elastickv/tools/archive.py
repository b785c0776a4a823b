"""`elastickv archive`: archives a running cluster continuously."""

from __future__ import annotations

import json
from contextlib import closing, suppress
from dataclasses import dataclass
from pathlib import Path

from elastickv.config import BOOLEAN, UsageError, duration, flag
from elastickv.tools import archive_locations
from elastickv.tools.frame import Action, Call, Tool
from elastickv.tools.settings import SecretSettings


@dataclass(frozen=True, slots=True)
class ArchiveSettings(SecretSettings):
    """Flags of `elastickv archive`"""

    every: float = flag("every", duration(least=1), "24h", "time between two complete backups")
    keep: float = flag("keep", duration(least=1), "168h", "how far back the cluster can be restored to any second")
    as_json: bool = flag("json", BOOLEAN, "false", "write the results and the log as JSON, even on a terminal")
    check: bool = flag(
        "check",
        BOOLEAN,
        "false",
        "do not archive, but check that the archive can be written, and create it if there is none; for a bucket, "
        "also check its versioning, Object Lock and lifecycle rules",
    )
    change_password: bool = flag(
        "changePassword",
        BOOLEAN,
        "false",
        "do not archive, but change the password of the archive to the first line of the password file; another line "
        "must contain the current password",
    )
    forget: bool = flag(
        "forget",
        BOOLEAN,
        "false",
        "do not archive, but tell the cluster that it no longer has an archive; needs no DIRECTORY",
    )


USAGE = f"""\
Usage: elastickv archive DIRECTORY [flags]
       elastickv archive --forget [flags]

Archives a running cluster continuously, until you stop the command. The archive gets complete backups and, between
them, every change within a second or two. `elastickv restore DIRECTORY --until TIME` then restores the data of any
second. Put the directory where it does not fail together with the nodes.

If a node fails, the archiver reads from another node, and after a restart it continues where it stopped. If several
machines run this command with the same directory, one machine archives, and another takes over when that machine fails.

The cluster keeps the log entries that the archive still needs, and warns when the archive is behind.

{archive_locations.HELP}
"""


def _archive(call: Call[ArchiveSettings]) -> None:
    from elastickv.observability.logs import Logging
    from elastickv.pb import raftadmin_pb2 as pb
    from elastickv.tools.archiving.archiver import Archiver
    from elastickv.tools.archiving.follower import Schedule
    from elastickv.tools.backups.client import call_leader

    settings, secret = call.settings, call.use_credentials()
    if settings.forget + settings.check + settings.change_password > 1:
        raise UsageError("use only one of --forget, --check and --changePassword")
    if settings.forget:
        call.warn_unused("with --forget", "every", "keep")
        call_leader(settings.address_texts, pb.RecordArchiveRequest(forget=True), pb.RecordArchiveResponse, secret)
        call.result(
            {"archive": None}, "the cluster has no archive now, unless `elastickv archive` still runs somewhere"
        )
        return

    def credentials() -> tuple[str, str]:
        return _cluster_of(settings.secret_dir), call.use_credentials(again=True)

    with closing(archive_locations.open_store(call.operands[0])) as store:
        if settings.check:
            call.warn_unused("with --check", "every", "keep")
            name = store.prepare()
            facts, lines = store.examine()
            call.result({"archive": name, **facts}, "\n".join([f"{store.location} can be used", *lines]))
        elif settings.change_password:
            call.warn_unused("with --changePassword", "every", "keep")
            changed = store.change_password()
            call.result({"changed": changed}, f"{store.location} {'now' if changed else 'already'} has this password")
        else:
            with Logging("json" if settings.as_json else "auto", "info"), suppress(KeyboardInterrupt):
                Archiver(store, settings.address_texts, Schedule(settings.every, settings.keep), credentials).run()


def _cluster_of(data_dir: Path | None) -> str:
    """Return the ID of the cluster whose secret is in this directory, or an empty text."""
    with suppress(OSError, ValueError, KeyError, TypeError):
        if data_dir is not None:
            return str(json.loads((data_dir / "identity.json").read_bytes())["cluster_id"])
    return ""


archive = Tool(
    "archive", USAGE, {"": Action(ArchiveSettings, _archive, ("DIRECTORY",), instead="forget")}, has_drafts=True
)
