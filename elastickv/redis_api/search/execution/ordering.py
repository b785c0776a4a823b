"""Finds the first matches in some order. Equal documents stay in the order of their rows, and those without a value
come last, also in descending order."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from itertools import islice
from operator import itemgetter
from typing import Any, Final

import numpy as np

from elastickv.marks import reached
from elastickv.redis_api.search.execution.search import Matches, Search
from elastickv.redis_api.search.rows.sort_values import sort_value
from elastickv.redis_api.search.schema.definition import NUMERIC, TAG, TEXT, Field
from elastickv.redis_api.search.segments.arrays import Array, counting, steps_for
from elastickv.redis_api.search.segments.segment import Part, Segment
from elastickv.redis_api.values.paced_sorting import paced_sorted
from elastickv.thresholds import THRESHOLDS

Place = tuple[Segment, int]
Ranks = Callable[[Segment, Array], tuple[Array, Array]]
"""Returns those of the positions that have a value, and for each a row of numbers by which it is ordered."""

_TEXTS: Final = (TEXT, TAG)
_POSITION_BITS: Final = 32


def places_in(matches: Matches) -> Iterator[Place]:
    for segment, positions in matches:
        for start in range(0, len(positions), THRESHOLDS.listed_matches):
            for position in positions[start : start + THRESHOLDS.listed_matches].tolist():
                yield segment, position


def first_in_order(search: Search, matches: Matches, count: int) -> list[Place]:
    return list(search.view.paced(islice(places_in(matches), count)))


def first_by_score(
    search: Search, matches: Matches, count: int, scores: Callable[[Segment, Array], Array]
) -> list[Place]:
    return _first(search, matches, count, lambda segment, positions: (positions, -scores(segment, positions)[:, None]))[
        0
    ]


def first_by_field(search: Search, matches: Matches, count: int, field: Field, descending: bool) -> list[Place]:
    def value_of(segment: Segment, position: int) -> float | bytes | None:
        content = search.content(segment.keys([position])[0])
        return None if content is None else sort_value(field, content)

    is_numeric = field.type == NUMERIC
    if not (is_numeric or (field.type in _TEXTS and b"SORTABLE" in field.flags)):
        return first_by_value(search, places_in(matches), count, value_of, descending)
    missing: list[Place] = []

    def ranks(segment: Segment, positions: Array) -> tuple[Array, Array]:
        found, values = segment.column(Part.VALUES if is_numeric else Part.ORDER, field).first_values(positions)
        if len(values) < len(positions) and len(missing) < count:
            missing.extend(first_in_order(search, [(segment, positions[~found])], count - len(missing)))
        if is_numeric:
            return positions[found], (-values if descending else values)[:, None]
        return positions[found], ~values if descending else values

    ends_early = 0xFF if descending else 0
    places, rows = _first(search, matches, count, ranks, None if is_numeric else ends_early)
    if not is_numeric and len(places) > 1:
        for start, stop in _unsettled(rows, ends_early):
            if start < count:
                reached("documents are read to order texts with the same beginning")
                ordered = first_by_value(search, places[start:stop], count - start, value_of, descending)
                places[start : start + len(ordered)] = ordered
    return (places + missing)[:count]


def first_by_value(
    search: Search, places: Iterable[Place], count: int, value_of: Callable[[Segment, int], Any], descending: bool
) -> list[Place]:
    """Ask for the value of each document. It is None if the document has none."""
    best: list[tuple[Any, Place]] = []
    missing: list[Place] = []
    for place in places:
        value = value_of(*place)
        search.work(1)
        if value is not None:
            best.append((value, place))
        elif len(missing) < count:
            missing.append(place)
        if len(best) >= 2 * count + THRESHOLDS.sorted_at_once:
            best = paced_sorted(search.view, best, itemgetter(0), descending)[:count]
    return ([place for _, place in paced_sorted(search.view, best, itemgetter(0), descending)] + missing)[:count]


def _first(
    search: Search, matches: Matches, count: int, ranks: Ranks, ends_early: int | None = None
) -> tuple[list[Place], Array]:
    """Return the first places with their ranks. For texts, `ends_early` is the last byte of a rank that has its whole
    text. All documents are returned that share any other rank with the last one."""
    all_ids, all_rows, waiting = [], [], 0
    for number, (segment, wanted) in enumerate(matches):
        positions, rows = ranks(segment, wanted)
        if len(positions):
            best = _best(rows, count, ends_early)
            all_ids.append(positions[best] | number << _POSITION_BITS)
            all_rows.append(rows[best])
            waiting += len(best)
        search.work(16 + 2 * steps_for(rows))
        if all_ids and (waiting > 2 * count + THRESHOLDS.sorted_at_once or number == len(matches) - 1):
            rows = np.concatenate(all_rows)
            best = _best(rows, count, ends_early)
            all_ids, all_rows, waiting = [np.concatenate(all_ids)[best]], [rows[best]], 0
            search.work(2 * steps_for(rows))
    if not all_ids:
        return [], np.empty((0, 1))
    order = counting(len(all_ids[0]))
    for column in all_rows[0].T[::-1]:
        order = order[column[order].argsort(kind="stable")]
        search.work(len(order) // 8)
    ids = search.view.paced(all_ids[0][order].tolist())
    return [(matches[id >> _POSITION_BITS][0], id & (1 << _POSITION_BITS) - 1) for id in ids], all_rows[0][order]


def _best(rows: Array, count: int, ends_early: int | None) -> Array:
    """The ascending indexes of the least rows."""
    tied = counting(len(rows))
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
    """The runs of equal ranks whose texts go on."""
    same = (rows[1:] == rows[:-1]).all(axis=1) & (rows[1:, -1] & 0xFF != ends_early)
    edges = np.diff(same, prepend=False, append=False).nonzero()[0].tolist()
    return ((start, stop + 1) for start, stop in zip(edges[::2], edges[1::2], strict=True))
