"""Measures the round trip of a link from its regular pings, without extra replies.

Each ping carries the time of its sender. The next ping from the other end echoes that time, increased by how long the
other end has held it.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import Final

from elastickv.pb.peer_pb2 import Ping

SAMPLES: Final = 32
"""How many round trips are kept for each member. The shortest shows the distance; the others also show how
busy the two nodes were."""


class RoundTripMeter:
    def __init__(self, clock: Callable[[], float], round_trips: deque[float]) -> None:
        """Each measured round trip is appended to `round_trips`, in seconds."""
        self._clock = clock
        self._round_trips = round_trips
        self._ahead_us: int | None = None
        """The send time of the last ping minus its arrival time; None once that ping has been echoed."""

    def received(self, ping: Ping) -> None:
        now_us = int(self._clock() * 1e6)
        if ping.sent_us:
            self._ahead_us = ping.sent_us - now_us
        if ping.echo_us:
            self._round_trips.append(max(0, now_us - ping.echo_us) / 1e6)

    def ping(self) -> bytes:
        """Return an encoded `Ping` that is sent now."""
        now_us = int(self._clock() * 1e6)
        ahead_us, self._ahead_us = self._ahead_us, None
        return Ping(sent_us=now_us, echo_us=0 if ahead_us is None else now_us + ahead_us).SerializeToString()
