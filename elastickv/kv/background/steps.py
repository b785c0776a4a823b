"""One step of background work, which ends when its time is over or when it would have to wait for the disk.

A step cannot be suspended or undone, because its chore keeps progress in memory. So the chore asks before each record:

    step = Step(view)
    due = [key for key, _ in islice(step.scan(start, end), limit)]
    for key in step.while_cached(due):
        ...
    is_finished = len(due) < limit and not step.is_cut_short

The scheduler then fetches what the step lacked, and calls the chore again at once. Outside of `Scheduler.execute`, a
step has no limits.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from typing import Final, TypeVar

from elastickv.kv.cold.fetching import Span
from elastickv.kv.interruptions import Cold
from elastickv.kv.views.view import View
from elastickv.marks import reached
from elastickv.thresholds import THRESHOLDS

T = TypeVar("T")

_REMEMBERED_MISSES: Final = 16
_FETCHES_IN_VAIN: Final = 4
_BLOCKING_STEPS: Final = 32


class RecentMisses:
    """The cold records at which the last steps of a chore have ended.

    If the kernel drops pages as fast as they are fetched, a step that needs two of them may never find both. So when
    steps write nothing and end at the same record again and again, some steps wait for the disk on the event loop.
    """

    def __init__(self) -> None:
        self._first_wanted: deque[bytes] = deque(maxlen=_REMEMBERED_MISSES)
        self._blocking_steps = 0

    def note(self, wanted: list[bytes | Span], *, has_written: bool) -> None:
        if has_written or not wanted:  # the step has made progress
            self._first_wanted.clear()
        else:
            first = wanted[0]
            # Only the beginning of a scan counts, because its other end may move with the time.
            place = first if isinstance(first, bytes) else first.end if first.reverse else first.start
            self._first_wanted.append(place)
            if self._first_wanted.count(place) >= _FETCHES_IN_VAIN:
                reached("steps wait for the disk, because their pages do not stay in the cache")
                self._first_wanted.clear()
                self._blocking_steps = _BLOCKING_STEPS

    def lets_step_block(self) -> bool:
        """Call this once for each step."""
        if not self._blocking_steps:
            return False
        self._blocking_steps -= 1
        return True


class Step:
    """A part of the present step on this view. All parts share the step's time."""

    def __init__(self, view: View) -> None:
        self._view = view
        self._limits = view.step_limits
        self.is_cut_short = False
        """Whether a scan or a loop of this object has ended early, so that work may be left."""

    def is_over(self) -> bool:
        """Whether the step must end now. Ask after a piece of work, so that each step makes progress."""
        limits = self._limits
        if limits is not None and self._view.forming.size_bytes > limits.full_at:
            self.is_cut_short = limits.is_cut_short = True
            return True
        return limits is not None and self._ends_at(limits.end_ns)

    def _ends_at(self, end_ns: int) -> bool:
        assert self._limits is not None
        if self._view.cold.stopwatch_ns() < end_ns:
            return False
        reached("a step of background work has used up its time")
        self.is_cut_short = self._limits.is_cut_short = True
        return True

    def try_read(self, read: Callable[[], T]) -> T | None:
        """Call `read`, which changes nothing. Return None if it needs the disk; then the step must end."""
        limits = self._limits
        if limits is None or limits.may_block or not self._view.cold.is_active:
            return read()
        try:
            return self._view.repeatably(read)
        except Cold as cold:
            reached("a step of background work ends at a cold record")
            self.is_cut_short = limits.is_cut_short = True
            limits.wanted += cold.wanted
            return None

    def scan(
        self, start: bytes, end: bytes, scan: Callable[[bytes, bytes], Iterator[tuple[bytes, bytes]]] | None = None
    ) -> Iterator[tuple[bytes, bytes]]:
        """Like `View.scan`, or the given scan, but it ends at a cold record, and leaves half of the step's time."""
        pairs = (scan or self._view.scan)(start, end)
        return pairs if self._limits is None else self._scan(pairs, self._limits.end_ns)

    def _scan(self, pairs: Iterator[tuple[bytes, bytes]], end_ns: int) -> Iterator[tuple[bytes, bytes]]:
        next_pair = partial(next, pairs, None)
        while (pair := self.try_read(next_pair)) is not None:
            yield pair
            if self._ends_at(end_ns - THRESHOLDS.background_step_ns // 2):
                return

    def while_cached(self, items: Sequence[T], keys_of: Callable[[T], Iterable[bytes]] | None = None) -> Iterator[T]:
        """Yield items while there is time, and while the records with their keys are cached. The records of all other
        items are then fetched together. Without `keys_of`, only the time counts."""
        for position, item in enumerate(items):
            if position and self.is_over():
                return
            is_checked = keys_of is not None and self._limits is not None and self._view.cold.is_active
            if is_checked and not self.try_read(partial(self._read_first, items, position, keys_of)):
                return
            yield item

    def _read_first(self, items: Sequence[T], position: int, keys_of: Callable[[T], Iterable[bytes]] | None) -> bool:
        assert keys_of is not None
        self._view.expect(key for later in range(position, len(items)) for key in keys_of(items[later]))
        for key in keys_of(items[position]):
            self._view.get(key)
        return True
