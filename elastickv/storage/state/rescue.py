"""Reads what is still intact in a damaged state, without LMDB, which may end the process and cannot skip a page."""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path
from struct import error as StructError
from typing import Final

from elastickv.storage.checksums import checked, split_mark
from elastickv.storage.codec import Corruption, decode_applied
from elastickv.storage.deleted_ranges import DeletedRanges, split_deleted
from elastickv.storage.pages.checking import APPLIED_KEY, DATA, MARK
from elastickv.storage.pages.layout import LEAF, PAGE_HEADER_BYTES, Database, Node, newest_meta, nodes_of
from elastickv.storage.state.environment import DATA_FILE

_UNREADABLE: Final = (OSError, OverflowError, StructError, ValueError)

Pair = tuple[bytes, bytes]


class Rescue:
    """A reader of a damaged state, which never changes the file. Must be closed."""

    def __init__(self, state_dir: Path) -> None:
        """Open the state. Raises OSError, and Corruption if the applied index of the state cannot be read."""
        self.skipped = 0
        """How many intact records of deleted ranges the last call of `records` has passed."""
        self._file = (state_dir / DATA_FILE).open("rb", buffering=0)
        try:
            self._size = os.fstat(self._file.fileno()).st_size
            meta = newest_meta(self._read)
            self._page_bytes = meta.page_bytes
            databases = self._small_tree(meta.root)
            data = Database.of(databases[DATA])
            self.record_count, self._root = data.records, data.root
            self._bound, mark = split_mark(self._small_tree(Database.of(databases[MARK]).root)[APPLIED_KEY])
            deleted, applied = split_deleted(mark)
            self.applied, self._deleted = decode_applied(applied), DeletedRanges(deleted)
        except (*_UNREADABLE, KeyError, Corruption) as error:
            self.close()
            raise Corruption("the header of the state cannot be read") from error

    def close(self) -> None:
        self._file.close()

    def records(self, start: bytes = b"") -> Iterator[Pair | None]:
        """Yield the intact records, beginning somewhere before `start`, and None wherever some may be missing."""
        last, self.skipped = b"", 0
        for pair in self._walk(self._root, start, set()) if self.record_count else ():
            if pair is None:
                yield None
                continue
            key, stored = pair
            try:
                value = checked(key, stored) if key < self._bound else stored
            except Corruption:
                yield None
                continue
            if key <= last:
                yield None
            last = key
            if self._deleted.has(key):
                self.skipped += 1
            else:
                yield key, value

    def whole_range(self, start: bytes, end: bytes) -> dict[bytes, bytes | None]:
        """Return all records of a small range. Raises Corruption if one may be missing."""
        found: dict[bytes, bytes | None] = {}
        whole = True
        for pair in self.records(start):
            if pair is None:
                whole = False
            elif pair[0] >= end:
                break
            elif pair[0] >= start:
                found[pair[0]] = pair[1]
            elif not found:
                whole = True
        if not whole:
            raise Corruption("records are damaged")
        return found

    def _small_tree(self, root: int) -> dict[bytes, bytes]:
        return dict(filter(None, self._walk(root, b"", set())))

    def _walk(self, number: int, start: bytes, branches: set[int]) -> Iterator[Pair | None]:
        try:
            page = self._read(number * self._page_bytes, self._page_bytes)
            kind, nodes = nodes_of(page, number)
        except _UNREADABLE:
            yield None
            return
        if number in branches:
            yield None
        elif kind == LEAF:
            yield from (self._record(page, node) for node in nodes)
        else:
            branches.add(number)  # damage may have created a cycle
            for position, node in enumerate(nodes):
                if start and position + 2 < len(nodes) and nodes[position + 2].key <= start:
                    yield None
                else:
                    # The upper bits are 0 below 16 TB, so damage to them need not hide the child.
                    yield from self._walk(node.child & 0xFFFFFFFF, start, branches)

    def _record(self, page: bytes, node: Node) -> Pair | None:
        try:
            if (first := node.overflow_page(page)) is None:
                value = page[node.end : node.end + node.value_bytes]
            else:
                value = self._read(first * self._page_bytes + PAGE_HEADER_BYTES, node.value_bytes)
        except _UNREADABLE:
            return None
        return (node.key, value) if node.key and len(value) == node.value_bytes else None

    def _read(self, offset: int, size: int) -> bytes:
        return os.pread(self._file.fileno(), size, offset) if offset + size <= self._size else b""
