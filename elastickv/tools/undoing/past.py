"""Opens the data of an earlier time. No node runs with it, so nothing expires while it is read."""

from __future__ import annotations

import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import datetime
from pathlib import Path
from typing import NamedTuple

from elastickv.config import UsageError
from elastickv.kv.views.view import View
from elastickv.long_work import Kind, Work
from elastickv.redis_api.codecs import glob
from elastickv.redis_api.values import key_scans
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.records import Record
from elastickv.tools.archives.restore_points import Source, time_text
from elastickv.tools.progress_bar import showing
from elastickv.tools.recovery import directories
from elastickv.tools.recovery.restoring import unix_ms, with_source


class Past(NamedTuple):
    view: View
    """Its `now_ms` is the time of the data."""
    cluster_id: str
    scratch: Path
    """A directory for temporary files."""

    def __str__(self) -> str:
        return f"cluster {self.cluster_id} at {time_text(self.view.now_ms)}"


def matching_records(db: Database, pattern: bytes) -> Iterator[tuple[bytes, Record]]:
    """Yield the keys that match a pattern, with their records. An exact name needs no scan."""
    name = glob.literal(pattern)
    if name is None:
        yield from key_scans.records(db, matches=glob.matcher(pattern))
    elif (record := db.lookup(name)) is not None:
        yield name, record


@contextmanager
def opened(file: str, until: datetime | None, cluster_id: str, scratch: Path | None) -> Iterator[Past]:
    """Restore a backup or an archive into a temporary directory. Raises what `directories.restore` does."""
    with tempfile.TemporaryDirectory(prefix="elastickv-undo-", dir=scratch) as directory:
        path = Path(directory)

        def attempt(source: Source) -> Source:
            if source.later is None and (until or cluster_id):
                raise UsageError(f"{'--until' if until else '--cluster'} needs an archive, and {file} is a backup")
            if source.later is not None and not until:
                raise UsageError("an archive needs --until; `elastickv restore SOURCE --list` shows the times")
            directories.restore(source.reader, path, "undo", "localhost:1", later=source.later or (), work=work)
            return source

        with Work(Kind.RESTORE) as work, showing(work.progress):
            source = with_source(file, unix_ms(until), attempt, cluster_id)
        with directories.restored_view(path, source.unix_ms) as view:
            yield Past(view, source.reader.header.cluster_id, path)
