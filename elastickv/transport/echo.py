"""Measures the round trip of a link with its pings, which need no answers of their own for that.

Each ping has the time of its sender. The next ping of the other end returns it, plus how long it has waited there.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import Final

from elastickv.pb.peer_pb2 import Ping

SAMPLES: Final = 32
"""For each member. The shortest one shows the distance; the others also show how busy the two nodes were."""


class Echo:
    def __init__(self, clock: Callable[[], float], round_trips: deque[float]) -> None:
        """Appends seconds to `round_trips`."""
        self._clock = clock
        self._round_trips = round_trips
        self._ahead_us: int | None = None
        """The time in the last ping minus that of its arrival; None when it was returned."""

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
