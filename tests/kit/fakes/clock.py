"""A clock for tests."""

from __future__ import annotations

import time


class ManualClock:
    """A clock that only moves when the test changes it."""

    def __init__(self, *, monotonic: float = 0.0, wall_ms: int = 1_700_000_000_000) -> None:
        self._monotonic = monotonic
        self._wall_ms = wall_ms
        self.stopwatch_ns = time.perf_counter_ns

    def monotonic(self) -> float:
        return self._monotonic

    def wall_ms(self) -> int:
        return self._wall_ms

    def wall_us(self) -> int:
        return self._wall_ms * 1000

    def advance(self, seconds: float) -> None:
        """Move both times forward."""
        self._monotonic += seconds
        self._wall_ms += round(seconds * 1000)

    def jump_wall(self, milliseconds: int) -> None:
        """Move only the wall clock, as an administrator or NTP would."""
        self._wall_ms += milliseconds
