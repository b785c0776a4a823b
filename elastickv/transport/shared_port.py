"""The port of `--address`, which other nodes and gRPC clients share.

The first bytes of a connection show who has opened it: nodes begin with `packets.PREFACE`. All other connections are
passed to the gRPC server, which listens on a loopback address with a random port, because grpcio can only use
connections that it has accepted itself (docs/decisions/0143).

Health checks and the commands of operators are short gRPC connections, and a load balancer closes all connections of a
node that fails its checks. So a node that is short of descriptors or of memory for clients prefers the newest ones.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from itertools import islice
from typing import Final, cast

from elastickv.config import Address
from elastickv.network.buffers import keep_small, keep_small_at
from elastickv.network.listener import Listener
from elastickv.network.tls import Certificate, Port, Tls
from elastickv.process.budget import Budget, connection_bytes
from elastickv.process.descriptors import are_scarce, kept_for_operators
from elastickv.transport.open_streams import CALL_BYTES, OpenStreams
from elastickv.transport.packets import PREFACE, set_keepalive

logger = logging.getLogger(__name__)

FIRST_BYTES_SECONDS: Final = 10.0
"""A connection that sends nothing for this time is closed."""
CLIENT_IDLE_SECONDS: Final = 30.0
CLIENT_TIMEOUT_SECONDS: Final = 40.0
"""A gRPC client that has not read for this time is disconnected."""
BACKLOG: Final = 512
CLIENT_DESCRIPTORS: Final = 4
"""A gRPC client needs three. The fourth leaves room for the next clients, and for the port of the metrics."""
MAX_PROTECTED_CLIENTS: Final = 16
MAX_PROTECTED_BYTES: Final = 4 * CALL_BYTES
"""Enough for a connection with TLS and one small call."""


class SharedPort:
    def __init__(
        self, accept_node: Callable[[], asyncio.Protocol], tls: Tls | None = None, budget: Budget | None = None
    ) -> None:
        """`accept_node` returns the protocol for a connection with another node."""
        self.accept_node = accept_node
        self._grpc_port = 0
        self._tls = tls
        self._listener = Listener(lambda: _NewConnection(self), tls, Port.NODES)
        self.clients: dict[int, GrpcClient] = {}
        """The key is the port from which this one connects to gRPC."""
        self._budget = budget or Budget()
        self._budget.sources.append(self.clients.values)
        self.silent: set[asyncio.Transport] = set()
        """Connections whose first bytes have not arrived yet."""
        self._in_reserve: list[asyncio.Transport] = []
        """The gRPC clients that use the descriptors for operators, the oldest first."""
        self.closed = False
        self._connecting: set[asyncio.Task[None]] = set()

    async def start(self, host: str, port: int, grpc_port: int = 0) -> int:
        """Listen on all addresses of the host name, and return the port. Raises OSError.

        `grpc_port` is the port of the gRPC server on 127.0.0.1. Without it, only nodes can connect.
        """
        self._grpc_port = grpc_port
        if grpc_port:
            keep_small_at(grpc_port)
        return await self._listener.start(host, port, BACKLOG)

    def client(self, grpc_peer: str) -> str:
        """Return the address of a gRPC client, whose connection gRPC calls `grpc_peer`, such as ipv4:127.0.0.1:4711.

        The result is empty when the connection did not come through this port.
        """
        client = self.clients.get(_port(grpc_peer))
        return "" if client is None else client.address

    def certificate(self, grpc_peer: str) -> Certificate:
        """Return the certificate of this client."""
        client = self.clients.get(_port(grpc_peer))
        return Certificate() if client is None else client.certificate

    def hold(self, grpc_peer: str, size: int) -> Callable[[], None] | None:
        """Count this much more for the client until the result is called. Return None if the client is closed."""
        client = self.clients.get(_port(grpc_peer))
        return None if client is None else client.hold(size)

    def close(self) -> None:
        """Accept no new connections, and close those that have sent nothing."""
        self.closed = True
        self._listener.close()
        for transport in self.silent:
            transport.abort()

    def admits_node(self, transport: asyncio.Transport) -> bool:
        """Whether this connection may be that of a node. If not, the reason is logged."""
        if self._tls is None or self._tls.is_node(transport):
            return True
        address = transport.get_extra_info("peername") or ("", 0)
        self._listener.report(address, "its certificate does not contain --tlsNodeName")
        return False

    def pass_to_grpc(self, client: asyncio.Transport, first: bytes) -> None:
        if not self._grpc_port:
            client.close()
            return
        if are_scarce(client, for_operators=True):
            logger.warning("a gRPC client was refused, because too few file descriptors are free")
            client.abort()
            return
        if are_scarce(client):
            self._admit_to_reserve(client)
        set_keepalive(client.get_extra_info("socket"), CLIENT_IDLE_SECONDS, CLIENT_TIMEOUT_SECONDS)
        keep_small(client.get_extra_info("socket"))
        client.pause_reading()
        host, port = (client.get_extra_info("peername") or ("", 0))[:2]
        certificate = Certificate() if self._tls is None else self._tls.certificate(client)
        outside = GrpcClient(client, str(Address(host, port)), certificate, self._budget, self._is_new)
        client.set_protocol(outside)
        task = asyncio.create_task(self._connect_to_grpc(outside, first))
        self._connecting.add(task)
        task.add_done_callback(self._connecting.discard)

    def _admit_to_reserve(self, client: asyncio.Transport) -> None:
        """Applications use gRPC, too. They must not fill the reserve with connections that stay."""
        self._in_reserve = [other for other in self._in_reserve if not other.is_closing()]
        if len(self._in_reserve) >= max(1, kept_for_operators() // CLIENT_DESCRIPTORS):
            logger.warning("a gRPC client was closed, because too few file descriptors are free")
            self._in_reserve.pop(0).abort()
        self._in_reserve.append(client)

    def _is_new(self, client: GrpcClient) -> bool:
        return client in islice(reversed(self.clients.values()), MAX_PROTECTED_CLIENTS)

    async def _connect_to_grpc(self, outside: GrpcClient, first: bytes) -> None:
        client = outside.transport
        inside = _Forwarded()
        inside.on_data = outside.streams.from_server
        inside.other = outside  # before the connection, because the gRPC server sends its settings at once
        try:
            transport, _ = await asyncio.get_running_loop().create_connection(
                lambda: inside, "127.0.0.1", self._grpc_port
            )
        except OSError as error:
            logger.warning("a gRPC client could not be passed to the gRPC server: %s", error)
            client.abort()
            return
        keep_small(transport.get_extra_info("socket"))
        port = transport.get_extra_info("sockname")[1]
        self.clients[port] = outside
        inside.on_lost = lambda: self.clients.pop(port, None)
        outside.other = inside
        if client.is_closing():
            transport.close()
            return
        client.resume_reading()
        outside.data_received(first)


def _port(grpc_peer: str) -> int:
    """Return the key in `SharedPort.clients`, or 0. Any program on this machine can connect to the gRPC server from
    another loopback address with the same port, and must not get the address and the certificate of that client."""
    host, _, port = grpc_peer.rpartition(":")
    return int(port) if host == "ipv4:127.0.0.1" and port.isdecimal() else 0


class _NewConnection(asyncio.Protocol):
    """A connection whose first bytes have not arrived yet."""

    def __init__(self, port: SharedPort) -> None:
        self._port = port
        self._received = b""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        self._port.silent.add(self._transport)
        self._timeout = asyncio.get_running_loop().call_later(FIRST_BYTES_SECONDS, transport.close)
        if self._port.closed:  # the connection was accepted immediately before
            self._transport.abort()

    def data_received(self, data: bytes) -> None:
        self._received += data
        if len(self._received) < len(PREFACE) and PREFACE.startswith(self._received):
            return
        self._timeout.cancel()
        self._port.silent.discard(self._transport)
        if not self._received.startswith(PREFACE):
            self._port.pass_to_grpc(self._transport, self._received)
            return
        if not self._port.admits_node(self._transport):
            self._transport.abort()
            return
        protocol = self._port.accept_node()
        self._transport.set_protocol(protocol)
        protocol.connection_made(self._transport)
        rest = self._received[len(PREFACE) :]
        if rest:
            protocol.data_received(rest)

    def connection_lost(self, error: Exception | None) -> None:
        self._timeout.cancel()
        self._port.silent.discard(self._transport)


class _Forwarded(asyncio.Protocol):
    """One of two connections, between the client and this port or between this port and the gRPC server. Everything
    that it receives is sent on the other one."""

    def __init__(self, transport: asyncio.Transport | None = None) -> None:
        if transport is not None:
            self.transport = transport
        self.other: _Forwarded | None = None
        self.on_lost: Callable[[], object] = lambda: None
        self.on_data: Callable[[bytes], None] = lambda _: None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)

    def data_received(self, data: bytes) -> None:
        if self.other is not None and not self.other.transport.is_closing():
            self.other.transport.write(data)
            self.on_data(data)

    def connection_lost(self, error: Exception | None) -> None:
        self.on_lost()
        if self.other is not None:
            self.other.transport.close()

    def pause_writing(self) -> None:
        if self.other is not None:
            self.other.transport.pause_reading()

    def resume_writing(self) -> None:
        if self.other is not None and not self.other.transport.is_closing():
            self.other.transport.resume_reading()


class GrpcClient(_Forwarded):
    """The connection of a gRPC client. Implements `process.budget.Holder`."""

    def __init__(
        self,
        transport: asyncio.Transport,
        address: str,
        certificate: Certificate,
        budget: Budget,
        is_new: Callable[[GrpcClient], bool],
    ) -> None:
        super().__init__(transport)
        self.address = address
        self.certificate = certificate
        self.streams = OpenStreams()
        self.on_data = self._count
        self._budget = budget
        self._is_new = is_new
        self._size = connection_bytes(transport) + CALL_BYTES

    def _count(self, data: bytes) -> None:
        before = self.streams.size
        self.streams.from_client(data)
        self._budget.note(max(0, self.streams.size - before))

    def hold(self, size: int) -> Callable[[], None] | None:
        def release() -> None:
            self._size -= size

        if not (self.held_bytes() and self._budget.reserve(self, size)):
            return None
        self._size += size
        return release

    def held_bytes(self) -> int:
        if self.other is None or self.other.transport.is_closing():
            return 0
        return self._size + self.streams.size + self.transport.get_write_buffer_size()

    def is_protected(self) -> bool:
        return self.held_bytes() <= MAX_PROTECTED_BYTES and self._is_new(self)

    def shed(self) -> str:
        self.transport.abort()
        if self.other is not None:
            self.other.transport.abort()
        return f"gRPC client {self.address} was closed"
