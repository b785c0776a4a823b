"""A lower bound for what a command such as SUNIONSTORE will write, so that it is refused before it has read much."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import TypeVar

from elastickv.kv.views.view import View
from elastickv.redis_api.values.kinds import KINDS
from elastickv.redis_api.values.records import RecordType
from elastickv.thresholds import THRESHOLDS

T = TypeVar("T")


class ResultSize:
    """Counts the elements of a new collection. Raises KvError(TOO_LARGE) once they cannot fit into a log entry."""

    __slots__ = ("_bytes", "_cost", "_count", "_view")

    def __init__(self, view: View, type: RecordType) -> None:
        self._view = view
        self._cost = KINDS[type].element_cost
        self._count = self._bytes = 0

    def expect(self, count: int) -> None:
        """The result will have at least this many elements in total."""
        self._check(count, 0)

    def add(self, length: int) -> None:
        """The result has a further element of this length."""
        self._count += 1
        self._bytes += length
        self._check(self._count, self._bytes)

    def adding(self, elements: Iterable[bytes], extra_bytes: int = 0) -> Iterator[bytes]:
        """Yield the elements after adding each. `extra_bytes` of each do not belong to the element."""
        for element in elements:
            self.add(len(element) - extra_bytes)
            yield element

    def may_fit(self, factor: float) -> bool:
        """Whether this many times the elements so far may fit."""
        return self._least_bytes(self._count, self._bytes) * factor <= self._view.most_bytes

    def batches(self, candidates: Iterable[T], length: Callable[[T], int]) -> Iterator[list[T]]:
        """Divide candidates into lists that end as soon as they would not fit. Nothing is added."""
        batch: list[T] = []
        size, most = 0, self._view.most_bytes
        for candidate in candidates:
            batch.append(candidate)
            size += length(candidate)
            if self._least_bytes(len(batch), size) > most:
                yield batch
                batch, size = [], 0
        if batch:
            yield batch

    def _least_bytes(self, count: int, size: int) -> int:
        return count * self._cost.split + size * self._cost.copies

    def _check(self, count: int, size: int) -> None:
        least = self._least_bytes(count, size)
        if least > self._view.most_bytes and count * self._cost.inline + size > THRESHOLDS.inline_bytes:
            self._view.check_size(least)
