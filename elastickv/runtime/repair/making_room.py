"""Deletes the state of a follower that has no other way to find space for a snapshot.

The term, the vote and the end of the log stay, so the node has lost nothing that Raft counts on. It only does this when
its log lacks a committed entry, the last one of the snapshot. From then on it *awaits* this entry: it takes no entries,
only a snapshot that contains it, and it reads no data. docs/decisions/0109-snapshots-and-space.md says why it is safe.

The emptied state is like a snapshot of only the metadata, at the last applied entry. So the changes that wait for a
flush and the applied entries of the log are given up, too, and need no space.
"""

from __future__ import annotations

import logging
import threading
from dataclasses import replace

from elastickv.errors import KvError
from elastickv.formats import FileSince
from elastickv.kv.keyspace import AFTER_META, META
from elastickv.marks import reached
from elastickv.process.tasks import on_thread
from elastickv.raft.types import Message, SnapshotMeta
from elastickv.runtime.disk.flushing import Flusher
from elastickv.runtime.disk.space import spare_bytes, unallocated
from elastickv.runtime.replica import Replica
from elastickv.storage.engine import WriteBatch
from elastickv.storage.log.writer import LogWriter
from elastickv.storage.spare_space import SpareSpace

_log = logging.getLogger(__name__)


class MakingRoom:
    def __init__(self, replica: Replica, flushing: Flusher, writer: LogWriter) -> None:
        self._replica = replica
        self._flushing = flushing
        self._writer = writer
        self._spare = SpareSpace(replica.data_dir, spare_bytes(replica))
        self.keep_spare_space()  # before the first flush can take it

    def keep_spare_space(self) -> None:
        replica, members = self._replica, self._replica.conf_state
        if len(members.voters) + len(members.learners) > 1 and not replica.paused:
            self._spare.take()

    async def make_room(self, offer: Message, lacking_bytes: int) -> str:
        """Delete the state for the snapshot of this message. Return why it was not deleted; empty when it was."""
        replica, meta = self._replica, offer.snapshot or SnapshotMeta()
        try:
            if reason := self._obstacle(offer, meta, lacking_bytes):
                return reason
            # There must be no await before this call, or the log could receive the entry meanwhile.
            replica.await_snapshot(meta)
            async with self._flushing.held():
                if not replica.awaits_snapshot or replica.damage or replica.paused or replica.stopping:
                    return "its state is in use"
                await self._delete_state(meta)
        except (KvError, OSError) as error:
            return f"its old state cannot be deleted: {error}"
        reached("a state is deleted to make room for a snapshot")
        _log.warning("deleted the old state to make room for a snapshot", extra={"index": meta.index})
        return ""

    async def _delete_state(self, meta: SnapshotMeta) -> None:
        replica, engine = self._replica, self._replica.engine
        # The users and the access keys stay, so that the node still refuses strangers. The mark names no writer,
        # because the log on the disk may lack its entry (`losses`).
        emptied = WriteBatch(replace(replica.applied_mark(), writer=""), dict(replica.view.scan(META, AFTER_META)))
        if replica.machine.index > replica.node.durable_index:
            reached("a state is deleted while the log waits for space")
        replica.pause()
        try:
            async with self._writer.held():  # or it would take the spare space
                await on_thread(threading.Event(), self._spare.release)
                replica.data_dir.set_format(meta.conf_state.format_version)
                replica.data_dir.set_awaited(*replica.node.awaited)
                try:
                    await on_thread(threading.Event(), engine.replace_with, emptied)
                finally:
                    engine.refresh()
                    self._spare.take_back()
                    if engine.applied() == emptied.applied:  # also if the transfer was cancelled meanwhile
                        self._forget_unflushed()
        finally:
            replica.resume()

    def _forget_unflushed(self) -> None:
        replica, applied = self._replica, self._replica.engine.applied()
        replica.view.use_flushed(replica.flushed_state())
        replica.machine.restore(applied.index, applied.term)
        self._flushing.restored(applied.index)
        if not replica.stopping:
            self._writer.compact_unwritten(applied.index)

    def _obstacle(self, offer: Message, meta: SnapshotMeta, lacking_bytes: int) -> str:
        replica, node, log = self._replica, self._replica.node, self._replica.log
        if replica.paused or replica.stopping:
            return "its state is in use"
        if replica.damage:
            return "it keeps its damaged state until it has an intact one"
        if not self._would_be_enough(lacking_bytes):
            return "deleting its old state would not be enough"
        if meta.conf_state.format_version < FileSince.SNAPSHOT_WITHOUT_ROOM:
            return "it cannot delete its old state for a snapshot of format 1"
        if (offer.sender, offer.term) != (node.leader, node.term) or node.diverged:
            return "it deletes its old state only for its leader"
        # The disk may have an entry that the log in memory has replaced, but not one of the present term.
        is_written = node.durable_index == node.last_index and log.initial_state()[0].term == node.term
        if not is_written and meta.term != node.term:
            return "it cannot delete its old state before its log is written"
        if meta.index <= node.commit or node.has_entry(meta.index, meta.term):
            return "it does not need the snapshot"
        return ""

    def _would_be_enough(self, lacking_bytes: int) -> bool:
        replica, directory = self._replica, self._replica.data_dir
        freed_bytes = replica.engine.size_bytes()
        if directory.file_system_of(directory.log_dir) == directory.file_system_of(directory.state_dir):
            freed_bytes += replica.log.bytes_freed_by_compaction(replica.machine.index)
        if replica.node.cramped and not replica.awaits_snapshot:
            # A snapshot needs half of the reserve. With less than 1.25 times the reserve, the disk would stay full.
            lacking_bytes += unallocated(replica).reserve * 3 // 4
        return lacking_bytes <= freed_bytes
