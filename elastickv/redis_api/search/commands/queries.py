"""FT.SEARCH."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

from elastickv.redis_api.codecs.arguments import string_to_float
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.search.commands.access import (
    RunQuery,
    default_options,
    find_index,
    run_query,
    search_command,
    wants_maps,
)
from elastickv.redis_api.search.query.excerpts import Excerpts
from elastickv.redis_api.search.query.options import MAX_RESULTS, QueryOptions
from elastickv.redis_api.search.rows.catalog import Index
from elastickv.redis_api.search.rows.properties import KEY, read_property
from elastickv.redis_api.search.schema.arguments import Arguments
from elastickv.redis_api.search.schema.definition import NUMERIC
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import Reply

if TYPE_CHECKING:
    from elastickv.redis_api.search.execution.searcher import Hit, Searcher

_MAX_RETURNED_WORDS: Final = 4096
_HIT_BYTES: Final = 256
"""The memory of a result besides its values."""
_FLAGS: Final = (b"NOCONTENT", b"WITHSCORES", b"WITHSORTKEYS", b"WITHCOUNT", b"WITHOUTCOUNT")
_FILTER_WORDS: Final = {b"FILTER": 3, b"GEOFILTER": 5}


@dataclass(slots=True)
class _Request:
    options: QueryOptions = field(default_factory=QueryOptions)
    flags: set[bytes] = field(default_factory=set)
    offset: int = 0
    count: int = 10
    sort_by: bytes | None = None
    descending: bool = False
    returned: dict[bytes, bytes] | None = None
    """The fields and paths of RETURN, by their names in the reply."""
    excerpts: Excerpts | None = None


def _parse(call: Call, index: Index, arguments: Arguments) -> _Request:
    request = _Request(default_options(call))
    while arguments:
        option = arguments.keyword()
        if option in _FLAGS:
            request.flags.add(option)
        elif option == b"LIMIT":
            request.offset, request.count = arguments.integer(option), arguments.integer(option)
            if request.offset + request.count > MAX_RESULTS:
                raise RedisError(b"ERR LIMIT exceeds maximum of %d; use FT.AGGREGATE with a cursor" % MAX_RESULTS)
        elif option == b"RETURN":
            request.returned = _returned(Arguments(arguments.counted(option, _MAX_RETURNED_WORDS)))
        elif option == b"SORTBY":
            request.sort_by = arguments.value(option).removeprefix(b"@")
            request.descending = not arguments.accept(b"ASC") and arguments.accept(b"DESC")
        elif option in _FILTER_WORDS:
            request.options.ranges.append([arguments.value(option) for _ in range(_FILTER_WORDS[option])])
        elif option in (b"HIGHLIGHT", b"SUMMARIZE"):
            request.excerpts = request.excerpts or Excerpts(index.definition)
            request.excerpts.read(option, arguments)
            call.view.count(len(index.definition.fields))
        elif not request.options.read(option, arguments):
            raise arguments.unknown(b"in FT.SEARCH")
    if request.returned == {}:
        request.flags.add(b"NOCONTENT")
    return request


def query_options(call: Call, index: Index, arguments: Arguments) -> QueryOptions:
    """Check all arguments of FT.SEARCH after the query, and return those that say which documents match."""
    return _parse(call, index, arguments).options


def _returned(arguments: Arguments) -> dict[bytes, bytes]:
    names = {}
    while arguments:
        source = arguments.value(b"RETURN")
        names[arguments.value(b"AS") if arguments.accept(b"AS") else source] = source
    return names


@manual("""
    FT.SEARCH index:string query [NOCONTENT] [VERBATIM] [NOSTOPWORDS] [WITHSCORES] [WITHSORTKEYS]
        [filter: FILTER field min:double max:double]...
        [geofilter: GEOFILTER field longitude latitude radius <unit: M | KM | MI | FT>]...
        [inkeys: INKEYS count name...] [infields: INFIELDS count field...] [return: RETURN count identifier...]
        [summarize: SUMMARIZE [fields: FIELDS count field...] [FRAGS fragments:integer] [LEN words:integer]
        [SEPARATOR separator]] [highlight: HIGHLIGHT [fields: FIELDS count field...] [tags: TAGS open close]]
        [EXPANDER <expander: SBSTEM | SYNONYM | PHONETIC>]
        [SLOP slop:integer] [TIMEOUT milliseconds] [INORDER] [LANGUAGE language] [SCORER scorer]
        [sortby: SORTBY field [order: ASC | DESC]] [limit: LIMIT offset count]
        [params: PARAMS count <parameter: name value>...] [DIALECT dialect:integer]
    Returns the documents of a search index that match a query.
    since: 8.0.0, complexity: O(N) for N documents that have the query's words and tags, or else for all documents
    example (linear): FT.SEARCH index @tag:{{t1}}
    example (linear): FT.SEARCH index m{i} WITHSCORES SORTBY number LIMIT 0 5 DIALECT 2
    large: FT.SEARCH index * LIMIT 0 {n}
    large: FT.SEARCH index m* SORTBY text DESC
    large: FT.SEARCH index * INKEYS {n} [indexed:{j}]
