"""Simulates TCP connections for `create_server` and `create_connection`.

Data arrives in order, in pieces of any size. While a link is cut, it waits, as with TCP. When a process is killed, its
connections are reset. A `Break` ends a connection at any byte. Between nodes, the kernel ends a connection that has
not worked for KERNEL_SECONDS.
"""

from __future__ import annotations

import asyncio
import math
import struct
from collections.abc import Callable
from dataclasses import dataclass
from enum import Enum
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
KERNEL_SECONDS = 6.0
MTU_BYTES = 1400
LOCAL = "127.0.0.1"
"""All listeners but those of --address have this IP address, and ports of their own."""


class Rule(Enum):
    """What is wrong on the way from one machine to another one, besides a cut. Only streams notice these."""

    NO_NEW_CONNECTIONS = "no new connections"
    ONLY_THE_NODE_PORT = "only the port of --address is open"
    NO_LARGE_PACKETS = "large packets vanish"
    DNS_FAILS = "DNS fails"
    DNS_IS_SLOW = "DNS is slow"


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
    """One side of a connection. At the port of --address, it is also its own socket."""

    def __init__(self, streams: Streams, loop: NodeLoop, protocol: asyncio.Protocol, port: int) -> None:
        super().__init__()
        self.port = port
        """That of the server."""
        self.own_port = port
        self.planned: Break | None = None
        self.broken = False
        self.between_nodes = self.at_node_port = False
        self.orphaned = False
        """The other process has ended unnoticed. Its machine answers the next data with a reset, if it can."""
        self._stuck_seconds = 0.0
        self._received_at = self._acknowledged_at = streams.world.now
        self._reset = self._has_end = False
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
                self._streams.full_client_buffers += self.peer.loop.name == "clients"
                self._protocol.pause_writing()
            self._travel()

    def _travel(self) -> None:
        if not self._travelling:
            self._travelling = True
            self._streams.later(self._arrive)

    def _arrive(self) -> None:
        self._travelling = False
        if self.broken and not self.orphaned:
            return
        if self.between_nodes and self._streams.drops(self.loop.name, self.peer.loop.name, len(self._out)):
            self._stuck_seconds += RETRY_SECONDS
            if self._stuck_seconds < KERNEL_SECONDS:
                self._travelling = True
                self._streams.world.after(RETRY_SECONDS, self._arrive)
            else:
                self.peer.orphan()
                self._time_out()
            return
        self._stuck_seconds = 0.0
        if self.orphaned:
            if not self._streams.drops(self.peer.loop.name, self.loop.name):
                self.lose()
            return
        self._acknowledged_at = self._streams.world.now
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

    def fall_silent(self) -> None:
        for end in (self, self.peer):
            end.broken = True
            self._streams.world.after(KERNEL_SECONDS, end._time_out)

    def orphan(self) -> None:
        self.orphaned = True
        self.fall_silent()

    def _time_out(self) -> None:
        self._closing = True
        self.loop.call_soon(self._end, TimeoutError())

    def break_now(self, how: Break) -> None:
        self.fall_silent()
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
        self._received_at = self._acknowledged_at = self._streams.world.now
        self._held += data
        if self._reading and not (self.between_nodes and self.loop.call_if_idle(self._deliver)):
            self.loop.call_soon(self._deliver)

    def _deliver(self) -> None:
        if self._held and self._reading and not self._lost:
            data, self._held = self._held, b""
            self._protocol.data_received(data)
        if self._reset and self._reading:
            self.loop.call_soon(self._end, ConnectionResetError())

    def lose(self) -> None:
        """Let this side notice that the other one has ended the connection."""
        if self.between_nodes:
            self._reset = True
            self.loop.call_soon(self._deliver)
        elif not self._lost:
            self._closing = True
            self.loop.call_soon(self._tell_lost)

    def _tell_lost(self) -> None:
        self._deliver()
        self._end(None)

    def _end(self, error: Exception | None) -> None:
        if not self._lost:
            self._lost = self._closing = True
            self._protocol.connection_lost(error)

    def close(self) -> None:
        if not self._closing:
            self._closing = True
            if self.between_nodes:
                self._reading = False
            self._travel()
            self.loop.call_soon(self._tell_lost)

    def can_write_eof(self) -> bool:
        return False

    def set_protocol(self, protocol: asyncio.Protocol) -> None:
        self._protocol = protocol

    def abort(self) -> None:
        self._out = b""
        self.close()

    def get_extra_info(self, name: str, default: Any = None) -> Any:
        if name == "socket" and self.at_node_port:
            return self
        return ("127.0.0.1", self.peer.own_port) if name == "peername" else default

    def fileno(self) -> int:
        return 0

    def setsockopt(self, level: int, option: int, value: int) -> None:
        """Simulated connections have no options."""

    def getsockopt(self, level: int, option: int, size: int) -> bytes:
        """Return TCP_INFO: the state ESTABLISHED or CLOSE_WAIT, whether data are sent again, and the milliseconds since
        the last data and the last acknowledgement."""
        retransmits = bool(self._out and (self.broken or self._stuck_seconds))
        ages = (int(1000 * (self._streams.world.now - at)) for at in (self._received_at, self._acknowledged_at))
        return struct.pack("=BxB49xII", 8 if self._has_end else 1, retransmits, *ages)[:size]

    def is_closing(self) -> bool:
        return self._closing

    def pause_reading(self) -> None:
        self._reading = False

    def resume_reading(self) -> None:
        self._reading = True
        if self._held or self._reset:
            self.loop.call_soon(self._deliver)

    def set_write_buffer_limits(self, high: int | None = None, low: int | None = None) -> None:
        self._high = high or BUFFER_BYTES

    def get_write_buffer_size(self) -> int:
        return len(self._out)


