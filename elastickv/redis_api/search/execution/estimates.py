"""Reduces the matches of a KNN on an HNSW field to those that the signs of their vectors show to be near.

This is the only step that can miss a result. Each number of the query counts with its sign and one of two sizes, so
that a distance takes two counts of bits.
"""

from __future__ import annotations

import math
from typing import Final

import numpy as np

from elastickv.marks import reached
from elastickv.redis_api.search.execution.distances import Distances, least_of_each, rows_of
from elastickv.redis_api.search.execution.search import Matches, Search
from elastickv.redis_api.search.schema.definition import L2, Field
from elastickv.redis_api.search.segments.arrays import Array, steps_for
from elastickv.redis_api.search.segments.segment import Part
from elastickv.redis_api.search.segments.vectors import Signs, packed_bits, rotated
from elastickv.thresholds import THRESHOLDS

_WORDS_PER_STEP: Final = 256
_GATHERED_SHARE: Final = 2
"""Less than half of a segment's signs are picked before they are compared."""


def candidates(search: Search, distances: Distances, matches: Matches) -> Matches:
    near = distances.near
    total = sum([len(positions) for _, positions in matches])
    count = max(near.effort, THRESHOLDS.candidates_per_result * (near.count + math.isqrt(total) // 32))
    if total <= 2 * count or not count:
        return matches
    # The steps after the comparison of bits take about as long. An attempt that ends halfway would be wasted.
    search.view.will_read(2 * total * near.field.dimensions // (64 * _WORDS_PER_STEP) + count)
    estimated: dict[int, tuple[Array, Array]] = {}
    with np.errstate(all="ignore"):  # doubles may be too large for floats
        query = rotated(distances.query[None])[0]
        for number, (segment, positions) in enumerate(matches):
            signs = segment.signs(near.field)
            if signs is not None:
                reached("the distances of vectors are estimated")
                column = segment.column(Part.VALUES, near.field)
                rows = rows_of(column, positions, segment.size)
                positions, estimates = least_of_each(column, rows, _estimates(search, near.field, signs, rows, query))
                best = _least(estimates, count)
                estimated[number] = (positions[best], estimates[best])
    if not estimated:
        return matches
    estimates = np.concatenate([one for _, one in estimated.values()])
    chosen = np.zeros(len(estimates), bool)
    chosen[_least(estimates, count)] = True
    reduced = list(matches)
    for number, (positions, _) in estimated.items():
        reduced[number], chosen = (
            (matches[number][0], np.sort(positions[chosen[: len(positions)]])),
            chosen[len(positions) :],
        )
    return [one for one in reduced if len(one[1])]


def _least(values: Array, count: int) -> Array | slice:
    return values.argpartition(count)[:count] if len(values) > count else slice(None)


def _estimates(search: Search, field: Field, signs: Signs, rows: Array, query: Array) -> Array:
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
    differing, differing_large = _count_differences(search, bits, packed_bits(rest > 0), packed_bits(is_large))
    products = differing * np.float32(-2 * small_size)
    products += differing_large * np.float32(-2 * further_size)
    products += np.float32(small_size * len(rest) + further_size * large)
    products *= factors[1]
    estimates: Array = factors[0] - products
    estimates += np.float32(square if field.metric == L2 else 1 - query @ signs.centre)
    search.work(64 + 2 * steps_for(estimates))
    return estimates if gathers or len(rows) == len(estimates) else estimates[rows]


def _count_differences(search: Search, bits: Array, query_bits: Array, large_bits: Array) -> tuple[Array, Array]:
    """In how many signs each vector differs from the query: among all, and among the query's large numbers."""
    words, vectors = bits.shape
    step = max(1, THRESHOLDS.compared_sign_words // words)
    counts = np.empty((2, vectors), np.uint16)
    for start in range(0, vectors, step):
        differences = bits[:, start : start + step] ^ query_bits[:, None]
        np.add.reduce(np.bitwise_count(differences), dtype=np.uint16, out=counts[0, start : start + step])
        differences &= large_bits[:, None]
        np.add.reduce(np.bitwise_count(differences), dtype=np.uint16, out=counts[1, start : start + step])
        search.work(8 + differences.size // _WORDS_PER_STEP)
    return counts[0], counts[1]
