"""Listens on all addresses of a host. The same port accepts clients with and without TLS."""

from __future__ import annotations

import asyncio
import errno
import logging
import math
import socket
from collections.abc import Callable
from typing import Any, Final

from elastickv.network.addresses import addresses, is_absent
from elastickv.network.buffers import keep_small
from elastickv.network.tls import Port, Tls, reason_of
from elastickv.network.tls_shutdown import TlsShutdown
from elastickv.process.descriptors import is_scarce

log = logging.getLogger(__name__)

SILENCE_SECONDS: Final = 10.0
"""A client that has sent nothing for this time does not use TLS, because TLS clients begin at once."""
HANDSHAKE_SECONDS: Final = 10.0
REPORT_SECONDS: Final = 1.0
"""The log has at most one line about refused clients in this time, so that strangers cannot flood it."""
TLS_REQUIRED: Final = (
    b"HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain\r\nContent-Length: 23\r\nConnection: close\r\n\r\n"
    b"This port requires TLS\n"
)
"""The response to HTTP clients without TLS."""
_PAUSE_SECONDS: Final = 1.0
_HANDSHAKE: Final = b"\x16"
"""The first byte of a TLS connection. No other protocol on our ports begins with it."""
_OUT_OF_RESOURCES: Final = frozenset({errno.EMFILE, errno.ENFILE, errno.ENOBUFS, errno.ENOMEM})


