"""Lets a read go before a bulk load.

A search that has seen uncommitted documents may only answer after their commit. That takes several turns of the event
loop, and in each of them the loader and each chore would use a whole slice. So writers and chores wait until the search
is served. Most short searches need no precedence, because they read only committed documents.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Final

from elastickv.marks import reached
from elastickv.thresholds import THRESHOLDS

_POLL_SECONDS: Final = 0.001
_FREE_FACTOR: Final = 3
"""After a wait, writers are free for this many times as long. So any number of reads takes a quarter of their time."""


class ReadPriority:
    def __init__(self, on_change: Callable[[], None]) -> None:
        self.is_given = False
        self._on_change = on_change
        self._free_until = 0.0

    def request(self, is_served: Callable[[], bool]) -> None:
        """Hold writers and chores until `is_served`, unless they have waited for a read recently."""
        loop = asyncio.get_running_loop()
        if not self.is_given and loop.time() >= self._free_until:
            reached("a search goes before a bulk load")
            self.is_given = True
            loop.call_later(_POLL_SECONDS, self._poll, is_served, loop.time())
            self._on_change()

    def _poll(self, is_served: Callable[[], bool], began: float) -> None:
        loop = asyncio.get_running_loop()
        waited = loop.time() - began
        if waited * 1e9 < THRESHOLDS.precedence_ns and not is_served():
            loop.call_later(_POLL_SECONDS, self._poll, is_served, began)
            return
        self.is_given = False
        self._free_until = loop.time() + _FREE_FACTOR * waited
        self._on_change()
