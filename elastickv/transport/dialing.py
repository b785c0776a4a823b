"""Opens all connections to other nodes: resolves the name, connects, authenticates, and says why that has failed."""

from __future__ import annotations

import asyncio
import ipaddress
import logging
import os
import socket
import ssl
from contextlib import suppress
from random import Random
from typing import Final

from elastickv.config import parse_address
from elastickv.marks import reached
from elastickv.network.nodes import Cause
from elastickv.network.tls import options_for_nodes, reason_of
from elastickv.process.retrying import Backoff
from elastickv.raft.types import NodeId
from elastickv.transport import handshake
from elastickv.transport.base import Hello, Inbox, Refusal
from elastickv.transport.packets import PREFACE, STREAM_ERRORS, PacketStream
from elastickv.transport.settings import TransportSettings
from elastickv.transport.wire import PADDING, read_opening, read_probe_answer, write_probe_answer

logger = logging.getLogger(__name__)

MESSAGES: Final = b"messages"
CHANNELS: Final = b"channels"
SNAPSHOT: Final = b"snapshot"
PROBE: Final = b"probe"
PROMISE: Final = b"promise"
"""The first packet of a connection is one of these, and says what the connection is for."""

LARGE_PACKETS: Final = "small packets arrive, but large ones vanish (check the MTU)"
LOOKUP_SECONDS: Final = 0.1
"""How long a connection waits for DNS before it uses the last known addresses of the host name."""


class Unreachable(ConnectionError):
    def __init__(self, cause: Cause, detail: str, *, inbound: bool = False) -> None:
        super().__init__(detail)
        self.cause = cause
        self.inbound = inbound
        """The fault is on the way from the other node to this one."""


class Rejected(Unreachable):
    """One node has refused the other in the handshake."""


def connection_backoff(settings: TransportSettings, random: Random) -> Backoff:
    """Return the pauses between connection attempts."""
    return Backoff(settings.backoff_min_seconds, settings.backoff_max_seconds, random)


class _Name:
    """A host name and its last known addresses."""

    def __init__(self, host: str) -> None:
        self._host = host
        self._addresses: list[str] = []
        self._lookup: asyncio.Task[None] | None = None
        """The latest lookup. A lookup that hangs cannot be cancelled, so only one runs at a time."""
        self.error = ""

    async def resolve(self, timeout: float) -> list[str]:
        with suppress(ValueError):
            return [str(ipaddress.ip_address(self._host))]
        if self._lookup is None or self._lookup.done():
            self._lookup = asyncio.create_task(self._look_up())
        await asyncio.wait((self._lookup,), timeout=LOOKUP_SECONDS if self._addresses else timeout)
        if not self._addresses:
            raise Unreachable(Cause.DNS, self.error or f"DNS does not answer for {self._host}")
        if self.error:
            reached("a member is dialled at its last known address")
        return self._addresses

    async def _look_up(self) -> None:
        try:
            found = await asyncio.get_running_loop().getaddrinfo(self._host, None, type=socket.SOCK_STREAM)
        except (OSError, UnicodeError) as error:
            self.error = f"DNS has no address for {self._host} ({getattr(error, 'strerror', error)})"
        else:
            self._addresses, self.error = [str(entry[4][0]) for entry in found], ""


