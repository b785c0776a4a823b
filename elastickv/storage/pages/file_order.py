"""Reads all records of an LMDB database in the order of their pages, without LMDB, and checks the tree on the way.

After writes in random order, neighbouring keys are far apart in the file, and a scan needs a request for each page.
This reader takes two passes of large requests instead. The branch pages say where the leaves are, the first pass reads
the leaves, and the second pass reads the large values that the leaves point to.
"""

from __future__ import annotations

import marshal
from collections import defaultdict
from collections.abc import Iterator
from contextlib import closing, contextmanager
from itertools import chain, pairwise
from operator import lt
from pathlib import Path
from typing import Any, Final, NamedTuple

from elastickv.long_work import Work
from elastickv.storage.checksums import ALL_KEYS, Unpack, checked
from elastickv.storage.codec import Corruption
from elastickv.storage.io.bulk import BulkReader, Place, Scratch
from elastickv.storage.pages.layout import (
    IN_OVERFLOW_PAGES,
    MALFORMED,
    MAX_DEPTH,
    PAGE_HEADER_BYTES,
    Database,
    Page,
    overflow_pages,
    value_pages,
)
from elastickv.thresholds import THRESHOLDS

Pair = tuple[bytes, bytes]
_BATCH_BYTES: Final = 64 << 10


@contextmanager
def parsing() -> Iterator[None]:
    """Convert the errors of `layout` to Corruption."""
    try:
        yield
    except (KeyError, *MALFORMED) as error:
        raise Corruption(f"a page cannot be read: {error}") from error


