"""The HTTP server for /metrics, /livez, /readyz and the web console.

Only health checks, Prometheus and the browsers of operators use it, so it accepts few connections and only small
request bodies, and every wait has a deadline. /metrics requires the bearer token when one is configured. The health
checks never do, because probes usually cannot send one, and their answers contain nothing secret. The console checks
its own logins.
"""

from __future__ import annotations

import asyncio
import hmac
import json
import logging
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field
from email.utils import formatdate
from http import HTTPStatus
from typing import Final

import h11

from elastickv.config import Address
from elastickv.network.listener import TLS_REQUIRED, Listener
from elastickv.network.tls import Port, Tls
from elastickv.observability.health import Health
from elastickv.observability.metrics import Metrics
from elastickv.process.tasks import cancel

log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class Limits:
    connections: int = 64
    header_bytes: int = 16 << 10
    body_bytes: int = 256 << 10
    """Only the console accepts bodies."""
    request_seconds: float = 10.0
    """Deadline for receiving a whole request, and again for sending its response."""
    idle_seconds: float = 60.0
    """How long a connection may stay open between two requests; longer than Prometheus' usual scrape interval."""


@dataclass(frozen=True, slots=True)
class Answer:
    status: HTTPStatus
    body: bytes
    content_type: str = "text/plain; charset=utf-8"
    headers: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Request:
    """A request for the console."""

    method: str
    path: str
    headers: Mapping[str, str]
    """By lower-case name."""
    body: bytes
    client: str
    """The IP address and port of the client."""
    secure: bool
    """The connection uses TLS."""
    server: str = ""
    """The IP address of this machine to which the client has connected."""


Console = Callable[[Request], Awaitable[Answer]]


def _plain(status: HTTPStatus, **headers: str) -> Answer:
    named = {name.replace("_", "-"): value for name, value in headers.items()}
    return Answer(status, f"{status.value} {status.phrase}\n".encode(), headers=named)


