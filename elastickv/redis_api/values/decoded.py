"""Keeps the content of frequently used records as Python objects."""

from __future__ import annotations

from collections.abc import Callable
from itertools import islice
from typing import Any, Final, TypeVar

from elastickv.redis_api.values.records import Record
from elastickv.thresholds import THRESHOLDS

Value = TypeVar("Value")

_MAX_EVICTED: Final = 256


class DecodedCache:
    """Caches the content of records as Python objects, so that frequently used ones are not decoded again.

    An entry is valid only while the store holds exactly the bytes that it was decoded from. Dropped writes, a change of
    leader and other writers therefore never leave a stale entry. Replies that have not been sent share the cached
    values: to change one, change a copy and `put` that.
    """

    __slots__ = ("_entries", "_size")

    def __init__(self) -> None:
        self._entries: dict[bytes, tuple[bytes, Any, int]] = {}
        """Physical key -> (stored bytes, value, size in bytes), least recently stored first."""
        self._size = 0

    def get(self, record: Record, decode: Callable[[bytes], Value]) -> Value:
        """The decoded payload. For a given type of key, `decode` must always return the same type."""
        entry = self._entries.get(record.physical)
        if entry is not None and entry[0] == record.raw:
            value: Value = entry[1]
            return value
        value = decode(record.raw[record.start :])
        self.put(record.physical, record.raw, value)
        return value

    def known(self, physical: bytes, raw: bytes) -> Any:
        """The value that was put for exactly these bytes; None when there is none."""
        entry = self._entries.get(physical)
        return entry[1] if entry is not None and entry[0] == raw else None

    def put(self, physical: bytes, raw: bytes, value: object, other_bytes: int = 0) -> None:
        """Cache `value`, decoded from `raw` at `physical`. `other_bytes` is the size of other records in it."""
        entries = self._entries
        entry = entries.pop(physical, None)
        cost = len(raw) + other_bytes
        size = self._size + cost
        if entry is not None:
            size -= entry[2]
        entries[physical] = (raw, value, cost)
        while size > THRESHOLDS.decoded_cache_bytes:
            # A new iterator of a dict first skips the slots of all removed entries, so evict several entries with each
            # iterator.
            for oldest in list(islice(entries, min(len(entries) // 64 + 1, _MAX_EVICTED))):
                size -= entries.pop(oldest)[2]
        self._size = size

    def forget(self, physical: bytes) -> None:
        """Drop the entry of a deleted key. Job queues delete a hash for each job, which would otherwise fill
        the cache."""
        entry = self._entries.pop(physical, None)
        if entry is not None:
            self._size -= entry[2]

    def clear(self) -> None:
        self._entries.clear()
        self._size = 0
