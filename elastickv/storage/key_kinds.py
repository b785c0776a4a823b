"""The little that the engine knows about its keys. `kv.keyspace` has their layout; no result depends on this module."""

from __future__ import annotations

from typing import Final

_REDIS_KEY: Final = ord("R")
_DYNAMODB: Final = ord("D")
_ITEMS: Final = b"Dd"


def family_of(key: bytes) -> bytes:
    """Return the prefix of the records that share their dictionaries: the keys of a Redis database, the elements of all
    collections, a DynamoDB table, or another kind of record."""
    first = key[0]
    if first == _REDIS_KEY:
        return key[:5]
    if first == _DYNAMODB:
        return key[:6] if key.startswith(_ITEMS) else key[:2]
    return key[:1]
