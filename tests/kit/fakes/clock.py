"""A clock for tests."""

from __future__ import annotations


class ManualClock:
    """A clock that only moves when the test changes it.

    Its stopwatch also counts its own readings, so a slice ends after the same work on every machine.
    """

    def __init__(self, *, monotonic: float = 0.0, wall_ms: int = 1_700_000_000_000) -> None:
        self._monotonic = monotonic
        self._wall_ms = wall_ms
        self._stopwatch_ns = 1_000_000_000
        self.step_ns = 100
        """What each reading adds to the stopwatch. By default, only 40,000 readings end a slice."""

    def stopwatch_ns(self) -> int:
        self._stopwatch_ns += self.step_ns
        return self._stopwatch_ns

    def monotonic(self) -> float:
        return self._monotonic

    def wall_ms(self) -> int:
        return self._wall_ms

    def wall_us(self) -> int:
        return self._wall_ms * 1000

    def advance(self, seconds: float) -> None:
        """Move all times forward."""
        self._stopwatch_ns += round(seconds * 1e9)
        self._monotonic += seconds
        self._wall_ms += round(seconds * 1000)

    def jump_wall(self, milliseconds: int) -> None:
        """Move only the wall clock, as an administrator or NTP would."""
        self._wall_ms += milliseconds
