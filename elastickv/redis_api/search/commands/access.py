"""What the search commands have in common: their declaration, finding the index, permissions, and running a query."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from typing import TYPE_CHECKING, Final

from elastickv.errors import NotServing
from elastickv.kv.interruptions import NotReady, TooLong
from elastickv.kv.views.view import View
from elastickv.marks import reached
from elastickv.redis_api.acl.permissions import Denial, refused_prefix
from elastickv.redis_api.acl.rules import READ
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.execution.jobs import SearchJob
from elastickv.redis_api.execution.login import log_denial
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.search import loading
from elastickv.redis_api.search.query.nodes import Query
from elastickv.redis_api.search.query.options import QueryOptions
from elastickv.redis_api.search.query.parser import parse_query
from elastickv.redis_api.search.rows.backfill import backfilled_share
from elastickv.redis_api.search.rows.catalog import CatalogEntry, Index, open_index, read_catalog
from elastickv.redis_api.search.rows.layout import HEAD, Manifest, prefix_of, read_manifest
from elastickv.redis_api.search.rows.oversized import refuse_search
from elastickv.redis_api.search.rows.synonyms import synonyms_of
from elastickv.redis_api.search.schema.arguments import shown
from elastickv.redis_api.table import modules
from elastickv.redis_api.table.registry import COMMANDS, NO_KEYS, Flag
from elastickv.redis_api.values.shared import read_settings

if TYPE_CHECKING:
    from elastickv.redis_api.search.execution.context import SearchContext
    from elastickv.redis_api.search.execution.searcher import Searcher

command = partial(COMMANDS.command, group="search", keys=NO_KEYS, module=modules.SEARCH)
read_command = partial(command, flags=Flag.READONLY | Flag.SEARCH)
search_command = partial(command, flags=Flag.READONLY | Flag.SEARCH | Flag.USES_INDEX)

RunQuery = Callable[[Call, Index, bytes, QueryOptions], "Searcher"]

UNKNOWN_INDEX: Final = RedisError(b"Unknown index name")
"""Libraries compare this whole text after FT.INFO and FT.DROPINDEX."""
_DIALECT_SETTING: Final = "search-default-dialect"


def find_index(call: Call, name: bytes, needed: int = READ, unknown: RedisError | None = None) -> Index:
    """The index with this name or alias, if the user has the `needed` permissions for all keys that it covers."""
    listing = read_catalog(call.view).find(call.db.generation, name)
    if listing is None:
        raise unknown or _missing(call, name)
    index = open_index(call.view, listing)
    check_permissions(call, index.definition.prefixes, needed)
    return index


def _missing(call: Call, name: bytes) -> RedisError:
    """Libraries compare these texts with those of Redis 7.4, and Valkey's libraries with that of valkey-search."""
    if call.session.uses_valkey_client:
        return RedisError(b"Unknown index name: no such index %b (Index not found)" % shown(name))
    if call.argv[0].lower() in (
        b"ft.search",
        b"ft.aggregate",
        b"ft.hybrid",
        b"ft.profile",
        b"ft.explain",
        b"ft.explaincli",
    ):
        return RedisError(b"%b: no such index" % shown(name)[1:-1])
    return UNKNOWN_INDEX


def check_permissions(call: Call, prefixes: Sequence[bytes], needed: int) -> None:
    session = call.session
    declared = None if session.permits is None else COMMANDS.find(call.argv)
    if declared is not None:
        denial = refused_prefix(session.user, declared, call.argv, call.db.number, prefixes, needed)
        if denial is not None:
            raise refusal(call, denial, b"which the index covers")


def refusal(call: Call, denial: Denial, explanation: bytes) -> RedisError:
    """Add the denial to ACL LOG, and return its error."""
    context = b"lua" if call.script_time_us else b"multi" if call.session.in_exec else b"toplevel"
    log_denial(call.session, denial, context, call.argv)
    return RedisError(b"NOPERM %b, %b" % (denial.text(verbose=True), explanation))


