"""Limits the appends that are sent to a follower before it acknowledges them, by number and by size.

Acknowledgements are cumulative: each one includes all earlier entries.
"""

from __future__ import annotations

from collections import deque


class Inflights:
    __slots__ = ("_bytes", "_max_bytes", "_max_count", "_window")

    def __init__(self, max_count: int, max_bytes: int) -> None:
        self._max_count = max_count
        self._max_bytes = max_bytes
        """The limit for unacknowledged bytes; 0 is no limit. The append that exceeds the limit is still sent."""
        self._window: deque[tuple[int, int]] = deque()
        """(index of the last entry, bytes) of each append, oldest first."""
        self._bytes = 0

    def __len__(self) -> int:
        return len(self._window)

    @property
    def full(self) -> bool:
        return len(self._window) >= self._max_count or bool(self._max_bytes and self._bytes >= self._max_bytes)

    def add(self, last_index: int, size: int) -> None:
        """Note that an append was sent whose last entry is `last_index`."""
        self._window.append((last_index, size))
        self._bytes += size

    def free_to(self, index: int) -> None:
        """Note that the follower has all entries up to and including `index`."""
        window = self._window
        while window and window[0][0] <= index:
            self._bytes -= window.popleft()[1]

    def clear(self) -> None:
        self._window.clear()
        self._bytes = 0
