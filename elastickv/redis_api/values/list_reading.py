"""Reads ranges of a list and searches in it."""

from __future__ import annotations

from collections.abc import Iterator

from elastickv.redis_api.values import list_chunks as chunks
from elastickv.redis_api.values.lists import ChunkPosition, List


def between(opened: List, start: int, end: int) -> list[bytes]:
    """The elements from `start` to `end`, which is excluded; 0 <= start < end <= count."""
    opened.db.will_read(end - start)
    return [one for at, low, high in _parts(opened, start, end) for one in chunks.part(opened.chunk(at), low, high)]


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
