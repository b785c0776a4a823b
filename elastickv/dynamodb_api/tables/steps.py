"""The size of one step of work in the background. Clients wait during a step, and its writes are in one log entry."""

from __future__ import annotations

from collections.abc import Callable, Iterable

from elastickv.kv.background.steps import Step, each
from elastickv.kv.views.view import View

Pair = tuple[bytes, bytes]


def read_batch(view: View, start: bytes, end: bytes, limit: int, most_bytes: int) -> tuple[list[Pair], bool]:
    """Read pairs until there are `limit` of them, their values have `most_bytes`, or the step is cut short
    (`background.steps`). Also return whether the range has ended before; if not, there is at least one pair."""
    pairs = []
    step = Step(view)
    for pair in step.at_least_one(view.scan(start, end)):
        pairs.append(pair)
        most_bytes -= len(pair[1])
        if len(pairs) >= limit or most_bytes <= 0:
            return pairs, False
    return pairs, not step.is_cut_short


def work_through(
    view: View, pairs: list[Pair], ended: bool, work: Callable[[Pair], None], keys_of: Callable[[Pair], Iterable[bytes]]
) -> bytes:
    """Apply `steps.each` to a result of `read_batch`. Returns the last key that is done, or b"" if the whole
    range is done."""
    done = sum(1 for _ in each(view, pairs, work, keys_of))
    return b"" if ended and done == len(pairs) else pairs[done - 1][0]
