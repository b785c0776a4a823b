"""The distances between one query vector and documents.

The codes of a segment give bounds for each distance. A document itself is read only if its bounds leave a doubt, or if
its distance is returned. A document with several vectors has the distance of the nearest.
"""

from __future__ import annotations

import heapq
import math
from collections.abc import Iterator
from itertools import repeat
from typing import Final

import numpy as np

from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.search.execution.search import Matches, Search
from elastickv.redis_api.search.query.nodes import Near
from elastickv.redis_api.search.schema.definition import L2
from elastickv.redis_api.search.segments.arrays import NOTHING, Array, firsts_of, mask_of, steps_for
from elastickv.redis_api.search.segments.segment import Column, Part, Segment
from elastickv.redis_api.search.segments.vectors import ERROR, SCALE, SQUARE, rows_per_piece, vectors_in

_NOT_FINITE: Final = RedisError(b"ERR the query vector has NaN or an infinite number")
_ROUNDING: Final = 1e-6
"""The bounds also cover the rounding of exact distances to 32 bits."""
_SCANNED_SHARE: Final = 3
"""If more than a third of a segment's vectors is wanted, reading all of them is faster."""
_NUMBERS_PER_STEP: Final = 2048


def rows_of(column: Column, positions: Array, size: int) -> Array:
    """The rows of a column that belong to these documents."""
    return positions if column.is_dense else mask_of(positions, size)[column.owners].nonzero()[0]


def least_of_each(column: Column, rows: Array, *values: Array) -> tuple[Array, ...]:
    """Reduce values of rows to one for each document. Returns the positions, and then the values."""
    if column.is_dense or not len(rows):
        return (rows, *values)
    owners = column.owners[rows]
    firsts = firsts_of(owners)
    return (owners[firsts], *[np.minimum.reduceat(one, firsts) for one in values])


class Distances:
    def __init__(self, search: Search, near: Near) -> None:
        self._search = search
        self.near = near
        self._field = field = near.field
        vectors, squares = vectors_in(field, near.vector)
        self.query, self._square = vectors[0], float(squares[0])
        if not math.isfinite(self._square):
            raise _NOT_FINITE
        self._peak = float(np.abs(self.query).max()) or 1.0
        self._short_query = (self.query / self._peak).astype(np.float32)
        self._exact: dict[tuple[Segment, int], float | None] = {}
        self._is_cached = sum([one.size for one in search.segments]) * field.dimensions <= search.cache.most_bytes // 2
        search.work(32 + 4 * steps_for(vectors))

    def exact(self, segment: Segment, position: int) -> float | None:
        """None if the document has no usable vector."""
        key = (segment, position)
        if key not in self._exact:
            content = self._search.content(segment.keys([position])[0])
            packed = None if content is None else content.part(self._field)
            self._exact[key] = None if packed is None else self._measure(packed)
        return self._exact[key]

    def _measure(self, packed: bytes) -> float | None:
        vectors, squares = vectors_in(self._field, packed)
        self._search.work(32 + 4 * steps_for(vectors))
        vectors = vectors[np.isfinite(squares)]
        if not len(vectors):
            return None
        number = np.float64 if self._field.number_type == b"FLOAT64" else np.float32
        with np.errstate(over="ignore"):
            if self._field.metric == L2:
                vectors -= self.query
                return float(number(np.vecdot(vectors, vectors).min()))
            return float(1 - number((vectors @ self.query).max()))

    def _bounds(self, segment: Segment, positions: Array) -> tuple[Array, ...]:
        """The documents that have a vector, with the least and the greatest distance that they can have."""
        column = segment.column(Part.VALUES, self._field)
        rows = rows_of(column, positions, segment.size)
        if not len(rows):
            return NOTHING, NOTHING, NOTHING
        factors = column.values if len(rows) == len(column.values) else column.values.take(rows, axis=0)
        products = self._products(segment, rows, len(column.values)) * (factors[:, SCALE] * self._peak)
        errors = factors[:, ERROR] * math.sqrt(self._square)
        if self._field.metric == L2:
            squares = factors[:, SQUARE] + self._square
            middles, errors = squares - 2 * products, 2 * errors + _ROUNDING * squares
        else:
            middles, errors = 1 - products, errors + _ROUNDING
        self._search.work(16 + 4 * steps_for(rows))
        return least_of_each(column, rows, middles - errors, middles + errors)

    def _products(self, segment: Segment, rows: Array, stored: int) -> Array:
        codes, step = segment.codes(self._field, self._is_cached), rows_per_piece(self._field)
        scans = len(rows) * _SCANNED_SHARE > stored
        products = np.empty(stored if scans else len(rows), np.float32)
        for start in range(0, len(products), step):
            piece = codes.between(start, start + step) if scans else codes.at(rows[start : start + step])
            np.matmul(piece.astype(np.float32), self._short_query, out=products[start : start + step])
            self._search.work(8 + piece.size // _NUMBERS_PER_STEP)
        return products[rows] if scans and len(rows) < stored else products

    def within_radius(self, segment: Segment, positions: Array) -> Array:
        positions, lows, highs = self._bounds(segment, positions)
        radius = self.near.radius
        inside = highs <= radius
        for at in ((lows <= radius) & ~inside).nonzero()[0].tolist():
            distance = self.exact(segment, positions.item(at))
            inside[at] = distance is not None and distance <= radius
        return np.asarray(positions[inside])

    def nearest(self, matches: Matches, count: int) -> list[tuple[Segment, int]]:
        """The nearest first. Of documents with equal distances, the one with the older row comes first."""
        if not count:
            return []
        self._search.view.will_read(sum([len(one) for _, one in matches]) * self._field.dimensions // _NUMBERS_PER_STEP)
        worst: list[tuple[float, int, int]] = []
        """A heap of the best so far, with all numbers negated."""
        for low, number, position in self._candidates(matches, count):
            if len(worst) == count and low > -worst[0][0]:
                break
            distance = self.exact(matches[number][0], position)
            if distance is not None:
                (heapq.heappush if len(worst) < count else heapq.heappushpop)(worst, (-distance, -number, -position))
        best = [heapq.heappop(worst) for _ in self._search.view.paced(range(len(worst)))]
        return [(matches[-number][0], -position) for _, number, position in reversed(best)]

    def _candidates(self, matches: Matches, count: int) -> Iterator[tuple[float, int, int]]:
        """The lower bound, the index in `matches` and the position of each document that may be among the nearest, in
        the order of these bounds."""
        least_highs, limit, found = np.empty(0), math.inf, []
        for number, (segment, wanted) in enumerate(matches):
            positions, lows, highs = self._bounds(segment, wanted)
            least_highs = np.concatenate([least_highs, highs[highs <= limit]])
            if len(least_highs) >= count:
                least_highs = np.partition(least_highs, count - 1)[:count]
                limit = least_highs.item(-1)
            possible = lows <= limit
            found.append((number, positions[possible], lows[possible]))
            self._search.work(8 + steps_for(least_highs) + steps_for(lows))
        ordered = []
        for number, positions, lows in found:
            order = (lows <= limit).nonzero()[0]
            order = order[lows[order].argsort()]
            ordered.append(zip(lows[order].tolist(), repeat(number), positions[order].tolist()))
            self._search.work(8 + len(order) // 4)
        return iter(heapq.merge(*ordered))
