"""The distances between one query vector and documents.

The codes of a segment give bounds for each distance. A document itself is read only if its bounds leave a doubt, or if
its distance is returned. A document with several vectors has the distance of the nearest.
"""

from __future__ import annotations

import heapq
import math
from collections.abc import Iterable, Iterator
from itertools import groupby, islice, repeat
from operator import itemgetter
from typing import Any, Final, NamedTuple

import numpy as np

from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.search.execution.context import Matches, SearchContext
from elastickv.redis_api.search.query.nodes import VectorQuery
from elastickv.redis_api.search.schema.definition import COSINE, L2
from elastickv.redis_api.search.segments.arrays import EMPTY_ARRAY, Array, cached_arange, mask_of, run_starts, steps_for
from elastickv.redis_api.search.segments.segment import Column, Component, Segment
from elastickv.redis_api.search.segments.vectors import (
    CENTRE,
    ERROR,
    SCALE,
    SQUARE,
    code_type,
    rows_per_piece,
    vectors_in,
)
from elastickv.thresholds import THRESHOLDS

_NOT_FINITE: Final = RedisError(b"ERR the query vector has NaN or an infinite number")
_PRODUCT_ROUNDING: Final = 0.002
"""Products are computed in 64 bits if their rounding could be a larger share of the query's distance from a centre."""
_SCANNED_SHARE: Final = 3
"""If more than a third of a segment's vectors is wanted, reading all of them is faster."""
_NUMBERS_PER_STEP: Final = 2048
_BATCH: Final = 16
"""So many candidates are read together."""


def rows_of(column: Column, doc_ids: Array, size: int) -> Array:
    """The rows of a column that belong to these documents."""
    return doc_ids if column.is_dense else mask_of(doc_ids, size)[column.doc_ids].nonzero()[0]


def min_per_document(column: Column, rows: Array, *values: Array) -> tuple[Array, ...]:
    """Reduce values of rows to one for each document. Returns the doc IDs, and then the values."""
    if column.is_dense or not len(rows):
        return (rows, *values)
    doc_ids = column.doc_ids[rows]
    firsts = run_starts(doc_ids)
    return (doc_ids[firsts], *[np.minimum.reduceat(array, firsts) for array in values])


class Bounds(NamedTuple):
    """The documents of a segment that have a vector, with the least and the greatest distance that they can have."""

    segment: Segment
    doc_ids: Array
    lows: Array
    highs: Array


