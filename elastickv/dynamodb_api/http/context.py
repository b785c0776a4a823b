"""Objects that all connections of a DynamoDB server share."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass
from typing import Any, Protocol

from elastickv.clock import Clock
from elastickv.dynamodb_api.http.dispatch import Exchange, Router, set_error, set_result
from elastickv.dynamodb_api.http.http1 import ok_response
from elastickv.dynamodb_api.http.long_requests import LongRequests
from elastickv.kv.ports import Store
from elastickv.network.held_input import HeldInput
from elastickv.process.budget import Holder
from elastickv.process.descriptors import are_scarce
from elastickv.relay.client import RelayClient


class ClientConnection(Holder, Protocol):
    """What the server and its shared objects need from a connection. `connection.Connection` implements it."""

    @property
    def is_open(self) -> bool: ...

    @property
    def busy(self) -> bool: ...

    @property
    def last_active(self) -> float: ...

    @property
    def receiving_since(self) -> float: ...

    @property
    def held(self) -> HeldInput: ...

    def has_left(self) -> bool: ...

    def refuse_incomplete(self) -> None: ...

    def long_request_ended(self, exchange: Exchange, result: bytes | Exception | None, on_follower: bool) -> None: ...

    def close_between_requests(self) -> bool: ...

    def abort(self) -> None: ...


@dataclass(slots=True)
class ConnectionCounts:
    connections: int = 0
    """Connections that were accepted since the start."""
    rejected: int = 0
    """Connections that were refused because too many were open."""


class InputLimiter:
    """Limits the memory of incomplete requests, and of held ones (`Connection.held`), over all connections.

    When the limit is exceeded, the largest incomplete request is refused. So clients that send large requests, or
    requests that never end, cannot prevent small requests.
    """

    def __init__(self, limit: int) -> None:
        self.limit = limit
        self.used = 0
        self._sizes: dict[ClientConnection, int] = {}

    def update(self, connection: ClientConnection, size: int) -> None:
        """Set the number of bytes that a connection uses."""
        self.used += size - self._sizes.pop(connection, 0)
        if size:
            self._sizes[connection] = size
        while self.used > self.limit:
            incomplete = [client for client in self._sizes if client.receiving_since or client.held.size]
            if not incomplete:
                break  # the other requests are being executed and will free their memory
            largest = max(incomplete, key=self._sizes.__getitem__)
            self.update(largest, 0)
            largest.refuse_incomplete()


class Context:
    def __init__(
        self,
        store: Store,
        clock: Clock,
        router: Router,
        relay: RelayClient,
        *,
        max_connections: int,
        max_unfinished_bytes: int = 128 << 20,
    ) -> None:
        self.loop = asyncio.get_running_loop()
        self.store = store
        self.view = store.view
        self.clock = clock
        self.router = router
        self.long_requests = LongRequests(store, clock, router)
        self.relay = relay
        self.local_reads = self.long_requests.local_reads
        self.max_connections = max_connections
        self.connections: set[ClientConnection] = set()
        self.unfinished = InputLimiter(max_unfinished_bytes)
        self.budget = store.budget
        self.budget.sources.append(lambda: self.connections)
        self.figures = ConnectionCounts()

    def admit(self, connection: ClientConnection, transport: asyncio.BaseTransport) -> bool:
        if len(self.connections) >= self.max_connections or are_scarce(transport):
            self.figures.rejected += 1
            return False
        self.figures.connections += 1
        self.connections.add(connection)
        return True

    def run(self, exchange: Exchange, parsed: dict[str, Any]) -> bool:
        """Execute a request and set its response. The caller must then call `Store.settle`. Returns False if it must
        pass the request to `LongRequests.postpone` instead."""
        try:
            encoded = self.long_requests.execute(exchange, parsed)
        except Exception as error:
            set_error(exchange, error)
            return True
        if encoded is not None:
            set_result(exchange, encoded)
        return encoded is not None


class LongRequest:
    """Reports the result of a long request to its connection. Implements `long_requests.Caller`."""

    def __init__(self, connection: ClientConnection, exchange: Exchange, on_follower: bool) -> None:
        self._connection = connection
        self._exchange = exchange
        self._on_follower = on_follower

    def is_waiting(self) -> bool:
        return self._connection.is_open

    def has_left(self) -> bool:
        route = self._exchange.route
        return route is not None and route.write and self._connection.has_left()

    def wrap(self, encoded: bytes) -> bytes:
        return ok_response(encoded, self._exchange.request, self._exchange.content_type)

    def executed(self, result: bytes | Exception) -> None:
        self._connection.long_request_ended(self._exchange, result, self._on_follower)

    def not_executed(self) -> None:
        self._connection.long_request_ended(self._exchange, None, self._on_follower)
