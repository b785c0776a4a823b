"""Counts the time and the memory of an aggregation, so that it delays nobody and stays within the budget of clients."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator
from typing import Final, TypeVar

from elastickv.redis_api.search.expressions.values import Row, Value, Work
from elastickv.thresholds import THRESHOLDS

T = TypeVar("T")

VALUE_BYTES: Final = 96
"""The memory of a value and of its place in a collection, besides its text."""
ROW_BYTES: Final = 384
_FEW: Final = 16


class ResourceMeter:
    def __init__(self, work: Work, will_hold: Callable[[int], None]) -> None:
        """`will_hold` is told how much memory is needed in all."""
        self.work = work
        self._will_hold = will_hold
        self._held = 0

    def hold(self, size: int) -> None:
        """Add `size` bytes to the memory in use. A negative size releases memory."""
        self._held += size
        if self._held > THRESHOLDS.piece_bytes:
            self._will_hold(self._held)

    def paced(self, items: Collection[T]) -> Iterable[T]:
        """Each item is a step, unless there are few."""
        return items if len(items) <= _FEW else self._paced(items)

    def _paced(self, items: Iterable[T]) -> Iterator[T]:
        for item in items:
            self.work(1)
            yield item

    def use(self, value: Value) -> Value:
        """Count the work of reading a long text or an array once."""
        if isinstance(value, bytes):
            if len(value) >= THRESHOLDS.bytes_per_unit:
                self.work(len(value) // THRESHOLDS.bytes_per_unit)
        elif isinstance(value, tuple):
            for element in self._paced(value):
                self.use(element)
        return value

    def size_of(self, value: Value) -> int:
        if isinstance(value, tuple):
            return VALUE_BYTES + sum(map(self.size_of, self.paced(value)))
        return VALUE_BYTES + len(value) if isinstance(value, bytes) else VALUE_BYTES

    def size_of_row(self, row: Row) -> int:
        return ROW_BYTES + sum(map(self.size_of, self.paced(row.values())))
