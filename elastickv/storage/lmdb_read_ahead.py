"""Lets the kernel load the pages of an LMDB database shortly before a scan needs them.

The pages are not in the order of their keys, so a scan of a cold file would wait for the disk for each of them. The
branch pages of the tree say which pages come next. Only a few of these are requested at a time, so this also works for
a file that is larger than the memory. The requests are only advice: an unexpected page ends the read-ahead, and the
scan goes on.
"""

from __future__ import annotations

import os
from collections.abc import Generator, Iterator
from contextlib import suppress
from itertools import islice
from pathlib import Path
from struct import error as StructError
from typing import Final

from elastickv.storage.lmdb_pages import PAGE_HEADER_BYTES, Database, nodes_of

WINDOW_BYTES: Final = 16 << 20
_GAP_PAGES: Final = 4
"""One request that includes up to this many unneeded pages is faster than two requests."""

Run = tuple[int, int]
"""A range of pages: the first page, and the page after the last."""


class ReadAhead:
    def __init__(self, file: Path, database: bytes, page_bytes: int) -> None:
        """`database` is the record that describes the database, from a transaction that stays open during the scan.
        `page_bytes` is the page size of the file."""
        self._file = file
        self._page_bytes = page_bytes
        try:
            tree = Database.of(database)
        except StructError:
            tree = Database()
        self._depth, self._root = tree.depth, tree.root
        self._gap_pages = _GAP_PAGES
        # Only the leaves know the pages of large values, and reading them twice is not worth it for a few.
        self._large_values = tree.overflow_pages * 10 > tree.leaf_pages

    def beside(self, pairs: Iterator[tuple[bytes, bytes]]) -> Iterator[tuple[bytes, bytes]]:
        """Yield the pairs of a scan of the whole database, and request the pages WINDOW_BYTES ahead of the scan."""
        with self._file.open("rb", buffering=0) as file:
            descriptor = file.fileno()
            os.posix_fadvise(descriptor, 0, 0, os.POSIX_FADV_RANDOM)
            requests = self._requests(descriptor)
            ahead: list[tuple[bytes, int]] = []
            key = b""
            while True:
                ahead = [request for request in ahead if request[0] > key]
                size = sum(request[1] for request in ahead)
                while size < WINDOW_BYTES and (request := next(requests, None)):
                    ahead.append(request)
                    size += request[1]
                # About a quarter of the window; or everything, if all pages have been requested.
                until = ahead[len(ahead) // 4][0] if ahead else None
                for pair in pairs:
                    yield pair
                    if until is not None and (key := pair[0]) >= until:
                        break
                else:
                    return

    def for_copy(self) -> Generator[int, None, None]:
        """Request some pages in each step, and yield how many bytes they are in a compact copy."""
        self._gap_pages = 0
        with suppress(OSError), self._file.open("rb", buffering=0) as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_RANDOM)
            for _, size in self._requests(file.fileno()):
                yield size

    def _requests(self, descriptor: int) -> Iterator[tuple[bytes, int]]:
        """Request some pages in each step. Yield the key at which the scan has passed these pages, and their size."""
        try:
            for key, runs in self._walk(descriptor, self._root, self._depth):
                for first, end in runs:
                    start, size = first * self._page_bytes, (end - first) * self._page_bytes
                    os.posix_fadvise(descriptor, start, size, os.POSIX_FADV_WILLNEED)
                yield key, sum(end - first for first, end in runs) * self._page_bytes
        except (OSError, OverflowError, RecursionError, StructError, ValueError):
            return

    def _walk(self, descriptor: int, number: int, depth: int) -> Iterator[tuple[bytes, list[Run]]]:
        if depth < 1:
            return
        page = os.pread(descriptor, self._page_bytes, number * self._page_bytes)
        _, nodes = nodes_of(page, number)
        children = [node.child for node in nodes] if depth > 1 else []
        for node in nodes if depth == 1 else ():
            if (first := node.overflow_page(page)) is not None:
                yield node.key, [(first, first + (PAGE_HEADER_BYTES + node.value_bytes - 1) // self._page_bytes + 1)]
        if children:
            yield (nodes[-1].key if depth == 2 else b""), _runs(children, self._gap_pages)
        if depth > 2 or self._large_values:
            for child in children:
                yield from self._walk(descriptor, child, depth - 1)


def _runs(pages: list[int], gap_pages: int) -> list[Run]:
    pages = sorted(pages)
    runs = [(pages[0], pages[0] + 1)]
    for page in islice(pages, 1, None):
        if page - runs[-1][1] <= gap_pages:
            runs[-1] = (runs[-1][0], page + 1)
        else:
            runs.append((page, page + 1))
    return runs