class Dialer:
    def __init__(self, settings: TransportSettings) -> None:
        self._settings = settings
        self._names: dict[str, _Name] = {}
        self.joined: dict[NodeId, str] = {}
        """The instance ID of each member that has proved to have the cluster secret."""

    async def call(self, inbox: Inbox, node_id: NodeId, address: str, purpose: bytes) -> tuple[PacketStream, Hello]:
        """Connect to a member, and do the handshake. Raises Unreachable."""
        stream = await self.connect(address)
        genuine = stream.is_node(node_id)
        try:
            async with asyncio.timeout(self._settings.connect_seconds):
                await stream.write(purpose)
                steps = handshake.call(inbox, node_id, stream.is_node, self.joined.get(node_id, ""))
                peer = await handshake.shake_hands(stream, steps)
        except STREAM_ERRORS as error:
            stream.abort()
            ended = stream.closed.done()
            if ended and not stream.heard and options_for_nodes(self._settings.tls):
                # In TLS 1.3, the caller's handshake is over before the callee has seen its certificate.
                raise Unreachable(Cause.CERTIFICATE, f"{address} hangs up after it has seen the certificate") from None
            raise explain(address, error) from None
        except BaseException:
            stream.abort()
            raise
        if peer is None:
            stream.close()
            if not genuine:
                raise Rejected(Cause.CERTIFICATE, f"the certificate at {address} is not that of {node_id}")
            raise Rejected(Cause.REFUSED, f"one node has refused the other at {address}")
        return stream, peer

    async def connect(self, address: str) -> PacketStream:
        """Connect at the first address of the host name that accepts the connection. Raises Unreachable."""
        listener = parse_address(address)
        name = self._names.setdefault(listener.host, _Name(listener.host))
        for ip in await name.resolve(self._settings.connect_seconds):
            try:
                return await self._connect_with_mtu_check(ip, listener.port)
            except OSError as error:
                failure = explain(address, error)
        if name.error and failure.cause in (Cause.REFUSED, Cause.NO_ANSWER):
            raise Unreachable(Cause.DNS, f"{name.error}; at its last address: {failure}")
        raise failure

    async def _connect_with_mtu_check(self, ip: str, port: int) -> PacketStream:
        """Connect, and find out why a TLS handshake times out. Certificates need large packets, so a connection without
        TLS tells a network that loses such packets from a node that does not answer."""
        if not options_for_nodes(self._settings.tls):
            return await self._connect(ip, port)
        for _ in range(2):
            with suppress(TimeoutError):
                return await self._connect(ip, port)
            async with asyncio.timeout(self._settings.connect_seconds):
                reader, writer = await asyncio.open_connection(ip, port)
                try:
                    writer.write_eof()
                    await reader.read(1)  # a node that runs closes the connection
                finally:
                    writer.close()
        raise Unreachable(Cause.LARGE_PACKETS, LARGE_PACKETS, inbound=True)  # the callee sends its certificate first

    async def _connect(self, ip: str, port: int) -> PacketStream:
        settings = self._settings
        async with asyncio.timeout(settings.connect_seconds):
            transport, stream = await asyncio.get_running_loop().create_connection(
                lambda: PacketStream(settings), ip, port, **options_for_nodes(settings.tls)
            )
        transport.write(PREFACE)
        return stream

    async def probe(self, address: str, timeout: float, founder: Hello | None = None) -> Hello | None:
        """See `PeerTransport`."""
        try:
            async with asyncio.timeout(timeout):
                while True:
                    try:
                        return await self._probe(address, founder)
                    except ConnectionError as error:
                        logger.debug("probing %s: %s", address, error)
                        await asyncio.sleep(self._settings.backoff_min_seconds)
        except STREAM_ERRORS as error:
            logger.debug("probing %s: %s", address, error)
            return None

    async def _probe(self, address: str, founder: Hello | None) -> Hello:
        stream = await self.connect(address)
        try:
            for packet in (PROBE,) if founder is None else (PROMISE, write_probe_answer(founder)):
                await stream.write(packet)
            answer = await stream.read()
        finally:
            stream.close()
        if answer is None:
            raise ConnectionResetError("the node closed the connection")
        return read_probe_answer(answer)


async def try_large_packets(stream: PacketStream, inbox: Inbox, peer: Hello, timeout: float, *, calling: bool) -> None:
    """After the handshake, send a large packet in each direction, one after the other. Without this, heartbeats could
    pass a link that loses every large write. Raises one of STREAM_ERRORS."""
    for step, packet in enumerate((PADDING, b"ok", b"next", PADDING, b"ok")):
        if (step % 2 == 0) == calling:
            stream.send(packet)
            continue
        try:
            # If the callee gave up first, the caller would report a refusal.
            async with asyncio.timeout(timeout if calling else 2 * timeout):
                received = await stream.read()
        except TimeoutError:
            raise Unreachable(Cause.LARGE_PACKETS, LARGE_PACKETS, inbound=packet == PADDING) from None
        if received != packet:
            if received and isinstance(refusal := read_opening(received), Refusal):  # the caller has the last word
                inbox.peer_refused_us(peer.node_id, refusal)
            raise ConnectionResetError("the other node has ended the connection")


def explain(address: str, error: Exception) -> Unreachable:
    """Name the cause of one of STREAM_ERRORS."""
    if isinstance(error, Unreachable):
        return error
    if isinstance(error, ssl.SSLError):
        return Unreachable(Cause.CERTIFICATE, f"TLS with {address} fails: {reason_of(error)}")
    if isinstance(error, ConnectionRefusedError):
        return Unreachable(Cause.REFUSED, f"the connection to {address} is refused")
    if isinstance(error, ConnectionError) or not isinstance(error, OSError):
        return Unreachable(Cause.REFUSED, f"the connection to {address} is refused during the handshake")
    reason = f" ({os.strerror(error.errno)})" if error.errno else ""
    return Unreachable(Cause.NO_ANSWER, f"no answer from {address}{reason}")