class Listener:
    def __init__(
        self,
        protocol: Callable[[], asyncio.Protocol],
        tls: Tls | None,
        kind: Port,
        refusal: bytes = b"",
        *,
        for_operators: bool = False,
    ) -> None:
        """`protocol` creates the protocol of a new connection. `refusal` is sent to clients without TLS when it is
        required. A port `for_operators` still accepts connections when applications have used up their descriptors."""
        self._protocol = protocol
        self._tls = tls
        self._kind = kind
        self._refusal = refusal
        self._for_operators = for_operators
        self._port = 0
        self._server: asyncio.Server | None = None
        self._sockets: list[socket.socket] = []
        self._new: dict[asyncio.Task[bool], socket.socket] = {}
        """Connections whose first byte or TLS handshake is not there yet."""
        self._reported_at = float("-inf")
        self._turn = asyncio.Lock()
        self._shutdown = TlsShutdown()

    async def start(self, host: str, port: int, backlog: int = 511) -> int:
        """Listen, and return the port, which the system chooses if `port` is 0. Raises OSError."""
        self._loop = asyncio.get_running_loop()
        if self._tls is None:
            self._server = await self._loop.create_server(self._protocol, addresses(host), port, backlog=backlog)
        else:
            self._sockets = _bind(host, port, backlog)
            for listening in self._sockets:
                self._loop.add_reader(listening, self._accept, listening, backlog)
        sockets = self._sockets if self._server is None else self._server.sockets
        if self._kind is not Port.NODES:  # that port limits the connections of clients itself
            for server_socket in sockets:
                keep_small(server_socket)
        bound = [server_socket.getsockname() for server_socket in sockets]
        self._port = bound[0][1]
        log.info(
            "listening",
            extra={"address": host, "ip": ", ".join(socket_name[0] for socket_name in bound), "port": self._port},
        )
        return self._port

    def close(self) -> None:
        """Accept no new connections. Existing ones continue."""
        if self._server is not None:
            self._server.close()
        for listening in self._sockets:
            self._loop.remove_reader(listening)
            listening.close()
        self._sockets = []
        for task in self._new:
            task.cancel()

    async def wait_closed(self) -> None:
        if self._server is not None:
            await self._server.wait_closed()
        await asyncio.gather(*self._new, return_exceptions=True)

    def _accept(self, listening: socket.socket, backlog: int) -> None:
        for _ in range(backlog):
            try:
                connection, address = listening.accept()
            except (BlockingIOError, InterruptedError, ConnectionAbortedError):
                return
            except OSError as error:
                if error.errno not in _OUT_OF_RESOURCES:
                    raise
                log.error("no connection can be accepted: %s", error.strerror)
                self._loop.remove_reader(listening)
                self._loop.call_later(_PAUSE_SECONDS, self._continue, listening, backlog)
                return
            scarce = is_scarce(connection.fileno(), for_operators=self._for_operators)
            if scarce and self._kind is not Port.NODES:  # that port refuses clients itself
                log.warning("a client was refused, because too few file descriptors are free")
                connection.close()
                continue
            connection.setblocking(False)
            task = self._loop.create_task(self._begin(connection, address))
            self._new[task] = connection
            task.add_done_callback(self._close_unless_accepted)

    def _close_unless_accepted(self, task: asyncio.Task[bool]) -> None:
        """Close the socket of a client that was not accepted. This is a callback, because a task that is cancelled
        before it starts would not execute a `finally`."""
        connection, accepted = self._new.pop(task), False
        try:
            accepted = not task.cancelled() and task.result()
        finally:
            if not accepted:
                connection.close()

    def _continue(self, listening: socket.socket, backlog: int) -> None:
        if listening in self._sockets:
            self._loop.add_reader(listening, self._accept, listening, backlog)

    async def _begin(self, connection: socket.socket, address: Any) -> bool:
        """Find out whether a client uses TLS, and create its protocol. Return whether the client was accepted."""
        tls = self._tls
        assert tls is not None
        try:
            first = await self._first_byte(connection)
            if first == b"":  # the client has closed the connection, such as a health check
                return False
            uses_tls = first == _HANDSHAKE
            if tls.required and not uses_tls:
                connection.send(self._refusal)
                self.report(address, "it does not use TLS")
                return False
            if uses_tls:
                async with self._turn:
                    # One handshake in each turn of the event loop, because each needs milliseconds of CPU time.
                    await asyncio.sleep(0)
                transport, _ = await self._loop.connect_accepted_socket(
                    self._protocol,
                    connection,
                    ssl=tls.server(self._kind),
                    ssl_handshake_timeout=HANDSHAKE_SECONDS,
                    ssl_shutdown_timeout=math.inf,
                )
                self._shutdown.watch(transport)
                _acknowledge(transport)
            else:
                await self._loop.connect_accepted_socket(self._protocol, connection)
        except OSError as error:
            self.report(address, reason_of(error))
            return False
        return True

    async def _first_byte(self, connection: socket.socket) -> bytes | None:
        """Return the first byte without removing it; None if the client sends none for SILENCE_SECONDS, and b"" if it
        has closed the connection."""
        readable = asyncio.Event()
        self._loop.add_reader(connection, readable.set)
        try:
            async with asyncio.timeout(SILENCE_SECONDS):
                await readable.wait()
            return connection.recv(1, socket.MSG_PEEK)
        except TimeoutError:
            return None
        finally:
            self._loop.remove_reader(connection)

    def report(self, address: Any, reason: str) -> None:
        """Log why a client was refused, at most once in REPORT_SECONDS."""
        now = self._loop.time()
        if now - self._reported_at >= REPORT_SECONDS:
            self._reported_at = now
            log.warning("a client was refused: %s", reason, extra={"client": str(address[0]), "port": self._port})


def _acknowledge(transport: asyncio.BaseTransport) -> None:
    """Acknowledge the end of a handshake at once. No session ticket does that, and a client without TCP_NODELAY would
    hold its first request back for 40 ms."""
    connection = None if transport.is_closing() else transport.get_extra_info("socket")
    if connection is not None and connection.fileno() >= 0:  # TLS reports a closed socket a little later
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 1)


def _bind(host: str, port: int, backlog: int) -> list[socket.socket]:
    found = addresses(host)
    bound: list[socket.socket] = []
    for ip in found or ("0.0.0.0", "::"):
        family = socket.AF_INET6 if ":" in ip else socket.AF_INET
        try:
            listening = socket.create_server((ip, port), family=family, backlog=backlog)
        except OSError as error:
            if found is None and is_absent(error):  # a machine without IPv6
                continue
            for bound_socket in bound:
                bound_socket.close()
            raise
        listening.setblocking(False)
        bound.append(listening)
        port = listening.getsockname()[1]
    return bound
