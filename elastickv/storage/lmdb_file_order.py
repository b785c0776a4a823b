"""Reads all records of an LMDB database in the order of their pages, without LMDB, and checks the tree on the way.

After writes in random order, neighbouring keys are far apart in the file, and a scan needs a request for each page.
This reader takes two passes of large requests instead. The branch pages say where the leaves are, the first pass reads
the leaves, and the second pass reads the large values that the leaves point to.
"""

from __future__ import annotations

import marshal
from collections import defaultdict
from collections.abc import Iterator
from itertools import pairwise
from operator import lt
from pathlib import Path
from struct import error as StructError
from typing import Any, Final

from elastickv.long_work import Work
from elastickv.storage.bulk_io import BulkReader, Place, Scratch
from elastickv.storage.checksums import ALL_KEYS, checked
from elastickv.storage.codec import Corruption
from elastickv.storage.lmdb_pages import (
    BRANCH,
    IN_OVERFLOW_PAGES,
    LEAF,
    NODE,
    PAGE_HEADER_BYTES,
    PAGE_NUMBER,
    Database,
    node_offsets,
    nodes_of,
    overflow_pages,
)
from elastickv.thresholds import THRESHOLDS

Pair = tuple[bytes, bytes]
_DEEPEST: Final = 32
"""The limit of LMDB's cursors."""


class _PageList:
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


class FileOrder:
    def __init__(self, reader: BulkReader, page_bytes: int, tree: Database, bound: bytes, work: Work) -> None:
        """The records before `bound` have checksums. `work` advances by the size of each page of the tree."""
        self._reader = reader
        self._page_bytes = page_bytes
        self._tree = tree
        self._bound = bound
        self._work = work
        self._file_pages = reader.size_bytes() // page_bytes
        self._branches = self._leaves = self._overflow_pages = self._records = 0

    def records(self, scratch_directory: Path) -> Iterator[list[Pair]]:
        """Yield all keys and values, those of one page at a time. Raises Corruption, OSError and Stopped."""
        scratch = Scratch(scratch_directory, self._reader.pace)
        try:
            yield from self._read(_PageList(scratch), _PageList(scratch))
        except (ValueError, StructError, IndexError) as error:
            raise Corruption(f"a page cannot be read: {error}") from error
        finally:
            scratch.close()

    def _read(self, leaves: _PageList, large_values: _PageList) -> Iterator[list[Pair]]:
        tree, page_bytes, advance = self._tree, self._page_bytes, self._work.advance
        if tree.depth > _DEEPEST:
            raise Corruption("its tree is too deep")
        if tree.depth:
            self._find_leaves(tree.root, tree.depth, b"", ALL_KEYS, leaves)
        for entries in leaves.regions():
            pages = self._reader.extents([(entry[0] * page_bytes, page_bytes) for entry in entries])
            for (number, low, high), page in zip(entries, pages, strict=True):
                advance(page_bytes)
                yield self._records_in(page, number, low, high, large_values)
        for entries in large_values.regions():
            runs = self._reader.extents([(entry[0] * page_bytes, self._run_bytes(entry[2])) for entry in entries])
            for (number, key, size), run in zip(entries, runs, strict=True):
                advance(len(run))
                yield [(key, self._large_value(run, number, key, size))]
        if self._records != tree.records:
            raise Corruption("it has a wrong number of records")
        pages_found = self._branches, self._leaves, self._overflow_pages
        if pages_found != (tree.branch_pages, tree.leaf_pages, tree.overflow_pages):
            raise Corruption("it has a wrong number of pages")

    def _require_page(self, number: int) -> None:
        if not 2 <= number < self._file_pages:
            raise Corruption(f"page {number} is outside of the file")

    def _find_leaves(self, number: int, depth: int, low: bytes, high: bytes, leaves: _PageList) -> None:
        """List the leaves below this page, each with the range of keys that a search expects in it."""
        self._require_page(number)
        if depth == 1:
            self._leaves += 1
            leaves.add((number, low, high))
            return
        page = self._reader.read(number * self._page_bytes, self._page_bytes)
        node_offsets(page, number, BRANCH)
        _, nodes = nodes_of(page, number)
        self._branches += 1
        self._work.advance(self._page_bytes)
        # The key of the first child is not stored.
        limits = pairwise([low, *(node.key for node in nodes[1:]), high])
        for node, (first, end) in zip(nodes, limits, strict=True):
            if first >= end:
                raise Corruption("a record cannot be found by its key")
            self._find_leaves(node.child, depth - 1, first, end, leaves)

    def _records_in(self, page: bytes, number: int, low: bytes, high: bytes, large_values: _PageList) -> list[Pair]:
        """Return the records of a leaf, apart from those with large values, which are listed for the second pass."""
        keys, pairs, bound, unpack = [], [], self._bound, NODE.unpack_from
        for offset in node_offsets(page, number, LEAF):
            size, flags, key_bytes = unpack(page, offset)
            key_start = offset + NODE.size
            value_start = key_start + key_bytes
            key = page[key_start:value_start]
            keys.append(key)
            if flags == IN_OVERFLOW_PAGES:
                (first,) = PAGE_NUMBER.unpack_from(page, value_start)
                self._require_page(first)
                large_values.add((first, key, size))
            elif flags or value_start + size > len(page):
                raise Corruption(f"page {number} has a malformed record")
            else:
                stored = page[value_start : value_start + size]
                pairs.append((key, checked(key, stored) if key < bound else stored))
        if not all(map(lt, keys, keys[1:])):
            raise Corruption("its keys are not in order")
        if keys[0] < low or keys[-1] >= high:
            raise Corruption("a record cannot be found by its key")
        self._records += len(keys)
        return pairs

    def _run_bytes(self, value_bytes: int) -> int:
        return -(-(PAGE_HEADER_BYTES + value_bytes) // self._page_bytes) * self._page_bytes

    def _large_value(self, run: bytes, number: int, key: bytes, size: int) -> bytes:
        pages = overflow_pages(run, number)
        stored = run[PAGE_HEADER_BYTES : PAGE_HEADER_BYTES + size]
        if len(stored) != size or pages * self._page_bytes < len(run):
            raise Corruption(f"the value in page {number} is incomplete")
        self._overflow_pages += pages
        return checked(key, stored) if key < self._bound else stored
