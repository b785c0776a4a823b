"""Finds the rows whose DEADLINE has passed.

Usually they are few. But when a million documents expire together, no search may read all their records, because that
would also take the time that expiry needs to remove them. So searches remember *runs* of `Settled` records in the
cache. A run comes from a committed state, and is right for all later states of its era: it may have rows that were
replaced since, but these are deleted in their segments anyway.
"""

from __future__ import annotations

from collections.abc import Iterable
from functools import partial
from itertools import islice
from typing import Final, NamedTuple

import numpy as np

from elastickv.kv.keyspace import read_u64, u64
from elastickv.kv.views.fixed_view import FixedView
from elastickv.redis_api.search.execution.context import SearchContext
from elastickv.redis_api.search.rows.layout import DEADLINE, Settled, read_head, read_settled
from elastickv.redis_api.search.segments.arrays import EMPTY_ARRAY, Array, steps_for
from elastickv.thresholds import THRESHOLDS

_RUN_BYTES: Final = 512
"""The memory of a run, without its numbers."""


class Due(NamedTuple):
    """The numbers of rows."""

    expired: Array = EMPTY_ARRAY
    changed: Array = EMPTY_ARRAY
    """The rows that have an expired field."""


class _Run(NamedTuple):
    start: bytes
    end: bytes
    next_number: int
    """That of the index's head when the run was read. An earlier state may have further records."""
    due: Due


def due_rows(context: SearchContext) -> Due:
    """Return the numbers in ascending order."""
    view = context.view
    settled = read_settled(view, context.index.prefix)
    if settled is None:
        return Due()
    end = _key_after(context, view.due_ms)
    first_keys = _run_of_keys(context, context.index.prefix + DEADLINE, end)
    if len(first_keys) < THRESHOLDS.remembered_deadlines:
        return _due_of(context, first_keys)
    position = first_keys[0]
    if isinstance(view, FixedView):
        view.without_uncommitted(partial(_remember_runs, context, position))
    next_number = read_head(view, context.index.prefix).next_number
    settled_end = _key_after(context, min(settled.until_ms, view.due_ms))
    parts: list[Due] = []
    for run in view.counted(_known_runs(context, settled)):
        if position < run.end <= settled_end and run.next_number <= next_number:
            if position < run.start:
                parts.append(_read(context, position, run.start))
            parts.append(run.due)
            position = run.end
    parts.append(_read(context, position, end))
    return Due(_joined(context, [part.expired for part in parts]), _joined(context, [part.changed for part in parts]))


def _remember_runs(context: SearchContext, position: bytes) -> None:
    """Extend the runs in the cache, and forget those before `position`. A search that times out leaves its runs."""
    view, prefix, length = context.view, context.index.prefix, THRESHOLDS.remembered_deadlines
    settled = read_settled(view, prefix)
    if settled is None or not settled.until_ms:
        return
    next_number, end = read_head(view, prefix).next_number, _key_after(context, settled.until_ms)

    def store(runs: tuple[_Run, ...]) -> None:
        context.cache.put((prefix, DEADLINE), runs, len(runs) * (_RUN_BYTES + 8 * length), settled.era)

    store(tuple([run for run in _known_runs(context, settled) if run.end > position]))
    while True:
        runs = _known_runs(context, settled)
        start = max(position, runs[-1].end) if runs else position
        keys = _run_of_keys(context, start, end)
        if len(keys) < length:
            return
        position = keys[-1] + b"\0"
        run = _Run(start, position, next_number, _due_of(context, keys))
        runs = _known_runs(context, settled)  # another search may have added some meanwhile
        if not runs or runs[-1].end <= start:
            store((*runs, run))


def _known_runs(context: SearchContext, settled: Settled) -> tuple[_Run, ...]:
    return context.cache.get((context.index.prefix, DEADLINE), settled.era) or ()


def _key_after(context: SearchContext, time_ms: int) -> bytes:
    return context.index.prefix + DEADLINE + u64(time_ms + 1)


def _run_of_keys(context: SearchContext, start: bytes, end: bytes) -> list[bytes]:
    pairs = context.view.scan(start, end) if start < end else ()
    return [key for key, _ in islice(pairs, THRESHOLDS.remembered_deadlines)]


def _read(context: SearchContext, start: bytes, end: bytes) -> Due:
    return _due_of(context, (key for key, _ in context.view.scan(start, end))) if start < end else Due()


def _due_of(context: SearchContext, keys: Iterable[bytes]) -> Due:
    expired: list[int] = []
    changed: list[int] = []
    number_at = len(context.index.prefix) + len(DEADLINE) + 8
    for key in keys:
        (expired if len(key) == number_at + 8 else changed).append(read_u64(key, number_at))
    return Due(_ascending(expired), _ascending(changed))


def _ascending(numbers: list[int]) -> Array:
    return np.sort(np.array(numbers, np.intp)) if numbers else EMPTY_ARRAY


def _joined(context: SearchContext, parts: list[Array]) -> Array:
    numbers = np.concatenate(parts)
    context.work(steps_for(numbers))
    numbers.sort(kind="stable")  # this makes use of the order within the parts
    return numbers
