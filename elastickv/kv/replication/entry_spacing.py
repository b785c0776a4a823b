"""Decides whether an entry, or a ReadIndex request, may be sent while earlier ones are unanswered.

Each such message costs the nodes about the same, however many requests share it. So between near nodes, only one is in
flight, and the requests that arrive meanwhile share the next. Between distant nodes that would cost them a second round
trip, so there the next one follows after a small part of the round trip.

Decision: docs/decisions/0011-fate-of-a-batch.md
"""

from __future__ import annotations

from collections.abc import Callable
from math import inf
from typing import Final

from elastickv.thresholds import THRESHOLDS

MAX_PER_ROUND_TRIP: Final = 16
"""The limit for the number of messages in one round trip."""
OVERDUE_ROUND_TRIPS: Final = 3
"""No message follows a message that is unanswered after this many round trips. The new message would not be answered
either, and its outcome would be unknown."""
MEMORY_SECONDS: Final = 5.0


class MinRoundTrip:
    """The shortest round trip of the last 5 to 10 seconds. Unlike an average, it does not grow with the load."""

    def __init__(self) -> None:
        self.seconds = 0.0
        self.far = False
        self._earlier = inf
        self._latest = inf
        self._renew_at = -inf

    def observe(self, seconds: float, now: float) -> None:
        if now >= self._renew_at:
            self._earlier, self._latest, self._renew_at = self._latest, inf, now + MEMORY_SECONDS
        self._latest = min(self._latest, seconds)
        self.seconds = min(self._earlier, self._latest)
        self.far = self.seconds * 1e9 >= 2 * THRESHOLDS.spacing_ns


class Spacing:
    def __init__(
        self, distance: MinRoundTrip, later: Callable[[float, Callable[[], None]], object], proceed: Callable[[], None]
    ) -> None:
        """`proceed` is called at the end of each pause."""
        self._distance = distance
        self._later = later
        self._proceed = proceed
        self._pausing = False

    def allows(self, waited: float) -> bool:
        """Whether the next message may be sent now, when the oldest has been unanswered for `waited` seconds."""
        distance = self._distance
        return distance.far and not self._pausing and waited < OVERDUE_ROUND_TRIPS * distance.seconds

    def pause(self) -> None:
        """Start the pause between two messages. Call this after sending a message."""
        if self._distance.far and not self._pausing:
            self._pausing = True
            self._later(max(THRESHOLDS.spacing_ns / 1e9, self._distance.seconds / MAX_PER_ROUND_TRIP), self._end_pause)

    def _end_pause(self) -> None:
        self._pausing = False
        self._proceed()
