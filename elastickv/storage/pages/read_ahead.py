"""Lets the kernel load the pages of an LMDB database shortly before a scan needs them.

The pages are not in the order of their keys, so a scan of a cold file would wait for the disk for each of them. The
branch pages of the tree say which pages come next. Only a few of these are requested at a time, so this also works for
a file that is larger than the memory. Neighbouring pages are requested together, so a file that is in the order of its
keys is read at the disk's sequential speed. The requests are only advice: an unexpected page ends the read-ahead, and
the scan goes on.
"""

from __future__ import annotations

import os
from collections import deque
from collections.abc import Iterable, Iterator
from contextlib import suppress
from itertools import islice, takewhile
from pathlib import Path
from typing import Final

from elastickv.process import system_calls
from elastickv.storage.pages.layout import DATABASE_BYTES, MALFORMED, Database, Page, value_pages

WINDOW_BYTES: Final = 16 << 20
_BATCHES: Final = 4
"""The window is requested in this many batches, so that the disk has work while the scan uses the first one."""
_GAP_PAGES: Final = 12
"""One request that includes up to this many unneeded pages is faster than two requests."""
_REQUEST_BYTES: Final = 128 << 10
"""Linux ignores the part of a request that exceeds the read-ahead of the device, which is usually at least this."""

Run = tuple[int, int]
"""A range of pages: the first page, and the page after the last."""
Needed = tuple[bytes, Run]
"""Pages, and the key at which the scan needs them."""


class ReadAhead:
    def __init__(self, file: Path, database: bytes, page_bytes: int) -> None:
        """`database` is the record that describes the database, from a transaction that stays open during the scan.
        `page_bytes` is the page size of the file."""
        self._file = file
        self._page_bytes = page_bytes
        tree = Database.of(database) if len(database) == DATABASE_BYTES else Database()
        self._depth, self._root = tree.depth, tree.root
        # Only the leaves know the pages of large values, and reading them twice is not worth it for a few.
        self._large_values = tree.overflow_pages * 10 > tree.leaf_pages

    def beside(
        self,
        pairs: Iterator[tuple[bytes, bytes]],
        start: bytes = b"",
        window_bytes: int = WINDOW_BYTES,
        end: bytes = b"",
        *,
        whole_values: bool = True,
    ) -> Iterator[tuple[bytes, bytes]]:
        """Yield the pairs of a scan from the key `start` up to `end`, and request the pages `window_bytes` ahead of
        the scan. Other reads of the disk may have to wait for a whole window. Without `whole_values`, only the first
        page of a large value is requested, which is all that LMDB reads to delete it."""
        with self._file.open("rb", buffering=0) as file:
            descriptor = file.fileno()
            system_calls.advise(descriptor, 0, 0, os.POSIX_FADV_RANDOM)
            requests = self._requests(descriptor, start, end, window_bytes // _BATCHES, whole_values)
            ahead = deque(key for key, _ in islice(requests, _BATCHES))
            for pair in pairs:
                while ahead and pair[0] >= ahead[0]:
                    ahead.popleft()
                    ahead.extend(key for key, _ in islice(requests, 1))
                yield pair

    def _requests(
        self, descriptor: int, start: bytes, stop: bytes, batch_bytes: int, whole_values: bool
    ) -> Iterator[tuple[bytes, int]]:
        """Request a batch of pages in each step. Yield the key at which the scan needs its last page, and its size."""
        with suppress(OSError, RecursionError, *MALFORMED):
            needed = _before(stop, self._leaves(descriptor, self._root, self._depth, start))
            if self._large_values:
                leaves = self._requested(descriptor, needed, batch_bytes // 16)
                needed = _before(stop, self._with_values(descriptor, leaves, start, whole_values))
            for batch in self._requested(descriptor, needed, batch_bytes):
                yield batch[-1][0], sum(end - first for _, (first, end) in batch) * self._page_bytes

    def _leaves(self, descriptor: int, number: int, depth: int, start: bytes) -> Iterator[Needed]:
        """Yield the leaves below a page that may have keys from `start` on."""
        if depth == 1:
            yield start, (number, number + 1)
        elif depth > 1:
            page = self._read(descriptor, number)
            for index in range(page.node_for(start), page.count):
                yield from self._leaves(descriptor, page.child(index), depth - 1, max(start, page.key(index)))

    def _with_values(
        self, descriptor: int, leaves: Iterator[list[Needed]], start: bytes, whole: bool
    ) -> Iterator[Needed]:
        """Yield each leaf, and then the pages of its large values."""
        for batch in leaves:
            for key, run in batch:
                yield key, run
                page = self._read(descriptor, run[0])
                for index in range(page.first_from(start), page.count):
                    if (first := page.overflow_page(index)) is not None:
                        pages = value_pages(page.value_bytes(index), self._page_bytes) if whole else 1
                        yield page.key(index), (first, first + pages)

    def _requested(self, descriptor: int, needed: Iterator[Needed], batch_bytes: int) -> Iterator[list[Needed]]:
        """Yield batches of these pages, each after it has been requested."""
        page_bytes = self._page_bytes
        file_bytes = os.fstat(descriptor).st_size  # a damaged size of a value may be far larger
        while batch := _take(needed, batch_bytes // page_bytes):
            for first, end in _joined(run for _, run in batch):
                for offset in range(first * page_bytes, min(end * page_bytes, file_bytes), _REQUEST_BYTES):
                    size = min(end * page_bytes - offset, _REQUEST_BYTES)
                    system_calls.advise(descriptor, offset, size, os.POSIX_FADV_WILLNEED)
            yield batch

    def _read(self, descriptor: int, number: int) -> Page:
        return Page(os.pread(descriptor, self._page_bytes, number * self._page_bytes), number)


def _before(end: bytes, needed: Iterator[Needed]) -> Iterator[Needed]:
    return takewhile(lambda one: one[0] < end, needed) if end else needed


def _take(needed: Iterator[Needed], pages: int) -> list[Needed]:
    batch = []
    for key, (first, end) in needed:
        batch.append((key, (first, end)))
        pages -= end - first
        if pages <= 0:
            break
    return batch


def _joined(runs: Iterable[Run]) -> list[Run]:
    joined: list[Run] = []
    for first, end in sorted(runs):
        if joined and first - joined[-1][1] <= _GAP_PAGES:
            joined[-1] = (joined[-1][0], end)
        else:
            joined.append((first, end))
    return joined
