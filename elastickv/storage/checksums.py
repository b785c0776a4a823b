"""The checksums in the state, from format version 3 on (docs/decisions/0116-damaged-states.md).

    a record     <value> <checksum:4>
    the mark     3 <length of the bound:2> <bound> <the rest of `mark`> <checksum:4>

A checksum is the beginning of the value's XXH3, whose seed is the XXH3 of the key. The records whose keys sort before
the *bound* have a checksum; an empty bound means that all records have one. If the mark is only JSON, no record has a
checksum. In the checksum of a compressed record, each byte is higher by 91, so that the record needs no flag.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from xxhash import xxh3_64_digest, xxh3_64_intdigest

from elastickv.storage.codec import Corruption
from elastickv.storage.engine import MAX_KEY_BYTES

NO_KEYS: Final = b""
ALL_KEYS: Final = b"\xff" * (MAX_KEY_BYTES + 1)
_COMPRESSED: Final = bytes([(number + 91) % 256 for number in range(256)])

Unpack = Callable[[bytes], bytes]
"""Gets a compressed record without its checksum, and returns what stands for its value."""


def with_checksum(key: bytes, value: bytes) -> bytes:
    return value + xxh3_64_digest(value, xxh3_64_intdigest(key))[:4]


def with_compressed_checksum(key: bytes, packed: bytes) -> bytes:
    return packed + xxh3_64_digest(packed, xxh3_64_intdigest(key))[:4].translate(_COMPRESSED)


def is_compressed(key: bytes, stored: bytes) -> bool:
    """Whether this is an intact compressed record."""
    return stored[-4:] == xxh3_64_digest(stored[:-4], xxh3_64_intdigest(key))[:4].translate(_COMPRESSED)


def checked(key: bytes, stored: bytes, unpack: Unpack = bytes) -> bytes:
    """Return the value of a record, or raise Corruption. By default, a compressed record stays compressed."""
    value = stored[:-4]
    checksum = xxh3_64_digest(value, xxh3_64_intdigest(key))[:4]
    if stored[-4:] == checksum:
        return value
    if stored[-4:] != checksum.translate(_COMPRESSED):
        raise Corruption("the checksum of a record does not match")
    return unpack(value)


def join_mark(bound: bytes, applied: bytes) -> bytes:
    if bound == NO_KEYS:
        return applied
    stored = b"" if bound == ALL_KEYS else bound
    return with_checksum(b"", b"\3" + len(stored).to_bytes(2) + stored + applied)


def split_mark(mark: bytes) -> tuple[bytes, bytes]:
    """Return the bound and the JSON, or raise Corruption."""
    if mark.startswith(b'{"'):
        return NO_KEYS, mark
    mark = checked(b"", mark)
    end = 3 + int.from_bytes(mark[1:3])
    return mark[3:end] or ALL_KEYS, mark[end:]
