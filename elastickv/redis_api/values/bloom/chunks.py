"""The chunks of a Bloom filter, for BF.SCANDUMP, BF.LOADCHUNK and RDB.

    first chunk  checksum:8  items:8  shape
    the others   checksum:8  for each page: number:4 bits

The checksums tell our chunks from those of Redis and Valkey, whose bits come from other hash functions.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterator
from itertools import islice
from typing import Final

from xxhash import xxh3_64_digest

from elastickv.kv.keyspace import u32, u64
from elastickv.redis_api.codecs.rdb import BadFormat
from elastickv.redis_api.values.bloom.filters import Filter
from elastickv.redis_api.values.bloom.shapes import PAGE_BYTES, Shape, checked_shape

AFTER_HEADER: Final = 1
"""The iterator that comes with the first chunk. Each iterator is this number plus that of the next page."""
_PAGES: Final = 128
_MAX_BYTES: Final = 8 + _PAGES * (4 + PAGE_BYTES)
_OF_HEADER: Final = b"Elastickv Bloom filter 1"


def chunk_at(bloom: Filter, iterator: int) -> tuple[int, bytes]:
    """Return the next iterator and a chunk, or (0, b"") at the end."""
    if not iterator:
        return AFTER_HEADER, _sealed(_OF_HEADER, u64(bloom.count) + bloom.shape.packed)
    pages = list(islice(bloom.pages(min(iterator - AFTER_HEADER, bloom.shape.pages)), _PAGES))
    if not pages:
        return 0, b""
    body = b"".join([u32(number) + page for number, page in pages])
    return iterator_after(pages), _sealed(bloom.shape.packed, body)


def all_chunks(bloom: Filter) -> Iterator[bytes]:
    iterator, chunk = chunk_at(bloom, 0)
    while iterator:
        yield chunk
        iterator, chunk = chunk_at(bloom, iterator)


def iterator_after(pages: list[tuple[int, bytes]]) -> int:
    return AFTER_HEADER + pages[-1][0] + 1


def read_header(chunk: bytes) -> tuple[Shape, int]:
    """Return the shape and the number of items. Raises BadFormat."""
    body = _body(_OF_HEADER, chunk)
    shape, count = checked_shape(body[8:]), int.from_bytes(body[:8])
    if not 0 <= shape.capacity - count <= shape.subfilters[-1].capacity:
        raise BadFormat("the number of items does not fit the Bloom filter")
    return shape, count


def read_pages(shape: Shape, chunk: bytes) -> list[tuple[int, bytes]]:
    """Return at least one page, each with its number. Raises BadFormat."""
    body = _body(shape.packed, chunk)
    first_pages = [subfilter.first_page for subfilter in shape.subfilters]
    pages: list[tuple[int, bytes]] = []
    end = 0
    while end < len(body):
        number, start = int.from_bytes(body[end : end + 4]), end + 4
        end = start + shape.subfilters[bisect_right(first_pages, number) - 1].page_bytes
        if number >= shape.pages or end > len(body) or len(pages) == _PAGES:
            raise BadFormat("a page does not fit the Bloom filter")
        pages.append((number, body[start:end]))
    return pages


def _sealed(context: bytes, body: bytes) -> bytes:
    return xxh3_64_digest(context + body) + body


def _body(context: bytes, chunk: bytes) -> bytes:
    if not 8 < len(chunk) <= _MAX_BYTES or chunk != _sealed(context, chunk[8:]):
        raise BadFormat("the chunk is damaged, belongs to another Bloom filter, or does not come from Elastickv")
    return chunk[8:]
