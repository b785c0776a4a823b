"""Finds the documents of a segment that match a node of a query."""

from __future__ import annotations

import math
from collections.abc import Callable
from typing import Final

import numpy as np

from elastickv.redis_api.codecs.geohash import EARTH_RADIUS
from elastickv.redis_api.search.execution.context import SearchContext
from elastickv.redis_api.search.execution.distances import Distances
from elastickv.redis_api.search.execution.proximity import within_slop
from elastickv.redis_api.search.execution.stop_phrases import docs_with_phrase
from elastickv.redis_api.search.execution.terms import TermLookup
from elastickv.redis_api.search.query.nodes import (
    And,
    Circle,
    Keys,
    Missing,
    Node,
    Not,
    Or,
    Range,
    Spatial,
    StopPhrase,
    Tags,
    VectorQuery,
    Word,
)
from elastickv.redis_api.search.rows.layout import KEY_FORMAT
from elastickv.redis_api.search.rows.writing import key_record
from elastickv.redis_api.search.segments.arrays import EMPTY_ARRAY, Array, cached_arange, mask_of, run_starts, steps_for
from elastickv.redis_api.search.segments.segment import Component, Segment
from elastickv.thresholds import THRESHOLDS

_COSTS: Final[dict[type, int]] = {
    Keys: 0,
    Tags: 0,
    Word: 1,
    And: 2,
    Or: 2,
    Range: 3,
    Circle: 4,
    VectorQuery: 6,
    Spatial: 6,
    StopPhrase: 7,
}
_OTHER_COST: Final = 5
"""The children of an intersection are evaluated in this order, each for the matches of those before."""


def _cost(node: Node) -> int:
    if isinstance(node, And | Or | Not) and _reads_documents(node):
        return _COSTS[StopPhrase]
    return _COSTS.get(type(node), _OTHER_COST)


def _reads_documents(node: Node) -> bool:
    if isinstance(node, And | Or):
        return any(map(_reads_documents, node.children))
    return _reads_documents(node.child) if isinstance(node, Not) else isinstance(node, StopPhrase)


def _common(within: Array | None, doc_ids: Array, size: int) -> Array:
    if within is None or not len(doc_ids):
        return doc_ids
    few, many = (within, doc_ids) if len(within) < len(doc_ids) else (doc_ids, within)
    if len(few) * THRESHOLDS.bisected_match_share < size:
        return np.asarray(few[many.take(many.searchsorted(few), mode="clip") == few])
    return np.asarray(few[mask_of(many, size)[few]])


def _without(within: Array | None, doc_ids: Array, size: int) -> Array:
    others = ~mask_of(doc_ids, size)
    return others.nonzero()[0] if within is None else within[others[within]]


