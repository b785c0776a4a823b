"""What the leader must remove in the background: expired keys, and records that no key or database refers to.

Each deadline has an index entry (`keyspace.expiry_key`), so expired keys are found without reading other records.
FLUSHDB leaves the records of the old generation in the store, and deleting a split collection leaves its elements.
Each time, one marker record says what is to be removed, and `purge` removes it in steps. The same holds for a large
range of a collection (`removals`).
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from functools import partial
from itertools import chain, islice
from typing import Final

from elastickv.kv.background.steps import Step, attempt, is_cut_short
from elastickv.kv.keyspace import (
    ELEMENT,
    EXPIRY,
    FIELD_EXPIRY,
    META,
    REDIS,
    expiry_key,
    field_expiry_key,
    prefix_end,
    read_u32,
    read_u64,
    redis_prefix,
    u32,
    u64,
)
from elastickv.kv.views.view import View
from elastickv.redis_api.values.collections import elements, incarnations_of
from elastickv.redis_api.values.records import FIELD_DEADLINES, HAS_DEADLINE, summary_of
from elastickv.redis_api.values.removals import PURGERS, REMOVAL_PREFIX, Removal
from elastickv.thresholds import THRESHOLDS

INDEXED_AT: Final = len(EXPIRY) + 8
"""The position of the physical key in an entry of the expiry index."""
PURGE_PREFIX: Final = META + b"redis-purge"
"""<generation:4>: the keys of this generation are to be removed."""
DROP_PREFIX: Final = META + b"redis-drop"
"""<incarnation:8>: the elements of this incarnation are to be removed."""


def _first_of(
    pairs: Iterable[tuple[bytes, bytes]], limit: int, most_bytes: int
) -> tuple[list[tuple[bytes, bytes]], int]:
    """Return the first pairs, until there are `limit` or they have `most_bytes`, and the size of their values."""
    found = []
    size = 0
    for pair in islice(pairs, limit):
        found.append(pair)
        size += len(pair[1])
        if size >= most_bytes:
            break
    return found, size


def _field_entry(physical: bytes, raw: bytes | None) -> bytes:
    """Return the key of the record's entry in the index of `field_expiry`; empty if no field has a deadline."""
    return field_expiry_key(summary_of(raw)[1], physical) if raw is not None and raw[0] & FIELD_DEADLINES else b""


def due_entries(view: View, index: bytes, start: bytes, end: bytes, limit: int) -> tuple[list[bytes], bytes]:
    """Return at most `limit` keys from `start` up to `end` in an index of deadlines, and where the next scan begins."""
    due: list[bytes] = []
    last, step = prefix_end(index), Step(view)
    for key, _ in step.scan(start, last):
        if key >= end or len(due) == limit:
            return due, key
        due.append(key)
    if step.is_cut_short:
        return due, due[-1] + b"\0" if due else start
    return due, last


def _purge_part(removal: Removal, limit: int, view: View) -> int:
    if view.get(DROP_PREFIX + removal.incarnation) is None:
        return PURGERS[removal.type](view, removal, limit)
    view.delete(removal.marker)  # some of the records that it needs may be gone
    return 0


class DueEntries:
    """The keys from `start` up to `end` in an index of deadlines, as far as one step gets with them.

    The scan only advances with the caller's work, so a step that ends early has read little in vain."""

    def __init__(self, view: View, index: bytes, start: bytes, end: bytes) -> None:
        self._view, self._index, self._end = view, index, end
        self._last = prefix_end(index)
        self._next_pair = partial(next, view.scan(start, self._last), None)
        self.following = start
        """Where the next step begins. If the caller leaves the loop, that is its present entry."""

    def cached(self, limit: int, records_of: Callable[[bytes], list[bytes]]) -> Iterator[bytes]:
        """Yield at most `limit` entries, while there is time and while their records are cached."""
        step, cold = Step(self._view), self._view.cold
        count = least_end_ns = 0
        while (pair := step.try_read(self._next_pair) if cold.is_active else self._next_pair()) is not None:
            self.following = entry = pair[0]
            if entry >= self._end or count == limit:
                return
            if not count:  # finding the first entry may have used up the step, because it sorts the latest writes
                least_end_ns = cold.stopwatch_ns() + THRESHOLDS.background_step_ns // 2
            elif cold.stopwatch_ns() >= least_end_ns and step.is_over():
                return
            if cold.is_active and step.try_read(partial(self._read, records_of(entry))) is None:
                later, _ = due_entries(self._view, self._index, entry, self._end, limit)
                next(step.while_cached(later, records_of), None)  # their records are fetched together
                return
            yield entry
            count += 1
        if not step.is_cut_short:
            self.following = self._last
        elif count:
            self.following += b"\0"

    def _read(self, keys: list[bytes]) -> list[bytes | None]:
        return [self._view.get(key) for key in keys]


