"""The files of an archive, from which a cluster can be restored to any moment.

    <cluster ID>/                    the present timeline of a cluster
        <index>.backup               the data after the log entry `index` (`storage.backup_file`)
        <index>.entries              the log entries after the entry `index`, up to the next of these files
        status.json                  up to which log entry and time everything is archived
    <cluster ID>.<number>/           its former timelines, with the same files
    id                               the name under which the cluster knows this archive
    lock                             locked by the process that writes these files

A *timeline* is one history without gaps. It ends when the log of the cluster does not continue it: because the nodes
were set back to an older copy of their disks, or have deleted entries before they were archived. Archives of format 1
have only one timeline, which may have gaps.

Times are steady time (`kv.time_corrections`), so they also rise when the cluster time is set back.
"""

from __future__ import annotations

import logging
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, fields
from itertools import chain, pairwise
from pathlib import Path
from typing import Final

import orjson

from elastickv.kv.effects import decode
from elastickv.kv.hybrid_clock import earliest
from elastickv.kv.time_corrections import CORRECTIONS_KEY, Corrections
from elastickv.raft.types import Entry, EntryKind
from elastickv.storage.backup_file import BackupReader, Header
from elastickv.storage.codec import Corruption, NewerFormat
from elastickv.storage.durable import write_file
from elastickv.storage.log_archive import read_entries

_log = logging.getLogger(__name__)

BACKUP, ENTRIES, STATUS = ".backup", ".entries", "status.json"
ID: Final = "id"
LOCK: Final = "lock"


@dataclass(frozen=True, slots=True)
class Status:
    """Up to where everything is archived (status.json). The files may already contain more."""

    since: int = 0
    """No log entry is missing between this one and `index`."""
    index: int = 0
    unix_ms: int = 0
    """The newest time that can be restored, with all writes that were acknowledged before. Until the timeline has a
    backup, it is that of the timeline before."""


class Archive:
    """The files of one timeline."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.cluster_id, _, number = directory.name.partition(".")
        self.number = int(number) if number.isdecimal() else 0
        """0 for the present timeline. Former ones are numbered from 1, the oldest first."""
        self._damaged: set[Path] = set()

    def files(self, suffix: str) -> list[tuple[int, Path]]:
        """Return the files with their indexes, in order."""
        return sorted((int(path.stem), path) for path in self.directory.glob(f"*{suffix}") if path.stem.isdecimal())

    def path(self, index: int, suffix: str) -> Path:
        return self.directory / f"{index:016}{suffix}"

    def headers(self) -> list[tuple[Header, Path]]:
        """Return all backups, oldest first. Those whose header cannot be read are logged once, and left out."""
        found = []
        for index, path in self.files(BACKUP):
            try:
                with path.open("rb") as file:
                    header = BackupReader(file, str(path)).header
                if header.index != index:
                    raise Corruption(f"{path} is damaged: it contains the index {header.index}")
                found.append((header, path))
            except (NewerFormat, PermissionError):
                raise
            except (Corruption, OSError) as error:
                if path not in self._damaged:
                    self._damaged.add(path)
                    _log.warning("a backup is not used: %s", error)
        return found

    def note(self, status: Status) -> None:
        write_file(self.directory / STATUS, orjson.dumps(status))

    def status(self) -> Status:
        """Without an intact file, only the entries themselves tell how far the timeline reaches."""
        try:
            record = orjson.loads((self.directory / STATUS).read_bytes())
            return Status(**{field.name: int(record[field.name]) for field in fields(Status) if field.name in record})
        except (FileNotFoundError, ValueError, TypeError):
            return Status()

    def tail(self) -> list[Entry]:
        """Return the last entry with a timestamp, and those after it; nothing when there is none.

        A timestamp is unique, unlike an index and a term, which are used again after nodes were set back.
        """
        tail: list[Entry] = []
        for _, path in reversed(self.files(ENTRIES)):
            for entry in reversed([entry for record in read_entries(path) for entry in record.entries]):
                if tail and entry.index + 1 < tail[0].index:
                    return []
                if not tail or entry.index < tail[0].index:
                    tail.insert(0, entry)
                    if timestamp_of(entry):
                        return tail
        return []

    def last_index(self) -> int:
        """Return the last log entry that was archived; 0 when there is none."""
        return max([self.status().index, *(entry.index for entry in self.tail())])

    def newest_timestamp(self) -> int:
        """Return a hybrid timestamp that is at least as new as those in all files."""
        backups = (earliest(header.steady_ms + 1) for header, _ in self.headers())
        return max([*backups, *map(timestamp_of, self.tail())], default=0)

    def corrections(self) -> Corrections:
        """Return all corrections of the cluster time. This reads the entries after the newest backup."""
        found = Corrections()
        for header, _ in self.headers()[-1:]:
            found = Corrections(header.time_corrections)
            with suppress(Corruption):
                for entry in chain.from_iterable(self.entries_after(header.index)):
                    may_have_one = entry.kind is EntryKind.NORMAL and CORRECTIONS_KEY in entry.data
                    if may_have_one and (record := decode(entry.data).puts.get(CORRECTIONS_KEY)):
                        found = Corrections.decode(record)
        return found

    def entries_after(self, index: int) -> Iterator[Sequence[Entry]]:
        """Yield the archived entries after this index, some at a time. Raises Corruption when one is missing."""
        end = self.status().index  # first, because the archive may be growing
        files = self.files(ENTRIES)
        for number, (_, path) in enumerate(files):
            if number + 1 < len(files) and files[number + 1][0] <= index:
                continue
            for record in read_entries(path):
                last = record.previous_index + len(record.entries)
                if last <= index:
                    continue
                if record.previous_index > index:
                    raise Corruption(f"{self.directory} lacks the log entries {index + 1} to {record.previous_index}")
                yield record.entries[index - record.previous_index :]
                index = last
        if index < end:
            raise Corruption(f"{self.directory} lacks the log entries {index + 1} to {end}")

    def prune(self, now: float, keep: float) -> None:
        """Delete what is not needed to restore the cluster to each moment of the last `keep` seconds."""
        old = [header for header, _ in self.headers() if header.steady_ms / 1000 <= now - keep]
        if not old:
            return
        oldest = old[-1].index
        for index, path in self.files(BACKUP):
            if index < oldest:
                path.unlink()
        for (_, path), (following, _) in pairwise(self.files(ENTRIES)):
            if following <= oldest:
                path.unlink()


def timestamp_of(entry: Entry) -> int:
    """Return the hybrid timestamp of an entry; 0 for those that change no data."""
    return decode(entry.data).timestamp if entry.kind is EntryKind.NORMAL else 0


def timelines(path: Path) -> list[Archive]:
    """Return the timelines in the directory of an archive, of a cluster or of one former timeline, each cluster's from
    the oldest to the present one."""
    own = Archive(path.resolve())
    if not _is_timeline(own):
        found = [Archive(each) for each in path.iterdir() if each.is_dir()]
    elif own.number:
        found = [own]
    else:
        found = [own, *former_timelines(own)]
    return sorted(filter(_is_timeline, found), key=lambda each: (each.cluster_id, not each.number, each.number))


def former_timelines(present: Archive) -> list[Archive]:
    beside = map(Archive, present.directory.parent.glob("*.*"))
    return [each for each in beside if each.cluster_id == present.cluster_id and each.number]


def _is_timeline(archive: Archive) -> bool:
    return bool(archive.files(BACKUP) or archive.files(ENTRIES) or (archive.directory / STATUS).exists())
