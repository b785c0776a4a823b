"""The RDB format of a single value, for DUMP and RESTORE: type, footer, lengths and strings.

    type:1  value  RDB version:2 (little endian)  CRC-64:8 (little endian, over everything before it)

The two high bits of its first byte show whether a length has 6, 14, or 32 or 64 bits, or whether a string in a special
form follows: an integer of 8, 16 or 32 bits, or LZF-compressed data. Each data type has its formats in its `Kind`.

We write version 10 (Redis 7.0), because a server refuses payloads of newer versions than its own. Versions up to 11
are common to Redis and Valkey. Redis has continued with 12 and Valkey with 80, and they give the types from 22 on
different meanings. So the version says in which dialect a value is written.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import Final

from mypy_extensions import mypyc_attr

from elastickv.redis_api.codecs.crc64 import crc64
from elastickv.redis_api.codecs.listpack import items_of
from elastickv.redis_api.codecs.lzf import MAX_GROWTH, compress, decompress

WRITTEN_VERSION: Final = 10
COMMON_VERSION: Final = 11
NEWEST_VERSION: Final = 14
"""The RDB version of Redis 8.8."""
VALKEY_VERSION: Final = 80
"""The RDB version of Valkey 9."""
_FOOTER: Final = 10

TYPE_STRING: Final = 0

_LENGTH_6: Final = 0
_LENGTH_14: Final = 1
_LENGTH_32: Final = 0x80
_LENGTH_64: Final = 0x81
_SPECIAL: Final = 3
_SHORT_LENGTHS: Final = [bytes((size,)) for size in range(1 << 6)]
_INT8, _INT16, _INT32, _LZF = range(4)
_INT_SIZES: Final = {_INT8: 1, _INT16: 2, _INT32: 4}

_NINE: Final = 0x39
"""No number begins with a higher byte."""
_COMPRESS_ABOVE: Final = 20
"""Shorter strings are not compressed, as in Redis."""
COMPRESS_UP_TO: Final = 1 << 20
"""Our own limit: longer strings are not compressed, because that would block the event loop."""

_STRINGS_BETWEEN_PAUSES: Final = 256
MAX_STRING: Final = 512 << 20
_BYTES_PER_ITEM: Final = 8
"""Added to the length of each decoded item, because short items take memory, too."""


@mypyc_attr(native_class=False)
class WrongFooter(ValueError):
    """The version or checksum is wrong: the payload is damaged, or from a newer version of Redis."""


@mypyc_attr(native_class=False)
class BadFormat(ValueError):
    """The value is invalid."""


@mypyc_attr(native_class=False)
class TooLarge(BadFormat):
    """The decoded value would take more memory than the reader may use."""


def dump_payload(kind: int, parts: Iterable[bytes | memoryview], version: int = WRITTEN_VERSION) -> bytes:
    """Build the DUMP payload of a value with this RDB type."""
    body = b"".join((bytes((kind,)), *parts, version.to_bytes(2, "little")))
    return body + crc64(body).to_bytes(8, "little")


def dump_string(value: bytes | memoryview) -> bytes:
    """Build the DUMP payload of a string."""
    return dump_payload(TYPE_STRING, string(value))


def version_of(payload: bytes) -> int:
    return int.from_bytes(payload[-10:-8], "little")


def check_footer(payload: bytes) -> None:
    version = version_of(payload)
    if len(payload) < _FOOTER or (version > NEWEST_VERSION and version != VALKEY_VERSION):
        raise WrongFooter
    if crc64(memoryview(payload)[:-8]) != int.from_bytes(payload[-8:], "little"):
        raise WrongFooter


def string(value: bytes | memoryview) -> list[bytes | memoryview]:
    """Encode a string in the same form as Redis. Returns the parts of the result."""
    size = len(value)
    if 0 < size <= 11 and value[0] <= _NINE:
        number = _small_integer(bytes(value))
        if number is not None:
            kind = _INT8 if -(1 << 7) <= number < 1 << 7 else _INT16 if -(1 << 15) <= number < 1 << 15 else _INT32
            return [bytes((_SPECIAL << 6 | kind,)), number.to_bytes(_INT_SIZES[kind], "little", signed=True)]
    if _COMPRESS_ABOVE < size <= COMPRESS_UP_TO:
        packed = compress(bytes(value), size - 4)
        if packed is not None:
            return [bytes((_SPECIAL << 6 | _LZF,)), length(len(packed)), length(size), packed]
    return [length(size), value]


def strings(words: Iterable[bytes]) -> list[bytes]:
    """Encode each word like `string`."""
    encoded: list[bytes] = []
    for word in words:
        size = len(word)
        if 0 < size <= _COMPRESS_ABOVE and (size > 11 or word[0] > _NINE):
            encoded.append(_SHORT_LENGTHS[size] + word)
        else:
            encoded.append(b"".join(string(word)))
    return encoded


def plain_strings(words: Iterable[bytes], part_bytes: int) -> Iterator[bytes]:
    """Encode words without compression, and join them to parts of about this size."""
    parts: list[bytes] = []
    room = part_bytes
    for word in words:
        size = len(word)
        parts.append(_SHORT_LENGTHS[size] if size < 1 << 6 else length(size))
        parts.append(word)
        room -= size + _BYTES_PER_ITEM
        if room <= 0:
            yield b"".join(parts)
            parts, room = [], part_bytes
    yield b"".join(parts)


def _small_integer(value: bytes) -> int | None:
    """Parse a 32-bit integer in canonical form; None for anything else."""
    try:
        number = int(value)
    except ValueError:
        return None
    return number if -(1 << 31) <= number < 1 << 31 and b"%d" % number == value else None


def length(size: int) -> bytes:
    if size < 1 << 6:
        return _SHORT_LENGTHS[size]
    if size < 1 << 14:
        return (_LENGTH_14 << 14 | size).to_bytes(2, "big")
    if size < 1 << 32:
        return bytes((_LENGTH_32,)) + size.to_bytes(4)
    return bytes((_LENGTH_64,)) + size.to_bytes(8)


@mypyc_attr(allow_interpreted_subclasses=True)
class Reader:
    """Reads a payload from the byte after its type to its footer. Raises BadFormat."""

    __slots__ = ("_strings", "at", "end", "pause", "payload", "room", "valkey")

    def __init__(
        self, payload: bytes, at: int = 1, pause: Callable[[], None] = lambda: None, room: int = MAX_STRING
    ) -> None:
        self.pause = pause
        """Called regularly, so that it can yield to other clients."""
        self.room = room
        """How many bytes may still be decoded. A small payload can contain a huge value."""
        self._strings = 0
        self.payload = payload
        self.at = at
        self.end = len(payload) - _FOOTER
        self.valkey = version_of(payload) >= VALKEY_VERSION
        """Whether the value is in the dialect of Valkey."""

    def take(self, size: int) -> bytes:
        if size > self.end - self.at:
            raise BadFormat
        start = self.at
        self.at += size
        return self.payload[start : self.at]

    def length(self) -> int:
        size, special = self._length()
        if special:
            raise BadFormat("a length is invalid")
        return size

    def skip(self, size: int) -> None:
        self.take(size)

    def string(self) -> bytes:
        return self._counted(self._string())

    def listpack(self) -> Iterator[bytes]:
        return self.packed(items_of)

    def packed(self, decode: Callable[[bytes], Iterator[bytes]]) -> Iterator[bytes]:
        """Yield the items of a string in a compact format. `decode` raises ValueError."""
        self._counted(b"")
        try:
            for item in decode(self._string()):
                yield self._counted(item)
        except BadFormat:
            raise
        except ValueError as error:
            raise BadFormat(error) from None

    def skip_string(self) -> int:
        """Return the length of a string without decoding it, or the number of its bytes if it is an integer."""
        _, stored, size = self._head_of_string()
        self.skip(stored)
        return size

    def _counted(self, item: bytes) -> bytes:
        self._strings += 1
        if not self._strings % _STRINGS_BETWEEN_PAUSES:
            self.pause()
        self.room -= len(item) + _BYTES_PER_ITEM
        if self.room < 0:
            raise TooLarge
        return item

    def _string(self) -> bytes:
        form, stored, size = self._head_of_string()
        if max(size, stored) > self.room:
            self.skip(stored)  # if the data end before, they are damaged
            raise TooLarge
        data = self.take(stored)
        if form is None:
            return data
        if form != _LZF:
            return b"%d" % int.from_bytes(data, "little", signed=True)
        try:
            return decompress(data, size, self.pause)
        except ValueError:
            raise BadFormat("compressed data are invalid") from None

    def _head_of_string(self) -> tuple[int | None, int, int]:
        """Return the special form, the number of bytes that follow, and their number after decompression."""
        size, special = self._length()
        if not special:
            return None, size, size
        if size in _INT_SIZES:
            return size, _INT_SIZES[size], _INT_SIZES[size]
        if size != _LZF:
            raise BadFormat("a string has an unknown form")
        stored, size = self.length(), self.length()
        if size > stored * MAX_GROWTH:
            raise BadFormat("compressed data are invalid")
        return _LZF, stored, size

    def _length(self) -> tuple[int, bool]:
        """Read a length: (length, False), or (special form, True)."""
        first = self.take(1)[0]
        kind = first >> 6
        if kind == _LENGTH_6:
            return first, False
        if kind == _LENGTH_14:
            return (first & 0x3F) << 8 | self.take(1)[0], False
        if kind == _SPECIAL:
            return first & 0x3F, True
        width = {_LENGTH_32: 4, _LENGTH_64: 8}.get(first)
        if width is None:
            raise BadFormat("a length is invalid")
        return int.from_bytes(self.take(width)), False
