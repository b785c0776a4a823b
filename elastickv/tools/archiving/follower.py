"""Writes the timelines of one cluster from what its nodes send. `archiver` has the connections and the threads.

Each connection begins with entries that are archived already. If they are not the same, the history has changed.
"""

from __future__ import annotations

import logging
import time
from collections import deque
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from elastickv.admin.client import AdminError
from elastickv.kv.hybrid_clock import milliseconds
from elastickv.kv.replication.effects import decode
from elastickv.metadata.archives import ARCHIVES_KEY
from elastickv.process.retrying import Backoff
from elastickv.raft.types import Entry, EntryKind
from elastickv.storage.backup_file import Header
from elastickv.storage.codec import Corruption
from elastickv.storage.log.archive_format import decode_entries
from elastickv.tools.archives.archive import BACKUP, Status, timestamp_of
from elastickv.tools.archives.compression import compress_records, is_allowed_after
from elastickv.tools.archives.store import Draft, Writer

_log = logging.getLogger(__name__)

_UNSAVED_BYTES: Final = 8 << 20
_OVERDUE_SECONDS: Final = 0.5
"""Entries are saved when the node has sent all that it has. For a busy one, they wait this much longer."""
_DIVERGENCE_HINT: Final = "; were the nodes set back to an older copy of their disks?"
_FIRST_RETRY_MS: Final = 1000
_LAST_RETRY_MS: Final = 60_000
"""A failed backup is repeated so long after it began. Each further failure doubles the time, up to the last."""


@dataclass(frozen=True, slots=True)
class Schedule:
    every: float
    """Seconds between two backups."""
    keep: float
    """How many seconds back the cluster can be restored to any moment."""


class Diverged(AdminError):
    """The timeline cannot be continued, usually because the cluster has another history."""


class Truncated(AdminError):
    """This node no longer has the entries that the archive needs. Another one may."""


@dataclass(slots=True)
class NewBackup:
    """A backup that is being made. It may come from another node than the entries, and nodes may be set back meanwhile.
    So it only belongs to the timeline if a connection that was open before it began has got as far as the backup."""

    draft: Draft
    connection: int
    reached_index: int = 0
    reached_ms: int = 0
    header: Header | None = None
    """Set by the backup's thread when the file is complete."""
    ended: bool = False
    """Set by the backup's thread, also after a failure."""


