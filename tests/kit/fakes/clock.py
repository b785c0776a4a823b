"""A clock for tests."""

from __future__ import annotations

from elastickv.clock import SystemClock
from elastickv.kv.time_corrections import Corrections
from elastickv.kv.views.view import View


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


class OffClock(SystemClock):
    """The clocks of the machine, but with a wrong wall clock."""

    def __init__(self, off_ms: int = 0) -> None:
        super().__init__()
        self.off_ms = off_ms

    def wall_ms(self) -> int:
        return super().wall_ms() + self.off_ms


def set_back(view: View, clock: ManualClock, milliseconds: int) -> None:
    """Do to a fake store what `elastickv correct-time` does to a node."""
    steady_ms = clock.wall_ms() + view.corrections.lead_ms
    clock.jump_wall(-milliseconds)
    view.now_ms = clock.wall_ms()
    view.corrections = Corrections((*view.corrections.steps, (steady_ms, view.now_ms)))
    view.hybrid_clock.lead_ms = view.corrections.lead_ms
