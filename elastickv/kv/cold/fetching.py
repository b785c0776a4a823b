"""Brings the records that requests wait for into the page cache, many at a time.

A *fetch* is a list of keys and spans. For each of them, the pages that are not cached are loaded level by level
(`storage.pages.uncached`). That is only advice to the kernel's cache: the request then reads its records as usual.

Three queues take turns, so that none of them can use up the disk:

- The node's own work, and a job that holds up other writers. These fetches take turns, too.
- Small fetches of clients, in the order of their arrival.
- Large fetches of clients, one after the other. If they took turns, their pages might not fit into the memory together.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from typing import NamedTuple, Protocol

from elastickv.marks import reached
from elastickv.observability.durations import Durations
from elastickv.storage.io.page_cache import Extent
from elastickv.storage.io.page_loaders import PageLoaders
from elastickv.thresholds import THRESHOLDS


class Span(NamedTuple):
    """The first `records` of a scan."""

    start: bytes
    end: bytes
    reverse: bool
    records: int


class PageFinder(Protocol):
    """Finds the parts of a state that are not cached. See `storage.pages.uncached.ColdPages`."""

    def of_key(self, key: bytes) -> list[Extent]: ...

    def of_range(self, start: bytes, end: bytes, reverse: bool, records: int) -> tuple[list[Extent], int]: ...

    def has_sample(self, draw: int) -> bool: ...

    def of_file(self) -> Iterator[Extent | None]: ...


class PagedState(Protocol):
    def cold_pages(self) -> PageFinder | None:
        """Return None if the state cannot tell which of its parts are cached."""


class Fetch:
    def __init__(
        self, state: PagedState, wanted: Iterable[bytes | Span], on_done: Callable[[], None], began_ns: int
    ) -> None:
        self.state = state
        self.wanted: deque[bytes | Span] = deque(wanted)
        """The keys and spans that have not been begun."""
        self.unfinished = len(self.wanted)
        self.on_done: Callable[[], None] | None = on_done
        """None when the fetch has ended or was cancelled."""
        self.began_ns = began_ns


class _Lookup:
    """One key or span of a fetch."""

    def __init__(self, fetch: Fetch, wanted: bytes | Span) -> None:
        self.fetch = fetch
        self.wanted = wanted
        self.missed: list[Extent] = []
        """The first extent of each round of reads. One that comes again was loaded in vain (`disk_waits`)."""
        self.awaited_reads = 0


class Fetcher:
    """Must be used on the event loop."""

    def __init__(
        self, loaders: PageLoaders, stopwatch_ns: Callable[[], int], schedule: Callable[[Callable[[], None]], object]
    ) -> None:
        self.loaders = loaders
        self.fetched: set[bytes] = set()
        """Keys that were just fetched. The read that has waited for a key removes it, and need not look again."""
        self.waiting = 0
        """The number of fetches that have not ended."""
        self.waits = Durations()
        """How long the fetches took."""
        self._stopwatch_ns = stopwatch_ns
        self._schedule = schedule
        self._is_scheduled = False
        self._own: deque[Fetch] = deque()
        self._small: deque[Fetch] = deque()
        self._large: deque[Fetch] = deque()
        self._queues = deque((self._own, self._small, self._large))
        self._waiting_for: dict[Extent, list[_Lookup]] = {}
        self._unread: deque[Extent] = deque()
        """The extents of `_waiting_for` that no thread reads yet."""
        self._loaded: deque[_Lookup] = deque()
        """The lookups whose round of reads has ended."""
        loaders.on_loaded = self._on_loaded

    def start(
        self, state: PagedState, wanted: list[bytes | Span], on_done: Callable[[], None], *, is_own: bool = False
    ) -> Fetch:
        """Fetch at least one key or span, and call `on_done` in a later turn of the event loop."""
        fetch = Fetch(state, wanted, on_done, self._stopwatch_ns())
        self.waiting += 1
        (self._own if is_own else self._small if len(wanted) <= THRESHOLDS.small_fetch_keys else self._large).append(
            fetch
        )
        self._work_soon()
        return fetch

    def cancel(self, fetch: Fetch) -> None:
        """Drop the reads that have not begun. Does nothing if the fetch has ended."""
        if fetch.on_done is not None:
            reached("the reads of a request are dropped")
            self._end(fetch)

    def _end(self, fetch: Fetch) -> None:
        fetch.on_done = None
        fetch.wanted.clear()
        self.waiting -= 1
        self.waits.observe(self._stopwatch_ns() - fetch.began_ns)

    def _work_soon(self) -> None:
        if not self._is_scheduled:
            self._is_scheduled = True
            self._schedule(self._work)

    def _on_loaded(self, extent: Extent) -> None:
        for lookup in self._waiting_for.pop(extent):
            lookup.awaited_reads -= 1
            if not lookup.awaited_reads:
                self._loaded.append(lookup)
        self._work_soon()

    def _work(self) -> None:
        self._is_scheduled = False
        end = self._stopwatch_ns() + THRESHOLDS.slice_ns
        has_more = True
        try:
            while (has_more := self._step()) and self._stopwatch_ns() < end:
                pass
        finally:
            self.loaders.submit()
            if has_more:
                self._work_soon()

    def _step(self) -> bool:
        """Do one thing, or return False. What has been begun goes first."""
        has_room = self.loaders.has_room
        if has_room and self._unread:
            extent = self._unread.popleft()
            if any(lookup.fetch.on_done is not None for lookup in self._waiting_for[extent]):
                self.loaders.load(extent)
            else:
                del self._waiting_for[extent]
        elif self._loaded:
            self._continue(self._loaded.popleft())
        elif has_room and (fetch := self._next_fetch()) is not None:
            self._continue(_Lookup(fetch, fetch.wanted.popleft()))
        else:
            return False
        return True

    def _next_fetch(self) -> Fetch | None:
        for _ in range(len(self._queues)):
            self._queues.rotate()
            queue = self._queues[0]
            if queue is self._own:
                queue.rotate(-1)
            while queue and not queue[0].wanted:
                queue.popleft()
            if queue:
                return queue[0]
        return None

    def _continue(self, lookup: _Lookup) -> None:
        """Request the next pages of a key or span, or finish it."""
        fetch, wanted = lookup.fetch, lookup.wanted
        on_done = fetch.on_done
        if on_done is None:
            return
        missed, most = lookup.missed, THRESHOLDS.disk_waits
        finder = fetch.state.cold_pages() if len(missed) <= most or len(missed) - len(set(missed)) < most else None
        extents = (
            []
            if finder is None
            else finder.of_key(wanted)
            if isinstance(wanted, bytes)
            else finder.of_range(*wanted)[0]
        )
        lookup.awaited_reads = len(extents)
        for extent in extents:
            if extent in self._waiting_for:
                self._waiting_for[extent].append(lookup)
            else:
                self._waiting_for[extent] = [lookup]
                self._unread.append(extent)
        if extents:
            missed.append(extents[0])
            return
        if isinstance(wanted, bytes):
            if len(self.fetched) >= 2 * THRESHOLDS.fetched_ahead_keys:
                self.fetched.clear()
            self.fetched.add(wanted)
        fetch.unfinished -= 1
        if not fetch.unfinished:
            self._end(fetch)
            on_done()
