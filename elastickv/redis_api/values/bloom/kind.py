"""The `Kind` of Bloom filters. The strings of a filter are its `chunks`."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from typing import Any, Final

from elastickv.redis_api.table import modules
from elastickv.redis_api.values.bloom import chunks, filters
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.kind import RECORD_OVERHEAD, measure_memory
from elastickv.redis_api.values.own_kind import OwnKind
from elastickv.redis_api.values.pieces import Piece, RdbValue, ReplicationRules
from elastickv.redis_api.values.records import Record

_WRITES: Final = b"BF.ADD BF.MADD BF.INSERT BF.RESERVE BF.LOADCHUNK BF.LOAD".split()
"""These cannot be followed: a source need not replicate an item that it takes for a duplicate."""


class BloomKind(OwnKind):
    name = "MBbloom--"
    rdb_type = 110

    def strings(self, db: Database, record: Record) -> Iterator[bytes]:
        return chunks.all_chunks(filters.open_filter(db, record))

    def checked(self, strings: Iterator[bytes]) -> Iterator[bytes]:
        header = next(strings, b"")
        shape, _ = chunks.read_header(header)
        yield header
        for chunk in strings:
            chunks.read_pages(shape, chunk)
            yield chunk

    def save(self, db: Database, key: bytes, value: Any, deadline: int) -> None:
        bloom = filters.create_filter(db, *chunks.read_header(value[0]))
        for chunk in value[1:]:
            for number, page in chunks.read_pages(bloom.shape, chunk):
                bloom.merge_page(number, page)
        bloom.store(key, deadline)

    def memory(self, db: Database, record: Record, samples: int) -> int:
        if not samples:
            return measure_memory(db, record)
        bloom = filters.open_filter(db, record)
        size, items_left = 0, bloom.count
        for _, pages, page_bytes, _, capacity in bloom.shape.subfilters:
            used_pages = round(pages * (1 - (1 - 1 / pages) ** min(items_left, capacity)))
            size += used_pages * (page_bytes + RECORD_OVERHEAD)
            items_left -= capacity
        return size

    def pieces(self, value: RdbValue) -> Iterator[Piece]:
        strings = value.each(partial(self.elements, value.kind))
        header = next(strings)
        shape, count = chunks.read_header(header)
        yield Piece([b"BF.LOADCHUNK", value.name, b"%d" % chunks.AFTER_HEADER, header], count)
        for chunk in strings:
            iterator = chunks.iterator_after(chunks.read_pages(shape, chunk))
            yield Piece([b"BF.LOADCHUNK", value.name, b"%d" % iterator, chunk])


KIND: Final = BloomKind(
    (b"BF.MADD", b"BF.CARD", b"BF.DEBUG"),
    {BloomKind.rdb_type: ("", None)},
    following=ReplicationRules(refused=dict.fromkeys(_WRITES, "a Bloom filter of another server")),
    module=modules.BLOOM,
)
