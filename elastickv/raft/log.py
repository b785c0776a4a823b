"""The Raft log: combines the storage with the unstable entries in memory, and tracks what is committed and applied.

    first_index .. applied .. applying .. committed .. last_index

Entries up to `applying` have been given to the state machine, entries up to `applied` have been applied. Committed
entries may be applied before they are on the local disk, because a majority has them on disk (thesis 3.3 and 10.2.1).

Terms never decrease within the log. The log remembers where the entries of the last term begin, so that the term of a
recent entry is known without reading the storage.
"""

from __future__ import annotations

from collections.abc import Sequence

from mypy_extensions import mypyc_attr

from elastickv.raft.storage import Compacted, LogStorage, StorageError, Unavailable
from elastickv.raft.types import Entry, EntryKind, SnapshotMeta
from elastickv.raft.unstable import Unstable
from elastickv.thresholds import THRESHOLDS


@mypyc_attr(native_class=False)
class InvariantViolated(RuntimeError):
    """Something happened that Raft excludes, because of lost data or a bug. The node must stop to avoid losing more."""


def limit_size(entries: Sequence[Entry], max_bytes: int, *, at_least_one: bool = True) -> Sequence[Entry]:
    """Return the first entries whose data fits in `max_bytes`."""
    size = 0
    for count, entry in enumerate(entries):
        size += len(entry.data)
        if size > max_bytes and (count or not at_least_one):
            return entries[:count]
    return entries


