"""A compact copy of one transaction of an LMDB file, which is read in one pass, in the order of the file.

The copy has the pages that are in use, in their present order and without the free pages between them. If pages 2, 3
and 7 are in use, page 7 becomes page 4, and so do the pointers to it. LMDB's own compact copy follows the tree instead,
which takes a request for each page, and it can only be read from its beginning.
"""

from __future__ import annotations

from array import array
from itertools import accumulate
from typing import Final

from elastickv.storage.codec import Corruption
from elastickv.storage.io.bulk import BulkReader, Part
from elastickv.storage.pages.checking import databases_of
from elastickv.storage.pages.file_order import parsing
from elastickv.storage.pages.layout import PAGE_HEADER_BYTES, Header, Page, overflow_pages, renumber, value_pages
from elastickv.thresholds import THRESHOLDS

_GROUP_PAGES: Final = 64
_META_PAGES: Final = 2
_MAX_UNWRITTEN_PAGES: Final = 1 << 22
"""An intact file may lack its last pages, if one transaction has allocated and freed them."""


class CompactPages:
    """The methods raise Corruption, OSError and Stopped."""

    def __init__(self, reader: BulkReader, header: Header) -> None:
        """Read the list of free pages. The transaction must stay open as long as this object is used."""
        self._reader = reader
        self._header = header
        self._page_bytes = header.page_bytes
        if header.last_page > reader.size_bytes() // header.page_bytes + _MAX_UNWRITTEN_PAGES:
            raise Corruption("its last page is far beyond the end of the file")
        used = self._used = bytearray(b"\1") * (header.last_page + 1)
        with parsing():
            if header.free.depth:
                self._note_free_pages(header.free.root)
        counts = (used.count(1, first, first + _GROUP_PAGES) for first in range(0, len(used), _GROUP_PAGES))
        self._used_before = array("Q", accumulate(counts, initial=0))
        """For each group of pages: how many earlier pages are in use."""
        pages = self._used_before[-1]
        if pages != _META_PAGES + header.main.pages + sum(tree.pages for tree in databases_of(reader, header).values()):
            raise Corruption("its list of free pages is wrong")
        self.size_bytes = pages * header.page_bytes
        self._block_pages = max(THRESHOLDS.bulk_request_bytes // header.page_bytes, _META_PAGES)
        self._starts = [(0, 0)]
        """For each block that has been reached: the page of the file at which it begins, and how many of its first
        pages continue a large value."""
        self._last_block = -1, b""

    def read(self, offset: int, size: int) -> bytes:
        """Return up to `size` bytes, and none at the end. Going back costs nothing; skipping ahead reads the gap."""
        if offset >= self.size_bytes:
            return b""
        number, skipped = divmod(offset, self._block_pages * self._page_bytes)
        with parsing():
            while number >= len(self._starts):
                self._block(len(self._starts) - 1)
            if self._last_block[0] != number:
                self._last_block = number, self._block(number)
        return self._last_block[1][skipped : skipped + size]

    def free_bytes_for(self, value_bytes: int) -> int:
        """Return the size of the free pages that values of this size can use. Each value needs adjacent pages."""
        pages = value_pages(value_bytes, self._page_bytes)
        return self._used.count(bytes(pages)) * pages * self._page_bytes

    def _note_free_pages(self, number: int) -> None:
        """Mark the pages as unused that this page of the free list names, and the pages of that list itself."""
        page = Page(self._reader.read(number * self._page_bytes, self._page_bytes), number)
        self._note_free(number)
        for index in range(page.count):
            if not page.is_leaf:
                self._note_free_pages(page.child(index))
                continue
            value = page.stored(index)
            if (first := page.overflow_page(index)) is not None:
                run = self._reader.read(first * self._page_bytes, PAGE_HEADER_BYTES + page.value_bytes(index))
                value = run[PAGE_HEADER_BYTES:]
                for own in range(first, first + overflow_pages(run, first)):
                    self._note_free(own)
            numbers = array("Q", value)  # their count comes first
            for free in numbers[1 : 1 + numbers[0]]:
                self._note_free(free)

    def _note_free(self, number: int) -> None:
        if number < _META_PAGES or not self._used[number]:
            raise Corruption("its list of free pages is wrong")
        self._used[number] = 0

    def _new_number(self, number: int) -> int:
        if not self._used[number]:
            raise Corruption(f"page {number} is both free and in use")
        group = number // _GROUP_PAGES
        return self._used_before[group] + self._used.count(1, group * _GROUP_PAGES, number)

    def _block(self, block_number: int) -> bytes:
        page_bytes = self._page_bytes
        begin, continued = self._starts[block_number]
        extents = self._extents_from(begin)
        block = bytearray().join(self._reader.extents(extents))
        if len(block) != sum([size for _, size in extents]):
            raise Corruption("the file ends before its last page")
        if not block_number:
            root = self._new_number(self._header.main.root)
            block[: _META_PAGES * page_bytes] = self._header.compact(root, self.size_bytes // page_bytes)
            continued = _META_PAGES
        view, at = memoryview(block), 0
        for offset, size in extents:
            for number in range(offset // page_bytes, (offset + size) // page_bytes):
                if continued:
                    continued -= 1
                else:
                    continued = renumber(view[at : at + page_bytes], number, self._new_number)
                at += page_bytes
        if block_number + 1 == len(self._starts):
            self._starts.append((sum(extents[-1]) // page_bytes, continued))
        return bytes(block)

    def _extents_from(self, page: int) -> list[Part]:
        """Return the parts of the file that have the next block."""
        used, wanted = self._used, self._block_pages
        extents = []
        while wanted and (first := used.find(1, page)) >= 0:
            page = used.find(0, first, first + wanted)
            if page < 0:
                page = min(first + wanted, len(used))
            extents.append((first * self._page_bytes, (page - first) * self._page_bytes))
            wanted -= page - first
        return extents
