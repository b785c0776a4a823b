"""FT.EXPLAIN, FT.EXPLAINCLI and FT.PROFILE. The replies have the shapes of Redis 7.4."""

from __future__ import annotations

from typing import TYPE_CHECKING

from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.search.aggregation.syntax import read_request
from elastickv.redis_api.search.commands.access import (
    begin_search,
    default_options,
    find_index,
    parse,
    read_command,
    search_command,
)
from elastickv.redis_api.search.commands.aggregates import aggregate
from elastickv.redis_api.search.commands.queries import query_options, search
from elastickv.redis_api.search.query.options import QueryOptions
from elastickv.redis_api.search.rows.catalog import Index
from elastickv.redis_api.search.schema.arguments import Arguments, not_supported
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import Reply

if TYPE_CHECKING:
    from elastickv.redis_api.search.execution.profiling import ProfilingSearcher, Report


@manual("""
    FT.EXPLAIN index:string query [DIALECT dialect:integer]
    Returns how a query is understood. It takes all options of FT.SEARCH.
    since: 8.0.0, complexity: O(N) for N terms
    example: FT.EXPLAIN index m1|m2
    large: none

    FT.EXPLAINCLI index:string query [DIALECT dialect:integer]
    Returns the lines of FT.EXPLAIN as an array.
    since: 8.0.0, complexity: O(N) for N terms
    example: FT.EXPLAINCLI index m1|m2
    large: none
""")
@read_command("ft.explain", arity=-3)
@read_command("ft.explaincli", arity=-3)
def ft_explain(call: Call) -> Reply:
    from elastickv.redis_api.search.query.plan import Plan

    index = find_index(call, call.argv[1])
    options = query_options(call, index, Arguments(call.argv, 3))
    lines, size = [], 0
    for line in Plan(index.definition, options.language).lines(parse(call, index, call.argv[2], options)):
        lines.append(line)
        call.view.count(2 + len(line) // 16)
        call.will_reply(size := size + len(line))
    lines.append(b"")
    return lines if call.argv[0].lower() == b"ft.explaincli" else b"\n".join(lines)


class _Profile:
    _searcher: ProfilingSearcher
    _parsing_ns: int

    def __init__(self, call: Call) -> None:
        self._stopwatch_ns = call.state.stopwatch_ns
        self._began_ns = self._stopwatch_ns()

    def run_query(self, call: Call, index: Index, text: bytes, options: QueryOptions) -> ProfilingSearcher:
        query = parse(call, index, text, options)
        self._parsing_ns = self._stopwatch_ns() - self._began_ns
        context, manifest = begin_search(call, index, options)
        from elastickv.redis_api.search.execution.profiling import ProfilingSearcher

        self._searcher = ProfilingSearcher(context, manifest, query)
        return self._searcher

    def report(self, last_phase: bytes, is_limited: bool) -> Report:
        """`last_phase` is the name for the time that the searcher has not measured."""
        searcher, total_ns = self._searcher, self._stopwatch_ns() - self._began_ns
        measured_ns = sum(measure.nanoseconds for measure in (searcher.opening, *searcher.phases.values()))
        searcher.phases[last_phase].nanoseconds = total_ns - self._parsing_ns - measured_ns
        searcher.phases[last_phase].documents = searcher.hits
        return {
            b"Total profile time": total_ns / 1e6,
            b"Parsing time": self._parsing_ns / 1e6,
            b"Pipeline creation time": searcher.opening.nanoseconds / 1e6,
            b"Warning": b"None",
            b"Iterators profile": [searcher.report(is_limited)],
            b"Result processors profile": [
                {b"Type": name, **measure.report()} for name, measure in searcher.phases.items()
            ],
            b"Segments": len(searcher.context.segments),
        }


@manual("""
    FT.PROFILE index:string <type: SEARCH | AGGREGATE> [LIMITED] QUERY query
    Executes FT.SEARCH or FT.AGGREGATE with the options after the query, and also returns where the time went.
    since: 8.0.0, complexity: O(N) as for the command itself
    example (linear, varies): FT.PROFILE index SEARCH QUERY m{i}
    large (varies): FT.PROFILE index AGGREGATE QUERY m* LOAD 1 @text
""")
@search_command("ft.profile", arity=-5)
def ft_profile(call: Call) -> Reply:
    profile, index, arguments = _Profile(call), find_index(call, call.argv[1]), Arguments(call.argv, 2)
    is_search = arguments.choice(b"the command of FT.PROFILE", (b"SEARCH", b"AGGREGATE")) == b"SEARCH"
    is_limited = arguments.accept(b"LIMITED")
    arguments.choice(b"the word before the query", (b"QUERY",))
    query = arguments.value(b"QUERY")
    if is_search:
        reply = search(call, index, query, arguments, profile.run_query)
    else:
        request = read_request(arguments, call.view.count, default_options(call))
        if request.paging is not None:
            raise not_supported(b"WITHCURSOR in FT.PROFILE")
        reply = aggregate(call, index, query, request, profile.run_query)
    report = profile.report(b"Reply" if is_search else b"Steps", is_limited)
    if isinstance(reply, dict):
        return reply | {b"profile": report}
    return [reply, [_flattened({name: value}) for name, value in report.items()]]


def _flattened(report: Report) -> list[object]:
    """In RESP2, the elements of a list follow its name directly."""
    flat: list[object] = []
    for name, value in report.items():
        flat += [name, *map(_flattened, value)] if isinstance(value, list) else [name, value]
    return flat
