"""GEO commands: sorted sets whose scores are geohashes.

GEOSEARCH and the older GEORADIUS commands find members within a circle or a box, GEOSEARCH also within a polygon.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from functools import partial
from operator import attrgetter
from typing import Final

from elastickv.redis_api.codecs import geohash
from elastickv.redis_api.codecs.arguments import double, integer_between
from elastickv.redis_api.codecs.arguments import integer as read_integer
from elastickv.redis_api.codecs.errors import SYNTAX, RedisError, c_string
from elastickv.redis_api.codecs.geohash import LATITUDE_LIMIT, LONGITUDE_LIMIT, Area, Point, Polygon
from elastickv.redis_api.codecs.options import Options, Syntax
from elastickv.redis_api.codecs.replies import NULL_ARRAY, Raw
from elastickv.redis_api.commands.sorted_set_ranges import store_result
from elastickv.redis_api.commands.sorted_sets import CH, NX, XX, add_members, leading_flags
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import COMMANDS, ONE_KEY, Flag, Handler, KeySpan, KeySpec, Reply
from elastickv.redis_api.values.paced_sorting import paced_sorted
from elastickv.redis_api.values.records import RecordType
from elastickv.redis_api.values.result_size import ResultSize
from elastickv.redis_api.values.zset import sorted_sets
from elastickv.redis_api.values.zset.score_keys import member_of, score_key, score_of
from elastickv.redis_api.values.zset.sorted_sets import SortedSet

command = partial(COMMANDS.command, group="geo")

_UNITS: Final = {b"M": 1.0, b"KM": 1000.0, b"FT": 0.3048, b"MI": 1609.34}
_BAD_UNIT: Final = RedisError(b"ERR unsupported unit provided. please use M, KM, FT, MI")
_OPTIONS: Final = {b"NX": NX, b"XX": XX, b"CH": CH}


def unit(text: bytes) -> float:
    """Parse a unit of length. Returns its length in metres."""
    metres = _UNITS.get(text.upper())
    if metres is None:
        raise _BAD_UNIT
    return metres


def point(longitude_text: bytes, latitude_text: bytes) -> Point:
    longitude, latitude = double(longitude_text), double(latitude_text)
    if not (-LONGITUDE_LIMIT <= longitude <= LONGITUDE_LIMIT and -LATITUDE_LIMIT <= latitude <= LATITUDE_LIMIT):
        raise RedisError(b"ERR invalid longitude,latitude pair %f,%f" % (longitude, latitude))
    return Point(longitude, latitude)


def position_of(found: SortedSet | None, member: bytes) -> Point | None:
    """The coordinates of a member; None when it does not exist."""
    stored = None if found is None else found.key_of(member)
    return None if stored is None else geohash.decode(score_of(stored))


def format_distance(metres: float) -> bytes:
    """A distance with four decimals, rounded as in Redis 7.2."""
    if metres != metres:
        return b"nan"
    if math.isinf(metres):
        return b"%f" % metres
    scaled = round(metres * 10_000)
    return b"%d.%04d" % divmod(scaled, 10_000)


def point_reply(call: Call, location: Point) -> Reply:
    return [_shown_degrees(call, location.longitude), _shown_degrees(call, location.latitude)]


def _shown_degrees(call: Call, degrees: float) -> Reply:
    """A coordinate with up to 17 decimals, because Redis prints a `long double` here."""
    digits = (b"%.17f" % degrees).rstrip(b"0").rstrip(b".")
    if digits == b"-0":
        digits = b"0"
    return Raw(b",%b\r\n" % digits) if call.protocol == 3 else digits


@manual("""
    GEOADD key [condition: NX | XX]@6.2.0 [CH(change)]@6.2.0 <data: longitude latitude member>...
    Adds members with coordinates to a geospatial index, and returns how many are new.
    since: 3.2.0, complexity: O(log(N)) for each place, in a set of N
    history: 6.2.0 Options CH, NX and XX.
    key (geo): GEOADD geo [{j%179} {j%83} m{j}]
    example: GEOADD geo 1 2 new{i}
    large: GEOADD new [1 2 m{j}]
