"""Removes a record from the log that the disk has damaged while this node runs.

Meanwhile the record counts as truncated (`group_log`), so a follower that needs it gets a snapshot. This node has
applied the record, but may have its changes only in memory. So it flushes its state, and then truncates the log up to
the end of the record's file, which it deletes. After that, a restart does not need the record any more.

If the node restarts before that, its state may lack the record. `Replica` then takes the state out of use, as it does
with a damaged state.
"""

from __future__ import annotations

import asyncio
import logging
from contextlib import suppress

from elastickv.errors import KvError
from elastickv.marks import reached
from elastickv.runtime.disk.flushing import Flusher
from elastickv.runtime.replica import Replica
from elastickv.storage.codec import Corruption
from elastickv.storage.log.writer import LogWriter

_log = logging.getLogger(__name__)


class DamagedLog:
    def __init__(self, replica: Replica, writer: LogWriter, flushing: Flusher) -> None:
        self._replica = replica
        self._writer = writer
        self._flushing = flushing
        self.reason = ""
        """Which record cannot be read; empty when the log is intact, as far as this node knows."""
        self._flush: asyncio.Task[None] | None = None

    def check(self) -> None:
        """Take the next step of the repair. Called about twice a second."""
        replica, unreadable = self._replica, self._replica.log.unreadable
        if self.reason and (unreadable is None or unreadable.reason != self.reason):
            self._repaired()
        if unreadable is None or replica.paused or replica.stopping:
            return
        if not self.reason:
            self.reason = unreadable.reason
            _log.error("the log cannot be read; members that need these entries get a snapshot: %s", self.reason)
        if replica.awaits_snapshot:
            return  # the snapshot replaces the log, too
        if unreadable.first_index > replica.machine.index:
            # Entries stay in memory until they are applied, so this one is from before the start of the process.
            replica.on_error(Corruption(self.reason))
            return
        last = replica.log.last_index_beside_unreadable()
        if last > self._flushing.flushed_index:
            if self._flush is None or self._flush.done():
                self._flush = replica.loop.create_task(self._flush_state(), name="flush for a damaged log")
        elif not self._follows_a_snapshot(last):
            self._writer.discard_unreadable(last)

    def _follows_a_snapshot(self, index: int) -> bool:
        """Whether a member may still need this entry after its snapshot, and would need another snapshot without it."""
        replica = self._replica
        lacking = any(progress.match < index for progress in replica.node.status().progress.values())
        return lacking and index > replica.log.needed_from()

    async def _flush_state(self) -> None:
        with suppress(KvError):  # `check` tries again
            await self._flushing.flush()

    def _repaired(self) -> None:
        replica, reason, self.reason = self._replica, self.reason, ""
        reached("a damaged record is removed from the log")
        _log.warning("the log is repaired, because the state has the entries now; the damage was: %s", reason)
        try:
            replica.data_dir.add_repair(replica.clock.wall_ms(), reason)
        except KvError as error:
            _log.warning("`status` will not list this repair, because it could not be recorded: %s", error)
