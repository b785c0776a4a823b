"""Reads a database file that fits into the memory in large requests, so that clients need not fetch it page by page.

This happens once for each file: after the start, after a snapshot, and after a defragmentation.
"""

from __future__ import annotations

import asyncio
import logging
from functools import partial
from itertools import islice
from typing import Final

from elastickv.marks import reached
from elastickv.runtime.replica import Replica
from elastickv.storage.io.page_cache import Extent
from elastickv.storage.io.threads import Threads, Worker

_log = logging.getLogger(__name__)

_EXTENTS_PER_STEP: Final = 16
_PAUSE_SHARE: Final = 4
"""After each step, the disk is left to the clients for a quarter of the step's time."""


class Warming:
    def __init__(self, replica: Replica, threads: Threads) -> None:
        self._replica = replica
        self._threads = threads
        self._worker: Worker | None = None
        self._task: asyncio.Task[None] | None = None
        self._file: object = None

    def tick(self) -> None:
        replica = self._replica
        if not replica.view.cold.is_active or replica.paused or replica.stopping:
            return
        if self._file != (file := replica.engine.file_identity) and (self._task is None or self._task.done()):
            self._file = file
            if replica.engine.size_bytes() <= replica.settings.page_cache_bytes:
                self._task = replica.loop.create_task(self._read_file(), name="warming")

    async def _read_file(self) -> None:
        replica, began = self._replica, self._replica.clock.monotonic()
        finder = replica.view.flushed.cold_pages()
        parts = iter(()) if finder is None else finder.of_file()
        while step := list(islice(parts, _EXTENTS_PER_STEP)):
            step_began = replica.clock.monotonic()
            if extents := [extent for extent in step if extent is not None]:
                reached("a file that fits into the memory is read at once")
                self._worker = self._worker or Worker("warming", replica.loop, self._threads)
                await self._worker.run(partial(_load, extents))
            await asyncio.sleep((replica.clock.monotonic() - step_began) / _PAUSE_SHARE)
            if replica.stopping or replica.paused or self._file != replica.engine.file_identity:
                return
        replica.view.cold.end_if_cached(replica.view.flushed)
        _log.debug("the database file was read in %.1f s", replica.clock.monotonic() - began)

    async def stop(self) -> None:
        if self._task is not None:
            await asyncio.wait([self._task])
        if self._worker is not None:
            await asyncio.to_thread(self._worker.stop)


def _load(extents: list[Extent]) -> None:
    for extent in extents:
        extent.file.load(extent.offset, extent.size)