""")
@command(
    "geoadd", arity=-5, flags=Flag.WRITE | Flag.DENYOOM | Flag.MANY_VALUES | Flag.AT_ONCE, key_access=("RW UPDATE",)
)
def geoadd(call: Call) -> Reply:
    argv = call.argv
    flags, at = leading_flags(argv, _OPTIONS)
    words = argv[at:]
    if not words or len(words) % 3 or (flags & NX and flags & XX):
        raise SYNTAX
    locations = [point(words[start], words[start + 1]) for start in call.view.counted(range(0, len(words), 3))]
    return add_members(
        call,
        argv[1],
        [float(geohash.encode(location)) for location in call.view.counted(locations)],
        words[2::3],
        flags,
    )


@manual("""
    GEODIST key member1 member2 [unit: M | KM | FT | MI]
    Returns the distance between two members of a geospatial index.
    since: 3.2.0, complexity: O(1)
    large: GEODIST geo m1 m2
""")
@command("geodist", arity=-4, flags=Flag.READONLY, key_access=("RO ACCESS",))
def geodist(call: Call) -> Reply:
    argv = call.argv
    if len(argv) > 5:
        raise SYNTAX
    metres = unit(argv[4]) if len(argv) == 5 else 1.0
    found = sorted_sets.read(call.db, argv[1])
    first, second = position_of(found, argv[2]), position_of(found, argv[3])
    if first is None or second is None:
        return None
    return format_distance(geohash.distance(first, second) / metres)


@manual("""
    GEOHASH key [member...]
    Returns members of a geospatial index as geohash strings.
    since: 3.2.0, complexity: O(N) for N members requested
    example: GEOHASH geo m1
    large: GEOHASH geo [m{j}]
""")
@command("geohash", arity=-2, flags=Flag.READONLY, key_access=("RO ACCESS",))
def geohash_(call: Call) -> Reply:
    found = sorted_sets.read(call.db, call.argv[1])
    locations = [position_of(found, member) for member in call.view.counted(call.argv[2:])]
    return [None if location is None else geohash.text(location) for location in call.view.counted(locations)]


@manual("""
    GEOPOS key [member...]
    Returns the longitude and latitude of members of a geospatial index.
    since: 3.2.0, complexity: O(N) for N members requested
    example: GEOPOS geo m1
    large: GEOPOS geo [m{j}]
