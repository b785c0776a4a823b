"""Finds the documents whose shapes have a relation to the shape of a query.

A segment has the bounding box of each shape. A document is read only if its box leaves a doubt, and never for a point.
"""

from __future__ import annotations

from functools import partial
from typing import Final

import numpy as np
import shapely

from elastickv.kv.long_requests.library_calls import call_off_loop
from elastickv.marks import reached
from elastickv.redis_api.search.analysis.shapes import parse_shape
from elastickv.redis_api.search.execution.context import SearchContext
from elastickv.redis_api.search.query.nodes import Spatial
from elastickv.redis_api.search.schema.definition import SPHERICAL
from elastickv.redis_api.search.segments.arrays import EMPTY_ARRAY, Array, steps_for
from elastickv.redis_api.search.segments.segment import Component, Segment
from elastickv.thresholds import THRESHOLDS

_PREDICATES: Final = {
    b"WITHIN": shapely.contains,
    b"CONTAINS": shapely.within,
    b"INTERSECTS": shapely.intersects,
    b"DISJOINT": shapely.intersects,
}
"""Their first argument is the shape of the query, which is prepared. The result for DISJOINT is negated."""
_STEPS_PER_SHAPE: Final = 64
_SPHERICAL_MARGIN: Final = 1e-6
"""Degrees, about 10 cm. A stored box may come from another CPU, whose points of an arc differ in their last bits."""


class ShapeMatcher:
    def __init__(self, context: SearchContext, node: Spatial) -> None:
        self._context = context
        self._node = node
        self._predicate = _PREDICATES[node.relation]
        self._shape = parse_shape(context.view, node.wkt, node.field.coordinate_system)
        self._margin = _SPHERICAL_MARGIN if node.field.coordinate_system == SPHERICAL else 0.0
        shapely.prepare(self._shape)
        self._points = int(shapely.get_num_coordinates(self._shape))
        context.work(_STEPS_PER_SHAPE + self._points)

    def matches(self, segment: Segment, doc_ids: Array) -> Array:
        has_shape, boxes = segment.column(Component.VALUES, self._node.field).first_values(doc_ids)
        if not len(boxes):
            return EMPTY_ARRAY
        doc_ids, holds = doc_ids[has_shape], self._boxes_allow(boxes)
        self._context.work(4 * steps_for(boxes))
        candidates = holds.nonzero()[0]
        for start in range(0, len(candidates), THRESHOLDS.listed_matches):
            batch = candidates[start : start + THRESHOLDS.listed_matches]
            holds[batch] = self._examine(segment, doc_ids[batch], boxes[batch])
        return np.asarray(doc_ids[~holds if self._node.relation == b"DISJOINT" else holds])

    def _boxes_allow(self, boxes: Array) -> Array:
        (low, high), margin = np.reshape(self._shape.bounds, (2, 2)), self._margin
        if self._node.relation == b"WITHIN":
            by_axis = (boxes[:, :2] >= low - margin) & (boxes[:, 2:] <= high + margin)
        elif self._node.relation == b"CONTAINS":
            by_axis = (boxes[:, :2] <= low + margin) & (boxes[:, 2:] >= high - margin)
        else:
            by_axis = (boxes[:, :2] <= high + margin) & (boxes[:, 2:] >= low - margin)
        return np.asarray(by_axis.all(axis=1))

    def _examine(self, segment: Segment, doc_ids: Array, boxes: Array) -> Array:
        is_point = boxes[:, 0] == boxes[:, 2]
        holds = np.zeros(len(boxes), bool)
        holds[is_point] = self._predicate(self._shape, shapely.points(boxes[is_point, :2]))
        self._context.work(2 * len(boxes))
        doubtful, widened = [], boxes + self._margin * np.array([-1, -1, 1, 1])
        for at in (~is_point).nonzero()[0].tolist():
            self._context.work(16 + self._points // 64)
            holds[at] = shapely.contains_properly(self._shape, shapely.box(*widened[at]))
            if not holds[at]:
                doubtful.append(at)
        if doubtful:
            self._context.announce(keys := segment.keys(doc_ids[doubtful].tolist()))
            holds[doubtful] = [self._read_and_compare(key) for key in keys]
        return holds

    def _read_and_compare(self, key: bytes) -> bool:
        field, content = self._node.field, self._context.content(key)
        wkt = None if content is None else content.value(field.name)
        if wkt is None:  # it has expired
            return False
        reached("a search reads a polygon, because its box leaves a doubt")
        shape = parse_shape(self._context.view, wkt, field.coordinate_system)
        points = int(shapely.get_num_coordinates(shape))
        self._context.work(_STEPS_PER_SHAPE + points)
        compare = partial(self._predicate, self._shape, [shape])
        is_long = self._points + points > THRESHOLDS.shape_points
        return bool((call_off_loop(self._context.view, compare) if is_long else compare())[0])
