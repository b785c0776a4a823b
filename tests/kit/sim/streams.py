"""Simulates TCP connections for `create_server` and `create_connection`.

Data arrives in order, in pieces of any size. While a link is cut, it waits, as with TCP. When a process is killed, its
connections are reset. A `Break` ends a connection at any byte.
"""

from __future__ import annotations

import asyncio
import math
from collections.abc import Callable
from dataclasses import dataclass
from itertools import count
from random import Random
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from tests.kit.sim.loop import NodeLoop, World
    from tests.kit.sim.network import SimNetwork

RETRY_SECONDS = 0.1
"""Time between two attempts to send data over a cut link."""
BUFFER_BYTES = 64 << 10
"""A protocol that wants no write buffer is paused while more than this is on its way."""


@dataclass(slots=True)
class Break:
    """How a connection fails. A side that does not notice it gets nothing more, and what it writes is lost."""

    after_bytes: int
    """How much of the sender's data still arrives."""
    sender_notices: bool
    receiver_notices: bool
    late_seconds: float = 0.0
    """If not 0, the data that was on its way arrives after this time, and the receiver notices nothing before."""


class Stream(asyncio.Transport):
    """One side of a connection."""

    def __init__(self, streams: Streams, loop: NodeLoop, protocol: asyncio.Protocol, port: int) -> None:
        super().__init__()
        self.port = port
        """That of the server."""
        self.own_port = port
        self.planned: Break | None = None
        self.broken = False
        self.loop = loop
        self.peer: Stream
        self._streams = streams
        self._protocol = protocol
        self._out = b""
        self._held = b""
        self._travelling = False
        self._reading = True
        self._closing = False
        """Whether this side has stopped writing."""
        self._lost = False
        self._high = math.inf
        self._full = False

    def write(self, data: Any) -> None:
        if not self._closing:
            self._out += bytes(data)
            if not self._full and len(self._out) > self._high:
                self._full = True
                self._protocol.pause_writing()
            self._travel()

    def _travel(self) -> None:
        if not self._travelling:
            self._travelling = True
            self._streams.later(self._arrive)

    def _arrive(self) -> None:
        self._travelling = False
        if self.broken:
            return
        if self._streams.network.is_cut(self.loop.name, self.peer.loop.name):
            self._travelling = True
            self._streams.world.after(RETRY_SECONDS, self._arrive)
            return
        size = self._streams.piece_size(len(self._out))
        planned = self.planned
        if planned is not None:
            size = min(size, planned.after_bytes)
            planned.after_bytes -= size
        out, self._out = self._out[:size], self._out[size:]
        if out:
            self.peer.take(out)
        if planned is not None and not planned.after_bytes:
            self.break_now(planned)
        elif self._out:
            self._travel()
        elif self._closing:
            self.peer.lose()
        elif self._full:
            self.loop.call_soon(self._drained)

    def _drained(self) -> None:
        if self._full and not self._out and not self._closing:
            self._full = False
            self._protocol.resume_writing()

    def break_now(self, how: Break) -> None:
        self.broken = self.peer.broken = True
        self._streams.breaks += 1
        rest = self._out if how.late_seconds else b""

        def reach_receiver() -> None:
            self.peer.take(rest)
            if how.receiver_notices:
                self.peer.lose()

        self._streams.world.after(how.late_seconds, reach_receiver)
        if how.sender_notices:
            self._streams.later(self.lose)

    def take(self, data: bytes) -> None:
        self._held += data
        if self._reading:
            self.loop.call_soon(self._deliver)

    def _deliver(self) -> None:
        if self._held and self._reading and not self._lost:
            data, self._held = self._held, b""
            self._protocol.data_received(data)

    def lose(self) -> None:
        """End the connection."""
        if not self._lost:
            self._closing = True
            self.loop.call_soon(self._tell_lost)

    def _tell_lost(self) -> None:
        self._deliver()
        if not self._lost:
            self._lost = True
            self._protocol.connection_lost(None)

    def close(self) -> None:
        if not self._closing:
            self._closing = True
            self._travel()
            self.loop.call_soon(self._tell_lost)

    def abort(self) -> None:
        self._out = b""
        self.close()

    def get_extra_info(self, name: str, default: Any = None) -> Any:
        return ("127.0.0.1", self.peer.own_port) if name == "peername" else default

    def is_closing(self) -> bool:
        return self._closing

    def pause_reading(self) -> None:
        self._reading = False

    def resume_reading(self) -> None:
        self._reading = True
        self.loop.call_soon(self._deliver)

    def set_write_buffer_limits(self, high: int | None = None, low: int | None = None) -> None:
        self._high = high or BUFFER_BYTES

    def get_write_buffer_size(self) -> int:
        return len(self._out)


class Server:
    """The result of `create_server`."""

    def __init__(self, streams: Streams, port: int) -> None:
        self._streams = streams
        self._port = port
        self.sockets = (self,)

    def getsockname(self) -> tuple[str, int]:
        return "127.0.0.1", self._port

    def close(self) -> None:
        self._streams.listeners.pop(self._port, None)


class Streams:
    """All connections of a run."""

    def __init__(self, world: World, network: SimNetwork, rng: Random) -> None:
        self.world = world
        self.network = network
        self.listeners: dict[int, tuple[NodeLoop, Callable[[], asyncio.Protocol]]] = {}
        self.splitting = 0.0
        """The probability that only a part of the data on its way arrives at once."""
        self.breaks = 0
        self.on_connection: Callable[[Stream], None] = lambda stream: None
        """Called with the caller's side of each new connection."""
        self._rng = rng
        self._ports = count(20_000)
        self._ends: list[Stream] = []

    def later(self, action: Callable[[], None]) -> None:
        """Call `action` after the delay of the network."""
        faults = self.network.faults
        self.world.after(self._rng.uniform(faults.min_delay_seconds, faults.max_delay_seconds), action)

    def piece_size(self, size: int) -> int:
        """Return how many of these bytes arrive next."""
        if self.splitting and self._rng.random() < self.splitting:
            return min(size, 1 + int(self._rng.random() ** 2 * size))
        return size

    def working(self) -> list[Stream]:
        """Return both sides of the connections that are neither closed nor broken."""
        return [end for end in self._ends if not (end.broken or end.is_closing() or end.peer.is_closing())]

    def listen(self, loop: NodeLoop, factory: Callable[[], asyncio.Protocol], port: int) -> Server:
        self.listeners[port] = loop, factory
        return Server(self, port)

    def connect(self, caller: NodeLoop, protocol: asyncio.Protocol, port: int) -> Stream | None:
        """Connect to a server. Returns None if it does not respond."""
        found = self.listeners.get(port)
        if found is None or found[0].is_closed() or self.network.is_cut(caller.name, found[0].name):
            return None
        loop, factory = found
        loop.call_soon(lambda: answering.connection_made(far))  # before a task that the factory starts
        with loop.inside():
            answering = factory()
        near, far = Stream(self, caller, protocol, port), Stream(self, loop, answering, port)
        near.peer, far.peer = far, near
        near.own_port = next(self._ports)
        self._ends += near, far
        self.on_connection(near)
        protocol.connection_made(near)
        return near

    def killed(self, loop: NodeLoop) -> None:
        """Reset the connections of a killed process, as the kernel does."""
        for end in self._ends:
            if end.loop is loop and not end.broken:
                self.later(end.peer.lose)
        self._ends = [end for end in self._ends if end.loop is not loop and end.peer.loop is not loop]
