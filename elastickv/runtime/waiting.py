"""Lets rare requests, such as membership changes and barriers, wait until a log entry is applied."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence

from elastickv.errors import Fault, KvError
from elastickv.raft.types import Entry


class ApplyWaiters:
    """Futures by log index. A future gets the index when its entry is applied, or KvError(NOT_LEADER) when another
    leader has replaced the entry."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._by_index: dict[int, list[tuple[int, asyncio.Future[int]]]] = {}
        self._reached: list[tuple[int, asyncio.Future[int]]] = []
        self._closed: KvError | None = None

    def entry(self, index: int, term: int) -> asyncio.Future[int]:
        """Return a future that is done when the entry that was proposed as (index, term) is applied here."""
        future = self._future()
        self._by_index.setdefault(index, []).append((term, future))
        return future

    def reaches(self, index: int) -> asyncio.Future[int]:
        """Return a future that is done when the applied index reaches `index`. The caller checked that it has not."""
        future = self._future()
        self._reached.append((index, future))
        return future

    def _future(self) -> asyncio.Future[int]:
        future: asyncio.Future[int] = self._loop.create_future()
        if self._closed is not None:
            future.set_exception(self._closed)
        return future

    def applied(self, index: int, entries: Sequence[Entry]) -> None:
        """Complete the futures of entries that were just applied; `index` is the index of the last one."""
        if self._by_index:
            for entry in entries:
                for term, future in self._by_index.pop(entry.index, ()):
                    if future.done():
                        continue
                    if term == entry.term:
                        future.set_result(entry.index)
                    else:
                        future.set_exception(
                            KvError(Fault.NOT_LEADER, "the change was lost because the leader changed")
                        )
        if self._reached:
            ready = [waiter for waiter in self._reached if waiter[0] <= index]
            self._reached = [waiter for waiter in self._reached if waiter[0] > index and not waiter[1].done()]
            for _, future in ready:
                if not future.done():
                    future.set_result(index)

    def skipped_to(self, index: int) -> None:
        """Handle that a snapshot replaced the entries up to `index`, so it is unknown which entries were applied."""
        for at in [at for at in self._by_index if at <= index]:
            for _, future in self._by_index.pop(at):
                if not future.done():
                    future.set_exception(KvError(Fault.OUTCOME_UNKNOWN))
        self.applied(index, ())

    def close(self, error: KvError) -> None:
        """Fail all futures, and those that are requested later."""
        self._closed = error
        futures = [future for waiters in self._by_index.values() for _, future in waiters]
        futures += [future for _, future in self._reached]
        self._by_index.clear()
        self._reached.clear()
        for future in futures:
            if not future.done():
                future.set_exception(error)
