"""The indexes that one kind of background work must visit, now or later."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Final

from elastickv.clock import Clock
from elastickv.kv.background.chores import Chore
from elastickv.redis_api.search.rows.catalog import Index
from elastickv.redis_api.search.rows.layout import Manifest
from elastickv.redis_api.search.upkeep.failures import UpkeepFailures

_LONGEST_PAUSE_SECONDS: Final = 60.0
TIMER_ERROR_SECONDS: Final = 0.001
"""A timer may fire so much too early."""

Work = Callable[[Index, Manifest], Awaitable[bool]]
"""Works on one index, and returns whether there was anything to do."""


class Visits:
    """One kind of work, with the prefixes of the indexes that it must look at, each at most once."""

    def __init__(self, name: str, work: Work, clock: Clock) -> None:
        self.name = name
        self.work = work
        self.failures = UpkeepFailures(name, clock)
        self.chore: Chore
        self._prefixes: dict[bytes, None] = {}
        self._postponed: set[bytes] = set()
        self._timers: dict[bytes, asyncio.TimerHandle] = {}

    def add(self, prefix: bytes) -> None:
        if prefix not in self._postponed:
            self._prefixes[prefix] = None
            self.chore.wake()

    def add_later(self, prefix: bytes, seconds: float) -> None:
        """Look at the index again after this time, unless that happens earlier."""
        self._cancel_timer(prefix)
        self._timers[prefix] = asyncio.get_running_loop().call_later(seconds, self._resume, prefix)

    def postpone(self, prefix: bytes, seconds: float) -> None:
        """Leave a failed index alone for a while, and go on with the others. If many fail, each waits longer."""
        self._prefixes.pop(prefix, None)
        self._postponed.add(prefix)
        self.add_later(prefix, min(seconds * len(self._postponed), _LONGEST_PAUSE_SECONDS))

    def _resume(self, prefix: bytes) -> None:
        del self._timers[prefix]
        self._postponed.discard(prefix)
        self.add(prefix)

    def _cancel_timer(self, prefix: bytes) -> None:
        if timer := self._timers.pop(prefix, None):
            timer.cancel()

    def take(self) -> bytes | None:
        prefix = next(iter(self._prefixes), None)
        if prefix is not None:
            del self._prefixes[prefix]
            self._cancel_timer(prefix)
        return prefix

    def stop(self) -> None:
        for prefix in list(self._timers):
            self._cancel_timer(prefix)


class Ages:
    """Tells for how long a number of each index, such as that of its first open row, has been the same."""

    def __init__(self) -> None:
        self._since: dict[bytes, tuple[int, float]] = {}

    def seconds(self, prefix: bytes, number: int) -> float:
        now = asyncio.get_running_loop().time()
        known, since = self._since.get(prefix, (None, now))
        if known != number:
            self._since[prefix] = (number, now)
            return 0.0
        return now - since + TIMER_ERROR_SECONDS

    def forget(self, prefix: bytes) -> None:
        self._since.pop(prefix, None)
