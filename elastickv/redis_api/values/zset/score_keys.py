"""Encodes scores as eight bytes whose order is the order of the numbers.

    entry = score_key(score) + member

Comparing two entries as bytes compares their scores and, if these are equal, their members. This is the order of a
sorted set. In a positive number the sign bit is set; in a negative number all bits are inverted. Minus zero is stored
as zero.
"""

from __future__ import annotations

from struct import Struct
from typing import Final

from elastickv.kv.keyspace import prefix_end

SCORE_BYTES: Final = 8

ZERO: Final = b"\x80" + bytes(7)

_DOUBLE: Final = Struct(">d")
_ALL_BITS: Final = (1 << 64) - 1
_NUMBER: Final = _DOUBLE.unpack_from
_BYTES: Final = _DOUBLE.pack


def score_key(score: float) -> bytes:
    """Encode a score, which must not be NaN."""
    if score > 0:
        return _BYTES(-score)
    if score == 0:
        return ZERO
    return (int.from_bytes(_BYTES(score)) ^ _ALL_BITS).to_bytes(SCORE_BYTES)


def score_of(entry: bytes) -> float:
    """Decode the score of an entry, or a `score_key`."""
    if entry[0] & 0x80:
        return float(-_NUMBER(entry)[0])
    return float(_NUMBER((int.from_bytes(entry[:SCORE_BYTES]) ^ _ALL_BITS).to_bytes(SCORE_BYTES))[0])


def member_of(entry: bytes) -> bytes:
    return entry[SCORE_BYTES:]


def above(score: float) -> bytes:
    """A bound after all entries with this score and before those with a higher score."""
    return prefix_end(score_key(score))
