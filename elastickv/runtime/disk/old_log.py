"""Removes all present files of the Raft log, because they may have values that were deleted long ago."""

from __future__ import annotations

import asyncio
from typing import Final

from elastickv.errors import Fault, KvError
from elastickv.long_work import Kind
from elastickv.marks import reached
from elastickv.raft.types import Role
from elastickv.runtime.disk.flushing import Flusher
from elastickv.runtime.disk.truncation import Truncation
from elastickv.runtime.replica import Replica

_ARCHIVE_SECONDS: Final = 90.0
"""An archiver writes the entries of an idle cluster to a bucket once a minute, and reports that a little later."""


async def remove_old_log(replica: Replica, flushing: Flusher, truncation: Truncation) -> None:
    """A leader waits for members that lack the entries as long as a request may take; then they need a snapshot. An
    archive never loses entries in this way. Raises KvError if the files have not gone in time."""
    log, settings, began = replica.log, replica.settings, replica.clock.monotonic()
    has_archive = bool(replica.archives.needed(replica.data_dir.cluster_id))
    patience = settings.slow_disk_seconds + (_ARCHIVE_SECONDS if has_archive else 0)
    log.retire_files()
    with replica.long_work.begin(Kind.DEFRAG) as work:
        work.begin_step("removing the old log")
        while (index := log.last_retired_index()) is not None:
            waited = replica.clock.monotonic() - began
            if waited > patience:
                raise KvError(
                    Fault.CONFLICT,
                    f"the state was rewritten, but the log may still have deleted values: its entries up to {index} "
                    "are not committed, or an archive or the receiver of a snapshot needs them; repeat this when "
                    "`elastickv status` shows that nothing is behind",
                )
            if flushing.flushed_index < index:
                await flushing.flush()
            if replica.stopping:
                raise KvError(Fault.SHUTTING_DOWN)
            flushed = min(index, flushing.flushed_index)
            spares_members = replica.node.role is Role.LEADER and waited < settings.request_timeout
            truncation.remove_retired_files(flushed, spares_members=spares_members)
            work.advance(0)
            await asyncio.sleep(settings.tick_interval)
    reached("a rewrite removes the old files of the log")