""")
@search_command("ft.search", arity=-3)
def ft_search(call: Call) -> Reply:
    return search(call, find_index(call, call.argv[1]), call.argv[2], Arguments(call.argv, 3), run_query)


def search(call: Call, index: Index, query: bytes, arguments: Arguments, run: RunQuery) -> Reply:
    request = _parse(call, index, arguments)
    searcher = run(call, index, query, request.options)
    values_of = _values if request.excerpts is None else _with_excerpts(call, searcher, request.excerpts, request)
    with_scores, as_maps = b"WITHSCORES" in request.flags, wants_maps(call)
    results: list[object] = [] if as_maps else [searcher.total]
    size = 0
    for hit in searcher.page(request.offset, request.count, request.sort_by, request.descending, with_scores):
        result: dict[bytes, object] = {b"id": hit.key}
        if with_scores:
            result[b"score"] = hit.score if as_maps else repr(hit.score).removesuffix(".0").encode()
        if b"WITHSORTKEYS" in request.flags:
            result[b"sortkey"] = _sort_key(searcher, hit, request)
        if b"NOCONTENT" not in request.flags:
            values = values_of(searcher, hit, request)
            result[b"extra_attributes"] = values if as_maps else [item for pair in values.items() for item in pair]
            size += sum(map(len, values)) + sum(map(len, values.values()))
        size += _HIT_BYTES + len(hit.key)
        call.will_reply(size)
        results += [result | {b"values": []}] if as_maps else result.values()
    if not as_maps:
        return results
    return {
        b"attributes": [],
        b"format": b"STRING",
        b"results": results,
        b"total_results": searcher.total,
        b"warning": [],
    }


def _with_excerpts(
    call: Call, searcher: Searcher, excerpts: Excerpts, request: _Request
) -> Callable[[Searcher, Hit, _Request], dict[bytes, bytes]]:
    """Return a function like `_values` that also applies HIGHLIGHT and SUMMARIZE."""
    from elastickv.redis_api.search.execution.highlighting import Highlighter

    if searcher.context.definition.on_json and request.returned is None and b"NOCONTENT" not in request.flags:
        raise RedisError(b"ERR HIGHLIGHT and SUMMARIZE on JSON need RETURN with the names of the fields")
    highlighter = Highlighter(searcher, excerpts, call.will_reply)

    def values_of(searcher: Searcher, hit: Hit, request: _Request) -> dict[bytes, bytes]:
        content, sources = searcher.content(hit), request.returned or {}
        highlighter.begin(hit)
        values = call.view.counted(_values(searcher, hit, request).items())
        return {
            name: value if (source := sources.get(name, name)) == KEY else highlighter.apply(content, source, value)
            for name, value in values
        }

    return values_of


def _values(searcher: Searcher, hit: Hit, request: _Request) -> dict[bytes, bytes]:
    distances = {name: b"%.12g" % distance for name, distance in searcher.distances(hit).items()}
    if request.returned is None:
        content, sort_by = searcher.content(hit), request.sort_by
        if sort_by is not None and sort_by not in distances and (value := content.value(sort_by)) is not None:
            distances[sort_by] = value
        if request.options.returns_all_values and content.definition.on_json:
            return distances | {b"$": b"[%b]" % content.everything()[b"$"]}
        return distances | content.everything() | distances
    searcher.context.work(len(request.returned))
    values, opened = {}, None
    for name, source in request.returned.items():
        if source.removeprefix(b"@") in searcher.query.distances:
            value = distances.get(source.removeprefix(b"@"))
        else:
            opened = opened or searcher.content(hit)
            is_array = request.options.returns_all_values and source != KEY
            value = opened.all_values(source) if is_array else read_property(opened, hit.key, source)
        if value is not None:
            values[name] = value
    return values


def _sort_key(searcher: Searcher, hit: Hit, request: _Request) -> bytes | None:
    """`#` and a number, or `$` and a text. Redis takes a number for a text when it returns the whole hash."""
    sort_by = request.sort_by
    if sort_by is None:
        return None
    if sort_by in searcher.query.distances:
        distance = searcher.distances(hit).get(sort_by)
        return None if distance is None else b"#%.17g" % distance
    field, value = searcher.context.definition.by_name[sort_by], searcher.content(hit).value(sort_by)
    is_whole_hash = field.path is None and request.returned is None and b"NOCONTENT" not in request.flags
    is_number = field.type == NUMERIC and (b"SORTABLE" in field.flags or not is_whole_hash)
    number = string_to_float(value) if is_number and value is not None else None
    return b"#%.17g" % number if number is not None else None if value is None else b"$" + value
