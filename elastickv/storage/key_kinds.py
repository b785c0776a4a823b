"""The little that the engine knows about its keys, to save space and reads. `kv.keyspace` has their layout."""

from __future__ import annotations

from typing import Final

from xxhash import xxh3_64_digest

SEED_KEY: Final = b"mhash-seed"
"""The record with the seed of the hashes in keys."""

_REDIS_KEY: Final = ord("R")
_ELEMENT: Final = ord("E")
_RAW_VALUE: Final = ord("r")
_DYNAMODB: Final = ord("D")
_ITEMS: Final = b"Dd"
_REDIS_PREFIX_BYTES: Final = 5
_HASH_BYTES: Final = 8


def family_of(key: bytes) -> bytes:
    """Return the prefix of the records that share their dictionaries: the keys of a Redis database, the elements of all
    collections, a DynamoDB table, or the present values of RawKV.

    Other records get none. Histories and streams have many copies of one value, which would pass for a common piece."""
    first = key[0]
    if first == _REDIS_KEY:
        return key[:_REDIS_PREFIX_BYTES]
    if first == _DYNAMODB:
        return key[:6] if key.startswith(_ITEMS) else b""
    return key[:1] if first in (_ELEMENT, _RAW_VALUE) else b""


def _has_hash_at(key: bytes, at: int, seed: int) -> bool:
    return key[at : at + _HASH_BYTES] == xxh3_64_digest(key[at + _HASH_BYTES :], seed)


def prove_gap(before: bytes, after: bytes, seed: int) -> bool:
    """Whether two neighbouring keys show by themselves that no damage hides a key between them.

    A Redis key and a member of a collection end with a hash and the name whose hash that is. Their prefixes have no
    hash, but a key with a damaged prefix can only join a run of equal prefixes at its ends, where it hides nothing."""
    if not before:
        return False
    for at in (_REDIS_PREFIX_BYTES,) if before[0] == _REDIS_KEY else (9, 10) if before[0] == _ELEMENT else ():
        if before[:at] == after[:at] and _has_hash_at(before, at, seed) and _has_hash_at(after, at, seed):
            return True
    return False
