"""Keeps the event loop from waiting for the disk when a part of the state is not in the page cache.

While the whole state is cached, reads go straight to the engine. Otherwise this object `is_active`, and the view asks
before each read of the engine whether its pages are cached. If they are not, they are fetched (`fetching`) while the
view's reader sleeps or is interrupted (`disk_waits`). A reader that can do neither waits on the event loop.

Decision: docs/decisions/0133-cold-reads.md
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from random import Random
from typing import Final

from elastickv.kv.cold.fetching import Fetcher, PagedState, Span
from elastickv.marks import reached
from elastickv.thresholds import THRESHOLDS

_SAMPLES_WHEN_CACHED: Final = 2
_SAMPLES_TO_END: Final = 64
"""So many random records in a row must be cached before the state counts as cached."""


class ColdReads:
    """Shared by the view of a node and its fixed views. Must be used on the event loop."""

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

    def end_if_cached(self, state: PagedState) -> None:
        """The whole state has just been read, so the earlier misses say nothing."""
        self._active_until = 0
        self.check(state)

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
        if key in self.fetches.fetched:
            self.fetches.fetched.remove(key)
            return False
        finder = state.cold_pages()
        if finder is None or not finder.of_key(key):
            return False
        self._note_miss()
        return True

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

    @property
    def fetches(self) -> Fetcher:
        """For those who have met a cold record, which needs `start`."""
        assert self.fetcher is not None
        return self.fetcher

    def wait_for(self, state: PagedState, wanted: list[bytes | Span], *, is_own: bool = False) -> asyncio.Future[None]:
        """Like `Fetcher.start`. If the future is cancelled, the reads are dropped."""
        done: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        fetch = self.fetches.start(state, wanted, lambda: None if done.done() else done.set_result(None), is_own=is_own)
        done.add_done_callback(lambda _: self.fetches.cancel(fetch))
        return done