class Follower:
    """Appends the log entries of a cluster to its timeline, and decides when a backup is due.

    All methods raise OSError and KvError when the files cannot be written. They can be called again afterwards.
    """

    def __init__(self, writer: Writer, schedule: Schedule) -> None:
        self.writer = writer
        self.backup: NewBackup | None = None
        self._schedule = schedule
        self._tail = writer.timeline.tail()
        self._status = writer.timeline.status()
        self._last = self._tail[-1].index if self._tail else 0
        self._expected: deque[Entry] = deque()
        """The entries of `_tail` that the present connection has not confirmed yet."""
        self._connection = 0
        self._unsaved = bytearray()
        """The records after the entry `_saved`, up to `_last`."""
        self._saved = self._last
        self._saved_ms = _time_before(self._tail)
        """The saved entries have all changes up to this time."""
        self._has_changes = False
        """Whether there is more in `_unsaved` than reports of archivers."""
        self._overdue_at = self._save_at = self._note_at = self._idle_until = 0.0
        self.needs_from = self._tail[0].index if self._tail else 0
        """The first entry that the nodes must keep; 0 before the timeline has begun."""
        self._newest = self._newest_backup()
        """The newest backup that the entries continue."""
        self._check_at = 0
        self._backup_began_ms = 0
        self._backoff_ms = Backoff(_FIRST_RETRY_MS, _LAST_RETRY_MS)

    @property
    def restorable_ms(self) -> int:
        return max(self._status.unix_ms, self._saved_ms if self._newest is not None else 0)

    def connect(self) -> int:
        """Prepare for a new connection. Return the index after which it has to begin."""
        self.disconnect()
        if not self._tail:
            self.begin_timeline("there is no entry by which to recognise the history")
        self._expected = deque(self._tail)
        return max(self.needs_from - 1, 0)

    def disconnect(self) -> None:
        """Save what has been received. Raises Diverged."""
        self._connection += 1
        self._save()
        self.writer.close_entries()

    def begin_timeline(self, reason: str) -> None:
        """End the present timeline. It stays if anything can be restored from it."""
        self.disconnect()
        if self.backup is not None:
            self.backup.reached_ms = 0
        if self.restorable_ms > self._status.unix_ms:  # the status says when a former timeline is deleted
            self._note(Status(self._status.since, self._saved, self.restorable_ms))
        # If one of the next steps fails, `connect` begins again.
        self._tail, self._newest, self._check_at = [], None, 0
        self._last = self._saved = self._saved_ms = self.needs_from = 0
        if self.writer.timeline.files(BACKUP):
            former = self.writer.keep_timeline()
            _log.warning("a new timeline begins, because %s; the one before is in %s", reason, former)
        else:
            self.writer.discard_timeline()
        self._note(Status(unix_ms=self._end_of_former_timelines()))

    def receive(self, data: bytes) -> None:
        """Archive a record with entries. Raises Diverged, Truncated and AdminError."""
        found = decode_entries(data)
        if found is None:
            raise AdminError("a part of the log was damaged during the transfer")
        record, _ = found
        wanted = self._expected[0].index if self._expected else self._last + 1
        if record.previous_index + 1 != wanted:
            if self._last:
                raise Truncated(f"the log no longer has entry {wanted}")
            self._note(Status(record.previous_index, record.previous_index, self._status.unix_ms))
            self._last = self._saved = record.previous_index
            self.needs_from = self._last + 1
        for entry in record.entries[: len(self._expected)]:
            if entry != self._expected.popleft():
                raise Diverged(
                    f"log entry {entry.index} of the cluster is not the one that was archived{_DIVERGENCE_HINT}"
                )
        new = [entry for entry in record.entries if entry.index > self._last]
        if new:
            if not self._has_changes and not all(map(_is_report, new)):
                self._has_changes = True
                self._overdue_at = time.monotonic() + self.writer.save_seconds + _OVERDUE_SECONDS
            self._unsaved += data
            self._last = new[-1].index
            stamped = next((at for at in reversed(range(len(new))) if timestamp_of(new[at])), None)
            self._tail = new[stamped:] if stamped is not None else self._tail and self._tail + new
            if len(self._unsaved) >= _UNSAVED_BYTES or (self._has_changes and time.monotonic() > self._overdue_at):
                self._save()

    def _save(self) -> None:
        if not self._unsaved:
            return
        records = bytes(self._unsaved)
        try:
            self.writer.append(self._saved, compress_records(records) if is_allowed_after(self._newest) else records)
        except Corruption as error:
            self._unsaved.clear()
            self._tail = []
            raise Diverged(str(error)) from None
        self._unsaved.clear()
        self._saved, self._saved_ms = self._last, _time_before(self._tail)
        # The first report after a change is saved at once, so that the time of the change can be restored.
        self._idle_until = 0.0 if self._has_changes else time.monotonic() + self.writer.idle_seconds
        self._has_changes = False
        self.needs_from = self._tail[0].index if self._tail else self._last + 1

    def caught_up(self, unix_ms: int) -> NewBackup | None:
        """All writes that were acknowledged before this time have been received. Raises Diverged.

        Returns a backup that has to be made now, if one is due."""
        if self._expected:
            raise Diverged(
                f"the cluster does not have log entry {self._expected[0].index}, which was archived{_DIVERGENCE_HINT}"
            )
        if self._unsaved:
            if time.monotonic() < self._save_at or self._may_stay_idle(unix_ms):
                return None
            self._save()
            self._save_at = time.monotonic() + self.writer.save_seconds  # also a slow store gets many entries at once
        if self.backup is not None and self.backup.connection == self._connection:
            self.backup.reached_index, self.backup.reached_ms = self._last, unix_ms
        self.settle_backup()
        check = unix_ms >= self._check_at
        if check:
            self._newest = self._newest_backup()
        if check or time.monotonic() >= self._note_at:
            restorable = unix_ms if self._newest is not None else self._end_of_former_timelines()
            self._note(Status(self._status.since, self._last, restorable))
        if not check or self.backup is not None:
            return None
        due = self._newest.steady_ms + int(self._schedule.every * 1000) if self._newest is not None else 0
        self._check_at = unix_ms + int(self.writer.check_seconds * 1000)
        if unix_ms < due:
            self._check_at = min(self._check_at, due)
            return None
        self._backup_began_ms = unix_ms
        self.backup = NewBackup(self.writer.draft(), self._connection)
        return self.backup

    def settle_backup(self) -> None:
        """Add the new backup to the timeline or delete it, as soon as it is known whether it belongs there."""
        backup = self.backup
        if backup is None or not backup.ended:
            return
        header = backup.header
        if header is None:
            retry_at = self._backup_began_ms + int(self._backoff_ms.next_pause())
            self.backup, self._check_at = None, min(self._check_at, retry_at)
        elif (
            header.cluster_id == self.writer.timeline.cluster_id
            and header.index <= backup.reached_index
            and header.steady_ms <= backup.reached_ms
        ):
            self.backup, self._check_at = None, 0
            self._backoff_ms.reset()
            backup.draft.add(header.index)
            _log.info("new backup at index %d", header.index)
            self.writer.prune(header.steady_ms / 1000, self._schedule.keep)
        elif backup.connection != self._connection:
            self.backup, self._check_at = None, 0
            backup.draft.discard()
            _log.warning("a backup is repeated, because the connection to the cluster has ended when it began")

    def _may_stay_idle(self, unix_ms: int) -> bool:
        has_work = self._has_changes or self.backup is not None or unix_ms >= self._check_at
        return not has_work and time.monotonic() < self._idle_until

    def _newest_backup(self) -> Header | None:
        continued = [header for header, _ in self.writer.timeline.headers() if header.index >= self._status.since]
        return continued[-1] if continued else None

    def _end_of_former_timelines(self) -> int:
        return max((timeline.status().unix_ms for timeline in self.writer.former_timelines()), default=0)

    def _note(self, status: Status) -> None:
        self.writer.note(status)
        self._status, self._note_at = status, time.monotonic() + self.writer.note_seconds


def _time_before(tail: Sequence[Entry]) -> int:
    """Return the newest time that these last entries can restore. The next one may be of the same millisecond."""
    return milliseconds(timestamp_of(tail[0])) - 1 if tail else 0


def _is_report(entry: Entry) -> bool:
    """Whether the entry only records how far an archive is. An idle cluster has no others."""
    if entry.kind is not EntryKind.NORMAL or ARCHIVES_KEY not in entry.data:
        return False
    effects = decode(entry.data)
    return not effects.ranges and list(effects.puts) == [ARCHIVES_KEY]