class Clearing:
    def __init__(self, view: View) -> None:
        self._view = view
        self.due_from = EXPIRY
        """The expiry index has no entries before this key. Scans start here, so that they skip deleted entries."""
        self.fields_due_from = FIELD_EXPIRY
        """Like `due_from`, for the index of hashes whose fields have deadlines (`field_expiry`)."""
        self.first_skipped = b""
        """The first entry before `fields_due_from` that expiry has passed for lack of space; empty if there is none."""
        self._skipped_at_ms = 0
        self.refilled_by: tuple[bytes, ...] = ()
        """The prefixes of the records that further deletions have left to the purge, since this was last emptied."""
        self._purged_to: dict[bytes, bytes] = {}
        """For each prefix that is being purged, the key where the purge continues, so that it skips deleted records."""
        self._turn = REMOVAL_PREFIX
        """The first marker of a removal from this key on has its turn."""
        self._removed_in_turn = 0
        self.purgeable = True
        """Whether there may be something to purge. If not, `purge` does not scan: scans are expensive under writes."""
        self.purged = 0
        """Number of large collections and flushed keys that were removed in the background."""

    def reset(self) -> None:
        """Forget all progress: this node became leader, or its proposals were dropped."""
        self.due_from = EXPIRY
        self.fields_due_from = FIELD_EXPIRY
        self.first_skipped = b""
        self._purged_to.clear()
        self.purgeable = True

    @property
    def overdue(self) -> bool:
        """Whether the last step of expiry may have left keys or fields whose deadline has passed."""
        return self.may_be_due(self._view.due_ms)

    def may_be_due(self, now_ms: int) -> bool:
        after = u64(now_ms + 1)
        return self.due_from < EXPIRY + after or self.fields_due_from < FIELD_EXPIRY + after

    def skip_fields(self, entry: bytes) -> None:
        self.first_skipped = min(self.first_skipped or entry, entry)
        self._skipped_at_ms = self._view.now_ms

    def retry_skipped_fields(self, now_ms: int) -> None:
        """Let expiry look at the hashes again that it has passed. By now, all their fields may have expired."""
        if self.first_skipped and abs(now_ms - self._skipped_at_ms) * 1_000_000 >= THRESHOLDS.room_retry_ns:
            self.fields_due_from, self.first_skipped = min(self.fields_due_from, self.first_skipped), b""

    def overdue_ms(self, now_ms: int) -> int:
        """Return how long ago the oldest key or field has expired that is not removed yet; 0 if there is none."""
        oldest = now_ms
        for index, start in ((EXPIRY, self.due_from), (FIELD_EXPIRY, self.first_skipped or self.fields_due_from)):
            if start < index + u64(oldest):
                for key, _ in islice(self._view.scan(start, index + u64(oldest)), 1):
                    oldest = read_u64(key, len(index))
        return now_ms - oldest

    def drop(self, incarnation: bytes) -> None:
        """Mark the elements of this incarnation for removal, because no key refers to them any more."""
        self.purgeable = True
        self.refilled_by = self.refilled_by or (ELEMENT,)
        self._view.put(DROP_PREFIX + incarnation, b"")

    def add_removal(self, marker: bytes, progress: bytes) -> None:
        self.purgeable = True
        self.refilled_by = self.refilled_by or (ELEMENT,)
        self._view.put(marker, progress)

    def release(self, old: bytes, new: bytes | None = None) -> None:
        """Drop the elements of a record that is removed, unless the record that replaces it refers to them."""
        for incarnation in incarnations_of(old):
            if new is None or incarnation not in incarnations_of(new):
                self.drop(incarnation)

    def index_fields(self, physical: bytes, old: bytes | None, new: bytes | None) -> int:
        """Update the index of `field_expiry` when one record replaces another. Returns by how many entries it grows."""
        before, after = _field_entry(physical, old), _field_entry(physical, new)
        if before and before != after:
            self._view.delete(before)
        if after:
            if before != after:
                self._view.put(after, b"")
            self.fields_due_from = min(self.fields_due_from, after)
        return bool(after) - bool(before)

    def drop_generation(self, generation: int) -> None:
        """Mark the keys of this generation for removal, because no database number refers to it any more."""
        self.purgeable = True
        self.refilled_by = (REDIS, ELEMENT)
        self._view.put(PURGE_PREFIX + u32(generation), b"")

    def purge(self, limit: int) -> int:
        """Remove about `limit` unreferenced records and elements at most. Returns how many were removed.

        Each call makes one log entry, and is one step (`kv.background.steps`).
        """
        if not self.purgeable:
            return 0
        step = Step(self._view)
        for purge_key, _ in step.scan(PURGE_PREFIX, prefix_end(PURGE_PREFIX)):
            return max(self._purge_generation(purge_key, limit), 1)
        removed = 0 if step.is_cut_short else self._purge_elements(step, limit)
        if removed < limit and not (step.is_cut_short or is_cut_short(self._view)):
            removed += self._purge_removal(step, limit - removed)
        self.purgeable = removed > 0 or step.is_cut_short or is_cut_short(self._view)
        return removed

    def waiting_for_purge(self, most: int) -> int:
        """Count the large collections, ranges and flushed databases that wait for the purge, up to `most`."""
        waiting = (
            self._view.scan(prefix, prefix_end(prefix)) for prefix in (DROP_PREFIX, PURGE_PREFIX, REMOVAL_PREFIX)
        )
        return sum(1 for _ in islice(chain.from_iterable(waiting), most))

    def _purge_removal(self, step: Step, limit: int) -> int:
        """Removals take turns of `limit` records, because a busy collection always has work left."""
        for marker, progress in step.scan(self._turn, prefix_end(REMOVAL_PREFIX)):
            removed = attempt(self._view, partial(_purge_part, Removal(marker, progress), limit))
            self.purged += removed is not None and self._view.forming.puts.get(marker, b"") is None
            self._removed_in_turn += removed or 0
            if self._removed_in_turn >= limit:
                self._turn, self._removed_in_turn = marker + b"\0", 0
            return max(removed or 0, 1)
        if step.is_cut_short or self._turn == REMOVAL_PREFIX:
            return 0
        self._turn = REMOVAL_PREFIX
        return self._purge_removal(step, limit)

    def _purge_generation(self, purge_key: bytes, limit: int) -> int:
        prefix = redis_prefix(read_u32(purge_key, len(PURGE_PREFIX)))
        start = self._purged_to.get(prefix, prefix)
        step = Step(self._view)
        found, size = _first_of(step.scan(start, prefix_end(prefix)), limit, THRESHOLDS.cleared_bytes)
        refilled_by = self.refilled_by
        for physical, record in found:
            if record[0] & HAS_DEADLINE:
                self._view.delete(expiry_key(read_u64(record, 1), physical))
            if record[0] & FIELD_DEADLINES:
                self.index_fields(physical, record, None)
            self.release(record)
        self.refilled_by = refilled_by
        seen = len(found)
        if seen:
            end = found[-1][0] + b"\0"
            self._view.delete_range(start, end, size + sum([len(key) for key, _ in found]))
            self._purged_to[prefix] = end
        self.purged += seen
        if seen < limit and size < THRESHOLDS.cleared_bytes and not step.is_cut_short:
            self._view.delete(purge_key)
            self._purged_to.pop(prefix, None)
        return seen

    def _purge_elements(self, step: Step, limit: int) -> int:
        """Remove the elements of dropped incarnations.

        Elements of a large collection are removed as ranges, which are merged into one. Those of a small collection are
        deleted one by one, because each range makes every later read a little slower until it is flushed.
        """
        view = self._view
        work = 0
        bytes_left = THRESHOLDS.cleared_bytes
        dropped = [key for key, _ in islice(step.scan(DROP_PREFIX, prefix_end(DROP_PREFIX)), limit)]
        for drop_key in dropped:
            prefix = elements(drop_key[len(DROP_PREFIX) :])
            start = self._purged_to.get(prefix, prefix)
            left = limit - work
            scan = Step(view)
            found, size = _first_of(scan.scan(start, prefix_end(prefix)), left, bytes_left)
            work += len(found) + 1
            bytes_left -= size
            complete = len(found) < left and bytes_left > 0 and not scan.is_cut_short
            if start == prefix and complete:
                for key, value in found:
                    view.delete(key)
                    view.note_removed(key, len(value))
            elif found:
                end = found[-1][0] + b"\0"
                view.delete_range(start, end, size + sum([len(key) for key, _ in found]))
                self._purged_to[prefix] = end
            if complete:
                view.delete(drop_key)
                self.purged += 1
                self._purged_to.pop(prefix, None)
            if work >= limit or bytes_left <= 0 or scan.is_cut_short or step.is_over():
                break
        return work
