"""Returns the free pages of the state to the file system, while the node goes on working.

The state is copied without them, and the copy replaces it with one rename. No flush runs meanwhile, so new changes stay
in the log and in memory. After a crash, the node finds the old file or the new one, which have the same data.
"""

from __future__ import annotations

import asyncio
import logging
import threading
from contextlib import suppress
from typing import Final

from elastickv.errors import Fault, KvError
from elastickv.kv.ports import Defragmented
from elastickv.process.tasks import on_thread
from elastickv.runtime.disk.flushing import Flusher
from elastickv.runtime.disk.space import measure, unallocated
from elastickv.runtime.replica import Replica
from elastickv.storage.durable import disk_faults

_log = logging.getLogger(__name__)

_MEMTABLES: Final = 6
"""The copy is given up when changes of this many times `memtable_bytes` wait for it. At 8, writes would wait."""
_LEAST_BYTES: Final = 1 << 20
_GUARD_SECONDS: Final = 0.05


async def defragment(replica: Replica, flushing: Flusher, min_percent: int, *, dry_run: bool) -> Defragmented:
    """See `ClusterControl.defragment`."""
    with suppress(KvError):  # a full disk fails the flush, but needs the defragmentation all the more
        await flushing.flush()
    async with flushing.held():
        expected = _expected(replica, min_percent)
        before = expected.bytes_before
        if dry_run or expected.bytes_after == before:
            return expected
        engine, stop = replica.engine, threading.Event()
        guard = replica.loop.create_task(_stop_when_needed(replica, stop), name="defragmentation guard")
        try:
            await on_thread(stop, engine.compact, stop)
        except KvError:
            if guard.done():
                raise guard.result() from None
            raise
        finally:
            guard.cancel()
            engine.refresh()
        after = measure(replica).state_bytes
    _log.info("defragmented the state", extra={"bytes_before": before, "bytes_after": after})
    return Defragmented(before, after)


def _expected(replica: Replica, min_percent: int) -> Defragmented:
    """Return the current size of the state and the expected size of its copy. Raises KvError if no copy can be made."""
    if obstacle := _obstacle(replica):
        raise obstacle
    with disk_faults("to tell its free space"):
        space, room = measure(replica), unallocated(replica)
    if space.reclaimable_bytes < max(space.state_bytes * min_percent // 100, _LEAST_BYTES):
        return Defragmented(space.state_bytes, space.state_bytes)
    # Defragmentation is often needed because the disk is full, so most of the reserve may be used.
    needed = replica.engine.used_bytes() + room.reserve // 4
    if needed > room.free:
        raise KvError(
            Fault.DISK_FULL,
            f"no space for a copy of the data: {needed / 2**20:.0f} MiB are needed in {room.path}, and "
            f"{room.free >> 20} MiB are free; delete data, enlarge the disk, or replace the member",
        )
    return Defragmented(space.state_bytes, space.state_bytes - space.reclaimable_bytes)


def _obstacle(replica: Replica) -> KvError | None:
    if replica.stopping:
        return KvError(Fault.SHUTTING_DOWN)
    if replica.paused or replica.awaits_snapshot:
        return KvError(Fault.CONFLICT, "a snapshot is replacing the state of this node")
    if replica.view.unflushed_bytes > _MEMTABLES * replica.settings.memtable_bytes:
        return KvError(
            Fault.OVERLOAD,
            "too many changes wait in memory for the copy of the data; repeat this when clients write less, or raise "
            "--storageMemtableBytes",
        )
    return None


async def _stop_when_needed(replica: Replica, stop: threading.Event) -> KvError:
    while (obstacle := _obstacle(replica)) is None:  # noqa: ASYNC110  # there is no event for its causes
        await asyncio.sleep(_GUARD_SECONDS)
    stop.set()
    return obstacle
