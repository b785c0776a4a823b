"""Reads the arguments of FT.AGGREGATE that follow the query."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final

from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.search.aggregation.cursors import Paging
from elastickv.redis_api.search.aggregation.reducers import Reduction, read_reduction
from elastickv.redis_api.search.expressions.values import Work, property_name
from elastickv.redis_api.search.query.options import QueryOptions
from elastickv.redis_api.search.schema.arguments import Arguments, not_supported, shown

MAX_STEPS: Final = 128
MAX_LOADED: Final = 1024
"""The properties of all LOAD steps together."""
MAX_PROPERTIES: Final = 32
"""The properties of one GROUPBY or SORTBY."""
MAX_REDUCERS: Final = 256
_ALL_ROWS: Final = 1 << 61
_DIRECTIONS: Final = (b"ASC", b"DESC")


@dataclass(slots=True)
class Load:
    sources: dict[bytes, bytes] = field(default_factory=dict)
    """Fields and JSON paths, by the names that they get in the row."""
    everything: bool = False
    implied: frozenset[bytes] = frozenset()
    """The names that a step uses without a LOAD. As in Redis, SORTABLE texts are then in lower case."""


@dataclass(slots=True)
class Apply:
    expression: bytes
    name: bytes


@dataclass(slots=True)
class Filter:
    expression: bytes


@dataclass(slots=True)
class Group:
    names: list[bytes]
    reductions: list[Reduction]


@dataclass(slots=True)
class Sort:
    keys: list[tuple[bytes, bool]]
    """The name of each property, and whether its order is descending."""
    most: int | None


@dataclass(slots=True)
class Limit:
    offset: int
    count: int


Step = Load | Apply | Filter | Group | Sort | Limit


@dataclass(slots=True)
class Request:
    options: QueryOptions = field(default_factory=QueryOptions)
    steps: list[Step] = field(default_factory=list)
    adds_scores: bool = False
    paging: Paging | None = None
    """Set by WITHCURSOR."""


def read_request(
    arguments: Arguments, work: Work, options: QueryOptions | None = None, is_hybrid: bool = False
) -> Request:
    """Parse the steps and options. `options` has the defaults, and is updated in place."""
    request = Request(options or QueryOptions())
    without_effect = (b"NOSORT",) if is_hybrid else (b"WITHCOUNT", b"WITHOUTCOUNT")
    while arguments:
        start, option = arguments.at, arguments.keyword()
        if option in _STEPS:
            if len(request.steps) == MAX_STEPS:
                raise RedisError(b"ERR an aggregation may have at most %d steps" % MAX_STEPS)
            request.steps.append(_STEPS[option](arguments))
        elif is_hybrid and option in (b"ADDSCORES", b"WITHCURSOR"):
            raise not_supported(option + b" in FT.HYBRID")
        elif option == b"ADDSCORES":
            request.adds_scores = True
        elif option == b"WITHCURSOR":
            request.paging = Paging().changed_by(arguments, work)
        elif option == b"WITHSCHEMA":
            raise not_supported(option)
        elif option not in without_effect and not request.options.read(option, arguments):
            raise arguments.unknown(b"in FT.HYBRID" if is_hybrid else b"in FT.AGGREGATE")
        work(2 * (arguments.at - start))
    if sum([len(step.sources) for step in request.steps if isinstance(step, Load)]) > MAX_LOADED:
        raise RedisError(b"ERR an aggregation may LOAD at most %d properties" % MAX_LOADED)
    return request


def _load(arguments: Arguments) -> Step:
    if arguments.accept(b"*"):
        return Load(everything=True)
    load, words = Load(), Arguments(arguments.counted(b"LOAD", 3 * MAX_LOADED))
    while words:
        source = property_name(words.value(b"LOAD"))
        load.sources[property_name(words.value(b"AS")) if words.accept(b"AS") else source] = source
    return load


def _apply(arguments: Arguments) -> Step:
    expression = arguments.value(b"APPLY")
    return Apply(expression, property_name(arguments.value(b"AS")) if arguments.accept(b"AS") else expression)


def _filter(arguments: Arguments) -> Step:
    return Filter(arguments.value(b"FILTER"))


def _group(arguments: Arguments) -> Step:
    group = Group([property_name(word) for word in arguments.counted(b"GROUPBY", MAX_PROPERTIES)], [])
    while arguments.accept(b"REDUCE"):
        if len(group.reductions) == MAX_REDUCERS:
            raise RedisError(b"ERR a GROUPBY may have at most %d reducers" % MAX_REDUCERS)
        group.reductions.append(read_reduction(arguments))
    names = set()
    for name in (*group.names, *[reduction.name for reduction in group.reductions]):
        if name in names:
            raise RedisError(b"ERR Property %b specified more than once in GROUPBY" % shown(name))
        names.add(name)
    return group


def _sort(arguments: Arguments) -> Step:
    keys: list[tuple[bytes, bool]] = []
    words = Arguments(arguments.counted(b"SORTBY"))
    while words:
        if words.peek() in _DIRECTIONS or len(keys) == MAX_PROPERTIES:
            raise RedisError(b"ERR SORTBY needs up to %d properties, each before its ASC or DESC" % MAX_PROPERTIES)
        keys.append((property_name(words.value(b"SORTBY")), not words.accept(b"ASC") and words.accept(b"DESC")))
    most = arguments.integer(b"MAX") if arguments.accept(b"MAX") else 0
    return Sort(keys, min(most, _ALL_ROWS) or None)


def _limit(arguments: Arguments) -> Step:
    return Limit(min(arguments.integer(b"LIMIT"), _ALL_ROWS), min(arguments.integer(b"LIMIT"), _ALL_ROWS))


_STEPS: Final = {
    b"LOAD": _load,
    b"APPLY": _apply,
    b"FILTER": _filter,
    b"GROUPBY": _group,
    b"SORTBY": _sort,
    b"LIMIT": _limit,
}
