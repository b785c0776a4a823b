"""The decoded parts of segments and rows that this node has used last."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Hashable
from typing import Any, Final

from elastickv.thresholds import THRESHOLDS

_ENTRY_BYTES: Final = 512


class Cache:
    """Nothing is ever invalidated: a key or version has a digest of the stored bytes. Values must not be changed."""

    def __init__(self) -> None:
        self._entries: OrderedDict[Hashable, tuple[Any, int, object]] = OrderedDict()
        self.size_bytes = 0
        self.share_bytes = THRESHOLDS.search_cache_bytes
        """A node with little memory lowers this."""

    @property
    def most_bytes(self) -> int:
        return min(self.share_bytes, THRESHOLDS.search_cache_bytes)

    def get(self, key: Hashable, version: object = None) -> Any:
        """Return the cached value, or None if the cache lacks this version of the key."""
        entry = self._entries.get(key)
        if entry is None or entry[2] != version:
            return None
        self._entries.move_to_end(key)
        return entry[0]

    def discard(self, key: Hashable) -> None:
        entry = self._entries.pop(key, None)
        self.size_bytes -= 0 if entry is None else entry[1]

    def clear(self) -> None:
        self._entries.clear()
        self.size_bytes = 0

    def put(self, key: Hashable, value: object, size_bytes: int, version: object = None) -> None:
        """Store a value in place of any other version of the key, and evict the least recently used values."""
        former = self._entries.pop(key, None)
        self._entries[key] = (value, size_bytes + _ENTRY_BYTES, version)
        self.size_bytes += size_bytes + _ENTRY_BYTES - (0 if former is None else former[1])
        while self.size_bytes > self.most_bytes:
            self.size_bytes -= self._entries.popitem(last=False)[1][1]