class PageList:
    """Pages with what is known about them. They are added in any order, and returned in the order of the file."""

    def __init__(self, scratch: Scratch) -> None:
        self._scratch = scratch
        self._region_pages = THRESHOLDS.listed_pages
        self._in_memory: defaultdict[int, list[tuple[Any, ...]]] = defaultdict(list)
        self._count = 0
        self._on_disk: defaultdict[int, list[Place]] = defaultdict(list)

    def add(self, entry: tuple[Any, ...]) -> None:
        """`entry` begins with the number of the page."""
        self._in_memory[entry[0] // self._region_pages].append(entry)
        self._count += 1
        if self._count > THRESHOLDS.listed_pages:
            while self._in_memory:
                region, entries = self._in_memory.popitem()
                self._on_disk[region].append(self._scratch.append(marshal.dumps(entries)))
            self._count = 0

    def regions(self) -> Iterator[list[tuple[Any, ...]]]:
        for region in sorted({*self._in_memory, *self._on_disk}):
            entries = self._in_memory.pop(region, [])
            for place in self._on_disk.pop(region, ()):
                entries += marshal.loads(self._scratch.read(place))
            # Unlike `sort`, this lets the event loop's thread run in between.
            slots: list[tuple[Any, ...]] = [()] * self._region_pages
            for entry in entries:
                slots[entry[0] % self._region_pages] = entry
            ordered = list(filter(None, slots))
            if len(ordered) != len(entries):
                raise Corruption("a page is used twice")
            yield ordered


class CheckedLeaves(NamedTuple):
    """Leaves whose records have been checked already."""

    leaves: PageList
    """The page, its first and its last key, and the number of its records."""
    large_values: PageList
    """What `read_leaf` has returned for them."""


def read_leaf(
    data: bytes, number: int, bound: bytes, unpack: Unpack = bytes
) -> tuple[list[bytes], list[Pair], list[tuple[int, bytes, int]]]:
    """Return all keys, the records whose values are in the leaf, and the first page, key and size of each large value.
    Raises Corruption, and one of MALFORMED."""
    keys, pairs, large_values = [], [], []
    page = Page(data, number).at_height(1)
    for index in range(len(page.offsets())):
        key, flags = page.key(index), page.flags(index)
        keys.append(key)
        if not flags:
            stored = page.stored(index)
            pairs.append((key, checked(key, stored, unpack) if bound is ALL_KEYS or key < bound else stored))
        elif flags == IN_OVERFLOW_PAGES:
            large_values.append((page.overflow_page(index) or 0, key, page.value_bytes(index)))
        else:
            raise Corruption(f"page {number} has a malformed record")
    if not all(map(lt, keys, keys[1:])):
        raise Corruption("its keys are not in order")
    return keys, pairs, large_values


class FileOrder:
    def __init__(
        self, reader: BulkReader, page_bytes: int, tree: Database, bound: bytes, work: Work, unpack: Unpack = bytes
    ) -> None:
        """The records before `bound` have checksums. `work` advances by the size of each page of the tree. For
        `unpack`, see `checksums.checked`."""
        self._unpack = unpack
        self._reader = reader
        self._page_bytes = page_bytes
        self._tree = tree
        self._bound = bound
        self._work = work
        self._file_pages = reader.size_bytes() // page_bytes
        self._branches = self._leaves = self._overflow_pages = self._records = self._unreported_bytes = 0

    def records(self, scratch_directory: Path, known: CheckedLeaves | None = None) -> Iterator[list[Pair]]:
        """Yield all keys and values, some at a time, but not those in `known` leaves. Raises Corruption, OSError and
        Stopped."""
        with closing(Scratch(scratch_directory, self._reader.throttle)) as scratch, parsing():
            yield from self._read(PageList(scratch), known or CheckedLeaves(PageList(scratch), PageList(scratch)))

    def _read(self, leaves: PageList, known: CheckedLeaves) -> Iterator[list[Pair]]:
        tree = self._tree
        if tree.depth > MAX_DEPTH:
            raise Corruption("its tree is too deep")
        if tree.depth:
            self._find_leaves(tree.root, tree.depth, b"", ALL_KEYS, leaves)
        for entries in self._unknown(leaves, known.leaves):
            yield from self._in_batches(self._read_leaves(entries, known.large_values))
        for entries in known.large_values.regions():
            yield from self._in_batches(self._read_large_values(entries))
        if self._records != tree.records:
            raise Corruption("it has a wrong number of records")
        pages_found = self._branches, self._leaves, self._overflow_pages
        if pages_found != (tree.branch_pages, tree.leaf_pages, tree.overflow_pages):
            raise Corruption("it has a wrong number of pages")

    def _read_leaves(self, entries: list[tuple[Any, ...]], large_values: PageList) -> Iterator[list[Pair]]:
        page_bytes = self._page_bytes
        pages = self._reader.extents([(entry[0] * page_bytes, page_bytes) for entry in entries])
        for number, low, high in entries:
            keys, pairs, pointers = read_leaf(next(pages), number, self._bound, self._unpack)
            self._count_leaf(low, high, keys[0], keys[-1], len(keys))
            for pointer in pointers:
                large_values.add(pointer)
            yield pairs

    def _read_large_values(self, entries: list[tuple[Any, ...]]) -> Iterator[list[Pair]]:
        self._require_page(entries[0][0])
        self._require_page(entries[-1][0])
        runs = self._reader.extents([(entry[0] * self._page_bytes, self._run_bytes(entry[2])) for entry in entries])
        for number, key, size in entries:
            yield [(key, self._large_value(next(runs), number, key, size))]

    def _in_batches(self, pages: Iterator[list[Pair]]) -> Iterator[list[Pair]]:
        """Join the records of several pages, and report the progress. Each batch costs the caller microseconds."""
        batch: list[Pair] = []
        for pairs in pages:
            batch += pairs
            if self._unreported_bytes >= _BATCH_BYTES:
                self._report()
                yield batch
                batch = []
        self._report()
        yield batch

    def _report(self) -> None:
        self._work.advance(self._unreported_bytes)
        self._unreported_bytes = 0

    def _require_page(self, number: int) -> None:
        if not 2 <= number < self._file_pages:
            raise Corruption(f"page {number} is outside of the file")

    def _find_leaves(self, number: int, depth: int, low: bytes, high: bytes, leaves: PageList) -> None:
        """List the leaves below this page, each with the range of keys that a search expects in it."""
        self._require_page(number)
        if depth == 1:
            self._leaves += 1
            leaves.add((number, low, high))
            return
        page = Page(self._reader.read(number * self._page_bytes, self._page_bytes), number).at_height(depth)
        self._branches += 1
        self._work.advance(self._page_bytes)
        keys = [low, *[page.key(index) for index in range(1, len(page.offsets()))], high]
        for index, (first, end) in enumerate(pairwise(keys)):
            if first >= end:
                raise Corruption("a record cannot be found by its key")
            self._find_leaves(page.child(index), depth - 1, first, end, leaves)

    def _unknown(self, leaves: PageList, checked_leaves: PageList) -> Iterator[list[tuple[Any, ...]]]:
        """Yield the leaves that must be read, and count the others."""
        summaries = chain.from_iterable(checked_leaves.regions())
        summary = next(summaries, None)
        for entries in leaves.regions():
            unknown = []
            for entry in entries:
                if summary is not None and summary[0] == entry[0]:
                    self._count_leaf(entry[1], entry[2], summary[1], summary[2], summary[3])
                    summary = next(summaries, None)
                else:
                    unknown.append(entry)
            yield unknown
        if summary is not None:
            raise Corruption(f"page {summary[0]} has records, but is not in the tree")

    def _count_leaf(self, low: bytes, high: bytes, first_key: bytes, last_key: bytes, records: int) -> None:
        if first_key < low or last_key >= high:
            raise Corruption("a record cannot be found by its key")
        self._records += records
        self._unreported_bytes += self._page_bytes

    def _run_bytes(self, value_bytes: int) -> int:
        return value_pages(value_bytes, self._page_bytes) * self._page_bytes

    def _large_value(self, run: bytes, number: int, key: bytes, size: int) -> bytes:
        pages = overflow_pages(run, number)
        self._unreported_bytes += len(run)
        stored = run[PAGE_HEADER_BYTES : PAGE_HEADER_BYTES + size]
        if len(stored) != size or pages * self._page_bytes < len(run):
            raise Corruption(f"the value in page {number} is incomplete")
        self._overflow_pages += pages
        del run  # a value may have 32 MB, and `checked` copies it again
        return checked(key, stored, self._unpack) if key < self._bound else stored