class Matcher:
    def __init__(self, context: SearchContext) -> None:
        self._context = context
        self.terms = TermLookup(context)
        self._distances: dict[VectorQuery, Distances] = {}
        self._shapes: dict[Spatial, Callable[[Segment, Array], Array]] = {}
        self._numbers: dict[Keys, Array] = {}
        self._in_order: dict[And, list[Node]] = {}

    def distances(self, near: VectorQuery) -> Distances:
        if near not in self._distances:
            self._distances[near] = Distances(self._context, near)
        return self._distances[near]

    def prepare_shape(self, node: Spatial) -> None:
        """Call this before `matches`. Raises RedisError for an invalid shape."""
        from elastickv.redis_api.search.execution.geometry import ShapeMatcher

        self._shapes[node] = ShapeMatcher(self._context, node).matches

    def matches(self, node: Node, segment: Segment, within: Array | None = None) -> Array:
        """Return the matching doc IDs among `within`, in order. Without `within`, deleted documents may be included."""
        self._context.work(4 + (segment.size >> 11 if within is None else len(within) >> 7))
        if isinstance(node, And):
            return self._all(node, segment, within)
        if isinstance(node, Word):
            return _common(within, self.terms.matching(segment, node.fields, [node.pattern]), segment.size)
        if isinstance(node, Tags):
            return _common(within, self.terms.matching(segment, [node.field], node.patterns), segment.size)
        if isinstance(node, Range | Circle):
            return self._by_values(node, segment, within)
        if isinstance(node, Or):
            return self._any(node, segment, within)
        self._context.work(segment.size >> 9)
        if isinstance(node, Not):
            return _without(within, self.matches(node.child, segment, within), segment.size)
        if isinstance(node, Missing):
            return _without(within, segment.column(Component.PRESENT, node.field).doc_ids, segment.size)
        if isinstance(node, Keys):
            return _common(within, segment.doc_ids_of(self._numbers_of(node)), segment.size)
        if isinstance(node, VectorQuery):
            return self.distances(node).within_radius(segment, segment.live(within))
        if isinstance(node, Spatial):
            return self._shapes[node](segment, segment.live(within))
        if isinstance(node, StopPhrase):
            return docs_with_phrase(self._context, segment, node, segment.live(within))
        return cached_arange(segment.size) if within is None else within

    def _all(self, node: And, segment: Segment, within: Array | None) -> Array:
        if node not in self._in_order:
            self._in_order[node] = sorted(node.children, key=_cost)
            self._context.work(len(node.children))
        for child in self._in_order[node]:
            within = self.matches(child, segment, within)
            if not len(within):
                return EMPTY_ARRAY
        if within is None:
            return cached_arange(segment.size)
        if node.slop is None and not node.in_order:
            return within
        return within_slop(self._context, self.terms, segment, node, within)

    def _any(self, node: Or, segment: Segment, within: Array | None) -> Array:
        mask = np.zeros(segment.size, bool)
        for child in node.children:
            mask[self.matches(child, segment, within)] = True
        self._context.work(segment.size >> 10)
        return mask.nonzero()[0]

    def _by_values(self, node: Range | Circle, segment: Segment, within: Array | None) -> Array:
        column = segment.column(Component.VALUES, node.field)
        if not len(column.values):
            return EMPTY_ARRAY
        picks = within is not None and column.is_dense
        values = column.values.take(within, axis=0) if within is not None and picks else column.values
        if isinstance(node, Range):
            inside = (values >= node.low) & (values <= node.high)
            self._context.work(steps_for(values))
        else:
            inside = self._in_circle(node, values)
        if within is not None and picks:
            return np.asarray(within[inside])
        if column.is_dense:
            return inside.nonzero()[0]
        doc_ids = column.doc_ids[inside]
        return _common(within, doc_ids[run_starts(doc_ids)], segment.size)

    def _in_circle(self, node: Circle, points: Array) -> Array:
        """Return a mask of the points in the circle. Only points at a near latitude need the haversine formula."""
        angle = min(node.meters / EARTH_RADIUS, math.pi)
        inside: Array = np.abs(points[:, 1] - node.latitude) <= math.degrees(angle) + 1e-9
        longitudes, latitudes = np.radians(points[inside]).T
        latitude = math.radians(node.latitude)
        across = np.sin((longitudes - math.radians(node.longitude)) / 2) ** 2 * np.cos(latitudes) * math.cos(latitude)
        inside[inside] = np.minimum(np.sin((latitudes - latitude) / 2) ** 2 + across, 1) <= math.sin(angle / 2) ** 2
        self._context.work(16 + steps_for(points) + len(latitudes) // 16)
        return inside

    def _numbers_of(self, node: Keys) -> Array:
        if node not in self._numbers:
            context = self._context
            records = (context.view.get(key_record(context.index, context.db.physical(key))) for key in node.keys)
            numbers = {KEY_FORMAT.unpack_from(record)[0] for record in records if record is not None}
            self._numbers[node] = np.sort(np.fromiter(numbers, np.intp, len(numbers)))
        return self._numbers[node]
