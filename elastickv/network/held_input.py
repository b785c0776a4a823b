"""Input that a server has read from a client but does not parse yet.

Many clients write a whole pipeline before they read the first reply. If the server stopped reading while its replies
are unread, each side would wait for the other. So it goes on reading, and keeps the requests as the bytes in which they
came, which take less memory than parsed requests or their replies.
"""

from __future__ import annotations

from elastickv.thresholds import THRESHOLDS


class HeldInput:
    __slots__ = ("_newest", "_oldest", "size")

    def __init__(self) -> None:
        self.size = 0
        # Two lists instead of a deque, because an empty deque would cost each connection 600 bytes.
        self._newest: list[bytearray] = []
        self._oldest: list[bytearray] = []
        """The pieces that are taken next, in reverse order."""

    def add(self, data: bytes) -> None:
        self.size += len(data)
        if self._newest and len(self._newest[-1]) < THRESHOLDS.held_piece_bytes:
            self._newest[-1] += data
        else:
            self._newest.append(bytearray(data))

    def take(self) -> bytes:
        """Remove and return the oldest piece."""
        if not self._oldest:
            self._oldest, self._newest = self._newest[::-1], []
        piece = bytes(self._oldest.pop())
        self.size -= len(piece)
        return piece

    def clear(self) -> None:
        self.size = 0
        self._newest.clear()
        self._oldest.clear()
