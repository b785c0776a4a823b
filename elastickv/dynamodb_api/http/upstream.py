"""A pool of connections from a follower to the leader's DynamoDB server, in a cluster of format 1.

Each connection has one request at a time, so that a lost connection makes the outcome of one request unknown at most.
The bytes of the response are passed on unchanged; only the length is parsed.
"""

from __future__ import annotations

import asyncio
import re
from collections import deque
from typing import Final, cast

from elastickv.errors import Fault, KvError
from elastickv.kv.replication.forwarding import connect
from elastickv.network.tls import Tls
from elastickv.network.writing import write_or_abort

MAX_IDLE: Final = 64
"""The largest number of idle connections to one address."""

_LENGTH: Final = re.compile(rb"\r\ncontent-length: *(\d+)\r\n", re.IGNORECASE)


class Upstream(asyncio.Protocol):
    """A connection to the leader. Wait for the response of a request before you send the next one."""

    def __init__(self) -> None:
        self.transport: asyncio.Transport | None = None
        self.lost = False
        self.last_used = 0.0
        self.response: asyncio.Future[bytes] | None = None
        """The response that has not arrived completely; None without a request."""
        self._parts: list[bytes] = []
        self._missing = -1
        """How many bytes of the response have not arrived; -1 while its headers are incomplete."""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)  # uvloop's class does not inherit from asyncio.Transport

    def connection_lost(self, error: Exception | None) -> None:
        self.lost = True
        waiting = self.response
        if waiting is not None and not waiting.done():
            waiting.set_exception(ConnectionError(str(error or "the connection was closed")))

    def request(self, data: bytes) -> asyncio.Future[bytes]:
        """Send an HTTP request. The result of the future is the HTTP response."""
        assert self.transport is not None
        self._parts.clear()
        self._missing = -1
        self.response = asyncio.get_running_loop().create_future()
        write_or_abort(self.transport, data)
        return self.response

    def data_received(self, data: bytes) -> None:
        waiting = self.response
        if waiting is None or waiting.done():
            self.close()  # there was no request
            return
        self._parts.append(data)
        if self._missing < 0:
            head = self._parts[0] if len(self._parts) == 1 else b"".join(self._parts)
            end = head.find(b"\r\n\r\n")
            if end < 0:
                self._parts = [head]
                return
            length = _LENGTH.search(head, 0, end + 2)
            if length is None:
                self.close()
                waiting.set_exception(ConnectionError("the leader's response has no length"))
                return
            self._missing = end + 4 + int(length[1]) - len(head)
        else:
            self._missing -= len(data)
        if self._missing <= 0:
            self.response = None
            waiting.set_result(self._parts[0] if len(self._parts) == 1 else b"".join(self._parts))

    def close(self) -> None:
        self.lost = True
        if self.transport is not None:
            self.transport.abort()


class Upstreams:
    """The connections of this node to the DynamoDB servers of other nodes, by address. A connection that was idle for
    `idle_timeout` seconds is not used again, because the other node may be closing it."""

    def __init__(self, idle_timeout: float, tls: Tls | None = None) -> None:
        self._idle_timeout = idle_timeout
        self._tls = tls
        self._idle: dict[str, deque[Upstream]] = {}

    async def request(self, address: str, data: bytes, timeout: float) -> bytes:
        """Send an HTTP request and return the response. Raises KvError: NOT_LEADER when the request was not sent,
        OUTCOME_UNKNOWN when there is no response."""
        upstream = self.idle(address)
        if upstream is None:
            self.close_others(address)
            upstream = await connect(address, Upstream, timeout, self._tls)
        try:
            async with asyncio.timeout(timeout):
                return await upstream.request(data)
        except OSError as error:
            reason = str(error) or "timeout"
            raise KvError(
                Fault.OUTCOME_UNKNOWN, f"the request to the leader at {address} failed, outcome unknown: {reason}"
            ) from None
        finally:
            self.give_back(address, upstream)

    def idle(self, address: str) -> Upstream | None:
        """Return an open connection that is not in use, or None."""
        idle = self._idle.get(address)
        oldest = asyncio.get_running_loop().time() - self._idle_timeout
        while idle:
            upstream = idle.pop()
            if upstream.last_used > oldest and not upstream.lost:
                return upstream
            upstream.close()
        return None

    def give_back(self, address: str, upstream: Upstream) -> None:
        """Return a connection to the pool after its response. Without a response it is closed."""
        idle = self._idle.setdefault(address, deque())
        if upstream.lost or upstream.response is not None or len(idle) >= MAX_IDLE:
            upstream.close()
        else:
            upstream.last_used = asyncio.get_running_loop().time()
            idle.append(upstream)

    def close_others(self, leader: str) -> None:
        """Close the idle connections to other addresses than that of the leader."""
        for address in [known for known in self._idle if known != leader]:
            for upstream in self._idle.pop(address):
                upstream.close()

    def close(self) -> None:
        self.close_others("")
