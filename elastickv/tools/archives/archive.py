"""The timelines of an archive, from which a cluster can be restored to any moment. A `store` keeps their files:

    backups     each has the data after a log entry (`storage.backup_file`)
    entries     each has the log entries after a log entry, up to the next of these files (`storage.log.archive_format`)
    status      up to which log entry and time everything is archived

Backups and entries may be compressed (`compression`).

A *timeline* is one history without gaps. It ends when the log of the cluster does not continue it: because the nodes
were set back to an older copy of their disks, or have deleted entries before they were archived. Archives of format 1
have only one timeline, which may have gaps.

Times are steady time (`kv.time_corrections`), so they also rise when the cluster time is set back.
"""

from __future__ import annotations

import logging
from abc import ABC, abstractmethod
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, fields
from itertools import chain, pairwise
from typing import Any, BinaryIO, Final, Literal, Protocol

from elastickv.kv.hybrid_clock import earliest, milliseconds
from elastickv.kv.replication.effects import decode
from elastickv.kv.time_corrections import CORRECTIONS_KEY, Corrections
from elastickv.raft.types import Entry, EntryKind
from elastickv.storage.backup_file import BackupReader, Header
from elastickv.storage.codec import Corruption, NewerFormat
from elastickv.tools.archives.compression import stored_records, stored_records_backwards

_log = logging.getLogger(__name__)

BACKUP: Final = ".backup"
ENTRIES: Final = ".entries"


class InColdStorage(Corruption):
    """A lifecycle rule has moved a file to Glacier or the like. As with a damaged one, only its data are missing."""


class File(Protocol):
    """A backup or a file with entries. Its text is its name for messages.

    Reading raises Corruption or FileNotFoundError if it is damaged or gone, and PermissionError or ConnectionError if
    nothing is known about it."""

    def open(self, mode: Literal["rb"], /) -> BinaryIO: ...

    def unlink(self) -> None: ...


@dataclass(frozen=True, slots=True)
class Status:
    """Up to where everything is archived. The files may already contain more."""

    since: int = 0
    """No log entry is missing between this one and `index`."""
    index: int = 0
    unix_ms: int = 0
    """The newest time that can be restored, with all writes that were acknowledged before. Until the timeline has a
    backup, it is that of the timeline before."""

    @classmethod
    def of(cls, record: Mapping[str, Any]) -> Status:
        return cls(**{field.name: int(record[field.name]) for field in fields(cls) if field.name in record})


class Timeline(ABC):
    def __init__(self, cluster_id: str, location: str, cluster_location: str) -> None:
        self.cluster_id = cluster_id
        self.location = location
        self.cluster_location = cluster_location
        """The location of all timelines of the cluster. A restore accepts this, or `location` for one timeline."""
        self._warnings: set[str] = set()

    @abstractmethod
    def files(self, suffix: str) -> Sequence[tuple[int, File]]:
        """Return the files of one kind with their indexes, in order."""

    @abstractmethod
    def status(self) -> Status:
        """Return the status, which is empty if its file is damaged. Then only the entries tell how far the timeline
        reaches."""

    @abstractmethod
    def read(self, files: Sequence[Any]) -> Iterator[bytes]:
        """Yield the content of each of these files with entries. Raises FileNotFoundError."""

    def headers(self) -> list[tuple[Header, File]]:
        """Return all backups, oldest first. Those whose header cannot be read are logged once, and left out."""
        found = []
        for index, path in self.files(BACKUP):
            try:
                with path.open("rb") as file:
                    header = BackupReader(file, str(path)).header
                if header.index != index:
                    raise Corruption(f"{path} is damaged: it contains the index {header.index}")
                found.append((header, path))
            except (NewerFormat, PermissionError, ConnectionError):
                raise
            except (Corruption, OSError) as error:
                self._warn_once(f"a backup is not used: {error}")
        return found

    def _warn_once(self, text: str) -> None:
        if text not in self._warnings:
            self._warnings.add(text)
            _log.warning("%s", text)

    def tail(self) -> list[Entry]:
        """Return the last entry with a timestamp, and those after it; nothing when there is none.

        A timestamp is unique, unlike an index and a term, which are used again after nodes were set back.
        """
        try:
            with suppress(FileNotFoundError):  # the archiver has just merged files
                return self._tail()
            return self._tail()
        except InColdStorage as error:
            self._warn_once(f"the end of a timeline is not known: {error}")
            return []

    def _tail(self) -> list[Entry]:
        tail: list[Entry] = []
        for _, file in reversed(self.files(ENTRIES)):
            with file.open("rb") as stream:
                data = stream.read()
            for entry in (entry for record in stored_records_backwards(data) for entry in reversed(record.entries)):
                if tail and entry.index + 1 < tail[0].index:
                    return []
                if not tail or entry.index < tail[0].index:
                    tail.insert(0, entry)
                    if timestamp_of(entry):
                        return tail
        return []

    def end_ms(self, before_ms: int = 0) -> int:
        """Return the newest time in the timeline. `before_ms` is subtracted from the time of the last entry."""
        entries = (milliseconds(timestamp_of(entry)) - before_ms for entry in self.tail())
        return max([self.status().unix_ms, *entries, *(header.steady_ms for header, _ in self.headers())])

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
        failed_at = -1
        while True:
            try:
                for entries in self._entries_after(index):
                    yield entries
                    index = entries[-1].index
                return
            except (Corruption, FileNotFoundError) as error:
                # The archiver may have merged files since they were listed.
                if failed_at == index:
                    raise Corruption(str(error)) from None
                failed_at = index

    def _entries_after(self, index: int) -> Iterator[Sequence[Entry]]:
        end = self.status().index  # first, because the archive may be growing
        files = self.files(ENTRIES)
        first = max((number for number, (after, _) in enumerate(files) if after <= index), default=0)
        for data in self.read([file for _, file in files[first:]]):
            for record in stored_records(data):
                last = record.previous_index + len(record.entries)
                if last <= index:
                    continue
                if record.previous_index > index:
                    raise Corruption(f"{self.location} lacks the log entries {index + 1} to {record.previous_index}")
                yield record.entries[index - record.previous_index :]
                index = last
        if index < end:
            raise Corruption(f"{self.location} lacks the log entries {index + 1} to {end}")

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
