"""Refuses a call that has waited for the disk for too long (`kv.disk_waits`)."""

from __future__ import annotations

import asyncio

from elastickv.errors import Fault, KvError
from elastickv.kv.disk_waits import DiskWaits


async def wait_within(waits: DiskWaits, seconds: float) -> float:
    """Fetch what the call lacks, and return the seconds that are left. Raises KvError(OVERLOAD) if there are none."""
    loop = asyncio.get_running_loop()
    deadline = loop.time() + seconds
    try:
        async with asyncio.timeout_at(deadline):
            await waits.wait()
    except TimeoutError:
        raise KvError(Fault.OVERLOAD, "the disk did not deliver the data in time; nothing was done") from None
    return deadline - loop.time()
