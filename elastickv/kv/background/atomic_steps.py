"""Steps of background work (`steps`) for chores that cannot name all records that they will read.

Such a step runs within `attempt`, which undoes it at a cold record. So it changes what it keeps in memory only after
its last read. `scan` and `each` keep what is done so far instead, and end early. They do not protect their first
element, so an empty result always means that there is nothing to do:

    def delete_some(view):
        step = Step(view)
        keys = [key for key, _ in islice(scan(step, view.scan(start, end)), limit)]
        deleted = [key for key, _ in each(view, keys, delete_with_references, references_of)]
        return len(deleted) == len(keys) < limit and not step.is_cut_short

    is_finished = attempt(view, delete_some)
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from typing import TypeVar

from elastickv.kv.background.steps import Step
from elastickv.kv.views.view import View

T = TypeVar("T")
R = TypeVar("R")


def attempt(view: View, work: Callable[[View], R]) -> R | None:
    """Call `work`. If it needs the disk, undo its writes and return None; then the step must end."""
    if view.step_limits is None or not view.cold.is_active:
        return work(view)
    return Step(view).try_read(partial(view.atomically, work))


def scan(step: Step, pairs: Iterator[tuple[bytes, bytes]]) -> Iterator[tuple[bytes, bytes]]:
    """Yield the first pair of a scan, and the further ones until the step `is_cut_short`."""
    first = next(pairs, None)
    if first is not None:
        yield first
        yield from step.scan(b"", b"", lambda _start, _end: pairs)


def each(
    view: View, elements: Sequence[T], work: Callable[[T], R], keys_of: Callable[[T], Iterable[bytes]]
) -> Iterator[tuple[T, R]]:
    """Call `work` for the first element, and for further ones until the time is over or one needs the disk. Yields each
    element with its result. At a cold record, the keys of all remaining elements are fetched together."""

    def work_at(position: int, _: View) -> tuple[T, R]:
        if view.cold.is_active:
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
