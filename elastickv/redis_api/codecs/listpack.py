"""Listpacks, Redis' compact format for lists of strings and integers (listpack.md), in DUMP payloads.

    bytes:4  count:2  entry …  0xFF             an entry:  encoding and length, data, its own size backwards

A 64-bit integer in canonical form is stored as an integer, and decoded to the same string.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Final

from elastickv.redis_api.codecs.arguments import string_to_integer

_HEADER: Final = 6
_END: Final = 0xFF
_UNKNOWN_COUNT: Final = 0xFFFF
"""The count of a listpack with at least this many entries means: unknown."""
_INTEGER_SIZES: Final = {0xF1: 2, 0xF2: 3, 0xF3: 4, 0xF4: 8}
_LONGEST_INTEGER: Final = 20
_NINE: Final = 0x39
_BYTES: Final = [bytes((byte,)) for byte in range(256)]
_SMALL_INTEGERS: Final = [bytes((number, 1)) for number in range(128)]


def encode(items: Iterable[bytes | int]) -> bytes:
    """Encode a listpack. Integers must fit into signed 64 bits."""
    entries = [_entry(item) for item in items]
    body = b"".join(entries)
    return b"%b%b%b\xff" % (
        (_HEADER + len(body) + 1).to_bytes(4, "little"),
        min(len(entries), _UNKNOWN_COUNT).to_bytes(2, "little"),
        body,
    )


def entry_size(item: bytes) -> int:
    return len(_entry(item))


def _entry(item: bytes | int) -> bytes:
    if isinstance(item, bytes):
        size = len(item)
        number = string_to_integer(item) if 0 < size <= _LONGEST_INTEGER and item[0] <= _NINE else None
        if number is not None:
            return _entry(number)
        if size < 1 << 6:
            return _BYTES[0x80 | size] + item + _BYTES[size + 1]
        data = _long_string(item)
    elif 0 <= item < 1 << 7:
        return _SMALL_INTEGERS[item]
    else:
        data = _integer(item)
    return data + _backwards(len(data))


def _long_string(item: bytes) -> bytes:
    size = len(item)
    if size < 1 << 12:
        return bytes((0xE0 | size >> 8, size & 0xFF)) + item
    return b"\xf0" + size.to_bytes(4, "little") + item


def _integer(number: int) -> bytes:
    if -(1 << 12) <= number < 1 << 12:
        folded = number & 0x1FFF
        return _BYTES[0xC0 | folded >> 8] + _BYTES[folded & 0xFF]
    for mark, size in _INTEGER_SIZES.items():
        if -(1 << 8 * size - 1) <= number < 1 << 8 * size - 1:
            return _BYTES[mark] + number.to_bytes(size, "little", signed=True)
    raise AssertionError("string_to_integer gives 64 bits")


def _backwards(size: int) -> bytes:
    """Encode the size of an entry, to be read backwards: seven bits per byte, the lowest last. All bytes except the
    first have the high bit set."""
    if size <= 127:
        return _BYTES[size]
    digits = [size & 127]
    while size := size >> 7:
        digits.append(size & 127)
    return bytes((digits[-1], *[digit | 128 for digit in digits[-2::-1]]))


def items_of(data: bytes) -> Iterator[bytes]:
    """Decode all items as strings, one at a time. ValueError when the listpack is damaged."""
    if len(data) <= _HEADER or int.from_bytes(data[:4], "little") != len(data):
        raise ValueError("wrong size of a listpack")
    count = int.from_bytes(data[4:6], "little")
    found = 0
    at = _HEADER
    try:
        while data[at] != _END:
            item, end = _read(data, at)
            back = _backwards(end - at)
            if data[end] != back[0] or (len(back) > 1 and data[end : end + len(back)] != back):
                raise ValueError("an entry does not end where it should")
            yield item
            found += 1
            at = end + len(back)
    except IndexError:
        raise ValueError("a listpack without an end") from None
    if at + 1 != len(data) or count not in (found, _UNKNOWN_COUNT):
        raise ValueError("a listpack of another length")


def _read(data: bytes, at: int) -> tuple[bytes, int]:
    """Decode one entry. Returns the item and the position after its data."""
    first = data[at]
    if first < 0x80:
        return b"%d" % first, at + 1
    if first < 0xC0:
        return _cut(data, at + 1, first & 0x3F)
    if first < 0xE0:
        number = (first & 0x1F) << 8 | data[at + 1]
        return b"%d" % (number - (1 << 13) if number >= 1 << 12 else number), at + 2
    if first < 0xF0:
        return _cut(data, at + 2, (first & 0x0F) << 8 | data[at + 1])
    if first == 0xF0:
        return _cut(data, at + 5, int.from_bytes(data[at + 1 : at + 5], "little"))
    size = _INTEGER_SIZES.get(first)
    if size is None or at + 1 + size > len(data):
        raise ValueError("an unknown kind of entry")
    return b"%d" % int.from_bytes(data[at + 1 : at + 1 + size], "little", signed=True), at + 1 + size


def _cut(data: bytes, start: int, size: int) -> tuple[bytes, int]:
    end = start + size
    if end > len(data):
        raise ValueError("an entry is longer than the listpack")
    return data[start:end], end
