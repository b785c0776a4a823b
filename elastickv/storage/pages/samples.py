"""Estimates how much of the database file a range of keys takes, from a few random paths through the B+ tree.

The *draws* of a range are spread evenly over the children of each page. If a page has more children than draws, each
chosen child stands for those that were passed over. The children at both ends of the range are always visited, so the
size of a range with few leaves is exact, and the pages that are read depend only on the draws and the depth.

A record is charged with its share of the free space in its leaf, so the sizes of all records add up to about
`Engine.used_bytes`. A few very large values among many small records may be missed, because only a leaf shows them.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterator
from functools import lru_cache
from itertools import accumulate
from random import Random
from typing import Final, NamedTuple

from elastickv.storage.pages.layout import (
    BRANCH,
    IN_OVERFLOW_PAGES,
    LEAF,
    NODE,
    PAGE_HEADER_BYTES,
    PAGE_NUMBER,
    Database,
    node_offsets,
)

_KEPT_PAGES: Final = 64


class Sample(NamedTuple):
    key: bytes
    size_bytes: float
    """The space that this record takes."""
    weight: float
    """For how many records it stands. The sum of `weight * f(key)` estimates the sum of `f` over the range."""


class _Page(NamedTuple):
    data: bytes
    offsets: tuple[int, ...]

    def key_at(self, offset: int) -> bytes:
        start = offset + NODE.size
        return self.data[start : start + NODE.unpack_from(self.data, offset)[2]]

    def child(self, index: int) -> int:
        low, high, _ = NODE.unpack_from(self.data, self.offsets[index])
        return int(high << 32 | low)

    def record_sizes(self, offsets: tuple[int, ...]) -> list[float]:
        page_bytes = len(self.data)
        with_free_space = page_bytes / (page_bytes - min(self.offsets))
        sizes = []
        for offset in offsets:
            value_bytes, flags, key_bytes = NODE.unpack_from(self.data, offset)
            if flags & IN_OVERFLOW_PAGES:
                overflow_bytes = -(-(PAGE_HEADER_BYTES + value_bytes) // page_bytes) * page_bytes
                sizes.append((NODE.size + key_bytes + PAGE_NUMBER.size) * with_free_space + overflow_bytes)
            else:
                sizes.append((NODE.size + key_bytes + value_bytes) * with_free_space)
        return sizes


class TreeSamples:
    """The tree of one transaction. The methods wait for the disk. They raise ValueError and struct.error for a page
    that makes no sense, and whatever `read_page` raises."""

    def __init__(self, read_page: Callable[[int], bytes], database: Database, rng: Random) -> None:
        self._read_page = read_page
        self._database = database
        self._rng = rng
        self._page = lru_cache(_KEPT_PAGES)(self._load)

    def size_bytes(self, start: bytes, end: bytes, draws: int) -> float:
        """Estimate the space of the records with start <= key < end."""
        return sum(sample.size_bytes * sample.weight for sample in self.draw(start, end, draws))

    def draw(self, start: bytes, end: bytes, draws: int) -> Iterator[Sample]:
        """Yield about `draws` records with start <= key < end, or fewer. In a leaf, larger records are more likely."""
        if self._database.depth and start < end:
            yield from self._draw(self._database.root, self._database.depth, start, end, draws, 1.0)

    def _load(self, number: int, kind: int) -> _Page:
        data = self._read_page(number)
        return _Page(data, node_offsets(data, number, kind))

    def _draw(self, number: int, height: int, start: bytes, end: bytes, draws: int, weight: float) -> Iterator[Sample]:
        """`start` and `end` are empty if the range has all keys of the page on that side."""
        page = self._page(number, LEAF if height == 1 else BRANCH)
        if height == 1:
            yield from self._of_leaf(page, start, end, draws, weight)
            return
        # The key of a node is the lowest one that its child may have. The first node has no key.
        first = bisect_right(page.offsets, start, 1, key=page.key_at) - 1
        last = (bisect_left(page.offsets, end, 1, key=page.key_at) if end else len(page.offsets)) - 1
        inner = range(first + bool(start), last + 1 - bool(end))
        chosen = dict.fromkeys([first] * bool(start) + [last] * bool(end), 1.0)
        if count := min(len(inner), draws):
            stride, shift = len(inner) / count, self._rng.random()
            chosen |= {inner[int((turn + shift) * stride)]: stride for turn in range(count)}
        for index, children in sorted(chosen.items()):
            low, high = start if index == first else b"", end if index == last else b""
            share = max(draws // len(chosen), 1)
            yield from self._draw(page.child(index), height - 1, low, high, share, weight * children)

    def _of_leaf(self, page: _Page, start: bytes, end: bytes, draws: int, weight: float) -> Iterator[Sample]:
        first = bisect_left(page.offsets, start, key=page.key_at) if start else 0
        offsets = page.offsets[first : bisect_left(page.offsets, end, key=page.key_at) if end else None]
        sizes = page.record_sizes(offsets)
        if len(offsets) <= draws:
            yield from (Sample(page.key_at(offset), size, weight) for offset, size in zip(offsets, sizes, strict=True))
            return
        ends = list(accumulate(sizes))
        stride, shift = ends[-1] / draws, self._rng.random()
        for turn in range(draws):
            index = bisect_left(ends, (turn + shift) * stride, hi=len(ends) - 1)
            yield Sample(page.key_at(offsets[index]), sizes[index], weight * stride / sizes[index])
