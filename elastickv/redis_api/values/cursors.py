"""The cursors of SCAN, HSCAN, SSCAN and ZSCAN, which are positions in the order of the 64-bit hashes.

A cursor is the upper 31 bits of a hash, its *bucket*. A page always ends between two buckets. Redis returns such small
numbers, too, and clients rely on that: they keep a cursor in a signed integer or a float, or print it with 14 digits.
A number of more than 31 bits is taken for a whole hash.

Decision: docs/decisions/0010-keyspace-order.md
"""

from __future__ import annotations

from typing import Final

from elastickv.kv.keyspace import read_u32, u64

_BUCKETS: Final = 1 << 31
_OMITTED_BITS: Final = 33


def first_hash(cursor: int) -> bytes:
    """Return the hash at which the page of this cursor begins."""
    return u64(cursor << _OMITTED_BITS if cursor < _BUCKETS else cursor)


def bucket_of(physical: bytes, hash_at: int) -> int:
    """Return the bucket of a stored key whose hash begins at this offset."""
    return read_u32(physical, hash_at) >> 1
