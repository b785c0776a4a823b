"""The layout of LMDB's file, for the code that reads it without LMDB.

These are MDB_meta, MDB_db, MDB_page and MDB_node in mdb.c of LMDB 0.9, on processors with 64 bits. A file keeps the
page size of the machine that has created it, also when a snapshot or a copy moves it to another machine.
"""

from __future__ import annotations

from collections.abc import Callable
from struct import Struct, unpack_from
from typing import Final, NamedTuple

BRANCH: Final = 1
LEAF: Final = 2
OVERFLOW: Final = 4
NO_PAGE: Final = 2**64 - 1
"""The root of an empty database."""

_MAGIC: Final = 0xBEEFC0DE
_PAGE_SIZES: Final = tuple(1 << bits for bits in range(12, 17))
_META: Final = Struct("=Q8xI20xI84xQ8xQ")
"""MDB_meta: the page number, the magic number, the page size, the root of the main database, and the transaction ID."""
_HEADER: Final = Struct("=Q2xH4xII16x48s48sQQ")
"""All of a meta page that matters: its number and kind, the magic number, the version, the database of the free pages,
the main database, the last page, and the transaction ID."""
_META_KIND: Final = 8
_VERSION: Final = 1
_INTEGER_KEYS: Final = 8
_DATABASE: Final = Struct("=IHHQQQQQ")
"""MDB_db: the page size (only for the free pages), flags, the depth, the numbers of branch, leaf and overflow pages and
of records, and the root."""
_WHOLE_PAGE_HEADER: Final = Struct("=Q2xHHH")
_OVERFLOW_HEADER: Final = Struct("=Q2xHI")
_PAGE: Final = Struct("=Q2xHH2x")
"""MDB_page: the page number, the kind of page, and the end of the node offsets, which follow the header."""
NODE: Final = Struct("=IHH")
"""MDB_node: the child page in a branch, or the size of the value and flags in a leaf; then the size of the
key, which follows."""
PAGE_NUMBER: Final = Struct("=Q")
IN_OVERFLOW_PAGES: Final = 1
NAMED_DATABASE: Final = 2
"""The two flags of a node in a leaf."""
DATABASE_BYTES: Final = _DATABASE.size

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
    branch_pages: int = 0
    flags: int = 0

    @classmethod
    def of(cls, record: bytes) -> Database:
        """Decode a record in the list of databases. Raises struct.error, also for the longer record of LMDB 1.0."""
        _, flags, depth, branch_pages, leaf_pages, overflow_pages, records, root = _DATABASE.unpack(record)
        return cls(depth, leaf_pages, overflow_pages, records, root, branch_pages, flags)

    @property
    def pages(self) -> int:
        return self.branch_pages + self.leaf_pages + self.overflow_pages


class Header(NamedTuple):
    """The meta page of one transaction."""

    page: bytes
    transaction: int
    free: Database
    main: Database
    last_page: int

    @classmethod
    def of(cls, page: bytes) -> Header:
        """Raises ValueError and struct.error, also for a file of LMDB 1.0."""
        _, kind, magic, version, free, main, last_page, transaction = _HEADER.unpack_from(page)
        if (kind, magic, version, _DATABASE.unpack(free)[0]) != (_META_KIND, _MAGIC, _VERSION, len(page)):
            raise ValueError("the meta page is not that of LMDB 0.9")
        return cls(page, transaction, Database.of(free), Database.of(main), last_page)

    @property
    def page_bytes(self) -> int:
        return len(self.page)

    def compact(self, root: int, pages: int) -> bytes:
        """Return the two meta pages of a copy without free pages, whose main database is in the page `root`."""
        free = _DATABASE.pack(self.page_bytes, _INTEGER_KEYS, 0, 0, 0, 0, 0, NO_PAGE)
        main = _DATABASE.pack(0, 0, 1, 0, 1, 0, self.main.records, root)
        metas = [_HEADER.pack(number, _META_KIND, _MAGIC, _VERSION, free, main, pages - 1, number) for number in (0, 1)]
        return b"".join([meta.ljust(self.page_bytes, b"\0") for meta in metas])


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
        return int(PAGE_NUMBER.unpack_from(page, self.end)[0]) if self.high & IN_OVERFLOW_PAGES else None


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
    start = offset + NODE.size
    if start > len(page):
        return Node(b"", 0, 0, 0)
    low, high, key_bytes = NODE.unpack_from(page, offset)
    return Node(page[start : start + key_bytes], low, high, start + key_bytes)


def kind_of(page: bytes | memoryview) -> int:
    return int(_PAGE.unpack_from(page)[1])


def node_offsets(page: bytes | memoryview, number: int, kind: int) -> tuple[int, ...]:
    """Return where the nodes of a branch or a leaf begin. Raises ValueError and struct.error, also if a write to the
    page would overwrite a node."""
    own_number, own_kind, lower, upper = _WHOLE_PAGE_HEADER.unpack_from(page)
    offsets = unpack_from(f"={(lower - _PAGE.size) // 2}H", page, _PAGE.size)
    if (own_number, own_kind) != (number, kind) or kind not in (BRANCH, LEAF) or not offsets:
        raise ValueError(f"page {number} is not the branch or leaf that it should be")
    if lower % 2 or not lower <= upper == min(offsets):
        raise ValueError(f"page {number} has a wrong header")
    return offsets


def overflow_pages(page: bytes | memoryview, number: int) -> int:
    """Return how many pages a large value has, given its first page. Raises ValueError and struct.error."""
    own_number, kind, pages = _OVERFLOW_HEADER.unpack_from(page)
    if (own_number, kind) != (number, OVERFLOW) or not pages:
        raise ValueError(f"page {number} is not the beginning of a value")
    return int(pages)
