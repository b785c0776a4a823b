"""Estimates how much of the database file a range of keys takes, from a few random paths through the B+ tree.

The *draws* of a range are spread evenly over the children of each page. If a page has more children than draws, each
chosen child stands for those that were passed over. The children at both ends of the range are always visited, so the
size of a range with few leaves is exact, and the pages that are read depend only on the draws and the depth.

A record is charged with its share of the free space in its leaf, so the sizes of all records add up to about
`Engine.used_bytes`. A few very large values among many small records may be missed, because only a leaf shows them.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Iterator
from functools import lru_cache
from itertools import accumulate
from random import Random
from typing import Final, NamedTuple

from elastickv.storage.pages.layout import Database, Page, value_pages

_KEPT_PAGES: Final = 64


class Sample(NamedTuple):
    key: bytes
    size_bytes: float
    """The space that this record takes."""
    weight: float
    """For how many records it stands. The sum of `weight * f(key)` estimates the sum of `f` over the range."""


def _record_sizes(page: Page, indexes: range) -> list[float]:
    page_bytes = len(page.data)
    with_free_space = page_bytes / (page_bytes - min(page.offsets()))
    return [
        page.node_bytes(index) * with_free_space
        + (0 if page.overflow_page(index) is None else page_bytes * value_pages(page.value_bytes(index), page_bytes))
        for index in indexes
    ]


class TreeSamples:
    """The tree of one transaction. The methods wait for the disk. They raise one of `layout.MALFORMED` for a page
    that makes no sense, and whatever `read_page` raises."""

    def __init__(self, read_page: Callable[[int], bytes], database: Database, rng: Random) -> None:
        self._database = database
        self._rng = rng
        self._page = lru_cache(_KEPT_PAGES)(lambda number: Page(read_page(number), number))

    def size_bytes(self, start: bytes, end: bytes, draws: int) -> float:
        """Estimate the space of the records with start <= key < end."""
        return sum(sample.size_bytes * sample.weight for sample in self.draw(start, end, draws))

    def draw(self, start: bytes, end: bytes, draws: int) -> Iterator[Sample]:
        """Yield about `draws` records with start <= key < end, or fewer. In a leaf, larger records are more likely."""
        if self._database.depth and start < end:
            yield from self._draw(self._database.root, self._database.depth, start, end, draws, 1.0)

    def _draw(self, number: int, height: int, start: bytes, end: bytes, draws: int, weight: float) -> Iterator[Sample]:
        """`start` and `end` are empty if the range has all keys of the page on that side."""
        page = self._page(number).at_height(height)
        if height == 1:
            yield from self._of_leaf(page, start, end, draws, weight)
            return
        first, last = page.node_for(start), (page.first_from(end) if end else page.count) - 1
        inner = range(first + bool(start), last + 1 - bool(end))
        chosen = dict.fromkeys([first] * bool(start) + [last] * bool(end), 1.0)
        if count := min(len(inner), draws):
            stride, shift = len(inner) / count, self._rng.random()
            chosen |= {inner[int((turn + shift) * stride)]: stride for turn in range(count)}
        for index, children in sorted(chosen.items()):
            low, high = start if index == first else b"", end if index == last else b""
            share = max(draws // len(chosen), 1)
            yield from self._draw(page.child(index), height - 1, low, high, share, weight * children)

    def _of_leaf(self, page: Page, start: bytes, end: bytes, draws: int, weight: float) -> Iterator[Sample]:
        indexes = range(page.first_from(start), page.first_from(end) if end else page.count)
        sizes = _record_sizes(page, indexes)
        if len(indexes) <= draws:
            yield from (Sample(page.key(index), size, weight) for index, size in zip(indexes, sizes, strict=True))
            return
        ends = list(accumulate(sizes))
        stride, shift = ends[-1] / draws, self._rng.random()
        for turn in range(draws):
            index = bisect_left(ends, (turn + shift) * stride, hi=len(ends) - 1)
            yield Sample(page.key(indexes[index]), sizes[index], weight * stride / sizes[index])
