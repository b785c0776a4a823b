"""Forwards the requests that a follower receives to the leader, until the cluster has format 2 (see `relaying`).

The follower sends the request to the leader's DynamoDB address, which `--raftDynamoMap` or the Raft configuration
contains. If there is none that other members can reach, it uses a gRPC call to the leader's Raft address.

The request is sent unchanged except for one more header, and the leader checks it like any other, including its
signature. A node that is not the leader answers a request with this header with status 421.

When the outcome of a write is unknown, the client receives status 500. SDKs then repeat the request; a condition or a
ClientRequestToken prevents that it is executed twice.

Decision: docs/decisions/0030-forwarding.md#format-1
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from typing import Final, Protocol

from elastickv.dynamodb_api.http.dispatch import Exchange, set_error
from elastickv.dynamodb_api.http.http1 import http_response
from elastickv.dynamodb_api.http.upstream import Upstreams
from elastickv.dynamodb_api.model.request import CLIENT, FORWARDED, Request
from elastickv.errors import Fault, KvError
from elastickv.kv.ports import Leader, Store
from elastickv.kv.replication.forwarding import execute_at_leader
from elastickv.network.tls import Tls

MISDIRECTED: Final = b"HTTP/1.1 421 "

_EXCEPTION: Final = re.compile(rb'"__type":"[^"#]*#(\w+)"')
_HOP_BY_HOP: Final = frozenset(
    {
        b"connection",
        b"keep-alive",
        b"transfer-encoding",
        b"content-length",
        b"expect",
        b"te",
        b"upgrade",
        FORWARDED,
        CLIENT,
    }
)


class Carrier(Protocol):
    """Sends requests to the Raft address of another member. `grpc_api.dynamodb_carrier` implements it."""

    async def carry(self, leader: Leader, request: bytes, *, write: bool, timeout: float) -> bytes:
        """Send an HTTP request and return the HTTP response. Raises KvError, as `execute_at_leader` expects it."""
        ...


def forwarded_request(request: Request) -> bytes:
    """Encode a request for the leader."""
    lines = [b"%b %b HTTP/1.1\r\n" % (request.method, request.url)]
    lines += [b"%b: %b\r\n" % pair for pair in request.header_list if pair[0].lower() not in _HOP_BY_HOP]
    if request.target.endswith(b".DeleteTable"):
        lines.append(b"%b: %b\r\n" % (CLIENT, request.client.encode()))
    lines.append(b"%b: 1\r\nContent-Length: %d\r\n\r\n" % (FORWARDED, len(request.encoded_body)))
    lines.append(request.encoded_body)
    return b"".join(lines)


def misdirected_response() -> bytes:
    """The response to a forwarded request on a node that is not the leader."""
    return http_response(421, b"", content_type=b"", checksum=False)


class Forwarder:
    def __init__(
        self,
        store: Store,
        dynamo_map: Mapping[str, str],
        carrier: Carrier | None,
        *,
        request_timeout: float,
        idle_timeout: float,
        tls: Tls | None = None,
    ) -> None:
        self._store = store
        self._map = dynamo_map
        self._carrier = carrier
        self._timeout = request_timeout
        self._upstreams = Upstreams(idle_timeout, tls)
        self.forwarded = 0

    async def forward(self, exchange: Exchange, execute: Callable[[], None]) -> None:
        """Forward the request and set the response. If this node has become the leader, call `execute` instead."""
        assert exchange.route is not None
        write = exchange.route.write
        data = forwarded_request(exchange.request)
        self.forwarded += 1

        async def execute_here(_: float) -> None:
            execute()

        async def send(leader: Leader, timeout: float) -> None:
            address = self._map.get(leader.address) or leader.dynamo_address
            if address:
                response = await self._upstreams.request(address, data, timeout)
            elif self._carrier is not None:
                response = await self._carrier.carry(leader, data, write=write, timeout=timeout)
            else:
                raise KvError(Fault.NOT_LEADER, f"the DynamoDB address of {leader.id} is unknown")
            if response.startswith(MISDIRECTED):
                raise KvError(Fault.NOT_LEADER, f"{leader.id} is not the leader")
            exchange.response = _with_connection_header(response, exchange.request)
            exchange.outcome = _outcome(response)

        try:
            await execute_at_leader(self._store, execute_here, send, timeout=self._timeout, write=write)
        except KvError as error:
            set_error(exchange, error)

    def close(self) -> None:
        self._upstreams.close()


def _outcome(response: bytes) -> str:
    """Return "ok" or the name of the exception, for the metrics of this node."""
    if response.startswith(b"HTTP/1.1 200 "):
        return "ok"
    name = _EXCEPTION.search(response)
    return name[1].decode() if name is not None else "error"


def _with_connection_header(response: bytes, request: Request) -> bytes:
    """Change the header Connection of the leader's response if the client has asked to close its connection."""
    if request.keep_alive:
        return response
    return response.replace(b"\r\nConnection: keep-alive\r\n", b"\r\nConnection: close\r\n", 1)
