"""The layout of LMDB's file, for the code that reads it without LMDB.

These are MDB_meta, MDB_db, MDB_page and MDB_node in mdb.c of LMDB 0.9, on processors with 64 bits. A file keeps the
page size of the machine that has created it, also when a snapshot or a copy moves it to another machine.
"""

from __future__ import annotations

from collections.abc import Callable
from struct import Struct
from typing import Final, NamedTuple

BRANCH: Final = 1
LEAF: Final = 2

_MAGIC: Final = 0xBEEFC0DE
_PAGE_SIZES: Final = tuple(1 << bits for bits in range(12, 17))
_META: Final = Struct("=Q8xI20xI84xQ8xQ")
"""MDB_meta: the page number, the magic number, the page size, the root of the main database, and the transaction ID."""
_DATABASE: Final = Struct("=6xH8xQQQQ")
_PAGE: Final = Struct("=Q2xHH2x")
"""MDB_page: the page number, the kind of page, and the end of the node offsets, which follow the header."""
_NODE: Final = Struct("=IHH")
"""MDB_node: the child page in a branch, or the size of the value and flags in a leaf; then the size of the
key, which follows."""
_PAGE_NUMBER: Final = Struct("=Q")
_IN_OVERFLOW_PAGES: Final = 1

PAGE_HEADER_BYTES: Final = _PAGE.size
"""A large value begins after the header of its first page."""


class Meta(NamedTuple):
    transaction: int
    page_bytes: int
    root: int
    """The root page of the main database, which lists the named databases."""


def newest_meta(read: Callable[[int, int], bytes]) -> Meta:
    """Return the newer of the two meta pages. `read` gets an offset and a size. Raises ValueError.

    The second meta page is at the offset of the page size and also contains that size, so it is found even if the first
    meta page is damaged.
    """

    def at(offset: int, page: int) -> list[Meta]:
        data = read(offset, _META.size)
        number, magic, page_bytes, root, transaction = _META.unpack(data.ljust(_META.size, b"\0"))
        return [Meta(transaction, page_bytes, root)] if (number, magic) == (page, _MAGIC) else []

    first = at(0, 0)
    named = [meta.page_bytes for meta in first if meta.page_bytes in _PAGE_SIZES]
    for size in (*named, *_PAGE_SIZES):
        second = at(size, 1)
        if second and size in (*named, second[0].page_bytes):
            return max(first + second)._replace(page_bytes=size)
    if not named:
        raise ValueError("the file has no intact meta page")
    return first[0]


class Database(NamedTuple):
    depth: int = 0
    leaf_pages: int = 0
    overflow_pages: int = 0
    records: int = 0
    root: int = 0

    @classmethod
    def of(cls, record: bytes) -> Database:
        """Decode a record in the list of databases. Raises struct.error, also for the longer record of LMDB 1.0."""
        return cls(*_DATABASE.unpack(record))


class Node(NamedTuple):
    key: bytes
    low: int
    high: int
    end: int
    """The offset in the page at which the node's key ends."""

    @property
    def child(self) -> int:
        """The number of the child page. Only valid in a branch page."""
        return self.high << 32 | self.low

    @property
    def value_bytes(self) -> int:
        """The size of the value. Only valid in a leaf page."""
        return self.low

    def overflow_page(self, page: bytes) -> int | None:
        """Return the first page of the value, or None if the value follows the key. Raises struct.error."""
        return int(_PAGE_NUMBER.unpack_from(page, self.end)[0]) if self.high & _IN_OVERFLOW_PAGES else None


def nodes_of(page: bytes, number: int) -> tuple[int, list[Node]]:
    """Return the kind and the nodes of the page with this number. Raises ValueError and struct.error.

    A node outside of the page has no key, and a meta page as its child.
    """
    found, kind, end = _PAGE.unpack_from(page)
    offsets = Struct(f"={(end - _PAGE.size) // 2}H").unpack_from(page, _PAGE.size)
    if found != number or kind not in (BRANCH, LEAF) or not offsets:
        raise ValueError(f"page {number} is no branch and no leaf")
    return kind, [_node(page, offset) for offset in offsets]


def _node(page: bytes, offset: int) -> Node:
    start = offset + _NODE.size
    if start > len(page):
        return Node(b"", 0, 0, 0)
    low, high, key_bytes = _NODE.unpack_from(page, offset)
    return Node(page[start : start + key_bytes], low, high, start + key_bytes)