class MetricsServer:
    """Serves metrics and health checks, and passes all other requests to the console. `live` and `ready` are called at
    each request."""

    def __init__(
        self,
        metrics: Metrics,
        live: Callable[[], Health],
        ready: Callable[[], Health],
        *,
        token: str = "",
        limits: Limits = Limits(),
        tls: Tls | None = None,
        console: Console | None = None,
    ) -> None:
        self._metrics = metrics
        self._live = live
        self._ready = ready
        self._console = console
        self.token = token
        self._limits = limits
        self._listener = Listener(self._protocol, tls, Port.HTTP, TLS_REQUIRED, for_operators=True)
        self._connections: set[asyncio.Task[None]] = set()

    async def start(self, host: str, port: int) -> int:
        """Start to listen and return the port, which the system chooses when `port` is 0. Raises OSError."""
        return await self._listener.start(host, port)

    def _protocol(self) -> asyncio.StreamReaderProtocol:
        return asyncio.StreamReaderProtocol(asyncio.StreamReader(self._limits.header_bytes), self._on_connection)

    async def close(self) -> None:
        """Stop to listen and close all connections, without waiting for requests in progress."""
        self._listener.close()
        await cancel(*self._connections)
        await self._listener.wait_closed()

    async def _on_connection(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        task = asyncio.current_task()
        assert task is not None
        self._connections.add(task)
        try:
            if len(self._connections) <= self._limits.connections:
                await _Connection(reader, writer, self._limits, self._answer, self._console).serve()
        except (OSError, TimeoutError):
            pass  # the client closed the connection, or was too slow
        except asyncio.CancelledError:
            pass  # by close(); asyncio would log the cancellation as an error
        finally:
            self._connections.discard(task)
            writer.close()

    def _answer(self, request: h11.Request) -> Answer:
        path = _path(request)
        if path not in _OWN_PATHS:
            return _plain(HTTPStatus.NOT_FOUND)
        if request.method not in (b"GET", b"HEAD"):
            return _plain(HTTPStatus.METHOD_NOT_ALLOWED, allow="GET, HEAD")
        if path == b"/livez":
            return _health(self._live())
        if path == b"/readyz":
            return _health(self._ready())
        if not self._authorized(request):
            return _plain(HTTPStatus.UNAUTHORIZED, www_authenticate='Bearer realm="elastickv"')
        body, content_type = self._metrics.expose(_header(request, b"accept").decode("latin-1"))
        return Answer(HTTPStatus.OK, body, content_type)

    def _authorized(self, request: h11.Request) -> bool:
        if not self.token:
            return True
        scheme, _, token = _header(request, b"authorization").partition(b" ")
        return scheme.lower() == b"bearer" and hmac.compare_digest(token.strip(), self.token.encode())


_OWN_PATHS: Final = (b"/metrics", b"/livez", b"/readyz")


def _path(request: h11.Request) -> bytes:
    return request.target.partition(b"?")[0]


def _header(request: h11.Request, name: bytes) -> bytes:
    return b", ".join(value for key, value in request.headers if key == name)


def _headers(request: h11.Request) -> dict[str, str]:
    values: dict[bytes, list[bytes]] = {}
    for name, value in request.headers:
        values.setdefault(name, []).append(value)
    return {name.decode(): b", ".join(parts).decode("latin-1") for name, parts in values.items()}


def _has_body(request: h11.Request) -> bool:
    return _header(request, b"content-length") not in (b"", b"0") or bool(_header(request, b"transfer-encoding"))


def _health(health: Health) -> Answer:
    status = HTTPStatus.OK if health.ok else HTTPStatus.SERVICE_UNAVAILABLE
    body = {"ok": health.ok, "reasons": list(health.reasons), "codes": [reason.code for reason in health.reasons]}
    return Answer(status, json.dumps(body).encode() + b"\n", "application/json", {"cache-control": "no-store"})


class _Connection:
    """Serves the requests of one connection until either side closes it."""

    def __init__(
        self,
        reader: asyncio.StreamReader,
        writer: asyncio.StreamWriter,
        limits: Limits,
        answer: Callable[[h11.Request], Answer],
        console: Console | None,
    ) -> None:
        self._reader = reader
        self._writer = writer
        self._limits = limits
        self._answer = answer
        self._console = console
        self._http = h11.Connection(h11.SERVER, max_incomplete_event_size=limits.header_bytes)

    async def serve(self) -> None:
        wait = self._limits.request_seconds
        while True:
            try:
                await self._wait_for_request(wait)
                async with asyncio.timeout(self._limits.request_seconds):
                    received = await self._next_request()
                    if received is None:
                        return
                    request, body = received
                    await self._send(await self._respond(request, body), head=request.method == b"HEAD")
            except h11.RemoteProtocolError as error:
                async with asyncio.timeout(self._limits.request_seconds):
                    await self._refuse(error)
                return
            if self._http.our_state is not h11.DONE or self._http.their_state is not h11.DONE:
                return
            self._http.start_next_cycle()
            wait = self._limits.idle_seconds

    async def _respond(self, request: h11.Request, body: bytes | None) -> Answer:
        """`body` is None when the request has one that is not accepted."""
        if body is None:
            return _plain(HTTPStatus.REQUEST_ENTITY_TOO_LARGE, connection="close")
        try:
            if self._console is None or _path(request) in _OWN_PATHS:
                return self._answer(request)
            peer = self._writer.get_extra_info("peername")
            if peer is None:  # the client has reset the connection before it was accepted
                return _plain(HTTPStatus.BAD_REQUEST, connection="close")
            return await self._console(
                Request(
                    request.method.decode(),
                    _path(request).decode("latin-1"),
                    _headers(request),
                    body,
                    str(Address(*peer[:2])),
                    self._writer.get_extra_info("ssl_object") is not None,
                    self._writer.get_extra_info("sockname")[0],
                )
            )
        except Exception:
            log.exception("a request to the metrics listener failed", extra={"path": request.target.decode("latin-1")})
            return _plain(HTTPStatus.INTERNAL_SERVER_ERROR)

    async def _wait_for_request(self, seconds: float) -> None:
        """Wait for the first bytes of a request, unless they were received with the previous one."""
        if self._http.trailing_data[0]:
            return
        async with asyncio.timeout(seconds):
            self._http.receive_data(await self._reader.read(4096))

    async def _next_request(self) -> tuple[h11.Request, bytes | None] | None:
        """Return the next request and its body, or None when the client closed the connection.

        If the body is not accepted, it is None, and was not read.
        """
        request: h11.Request | None = None
        body = b""
        while True:
            event = self._http.next_event()
            if event is h11.NEED_DATA:
                if self._http.they_are_waiting_for_100_continue:
                    self._writer.write(self._http.send(h11.InformationalResponse(status_code=100, headers=[])) or b"")
                self._http.receive_data(await self._reader.read(4096))
            elif isinstance(event, h11.Request):
                request = event
                if _has_body(request) and (self._console is None or _path(request) in _OWN_PATHS):
                    return request, None
            elif isinstance(event, h11.Data):
                body += event.data
                if len(body) > self._limits.body_bytes and request is not None:
                    return request, None
            elif isinstance(event, h11.EndOfMessage | h11.ConnectionClosed) or event is h11.PAUSED:
                return (request, body) if request is not None else None

    async def _send(self, answer: Answer, *, head: bool) -> None:
        headers = [
            ("date", formatdate(usegmt=True)),
            ("content-type", answer.content_type),
            ("content-length", str(len(answer.body))),
            *answer.headers.items(),
        ]
        response = h11.Response(status_code=answer.status, headers=headers, reason=answer.status.phrase.encode())
        out = self._http.send(response) or b""
        if not head:
            out += self._http.send(h11.Data(data=answer.body)) or b""
        out += self._http.send(h11.EndOfMessage()) or b""
        self._writer.write(out)
        await self._writer.drain()

    async def _refuse(self, error: h11.RemoteProtocolError) -> None:
        if self._http.our_state in (h11.IDLE, h11.SEND_RESPONSE):
            await self._send(_plain(HTTPStatus(error.error_status_hint), connection="close"), head=False)