class RaftLog:
    def __init__(self, storage: LogStorage, *, commit: int = 0, applied: int = 0, max_committed_bytes: int = 1 << 24):
        self.storage = storage
        last = storage.last_index()
        truncated = storage.first_index() - 1
        self.unstable = Unstable(last)
        # The commit index on disk may be older than the applied index, because it is written without a sync.
        self.committed = max(commit, applied, truncated)
        self.applied = self.applying = max(applied, truncated)
        self.is_paused = False
        """Committed entries are not given to the state machine, and wait in the storage."""
        self._previewed = 0
        """The last entry that `preview` has returned."""
        self._searched = 0
        """`has_unapplied_config` has found nothing up to this entry. Each retry of an election asks again."""
        self._max_committed_bytes = max_committed_bytes
        if self.committed > last:
            raise InvariantViolated(f"the log ends at {last}, yet {self.committed} was known to be committed")
        self._run_start = last
        """The entries _run_start .. last_index all have the term `last_term`."""
        self.last_term = storage.term(last)

    # -- reading --------------------------------------------------------------------------------------------------

    @property
    def last_index(self) -> int:
        unstable = self.unstable
        return unstable.offset + len(unstable.entries) - 1

    @property
    def first_index(self) -> int:
        pending = self.unstable.snapshot
        return self.storage.first_index() if pending is None else pending.index + 1

    def term(self, index: int) -> int:
        """Return the term of an entry; the last compacted one is still known. Raises Compacted or Unavailable."""
        if index >= self._run_start:
            if index > self.last_index:
                raise Unavailable(f"entry {index} is beyond the last one, {self.last_index}")
            return self.last_term
        unstable = self.unstable
        if index >= unstable.offset:
            return unstable.entries[index - unstable.offset].term
        if unstable.snapshot is not None:
            if index == unstable.snapshot.index:
                return unstable.snapshot.term
            raise Compacted(f"entry {index} was replaced by a snapshot")
        return self.storage.term(index)

    def term_or_zero(self, index: int) -> int:
        """Return the term of an entry, or 0 when it is not known."""
        try:
            return self.term(index)
        except StorageError:
            return 0

    def has(self, index: int, term: int) -> bool:
        """Report whether the log contains this entry. Then all entries before it match as well (thesis 3.5)."""
        try:
            return self.term(index) == term
        except StorageError:
            return False

    def slice(self, low: int, high: int, max_bytes: int) -> Sequence[Entry]:
        """Return the entries low <= index < high that fit in `max_bytes`, but at least one if there is any."""
        if low >= high:
            return ()
        if high > self.last_index + 1:
            raise Unavailable(f"entry {high - 1} is beyond the last one, {self.last_index}")
        offset, tail = self.unstable.offset, self.unstable.entries
        if low >= offset:
            return limit_size(tail[low - offset : high - offset], max_bytes)
        if low < self.first_index:
            raise Compacted(f"entry {low} is compacted, the first kept one is {self.first_index}")
        stored = self.storage.entries(low, min(high, offset), max_bytes)
        if high <= offset or len(stored) < offset - low:
            return stored
        remaining = max_bytes - sum(len(entry.data) for entry in stored)
        if remaining < 0:
            return stored
        return [*stored, *limit_size(tail[: high - offset], remaining, at_least_one=False)]

    def entries_from(self, low: int, max_bytes: int) -> Sequence[Entry]:
        """Return the entries for one append."""
        return self.slice(low, min(self.last_index + 1, low + THRESHOLDS.append_entries), max_bytes)

    # -- appending ------------------------------------------------------------------------------------------------

    def append(self, entries: Sequence[Entry]) -> None:
        """Append entries, replacing conflicting ones."""
        first = entries[0].index
        if first <= self.committed:
            raise InvariantViolated(f"entry {first} would replace a committed one (committed up to {self.committed})")
        term = entries[-1].term
        if first <= self._run_start or term != self.last_term:
            start = len(entries) - 1
            while start > 0 and entries[start - 1].term == term:
                start -= 1
            self._run_start = entries[start].index
            self.last_term = term
        self.unstable.append(entries)

    def maybe_append(self, prev_index: int, prev_term: int, commit: int, entries: Sequence[Entry]) -> int | None:
        """Append entries if the entry before them matches (thesis 3.5). Return the index of the last one, or None.

        Entries that the log already contains are not replaced, so that a delayed message does not remove newer entries.
        """
        if not self.has(prev_index, prev_term):
            return None
        last_new = prev_index + len(entries)
        if entries:
            conflict = self.find_conflict(entries)
            if conflict:
                self.append(entries[conflict - prev_index - 1 :])
        self.commit_to(min(commit, last_new))
        return last_new

    def find_conflict(self, entries: Sequence[Entry]) -> int:
        """Return the index of the first entry that is not in the log yet; 0 when all are."""
        if entries[0].index > self.last_index:
            return entries[0].index
        for entry in entries:
            if not self.has(entry.index, entry.term):
                return entry.index
        return 0

    def find_conflict_by_term(self, index: int, term: int) -> tuple[int, int]:
        """Return the largest index <= `index` whose term is <= `term`, and its term (0 when it is not known).

        Leader and follower use it to skip all conflicting entries of a term at once (thesis 3.5).
        """
        while index > 0:
            try:
                own = self.term(index)
            except StorageError:
                return index, 0
            if own <= term:
                return index, own
            index -= 1
        return 0, 0

    def is_up_to_date(self, index: int, term: int) -> bool:
        """Report whether a log with this last entry is at least as up to date as this one (thesis 3.6.1)."""
        return (term, index) >= (self.last_term, self.last_index)

    # -- committing and applying ----------------------------------------------------------------------------------

    def commit_to(self, index: int) -> None:
        if index > self.committed:
            if index > self.last_index:
                raise InvariantViolated(f"{index} should be committed, but the log ends at {self.last_index}")
            self.committed = index

    def maybe_commit(self, index: int, term: int) -> bool:
        """Commit all entries up to `index` if this entry is of the leader's own term (thesis 3.6.2)."""
        if index <= self.committed or not self.has(index, term):
            return False
        self.committed = index
        return True

    @property
    def has_next_committed(self) -> bool:
        # A pending snapshot must be installed before the entries that follow it are applied.
        return self.applying < self.committed and self.unstable.snapshot is None and not self.is_paused

    def take_committed(self) -> tuple[Entry, ...]:
        """Return the next entries for the state machine. Each entry is returned once."""
        if not self.has_next_committed:
            return ()
        entries = tuple(self.slice(self.applying + 1, self.committed + 1, self._max_committed_bytes))
        self.applying = entries[-1].index
        self.unstable.trim(self.applying)
        return entries

    def applied_to(self, index: int) -> None:
        if index > self.applying:
            raise InvariantViolated(f"{index} was reported as applied, but only {self.applying} was handed out")
        self.applied = max(self.applied, index)

    def preview(self, page_bytes: int) -> list[Entry]:
        """Return the next committed entries that wait for the state machine. Each entry is returned once."""
        low = max(self.applied, self._previewed) + 1
        if low > self.committed or self.applying > self.applied or self.unstable.snapshot is not None:
            return []
        try:
            page = list(self.slice(low, self.committed + 1, page_bytes))
        except Compacted:  # the storage cannot read them at the moment
            return []
        self._previewed = page[-1].index
        return page

    def has_unapplied_config(self, page_bytes: int = 1 << 20) -> bool:
        """Report whether a committed entry that is neither applied nor previewed changes the configuration."""
        low = max(self.applied, self._previewed, self._searched) + 1
        while low <= self.committed:
            try:
                page = self.slice(low, self.committed + 1, page_bytes)
            except Compacted:  # a pending snapshot replaces them
                return True
            if any(entry.kind is EntryKind.CONFIG for entry in page):
                return True
            self._searched = page[-1].index
            low += len(page)
        return False

    # -- durability -----------------------------------------------------------------------------------------------

    def restore(self, snapshot: SnapshotMeta) -> None:
        """Replace the whole log by a snapshot (thesis 5.3)."""
        self.unstable.restore(snapshot)
        self.committed = snapshot.index
        self._run_start, self.last_term = snapshot.index, snapshot.term

    def persisted(self, number: int) -> None:
        """Note that the writes of all Readies up to `number` are on disk."""
        snapshot = self.unstable.persisted(number)
        if snapshot is not None:
            # The snapshot contains the applied state.
            self.applied = max(self.applied, snapshot.index)
            self.applying = max(self.applying, snapshot.index)
        self.unstable.trim(self.committed if self.is_paused else self.applying)
