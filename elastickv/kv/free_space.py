"""How much of the disk and of maxmemory is left for clients, and so what background work may take or must give back.

| left until writes are refused | what background work does (`kv.background.scheduler`) |
|---|---|
| less than two margins | Work that needs space waits. If it has begun with less than four, it takes half of that. |
| less than one margin: space is *short* | Work that frees space hurries, and gives up history that nothing promises. |

The margin is a quarter of the disk's reserve, or 1/32 of maxmemory. A cache that can evict keys is never short.
Work that needs space always leaves one margin of the disk.
"""

from __future__ import annotations

from collections.abc import Callable
from operator import attrgetter
from typing import Final, NamedTuple

_OVERHEAD: Final = 2
"""Records take up to this many times their size, in half-empty pages or until their flush."""
_STEP_SHARE: Final = 2
"""A step takes at most this fraction of what its work may still take, because the space is measured later."""


class Left(NamedTuple):
    size_bytes: int = 1 << 62
    """What can be added until writes are refused, or keys are evicted. May be negative."""
    margin_bytes: int = 0
    can_evict: bool = False

    def exhausted(self) -> Left:
        """Return what is left while writes are refused, which lasts until the margin is free again."""
        return Left(min(self.size_bytes, 0), self.margin_bytes)

    @property
    def shortage(self) -> float:
        """0 while the margin is left, and 1 when nothing is."""
        if self.can_evict or self.size_bytes >= max(self.margin_bytes, 1):
            return 0.0
        return 1 - max(self.size_bytes, 0) / max(self.margin_bytes, 1)


class Room:
    """The disk and maxmemory of a node, for all APIs. Whoever measures one of them calls `notice` afterwards."""

    def __init__(self) -> None:
        self.disk = Left()
        self.free_page_bytes = 0
        """The part of `disk` that is within the database file, which a long read may keep from being used again."""
        self.memory: Callable[[], Left] = Left
        self.can_lend = True
        """Whether the disk, even if it is full, has space for records that are a step towards freeing more."""
        self.shortage = 0.0
        """The greater `Left.shortage`, at the last `notice`."""
        self.margin_bytes = 0
        """The margin of the limit with that shortage."""
        self.on_shorter: list[Callable[[], None]] = []

    def notice(self) -> None:
        before, left = self.shortage, max(self.disk, self.memory(), key=attrgetter("shortage"))
        self.shortage, self.margin_bytes = left.shortage, left.margin_bytes
        if self.shortage > before:
            for hook in self.on_shorter:
                hook()


class Claim:
    """What one kind of work may take of the disk or of maxmemory, from its beginning until it is done."""

    def __init__(self, least_kept_bytes: int) -> None:
        self._kept_bytes = least_kept_bytes
        """What stays for the clients."""

    def missing_bytes(self, left: Left, size_bytes: int) -> int:
        """Return how much must be freed so that records of this size, or at least a few, can be added; 0 if nothing."""
        self._kept_bytes = max(self._kept_bytes, min(2 * left.margin_bytes, left.size_bytes // 2))
        needed_bytes = _OVERHEAD * size_bytes
        if left.size_bytes - needed_bytes > self._kept_bytes:
            return 0
        return max(needed_bytes + 2 * left.margin_bytes - left.size_bytes, 0) + 1

    def step_bytes(self, left: Left) -> int:
        """Return the size of the records that the next step may add."""
        return (left.size_bytes - self._kept_bytes) // (_OVERHEAD * _STEP_SHARE)
