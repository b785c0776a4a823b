"""Parses the points and polygons of GEOSHAPE fields into shapes on a plane.

On the sphere, an edge is the shorter arc of a great circle. Many short lines in the plane of longitudes and latitudes
stand for this arc, and a polygon that crosses the 180th meridian is cut in two.
"""

from __future__ import annotations

import math
import re
from typing import Any, Final, TypeAlias

import numpy as np
import shapely
from numpy.typing import NDArray
from shapely.affinity import translate

from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.search.schema.arguments import shown
from elastickv.redis_api.search.schema.definition import SPHERICAL

Shape = Any
Points: TypeAlias = NDArray[np.float64]

MAX_WKT_BYTES: Final = 128 << 10
MAX_POINTS: Final = 4096
MAX_COORDINATE: Final = 1e15
MAX_OUTLINE_DEGREES: Final = 1440
_STEP_DEGREES: Final = 0.1
"""A line of this length departs from its arc by about 2.4 m times the tangent of the latitude."""
_WKT: Final = re.compile(rb"\s*+(?:POINT|POLYGON)\s*+\([-+.,()\deE\s]++", re.IGNORECASE)
_WORLD: Final = shapely.box(-180, -90, 180, 90)


def parse_shape(text: bytes, coordinate_system: bytes) -> Shape:
    """Raises RedisError."""
    try:
        with np.errstate(all="ignore"):
            return _parse(text, coordinate_system == SPHERICAL)
    except (ValueError, shapely.errors.ShapelyError) as error:
        reason = " ".join(str(error).split())[:200].encode()
        raise RedisError(b"ERR the shape %b is invalid: %b" % (shown(text), reason)) from None


def _parse(text: bytes, is_spherical: bool) -> Shape:
    if len(text) > MAX_WKT_BYTES or text.count(b",") >= MAX_POINTS:
        raise ValueError(f"a shape may have {MAX_POINTS} points and {MAX_WKT_BYTES} bytes at most")
    shape = shapely.from_wkt(text.decode().strip()) if _WKT.fullmatch(text) else None
    if shape is None or shape.has_z:
        raise ValueError("expected POINT(x y) or POLYGON((x y, x y, ...))")
    sizes = np.abs(shapely.get_coordinates(shape))
    if is_spherical and not (sizes <= (180, 90)).all():
        raise ValueError("a longitude is beyond 180 or a latitude beyond 90; other coordinates need GEOSHAPE FLAT")
    if not (sizes <= MAX_COORDINATE).all():
        raise ValueError(f"a coordinate is beyond {MAX_COORDINATE:g}")
    return _on_sphere(shape) if is_spherical and shape.geom_type == "Polygon" else _checked(shape)


def _checked(shape: Shape) -> Shape:
    if not shape.is_valid:
        raise ValueError(shapely.is_valid_reason(shape))
    return shape


def _on_sphere(polygon: Shape) -> Shape:
    rings = [_unwrapped(shapely.get_coordinates(ring)) for ring in shapely.get_rings(polygon)]
    if sum(np.hypot(*np.diff(ring, axis=0).T).sum() for ring in rings) > MAX_OUTLINE_DEGREES:
        raise ValueError(f"the outline is longer than {MAX_OUTLINE_DEGREES} degrees")
    shell, *holes = map(_along_great_circles, rings)
    middle = (shell[:, 0].min() + shell[:, 0].max()) / 2
    for hole in holes:
        hole[:, 0] += 360 * round((middle - hole[0, 0]) / 360)
    planar = _checked(shapely.Polygon(shell, holes))
    if np.abs(shell[:, 0]).max() <= 180:
        return planar
    parts = shapely.get_parts([translate(planar, shift) & _WORLD for shift in (-360, 0, 360)])
    return shapely.union_all(parts[shapely.area(parts) > 0])


def _unwrapped(ring: Points) -> Points:
    """Continue the longitudes beyond 180, so that the edge from 179 to -179 becomes one from 179 to 181."""
    turns = np.round(np.diff(ring[:, 0]) / 360).cumsum()
    if turns[-1]:
        raise ValueError("a polygon must not enclose a pole, and each edge takes the shorter way around the earth")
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
        raise ValueError("an edge must span less than 180 degrees of longitude")
    if abs(west_latitude) == 90 or abs(east_latitude) == 90:  # the arc is the meridian of the other point
        return np.array([(east, west_latitude) if abs(west_latitude) == 90 else (west, east_latitude)])
    count = math.ceil(math.hypot(east - west, east_latitude - west_latitude) / _STEP_DEGREES)
    span = math.radians(east - west)
    offsets = np.arange(1, count) * (span / count)
    tangents = math.tan(math.radians(west_latitude)) * np.sin(span - offsets)
    tangents += math.tan(math.radians(east_latitude)) * np.sin(offsets)
    return np.array([west + np.degrees(offsets), np.degrees(np.arctan(tangents / math.sin(span)))]).T
