"""Geohashes of 52 bits, and distances between points, with the same digits as in Redis.

At step `s`, the Mercator square has 2**s columns (longitude) and 2**s rows (latitude). The hash of a cell has the bits
of its column and row alternately, beginning with the column. The score of a point is its hash at step 26, so all points
of a cell are in one range of scores. Distances are great-circle distances (haversine) on a sphere.

The formulas use the same order of operations as Redis, because the last digits depend on it.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Final

LONGITUDE_LIMIT: Final = 180.0
LATITUDE_LIMIT: Final = 85.05112878
"""The limit of the Mercator projection."""
MAX_STEP: Final = 26

EARTH_RADIUS: Final = 6372797.560856
"""In metres; the quadratic mean of WGS-84."""
_RADIANS: Final = math.pi / 180.0
_MERCATOR_MAX: Final = 20037726.37
_SAME_MERIDIAN: Final = 1e-15
"""A smaller difference of longitudes is a rounding error."""
_EDGES_PER_STEP: Final = 16
_64_BITS: Final = (1 << 64) - 1
_ALPHABET: Final = b"0123456789bcdefghjkmnpqrstuvwxyz"

Bounds = tuple[float, float, float, float]
"""(lowest longitude, highest longitude, lowest latitude, highest latitude)."""


class Point:
    """A position in degrees. Points and cells are not dataclasses, which take several times as long to make in compiled
    code."""

    __slots__ = ("latitude", "longitude")

    def __init__(self, longitude: float, latitude: float) -> None:
        self.longitude = longitude
        self.latitude = latitude

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Point) and self.longitude == other.longitude and self.latitude == other.latitude

    def __hash__(self) -> int:
        return hash((self.longitude, self.latitude))


class Cell:
    """A cell of the grid at a step."""

    __slots__ = ("column", "row", "step")

    def __init__(self, column: int, row: int, step: int) -> None:
        self.column = column
        self.row = row
        self.step = step

    def __eq__(self, other: object) -> bool:
        return (
            isinstance(other, Cell)
            and self.column == other.column
            and self.row == other.row
            and self.step == other.step
        )

    def __hash__(self) -> int:
        return hash((self.column, self.row, self.step))

    @property
    def bits(self) -> int:
        return _spread(self.row) | _spread(self.column) << 1

    def scores(self) -> tuple[int, int]:
        """The range of scores of all points in the cell. The upper end is excluded."""
        shift = 2 * (MAX_STEP - self.step)
        return self.bits << shift, self.bits + 1 << shift

    def bounds(self) -> Bounds:
        side = 1 << self.step
        columns, rows = 2 * LONGITUDE_LIMIT, 2 * LATITUDE_LIMIT
        return (
            -LONGITUDE_LIMIT + self.column / side * columns,
            -LONGITUDE_LIMIT + (self.column + 1) / side * columns,
            -LATITUDE_LIMIT + self.row / side * rows,
            -LATITUDE_LIMIT + (self.row + 1) / side * rows,
        )

    def neighbour(self, east: int, north: int) -> Cell:
        """A neighbouring cell. After the last column or row comes the first one."""
        side = 1 << self.step
        return Cell(
            (self.column + east) % side if east else self.column,
            (self.row + north) % side if north else self.row,
            self.step,
        )


def _spread(number: int) -> int:
    """Move the low 32 bits to the even positions, with zeros between them."""
    # In halves, because compiled code is fast only with integers of up to 62 bits.
    return _spread_half(number & 0xFFFF) | _spread_half(number >> 16 & 0xFFFF) << 32


def _spread_half(number: int) -> int:
    number = (number | number << 8) & 0x00FF00FF
    number = (number | number << 4) & 0x0F0F0F0F
    number = (number | number << 2) & 0x33333333
    return (number | number << 1) & 0x55555555


def _gather(number: int) -> int:
    """The inverse of `_spread`."""
    return _gather_half(number) | _gather_half(number >> 32) << 16


def _gather_half(number: int) -> int:
    number &= 0x55555555
    number = (number | number >> 1) & 0x33333333
    number = (number | number >> 2) & 0x0F0F0F0F
    number = (number | number >> 4) & 0x00FF00FF
    return (number | number >> 8) & 0x0000FFFF


def cell_of(point: Point, step: int, latitude_limit: float = LATITUDE_LIMIT) -> Cell:
    side = 1 << step
    column = (point.longitude - -LONGITUDE_LIMIT) / (2 * LONGITUDE_LIMIT)
    row = (point.latitude - -latitude_limit) / (2 * latitude_limit)
    return Cell(int(column * side), int(row * side), step)


def encode(point: Point) -> int:
    """The score of a point, which must be within the limits. It fits into a double."""
    return cell_of(point, MAX_STEP).bits


def decode(score: float) -> Point:
    """The point of a score: the middle of its cell. As in Redis, every score is valid."""
    bits = _as_uint64(score)
    west, east, south, north = Cell(_gather(bits >> 1), _gather(bits), MAX_STEP).bounds()
    longitude = (west + east) / 2
    latitude = (south + north) / 2
    return Point(
        max(min(longitude, LONGITUDE_LIMIT), -LONGITUDE_LIMIT), max(min(latitude, LATITUDE_LIMIT), -LATITUDE_LIMIT)
    )


def _as_uint64(score: float) -> int:
    """Convert a double to an integer as C programs on x86-64 do."""
    if not -(2.0**63) <= score < 2.0**64:
        return 1 << 63 if score < 0 else 0
    return int(score) if score >= 0 else int(score) & _64_BITS


def text(point: Point) -> bytes:
    """The standard geohash with eleven letters. Its latitudes extend to the poles; its last letter is always 0."""
    bits = cell_of(point, MAX_STEP, latitude_limit=90.0).bits
    return bytes([_ALPHABET[bits >> 52 - 5 * place & 31] for place in range(1, 11)]) + _ALPHABET[:1]


def distance(one: Point, other: Point) -> float:
    """The distance in metres."""
    across = math.sin((other.longitude * _RADIANS - one.longitude * _RADIANS) / 2)
    if abs(across) <= _SAME_MERIDIAN:
        return latitude_distance(one, other)
    first, second = one.latitude * _RADIANS, other.latitude * _RADIANS
    along = math.sin((second - first) / 2)
    square = along * along + math.cos(first) * math.cos(second) * across * across
    root = math.sqrt(square)
    # Because of rounding, the root may exceed 1 for opposite points; C returns NaN then.
    return 2.0 * EARTH_RADIUS * math.asin(root) if root <= 1.0 else math.nan


def latitude_distance(one: Point, other: Point) -> float:
    return EARTH_RADIUS * abs(other.latitude * _RADIANS - one.latitude * _RADIANS)


@dataclass(frozen=True, slots=True)
class Area:
    """A circle or a box around a point, in metres. For a circle, `width` and `height` are its diameter."""

    centre: Point
    width: float
    height: float
    radius: float | None
    """None for a box."""

    def contains(self, point: Point) -> float | None:
        """The distance from the centre; None when the point is outside."""
        if self.radius is not None:
            away = distance(self.centre, point)
            return None if away > self.radius else away
        if latitude_distance(point, self.centre) > self.height / 2:
            return None
        if distance(point, Point(self.centre.longitude, point.latitude)) > self.width / 2:
            return None
        return distance(self.centre, point)

    def cells(self) -> list[Cell]:
        """The cells that cover the area, in the order in which Redis searches them."""
        reach = (
            self.radius
            if self.radius is not None
            else math.sqrt((self.width / 2) * (self.width / 2) + (self.height / 2) * (self.height / 2))
        )
        bounds = self._bounds()
        return _with_neighbours(_middle_cell(self.centre, reach, bounds), bounds)

    def _bounds(self) -> Bounds:
        longitude, latitude = self.centre.longitude, self.centre.latitude
        width, height = (self.radius, self.radius) if self.radius is not None else (self.width / 2, self.height / 2)
        up = height / EARTH_RADIUS / _RADIANS
        edge = latitude - up if latitude < 0 else latitude + up
        across = width / EARTH_RADIUS / _cosine(edge * _RADIANS) / _RADIANS
        return longitude - across, longitude + across, latitude - up, latitude + up


class Polygon:
    """The inside of a polygon whose edges are straight lines in degrees; none of them crosses the 180th meridian.

    Its centre is the mean direction of the vertices, as in Valkey. `paced` iterates over a range and may yield to other
    clients in between (`View.counted`).
    """

    def __init__(self, vertices: Sequence[Point], paced: Callable[[range], Iterable[int]] = iter) -> None:
        self._vertices = list(vertices)
        self._paced = paced
        x = y = z = 0.0
        west, east, south, north = math.inf, -math.inf, math.inf, -math.inf
        for at in paced(range(len(vertices))):
            longitude, latitude = vertices[at].longitude, vertices[at].latitude
            west, east = min(west, longitude), max(east, longitude)
            south, north = min(south, latitude), max(north, latitude)
            x += math.cos(latitude * _RADIANS) * math.cos(longitude * _RADIANS)
            y += math.cos(latitude * _RADIANS) * math.sin(longitude * _RADIANS)
            z += math.sin(latitude * _RADIANS)
        self._bounds = west, east, south, north
        self.centre = Point(math.atan2(y, x) / _RADIANS, math.atan2(z, math.sqrt(x * x + y * y)) / _RADIANS)

    def contains(self, point: Point) -> float | None:
        """The distance from the centre; None when the point is outside."""
        longitude, latitude = point.longitude, point.latitude
        west, east, south, north = self._bounds
        if not (west <= longitude <= east and south <= latitude <= north):
            return None
        # The point is inside if an odd number of edges lies to the east of it.
        crossings = 0
        vertices = self._vertices
        other = vertices[-1]
        for start in self._paced(range(0, len(vertices), _EDGES_PER_STEP)):
            for at in range(start, min(start + _EDGES_PER_STEP, len(vertices))):
                vertex = vertices[at]
                if (vertex.latitude > latitude) != (other.latitude > latitude):
                    across, up = other.longitude - vertex.longitude, other.latitude - vertex.latitude
                    crossings += int(longitude < across * (latitude - vertex.latitude) / up + vertex.longitude)
                other = vertex
        return distance(self.centre, point) if crossings % 2 else None

    def cells(self) -> list[Cell]:
        """The cells that cover the polygon. They are those of Valkey, unless these leave out a part of it."""
        west, east, south, north = self._bounds
        corners = [Point(longitude, latitude) for longitude in (west, east) for latitude in (south, north)]
        reach = max([distance(self.centre, corner) for corner in corners])
        # The centre of a wide polygon may lie far outside it, even beyond the limits of the grid.
        step = _middle_cell(self.centre, reach, self._bounds).step
        while step > 1 and not all(_touch(self.centre, corner, step) for corner in corners):
            step -= 1
        return _with_neighbours(_nearest_cell(self.centre, step), self._bounds)


def _nearest_cell(point: Point, step: int) -> Cell:
    cell, last = cell_of(point, step), (1 << step) - 1
    return Cell(max(0, min(cell.column, last)), max(0, min(cell.row, last)), step)


def _touch(point: Point, other: Point, step: int) -> bool:
    """Whether the cells of two points are the same or neighbours, not counting those across the 180th meridian."""
    first, second = _nearest_cell(point, step), _nearest_cell(other, step)
    return abs(first.column - second.column) <= 1 and abs(first.row - second.row) <= 1


def _middle_cell(centre: Point, reach: float, bounds: Bounds) -> Cell:
    """The cell with which Redis begins to search an area that extends `reach` metres from its centre."""
    west, east, south, north = bounds
    step = _step_for(reach, centre.latitude)
    cell = cell_of(centre, step)
    too_small = (
        cell.neighbour(0, 1).bounds()[3] < north
        or cell.neighbour(0, -1).bounds()[2] > south
        or cell.neighbour(1, 0).bounds()[1] < east
        or cell.neighbour(-1, 0).bounds()[0] > west
    )
    return cell_of(centre, step - 1) if step > 1 and too_small else cell


def _with_neighbours(cell: Cell, bounds: Bounds) -> list[Cell]:
    west, east, south, north = bounds
    cell_west, cell_east, cell_south, cell_north = cell.bounds()
    found: list[Cell] = []
    for right, up in _DIRECTIONS:
        # Where the cell extends beyond the area, the neighbours in that direction are not needed.
        if cell.step >= 2 and (
            (up == -1 and cell_south < south)
            or (up == 1 and cell_north > north)
            or (right == -1 and cell_west < west)
            or (right == 1 and cell_east > east)
        ):
            continue
        candidate = cell.neighbour(right, up)
        # In large areas, both neighbours may be the same cell. Redis skips it only if they follow each other.
        if not (found and candidate == found[-1]):
            found.append(candidate)
    return found


_DIRECTIONS: Final[tuple[tuple[int, int], ...]] = (
    (0, 0),
    (0, 1),
    (0, -1),
    (1, 0),
    (-1, 0),
    (1, 1),
    (-1, 1),
    (1, -1),
    (-1, -1),
)
"""(east, north): the cell itself, north, south, east, west, then the corners."""


def _cosine(angle: float) -> float:
    return math.cos(angle) if math.isfinite(angle) else math.nan


def _step_for(metres: float, latitude: float) -> int:
    """The approximately highest step at which a cell and its neighbours cover a circle."""
    if metres == 0:
        return MAX_STEP
    step = 1
    while metres < _MERCATOR_MAX:
        metres *= 2
        step += 1
    step -= 2
    if latitude > 66 or latitude < -66:
        step -= 1
        if latitude > 80 or latitude < -80:
            step -= 1
    return max(1, min(step, MAX_STEP))
