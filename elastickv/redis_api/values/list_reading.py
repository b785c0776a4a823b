"""Reads ranges of a list and searches in it. Chunks that are read often are cached, already encoded for replies."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from elastickv.redis_api.codecs.replies import Bulks, encoded_bulks
from elastickv.redis_api.values import list_chunks as chunks
from elastickv.redis_api.values.decoded import DecodedCache
from elastickv.redis_api.values.lists import ChunkPosition, List

_LONGEST_CACHED: Final = 512
"""Longer ranges are not cached, because they would displace entries that are used more often."""
_DECODED: Final = 3
"""Decoded and encoded for replies, a chunk needs this many times as much memory in addition."""
_READ_ONCE: Final[tuple[()]] = ()
"""In the cache for a chunk that was read for the first time since its last change."""
DecodedChunk = tuple[list[bytes], list[bytes]] | tuple[()]
"""The elements of a chunk, and the same encoded for a reply. They must not be changed. Or `_READ_ONCE`."""


def between(opened: List, start: int, end: int) -> list[bytes]:
    """The elements from `start` to `end`, which is excluded; 0 <= start < end <= count."""
    opened.db.will_read(end - start)
    return [one for at, low, high in _parts(opened, start, end) for one in chunks.part(opened.chunk(at), low, high)]


def reply(opened: List, start: int, end: int) -> list[bytes]:
    """`between` for a reply. Elements that are read often come from the cache, already encoded."""
    if end - start > _LONGEST_CACHED or opened.record is None:
        return between(opened, start, end)
    opened.db.will_read(end - start)
    found: list[bytes] = []
    encoded: list[bytes] = []
    for position, low, high in _parts(opened, start, end):
        chunk = opened.chunk(position)
        known = _cached(opened.db.databases.decoded, opened.chunk_key(position), chunk)
        if known:
            found += known[0][low:high]
            encoded += known[1][low:high]
        else:
            some = chunks.part(chunk, low, high)
            found += some
            encoded += encoded_bulks(some)
    return Bulks(found, encoded)


def _parts(opened: List, start: int, end: int) -> Iterator[tuple[ChunkPosition, int, int]]:
    """The chunks that have the elements from `start` to `end`, and the range in each."""
    left = end - start
    first, low = opened.locate(start)
    for position, count in opened.positions_from(first):
        high = min(count, low + left)
        yield position, low, high
        left -= high - low
        if not left:
            return
        low = 0


def _cached(cache: DecodedCache, key: bytes, chunk: bytes) -> DecodedChunk:
    """A chunk is decoded when it is read unchanged for the second time, so lists that change between reads cause no
    extra work.
    """
    known: DecodedChunk | None = cache.known(key, chunk)
    if known:
        return known
    found: DecodedChunk = _READ_ONCE
    if known is not None:
        values = chunks.split(chunk)
        found = values, encoded_bulks(values)
    cache.put(key, chunk, found, _DECODED * len(chunk))
    return found


def find(opened: List, value: bytes, *, reverse: bool = False, most: int = 0) -> Iterator[int]:
    """The indexes of equal elements, beginning at one end. At most `most` elements are compared; 0: all."""
    left = most or opened.count
    opened.db.will_read(min(left, opened.count))
    passed = 0
    for position, count in opened.positions(reverse):
        if not count:
            continue
        chunk = opened.chunk(position)
        if value in chunk:
            values = chunks.split(chunk)
            if reverse:
                values.reverse()
            for at, one in enumerate(values[:left]):
                if one == value:
                    yield opened.count - 1 - passed - at if reverse else passed + at
        passed += count
        left -= count
        if left <= 0:
            return
