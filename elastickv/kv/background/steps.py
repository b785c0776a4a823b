"""One step of background work, which ends when its time is over or when it would have to wait for the disk.

A step cannot be suspended or undone, because its chore keeps progress in memory. So the chore asks before each record:

    step = Step(view)
    due = [key for key, _ in islice(step.scan(start, end), limit)]
    for key in step.while_cached(due, records_of):
        ...
    is_finished = len(due) < limit and not step.is_cut_short

A chore that cannot name all records that it will read runs within `attempt`, which undoes it at a cold record. So it
changes what it keeps in memory only after its last read. `at_least_one` and `each` keep what is done so far instead,
and end early. They do not protect their first element, so an empty result always means that there is nothing to do:

    def delete_some(view):
        step = Step(view)
        keys = [key for key, _ in islice(step.at_least_one(view.scan(start, end)), limit)]
        deleted = [key for key, _ in each(view, keys, delete_with_references, references_of)]
        return len(deleted) == len(keys) < limit and not step.is_cut_short

    is_finished = attempt(view, delete_some)

The scheduler then fetches what the step lacked, and calls the chore again at once. Outside of `Scheduler.execute`, a
step has no limits.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from typing import TypeVar

from elastickv.kv.disk_waits import DiskWaits
from elastickv.kv.interruptions import Cold
from elastickv.kv.views.view import MAX_BUFFERED, Reader, View
from elastickv.marks import reached
from elastickv.thresholds import THRESHOLDS

T = TypeVar("T")
R = TypeVar("R")


class StepLimits(Reader):
    """The reader of the view during a step. Successive steps share their `waits`."""

    def __init__(self, view: View, waits: DiskWaits | None = None) -> None:
        super().__init__()
        self.waits = waits or DiskWaits(view, is_own=True)
        self.end_ns = view.cold.stopwatch_ns() + THRESHOLDS.background_step_ns
        self.full_at = MAX_BUFFERED
        """The step also ends when the forming batch is larger than this (`Scheduler.claim`)."""
        self.is_cut_short = False


def limits_of(view: View) -> StepLimits | None:
    return view.reader if isinstance(view.reader, StepLimits) else None


def is_cut_short(view: View) -> bool:
    return isinstance(view.reader, StepLimits) and view.reader.is_cut_short


class Step:
    """A part of the present step on this view. All parts share the step's time."""

    def __init__(self, view: View, ahead: int = 0) -> None:
        """If a scan ends at a cold record, about `ahead` records are fetched, instead of the usual few."""
        self._view = view
        self._ahead = ahead
        self._limits = limits_of(view)
        self.is_cut_short = False
        """Whether a scan or a loop of this object has ended early, so that work may be left."""

    def is_over(self, spared_ns: int = 0) -> bool:
        """Whether the step must end now. Ask after a piece of work, so that each step makes progress."""
        limits, view = self._limits, self._view
        if limits is None:
            return False
        if view.forming.size_bytes <= limits.full_at:
            if view.cold.stopwatch_ns() < limits.end_ns - spared_ns:
                return False
            reached("a step of background work has used up its time")
        self.is_cut_short = limits.is_cut_short = True
        return True

    def try_read(self, read: Callable[[], T]) -> T | None:
        """Call `read`, which changes nothing. Return None if it needs the disk; then the step must end."""
        limits = self._limits
        if limits is None:
            return read()
        try:
            return limits.waits.attempt(read)
        except Cold:
            reached("a step of background work ends at a cold record")
            limits.waits.widen_scans(self._ahead)
            self.is_cut_short = limits.is_cut_short = True
            return None

    def scan(self, start: bytes, end: bytes) -> Iterator[tuple[bytes, bytes]]:
        pairs = self._view.scan(start, end)
        return pairs if self._limits is None else self.until_cold(pairs)

    def until_cold(self, pairs: Iterator[tuple[bytes, bytes]]) -> Iterator[tuple[bytes, bytes]]:
        """Yield the pairs of a scan up to a cold record, and leave half of the step's time."""
        next_pair = partial(next, pairs, None)
        while (pair := self.try_read(next_pair)) is not None:
            yield pair
            if self.is_over(THRESHOLDS.background_step_ns // 2):
                return

    def at_least_one(self, pairs: Iterator[tuple[bytes, bytes]]) -> Iterator[tuple[bytes, bytes]]:
        """Yield the first pair of a scan, and the further ones until the step `is_cut_short`."""
        if (first := next(pairs, None)) is not None:
            yield first
            yield from self.until_cold(pairs)

    def while_cached(self, items: Sequence[T], keys_of: Callable[[T], Iterable[bytes]]) -> Iterator[T]:
        """Yield items while there is time, and while the records with their keys are cached. The records of all other
        items are then fetched together."""
        for position, item in enumerate(items):
            if position and self.is_over():
                return
            is_checked = self._limits is not None and self._view.cold.is_active
            if is_checked and not self.try_read(partial(self._read_first, items, position, keys_of)):
                return
            yield item

    def _read_first(self, items: Sequence[T], position: int, keys_of: Callable[[T], Iterable[bytes]]) -> bool:
        self._view.expect(key for later in range(position, len(items)) for key in keys_of(items[later]))
        for key in keys_of(items[position]):
            self._view.get(key)
        return True


def attempt(view: View, work: Callable[[View], R]) -> R | None:
    """Call `work`. If it needs the disk, undo its writes and return None; then the step must end."""
    if limits_of(view) is None or not view.cold.is_active:
        return work(view)
    return Step(view).try_read(partial(view.atomically, work))


def each(
    view: View, elements: Sequence[T], work: Callable[[T], R], keys_of: Callable[[T], Iterable[bytes]]
) -> Iterator[tuple[T, R]]:
    """Call `work` for the first element, and for further ones until the time is over or one needs the disk. Yields each
    element with its result. At a cold record, the keys of all remaining elements are fetched together."""

    def work_at(position: int, _: View) -> tuple[T, R]:
        view.expect(key for later in range(position, len(elements)) for key in keys_of(elements[later]))
        return elements[position], work(elements[position])

    step = Step(view)
    for position in range(len(elements)):
        if position and step.is_over():
            return
        done = attempt(view, partial(work_at, position)) if position else work_at(position, view)
        if done is None:
            return
        yield done
