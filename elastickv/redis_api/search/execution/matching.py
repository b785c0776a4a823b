"""Finds the documents of a segment that match a node of a query."""

from __future__ import annotations

import math
from typing import Final

import numpy as np

from elastickv.redis_api.codecs.geohash import EARTH_RADIUS
from elastickv.redis_api.search.execution.distances import Distances
from elastickv.redis_api.search.execution.proximity import close_together
from elastickv.redis_api.search.execution.search import Search
from elastickv.redis_api.search.execution.terms import Terms
from elastickv.redis_api.search.query.nodes import And, Circle, Keys, Missing, Near, Node, Not, Or, Range, Tags, Word
from elastickv.redis_api.search.rows.layout import KEY_FORMAT
from elastickv.redis_api.search.rows.writing import key_record
from elastickv.redis_api.search.segments.arrays import NOTHING, Array, counting, firsts_of, mask_of, steps_for
from elastickv.redis_api.search.segments.segment import Part, Segment
from elastickv.thresholds import THRESHOLDS

_COSTS: Final[dict[type, int]] = {Keys: 0, Tags: 0, Word: 1, And: 2, Or: 2, Range: 3, Circle: 4, Near: 6}
_OTHER_COST: Final = 5
"""The children of an intersection are evaluated in this order, each for the matches of those before."""


def _cost(node: Node) -> int:
    return _COSTS.get(type(node), _OTHER_COST)


def _common(within: Array | None, positions: Array, size: int) -> Array:
    if within is None or not len(positions):
        return positions
    few, many = (within, positions) if len(within) < len(positions) else (positions, within)
    if len(few) * THRESHOLDS.bisected_match_share < size:
        return np.asarray(few[many.take(many.searchsorted(few), mode="clip") == few])
    return np.asarray(few[mask_of(many, size)[few]])


def _without(within: Array | None, positions: Array, size: int) -> Array:
    others = ~mask_of(positions, size)
    return others.nonzero()[0] if within is None else within[others[within]]


class Matcher:
    def __init__(self, search: Search) -> None:
        self._search = search
        self.terms = Terms(search)
        self._distances: dict[Near, Distances] = {}
        self._numbers: dict[Keys, Array] = {}

    def distances(self, near: Near) -> Distances:
        if near not in self._distances:
            self._distances[near] = Distances(self._search, near)
        return self._distances[near]

    def matches(self, node: Node, segment: Segment, within: Array | None = None) -> Array:
        """The ascending positions that match, among those `within`. Without these, they may include deleted ones."""
        self._search.work(4 + (segment.size >> 11 if within is None else len(within) >> 7))
        if isinstance(node, And):
            return self._all(node, segment, within)
        if isinstance(node, Tags):
            return _common(within, self.terms.tagged(segment, node), segment.size)
        if isinstance(node, Range | Circle):
            return self._by_values(node, segment, within)
        if isinstance(node, Word):
            return _common(within, self.terms.frequencies(segment, node)[0], segment.size)
        if isinstance(node, Or):
            return self._any(node, segment, within)
        self._search.work(segment.size >> 9)
        if isinstance(node, Not):
            return _without(within, self.matches(node.child, segment, within), segment.size)
        if isinstance(node, Missing):
            return _without(within, segment.column(Part.PRESENT, node.field).owners, segment.size)
        if isinstance(node, Keys):
            return _common(within, segment.positions_of(self._numbers_of(node)), segment.size)
        if isinstance(node, Near):
            return self.distances(node).within_radius(segment, segment.alive(within))
        return counting(segment.size) if within is None else within

    def _all(self, node: And, segment: Segment, within: Array | None) -> Array:
        for child in sorted(node.children, key=_cost):
            within = self.matches(child, segment, within)
            if not len(within):
                return NOTHING
        if within is None:
            return counting(segment.size)
        if node.slop is None and not node.in_order:
            return within
        return close_together(self._search, self.terms, segment, node, within)

    def _any(self, node: Or, segment: Segment, within: Array | None) -> Array:
        mask = np.zeros(segment.size, bool)
        for child in node.children:
            mask[self.matches(child, segment, within)] = True
        self._search.work(segment.size >> 10)
        return mask.nonzero()[0]

    def _by_values(self, node: Range | Circle, segment: Segment, within: Array | None) -> Array:
        column = segment.column(Part.VALUES, node.field)
        if not len(column.values):
            return NOTHING
        picks = within is not None and column.is_dense
        values = column.values.take(within, axis=0) if within is not None and picks else column.values
        if isinstance(node, Range):
            inside = (values >= node.low) & (values <= node.high)
            self._search.work(steps_for(values))
        else:
            inside = self._in_circle(node, values)
        if within is not None and picks:
            return np.asarray(within[inside])
        if column.is_dense:
            return inside.nonzero()[0]
        owners = column.owners[inside]
        return _common(within, owners[firsts_of(owners)], segment.size)

    def _in_circle(self, node: Circle, points: Array) -> Array:
        """By the haversine formula, for the points whose latitude is near enough."""
        angle = min(node.meters / EARTH_RADIUS, math.pi)
        inside: Array = np.abs(points[:, 1] - node.latitude) <= math.degrees(angle) + 1e-9
        longitudes, latitudes = np.radians(points[inside]).T
        latitude = math.radians(node.latitude)
        across = np.sin((longitudes - math.radians(node.longitude)) / 2) ** 2 * np.cos(latitudes) * math.cos(latitude)
        inside[inside] = np.minimum(np.sin((latitudes - latitude) / 2) ** 2 + across, 1) <= math.sin(angle / 2) ** 2
        self._search.work(16 + steps_for(points) + len(latitudes) // 16)
        return inside

    def _numbers_of(self, node: Keys) -> Array:
        if node not in self._numbers:
            search = self._search
            records = (search.view.get(key_record(search.index, search.db.physical(key))) for key in node.keys)
            numbers = {KEY_FORMAT.unpack(record)[0] for record in records if record is not None}
            self._numbers[node] = np.sort(np.fromiter(numbers, np.intp, len(numbers)))
        return self._numbers[node]
