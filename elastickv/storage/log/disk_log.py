"""Stores the Raft log in a few files that are used again and again: the entries and the hard state.

`segment` describes the files and their records. A write appends one record to the newest file and syncs it. There
are no other writes, so nothing has to be kept consistent: when the log is opened, it reads all records in the order of
their numbers, and each has the same effect as when it was written (`_publish`).

**Compaction** writes nothing either. It forgets entries in memory, and files without needed entries are used again,
beginning with the oldest. So after a restart, the log may begin with older entries than before. They are committed, and
do no harm.

**Crashes and damage.** A record is written only after the one before it is durable. So a damaged record that is
followed by an intact one was complete once, and the disk has damaged it. This is reported (`damage`), and the log
begins again after the damaged record. `losses` checks that the state contains everything that comes before the
log; if not, this node has lost entries. A damaged record at the end of the log is ignored, because a crash during its
write looks the same. docs/decisions/0084-raft-log-in-files.md says when this is wrong.

A record that cannot be read while the log is open is noted in `unreadable`. Its file gets no further records, and
`discard_unreadable` removes the file once the state contains all its entries.

**Erasing.** A file that is used again keeps its old bytes until they are overwritten. To be rid of them, `retire_files`
treats all present files like that of an unreadable record.

**Threads.** `persist`, `install_snapshot`, `compact`, `discard_unreadable`, `bootstrap`, `begin` and `clear` are called
on the writer's thread. The other methods are called on the event loop's thread and never wait for a sync. `_lock`
protects the fields that both threads use. The writer holds it only for microseconds, after a record is durable. The
event loop's thread also holds it while it reads old entries, so that their file is not used again meanwhile.

Terms never decrease within a log, so the terms of all entries are stored as a short list of runs with equal terms.
"""

from __future__ import annotations

import logging
import threading
from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from operator import attrgetter, itemgetter
from pathlib import Path
from typing import NamedTuple

from elastickv.errors import KvError
from elastickv.files import sync_path
from elastickv.raft.storage import Compacted, SnapshotPending, Unavailable
from elastickv.raft.types import NO_NODE, ConfState, Entry, HardState, SnapshotMeta
from elastickv.storage.codec import Corruption
from elastickv.storage.io.durable import DISK_ERRORS, disk_error, disk_faults, make_directory
from elastickv.storage.log.segment import SUFFIX, Record, Segment, new_path
from elastickv.thresholds import THRESHOLDS

logger = logging.getLogger(__name__)

CACHE_BYTES = 32 << 20
ENTRY_OVERHEAD_BYTES = 160
"""Memory for an entry in the cache, without its data."""
SEGMENT_BYTES = 16 << 20
"""A file gets new records until it has this size. So a record is never split, however large it is."""
STEPS = 16
"""In how many steps a new file grows to SEGMENT_BYTES."""
SPARE_SEGMENTS = 16
"""At most this many files without needed entries are kept for later use."""
READ_AHEAD_BYTES = 4 << 20

_first = itemgetter(0)


class _Place(NamedTuple):
    """The location of adjacent records whose entries continue each other. Small records share a place, so that a long
    log needs little memory and few reads."""

    first: int
    """Index of the first entry in the first record."""
    segment: Segment
    offset: int
    size: int
    position: int
    """`DiskLog.written_bytes` before the first record."""


class Unreadable(NamedTuple):
    """A record that the disk has damaged since the log was opened, or refuses to read."""

    reason: str
    first_index: int
    segment: Segment