""")
@command("geopos", arity=-2, flags=Flag.READONLY, key_access=("RO ACCESS",))
def geopos(call: Call) -> Reply:
    found = sorted_sets.read(call.db, call.argv[1])
    locations = [position_of(found, member) for member in call.view.counted(call.argv[2:])]
    return [
        NULL_ARRAY if location is None else point_reply(call, location) for location in call.view.counted(locations)
    ]


_VERTICES_PER_ELEMENT: Final = 16
"""Comparing a point with this many edges takes as long as reading one element of a collection (`will_read`)."""
_ELEMENTS_PER_PLACE: Final = 2
_ENTRIES_PER_STEP: Final = 64
"""With ANY or a destination, this many places are read at a time."""
_COMMON: Final = ("WITHDIST", "WITHHASH", "WITHCOORD", "ANY", "ASC", "DESC", "COUNT count")
_SHAPES: Final = (
    "FROMMEMBER member | FROMLONLAT longitude latitude | BYPOLYGON count",
    "BYRADIUS radius unit | BYBOX width height unit | BYPOLYGON count",
)
_RADIUS_RO_SYNTAX: Final = Syntax(*_COMMON)
_RADIUS_SYNTAX: Final = Syntax(*_COMMON, "STORE key", "STOREDIST key")
_SEARCH_SYNTAX: Final = Syntax(*_COMMON, *_SHAPES)
_SEARCHSTORE_SYNTAX: Final = Syntax(*_COMMON, *_SHAPES, "STOREDIST")
_BAD_COUNT: Final = RedisError(b"ERR COUNT must be > 0")
_TOO_FEW_VERTICES: Final = RedisError(b"ERR GEOSEARCH BYPOLYGON must have at least 3 vertices")
_ANY_NEEDS_COUNT: Final = RedisError(b"ERR the ANY argument requires COUNT argument")
_STORE_SHOWS_NOTHING: Final = b"ERR %b is not compatible with WITHDIST, WITHHASH and WITHCOORD options"


class _Search:
    """The parsed arguments of a search."""

    def __init__(self, found: SortedSet | None) -> None:
        self.found = found
        self.centre: Point | None = None
        """None also when the key of FROMMEMBER does not exist."""
        self.centre_given = False
        self.radius: float | None = None
        self.box: tuple[float, float] | None = None
        """Width and height, in the unit of the search."""
        self.vertices: list[Point] = []
        """The vertices of BYPOLYGON, which has neither a given centre nor a unit."""
        self.metres = 1.0
        """The length of the unit of the search, in metres."""
        self.shown: set[bytes] = set()
        self.order = b""
        self.count = 0
        self.any = False
        self.store_at: bytes | None = None
        self.store_distance = False


class _Hit:
    __slots__ = ("distance", "location", "member", "score")

    def __init__(self, member: bytes, score: float, location: Point, distance: float) -> None:
        self.member = member
        self.score = score
        self.location = location
        self.distance = distance
        """The distance from the centre, in the unit of the search."""


def _set_radius(search: _Search, radius_text: bytes, unit_text: bytes) -> None:
    radius = double(radius_text, RedisError(b"ERR need numeric radius"))
    if radius < 0:
        raise RedisError(b"ERR radius cannot be negative")
    search.metres = unit(unit_text)
    search.radius = radius


def _set_box(search: _Search, width_text: bytes, height_text: bytes, unit_text: bytes) -> None:
    width = double(width_text, RedisError(b"ERR need numeric width"))
    height = double(height_text, RedisError(b"ERR need numeric height"))
    if width < 0 or height < 0:
        raise RedisError(b"ERR height or width cannot be negative")
    search.metres = unit(unit_text)
    search.box = (width, height)


def _set_polygon(call: Call, search: _Search, options: Options) -> None:
    if options.at == len(call.argv):
        raise SYNTAX
    count = integer_between(options.value, -(1 << 31), (1 << 31) - 1, RedisError(b"ERR invalid number of vertices"))
    if count < 3:
        raise _TOO_FEW_VERTICES
    words = options.take(2 * count, _TOO_FEW_VERTICES)
    search.vertices = [point(words[start], words[start + 1]) for start in call.view.counted(range(0, len(words), 2))]


def _set_centre(search: _Search, member: bytes) -> None:
    if search.found is not None:
        search.centre = position_of(search.found, member)
        if search.centre is None:
            raise RedisError(b"ERR member %b does not exist" % c_string(member))


def _read_options(call: Call, search: _Search, syntax: Syntax, at: int) -> None:
    options = Options(syntax, call.argv, at)
    while option := options.next():
        if option in (b"WITHDIST", b"WITHHASH", b"WITHCOORD"):
            search.shown.add(option)
        elif option == b"ANY":
            search.any = True
        elif option in (b"ASC", b"DESC"):
            search.order = option
        elif option == b"COUNT":
            search.count = read_integer(options.value)
            if search.count <= 0:
                raise _BAD_COUNT
        elif option in (b"STORE", b"STOREDIST"):
            search.store_distance = option == b"STOREDIST"
            if syntax is _RADIUS_SYNTAX:
                search.store_at = options.value
        else:
            _read_shape(call, search, option, options)


def _read_shape(call: Call, search: _Search, option: bytes, options: Options) -> None:
    words = options.values()
    if option == b"BYPOLYGON":
        _set_polygon(call, search, options)
    elif option == b"BYRADIUS":
        _set_radius(search, words[0], words[1])
    elif option == b"BYBOX":
        _set_box(search, words[0], words[1], words[2])
    elif option == b"FROMMEMBER":
        _set_centre(search, words[0])
        search.centre_given = True
    else:
        search.centre, search.centre_given = point(words[0], words[1]), True


def _reply(call: Call, search: _Search, *, geosearch: bool) -> Reply:
    """Check that the options fit together, execute the search, and return or store the result."""
    if search.store_at is not None and search.shown:
        raise RedisError(_STORE_SHOWS_NOTHING % (b"GEOSEARCHSTORE" if geosearch else b"STORE option in GEORADIUS"))
    if geosearch and not search.centre_given and not search.vertices:
        raise RedisError(b"ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for %b" % call.argv[0])
    if geosearch and search.radius is None and search.box is None and not search.vertices:
        raise RedisError(b"ERR exactly one of BYRADIUS, BYBOX and BYPOLYGON can be specified for %b" % call.argv[0])
    if search.any and not search.count:
        raise _ANY_NEEDS_COUNT
    hits = [] if search.found is None else _hits(call, search, search.found)
    if search.store_at is not None:
        entries = [
            score_key(hit.distance if search.store_distance else hit.score) + hit.member
            for hit in call.view.counted(hits)
        ]
        entries = paced_sorted(call.view, entries)
        return store_result(call, search.store_at, entries, b"geosearchstore" if geosearch else b"georadiusstore")
    return [_shown(call, search, hit) for hit in call.view.counted(hits)]


def _area(call: Call, search: _Search) -> Area | Polygon:
    if search.vertices:
        return Polygon(search.vertices, call.view.counted)
    assert search.centre is not None
    if search.radius is not None:
        radius = search.radius * search.metres
        return Area(search.centre, 2 * radius, 2 * radius, radius)
    assert search.box is not None
    width, height = search.box
    return Area(search.centre, width * search.metres, height * search.metres, None)


def _hits(call: Call, search: _Search, found: SortedSet) -> list[_Hit]:
    area = _area(call, search)
    enough = search.count if search.any else 0
    hits: list[_Hit] = []
    compared = 0
    stored = None if search.store_at is None else ResultSize(call.view, RecordType.ZSET)
    for cell in area.cells():
        if enough and len(hits) >= enough:
            break
        low, high = cell.scores()
        start, stop = found.below(score_key(float(low))), found.below(score_key(float(high)))
        while start < stop and not (enough and len(hits) >= enough):
            end = min(stop, start + _ENTRIES_PER_STEP) if enough or stored else stop
            compared += end - start
            call.view.will_read(compared * (_ELEMENTS_PER_PLACE + len(search.vertices) // _VERTICES_PER_ELEMENT))
            for entry in call.view.counted(found.slice(start, end)):
                score = score_of(entry)
                location = geohash.decode(score)
                distance = area.contains(location)
                if distance is None:
                    continue
                hits.append(_Hit(member_of(entry), score, location, distance / search.metres))
                if stored is not None and (not search.count or len(hits) <= search.count):
                    # Nearer places with shorter names may still replace this one.
                    stored.add(0 if search.count and not search.any else len(hits[-1].member))
                if len(hits) == enough:
                    break
            start = end
    if search.order or (search.count and not search.any):
        hits = paced_sorted(call.view, hits, attrgetter("distance"), search.order == b"DESC")
    return hits[: search.count] if search.count else hits


def _shown(call: Call, search: _Search, hit: _Hit) -> Reply:
    if not search.shown:
        return hit.member
    parts: list[Reply] = [hit.member]
    if b"WITHDIST" in search.shown:
        parts.append(format_distance(hit.distance))
    if b"WITHHASH" in search.shown:
        parts.append(int(hit.score))
    if b"WITHCOORD" in search.shown:
        parts.append(point_reply(call, hit.location))
    return parts


@manual("""
    GEOSEARCH key [from: FROMMEMBER member | FROMLONLAT <fromlonlat: longitude latitude>]
        <by: <circle: BYRADIUS radius <unit: M | KM | FT | MI>> | <box: BYBOX width height <unit: M | KM | FT | MI>>
        | <polygon: BYPOLYGON num-vertices:integer <vertices: longitude latitude>...>@9.0.0> [order: ASC | DESC]
        [count-block: COUNT count [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH]
    Returns the members of a geospatial index within a circle, a box or a polygon.
    since: 6.2.0, complexity: O(N+log(M)) for N members in the cells that cover the area, in a set of M
    history: 7.0.0 Units in upper or lower case.
    history: 9.0.0 Option BYPOLYGON.
    example: GEOSEARCH geo FROMMEMBER m1 BYRADIUS 10 km ASC WITHDIST
    example: GEOSEARCH geo FROMLONLAT 1 1 BYBOX 10 10 km
    example: GEOSEARCH geo FROMMEMBER m1 BYRADIUS 20000 km COUNT 10 ANY
    large: GEOSEARCH geo FROMMEMBER m1 BYRADIUS 20000 km ASC WITHDIST
    large: GEOSEARCH geo BYPOLYGON 1500 [0 0 30 0 0 30]*500
""")
@command("geosearch", arity=-7, flags=Flag.READONLY, key_access=("RO ACCESS",))
def geosearch(call: Call) -> Reply:
    search = _Search(sorted_sets.read(call.db, call.argv[1]))
    _read_options(call, search, _SEARCH_SYNTAX, 2)
    return _reply(call, search, geosearch=True)


@manual("""
    GEOSEARCHSTORE destination source#1 [from: FROMMEMBER member | FROMLONLAT <fromlonlat: longitude latitude>]
        <by: <circle: BYRADIUS radius <unit: M | KM | FT | MI>> | <box: BYBOX width height <unit: M | KM | FT | MI>>
        | <polygon: BYPOLYGON num-vertices:integer <vertices: longitude latitude>...>@9.0.0> [order: ASC | DESC]
        [count-block: COUNT count [ANY]] [STOREDIST]
    Stores the members of a geospatial index within a circle, a box or a polygon at another key, and returns their
        number.
    since: 6.2.0, complexity: O(N+log(M)) for N members in the cells that cover the area, in a set of M
    history: 7.0.0 Units in upper or lower case.
    history: 9.0.0 Option BYPOLYGON.
    example: GEOSEARCHSTORE new geo FROMMEMBER m1 BYRADIUS 10 km
    large: GEOSEARCHSTORE new geo FROMMEMBER m1 BYRADIUS 20000 km
    many: GEOADD g 1 1 m => GEOSEARCHSTORE new g BYPOLYGON {n} [1.{j} 2.{j}]
""")
@command(
    "geosearchstore",
    arity=-8,
    flags=Flag.WRITE | Flag.DENYOOM,
    keys=KeySpan(1, 2, 1),
    key_access=("OW UPDATE", "RO ACCESS"),
)
def geosearchstore(call: Call) -> Reply:
    search = _Search(sorted_sets.read(call.db, call.argv[2]))
    search.store_at = call.argv[1]
    _read_options(call, search, _SEARCHSTORE_SYNTAX, 3)
    return _reply(call, search, geosearch=True)


def _georadius(call: Call, syntax: Syntax) -> Reply:
    argv = call.argv
    search = _Search(sorted_sets.read(call.db, argv[1]))
    search.centre = point(argv[2], argv[3])
    _set_radius(search, argv[4], argv[5])
    _read_options(call, search, syntax, 6)
    return _reply(call, search, geosearch=False)


def _georadius_by_member(call: Call, syntax: Syntax) -> Reply:
    argv = call.argv
    search = _Search(sorted_sets.read(call.db, argv[1]))
    if search.found is not None:
        # Redis does not check the radius when the key does not exist.
        _set_centre(search, argv[2])
        _set_radius(search, argv[3], argv[4])
    _read_options(call, search, syntax, 5)
    return _reply(call, search, geosearch=False)


def _find_keys(start: int, argv: list[bytes]) -> list[bytes]:
    """The key of the sorted set, and the destination from the last STORE or STOREDIST."""
    found = argv[1:2]
    for at in range(len(argv) - 2, start - 1, -1):
        if argv[at].upper() in (b"STORE", b"STOREDIST"):
            return [*found, argv[at + 1]]
    return found


def _with_store(name: str, words: int) -> Callable[[Handler], Handler]:
    """Declare a command with the options STORE and STOREDIST after its first `words`."""
    return command(
        name,
        arity=-words,
        flags=Flag.WRITE | Flag.DENYOOM,
        keys=ONE_KEY,
        find_keys=lambda argv: _find_keys(words, list(argv)),
        key_specs=(
            KeySpec("RO ACCESS", index=1),
            KeySpec("OW UPDATE", keyword="STORE", start_from=words),
            KeySpec("OW UPDATE", keyword="STOREDIST", start_from=words),
        ),
    )


@manual("""
    GEORADIUS key longitude latitude radius <unit: M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH]
        [count-block: COUNT count [ANY]@6.2.0] [order: ASC | DESC]
        [store: STORE key(storekey)#1 | STOREDIST key(storedistkey)#2]
    Returns the members of a geospatial index within a distance from a point, or stores them at another key.
    since: 3.2.0, complexity: O(N+log(M)) for N members in the cells that cover the area, in a set of M
    history: 6.2.0 Option ANY for COUNT.
    history: 7.0.0 Units in upper or lower case.
    example: GEORADIUS geo 1 1 10 km
    large: GEORADIUS geo 1 1 20000 km STORE new
""")
@_with_store("georadius", words=6)
def georadius(call: Call) -> Reply:
    return _georadius(call, _RADIUS_SYNTAX)


@manual("""
    GEORADIUS_RO key longitude latitude radius <unit: M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH]
        [count-block: COUNT count [ANY]@6.2.0] [order: ASC | DESC]
    Returns the members of a geospatial index within a distance from a point.
    since: 3.2.10, complexity: O(N+log(M)) for N members in the cells that cover the area, in a set of M
    history: 6.2.0 Option ANY for COUNT.
    example: GEORADIUS_RO geo 1 1 10 km
    large: GEORADIUS_RO geo 1 1 20000 km WITHDIST ASC
