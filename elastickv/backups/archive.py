"""Keeps a directory up to date from which a cluster can be restored to any second.

    <cluster ID>/<index>.backup      the data after the log entry `index` (`storage.backup_file`)
    <cluster ID>/<index>.entries     the log entries after the entry `index`, up to the next of these files
    <cluster ID>/status.json         up to which log entry and time everything is archived
    lock                             locked by the process that writes these files

The log entries arrive continuously, so only the last second is missing when all machines are lost at once. New backups
are made at the same time, regularly, and when entries are missing because this program did not run for too long.
"""

from __future__ import annotations

import fcntl
import logging
import os
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, fields, replace
from datetime import UTC, datetime
from itertools import pairwise
from pathlib import Path
from typing import BinaryIO, Final

import orjson

from elastickv.admin.client import AdminClient, AdminError
from elastickv.admin.cluster import ask_members, summary
from elastickv.backups.client import STATUS_SECONDS, candidates, receive
from elastickv.errors import KvError
from elastickv.files import writing
from elastickv.kv.effects import decode
from elastickv.kv.hybrid_clock import earliest
from elastickv.pb import raftadmin_pb2 as pb
from elastickv.raft.types import Entry, EntryKind
from elastickv.storage.backup_file import BackupReader, Header
from elastickv.storage.codec import Corruption
from elastickv.storage.durable import rename, write_file
from elastickv.storage.log_archive import decode_entries, read_entries

_log = logging.getLogger(__name__)

BACKUP, ENTRIES, STATUS = ".backup", ".entries", "status.json"
_LOCK: Final = "lock"
_FILE_BYTES: Final = 64 << 20
_RETRY_SECONDS: Final = 1.0
_CONNECTION_SECONDS: Final = 600.0
"""After this time another node may be a better source."""
_KEEPALIVE_SECONDS: Final = 1.5
"""A dead node is noticed after twice this time. With `_RETRY_SECONDS` and `STATUS_SECONDS`, the archive continues from
another node after 7 seconds. The goal is to lose less than 10 seconds of writes."""
_BACKUP_SECONDS: Final = 6 * 3600.0
_RETRY_BACKUP_SECONDS: Final = 60.0


@dataclass(frozen=True, slots=True)
class Schedule:
    every: float
    """Seconds between two backups."""
    keep: float
    """Seconds. The cluster can be restored to each moment since then."""


@dataclass(frozen=True, slots=True)
class Status:
    """Up to where everything is archived (status.json). The files may already contain more."""

    since: int = 0
    """No log entry is missing between this one and `index`."""
    index: int = 0
    unix_ms: int = 0
    """All writes that were acknowledged before this time are archived."""


