"""Reads what is still sound in a damaged state, without LMDB, which may end the process and cannot skip a page."""

from __future__ import annotations

import mmap
import os
from collections.abc import Iterator
from pathlib import Path
from struct import Struct
from struct import error as StructError
from typing import Final

from elastickv.storage.checksums import checked, split_mark
from elastickv.storage.codec import Corruption, decode_applied
from elastickv.storage.lmdb_engine import APPLIED_KEY, DATA, MARK
from elastickv.storage.lmdb_env import DATA_FILE

# MDB_meta, MDB_db, MDB_page and MDB_node in mdb.c of LMDB 0.9, on processors with 64 bits.
_PAGE_BYTES: Final = min(mmap.PAGESIZE, 32 << 10)
_MAGIC: Final = 0xBEEFC0DE
_HEADER: Final = Struct("=16xI108xQ8xQ")
"""The magic number, the root of the list of databases, and the number of the transaction."""
_DATABASE: Final = Struct("=32xQQ")
"""The number of records, and the root."""
_PAGE: Final = Struct("=Q2xHH2x")
"""Its number, its kind, and the end of the offsets of its nodes, which follow."""
_NODE: Final = Struct("=IHH")
"""The child in a branch, or the size of the value and flags in a leaf; then the size of the key, which follows."""
_PAGE_NUMBER: Final = Struct("=Q")
_BRANCH: Final = 1
_LEAF: Final = 2
_IN_OVERFLOW_PAGES: Final = 1
_UNREADABLE: Final = (OSError, OverflowError, StructError)

Pair = tuple[bytes, bytes]


class Rescue:
    """Must be closed. It never changes the file."""

    def __init__(self, state_dir: Path) -> None:
        """Raises OSError, and Corruption if it is unknown to which entry of the log the state belongs."""
        self._file = (state_dir / DATA_FILE).open("rb", buffering=0)
        try:
            self._size = os.fstat(self._file.fileno()).st_size
            headers = [_HEADER.unpack(self._read(page * _PAGE_BYTES, _HEADER.size)) for page in (0, 1)]
            _, root = max((transaction, root) for magic, root, transaction in headers if magic == _MAGIC)
            databases = self._small_tree(root)
            self.record_count, self._root = _DATABASE.unpack(databases[DATA])
            self._bound, mark = split_mark(self._small_tree(_DATABASE.unpack(databases[MARK])[1])[APPLIED_KEY])
            self.applied = decode_applied(mark)
        except (*_UNREADABLE, ValueError, KeyError, Corruption) as error:
            self.close()
            raise Corruption("the header of the state cannot be read") from error

    def close(self) -> None:
        self._file.close()

    def records(self, start: bytes = b"") -> Iterator[Pair | None]:
        """Yield the sound records, beginning somewhere before `start`, and None wherever some may be missing."""
        last = b""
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
            page = self._read(number * _PAGE_BYTES, _PAGE_BYTES)
            found, kind, end = _PAGE.unpack_from(page)
            offsets = Struct(f"={(end - _PAGE.size) // 2}H").unpack_from(page, _PAGE.size)
        except _UNREADABLE:
            yield None
            return
        if found != number or kind not in (_BRANCH, _LEAF) or not offsets or number in branches:
            yield None
        elif kind == _LEAF:
            yield from (self._record(page, offset) for offset in offsets)
        else:
            branches.add(number)  # damage may have made a circle
            nodes = [_node(page, offset) for offset in offsets]
            for place, (child, _, _) in enumerate(nodes):
                if start and place + 2 < len(nodes) and nodes[place + 2][2] <= start:
                    yield None
                else:
                    yield from self._walk(child, start, branches)

    def _record(self, page: bytes, offset: int) -> Pair | None:
        size, flags, key = _node(page, offset)
        at = offset + _NODE.size + len(key)
        try:
            if flags & _IN_OVERFLOW_PAGES:
                value = self._read(_PAGE_NUMBER.unpack_from(page, at)[0] * _PAGE_BYTES + _PAGE.size, size)
            else:
                value = page[at : at + size]
        except _UNREADABLE:
            return None
        return (key, value) if key and len(value) == size else None

    def _read(self, offset: int, size: int) -> bytes:
        return os.pread(self._file.fileno(), size, offset) if offset + size <= self._size else b""


def _node(page: bytes, offset: int) -> tuple[int, int, bytes]:
    """A node outside of the page has no key, and the header as its child."""
    if offset + _NODE.size > len(page):
        return 0, 0, b""
    low, flags, key_bytes = _NODE.unpack_from(page, offset)
    return low, flags, page[offset + _NODE.size : offset + _NODE.size + key_bytes]
