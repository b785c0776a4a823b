"""Chunks: up to 128 elements of a list in one byte string, similar to Redis' listpack.

The size is limited by `THRESHOLDS.inline_bytes` (8 KB), except for a chunk with a single element.

    width:1  count:1  count lengths of `width` bytes, little-endian  the elements

All lengths are at the beginning, so an element is found without reading those before it, and elements can be added and
removed at both ends without decoding the chunk.
"""

from __future__ import annotations

import struct
from collections.abc import Sequence
from struct import Struct
from typing import Final

from elastickv.thresholds import THRESHOLDS

_NARROW: Final = 2
_NARROW_LIMIT: Final = 1 << 16
_HEAD: Final = 2
EMPTY: Final = bytes((_NARROW, 0))

_TABLES: Final = {
    2: tuple(Struct(f"<{count}H") for count in range(256)),
    4: tuple(Struct(f"<{count}I") for count in range(256)),
}
_HEADS: Final = tuple(bytes((_NARROW, count)) for count in range(256))


def make(elements: Sequence[bytes]) -> bytes:
    """Build a chunk from at most 255 elements, whatever their size."""
    table = _narrow_table(elements)
    if table is not None:
        return _HEADS[len(elements)] + table + b"".join(elements)
    return b"".join((bytes((4, len(elements))), _TABLES[4][len(elements)].pack(*map(len, elements)), *elements))


def _narrow_table(elements: Sequence[bytes]) -> bytes | None:
    """Pack the lengths of the elements with two bytes each; None if a length needs more."""
    count = len(elements)
    if not count:
        return b""
    if count == 1:
        size = len(elements[0])
        return size.to_bytes(2, "little") if size < _NARROW_LIMIT else None
    try:
        return _TABLES[_NARROW][count].pack(*[len(element) for element in elements])
    except struct.error:
        return None


def lengths(chunk: bytes) -> tuple[int, ...]:
    return _TABLES[chunk[0]][chunk[1]].unpack_from(chunk, _HEAD)


def split(chunk: bytes) -> list[bytes]:
    """All elements of a chunk."""
    return part(chunk, 0, chunk[1])


def part(chunk: bytes, start: int, end: int) -> list[bytes]:
    """The elements from `start` to `end`, which is excluded."""
    sizes = lengths(chunk)
    at = _HEAD + chunk[0] * chunk[1] + sum(sizes[:start])
    found = []
    for size in sizes[start:end]:
        found.append(chunk[at : at + size])
        at += size
    return found


def has_room(chunk: bytes, size: int, limit: int) -> bool:
    """Whether one more element of this size fits into the chunk, whose elements may have `limit` bytes in total."""
    count = chunk[1]
    return count < THRESHOLDS.chunk_elements and (len(chunk) - _HEAD - chunk[0] * count + size <= limit or not count)


def size_of(chunk: bytes) -> int:
    """The total size of the elements in bytes."""
    return len(chunk) - _HEAD - chunk[0] * chunk[1]


def joined(first: Sequence[bytes], chunk: bytes, last: Sequence[bytes]) -> bytes:
    """Add elements before and after those of the chunk; at most 255 in total."""
    table_first, table_last = _narrow_table(first), _narrow_table(last)
    if chunk[0] != _NARROW or table_first is None or table_last is None:
        return make([*first, *split(chunk), *last])
    table_end = _HEAD + 2 * chunk[1]
    parts = [_HEADS[len(first) + chunk[1] + len(last)], table_first, chunk[_HEAD:table_end], table_last]
    parts.extend(first)
    parts.append(chunk[table_end:])
    parts.extend(last)
    return b"".join(parts)


def take_first(chunk: bytes, count: int) -> tuple[list[bytes], bytes]:
    """The first `count` elements (not more than there are), and the chunk without them."""
    left = chunk[1] - count
    taken = part(chunk, 0, count)
    if chunk[0] != _NARROW:
        return taken, make(part(chunk, count, chunk[1]))
    table_end = _HEAD + 2 * chunk[1]
    data_start = table_end + sum(len(element) for element in taken)
    return taken, b"".join((_HEADS[left], chunk[_HEAD + 2 * count : table_end], chunk[data_start:]))


def take_last(chunk: bytes, count: int) -> tuple[list[bytes], bytes]:
    """The last `count` elements in their order (not more than there are), and the chunk without them."""
    left = chunk[1] - count
    if chunk[0] != _NARROW:
        return part(chunk, left, chunk[1]), make(part(chunk, 0, left))
    table_end = _HEAD + 2 * chunk[1]
    if count == 1:
        taken = [chunk[len(chunk) - chunk[table_end - 2] - (chunk[table_end - 1] << 8) :]]
    else:
        taken = part(chunk, left, chunk[1])
    data_end = len(chunk) - sum(len(element) for element in taken)
    return taken, b"".join((_HEADS[left], chunk[_HEAD : _HEAD + 2 * left], chunk[table_end:data_end]))


def pieces(elements: Sequence[bytes], limit: int) -> list[bytes]:
    """Build as many chunks as the size limit requires, by dividing the elements into halves."""
    count = len(elements)
    if not count:
        return []
    if count == 1 or (count <= THRESHOLDS.chunk_elements and sum(map(len, elements)) <= limit):
        return [make(elements)]
    half = count // 2
    return pieces(elements[:half], limit) + pieces(elements[half:], limit)
