"""The checksums in the state, from format version 3 on (docs/decisions/0116-damaged-states.md).

    a record     <value> <checksum:4>
    the mark     3 <length of the bound:2> <bound> <JSON of `Applied`> <checksum:4>

A checksum is the beginning of the value's XXH3, whose seed is the XXH3 of the key. The records whose keys sort before
the *bound* have a checksum; an empty bound means that all records have one. If the mark is only JSON, no record has a
checksum.
"""

from __future__ import annotations

from typing import Final

from xxhash import xxh3_64_digest, xxh3_64_intdigest

from elastickv.storage.codec import Corruption
from elastickv.storage.engine import MAX_KEY_BYTES

NO_KEYS: Final = b""
ALL_KEYS: Final = b"\xff" * (MAX_KEY_BYTES + 1)


def with_checksum(key: bytes, value: bytes) -> bytes:
    return value + xxh3_64_digest(value, xxh3_64_intdigest(key))[:4]


def checked(key: bytes, stored: bytes) -> bytes:
    """Return the value of a record, or raise Corruption."""
    value = stored[:-4]
    if stored[-4:] != xxh3_64_digest(value, xxh3_64_intdigest(key))[:4]:
        raise Corruption("the checksum of a record does not match")
    return value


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