def wants_maps(call: Call) -> bool:
    """Whether the results of a query are a map, and not an array."""
    return call.protocol == 3 and not call.session.uses_glide


def default_options(call: Call) -> QueryOptions:
    """Return the cluster's defaults. A job reads the dialect from its fixed view: the node's copy may be newer."""
    options = call.state.query_defaults.options()
    if _DIALECT_SETTING in call.state.shared.values and call.view.in_job:
        options.dialect = int(read_settings(call.view).get(_DIALECT_SETTING, QueryOptions().dialect))
    return options


def parse(call: Call, index: Index, text: bytes, options: QueryOptions) -> Query:
    view = call.view
    try:
        return parse_query(text, index.definition, options, view.count, partial(synonyms_of, view, index))
    except TooLong:  # the job could not wait for the index any more, because it reads a fixed view
        if view.repeatably(partial(read_manifest, view, index.prefix)).backfill_from is not None:
            raise _until_filled(call, index, _end_of_timeout(call, options.timeout_ms)) from None
        raise


def run_query(call: Call, index: Index, text: bytes, options: QueryOptions) -> Searcher:
    query = parse(call, index, text, options)
    context, manifest = begin_search(call, index, options)
    from elastickv.redis_api.search.execution.searcher import Searcher

    return Searcher(context, manifest, query)


def begin_search(call: Call, index: Index, options: QueryOptions) -> tuple[SearchContext, Manifest]:
    """Wait for the index to be complete. Afterwards, the package `execution` may be imported."""
    view, state = call.view, call.state
    if index.definition.max_idle_seconds:
        if not view.writable:
            reached("a follower forwards the search of a temporary index")
            raise NotServing("the leader must know that a temporary index is in use")
        state.indexes.used.add(index.prefix)
    manifest = read_manifest(view, index.prefix)
    ends_at = _end_of_timeout(call, options.timeout_ms)
    if manifest.backfill_from is not None:
        if view.reader.attempt:
            raise _until_filled(call, index, ends_at)
        raise RedisError(
            b"ERR the index %b is still being filled (%d %%); try again when FT.INFO shows indexing 0"
            % (shown(index.listing.name), 100 * backfilled_share(manifest))
        )
    if manifest.oversized:
        refuse_search(call.db, index)
    if view.writable and (view.reader.attempt or isinstance(state.jobs.current, SearchJob)):
        state.view.peek(partial(_go_before_load, call, index))
    loading.load()
    from elastickv.redis_api.search.execution.context import SearchContext

    return SearchContext(call.db, state.search_cache, index, options, state.stopwatch_ns, ends_at), manifest


def _until_filled(call: Call, index: Index, ends_at: int) -> NotReady:
    is_filled, stopwatch_ns = partial(call.view.peek, partial(_is_filled, index.listing)), call.state.stopwatch_ns
    return NotReady(lambda: 0 < ends_at < stopwatch_ns() or is_filled())


def _go_before_load(call: Call, index: Index, view: View) -> None:
    head = index.prefix + HEAD
    if any(head in batch.puts for batch in (view.forming, *view.inflight)):  # else this read might need the disk
        view.get(head)  # the search depends on the batch that has written the last row
    call.state.scheduler.prefer_search()


def _end_of_timeout(call: Call, timeout_ms: int) -> int:
    """Return the reading of the stopwatch at which a query times out, or 0. A job has waited since its arrival."""
    if not timeout_ms:
        return 0
    job = call.state.jobs.current
    if not isinstance(job, SearchJob):
        return call.state.stopwatch_ns() + timeout_ms * 1_000_000
    ends_at = job.arrived_at + timeout_ms * 1_000_000
    job.time_out_at(ends_at)
    return ends_at


def _is_filled(listing: CatalogEntry, view: View) -> bool:
    """Whether a search can stop waiting: the index is filled, changed or dropped, or the node no longer serves."""
    try:
        if read_catalog(view).find(listing.generation, listing.name) != listing:
            return True
        return read_manifest(view, prefix_of(listing.incarnation)).backfill_from is None
    except NotServing:
        return True
