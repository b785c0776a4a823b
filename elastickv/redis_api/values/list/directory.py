"""The directory of a large list: the order and sizes of all chunks between the first and the last.

A list of a million elements has about ten thousand chunks. *Pages* contain the IDs and counts of up to 256 chunks each,
and the *root* contains those of the pages. An element is thus found by its index in two steps, and a change to one
chunk writes at most one page (3 KB) and the root (12 bytes for each page). Pushes and pops at the ends change neither,
until an end chunk is full or empty, which happens once in 128 elements.

Under the prefix of the list:   r -> next page:4, then for each page  id:4 elements:8
                                p <page:4> -> for each chunk  id:8 count:2
"""

from __future__ import annotations

from bisect import bisect_right
from itertools import accumulate, chain
from struct import Struct
from typing import Final

from elastickv.kv.keyspace import read_u32, u32
from elastickv.kv.views.view import View
from elastickv.redis_api.values.decoded import DecodedCache
from elastickv.thresholds import THRESHOLDS, Thresholds

CHUNK: Final = b"c"
_ROOT: Final = b"r"
_PAGE: Final = b"p"
_ROOT_ENTRY: Final = Struct(">IQ")
_PAGE_ENTRY: Final = Struct(">QH")
_DECODED: Final = 3
"""A decoded page needs this many times its stored size as additional memory."""
_PAGES_ENTRIES: Final = tuple(Struct(">" + "QH" * count) for count in range(Thresholds().page_chunks + 1))

Chunk = tuple[int, int]
"""(ID, number of elements)."""


def page_key(prefix: bytes, page: int) -> bytes:
    return prefix + _PAGE + u32(page)


def chunks_of_page(stored: bytes) -> tuple[Chunk, ...]:
    return tuple(_PAGE_ENTRY.iter_unpack(stored))


class Directory:
    """The directory of one list. Pages are read when they are needed, and written by `save`."""

    def __init__(self, view: View, prefix: bytes, cache: DecodedCache, *, empty: bool, first_page: int = 0) -> None:
        """`empty`: the list has no chunks between its ends, so nothing is read, and IDs begin at `first_page`."""
        self._view = view
        self._cache = cache
        self._prefix = prefix
        self._pages: dict[int, list[Chunk]] = {}
        """The pages that have been read, by ID."""
        self._changed: set[int] = set()
        self._gone: set[int] = set()
        self._root_changed = False
        self._was_stored = not empty
        self.order: list[int] = []
        """The IDs of all pages in order."""
        self.totals: list[int] = []
        """The number of elements in each page, in the same order."""
        self._next = first_page
        if not empty:
            root = view.get(prefix + _ROOT)
            assert root is not None, "a list with more than two chunks has a directory"
            self._next = read_u32(root)
            for page, total in _ROOT_ENTRY.iter_unpack(root[4:]):
                self.order.append(page)
                self.totals.append(total)

    def page(self, page_index: int) -> list[Chunk]:
        """The chunks of the page at this index of `order`. Callers must change them only with `replace`."""
        page = self.order[page_index]
        chunks = self._pages.get(page)
        if chunks is None:
            key = page_key(self._prefix, page)
            stored = self._view.get(key)
            assert stored is not None, "every page in the root exists"
            known: tuple[Chunk, ...] | None = self._cache.known(key, stored)
            if known is None:
                known = chunks_of_page(stored)
                self._cache.put(key, stored, known, _DECODED * len(stored))
            chunks = self._pages[page] = list(known)
        return chunks

    def locate(self, index: int) -> tuple[int, int, int]:
        """Find an element: (page, chunk, offset). Index 0 is the first element after the head chunk."""
        for page_index, total in enumerate(self.totals):
            if index < total:
                for at, (_, count) in enumerate(self.page(page_index)):
                    if index < count:
                        return page_index, at, index
                    index -= count
            index -= total
        raise IndexError(index)

    def replace(self, page_index: int, at: int, chunks: list[Chunk]) -> None:
        """Replace one chunk by any number of chunks."""
        page = self.page(page_index)
        self.totals[page_index] += sum(count for _, count in chunks) - page[at][1]
        page[at : at + 1] = chunks
        self._settle(page_index)

    def add_first(self, chunk: Chunk) -> None:
        if not self.order or len(self.page(0)) >= THRESHOLDS.page_chunks:
            self._insert_page(0, [])
        self.page(0).insert(0, chunk)
        self.totals[0] += chunk[1]
        self._settle(0)

    def add_last(self, chunk: Chunk) -> None:
        if not self.order or len(self.page(len(self.order) - 1)) >= THRESHOLDS.page_chunks:
            self._insert_page(len(self.order), [])
        self.page(len(self.order) - 1).append(chunk)
        self.totals[-1] += chunk[1]
        self._settle(len(self.order) - 1)

    def take_first(self) -> Chunk | None:
        if not self.order:
            return None
        chunk = self.page(0)[0]
        self.replace(0, 0, [])
        return chunk

    def take_last(self) -> Chunk | None:
        if not self.order:
            return None
        page_index = len(self.order) - 1
        page = self.page(page_index)
        chunk = page[-1]
        self.replace(page_index, len(page) - 1, [])
        return chunk

    def pages_within(self, elements: int, *, left: bool) -> int:
        """How many pages at this end have at most this many elements together."""
        return bisect_right(list(accumulate(self.totals if left else reversed(self.totals))), elements)

    def cut_off(self, pages: int, *, left: bool) -> tuple[list[int], int]:
        """Take unchanged pages out of the root, and leave their records. Returns their IDs and number of elements."""
        start = 0 if left else len(self.order) - pages
        taken, elements = self.order[start : start + pages], sum(self.totals[start : start + pages])
        del self.order[start : start + pages], self.totals[start : start + pages]
        self._root_changed = True
        return taken, elements

    def _insert_page(self, page_index: int, chunks: list[Chunk]) -> None:
        page = self._next
        self._next += 1
        self._pages[page] = chunks
        self.order.insert(page_index, page)
        self.totals.insert(page_index, sum(count for _, count in chunks))
        self._changed.add(page)

    def _settle(self, page_index: int) -> None:
        """After a change to a page: remove it if it is empty, split it if it is too large."""
        self._root_changed = True
        page = self.order[page_index]
        chunks = self._pages[page]
        if not chunks:
            del self.order[page_index], self.totals[page_index], self._pages[page]
            self._changed.discard(page)
            self._gone.add(page)
            return
        self._changed.add(page)
        if len(chunks) > THRESHOLDS.page_chunks:
            half = len(chunks) // 2
            second_half = chunks[half:]
            del chunks[half:]
            self._insert_page(page_index + 1, second_half)
            self.totals[page_index] -= self.totals[page_index + 1]

    def save(self) -> None:
        if not self._root_changed:
            return
        view, prefix = self._view, self._prefix
        for page in self._gone:
            view.delete(page_key(prefix, page))
        for page in self._changed:
            chunks = self._pages[page]
            view.put(page_key(prefix, page), _PAGES_ENTRIES[len(chunks)].pack(*chain.from_iterable(chunks)))
        if self.order:
            entries = map(_ROOT_ENTRY.pack, self.order, self.totals)
            view.put(prefix + _ROOT, u32(self._next) + b"".join(entries))
        elif self._was_stored:
            view.delete(prefix + _ROOT)
        self._changed.clear()
        self._gone.clear()
        self._root_changed = False
        self._was_stored = bool(self.order)
