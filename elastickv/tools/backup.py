"""`elastickv backup`: writes all data of a running cluster to a file."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import asdict, dataclass, replace
from datetime import UTC, datetime
from pathlib import Path
from typing import BinaryIO

from elastickv.config import duration, flag
from elastickv.files import writing
from elastickv.tools.frame import Action, Call, Tool, to_stderr
from elastickv.tools.settings import SecretSettings


@dataclass(frozen=True, slots=True)
class BackupSettings(SecretSettings):
    """Flags of `elastickv backup`"""

    timeout: float = flag("timeout", duration(least=1), "1h", "how long the backup may take")


USAGE = """\
Usage: elastickv backup FILE [flags]

Writes all data of a running cluster to a file, or to standard output if FILE is "-". The backup contains every write
that was acknowledged before the command. It comes from a follower if possible, and clients can go on reading and
writing. A program such as restic can encrypt the backup and store it elsewhere:

  elastickv backup - | restic backup --stdin --stdin-filename elastickv.backup

"""


def _backup(call: Call[BackupSettings]) -> None:
    from elastickv.tools.backups.client import receive

    settings, file, secret = call.settings, call.operands[0], call.use_credentials()
    with _target(file) as target:
        node, reader = receive(settings.address_texts, target, timeout=settings.timeout, secret=secret)
    header, end = reader.header, reader.end
    assert end is not None
    facts = {"node": node, **asdict(header), **asdict(end)}
    at = datetime.fromtimestamp(header.unix_ms / 1000, UTC).isoformat(timespec="seconds")
    text = f"{end.keys} keys of cluster {header.cluster_id} at index {header.index}, {at}, from {node}: {end.digest}"
    # Standard output may be the backup.
    (replace(call, show=to_stderr) if file == "-" else call).result(facts, text)


@contextmanager
def _target(file: str) -> Iterator[BinaryIO]:
    if file != "-":
        with writing(Path(file)) as target:
            yield target
        return
    yield sys.stdout.buffer
    sys.stdout.buffer.flush()


backup = Tool("backup", USAGE, {"": Action(BackupSettings, _backup, ("FILE",))}, has_drafts=True)
