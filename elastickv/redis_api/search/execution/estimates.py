"""Reduces the matches of a KNN on an HNSW field to those that the signs of their vectors show to be near.

This is the only step that can miss a result. Each number of the query counts with its sign and one of two sizes, so
that a distance takes two counts of bits.

Signs cannot tell the members of a tight cluster apart. That shows when the codes find near vectors even among the worse
half of the candidates. The query then takes more candidates.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator
from typing import Final

import numpy as np

from elastickv.marks import reached
from elastickv.redis_api.search.execution.context import Matches, SearchContext
from elastickv.redis_api.search.execution.distances import Bounds, Distances, min_per_document, rows_of
from elastickv.redis_api.search.schema.definition import L2, Field
from elastickv.redis_api.search.segments.arrays import Array, cached_arange, steps_for
from elastickv.redis_api.search.segments.segment import Component, Segment
from elastickv.redis_api.search.segments.vectors import Signs, packed_bits, rotated
from elastickv.thresholds import THRESHOLDS

Estimates = tuple[Array, Array]
"""Ascending doc IDs, and their estimated distances."""

_LEAST_WITNESSES: Final = 20
_WITNESSES_PER_MISS: Final = 32
_OPTIMISM: Final = 1.3
"""Each estimate is lowered by about two deviations of its error, which is greater for longer vectors."""
_GROWTH: Final = 3
_PICKED_SHARE: Final = 16
"""Picking the codes of more than this fraction of the matches takes longer than scanning all."""
_WORDS_PER_STEP: Final = 256
_GATHERED_SHARE: Final = 2
"""Less than half of a segment's signs are picked before they are compared."""


