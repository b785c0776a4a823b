"""Keeps the event loop from waiting for the disk when a part of the state is not in the page cache.

While the whole state is cached, reads go straight to the engine. Otherwise this object `is_active`, and the view asks
before each read of the engine whether its pages are cached. If they are not, they are fetched (`fetching`) while

- a job is suspended (`jobs`);
- a request that can be repeated is interrupted by `Cold`, and waits outside of the view.

Any other read waits for the disk on the event loop, so its request must have fetched its records beforehand.

Decision: docs/decisions/0036-jobs.md#cold-records
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator
from contextlib import suppress
from random import Random
from typing import Final, Protocol

from elastickv.kv.cold.fetching import Fetch, Fetcher, PagedState, Span
from elastickv.marks import reached
from elastickv.thresholds import THRESHOLDS

_SAMPLES_WHEN_CACHED: Final = 2
_SAMPLES_TO_END: Final = 64
"""So many random records in a row must be cached before the state counts as cached."""


class Sleeper(Protocol):
    """A job, which can wait for the disk."""

    expected: Iterator[bytes] | None
    """See `View.expect`."""

    def wait_for(self, state: PagedState, wanted: list[bytes | Span]) -> None:
        """Suspend the job until these records are fetched. Raises Aborted."""


class ColdReads:
    """Shared by the view of a node and its snapshots. Must be used on the event loop."""

    def __init__(self, stopwatch_ns: Callable[[], int]) -> None:
        self.is_active = False
        self.fetcher: Fetcher | None = None
        """None until `start`, and then nothing is ever cold."""
        self.blocking_reads = 0
        """How often the event loop itself has waited for the disk, for a record or for a page of the program."""
        self.stopwatch_ns = stopwatch_ns
        self._page_faults: Callable[[], int] = int
        self._faults_before = 0
        self._active_until = 0
        self._rng = Random(0)

    def start(self, fetcher: Fetcher, page_faults: Callable[[], int], state: PagedState) -> None:
        """`page_faults` counts how often the event loop's thread has waited for the disk."""
        self.fetcher, self._page_faults = fetcher, page_faults
        self._faults_before = page_faults()
        self.is_active = not self._is_cached(state, _SAMPLES_TO_END)

    # whether the state is cached

    def check(self, state: PagedState) -> None:
        """Find out whether the state is cached. Call this about twice a second."""
        if self.fetcher is None or self.notice_faults():
            return
        if not self.is_active:
            self.is_active = not self._is_cached(state, _SAMPLES_WHEN_CACHED)
        elif not self.fetcher.waiting and self.stopwatch_ns() > self._active_until:
            self.is_active = not self._is_cached(state, _SAMPLES_TO_END)

    def notice_faults(self) -> bool:
        """Become active, and return True, if the event loop has waited for the disk. Call this after slow work."""
        faults = self._page_faults() - self._faults_before
        if self.fetcher is None or faults <= self.blocking_reads:
            return False
        reached("the event loop has waited for the disk")
        self.blocking_reads, self.is_active = faults, True
        self.fetcher.fetched.clear()
        return True

    def _is_cached(self, state: PagedState, samples: int) -> bool:
        finder = state.cold_pages()
        return finder is None or all(finder.has_sample(self._rng.getrandbits(64)) for _ in range(samples))

    def _note_miss(self) -> None:
        self._active_until = self.stopwatch_ns() + THRESHOLDS.cold_ns

    # whether a record is cached

    def lacks(self, state: PagedState, key: bytes) -> bool:
        """Whether a read of this key would wait for the disk."""
        assert self.fetcher is not None
        if key in self.fetcher.fetched:
            self.fetcher.fetched.remove(key)
            return False
        finder = state.cold_pages()
        if finder is None or not finder.of_key(key):
            return False
        self._note_miss()
        return True

    def note_fetched(self, key: bytes) -> None:
        """Let the next read of this key go ahead in any case, so that a job that has waited makes progress."""
        assert self.fetcher is not None
        self.fetcher.fetched.add(key)

    def cached_records(self, state: PagedState, span: Span) -> int:
        """Return how many records a scan may read without the disk; 0 if the span must be fetched first."""
        finder = state.cold_pages()
        if finder is None:
            return span.records
        extents, records = finder.of_range(span.start, span.end, span.reverse, span.records)
        if not extents:
            return records
        self._note_miss()
        return 0

    # waiting

    def fetch(
        self, state: PagedState, wanted: list[bytes | Span], on_done: Callable[[], None], *, is_own: bool = False
    ) -> Fetch:
        """See `Fetcher.start`. The node's own work `is_own`, and has a queue of its own."""
        assert self.fetcher is not None
        return self.fetcher.start(state, wanted, on_done, is_own=is_own)

    def cancel(self, fetch: Fetch) -> None:
        assert self.fetcher is not None
        self.fetcher.cancel(fetch)

    async def wait_for(self, state: PagedState, wanted: list[bytes | Span], *, is_own: bool = False) -> None:
        """Like `fetch`, for a task. If the task is cancelled, the reads are dropped."""
        done: asyncio.Future[None] = asyncio.get_running_loop().create_future()

        def wake() -> None:
            with suppress(asyncio.InvalidStateError):
                done.set_result(None)

        fetch = self.fetch(state, wanted, wake, is_own=is_own)
        try:
            await done
        finally:
            self.cancel(fetch)
