"""Packets on a TCP connection between two nodes: four bytes with the length, then the packet.

A connection needs no task and no thread. Before the handshake, packets are read one by one with `read`, and must be
small. Afterwards `receive` passes each packet to a function as soon as it has arrived.
"""

from __future__ import annotations

import asyncio
import socket
from collections import deque
from collections.abc import Callable
from typing import Any, Final, cast

from mypy_extensions import mypyc_attr

from elastickv.network.buffers import TCP_NOTSENT_LOWAT
from elastickv.network.nodes import MonitoredLink
from elastickv.network.tcp_state import is_unreachable
from elastickv.network.writing import abort_after_failed_write
from elastickv.process.buffers import Builder
from elastickv.thresholds import THRESHOLDS
from elastickv.transport.settings import TransportSettings
from elastickv.transport.wire import HANDSHAKE_BYTES, WireError

PREFACE: Final = b"\x00elastickv\x01"
"""The first bytes of a connection between nodes. gRPC clients and TLS begin with other bytes."""
STREAM_ERRORS: Final = (OSError, WireError)
"""The exceptions of a broken connection, including timeouts. Any other exception is a bug."""
HEADER_BYTES: Final = 4
MAX_PACKET_BYTES: Final = (1 << 32) - 1


@mypyc_attr(allow_interpreted_subclasses=True)
class PacketStream(asyncio.Protocol):
    def __init__(self, settings: TransportSettings) -> None:
        self._settings = settings
        self.max_packet_bytes = HANDSHAKE_BYTES
        """A longer packet ends the connection. `receive` and the end of the handshake remove the limit."""
        self.is_writable = True
        """False while the network is slower than the sender. `send` works nevertheless."""
        self.closed: asyncio.Future[Exception | None] = asyncio.get_running_loop().create_future()
        """Done when the connection has ended. The result is the error that ended it, if there was one."""
        self.closed_by_peer = False
        """Whether the other process has closed the connection, or has ended."""
        self.heard = False
        """Set whenever bytes arrive."""
        self.link: MonitoredLink | None = None
        """The link, if this is a channel instead of a connection of its own."""
        self._error: Exception | None = None
        self._transport: asyncio.Transport | None = None
        self._on_packet: Callable[[bytes], None] | None = None
        self._on_writable: Callable[[], None] | None = None
        self._readable: asyncio.Future[None] | None = None
        self._writable: asyncio.Future[None] | None = None
        # The received bytes that no packet has been made of yet. `_start` is a position in the first piece.
        self._pieces: list[bytes] = []
        self._start = 0
        self._size = 0
        self._needed = HEADER_BYTES
        self._large: Builder | None = None
        """The large packet that is arriving. Then `_pieces` is empty."""
        self._lacking = 0
        """How many bytes of the large packet have not arrived yet."""
        self._unsent: deque[bytes | memoryview] = deque()
        """The rest of a large packet, and the packets after it."""
        self._paused = False
        self._step_scheduled = False

    # --- asyncio.Protocol ---

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        self.link = transport.get_extra_info("link")
        if self.link is not None:
            return
        if transport.get_extra_info("ssl_object") is None:  # with TLS, uvloop would often pause writing
            # uvloop then sends packets at once, and not after it has read from all clients.
            self._transport.set_write_buffer_limits(high=0)
        timeout = self._settings.keepalive_seconds + self._settings.keepalive_timeout_seconds
        if (connection := transport.get_extra_info("socket")) is not None:
            set_keepalive(connection, self._settings.keepalive_seconds, timeout)

    def data_received(self, data: bytes) -> None:
        self.heard = True
        if self._on_packet is _ignore:
            return
        if self._large is not None:
            self._continue_large(self._large, data)
            return
        if self._start:
            self._pieces = [self._pieces[0][self._start :]]
            self._start = 0
        self._pieces.append(data)
        self._size += len(data)
        if self._size < self._needed:
            return
        if self._on_packet is not None:
            self._deliver()
            return
        if self._transport is not None and self.link is None:
            self._transport.pause_reading()
        _wake(self._readable)

    def eof_received(self) -> None:
        self.closed_by_peer = True

    def connection_lost(self, error: Exception | None) -> None:
        if isinstance(error, ConnectionError):
            self.closed_by_peer = True
        if not self.closed.done():
            self.closed.set_result(self._error or error)
        self._unsent.clear()
        self._large = None
        _wake(self._readable)
        _wake(self._writable)

    def pause_writing(self) -> None:
        self.is_writable, self._paused = False, True

    def resume_writing(self) -> None:
        self._paused = False
        if self._unsent:
            self._schedule_step()
        else:
            self._became_writable()

    def _became_writable(self) -> None:
        self.is_writable = True
        _wake(self._writable)
        if self._on_writable is not None:
            self._on_writable()

    # --- packets ---

    async def read(self) -> bytes | None:
        """Return the next packet, or None at the end of the connection. Raises WireError when it is too long."""
        while (packet := self._next()) is None:
            if self.closed.done() or self._transport is None:
                return None
            self._resume_reading()
            self._readable = asyncio.get_running_loop().create_future()
            await self._readable
        return packet

    async def write(self, packet: bytes) -> None:
        """Send a packet, and wait while the connection is not writable. Raises ConnectionError when it has ended."""
        self.send(packet)
        while not self.is_writable and not self.closed.done():
            self._writable = asyncio.get_running_loop().create_future()
            await self._writable
        if self.closed.done():
            raise self.closed.result() or ConnectionResetError("the other node has closed the connection")

    def send(self, packet: bytes) -> None:
        """Send a packet without waiting. It is lost when the connection has ended."""
        transport = self._transport
        if transport is None or transport.is_closing():
            return
        header = len(packet).to_bytes(HEADER_BYTES, "little")
        try:
            if self._unsent:
                self._unsent.extend((header, packet))
            elif len(packet) <= THRESHOLDS.joined_packet_bytes:
                transport.write(header + packet)
            else:
                transport.writelines((header, packet))
        except Exception:
            abort_after_failed_write(transport)

    def send_pieces(self, pieces: list[bytes]) -> None:
        """Like `send` for the joined pieces. The connection is not writable until a large packet is sent."""
        size = 0
        for piece in pieces:
            size += len(piece)
        if size <= THRESHOLDS.packet_step_bytes or self._unsent:
            self.send(b"".join(pieces))
            return
        self._unsent.append(size.to_bytes(HEADER_BYTES, "little"))
        self._unsent.extend(pieces)
        self.is_writable = False
        self._schedule_step()

    def _schedule_step(self) -> None:
        if not self._step_scheduled:
            self._step_scheduled = True
            self.closed.get_loop().call_soon(self._send_step)

    def _send_step(self) -> None:
        self._step_scheduled = False
        if self._paused or not self._unsent:
            return
        self._write_unsent(THRESHOLDS.packet_step_bytes // 2)
        if self._unsent:
            self._schedule_step()
        elif not self._paused:
            self._became_writable()

    def _write_unsent(self, left: int) -> None:
        unsent, transport = self._unsent, self._transport
        parts: list[bytes | memoryview] = []
        while unsent and left:
            piece = memoryview(unsent.popleft())
            if len(piece) > left:
                unsent.appendleft(piece[left:])
                piece = piece[:left]
            parts.append(piece)
            left -= len(piece)
        if transport is None or transport.is_closing():
            unsent.clear()
        elif parts:
            try:
                transport.writelines(parts)
            except Exception:
                abort_after_failed_write(transport)

    def receive(self, on_packet: Callable[[bytes], None], on_writable: Callable[[], None]) -> None:
        """From now on, call `on_packet` with each packet, and `on_writable` when the connection is writable again.

        An exception in `on_packet` ends the connection.
        """
        self.max_packet_bytes = MAX_PACKET_BYTES
        self._on_packet = on_packet
        self._on_writable = on_writable
        self._deliver()
        self._resume_reading()

    def _resume_reading(self) -> None:
        if self._transport is not None and self.link is None and not self._transport.is_closing():
            self._transport.resume_reading()

    def is_node(self, node_id: str = "") -> bool:
        """See `Tls.is_node`."""
        tls = self._settings.tls
        return tls is None or self._transport is None or tls.is_node(self._transport, node_id)

    @property
    def transport(self) -> asyncio.Transport:
        assert self._transport is not None
        return self._transport

    def is_unreachable(self, seconds: float) -> bool:
        """See `tcp_state.is_unreachable`."""
        return self._transport is not None and is_unreachable(self._transport, seconds)

    def allow_pauses(self, seconds: float) -> None:
        """Keep the connection while the other node does not read for this time, because it waits for its disk."""
        if (connection := self._socket()) is not None:
            set_keepalive(connection, self._settings.keepalive_seconds, seconds)

    def close(self) -> None:
        """Close the connection after everything has been sent."""
        self._on_packet = _ignore
        self._write_unsent(MAX_PACKET_BYTES)
        if self._transport is not None:
            self._transport.close()

    def abort(self) -> None:
        """Close the connection at once."""
        self._on_packet = _ignore
        if self._transport is not None:
            self._transport.abort()

    def limit_unsent(self, size: int) -> None:
        """Let the kernel hold about this many bytes that it has not sent, because later packets wait behind them."""
        if (connection := self._socket()) is not None:
            connection.setsockopt(socket.IPPROTO_TCP, TCP_NOTSENT_LOWAT, size)

    def _socket(self) -> Any:
        return self.extra_info("socket")

    def extra_info(self, name: str) -> Any:
        transport = self._transport
        return None if transport is None or transport.is_closing() else transport.get_extra_info(name)

    async def finish(self) -> None:
        """Send the end of the stream, and wait until the other node has closed the connection.

        If this node closed it while bytes arrive, TCP would reset it, and the other node could lose the last packet.
        """
        self.receive(_ignore, lambda: None)
        self._write_unsent(MAX_PACKET_BYTES)
        if self._transport is not None and not self._transport.is_closing() and self._transport.can_write_eof():
            self._transport.write_eof()
        await asyncio.wait((self.closed,), timeout=self._settings.connect_seconds)

    def _continue_large(self, large: Builder, data: bytes) -> None:
        lacking = self._lacking
        large.add(memoryview(data)[:lacking])
        if len(data) < lacking:
            self._lacking -= len(data)
            return
        self._large = None
        if len(data) > lacking:
            self._pieces, self._size = [data[lacking:]], len(data) - lacking
        self._deliver(large.finish())

    def _begin_large(self) -> None:
        """Move the beginning of a large packet to a `Builder`, to which the other bytes are copied as they arrive."""
        large = self._large = Builder(self._needed - HEADER_BYTES)
        large.add(memoryview(b"".join(self._pieces))[self._start + HEADER_BYTES :])
        self._lacking = self._needed - self._size
        self._pieces, self._start, self._size, self._needed = [], 0, 0, HEADER_BYTES

    def _deliver(self, first: bytes | None = None) -> None:
        try:
            if first is not None and self._on_packet is not None:
                self._on_packet(first)
            while self._on_packet is not None and (packet := self._next()) is not None:
                self._on_packet(packet)
            if self._needed > THRESHOLDS.packet_step_bytes + self._size:
                self._begin_large()
        except Exception as error:  # `on_packet` may raise anything; `closed` reports the error
            self._error = error
            self._on_packet = _ignore
            if self._transport is not None:
                self._transport.abort()

    def _next(self) -> bytes | None:
        """Remove and return the first packet, or return None while it is incomplete."""
        if self._size < self._needed:
            return None
        if len(self._pieces) > 1:
            self._pieces = [b"".join(self._pieces)]
        data, begin = self._pieces[0], self._start + HEADER_BYTES
        length = int.from_bytes(data[self._start : begin], "little")
        if length > self.max_packet_bytes:
            raise WireError(f"a packet of {length} bytes is too large; the limit is {self.max_packet_bytes}")
        self._needed = HEADER_BYTES + length
        if self._size < self._needed:
            return None
        end = begin + length
        self._size -= self._needed
        self._needed = HEADER_BYTES
        self._start = end
        if not self._size:
            self._pieces = []
            self._start = 0
        return data[begin:end]


def set_keepalive(connection: socket.socket, idle_seconds: float, timeout_seconds: float) -> None:
    """Let the kernel close the connection when the other side has not received or answered anything for this time.

    After `idle_seconds` without data, the kernel begins to ask for an answer."""
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, max(1, round(idle_seconds)))
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPINTVL, 1)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, round(timeout_seconds * 1000))


def _ignore(packet: bytes) -> None:
    pass


def _wake(waiter: asyncio.Future[None] | None) -> None:
    if waiter is not None and not waiter.done():
        waiter.set_result(None)
