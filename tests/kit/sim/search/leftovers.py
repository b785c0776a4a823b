"""Looks at the leader's records: it must have filled, sealed and merged all indexes, and left nothing else behind."""

from __future__ import annotations

from collections import Counter

from elastickv.kv.keyspace import ELEMENT, REDIS, prefix_end, read_u64
from elastickv.kv.views.view import View
from elastickv.redis_api.search.rows import layout
from elastickv.redis_api.search.rows.catalog import incarnations_of, read_catalog
from elastickv.redis_api.search.rows.dictionaries import read_dictionaries
from elastickv.redis_api.search.upkeep.merge_policy import next_merge
from elastickv.redis_api.values import collections
from tests.kit.sim.node import SimNode


def unfinished_work(leader: SimNode | None) -> str:
    if leader is None or not leader.store.serving:
        return "no leader serves"
    state, view = leader.process.redis.state, leader.group.replica.view
    if view.forming or view.inflight or not state.jobs.idle or state.sealing_is_behind:
        return "the leader is still busy"
    if any(index.definition.max_idle_seconds for index in state.indexes.all):
        return "a temporary index is left"
    try:
        listings = read_catalog(view).listings
        generations = {database.generation for database in state.databases.numbered}
        if any(owner.generation not in generations for owner in (*listings, *read_dictionaries(view))):
            return "an index or a dictionary belongs to no database"
        max_bytes = state.memory.max_segment_bytes
        complaints = (_of_index(view, layout.prefix_of(listing.incarnation), max_bytes) for listing in listings)
        return next(filter(None, complaints), "") or _of_orphans(view)
    finally:
        view.dependency = None


def _of_index(view: View, prefix: bytes, max_bytes: int) -> str:
    manifest, head = layout.read_manifest(view, prefix), layout.read_head(view, prefix)
    if (
        manifest.backfill_from is not None
        or manifest.blocks
        or manifest.building
        or next_merge(manifest.segments, max_bytes)
    ):
        return f"an index is not completely filled, sealed and merged: {manifest}"
    if any(entry.version != layout.SEGMENT_VERSION for entry in manifest.segments):
        return f"an index has an outdated segment: {manifest}"
    kinds = Counter(key[len(prefix) :][:1] for key, _ in view.scan(prefix, prefix_end(prefix)))
    if (kinds[layout.ROW], kinds[layout.KEY]) != (head.open_rows, head.documents):
        return f"an index has the records {dict(kinds)}, but {head}"
    return ""


def _of_orphans(view: View) -> str:
    owned = {one for listing in read_catalog(view).listings for one in incarnations_of(view, listing)}
    owned.update(dictionary.incarnation for dictionary in read_dictionaries(view))
    for _, record in view.scan(REDIS, prefix_end(REDIS)):
        owned.update(map(read_u64, collections.incarnations_of(record)))
    orphans = [key for key, _ in view.scan(ELEMENT, prefix_end(ELEMENT)) if read_u64(key, 1) not in owned]
    return f"{len(orphans)} records belong to no key, index or segment, such as {orphans[0]}" if orphans else ""
