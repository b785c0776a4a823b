"""Deletes the state of a follower that has no other way to find space for a snapshot.

The log, the term and the vote stay, so the node has lost nothing that Raft counts on. It only does this when its log
lacks a committed entry, the last one of the snapshot. From then on it *awaits* this entry: it takes no entries, only a
snapshot that contains it, and it reads no data. docs/decisions/0109-snapshots-and-space.md says why this is safe.
"""

from __future__ import annotations

import logging
import threading

from elastickv.errors import KvError
from elastickv.formats import Since
from elastickv.kv.keyspace import AFTER_META, META
from elastickv.marks import reached
from elastickv.process.tasks import on_thread
from elastickv.raft.types import Message, SnapshotMeta
from elastickv.runtime.disk.flushing import Flusher
from elastickv.runtime.replica import Replica

_log = logging.getLogger(__name__)


async def make_room(replica: Replica, flushing: Flusher, offer: Message, lacking_bytes: int) -> str:
    """Delete the state for the snapshot of this message. Return why it was not deleted; empty when it was."""
    meta = offer.snapshot or SnapshotMeta()
    try:
        if reason := _obstacle(replica, offer, meta, lacking_bytes):
            return reason
        # There must be no await before this call, or the log could receive the entry meanwhile.
        replica.await_snapshot(meta)
        replica.data_dir.set_format(meta.conf_state.format_version)
        replica.data_dir.set_awaited(*replica.node.awaited)
        async with flushing.held():
            if not replica.awaits_snapshot or replica.paused or replica.stopping:
                return "its state is in use"
            try:
                # The users and the access keys stay, so that the node still refuses strangers.
                await on_thread(threading.Event(), replica.engine.keep_only, META, AFTER_META)
            finally:
                replica.engine.refresh()
    except (KvError, OSError) as error:
        return f"its old state cannot be deleted: {error}"
    reached("a state is deleted to make room for a snapshot")
    _log.warning("deleted the old state to make room for a snapshot", extra={"index": meta.index})
    return ""


def _obstacle(replica: Replica, offer: Message, meta: SnapshotMeta, lacking_bytes: int) -> str:
    node, log = replica.node, replica.log
    if replica.paused or replica.stopping:
        return "its state is in use"
    if replica.damage:
        return "it keeps its damaged state until it has an intact one"
    if lacking_bytes > replica.engine.size_bytes():
        return "deleting its old state would not be enough"
    if meta.conf_state.format_version < Since.SNAPSHOT_WITHOUT_ROOM:
        return "it can delete its old state first only after `elastickv finalize`"
    if (offer.sender, offer.term) != (node.leader, node.term) or node.diverged:
        return "it deletes its old state only for its leader"
    if node.durable_index < node.last_index or log.initial_state()[0].term < node.term:
        return "it cannot delete its old state before its log is written"
    if meta.index <= node.commit or (meta.index <= log.last_index() and log.term(meta.index) == meta.term):
        return "it does not need the snapshot"
    return ""
