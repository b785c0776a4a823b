"""The threads that load parts of the state into the page cache, so that the event loop does not wait for the disk.

Many reads at a time use a disk fully. But more than the disk can serve only wait in its queue, where the writes of the
Raft log would wait behind them. So the number of reads sinks while they take long, and rises again while they do not.

Waking a thread and the event loop costs more CPU time than a read. So a thread gets a *batch* of reads, announces all
of them to the kernel, and then waits for each. The event loop announces nothing, because even that may wait.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from functools import partial
from typing import Final

from elastickv.marks import reached
from elastickv.process import system_calls
from elastickv.storage.io.page_cache import Extent
from elastickv.storage.io.threads import Queue, Threads, post
from elastickv.thresholds import THRESHOLDS

_FEWEST_SHARE: Final = 8
"""However slow the disk is, this fraction (1/8) of `THRESHOLDS.page_loaders` may read."""
_FAST_READS_PER_STEP: Final = 4
"""So many fast reads make up for a slow one. The limit thus settles where a fifth of the reads are slow."""


def load_together(batch: list[Extent]) -> None:
    """Wait for these reads, which the disk gets all at once."""
    for file, offset, size in batch[1:]:
        file.announce(offset, size)
    for file, offset, size in batch:
        file.load(offset, size)


class PageLoaders:
    """Must be used on the event loop. A thread starts when it is first needed."""

    def __init__(self, loop: asyncio.AbstractEventLoop, threads: Threads, monotonic: Callable[[], float]) -> None:
        self.on_loaded: Callable[[Extent], None] = lambda extent: None
        self.busy = 0
        """The number of reads in progress."""
        self.reads = 0
        self.read_bytes = 0
        self._loop = loop
        self._threads = threads
        self._monotonic = monotonic
        self._penalty = 0
        self._batch: list[Extent] = []
        self._queues: list[Queue[list[Extent] | None]] = []
        self._idle: list[Queue[list[Extent] | None]] = []

    @property
    def has_room(self) -> bool:
        return self.busy < THRESHOLDS.page_loaders - self._penalty // _FAST_READS_PER_STEP

    def load(self, extent: Extent) -> None:
        """Add a read, which begins with `submit` at the latest. `on_loaded` is called when it has ended."""
        self.busy += 1
        self._batch.append(extent)
        if len(self._batch) >= THRESHOLDS.batched_reads or "fadvise64" in system_calls.forbidden():
            self.submit()

    def submit(self) -> None:
        batch = self._batch
        if not batch:
            return
        self._batch = []
        if self._idle:
            queue = self._idle.pop()
        else:
            queue = self._threads.queue()
            try:
                self._threads.start("page loader", partial(self._run, queue))
            except RuntimeError:  # the system allows no further thread, so the request reads the page itself
                self._loop.call_soon(self._loaded, None, batch, 0.0)
                return
            self._queues.append(queue)
        queue.put(batch)

    def stop(self) -> None:
        """Let the threads end after their present reads."""
        queues, self._queues, self._idle = self._queues, [], []
        for queue in queues:
            queue.put(None)

    def _run(self, queue: Queue[list[Extent] | None]) -> None:
        while (batch := queue.get()) is not None:
            began = self._monotonic()
            load_together(batch)
            post(self._loop, self._loaded, queue, batch, self._monotonic() - began)

    def _loaded(self, queue: Queue[list[Extent] | None] | None, batch: list[Extent], seconds: float) -> None:
        if queue is not None and self._queues:
            self._idle.append(queue)
        for extent in batch:
            self._end_read(extent, seconds)

    def _end_read(self, extent: Extent, seconds: float) -> None:
        self.busy -= 1
        self.reads += 1
        self.read_bytes += extent.size
        if seconds * 1e9 > THRESHOLDS.slow_read_ns:
            reached("the disk is given fewer reads at a time")
            spare = THRESHOLDS.page_loaders - max(1, THRESHOLDS.page_loaders // _FEWEST_SHARE)
            self._penalty = min(self._penalty + _FAST_READS_PER_STEP, spare * _FAST_READS_PER_STEP)
        elif self._penalty:
            self._penalty -= 1
        self.on_loaded(extent)
