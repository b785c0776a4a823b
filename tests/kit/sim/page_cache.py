"""A page cache before the engine of a simulated node, and a slow disk beneath it.

Each record is a page of its own, and the lookup of a missing key needs the page of the next record. The seed chooses
the pages that are always cached. Any other page is cached from its load until it has not been used for a while, or
the cache is full. Each node has a disk and a cache of its own (`SlowDisk.of_node`).

A page loader that reads a page waits for the disk. If the event loop reads a page that is not cached, the whole loop
waits (`NodeClock.block`). The reads of the simulation's own checks cost nothing, and change nothing. A
commit waits for the disk once for each record that it has removed, and for each key if writes are limited.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterator
from dataclasses import dataclass, replace
from math import inf
from random import Random
from typing import TYPE_CHECKING
from zlib import crc32

import lmdb

from elastickv.storage.io.page_cache import Extent
from elastickv.storage.pages.uncached import WHOLE_SCAN

if TYPE_CHECKING:
    from tests.kit.sim.node import SimNode

COLD_SEEDS = 0.3
"""The share of the seeds whose state is not cached."""
PAGE_BYTES = 4096


@dataclass(frozen=True, slots=True)
class SlowDisk:
    cached_share: float
    """The share of the pages that are always cached."""
    kept_seconds: float
    """Any other page is evicted when it has not been used for this long."""
    latency_seconds: float
    reads_per_second: float
    writes_per_second: float = inf
    cache_pages: float = inf

    def of_node(self, seed: int, id: str) -> SlowDisk:
        rng = Random(f"slow disk/{seed}/{id}")
        return replace(
            self,
            reads_per_second=self.reads_per_second * rng.choice([1, 1, 3, 10]),
            writes_per_second=rng.choice([inf, inf, 3000, 300]),
            cache_pages=rng.choice([inf, inf, 200, 20]),
        )


def draw_slow_disk(seed: int) -> SlowDisk | None:
    """Return None if the whole state is cached."""
    rng = Random(f"slow disk/{seed}")
    if rng.random() >= COLD_SEEDS:
        return None
    return SlowDisk(
        cached_share=rng.choice([0.0, 0.0, 0.5, 0.9]),
        kept_seconds=rng.choice([0.002, 0.05, 0.05, 1.0]),
        latency_seconds=rng.choice([0.0001, 0.001, 0.003]),
        reads_per_second=rng.choice([3000, 20_000]),
    )


class PageCache:
    """The cache of one process, which begins empty. It is the `file` of its extents."""

    def __init__(self, node: SimNode, disk: SlowDisk) -> None:
        self.faults = 0
        """How often the event loop has waited for the disk."""
        self.loads = 0
        """How often a page loader has."""
        self._disk = disk
        self._world, self._loop, self._clock, self._threads = node.cluster.world, node.loop, node.clock, node.threads
        self._salt = crc32(f"{node.cluster.seed}/{node.id}".encode())
        self._used_at: dict[bytes, float] = {}
        self._arrives_at: dict[bytes, float] = {}
        self._offsets: dict[bytes, int] = {}
        self._pages: list[bytes] = []
        self._disk_is_free_at = 0.0

    def has(self, page: bytes) -> bool:
        if self._world.now - self._used_at.get(page, -inf) <= self._disk.kept_seconds:
            return True
        return crc32(page, self._salt) % 1000 < 1000 * self._disk.cached_share

    def evict(self) -> None:
        """Drop all pages, apart from those that are always cached."""
        self._used_at.clear()

    def extent_of(self, page: bytes) -> Extent:
        if page not in self._offsets:
            self._offsets[page] = PAGE_BYTES * len(self._pages)
            self._pages.append(page)
        return Extent(self, self._offsets[page], PAGE_BYTES)

    def announce(self, offset: int, size: int) -> None:
        page = self._pages[offset // PAGE_BYTES]
        if not self.has(page) and page not in self._arrives_at:
            self.loads += 1
            self._arrives_at[page] = self._end_of_read(self._world.now)

    def load(self, offset: int, size: int) -> None:
        page = self._pages[offset // PAGE_BYTES]
        self.announce(offset, size)
        if (seconds := self._arrives_at.pop(page, 0.0) - self._world.now) > 0:
            self._threads.sleep(seconds)
        self._use(page, self._world.now)

    def touch(self, page: bytes) -> None:
        if not self._loop.is_in_turn:
            return
        if not self.has(page):
            self.faults += 1
            self._clock.block(self._end_of_read(self._clock.unblocked_at))
        self._use(page, self._clock.unblocked_at)

    def _use(self, page: bytes, now: float) -> None:
        self._used_at.pop(page, None)
        self._used_at[page] = now
        if len(self._used_at) > self._disk.cache_pages:
            del self._used_at[next(iter(self._used_at))]

    def charge_commit(self, removed_records: int, written_keys: int) -> None:
        """Let the thread wait that has made a commit."""
        disk = self._disk
        reads = removed_records * (1 - disk.cached_share)
        if seconds := reads / disk.reads_per_second + written_keys / disk.writes_per_second:
            self._threads.sleep(seconds)

    def _end_of_read(self, begin: float) -> float:
        """Queue a read behind the earlier ones."""
        self._disk_is_free_at = max(self._disk_is_free_at, begin) + 1 / self._disk.reads_per_second
        return max(self._disk_is_free_at, begin + self._disk.latency_seconds)


class CachedState:
    """An engine or a snapshot whose pages are all cached, whatever the cache of the real machine holds."""

    def __init__(self, state) -> None:
        self._state = state

    def get(self, key: bytes) -> bytes | None:
        return self._state.get(key)

    def scan(self, start: bytes, end: bytes, *, reverse: bool = False) -> Iterator[tuple[bytes, bytes]]:
        return self._state.scan(start, end, reverse=reverse)

    def close(self) -> None:
        self._state.close()

    def cold_pages(self) -> PagedState | None:
        return None


class PagedState(CachedState):
    """An engine or a snapshot behind a `PageCache`. It is its own `PageFinder`."""

    def __init__(self, state, cache: PageCache) -> None:
        super().__init__(state)
        self._cache = cache
        self._listed_records = None
        self._keys: list[bytes] = []

    def _pages(self) -> list[bytes]:
        """Return all keys. Like the real finder, this reports no damage, and does not fail when the state is closed."""
        records = self._state._records
        if records is not self._listed_records:
            self._listed_records = records
            try:
                self._keys = list(records.transaction.cursor().iternext(values=False))
            except lmdb.Error:
                self._keys = []
        return self._keys

    def _page_of(self, key: bytes) -> bytes:
        pages = self._pages()
        return pages[min(bisect_left(pages, key), len(pages) - 1)] if pages else b""

    def get(self, key: bytes) -> bytes | None:
        self._cache.touch(self._page_of(key))
        return self._state.get(key)

    def scan(self, start: bytes, end: bytes, *, reverse: bool = False) -> Iterator[tuple[bytes, bytes]]:
        self._cache.touch(self._page_of(end if reverse else start))
        for pair in self._state.scan(start, end, reverse=reverse):
            self._cache.touch(pair[0])
            yield pair

    def cold_pages(self) -> PagedState:
        return self

    def of_key(self, key: bytes) -> list[Extent]:
        if (real := self._state.cold_pages()) is not None:
            real.of_key(key)  # for its proofs that keys are missing
        return self._extents([self._page_of(key)])

    def of_file(self) -> Iterator[Extent | None]:
        return (None if self._cache.has(page) else self._cache.extent_of(page) for page in self._pages())

    def of_range(self, start: bytes, end: bytes, reverse: bool, records: int) -> tuple[list[Extent], int]:
        pages = self._pages()
        low, high = bisect_left(pages, start), bisect_left(pages, end) if end else len(pages)
        scanned = pages[max(low, high - records) : high] if reverse else pages[low : min(high, low + records)]
        extents = self._extents([self._page_of(end if reverse else start), *scanned])
        return extents, records if len(scanned) == records else WHOLE_SCAN

    def has_sample(self, draw: int) -> bool:
        pages = self._pages()
        return not pages or self._cache.has(pages[draw % len(pages)])

    def _extents(self, pages: list[bytes]) -> list[Extent]:
        return [self._cache.extent_of(page) for page in dict.fromkeys(pages) if not self._cache.has(page)]
