"""A storage engine in a dict."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterator
from copy import copy

from elastickv.kv.views.layers import Layer


class DictEngine:
    """An engine with the flushed data. Tests may change, share and replace `data`."""

    def __init__(self) -> None:
        self.data: dict[bytes, bytes] = {}
        self._keys: tuple[list[bytes], list[bytes]] = [], []
        """The keys at the last scan: in the order of `data`, and sorted."""

    def get(self, key: bytes) -> bytes | None:
        return self.data.get(key)

    def scan(self, start: bytes, end: bytes, *, reverse: bool = False) -> Iterator[tuple[bytes, bytes]]:
        keys = self._sorted_keys()
        low = bisect_left(keys, start)
        high = bisect_left(keys, end) if end else len(keys)
        chosen = keys[low:high]
        for key in reversed(chosen) if reverse else chosen:
            if key in self.data:
                yield key, self.data[key]

    def _sorted_keys(self) -> list[bytes]:
        """Comparing the keys with those of the last scan is much cheaper than sorting them again."""
        keys, (last, in_order) = list(self.data), self._keys
        if keys != last:
            in_order = sorted(keys)
            self._keys = keys, in_order
        return in_order

    def cold_pages(self) -> None:
        """Everything is in memory."""

    def fixed_state(self) -> DictEngine:
        held = copy(self)
        held.data = dict(self.data)
        return held

    def close(self) -> None:
        """There is nothing to release."""

    def flush(self, layer: Layer) -> None:
        data = self.data
        for start, end in layer.ranges:
            for key in [key for key in data if start <= key and (not end or key < end)]:
                del data[key]
        for key, value in layer.puts.items():
            if value is None:
                data.pop(key, None)
            else:
                data[key] = value