class HalfClosingStream(Stream):
    """A node's side of a connection that stays open when the client has closed it, as it does with a real kernel.
    It is also its own socket."""

    _has_told_end = False

    def lose(self) -> None:
        self._has_end = True
        self.loop.call_soon(self._deliver)

    def resume_reading(self) -> None:
        self._reading = True
        self.loop.call_soon(self._deliver)

    def _deliver(self) -> None:
        super()._deliver()
        if self._has_end and self._reading and not (self._has_told_end or self._closing):
            self._has_told_end = True
            if not self._protocol.eof_received():
                self.close()

    def can_write_eof(self) -> bool:
        return True

    def write_eof(self) -> None:
        self.close()

    def get_extra_info(self, name: str, default: Any = None) -> Any:
        return self if name == "socket" else super().get_extra_info(name, default)


class ResetStream(HalfClosingStream):
    """Like `HalfClosingStream`, but the end of the input ends the connection, as with TLS or after a reset."""

    def _deliver(self) -> None:
        Stream._deliver(self)
        if self._has_end and self._reading:
            self.close()


class Server:
    """The result of `create_server`."""

    def __init__(self, streams: Streams, port: int) -> None:
        self._streams = streams
        self._port = port
        self.sockets = (self,)

    def getsockname(self) -> tuple[str, int]:
        return "127.0.0.1", self._port

    def setsockopt(self, level: int, option: int, value: int) -> None:
        """Simulated connections have no kernel."""

    def close(self) -> None:
        self._streams.listeners.pop((LOCAL, self._port), None)

    async def wait_closed(self) -> None:
        """`close` takes no time."""


class Streams:
    """All connections of a run."""

    def __init__(self, world: World, network: SimNetwork, rng: Random) -> None:
        self.world = world
        self.network = network
        self.listeners: dict[tuple[str, int], tuple[NodeLoop, Callable[[], asyncio.Protocol]]] = {}
        self.splitting = 0.0
        """The probability that only a part of the data on its way arrives at once."""
        self.breaks = 0
        self.full_client_buffers = 0
        """How often a node has filled the buffer of a connection to a client."""
        self.on_connection: Callable[[Stream], None] = lambda stream: None
        """Called with the caller's side of each new connection."""
        self._rng = rng
        self._ips: dict[str, str] = {}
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

    def ip_of(self, host: str) -> str:
        return self._ips.setdefault(host, f"192.0.2.{len(self._ips) + 1}")

    def drops(self, sender: str, to: str, size: int = 0) -> bool:
        """Whether so many bytes vanish on their way between two machines."""
        network = self.network
        if network.is_cut(sender, to) or to in network.without_power:
            return True
        return size > MTU_BYTES and (Rule.NO_LARGE_PACKETS, sender, to) in network.rules

    def drops_call(self, caller: str, ip: str, port: int) -> bool:
        """Whether an attempt to connect gets no answer."""
        if (ip, port) not in self.listeners or caller == "clients":
            return False
        callee, rules = self.listeners[ip, port][0].name, self.network.rules
        return (
            self.drops(caller, callee)
            or self.drops(callee, caller)
            or (Rule.NO_NEW_CONNECTIONS, caller, callee) in rules
            or (ip == LOCAL and (Rule.ONLY_THE_NODE_PORT, caller, callee) in rules)
        )

    def working(self) -> list[Stream]:
        """Return both sides of the connections between nodes that are neither closed nor broken."""
        ends = [end for end in self._ends if end.between_nodes]
        return [end for end in ends if not (end.broken or end.is_closing() or end.peer.is_closing())]

    def between(self, near: str, far: str) -> list[Stream]:
        return [end for end in self.working() if (end.loop.name, end.peer.loop.name) == (near, far)]

    def listen(self, loop: NodeLoop, factory: Callable[[], asyncio.Protocol], port: int, ip: str = LOCAL) -> Server:
        self.listeners[ip, port] = loop, factory
        return Server(self, port)

    def connect(
        self, caller: NodeLoop, protocol: asyncio.Protocol, port: int, ip: str = LOCAL, far_class: type[Stream] = Stream
    ) -> Stream | None:
        """Connect to a server. Returns None if nothing listens there."""
        found = self.listeners.get((ip, port))
        if found is None or found[0].is_closed():
            return None
        loop, factory = found
        loop.call_soon(lambda: answering.connection_made(far))  # before a task that the factory starts
        with loop.inside():
            answering = factory()
        near, far = Stream(self, caller, protocol, port), far_class(self, loop, answering, port)
        near.peer, far.peer = far, near
        near.between_nodes = far.between_nodes = caller.name != "clients"
        near.at_node_port = far.at_node_port = near.between_nodes and ip != LOCAL
        near.own_port = next(self._ports)
        self._ends += near, far
        self.on_connection(near)
        protocol.connection_made(near)
        return near

    def killed(self, loop: NodeLoop) -> None:
        """Reset the connections of a killed process, as the kernel does if it can. Clients always notice it."""
        for end in self._ends:
            if end.loop is not loop or end.broken:
                continue
            silent = loop.name in self.network.without_power or self.drops(loop.name, end.peer.loop.name)
            if end.between_nodes and silent:
                end.peer.orphan()
            else:
                self.later(end.peer.lose)
        self._ends = [end for end in self._ends if end.loop is not loop and end.peer.loop is not loop]