def candidates(context: SearchContext, distances: Distances, matches: Matches) -> Iterable[Bounds]:
    near = distances.near
    total = sum([len(doc_ids) for _, doc_ids in matches])
    count = max(near.effort, THRESHOLDS.candidates_per_result * (near.count + math.isqrt(total) // 32))
    if total <= 2 * count or not count:
        return distances.all_bounds(matches)
    # The steps after the comparison of bits take about as long. An attempt that ends halfway would be wasted.
    context.view.will_read(2 * total * near.field.dimensions // (64 * _WORDS_PER_STEP) + count)
    estimated = dict(_estimate_all(context, distances, matches))
    if not estimated:
        return distances.all_bounds(matches)
    bounds = {match[0]: distances.bounds(*match) for match in matches if match[0] not in estimated}
    max_count = max(count, total // _PICKED_SHARE)
    while count <= max_count:
        chosen = _choose(context, estimated, count)
        bounds |= {segment: distances.bounds(segment, doc_ids) for segment, (doc_ids, _) in chosen.items()}
        if _are_enough(bounds, chosen, max(near.count, _LEAST_WITNESSES)):
            return [bounds[segment] for segment, _ in matches]
        reached("an approximate KNN takes more candidates")
        count *= _GROWTH
    return distances.all_bounds(matches)


def _estimate_all(
    context: SearchContext, distances: Distances, matches: Matches
) -> Iterator[tuple[Segment, Estimates]]:
    """Yield the estimates of each segment that has signs."""
    field, query = distances.near.field, None
    for segment, doc_ids in matches:
        if (signs := segment.signs(field)) is not None:
            reached("the distances of vectors are estimated")
            column = segment.column(Component.VALUES, field)
            rows = rows_of(column, doc_ids, segment.size)
            with np.errstate(all="ignore"):  # doubles may be too large for floats
                query = rotated(distances.query[None])[0] if query is None else query
                with_vector, estimates = min_per_document(column, rows, _estimates(context, field, signs, rows, query))
            yield segment, (with_vector, estimates)


def _choose(context: SearchContext, estimated: dict[Segment, Estimates], count: int) -> dict[Segment, Estimates]:
    """Return the documents with the least estimates of all segments together."""
    best = {}
    for segment, (_, estimates) in estimated.items():
        best[segment] = cached_arange(len(estimates))[_least(estimates, count)]
        context.work(steps_for(estimates))
    of_all = np.concatenate([estimated[segment][1][indexes] for segment, indexes in best.items()])
    is_chosen = np.zeros(len(of_all), bool)
    is_chosen[_least(of_all, count)] = True
    chosen = {}
    for segment, indexes in best.items():
        kept, is_chosen = np.sort(indexes[is_chosen[: len(indexes)]]), is_chosen[len(indexes) :]
        doc_ids, estimates = estimated[segment]
        chosen[segment] = (doc_ids[kept], estimates[kept])
    return chosen


def _are_enough(bounds: dict[Segment, Bounds], chosen: dict[Segment, Estimates], witnesses: int) -> bool:
    """Whether hardly any of the `witnesses` nearest candidates has an estimate in the worse half."""
    estimates = np.concatenate([estimates for _, estimates in chosen.values()])
    if not len(estimates):
        return True
    in_order = [*chosen, *[segment for segment in bounds if segment not in chosen]]
    nearest = _least(np.concatenate([bounds[segment].lows + bounds[segment].highs for segment in in_order]), witnesses)
    nearest = cached_arange(len(estimates)) if isinstance(nearest, slice) else nearest[nearest < len(estimates)]
    median = np.partition(estimates, len(estimates) // 2)[len(estimates) // 2]
    misses = int(np.count_nonzero(estimates[nearest] > median))
    return bool(np.isfinite(median)) and misses <= witnesses // _WITNESSES_PER_MISS


def _least(values: Array, count: int) -> Array | slice:
    return values.argpartition(count)[:count] if len(values) > count else slice(None)


def _estimates(context: SearchContext, field: Field, signs: Signs, rows: Array, query: Array) -> Array:
    bits, factors = signs.bits, signs.factors
    gathers = len(rows) * _GATHERED_SHARE < bits.shape[1]
    if gathers:
        bits, factors = bits.take(rows, axis=1), factors.take(rows, axis=1)
    rest = query - signs.centre
    sizes, square = np.abs(rest), float(rest @ rest)
    is_large = sizes > math.sqrt(square / len(rest))
    large = int(np.count_nonzero(is_large))
    sum_of_large = float(sizes @ is_large)
    small_size = (float(sizes.sum()) - sum_of_large) / max(1, len(rest) - large)
    further_size = sum_of_large / max(1, large) - small_size
    differing, differing_large = _count_differences(context, bits, packed_bits(rest > 0), packed_bits(is_large))
    products = differing * np.float32(-2 * small_size)
    products += differing_large * np.float32(-2 * further_size)
    products += np.float32(small_size * len(rest) + further_size * large + _OPTIMISM * math.sqrt(square))
    products *= factors[1]
    estimates: Array = factors[0] - products
    estimates += np.float32(square if field.metric == L2 else 1 - query @ signs.centre)
    context.work(64 + 2 * steps_for(estimates))
    return estimates if gathers or len(rows) == len(estimates) else estimates[rows]


def _count_differences(
    context: SearchContext, bits: Array, query_bits: Array, large_bits: Array
) -> tuple[Array, Array]:
    """In how many signs each vector differs from the query: among all, and among the query's large numbers."""
    words, vectors = bits.shape
    step = max(1, THRESHOLDS.compared_sign_words // words)
    counts = np.empty((2, vectors), np.uint16)
    for start in range(0, vectors, step):
        differences = bits[:, start : start + step] ^ query_bits[:, None]
        np.add.reduce(np.bitwise_count(differences), dtype=np.uint16, out=counts[0, start : start + step])
        differences &= large_bits[:, None]
        np.add.reduce(np.bitwise_count(differences), dtype=np.uint16, out=counts[1, start : start + step])
        context.work(8 + differences.size // _WORDS_PER_STEP)
    return counts[0], counts[1]
