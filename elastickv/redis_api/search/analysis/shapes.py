"""Parses the points and polygons of GEOSHAPE fields into shapes on a plane.

On the sphere, an edge is the shorter arc of a great circle. Many short lines in the plane of longitudes and latitudes
stand for this arc, and a polygon that crosses the 180th meridian is cut in two.

Shapely releases the GIL only for arrays, so each call that may take long gets a list of shapes.
"""

from __future__ import annotations

import math
import re
from collections.abc import Callable
from functools import partial
from typing import Any, Final, TypeAlias, TypeVar

import numpy as np
import shapely
from numpy.typing import NDArray
from shapely.affinity import translate

from elastickv.kv.long_requests.library_calls import call_off_loop
from elastickv.kv.views.view import View
from elastickv.redis_api.codecs.errors import LimitError, RedisError
from elastickv.redis_api.search.schema.arguments import shown
from elastickv.redis_api.search.schema.definition import SPHERICAL
from elastickv.thresholds import THRESHOLDS

T = TypeVar("T")

Shape = Any
Box: TypeAlias = tuple[float, float, float, float]
Points: TypeAlias = NDArray[np.float64]

MAX_WKT_BYTES: Final = 512 << 10
"""Enough for MAX_POINTS with all digits that a library writes."""
MAX_POINTS: Final = 4096
MAX_COORDINATE: Final = 1e15
MAX_OUTLINE_DEGREES: Final = 1440
_STEP_DEGREES: Final = 0.1
"""A line of this length departs from its arc by about 2.4 m times the tangent of the latitude."""
_WKT: Final = re.compile(rb"\s*+(?:POINT|POLYGON)\s*+\([-+.,()\deE\s]++", re.IGNORECASE)
_POINTS_PER_ARC: Final = 8
_MAX_EXPLAINED_POINTS: Final = 1024
_SHIFTS: Final = (-360, 0, 360)
_WORLD: Final = shapely.box(-180, -90, 180, 90)


class _OverLimit(ValueError):
    """The shape may be valid."""


def parse_shape(view: View, text: bytes, coordinate_system: bytes) -> Shape:
    """Raises RedisError."""
    is_spherical = coordinate_system == SPHERICAL
    return _parsed(view, text, is_spherical, partial(_shape, text, is_spherical))


def bounds_of(view: View, text: bytes, coordinate_system: bytes, *, is_valid: bool = False) -> Box:
    """Return the bounds of `parse_shape`, without its most expensive steps. A shape that `is_valid` is not checked."""
    is_spherical = coordinate_system == SPHERICAL
    return _parsed(view, text, is_spherical, partial(_bounds, text, is_spherical, is_valid))


def _parsed(view: View, text: bytes, is_spherical: bool, parse: Callable[[], T]) -> T:
    """The time grows with the square of the points if many edges are close together, as in a star."""

    def parse_quietly() -> T:
        with np.errstate(all="ignore"):
            return parse()

    points = text.count(b",", 0, MAX_WKT_BYTES) * (_POINTS_PER_ARC if is_spherical else 1)
    try:
        return call_off_loop(view, parse_quietly) if points > THRESHOLDS.shape_points else parse_quietly()
    except (ValueError, shapely.errors.ShapelyError) as error:
        reason = " ".join(str(error).split())[:200].encode()
        if isinstance(error, _OverLimit):
            raise LimitError(b"ERR the shape %b exceeds a limit: %b" % (shown(text), reason)) from None
        raise RedisError(b"ERR the shape %b is invalid: %b" % (shown(text), reason)) from None


def _shape(text: bytes, is_spherical: bool) -> Shape:
    planar = _planar(text, is_spherical)
    _check(planar, text)
    west, _, east, _ = planar.bounds
    if not is_spherical or max(-west, east) <= 180:
        return planar
    parts = shapely.get_parts(shapely.intersection([translate(planar, shift) for shift in _SHIFTS], _WORLD))
    return shapely.union_all(parts[shapely.area(parts) > 0])


def _bounds(text: bytes, is_spherical: bool, is_valid: bool) -> Box:
    planar = _planar(text, is_spherical)
    if not is_valid:
        _check(planar, text)
    west, south, east, north = planar.bounds
    if is_spherical and max(-west, east) > 180:
        spans = [(max(west + shift, -180.0), min(east + shift, 180.0)) for shift in _SHIFTS]
        longitudes = [longitude for low, high in spans if low < high for longitude in (low, high)]
        west, east = min(longitudes), max(longitudes)
    return west, south, east, north


