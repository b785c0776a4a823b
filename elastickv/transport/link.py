"""A *link* is a lasting connection between two nodes, after its handshake. Both ends watch it.

Each end sends a ping in each *tick*, a quarter of the election timeout. Any byte that arrives is a sign of life, so a
slow link is not silent. Ticks are counted instead of time, so a pause of this process is not the silence of the other.
A ping says whether its sender still hears the receiver, so both ends notice a link that works in one direction only.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from elastickv.pb.peer_pb2 import Ping
from elastickv.transport.base import Hello
from elastickv.transport.echo import RoundTripMeter
from elastickv.transport.packets import PacketStream

TICKS: Final = 4
"""The number of ticks in an election timeout."""
LATE_TICKS: Final = 2
SILENT_TICKS: Final = 3

_PING: Final = b"\0"
"""The first byte of a ping. No other packet begins with it."""
_DEAF: Final = Ping(deaf=True).SerializeToString()


class Link:
    """Implements `network.nodes.MonitoredLink`."""

    def __init__(self, stream: PacketStream, hello: Hello, opened_by_us: bool, tick_seconds: float) -> None:
        self.stream = stream
        self.hello = hello
        """The identity of the other node."""
        self.opened_by_us = opened_by_us
        self.quiet_ticks = 0
        """Consecutive ticks in which nothing has arrived."""
        self.unheard_ticks = 0
        """Ticks in which the other end has reported that it receives nothing."""
        self.outlived_ticks = 0
        """Consecutive ticks in which this link was silent while another link with the same node worked."""
        self.hangs = False
        self.ping = Ping()
        """The last ping that has arrived."""
        self.on_recovered: Callable[[], None] = _nothing
        self.echo: RoundTripMeter | None = None
        self._pinged = False
        self._tick_seconds = tick_seconds
        self._on_packet: Callable[[bytes], None] | None = None

    @property
    def silent_ticks(self) -> int:
        return max(self.quiet_ticks, self.unheard_ticks)

    @property
    def late(self) -> bool:
        return self.quiet_ticks >= LATE_TICKS or self.unheard_ticks > 0 or (self._pinged and self.ping.deaf)

    @property
    def silent(self) -> bool:
        return self.silent_ticks >= SILENT_TICKS

    @property
    def silent_seconds(self) -> float:
        return self.silent_ticks * self._tick_seconds

    def receive(self, on_packet: Callable[[bytes], None], on_writable: Callable[[], None]) -> None:
        """Like `PacketStream.receive`, without the pings."""
        self._on_packet = on_packet
        self.stream.receive(self._received, on_writable)

    def ignore(self) -> None:
        """Drop all further packets instead of passing them to `on_packet`."""
        self._on_packet = None

    def _received(self, packet: bytes) -> None:
        is_ping = packet[:1] == _PING
        if is_ping:
            self.ping, self._pinged = Ping.FromString(packet[1:]), True
            if self.echo is not None:
                self.echo.received(self.ping)
        if self.quiet_ticks or self.unheard_ticks:
            was_silent = self.silent
            self.quiet_ticks, self.hangs = 0, False
            if not self.ping.deaf:
                self.unheard_ticks = 0
            if was_silent and not self.silent:
                self.on_recovered()
        if not is_ping and self._on_packet is not None:
            self._on_packet(packet)

    def tick(self, ping: bytes) -> None:
        """Count a tick, and send this encoded `Ping`."""
        stream = self.stream
        self.quiet_ticks = 0 if stream.heard else self.quiet_ticks + 1
        self.hangs = self.quiet_ticks >= LATE_TICKS and not stream.is_unreachable(self._tick_seconds)
        if self.ping.deaf and self._pinged:
            self.unheard_ticks = max(self.unheard_ticks + 1, LATE_TICKS)
        elif self.unheard_ticks and stream.heard:
            self.unheard_ticks -= 1  # the next ping, without `deaf`, may wait behind a large packet
        stream.heard = self._pinged = False
        if stream.is_writable:  # otherwise bytes are on their way
            times = b"" if self.echo is None else self.echo.ping()
            stream.send(_PING + ping + times + (_DEAF if self.quiet_ticks >= LATE_TICKS else b""))


def _nothing() -> None:
    pass
