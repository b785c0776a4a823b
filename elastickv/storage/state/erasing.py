"""Removes the records of deleted ranges from the file, as many as one commit has time for."""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterator
from contextlib import closing
from typing import Final

import lmdb

from elastickv.storage.compression.packing import Packing
from elastickv.storage.deleted_ranges import Range
from elastickv.storage.engine import ErasingStep
from elastickv.storage.pages.read_ahead import ReadAhead
from elastickv.storage.state.environment import WriteTransaction
from elastickv.storage.state.records import Records, seek
from elastickv.thresholds import THRESHOLDS

_RECORDS_AT_ONCE: Final = 16
"""So many records are removed between two looks at the clock, and before the read-ahead begins."""
_AHEAD_BYTES: Final = 512 << 10
"""A client's read may have to wait for these pages: 40 ms on a disk with 3,000 reads a second."""


class Turns:
    """Chooses the range with which a step begins. Ranges take turns, so that small ones do not wait for a large one."""

    def __init__(self) -> None:
        self.first = b""
        """The next step begins with the first range that starts at this key or later."""
        self._steps = 0
        self._turn_steps = 1

    def note_step(self, stopped_in: bytes, ranges_before: int, ranges_left: int) -> None:
        """While there are too many ranges, flushes wait until some are finished. Turns of one step would finish none
        until nearly all records are gone, so each turn that finishes no range is followed by one twice as long."""
        self._steps = self._steps + 1 if ranges_left == ranges_before else 1
        if self._steps < self._turn_steps and ranges_left > THRESHOLDS.deleted_ranges:
            self.first = stopped_in
        else:
            self.first, self._steps = stopped_in + b"\0", 0
            self._turn_steps = 2 * self._turn_steps if ranges_left > THRESHOLDS.deleted_ranges else 1


class Erasure:
    """The work of one transaction. The methods raise lmdb.Error and Corruption."""

    def __init__(
        self,
        transaction: WriteTransaction,
        database: lmdb._Database,
        bound: bytes,
        read_ahead: Callable[[], ReadAhead],
        step: ErasingStep | None,
        counted_bound: bytes = b"",
        packing: Packing | None = None,
    ) -> None:
        """The records before `bound` have checksums. Without a `step`, each range is removed whole."""
        self.counted = 0
        """How many of the removed records had keys before `counted_bound`."""
        self.stopped_in = b""
        """The start of what is left of the range in which the step has ended; empty if it has ended in none."""
        self._transaction = transaction
        self._database = database
        self._bound = bound
        self._read_ahead = read_ahead
        self._step = step
        self._counted_bound = counted_bound
        self._packing = packing if packing is not None and packing.saved_bytes else None
        """None if no record is compressed. Then the values need not be read."""
        self._work = 0

    def erase(self, ranges: list[Range], first: bytes = b"") -> list[Range]:
        """Return what is left of the ranges. Those that start before `first` go last."""
        left: list[Range] = []
        for start, end in sorted(ranges, key=lambda bounds: bounds[0] < first):
            if self._is_over():
                left.append((start, end))
            elif first_left := self._erase(start, end):
                left.append((first_left, end))
                self.stopped_in = first_left
        return left

    def _is_over(self) -> bool:
        step = self._step
        return step is not None and self._work > 0 and (self._work >= step.records or step.is_over())

    def _erase(self, start: bytes, end: bytes) -> bytes:
        """Return the first key that is left; empty if there is none."""
        records = Records(self._transaction, self._bound, self._database)
        with records.cursor as cursor:
            records.test(end)  # check both ends of the range, because a damaged key may be on the wrong side of an end
            records.test(start)
            first_left = self._delete(cursor, start, end)
            records.find(start)  # a damaged key within the range would have ended the loop too early
        self._work += 1
        return first_left

    def _delete(self, cursor: lmdb.Cursor[bytes], start: bytes, end: bytes) -> bytes:
        most = None if self._step is None else self._step.records
        with closing(self._with_read_ahead(_first_records(cursor, start, end), end)) as pairs:
            for key, _ in pairs:
                if (self._work == most or not self._work % _RECORDS_AT_ONCE) and self._is_over():
                    return key
                if self._packing is not None:
                    self._packing.release(key, cursor.value())
                cursor.delete()
                self._work += 1
                if key < self._counted_bound:
                    self.counted += 1
        return b""

    def _with_read_ahead(
        self, pairs: Iterator[tuple[bytes, bytes]], end: bytes
    ) -> Generator[tuple[bytes, bytes], None, None]:
        for count, pair in enumerate(pairs, 1):
            yield pair
            if count == _RECORDS_AT_ONCE:
                whole_values = self._packing is not None
                yield from self._read_ahead().beside(pairs, pair[0], _AHEAD_BYTES, end, whole_values=whole_values)


def _first_records(cursor: lmdb.Cursor[bytes], start: bytes, end: bytes) -> Iterator[tuple[bytes, bytes]]:
    """Yield the key at the cursor, without its value, while it is in the range. The caller deletes each record, which
    moves the cursor to the next."""
    if seek(cursor, start):
        while (key := cursor.key()) and (not end or key < end):
            yield key, b""