class Distances:
    def __init__(self, context: SearchContext, near: VectorQuery) -> None:
        self._context = context
        self.near = near
        self._field = field = near.field
        vectors, squares = vectors_in(field, near.vector)
        self.query, self._square = vectors[0], float(squares[0])
        if not math.isfinite(self._square):
            raise _NOT_FINITE
        self._peak = float(np.abs(self.query).max()) or 1.0
        self._length = math.sqrt(self._square)
        self._number_type = np.float64 if field.number_type == b"FLOAT64" else np.float32
        self._rounding = 4 * float(np.finfo(self._number_type).eps) + 1e-11
        """The bounds also cover the rounding of exact distances, which is at most this share."""
        self._exact: dict[tuple[Segment, int], float | None] = {}
        self._is_cached = (
            sum([segment.size for segment in context.segments]) * field.dimensions <= context.cache.most_bytes // 2
        )
        context.work(32 + 4 * steps_for(vectors))

    def exact(self, segment: Segment, doc_id: int) -> float | None:
        """Return the exact distance of a document, or None if the document has no usable vector."""
        if (segment, doc_id) not in self._exact:
            self._read(segment, [doc_id])
        return self._exact[segment, doc_id]

    def _read(self, segment: Segment, doc_ids: list[int]) -> None:
        """Compute exact distances. A call of numpy costs as much as reading a document, so documents share it."""
        parts: dict[int, bytes] = {}
        size = 0
        keys = segment.keys(doc_ids)
        if len(keys) > 1:  # a single document is one of those that the caller has announced
            self._context.announce(keys)
        for doc_id, key in zip(doc_ids, keys, strict=True):
            content = self._context.content(key)
            self._exact[segment, doc_id] = None
            if content is not None and (packed := content.part(self._field)):
                parts[doc_id] = packed
                size += len(packed)
            if parts and (size >= THRESHOLDS.vector_piece_numbers or doc_id == doc_ids[-1]):
                self._measure(segment, parts)
                parts, size = {}, 0

    def _measure(self, segment: Segment, parts: dict[int, bytes]) -> None:
        vectors, squares = vectors_in(self._field, b"".join(parts.values()))
        self._context.work(32 + 4 * steps_for(vectors))
        with np.errstate(over="ignore", invalid="ignore"):
            if self._field.metric == L2:
                vectors -= self.query
                distances = np.vecdot(vectors, vectors).astype(self._number_type)
            else:
                distances = 1 - np.vecdot(vectors, self.query).astype(self._number_type)
        distances[~np.isfinite(squares)] = np.nan
        if len(distances) > len(parts):
            sizes = np.array([0, *map(len, parts.values())][:-1])
            distances = np.fmin.reduceat(distances, sizes.cumsum() // self._field.vector_bytes)
        for doc_id, distance in zip(parts, distances.tolist(), strict=True):
            self._exact[segment, doc_id] = None if math.isnan(distance) else distance

    def bounds(self, segment: Segment, doc_ids: Array) -> Bounds:
        column = segment.column(Component.VALUES, self._field)
        rows = rows_of(column, doc_ids, segment.size)
        if not len(rows):
            return Bounds(segment, EMPTY_ARRAY, EMPTY_ARRAY, EMPTY_ARRAY)
        factors = column.values if len(rows) == len(column.values) else column.values.take(rows, axis=0)
        centres = segment.centres(self._field)
        indexes = factors[:, CENTRE].astype(np.intp) if len(centres) > 1 else np.zeros(1, np.intp)
        if len(centres) > len(rows):
            centres, indexes = centres[indexes], cached_arange(len(rows))
        self._context.work(32 + 8 * steps_for(rows) + steps_for(centres))
        if self._field.metric == L2:
            middles, errors = self._squared_distances(segment, rows, factors, centres, indexes)
        elif self._field.metric == COSINE and segment.version:  # for unit vectors, it is half of the squared distance
            middles, errors = self._squared_distances(segment, rows, factors, centres, indexes)
            middles, errors = (middles + (1 - self._square)) / 2, errors / 2 + self._rounding
        else:
            products, errors = self._products(segment, rows, factors, np.float32)
            middles = 1 - products - (centres @ self.query)[indexes]
            errors += factors[:, ERROR] * self._length + self._rounding * (2 + np.abs(middles))
        return Bounds(segment, *min_per_document(column, rows, middles - errors, middles + errors))

    def _squared_distances(
        self, segment: Segment, rows: Array, factors: Array, centres: Array, indexes: Array
    ) -> tuple[Array, Array]:
        """Return an estimate of each squared distance, and a bound of its error."""
        offsets = centres - self.query
        to_centres = np.vecdot(offsets, offsets)
        is_far_out = self._field.dimensions * 2.0**-24 * self._length > _PRODUCT_ROUNDING * math.sqrt(to_centres.min())
        number_type = np.float64 if is_far_out or code_type(self._field, segment.version).itemsize > 1 else np.float32
        products, roundings = self._products(segment, rows, factors, number_type)
        to_centres, code_errors = to_centres[indexes], factors[:, ERROR]
        middles = factors[:, SQUARE] + to_centres - 2 * products
        roundings = 2 * roundings + self._rounding * np.abs(middles) + 1e-11 * to_centres
        reach = np.sqrt(to_centres)
        if segment.version:
            # The error is orthogonal to the residual, so only the way from the vector to the query counts.
            reach = np.minimum(reach, code_errors + np.sqrt(np.maximum(middles + roundings, 0) + code_errors**2))
        return middles, (2 + self._rounding) * code_errors * reach + roundings

    def _products(self, segment: Segment, rows: Array, factors: Array, number_type: Any) -> tuple[Array, Array]:
        """Return the products of the query and the decoded residuals, and a bound of their rounding."""
        field, query = self._field, (self.query / self._peak).astype(number_type)
        codes, step = segment.codes(field, self._is_cached), rows_per_piece(field)
        stored = len(segment.column(Component.VALUES, field).values)
        scans = len(rows) * _SCANNED_SHARE > stored
        products = np.empty(stored if scans else len(rows), number_type)
        for start in range(0, len(products), step):
            piece = codes.between(start, start + step) if scans else codes.at(rows[start : start + step])
            np.matmul(piece.astype(number_type), query, out=products[start : start + step])
            self._context.work(8 + piece.size // _NUMBERS_PER_STEP)
        products = products[rows] if scans and len(rows) < stored else products
        longest_code = np.iinfo(code_type(field, segment.version)).max * math.sqrt(field.dimensions)
        rounding = (field.dimensions + 8) * float(np.finfo(number_type).eps) / 2 * longest_code * self._length
        return products * (factors[:, SCALE] * self._peak), factors[:, SCALE] * rounding

    def within_radius(self, segment: Segment, doc_ids: Array) -> Array:
        _, doc_ids, lows, highs = self.bounds(segment, doc_ids)
        radius = self.near.radius
        inside = highs <= radius
        doubtful = ((lows <= radius) & ~inside).nonzero()[0]
        if self._context.view.cold.is_active:
            self._context.announce(segment.keys(doc_ids[doubtful].tolist()))
        for at in doubtful.tolist():
            distance = self.exact(segment, doc_ids.item(at))
            inside[at] = distance is not None and distance <= radius
        return np.asarray(doc_ids[inside])

    def all_bounds(self, matches: Matches) -> Iterator[Bounds]:
        numbers = sum([len(doc_ids) for _, doc_ids in matches]) * self._field.dimensions
        self._context.view.will_read(numbers // _NUMBERS_PER_STEP)
        return (self.bounds(*match) for match in matches)

    def nearest(self, bounds: Iterable[Bounds], count: int) -> list[tuple[Segment, int]]:
        """Return the `count` nearest documents in order. With equal distances, the older row comes first."""
        if not count:
            return []
        segments: list[Segment] = []
        worst: list[tuple[float, int, int]] = []
        """A heap of the best so far, with all numbers negated."""
        candidates = self._candidates(bounds, count, segments)
        while batch := list(islice(candidates, min(count, _BATCH) if len(worst) < count else _BATCH)):
            limit = -worst[0][0] if len(worst) == count else math.inf
            possible = sorted([(number, doc_id) for low, number, doc_id in batch if low <= limit])
            for number, group in groupby(possible, itemgetter(0)):
                self._read(segments[number], [doc_id for _, doc_id in group])
            for number, doc_id in possible:
                if (distance := self._exact[segments[number], doc_id]) is not None:
                    (heapq.heappush if len(worst) < count else heapq.heappushpop)(worst, (-distance, -number, -doc_id))
            if len(possible) < len(batch):
                break
        best = [heapq.heappop(worst) for _ in self._context.view.counted(range(len(worst)))]
        return [(segments[-number], -doc_id) for _, number, doc_id in reversed(best)]

    def _candidates(
        self, bounds: Iterable[Bounds], count: int, segments: list[Segment]
    ) -> Iterator[tuple[float, int, int]]:
        """Return each document that may be among the nearest as its lower bound, the index of its segment and its ID,
        in the order of these bounds. The segments are appended to `segments`."""
        least_highs, limit, found = np.empty(0), math.inf, []
        for number, (segment, doc_ids, lows, highs) in enumerate(bounds):
            segments.append(segment)
            least_highs = np.concatenate([least_highs, highs[highs <= limit]])
            if len(least_highs) >= count:
                least_highs = np.partition(least_highs, count - 1)[:count]
                limit = least_highs.item(-1)
            possible = lows <= limit
            found.append((number, doc_ids[possible], lows[possible]))
            self._context.work(8 + steps_for(least_highs) + steps_for(lows))
        ordered = []
        for number, doc_ids, lows in found:
            order = (lows <= limit).nonzero()[0]
            order = order[lows[order].argsort()]
            ordered.append(zip(lows[order].tolist(), repeat(number), doc_ids[order].tolist()))
            self._context.work(8 + len(order) // 4)
        return iter(heapq.merge(*ordered))
