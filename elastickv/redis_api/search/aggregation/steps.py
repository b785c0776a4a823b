"""The steps that compute, drop, group and order rows. Each is a generator, so LIMIT ends the steps before it."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Collection, Iterable, Iterator
from functools import cmp_to_key
from itertools import product
from operator import itemgetter
from typing import Any, Final

from elastickv.kv.views.view import View
from elastickv.redis_api.search.aggregation.reducers import Reducer, ReducerContext, grouping_key, ordering_key
from elastickv.redis_api.search.aggregation.syntax import Group, Sort
from elastickv.redis_api.search.expressions.effort import ROW_BYTES, ResourceMeter
from elastickv.redis_api.search.expressions.parser import Evaluate
from elastickv.redis_api.search.expressions.values import Row, Single, elements_of
from elastickv.redis_api.values.paced_sorting import paced_sorted
from elastickv.thresholds import THRESHOLDS

_REDUCER_BYTES: Final = 256
_LEAST_SURPLUS: Final = 256
"""A SORTBY with a limit collects at least so many further rows before it drops the last ones."""


class Total:
    """The first number of a reply: the matches, or the groups of the last GROUPBY, less what FILTER has dropped."""

    def __init__(self, count: int) -> None:
        self.count = count


def apply_rows(rows: Iterable[Row], name: bytes, evaluate: Evaluate, effort: ResourceMeter) -> Iterator[Row]:
    for row in rows:
        effort.work(1)
        row[name] = evaluate(row)
        yield row


def filter_rows(rows: Iterable[Row], evaluate: Evaluate, total: Total, effort: ResourceMeter) -> Iterator[Row]:
    for row in rows:
        effort.work(1)
        if evaluate(row):
            yield row
        else:
            total.count -= 1


def limit_rows(rows: Iterable[Row], offset: int, count: int) -> Iterator[Row]:
    """Even `LIMIT 0 0` asks for a row, because it is sent to learn the number of groups."""
    for number, row in enumerate(rows, 1):
        if offset < number <= offset + count:
            yield row
        if number >= offset + count:
            return


def group_rows(rows: Iterable[Row], group: Group, total: Total, tools: ReducerContext) -> Iterator[Row]:
    """The groups are in the order of their first rows. A row is in one group for each element of an array."""
    effort, reductions = tools.effort, group.reductions
    groups: dict[tuple[Single | None, ...], list[Reducer]] = {}
    keys: deque[tuple[Single | None, ...]] = deque()
    for row in rows:
        for key in product(*[_group_values(row, name, effort) for name in group.names]):
            effort.work(1 + len(key) + len(reductions))
            reducers = groups.get(key)
            if reducers is None:
                effort.hold(ROW_BYTES + sum(map(effort.size_of, key)) + _REDUCER_BYTES * len(reductions))
                reducers = groups[key] = [reduction.make(reduction, tools) for reduction in reductions]
                keys.append(key)
            for reducer in reducers:
                reducer.add(row)
    total.count = len(keys)
    while keys:  # frees the groups one by one
        key = keys.popleft()
        effort.work(1 + len(key) + len(reductions))
        row = dict(zip(group.names, key, strict=True))
        row.update([(reducer.reduction.name, reducer.result()) for reducer in groups.pop(key)])
        yield row


def _group_values(row: Row, name: bytes, effort: ResourceMeter) -> Collection[Single | None]:
    value = effort.use(row.get(name))
    if value is None or isinstance(value, bytes):
        return (value,)
    return dict.fromkeys(map(grouping_key, effort.paced(elements_of(value)))) or (None,)


def sort_rows(
    rows: Iterable[Row], sort: Sort, values: dict[bytes, Evaluate], view: View, effort: ResourceMeter
) -> Iterator[Row]:
    """Sort the rows stably. `values` has the function that returns the sort key for each property."""
    kept: list[Row] = []
    held = 0
    for row in rows:
        size = effort.size_of_row(row)
        effort.hold(size)
        held += size
        kept.append(row)
        if sort.most is not None and len(kept) >= 2 * sort.most + min(_LEAST_SURPLUS, THRESHOLDS.sorted_at_once):
            kept = _first_rows(kept, sort, values, view, effort)
            size = sum(map(effort.size_of_row, effort.paced(kept)))
            effort.hold(size - held)
            held = size
    kept = _first_rows(kept, sort, values, view, effort)
    kept.reverse()
    while kept:
        yield kept.pop()


def _first_rows(
    rows: list[Row], sort: Sort, values: dict[bytes, Evaluate], view: View, effort: ResourceMeter
) -> list[Row]:
    """In both directions, numbers come first, then texts, and then the rows without a value."""
    for name, descending in reversed(sort.keys):
        numbers: list[tuple[Single, Row]] = []
        texts: list[tuple[Single, Row]] = []
        others: list[Row] = []
        text_bytes = 0
        for row in rows:
            effort.work(1)
            value = ordering_key(values[name](row))
            if isinstance(value, bytes):
                effort.use(value)
                texts.append((value, row))
                text_bytes += len(value)
            elif value is None:
                others.append(row)
            else:
                numbers.append((float(value), row))
        are_long = text_bytes > THRESHOLDS.many_elements * THRESHOLDS.bytes_per_unit
        numbers = paced_sorted(view, numbers, itemgetter(0), descending)
        texts = paced_sorted(view, texts, _counting_comparisons(effort) if are_long else itemgetter(0), descending)
        rows = [row for pairs in (numbers, texts) for _, row in view.counted(pairs)] + others
    while sort.most is not None and len(rows) > sort.most:
        effort.work(1)
        rows.pop()
    return rows


def _counting_comparisons(effort: ResourceMeter) -> Callable[[Any], Any]:
    """A key for texts that are so long that the sorting itself must pause."""

    def compare(pair: tuple[bytes, Row], other: tuple[bytes, Row]) -> int:
        effort.work(1 + min(len(pair[0]), len(other[0])) // THRESHOLDS.bytes_per_unit)
        return -1 if pair[0] < other[0] else int(pair[0] != other[0])

    return cmp_to_key(compare)
