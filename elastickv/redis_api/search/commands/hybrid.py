"""FT.HYBRID."""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from typing import Final

from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.search.aggregation.pipeline import Pipeline
from elastickv.redis_api.search.aggregation.replies import flattened
from elastickv.redis_api.search.aggregation.syntax import Group, Limit, Load, read_request
from elastickv.redis_api.search.commands.access import (
    begin_search,
    default_options,
    find_index,
    parse,
    search_command,
)
from elastickv.redis_api.search.commands.aggregates import will_hold
from elastickv.redis_api.search.expressions.effort import ResourceMeter
from elastickv.redis_api.search.query.hybrid import Hybrid, read_hybrid
from elastickv.redis_api.search.query.nodes import Query, VectorQuery, nodes_in
from elastickv.redis_api.search.query.options import SCORE, QueryOptions
from elastickv.redis_api.search.rows.catalog import Index
from elastickv.redis_api.search.rows.properties import KEY
from elastickv.redis_api.search.schema.arguments import Arguments, shown
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import Reply

_DEFAULT_LIMIT: Final = 10


@manual("""
    FT.HYBRID index:string <search: SEARCH query [SCORER scorer] [YIELD_SCORE_AS name]>
        <vsim: VSIM field vector [method: <knn: KNN count K k:integer [EF_RUNTIME candidates:integer]> |
        <range: RANGE count RADIUS radius>] [FILTER filter] [YIELD_SCORE_AS name]>
        [combine: COMBINE <method: <rrf: RRF count [CONSTANT constant:double]> |
        <linear: LINEAR count [ALPHA alpha:double] [BETA beta:double]>> [WINDOW window:integer] [YIELD_SCORE_AS name]]
        [step: <load: LOAD count identifier...> | <apply: APPLY expression AS name> | FILTER filter |
        <groupby: GROUPBY count property... [reduce: REDUCE function count [argument...] [AS name]]...> |
        <sortby: SORTBY count property...> | <limit: LIMIT offset count>]...
        [params: PARAMS count <parameter: name value>...] [TIMEOUT milliseconds]
    Ranks the results of a text search and a vector search together.
    since: 8.4.0, complexity: O(N) for N documents that match the query or the filter of the vectors
    key (vector-index): FT.CREATE vector-index PREFIX 1 embedded: SCHEMA text TEXT
        v VECTOR FLAT 6 TYPE UINT8 DIM 6 DISTANCE_METRIC L2 ; [HSET embedded:{j} text m{j} v {100000+j%900000}]
    example (linear, varies): FT.HYBRID vector-index SEARCH m{i} VSIM @v $v PARAMS 2 v 100001
    large (varies): FT.HYBRID vector-index SEARCH m* VSIM @v $v RANGE 2 RADIUS 1000 PARAMS 2 v 100001
    many (varies): FT.CREATE many SCHEMA v VECTOR FLAT 6 TYPE UINT8 DIM 1 DISTANCE_METRIC L2 =>
        FT.HYBRID many SEARCH * VSIM @v a INKEYS {n} [k{j}]
""")
@search_command("ft.hybrid", arity=-7)
def ft_hybrid(call: Call) -> Reply:
    began_ns, index = call.state.stopwatch_ns(), find_index(call, call.argv[1])
    arguments = Arguments(call.argv, 2)
    options = replace(default_options(call), dialect=2, scores_tags=False)
    hybrid = read_hybrid(arguments, options)
    _check_score_names(index, hybrid)
    request = read_request(arguments, call.view.count, options, is_hybrid=True)
    text, vector_filter = (
        _parse_without_vectors(call, index, query, options) for query in (hybrid.text, hybrid.vectors.filter)
    )
    near = hybrid.vectors.near(index.definition, options.parameters)
    context, manifest = begin_search(call, index, options)
    from elastickv.redis_api.search.execution.fusion import HybridSearcher

    searcher = HybridSearcher(context, manifest, hybrid, text, vector_filter, near)
    loads = [step for step in request.steps if isinstance(step, Load)]
    shows_score = (
        not loads
        or any(SCORE in load.sources for load in loads)
        or any(isinstance(step, Group) for step in request.steps)
    )
    if not loads:
        request.steps.insert(0, Load({KEY: KEY}))
    # A LIMIT cuts the final results, wherever it stands.
    limits = [step for step in request.steps if isinstance(step, Limit)] or [Limit(0, _DEFAULT_LIMIT)]
    request.steps = [*[step for step in request.steps if not isinstance(step, Limit)], limits[-1]]
    effort = ResourceMeter(context.work, partial(will_hold, call))
    pipeline, results, reply_bytes = Pipeline(request, searcher, effort, call.databases.rng), [], 0
    for row in pipeline.rows():
        if not shows_score:
            row.pop(SCORE, None)
        flat, size = flattened({KEY: row[KEY]} | row if KEY in row else row, effort)
        results.append(dict(zip(flat[::2], flat[1::2], strict=True)))
        call.will_reply(reply_bytes := reply_bytes + size)
    return {
        b"total_results": pipeline.total.count,
        b"results": results,
        b"warnings": [],
        b"execution_time": (call.state.stopwatch_ns() - began_ns) / 1e6,
    }


def _check_score_names(index: Index, hybrid: Hybrid) -> None:
    for name in hybrid.score_names:
        if hybrid.score_names.count(name) > 1 or name == KEY or name in index.definition.by_name:
            raise RedisError(b"ERR the name %b of a score is already in use" % shown(name))


def _parse_without_vectors(call: Call, index: Index, text: bytes, options: QueryOptions) -> Query:
    query = parse(call, index, text, options)
    if query.nearest is not None or any(isinstance(node, VectorQuery) for node in nodes_in(query.root)):
        raise RedisError(b"ERR in FT.HYBRID, KNN and vector ranges belong into VSIM, and not into SEARCH or FILTER")
    return query
