"""Messages that wait for a later turn, because those before them have had too many receivers or patterns."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable
from typing import Final

from elastickv.marks import reached
from elastickv.thresholds import THRESHOLDS

_MESSAGE_BYTES: Final = 384


class WaitingMessages:
    """The queue of messages that are not delivered yet. Implements `process.budget.Holder`."""

    def __init__(self) -> None:
        self.work = 0
        """The number of deliveries and of tried patterns since the last `go_on`."""
        self.on_lost: Callable[[], None] = lambda: None
        self._waiting: deque[tuple[Callable[[], None], int]] = deque()
        self._size = 0
        self._scheduled = False

    @property
    def must_wait(self) -> bool:
        return bool(self._waiting) or self.work >= THRESHOLDS.step_deliveries

    def add(self, send: Callable[[], None], size: int) -> None:
        reached("a message waits, because those before it had many receivers")
        self._waiting.append((send, size + _MESSAGE_BYTES))
        self._size += size + _MESSAGE_BYTES

    def go_on(self) -> None:
        """Send waiting messages for one step. Publishers call this, too, which slows them down."""
        self.work = 0
        while self._waiting and self.work < THRESHOLDS.step_deliveries:
            send, size = self._waiting.popleft()
            self._size -= size
            send()
        self.work = 0
        if self._waiting and not self._scheduled:
            self._scheduled = True
            asyncio.get_running_loop().call_soon(self._next_turn)

    def _next_turn(self) -> None:
        self._scheduled = False
        self.go_on()

    def held_bytes(self) -> int:
        return self._size

    def is_protected(self) -> bool:
        return False

    def shed(self) -> str:
        self._waiting.clear()
        self._size = 0
        self.on_lost()
        return "the messages that waited for their many subscribers were dropped"
