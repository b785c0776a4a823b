"""Finds the first matches in some order. Equal documents stay in the order of their rows, and those without a value
come last, also in descending order."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from itertools import groupby, islice
from operator import itemgetter
from typing import Any, Final

import numpy as np

from elastickv.marks import reached
from elastickv.redis_api.search.execution.context import Matches, SearchContext
from elastickv.redis_api.search.rows.sort_values import sort_value
from elastickv.redis_api.search.schema.definition import NUMERIC, TAG, TEXT, Field
from elastickv.redis_api.search.segments.arrays import Array, cached_arange, steps_for
from elastickv.redis_api.search.segments.segment import Component, Segment
from elastickv.redis_api.values.paced_sorting import paced_sorted
from elastickv.thresholds import THRESHOLDS

DocAddress = tuple[Segment, int]
Ranks = Callable[[Segment, Array], tuple[Array, Array]]
"""Returns the IDs of the documents that have a value, and for each a row of numbers by which it is ordered."""

_TEXTS: Final = (TEXT, TAG)
_DOC_ID_BITS: Final = 32


def addresses_in(matches: Matches) -> Iterator[DocAddress]:
    for segment, doc_ids in matches:
        for start in range(0, len(doc_ids), THRESHOLDS.listed_matches):
            for doc_id in doc_ids[start : start + THRESHOLDS.listed_matches].tolist():
                yield segment, doc_id


def first_in_order(context: SearchContext, matches: Matches, count: int) -> list[DocAddress]:
    return list(context.view.counted(islice(addresses_in(matches), count)))


def first_by_score(
    context: SearchContext, matches: Matches, count: int, scores: Callable[[Segment, Array], Array]
) -> list[DocAddress]:
    return _first(context, matches, count, lambda segment, doc_ids: (doc_ids, -scores(segment, doc_ids)[:, None]))[0]


def first_by_field(
    context: SearchContext, matches: Matches, count: int, field: Field, descending: bool
) -> list[DocAddress]:
    def value_of(segment: Segment, doc_id: int) -> float | bytes | None:
        content = context.content(segment.keys([doc_id])[0])
        return None if content is None else sort_value(field, content)

    is_numeric = field.type == NUMERIC
    if not (is_numeric or (field.type in _TEXTS and b"SORTABLE" in field.flags)):
        return first_by_value(context, addresses_in(matches), count, value_of, descending)
    missing: list[DocAddress] = []

    def ranks(segment: Segment, doc_ids: Array) -> tuple[Array, Array]:
        found, values = segment.column(Component.VALUES if is_numeric else Component.ORDER, field).first_values(doc_ids)
        if len(values) < len(doc_ids) and len(missing) < count:
            missing.extend(first_in_order(context, [(segment, doc_ids[~found])], count - len(missing)))
        if is_numeric:
            return doc_ids[found], (-values if descending else values)[:, None]
        return doc_ids[found], ~values if descending else values

    ends_early = 0xFF if descending else 0
    addresses, rows = _first(context, matches, count, ranks, None if is_numeric else ends_early)
    if not is_numeric and len(addresses) > 1:
        for start, stop in _unsettled(rows, ends_early):
            if start < count:
                reached("documents are read to order texts with the same beginning")
                ordered = first_by_value(context, addresses[start:stop], count - start, value_of, descending)
                addresses[start : start + len(ordered)] = ordered
    return (addresses + missing)[:count]


def first_by_value(
    context: SearchContext,
    addresses: Iterable[DocAddress],
    count: int,
    value_of: Callable[[Segment, int], Any],
    descending: bool,
) -> list[DocAddress]:
    """Return the first `count` documents by `value_of`, which returns None for a document without a value."""
    best: list[tuple[Any, DocAddress]] = []
    missing: list[DocAddress] = []
    for address in _announced(context, addresses) if context.view.cold.is_active else addresses:
        value = value_of(*address)
        context.work(1)
        if value is not None:
            best.append((value, address))
        elif len(missing) < count:
            missing.append(address)
        if len(best) >= 2 * count + THRESHOLDS.sorted_at_once:
            best = paced_sorted(context.view, best, itemgetter(0), descending)[:count]
    return ([address for _, address in paced_sorted(context.view, best, itemgetter(0), descending)] + missing)[:count]


def _announced(context: SearchContext, addresses: Iterable[DocAddress]) -> Iterator[DocAddress]:
    """Yield the addresses, and have their documents fetched a batch at a time."""
    rest = iter(addresses)
    while batch := list(islice(rest, THRESHOLDS.listed_matches)):
        by_segment = groupby(batch, itemgetter(0))
        context.announce([key for segment, run in by_segment for key in segment.keys([doc_id for _, doc_id in run])])
        yield from batch


def _first(
    context: SearchContext, matches: Matches, count: int, ranks: Ranks, ends_early: int | None = None
) -> tuple[list[DocAddress], Array]:
    """Return the first documents with their ranks. For texts, `ends_early` is the last byte of a rank that has its
    whole text. All documents are returned that share any other rank with the last one."""
    all_ids, all_rows, waiting = [], [], 0
    for number, (segment, wanted) in enumerate(matches):
        doc_ids, rows = ranks(segment, wanted)
        if len(doc_ids):
            best = _best(rows, count, ends_early)
            all_ids.append(doc_ids[best] | number << _DOC_ID_BITS)
            all_rows.append(rows[best])
            waiting += len(best)
        context.work(16 + 2 * steps_for(rows))
        if all_ids and (waiting > 2 * count + THRESHOLDS.sorted_at_once or number == len(matches) - 1):
            rows = np.concatenate(all_rows)
            best = _best(rows, count, ends_early)
            all_ids, all_rows, waiting = [np.concatenate(all_ids)[best]], [rows[best]], 0
            context.work(2 * steps_for(rows))
    if not all_ids:
        return [], np.empty((0, 1))
    order = cached_arange(len(all_ids[0]))
    for column in all_rows[0].T[::-1]:
        order = order[column[order].argsort(kind="stable")]
        context.work(len(order) // 8)
    ids = context.view.counted(all_ids[0][order].tolist())
    return [(matches[id >> _DOC_ID_BITS][0], id & (1 << _DOC_ID_BITS) - 1) for id in ids], all_rows[0][order]


def _best(rows: Array, count: int, ends_early: int | None) -> Array:
    """The ascending indexes of the least rows."""
    tied = cached_arange(len(rows))
    if len(rows) <= count:
        return tied
    chosen = []
    for at in range(rows.shape[1]):
        values = rows[tied, at] if at else rows[:, 0]
        limit = np.partition(values, count - 1)[count - 1]
        chosen.append(tied[values < limit])
        tied, count = tied[values == limit], count - len(chosen[-1])
    is_settled = ends_early is None or int(limit) & 0xFF == ends_early
    return np.sort(np.concatenate([*chosen, tied[:count] if is_settled else tied]))


def _unsettled(rows: Array, ends_early: int) -> Iterator[tuple[int, int]]:
    """Return the start and the end of each run of equal ranks whose texts are longer than a rank."""
    same = (rows[1:] == rows[:-1]).all(axis=1) & (rows[1:, -1] & 0xFF != ends_early)
    edges = np.diff(same, prepend=False, append=False).nonzero()[0].tolist()
    return ((start, stop + 1) for start, stop in zip(edges[::2], edges[1::2], strict=True))
