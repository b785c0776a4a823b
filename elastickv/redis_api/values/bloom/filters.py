"""A stored Bloom filter.

    header  SPLIT <incarnation:8> <items:8> <shape>
    page    E <incarnation:8> <number:4>  ->  bits

The filter is *blocked*: all bits of an item are in one page of a sub-filter. So a lookup reads one record for each
sub-filter, and an addition writes one page and the header. A page without set bits is not stored.

The hash functions are part of the stored format. They have no secret seed, so another cluster can load the filter.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from hashlib import shake_128
from struct import Struct
from typing import Final

from xxhash import xxh3_128_digest

from elastickv.kv.keyspace import prefix_end, read_u32, u32
from elastickv.redis_api.values.bloom.shapes import Shape, shape_of
from elastickv.redis_api.values.collections import SPLIT, SPLIT_FIELDS, elements
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.records import Record, RecordType

_HEADER: Final = Struct(">" + SPLIT_FIELDS)


class Filter:
    """A filter during one command. Pages are written at once, and the header by `store` or `update`."""

    __slots__ = ("_db", "_incarnation", "_prefix", "count", "shape")

    def __init__(self, db: Database, incarnation: bytes, count: int, shape: Shape) -> None:
        self._db = db
        self._incarnation = incarnation
        self._prefix = elements(incarnation)
        self.count = count
        self.shape = shape

    def hash_values(self, item: bytes) -> tuple[int, ...]:
        # XXH3 is fast for long items. SHAKE stretches the digest, because double hashing has too few patterns
        # within one page for low error rates.
        layout = self.shape.hash_values
        return layout.unpack(shake_128(xxh3_128_digest(item)).digest(layout.size))

    def expect(self, items: Iterable[bytes]) -> None:
        """Have the pages of these items fetched together, if one of them needs the disk."""
        if self._db.view.cold.is_active:
            selectors = (self.hash_values(item)[0] for item in items)
            self.expect_pages(
                first_page + selector % pages
                for selector in selectors
                for first_page, pages, _, _, _ in self.shape.subfilters
            )

    def expect_pages(self, numbers: Iterable[int]) -> None:
        self._db.view.expect(self._prefix + u32(number) for number in numbers)

    def has(self, values: tuple[int, ...]) -> bool:
        """Whether the item with these `hash_values` may have been added."""
        for first_page, pages, page_bytes, hashes, _ in self.shape.subfilters:
            page = self._db.view.get(self._prefix + u32(first_page + values[0] % pages))
            if page is not None:
                for value in values[1 : hashes + 1]:
                    if not page[value % page_bytes] >> (value >> 29) & 1:
                        break
                else:
                    return True
        return False

    def add(self, item: bytes) -> bool:
        """Return whether the item is new. If the filter is full, raises RedisError and changes nothing."""
        values = self.hash_values(item)
        if self.has(values):
            return False
        if self.count >= self.shape.capacity:
            self.shape = self.shape.grown()
            values = self.hash_values(item)
        first_page, pages, page_bytes, hashes, _ = self.shape.subfilters[-1]
        view, key = self._db.view, self._prefix + u32(first_page + values[0] % pages)
        page = bytearray(view.get(key) or page_bytes)
        for value in values[1 : hashes + 1]:
            page[value % page_bytes] |= 1 << (value >> 29)
        view.put(key, bytes(page))
        self.count += 1
        return True

    def pages(self, first: int) -> Iterator[tuple[int, bytes]]:
        """Yield the stored pages with their numbers, from this number on."""
        for key, page in self._db.view.scan(self._prefix + u32(first), prefix_end(self._prefix)):
            yield read_u32(key, len(self._prefix)), page

    def merge_page(self, number: int, page: bytes) -> None:
        """Set the bits of a page. No bit is cleared, so items that are added during BF.LOADCHUNK stay."""
        view, key = self._db.view, self._prefix + u32(number)
        old = view.get(key)
        view.put(key, page if old is None else (int.from_bytes(old) | int.from_bytes(page)).to_bytes(len(page)))

    def store(self, key: bytes, deadline: int = 0) -> None:
        self._db.store(key, RecordType.BLOOM, self._header(), deadline)

    def update(self, record: Record) -> None:
        self._db.rewrite(record, self._header())

    def _header(self) -> bytes:
        return _HEADER.pack(SPLIT, self._incarnation, self.count) + self.shape.packed


def create_filter(db: Database, shape: Shape, count: int = 0) -> Filter:
    return Filter(db, db.databases.new_incarnation(), count, shape)


def open_filter(db: Database, record: Record) -> Filter:
    raw, start = record.raw, record.start
    _, incarnation, count = _HEADER.unpack_from(raw, start)
    return Filter(db, incarnation, count, shape_of(raw[start + _HEADER.size :]))