class DiskLog:
    """Implements `elastickv.raft.storage.LogStorage`, and the methods that write the log."""

    def __init__(self, directory: Path, *, cache_bytes: int = CACHE_BYTES, segment_bytes: int = SEGMENT_BYTES) -> None:
        self._directory = directory
        self._cache_limit = cache_bytes
        self._segment_bytes = self._usual_segment_bytes = segment_bytes
        self.damage = ""
        """Which records were damaged when the log was opened; empty when all were intact."""
        self.unreadable: Unreadable | None = None
        """The first record that could not be read, until its file is removed or used again."""
        self._lock = threading.Lock()
        self._segments: list[Segment] = []
        """All files, in the order in which they are used again. The last one has the newest record."""
        self._number = 0
        """The number of the newest record."""
        self._newest: Segment | None = None
        """The file with the newest record."""
        self._end = 0
        """Where the newest record ends."""
        self._compacted_index = 0
        self._compacted_term = 0
        self._last = 0
        self._runs: list[tuple[int, int]] = []
        """(first index, term) of each run of entries with the same term, in order."""
        self._places: list[_Place] = []
        """The records with entries, in order. The last entries of a place may have been replaced by the next one."""
        self.written_bytes = 0
        """The size of all records with entries that were found at the start, or written since."""
        self._recent: list[Entry] = []
        """The newest entries, up to `_last`."""
        self._recent_bytes = 0
        self._hard_state = HardState()
        self._conf_state = ConfState()
        self._applied = 0
        self._snapshot: SnapshotMeta | None = None
        try:
            with disk_faults(f"to open the log in {directory}"):
                make_directory(directory)
                self._load()
        except BaseException:
            self.close()
            raise

    # -- reads, on the event loop's thread ----------------------------------------------------------------------------

    def initial_state(self) -> tuple[HardState, ConfState]:
        hard = self._hard_state
        if hard.commit < self._applied:
            # The commit index on disk may be older than the applied index, because it is written later.
            hard = HardState(hard.term, hard.vote, self._applied)
        return hard, self._conf_state

    @property
    def written_commit(self) -> int:
        """The commit index on the disk. No write replaces the entries up to it."""
        return self._hard_state.commit

    def first_index(self) -> int:
        return self._compacted_index + 1

    def last_index(self) -> int:
        return self._last

    def term(self, index: int) -> int:
        with self._lock:
            if index < self._compacted_index:
                raise Compacted(f"entry {index} is compacted; the log begins at {self._compacted_index + 1}")
            if index > self._last:
                raise Unavailable(f"there is no entry {index}; the log ends at {self._last}")
            return self._term_of(index)

    def entries(self, low: int, high: int, max_bytes: int) -> list[Entry]:
        with self._lock:
            if low <= self._compacted_index:
                raise Compacted(f"entry {low} is compacted; the log begins at {self._compacted_index + 1}")
            if high > self._last + 1:
                raise Unavailable(f"there is no entry {high - 1}; the log ends at {self._last}")
            recent_first = self._last - len(self._recent) + 1
            if low >= recent_first:
                return _limit_size(self._recent, low - recent_first, high - recent_first, max_bytes)
            return self._read(low, high, max_bytes)

    def snapshot(self) -> SnapshotMeta:
        snapshot = self._snapshot
        if snapshot is None:
            raise SnapshotPending("no snapshot is ready to be sent")
        return snapshot

    def last_index_beside_unreadable(self) -> int:
        """Return the last entry in the file of the unreadable record; at least the last compacted entry."""
        return self._last_index_in(self._is_unreadable)

    def last_retired_index(self) -> int | None:
        """Return up to which entry the log must be compacted to free the retired files, or None if they are gone."""
        with self._lock:
            if not any(segment.is_retired for segment in self._segments):
                return None
        return self._last_index_in(attrgetter("is_retired"))

    def _last_index_in(self, is_meant: Callable[[Segment], bool]) -> int:
        with self._lock:
            last = self._last
            for place in reversed(self._places):
                if is_meant(place.segment):
                    return last
                last = place.first - 1
            return self._compacted_index

    def size_bytes(self) -> int:
        with self._lock:
            return _size_of(self._segments)

    def used_bytes(self) -> int:
        """Return the size of the files without the space that new records can use."""
        with self._lock:
            if self._newest is None:
                return 0
            return _size_of(self._segments[self._unneeded() :]) - self._newest.size + self._end

    def bytes_freed_by_compaction(self, to_index: int) -> int:
        """Return how much a compaction returns to the file system at least, while the space is scarce."""
        needed_bytes = self.bytes_after(to_index) + 2 * self._segment_bytes
        with self._lock:
            return max(_size_of(self._segments[:-1]) - needed_bytes, 0)

    def bytes_after(self, index: int) -> int:
        """Return about how large the records with the entries after this one are."""
        with self._lock:
            if index >= self._last or not self._places:
                return 0
            at = max(bisect_right(self._places, index + 1, key=_first) - 1, 0)
            place = self._places[at]
            count = (self._places[at + 1].first if at + 1 < len(self._places) else self._last + 1) - place.first
            return self.written_bytes - place.position - place.size * max(index + 1 - place.first, 0) // count

    def index_before(self, size_bytes: int) -> int:
        """Return an early entry after which the records have at most this size."""
        with self._lock:
            at = bisect_left(self._places, self.written_bytes - size_bytes, key=attrgetter("position"))
            return max(self._places[at].first - 1, self._compacted_index) if at < len(self._places) else self._last

    def is_cached(self, index: int) -> bool:
        """Report whether the entries from this one on can be had without reading a file."""
        with self._lock:
            return index > self._last - len(self._recent)

    def read_ahead(self, index: int) -> None:
        """Let the kernel load the records from this entry on, which will be read soon."""
        with self._lock:
            if not self._compacted_index < index <= self._last:
                return
            place = self._places[bisect_right(self._places, index, key=_first) - 1]
            place.segment.read_ahead(place.offset, min(READ_AHEAD_BYTES, place.segment.size - place.offset))
            rest = place.offset + READ_AHEAD_BYTES - place.segment.size
            if rest > 0 and place.segment is not self._newest:
                following = self._segments[self._segments.index(place.segment) + 1]
                following.read_ahead(0, min(rest, following.size))

    def limit_files(self, size: int | None) -> None:
        """Keep further files small while there is little disk space, because only whole files are freed. None restores
        the usual size."""
        self._segment_bytes = self._usual_segment_bytes if size is None else min(size, self._usual_segment_bytes)

    def retire_files(self) -> None:
        """Write no further records to the present files. `discard_unreadable` removes them after a compaction."""
        with self._lock:
            for segment in self._segments:
                segment.is_retired = True

    # -- settings for the Raft core, on the event loop's thread -------------------------------------------------------

    def set_snapshot(self, meta: SnapshotMeta | None) -> None:
        """Set the snapshot that can be sent to followers, or None."""
        self._snapshot = meta

    def set_conf_state(self, conf_state: ConfState, applied: int = 0) -> None:
        """Set the configuration and the applied index of the state on disk, for `initial_state`."""
        self._conf_state = conf_state
        self._applied = applied

    # -- writes, on the writer's thread -------------------------------------------------------------------------------

    def persist(
        self,
        hard_state: HardState | None,
        entries: Sequence[Entry] = (),
        *,
        snapshot: SnapshotMeta | None = None,
    ) -> None:
        """Write the hard state, the snapshot and the entries atomically and durably.

        A snapshot replaces all entries. `entries` replace existing ones from their first index on. Raises
        KvError(DISK_FULL) and then changes nothing.
        """
        if hard_state is None and not entries and snapshot is None:
            return
        if hard_state is None:
            hard_state = self._hard_state
        compacted, last = self._compacted_index, self._last
        if snapshot is not None:
            if snapshot.index < compacted:
                raise ValueError(f"snapshot {snapshot.index} is older than the log, which begins at {compacted + 1}")
            compacted = last = snapshot.index
            if hard_state.term < snapshot.term:
                # A crash has lost the term of the snapshot's leader. This node has not voted in that term.
                hard_state = HardState(snapshot.term, NO_NODE, hard_state.commit)
            if hard_state.commit < snapshot.index:
                hard_state = HardState(hard_state.term, hard_state.vote, snapshot.index)
        if entries and entries[0].index <= compacted:
            # These entries are committed and contained in a snapshot, so the log does not need them again.
            entries = entries[compacted + 1 - entries[0].index :]
        previous = entries[0].index - 1 if entries else last
        if previous > last:
            raise ValueError(f"entries from {previous + 1} do not continue a log that ends at {last}")
        if entries and entries[-1].index != previous + len(entries):
            raise ValueError(f"there is a gap between the entries {previous + 1} and {entries[-1].index}")
        term = self._term_of(previous) if snapshot is None else snapshot.term
        self._write(Record(self._number + 1, hard_state, previous, term, entries))
        if snapshot is not None:
            self.compact(snapshot.index)

    def install_snapshot(self, meta: SnapshotMeta) -> None:
        """Replace all entries by a snapshot, including entries after it."""
        self.persist(None, (), snapshot=meta)

    def compact(self, to_index: int) -> None:
        """Forget all entries up to and including `to_index`, but keep the term of the last one."""
        if to_index > self._last:
            raise ValueError(f"cannot compact the log up to {to_index}: it ends at {self._last}")
        if to_index <= self._compacted_index:
            return
        with self._lock:
            recent_first = self._last - len(self._recent) + 1
            self._drop_recent(to_index + 1 - recent_first)
            self._compacted_term = self._term_of(to_index)
            self._compacted_index = to_index
            if to_index == self._last:
                self._runs = []
                self._places = []
            else:
                run = bisect_right(self._runs, to_index + 1, key=_first) - 1
                self._runs[: run + 1] = [(to_index + 1, self._runs[run][1])]
                del self._places[: bisect_right(self._places, to_index + 1, key=_first) - 1]
        # Space for later use is kept, but not more than the log needs now. Small files are kept in any case, so that
        # the log can go on if the state takes the rest of the disk.
        is_limited = self._segment_bytes < self._usual_segment_bytes
        spare_bytes = min(_size_of(self._segments[self._unneeded() :]), SPARE_SEGMENTS * self._segment_bytes)
        self._remove_unneeded(2 * self._segment_bytes if is_limited else spare_bytes)
        newest, useful_bytes = self._newest, max(self._end, self._segment_bytes)
        if is_limited and newest is not None and newest.size > 2 * useful_bytes:
            try:  # a large file was used again, and small writes would keep it for long
                newest.shorten(useful_bytes)
            except OSError as error:
                logger.warning("a file of the log cannot be shortened: %s", error)

    def compaction_step(self, to_index: int) -> int:
        """Return how far to compact at first on the way to `to_index`, so that only a few files are removed at once."""
        step_bytes = THRESHOLDS.log_step_files * self._usual_segment_bytes
        index = self.index_before(self.bytes_after(self._compacted_index) - step_bytes)
        return min(to_index, index) if self._compacted_index < index < self._last else to_index

    def discard_unreadable(self, to_index: int) -> None:
        """Compact the log, and remove the file of the unreadable record and the retired files, unless they have later
        entries. On a full disk a file may stay."""
        if self._newest is not None and self._must_go(self._newest):
            with suppress(KvError):
                self.persist(self._hard_state)  # begins another file
        self.compact(min(to_index, self._last))
        self._remove_unneeded(0)

    def bootstrap(self, entries: Sequence[Entry], hard_state: HardState) -> None:
        """Write the first entries of a new cluster. Raises ValueError when the log is not new."""
        if not self.is_new():
            raise ValueError("the log is not empty: it cannot be bootstrapped again")
        self.persist(hard_state, entries)

    @property
    def begun(self) -> bool:
        """Whether the log contains a record; see `begin`."""
        return self._number > 0

    def begin(self) -> None:
        """Write the first record, so that a later replacement of this log by an empty log can be detected."""
        if not self.begun:
            self.persist(self._hard_state)

    def clear(self) -> None:
        """Delete all entries after a loss of the state, but keep the term and the vote."""
        hard_state = HardState(self._hard_state.term, self._hard_state.vote)
        self._write(Record(self._number + 1, hard_state, 0, 0, ()))

    def is_new(self) -> bool:
        """Report whether the log has never contained an entry, a snapshot or a vote."""
        return self._last == 0 and self._hard_state == HardState()

    def close(self) -> None:
        """Close the log. The writer's thread must have ended."""
        with self._lock:
            for segment in self._segments:
                segment.close()
            self._segments = []
            self._newest = None

    # -- files --------------------------------------------------------------------------------------------------------

    def _load(self) -> None:
        found = []
        newest: tuple[Record, Segment, int] | None = None
        for path in self._directory.glob(f"*{SUFFIX}"):
            segment = Segment(path, self._segment_bytes // STEPS)
            self._segments.append(segment)
            found.append((segment.first_number(), segment))
        sync_path(self._directory)
        found.sort(key=itemgetter(0))
        for _, segment in found:
            for record, offset, end in segment.records():
                # The log may begin with any record, but each file begins with a record.
                if record.number > self._number + 1 and (self._number or offset):
                    count = record.number - self._number - 1 if self._number else "the"
                    self.damage = (
                        f"the log is damaged: {count} records before byte {offset} of"
                        f" {segment.path} are missing or have a wrong checksum"
                    )
                    logger.error(self.damage)
                self._publish(record, segment, offset, end)
                newest = record, segment, offset
        if newest is not None:
            # The last process may have ended before this record was durable. Then it may still be in the memory of the
            # kernel only. A sync is not enough if an earlier one has failed.
            record, segment, offset = newest
            segment.write(offset, record)

    def _write(self, record: Record) -> None:
        # The place of a record does not depend on its size. So when a write fails, the next attempt replaces everything
        # that the failed one has written.
        segment, offset = self._newest, self._end
        try:
            if segment is None or offset >= self._segment_bytes or self._must_go(segment):
                segment, offset = self._next_segment(), 0
            end = segment.write(offset, record)
        except OSError as error:
            if error.errno not in DISK_ERRORS:
                raise
            self._remove_unneeded(0)  # so that the next attempt finds free space
            raise disk_error(f"a write to the log in {self._directory}", error.errno) from error
        self._publish(record, segment, offset, end)

    def _next_segment(self) -> Segment:
        """Return the file for the next record when the newest file is full: the oldest one, or a new one."""
        if self._segments and self._segments[0].is_retired:
            self._remove_unneeded(0)
        if self._unneeded():
            self._segments[0].discard_records()
            self._forget_unreadable(self._segments[0])
        else:
            segment = Segment(new_path(self._directory), self._segment_bytes // STEPS)
            with self._lock:
                self._segments.insert(0, segment)
        sync_path(self._directory)
        return self._segments[0]

    def _must_go(self, segment: Segment) -> bool:
        return segment.is_retired or self._is_unreadable(segment)

    def _is_unreadable(self, segment: Segment) -> bool:
        unreadable = self.unreadable
        return unreadable is not None and unreadable.segment is segment

    def _forget_unreadable(self, emptied: Segment) -> None:
        if self._is_unreadable(emptied):
            self.unreadable = None

    def _unneeded(self) -> int:
        """Return how many of the oldest files contain neither entries of the log nor the newest record."""
        needed = self._places[0].segment if self._places else self._newest
        return self._segments.index(needed) if needed is not None else len(self._segments)

    def _remove_unneeded(self, keep_bytes: int) -> None:
        """Remove the oldest unneeded files until the others have at most `keep_bytes`, and none is retired."""
        while self._unneeded() and (
            self._segments[0].is_retired or _size_of(self._segments[: self._unneeded()]) > keep_bytes
        ):
            oldest = self._segments[0]
            try:
                oldest.path.unlink()
            except OSError as error:
                logger.warning("%s cannot be removed, and will be used again: %s", oldest.path, error)
                return
            with self._lock:
                self._segments.pop(0)
            oldest.close()
            self._forget_unreadable(oldest)
            try:
                # After a crash, an older file must not be back while a newer one is gone.
                sync_path(self._directory)
            except OSError as error:
                logger.warning("%s cannot be synced: %s", self._directory, error)
                return

    def _publish(self, record: Record, segment: Segment, offset: int, end: int) -> None:
        """Change the fields according to a record that is durable."""
        with self._lock:
            if segment is not self._newest:
                self._segments.remove(segment)
                self._segments.append(segment)
                self._newest = segment
            self._number = record.number
            self._end = end
            self._hard_state = record.hard_state
            index = record.previous_index
            replaces_entries = index < self._last
            if self._compacted_index <= index <= self._last and self._term_of(index) == record.previous_term:
                if replaces_entries:
                    self._truncate(index)
            else:
                # After a snapshot or damaged records, the log begins again. If the previous entry were the same, all
                # entries before it would be the same, too (thesis 3.5).
                self._compacted_index = self._last = index
                self._compacted_term = record.previous_term
                self._runs, self._places, self._recent, self._recent_bytes = [], [], [], 0
            if record.entries:
                self._add_place(index + 1, segment, offset, end - offset, may_join=not replaces_entries)
                self._extend(record.entries)

    # -- what the lock protects; the caller holds it ------------------------------------------------------------------

    def _add_place(self, first: int, segment: Segment, offset: int, size: int, *, may_join: bool) -> None:
        last = self._places[-1] if may_join and self._places else None
        if (
            last is not None
            and last.segment is segment
            and last.offset + last.size == offset
            and last.size + size <= min(THRESHOLDS.log_place_bytes, self._usual_segment_bytes // STEPS)
        ):
            self._places[-1] = _Place(last.first, segment, last.offset, last.size + size, last.position)
        else:
            self._places.append(_Place(first, segment, offset, size, self.written_bytes))
        self.written_bytes += size

    def _truncate(self, index: int) -> None:
        """Remove the entries after `index`."""
        while self._runs and self._runs[-1][0] > index:
            self._runs.pop()
        while self._places and self._places[-1].first > index:
            self._places.pop()
        keep = max(len(self._recent) - (self._last - index), 0)
        self._recent_bytes -= _memory_of(self._recent[keep:])
        del self._recent[keep:]
        self._last = index

    def _extend(self, entries: Sequence[Entry]) -> None:
        term = self._runs[-1][1] if self._runs else 0
        if entries[-1].term != term:  # terms never decrease, so otherwise all entries have the same term
            for entry in entries:
                if entry.term != term:
                    term = entry.term
                    self._runs.append((entry.index, term))
        self._last = entries[-1].index
        self._recent.extend(entries)
        self._recent_bytes += _memory_of(entries)
        if self._recent_bytes > self._cache_limit:
            # Free a quarter of the cache at a time, because deleting from the beginning moves the whole list.
            target = self._cache_limit * 3 // 4
            surplus = 0
            size = self._recent_bytes
            for entry in self._recent:
                if size <= target:
                    break
                size -= len(entry.data) + ENTRY_OVERHEAD_BYTES
                surplus += 1
            self._drop_recent(surplus)

    def _drop_recent(self, count: int) -> None:
        """Remove the oldest `count` entries from the cache."""
        if count > 0:
            self._recent_bytes -= _memory_of(self._recent[:count])
            del self._recent[:count]

    def _term_of(self, index: int) -> int:
        if index == self._compacted_index:
            return self._compacted_term
        return self._runs[bisect_right(self._runs, index, key=_first) - 1][1]

    def _read(self, low: int, high: int, max_bytes: int) -> list[Entry]:
        found: list[Entry] = []
        taken = 0
        at = bisect_right(self._places, low, key=_first) - 1
        while low < high:
            place = self._places[at]
            at += 1
            end = min(high, self._places[at].first) if at < len(self._places) else high
            for entry in self._read_place(place, low, end):
                taken += len(entry.data)
                if found and taken > max_bytes:
                    return found
                found.append(entry)
            low = end
        return found

    def _read_place(self, place: _Place, index: int, end: int) -> Iterator[Entry]:
        """Yield the entries from `index` to before `end`. Raises Corruption, and notes the record in `unreadable`."""
        where = f"a record in the {place.size} bytes from byte {place.offset} of {place.segment.path}"
        try:
            for record in place.segment.read(place.offset, place.size):
                first = record.previous_index + 1
                if first <= index < first + len(record.entries):
                    yield from record.entries[index - first : end - first]
                    index = first + len(record.entries)
                    if index >= end:
                        return
            reason = f"log entry {index} is damaged: {where}"
        except OSError as error:
            reason = f"log entry {index} is damaged: {where} cannot be read: {error.strerror}"
        if self.unreadable is None:
            self.unreadable = Unreadable(reason, index, place.segment)
        raise Corruption(reason)


def _size_of(segments: Sequence[Segment]) -> int:
    return sum([segment.size for segment in segments])


def _memory_of(entries: Sequence[Entry]) -> int:
    return sum([len(entry.data) for entry in entries]) + ENTRY_OVERHEAD_BYTES * len(entries)


def _limit_size(entries: list[Entry], start: int, stop: int, max_bytes: int) -> list[Entry]:
    taken = 0
    for at in range(start, stop):
        taken += len(entries[at].data)
        if taken > max_bytes and at > start:
            return entries[start:at]
    return entries[start:stop]
