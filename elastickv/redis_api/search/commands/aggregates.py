"""FT.AGGREGATE."""

from __future__ import annotations

from functools import partial

from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.search.aggregation import replies
from elastickv.redis_api.search.aggregation.cursors import Cursor, Paging, size_of
from elastickv.redis_api.search.aggregation.pipeline import Pipeline
from elastickv.redis_api.search.aggregation.syntax import Request, read_request
from elastickv.redis_api.search.commands.access import (
    RunQuery,
    default_options,
    find_index,
    run_query,
    search_command,
    wants_maps,
)
from elastickv.redis_api.search.expressions.effort import ResourceMeter
from elastickv.redis_api.search.rows.catalog import Index
from elastickv.redis_api.search.schema.arguments import Arguments
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import Reply


@manual("""
    FT.AGGREGATE index:string query [VERBATIM] [ADDSCORES] [SCORER scorer] [TIMEOUT milliseconds]
        [step: <load: LOAD count identifier...> | <apply: APPLY expression AS name> | FILTER filter |
        <groupby: GROUPBY count property... [reduce: REDUCE function count [argument...] [AS name]]...> |
        <sortby: SORTBY count property... [MAX max:integer]> | <limit: LIMIT offset count>]...
        [cursor: WITHCURSOR [COUNT count] [MAXIDLE milliseconds]]
        [params: PARAMS count <parameter: name value>...] [DIALECT dialect:integer]
    Groups, sorts and transforms the documents of a search index that match a query.
    since: 8.0.0, complexity: O(N) for N matching documents, and O(N log N) with SORTBY
    example (linear): FT.AGGREGATE index m{i} APPLY @number*2 AS twice
    large: FT.AGGREGATE index * GROUPBY 1 @text REDUCE SUM 1 @number AS sum SORTBY 1 @sum LIMIT 0 {n}
    large: FT.AGGREGATE index * GROUPBY 0 REDUCE TOLIST 1 @text REDUCE QUANTILE 2 @number 0.5
    large: FT.AGGREGATE index * LOAD * WITHCURSOR COUNT 100 MAXIDLE 1000
    many: FT.CREATE many SCHEMA tag TAG => FT.AGGREGATE many * INKEYS {n} [k{j}]
""")
@search_command("ft.aggregate", arity=-3)
def ft_aggregate(call: Call) -> Reply:
    index = find_index(call, call.argv[1])
    request = read_request(Arguments(call.argv, 3), call.view.count, default_options(call))
    return aggregate(call, index, call.argv[2], request, run_query)


def aggregate(call: Call, index: Index, query: bytes, request: Request, run: RunQuery) -> Reply:
    searcher = run(call, index, query, request.options)
    effort = ResourceMeter(searcher.context.work, partial(will_hold, call))
    pipeline = Pipeline(request, searcher, effort, call.databases.rng)
    if request.paging is not None:
        return _first_page(call, index, request.paging, pipeline, effort)
    as_maps = wants_maps(call)
    results: list[object] = [] if as_maps else [0]
    reply_bytes = 0
    for row in pipeline.rows():
        flat, size = replies.flattened(row, effort)
        results.append(replies.as_result(flat, effort) if as_maps else flat)
        reply_bytes += size
        call.will_reply(reply_bytes)
    if as_maps:
        return replies.as_map(pipeline.total.count, results)
    results[0] = pipeline.total.count
    return results


def will_hold(call: Call, size: int) -> None:
    """Announce the memory that the request's job needs. A request without a job is too short to hold much."""
    job = call.state.jobs.current
    if job is not None:
        job.will_hold(size)


def _first_page(call: Call, index: Index, paging: Paging, pipeline: Pipeline, effort: ResourceMeter) -> Reply:
    names = (index.listing.name, *index.listing.aliases)
    cursor = Cursor(call.session.user.name, call.db.number, names, index.definition.prefixes, paging)
    for row in pipeline.rows():
        encoded = replies.encoded_row(row, effort)
        effort.hold(size_of(encoded))
        cursor.append(encoded)
    cursor.total = pipeline.total.count
    page = cursor.take_page()
    # No work is counted from here on, so the request cannot start again and leave this cursor behind.
    if cursor.is_open:
        call.state.cursors.keep(cursor)
    return replies.page_reply(cursor, page, call.protocol, wants_maps(call))