""")
@command("georadius_ro", arity=-6, flags=Flag.READONLY, key_access=("RO ACCESS",))
def georadius_ro(call: Call) -> Reply:
    return _georadius(call, _RADIUS_RO_SYNTAX)


@manual("""
    GEORADIUSBYMEMBER key member radius <unit: M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH]
        [count-block: COUNT count [ANY]] [order: ASC | DESC]
        [store: STORE key(storekey)#1 | STOREDIST key(storedistkey)#2]
    Returns the members of a geospatial index within a distance from a member, or stores them at another key.
    since: 3.2.0, complexity: O(N+log(M)) for N members in the cells that cover the area, in a set of M
    history: 7.0.0 Units in upper or lower case.
    example: GEORADIUSBYMEMBER geo m1 10 km
    large: GEORADIUSBYMEMBER geo m1 20000 km STORE new
""")
@_with_store("georadiusbymember", words=5)
def georadiusbymember(call: Call) -> Reply:
    return _georadius_by_member(call, _RADIUS_SYNTAX)


@manual("""
    GEORADIUSBYMEMBER_RO key member radius <unit: M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH]
        [count-block: COUNT count [ANY]] [order: ASC | DESC]
    Returns the members of a geospatial index within a distance from a member.
    since: 3.2.10, complexity: O(N+log(M)) for N members in the cells that cover the area, in a set of M
    example: GEORADIUSBYMEMBER_RO geo m1 10 km
    large: GEORADIUSBYMEMBER_RO geo m1 20000 km
""")
@command("georadiusbymember_ro", arity=-5, flags=Flag.READONLY, key_access=("RO ACCESS",))
def georadiusbymember_ro(call: Call) -> Reply:
    return _georadius_by_member(call, _RADIUS_RO_SYNTAX)
