"""Watches the disk space and the waits of clients while a backup or a digest reads the whole state."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Final

from elastickv.errors import Fault, KvError
from elastickv.long_work import Kind
from elastickv.marks import reached
from elastickv.process.tasks import cancel, on_thread
from elastickv.runtime.copies.past_state import PastState
from elastickv.runtime.copies.whole_state import WholeState
from elastickv.runtime.disk.growth import Growth
from elastickv.runtime.disk.reserve import Reserve
from elastickv.runtime.replica import Replica
from elastickv.thresholds import THRESHOLDS

_log = logging.getLogger(__name__)

_GUARD_SECONDS: Final = 0.1


@asynccontextmanager
async def reading_all(replica: Replica, reserve: Reserve, state: PastState, kind: Kind) -> AsyncIterator[WholeState]:
    """Return a reader of the state, report its progress, and bound the growth of the file meanwhile. Closes the
    state. Raises KvError(DISK_FULL) if the node needs the space."""
    with replica.long_work.begin(kind) as work:
        step = "sending" if kind is Kind.BACKUP else "hashing"
        growth, used_bytes = Growth(replica, reserve), reserve.state_bytes - reserve.reclaimable_bytes
        whole = WholeState(state, work, step, may_sort=growth.can_set_aside(used_bytes))
        guard = _Guard(replica, growth, state, whole, kind)
        task = replica.loop.create_task(guard.run(used_bytes), name=f"{kind} guard")
        try:
            yield whole
        except KvError:
            if guard.failure is not None:
                raise guard.failure from None
            raise
        finally:
            state.stop.set()
            try:
                await cancel(task)
            finally:
                await asyncio.to_thread(whole.close)


class _Guard:
    """Runs as a task of its own, so that it also works while the receiver is stalled."""

    def __init__(self, replica: Replica, growth: Growth, state: PastState, whole: WholeState, kind: Kind) -> None:
        self.failure: KvError | None = None
        self._replica = replica
        self._growth = growth
        self._state = state
        self._whole = whole
        self._kind = kind
        self._waits_before = self._waits_for_disk()
        self._next_rest_at = 0.0

    async def run(self, used_bytes: int) -> None:
        replica, growth, whole = self._replica, self._growth, self._whole
        sorting: asyncio.Task[None] | None = None
        try:
            while not growth.lack(whole.scratch_bytes):
                await asyncio.sleep(_GUARD_SECONDS)
                self._yield_to_clients()
                is_scanning = sorting is None and not whole.has_begun_to_sort
                if is_scanning and growth.is_large and growth.can_set_aside(used_bytes):
                    sorting = replica.loop.create_task(self._sort(), name="sorting")
            reason = (
                f"{replica.settings.node_id} has ended the {self._kind}, because it needs the disk space that the "
                f"{self._kind} holds"
            )
            _log.warning("%s; is the receiver stalled?", reason)
            self._fail(KvError(Fault.DISK_FULL, reason))
        finally:
            await cancel(sorting)

    def _waits_for_disk(self) -> tuple[int, int]:
        """Return the number of all waits of requests, and their nanoseconds."""
        fetcher = self._replica.view.cold.fetcher
        return (0, 0) if fetcher is None else (fetcher.waits.count, fetcher.waits.ns)

    def _yield_to_clients(self) -> None:
        """Requests that fall behind lose their fetched pages before the flush, and then need twice as many reads. So
        the reader rests until they have caught up, but for at most two thirds of the time."""
        count_before, ns_before = self._waits_before
        count, ns = self._waits_before = self._waits_for_disk()
        now, seconds = self._replica.loop.time(), THRESHOLDS.reader_rest_ns / 1e9
        if ns - ns_before > (count - count_before) * THRESHOLDS.long_disk_wait_ns and now >= self._next_rest_at:
            reached("a backup or a digest rests, because requests wait long for the disk")
            self._whole.rest(seconds)
            self._next_rest_at = now + 1.5 * seconds

    async def _sort(self) -> None:
        try:
            await on_thread(self._state.stop, self._whole.sort_the_rest)
        except KvError as error:
            self._fail(error)

    def _fail(self, error: KvError) -> None:
        if not self._state.stop.is_set():
            self.failure = error
            self._state.stop.set()
            self._replica.loop.run_in_executor(None, self._whole.close)