class Archive:
    """The files of one cluster."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory

    def files(self, suffix: str) -> list[tuple[int, Path]]:
        """Return the files with their indexes, in order."""
        return sorted((int(path.stem), path) for path in self.directory.glob(f"*{suffix}") if path.stem.isdecimal())

    def path(self, index: int, suffix: str) -> Path:
        return self.directory / f"{index:016}{suffix}"

    def headers(self) -> list[tuple[Header, Path]]:
        """Return all backups, oldest first."""
        found = []
        for _, path in self.files(BACKUP):
            with path.open("rb") as file:
                found.append((BackupReader(file, str(path)).header, path))
        return found

    def note(self, status: Status) -> None:
        write_file(self.directory / STATUS, orjson.dumps(status))

    def status(self) -> Status:
        try:
            record = orjson.loads((self.directory / STATUS).read_bytes())
        except FileNotFoundError:
            return Status()
        return Status(**{field.name: record[field.name] for field in fields(Status) if field.name in record})

    def last_index(self) -> int:
        """Return the last log entry in the files; 0 when there is none."""
        files = self.files(ENTRIES)
        if not files:
            return 0
        last, path = files[-1]
        for record in read_entries(path):
            last = record.previous_index + len(record.entries)
        return last

    def newest_timestamp(self) -> int:
        """Return a hybrid timestamp that is at least as new as those in all files."""
        newest = max((earliest(header.unix_ms + 1) for header, _ in self.headers()), default=0)
        for _, path in reversed(self.files(ENTRIES)):
            entries = [entry for record in read_entries(path) for entry in record.entries]
            for entry in reversed(entries):
                if entry.kind is EntryKind.NORMAL and entry.data:
                    return max(newest, decode(entry.data).timestamp)
        return newest

    def entries_after(self, index: int) -> Iterator[Sequence[Entry]]:
        """Yield the archived entries after this index, some at a time. Raises Corruption when one is missing."""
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
        if index < (end := self.status().index):
            raise Corruption(f"{self.directory} lacks the log entries {index + 1} to {end}")

    def prune(self, now: float, keep: float) -> None:
        """Delete what is not needed to restore the cluster to each moment of the last `keep` seconds."""
        backups = self.headers()
        old = [header for header, _ in backups if header.unix_ms / 1000 <= now - keep]
        if not old:
            return
        oldest = old[-1].index
        files = self.files(ENTRIES)
        for header, path in backups:
            if header.index < oldest:
                path.unlink()
        for (_, path), (following, _) in pairwise(files):
            if following <= oldest:
                path.unlink()


def find(path: Path, until_ms: int) -> tuple[Path, Archive]:
    """Find the newest backup before this time (0: the newest of all) in an archive. Raises Corruption.

    `path` is the directory of `elastickv archive`, or the one of a cluster in it.
    """
    archives = [each for each in map(Archive, [path, *sorted(path.iterdir())]) if each.files(BACKUP)]
    if len(archives) != 1:
        names = ", ".join(str(each.directory) for each in archives)
        raise Corruption(f"{path} contains {f'several clusters; choose one of {names}' if archives else 'no backup'}")
    archive = archives[0]
    if until_ms > archive.status().unix_ms:
        raise Corruption(f"{path} has no data of that time: it ends at {_text(archive.status().unix_ms)}")
    backups = archive.headers()
    suitable = [file for header, file in backups if not until_ms or header.unix_ms <= until_ms]
    if not suitable:
        raise Corruption(f"{path} has no data of that time: it begins at {_text(backups[0][0].unix_ms)}")
    return suitable[-1], archive


def _text(unix_ms: int) -> str:
    return datetime.fromtimestamp(unix_ms / 1000, UTC).isoformat(" ", "seconds")


def follow(directory: Path, addresses: Sequence[str], schedule: Schedule, credentials: Callable[[], str]) -> None:
    """Archive the cluster for ever. Errors are logged, and everything is repeated.

    Several machines may do this with the same directory: one of them has the lock, and releases it when it fails.
    `credentials` reads the certificates again and returns the secret of the cluster, which a restore changes.
    """
    directory.mkdir(parents=True, exist_ok=True)
    while True:
        try:
            with (directory / _LOCK).open("w") as lock:
                fcntl.flock(lock, fcntl.LOCK_EX)
                _follow_until_error(directory, addresses, schedule, credentials)
        except OSError as error:
            _log.warning("the archive cannot be locked: %s", error)
        time.sleep(_RETRY_SECONDS)


def _follow_until_error(
    directory: Path, addresses: Sequence[str], schedule: Schedule, credentials: Callable[[], str]
) -> None:
    follower: _Follower | None = None
    while True:
        try:
            secret = credentials()
            reports = ask_members(addresses, STATUS_SECONDS)
            cluster_id = summary(reports)["cluster_id"]
            sources = candidates(reports)
            if not cluster_id or not sources:
                raise AdminError("no node can be archived: there is no leader, or no node answers")
            if follower is None or follower.archive.directory.name != cluster_id:
                follower = _Follower(Archive(directory / cluster_id), addresses, schedule, secret)
            follower.run(sources[0]["address"])
        except (AdminError, KvError, OSError) as error:
            _log.warning("the archive is not up to date: %s", error)
            if follower is None or not follower.writes_backup:
                return
            time.sleep(_RETRY_SECONDS)


class _Follower:
    """Archives one cluster, from one node after the other."""

    def __init__(self, archive: Archive, addresses: Sequence[str], schedule: Schedule, secret: str) -> None:
        archive.directory.mkdir(parents=True, exist_ok=True, mode=0o700)
        self.archive = archive
        self._addresses = addresses
        self._schedule = schedule
        self._secret = secret
        self._status = replace(archive.status(), index=archive.last_index())
        self._file: BinaryIO | None = None
        self._backup: threading.Thread | None = None
        self._next_backup = 0.0

    @property
    def writes_backup(self) -> bool:
        return self._backup is not None and self._backup.is_alive()

    def run(self, address: str) -> None:
        """Archive log entries from this node for some time, or until the connection ends. Raises AdminError."""
        end = time.monotonic() + _CONNECTION_SECONDS
        try:
            with AdminClient(address, 2 * _CONNECTION_SECONDS, self._secret, _KEEPALIVE_SECONDS) as client:
                for part in client.stream(pb.EntriesRequest(after=self._status.index), pb.EntriesResponse):
                    if part.data:
                        self._write(part.data)
                        continue
                    self._note(replace(self._status, unix_ms=part.unix_ms))
                    self._back_up_if_due()
                    if time.monotonic() > end:
                        return
        finally:
            self._close()

    def _write(self, data: bytes) -> None:
        found = decode_entries(data)
        if found is None:
            raise AdminError("a part of the log was damaged during the transfer")
        record, _ = found
        index = self._status.index
        if record.previous_index != index:
            if index:
                _log.warning("the log entries %d to %d were not archived", index + 1, record.previous_index)
            # Until the next backup, the cluster can only be restored to a time before this gap.
            self._note(replace(self._status, since=record.previous_index, index=record.previous_index))
            self._next_backup = 0.0
            self._close()
        if self._file is not None and self._file.tell() >= _FILE_BYTES:
            self._close()
        if self._file is None:
            path = self.archive.path(record.previous_index, ENTRIES)
            path.touch(mode=0o600)
            self._file = path.open("wb")
        self._file.write(data)
        self._file.flush()
        os.fsync(self._file.fileno())
        self._status = replace(self._status, index=record.previous_index + len(record.entries))

    def _close(self) -> None:
        if self._file is not None:
            self._file.close()
            self._file = None

    def _note(self, status: Status) -> None:
        self._status = status
        self.archive.note(status)

    def _back_up_if_due(self) -> None:
        """Start a backup when the last one is too old, and when log entries after it are missing."""
        now = time.time()
        if now < self._next_backup or self.writes_backup:
            return
        backups = self.archive.headers()
        if backups and backups[-1][0].index >= self._status.since:
            self._next_backup = backups[-1][0].unix_ms / 1000 + self._schedule.every
            if now < self._next_backup:
                return
        self._next_backup = now + _RETRY_BACKUP_SECONDS
        self._backup = threading.Thread(target=self._back_up, name="backup", daemon=True)
        self._backup.start()

    def _back_up(self) -> None:
        draft = self.archive.directory / "next"
        try:
            with writing(draft) as target:
                node, reader = receive(self._addresses, target, timeout=_BACKUP_SECONDS, secret=self._secret)
            rename(draft, self.archive.path(reader.header.index, BACKUP))
            self.archive.prune(time.time(), self._schedule.keep)
            _log.info("backup from %s at index %d", node, reader.header.index)
        except (AdminError, KvError, OSError) as error:
            _log.warning("there is no new backup: %s", error)