def _planar(text: bytes, is_spherical: bool) -> Shape:
    """Return the shape on the plane. It is not checked, and not cut at the 180th meridian."""
    if len(text) > MAX_WKT_BYTES or text.count(b",") >= MAX_POINTS:
        raise _OverLimit(f"a shape may have {MAX_POINTS} points and {MAX_WKT_BYTES} bytes at most")
    shape = shapely.from_wkt(text.decode().strip()) if _WKT.fullmatch(text) else None
    if shape is None or shape.has_z:
        raise ValueError("expected POINT(x y) or POLYGON((x y, x y, ...))")
    sizes = np.abs(shapely.get_coordinates(shape))
    if is_spherical and not (sizes <= (180, 90)).all():
        raise ValueError("a longitude is beyond 180 or a latitude beyond 90; other coordinates need GEOSHAPE FLAT")
    if not (sizes <= MAX_COORDINATE).all():
        raise _OverLimit(f"a coordinate is beyond {MAX_COORDINATE:g}")
    return _on_sphere(shape) if is_spherical and shape.geom_type == "Polygon" else shape


def _check(shape: Shape, text: bytes) -> None:
    if not shapely.is_valid([shape])[0]:
        # Finding the reason takes as long again, and holds the GIL.
        is_small = text.count(b",") < _MAX_EXPLAINED_POINTS
        raise ValueError(shapely.is_valid_reason(shape) if is_small else "Self-intersection, or a misplaced hole")


def _on_sphere(polygon: Shape) -> Shape:
    rings = [_unwrapped(shapely.get_coordinates(ring)) for ring in shapely.get_rings(polygon)]
    if sum(np.hypot(*np.diff(ring, axis=0).T).sum() for ring in rings) > MAX_OUTLINE_DEGREES:
        raise _OverLimit(f"the outline is longer than {MAX_OUTLINE_DEGREES} degrees")
    shell, *holes = map(_along_great_circles, rings)
    middle = (shell[:, 0].min() + shell[:, 0].max()) / 2
    for hole in holes:
        hole[:, 0] += 360 * round((middle - hole[0, 0]) / 360)
    return shapely.Polygon(shell, holes)


def _unwrapped(ring: Points) -> Points:
    """Continue the longitudes beyond 180, so that the edge from 179 to -179 becomes one from 179 to 181."""
    turns = np.round(np.diff(ring[:, 0]) / 360).cumsum()
    if turns[-1]:
        raise _OverLimit("a polygon must not enclose a pole, and each edge takes the shorter way around the earth")
    ring[1:, 0] -= 360 * turns
    return ring


def _along_great_circles(ring: Points) -> Points:
    edges = np.diff(ring, axis=0)
    curved = ((edges[:, 0] != 0) & (np.hypot(*edges.T) > _STEP_DEGREES)).nonzero()[0].tolist()
    pieces, done = [], 0
    for edge in curved:
        # Each arc is computed from west to east, so that neighbouring polygons get the same points on their border.
        direction = 1 if edges[edge, 0] > 0 else -1
        west, east = ring[edge : edge + 2][::direction].tolist()
        pieces += [ring[done : edge + 1], _inner_points(*west, *east)[::direction]]
        done = edge + 1
    return np.concatenate([*pieces, ring[done:]])


def _inner_points(west: float, west_latitude: float, east: float, east_latitude: float) -> Points:
    """Return points on the arc between two points."""
    if east - west >= 180:
        raise _OverLimit("an edge must span less than 180 degrees of longitude")
    if abs(west_latitude) == 90 or abs(east_latitude) == 90:  # the arc is the meridian of the other point
        return np.array([(east, west_latitude) if abs(west_latitude) == 90 else (west, east_latitude)])
    count = math.ceil(math.hypot(east - west, east_latitude - west_latitude) / _STEP_DEGREES)
    span = math.radians(east - west)
    offsets = np.arange(1, count) * (span / count)
    tangents = math.tan(math.radians(west_latitude)) * np.sin(span - offsets)
    tangents += math.tan(math.radians(east_latitude)) * np.sin(offsets)
    return np.array([west + np.degrees(offsets), np.degrees(np.arctan(tangents / math.sin(span)))]).T
