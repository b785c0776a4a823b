"""The DynamoDB server of a node: it listens, closes idle connections, runs the background work, and shuts down."""

from __future__ import annotations

import asyncio
import logging
import math
from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import partial
from typing import Final

import orjson

from elastickv.clock import Clock
from elastickv.config import DynamoSettings
from elastickv.dynamodb_api.housekeeping import Housekeeping
from elastickv.dynamodb_api.http.connection import Connection
from elastickv.dynamodb_api.http.context import ConnectionCounts, Context
from elastickv.dynamodb_api.http.dispatch import Route, Router
from elastickv.dynamodb_api.http.http1 import http_response
from elastickv.dynamodb_api.http.relaying import RelayService
from elastickv.dynamodb_api.http.signing import Credentials, Verifier, read_credentials
from elastickv.dynamodb_api.model.errors import AccessDeniedException
from elastickv.dynamodb_api.model.registry import Members, this_node
from elastickv.dynamodb_api.operations import OPERATIONS
from elastickv.errors import KvError
from elastickv.kv.ports import Store
from elastickv.metadata.access_keys import RECORD, Keys, decode
from elastickv.network.closing import LINGER_SECONDS, until
from elastickv.network.listener import TLS_REQUIRED, Listener
from elastickv.network.protected_mode import CATCH_UP_SECONDS, OFF, Entrance, Gate, ProtectedMode
from elastickv.network.tls import Port, Tls
from elastickv.relay import Relay
from elastickv.relay.frames import DYNAMODB

log = logging.getLogger(__name__)

CHECK_SECONDS: Final = 1.0


def _access_denied(reason: str) -> bytes:
    error = AccessDeniedException(reason)
    return http_response(error.status, orjson.dumps(error.body()), keep_alive=False)


class DynamoServer:
    """The DynamoDB server. Create it in the running event loop, `start()` it, and `stop()` it before the loop ends."""

    def __init__(
        self,
        settings: DynamoSettings,
        store: Store,
        relay: Relay,
        clock: Clock,
        *,
        tls: Tls | None = None,
        unencrypted_members: Members = this_node,
        protected_mode: ProtectedMode = OFF,
    ) -> None:
        """Raises CredentialsError when --dynamoCredentialsFile cannot be read."""
        self._settings = settings
        router = Router(OPERATIONS)
        router.unencrypted_members = unencrypted_members
        self.context = Context(
            store,
            clock,
            router,
            relay.client,
            max_connections=settings.max_connections,
            max_unfinished_bytes=settings.max_unfinished_bytes,
        )
        long_requests = self.context.long_requests
        relay.server.services[DYNAMODB] = RelayService(router, long_requests)
        self.credentials: Mapping[str, Credentials] = {}
        """The credentials from --dynamoCredentialsFile, by access key ID. Their clients may do everything."""
        self.on_keys: Callable[[], None] = lambda: None
        """Called after each change of access keys."""
        self._stored: Keys | None = None
        """The access keys that are stored in the cluster. None if there has never been one."""
        store.observe(RECORD, self._use_stored_keys)
        if settings.credentials_file is not None:
            self.use_credentials(read_credentials(settings.credentials_file))
        self.housekeeping = Housekeeping(store, long_requests.scheduler)
        self.scheduler = long_requests.scheduler
        store.hooks.on_serving.append(self.housekeeping.reset)
        # Once signatures are required, they stay so until the node stops. So open connections need no further check.
        entrance = Entrance(
            "DynamoDB",
            "DynamoDB has no access keys",
            "create one (elastickv access-key set, --dynamoCredentialsFile or elastickv_dynamo_credentials)",
            lambda: router.verify is None,
            self._catch_up,
            lambda _: Connection(self.context),
            _access_denied,
        )
        self._listener = Listener(partial(Gate, protected_mode, entrance), tls, Port.HTTP, TLS_REQUIRED)
        self._checks: asyncio.TimerHandle | None = None
        self.port = settings.address.port
        """Once the server has started, the port that it listens on, also if the settings say 0."""

    async def _catch_up(self) -> None:
        with suppress(KvError):
            await self.context.store.read_barrier(timeout=CATCH_UP_SECONDS)

    def use_credentials(self, credentials: Mapping[str, Credentials]) -> None:
        """From now on, require that requests are signed with one of these credentials, or a stored access key."""
        self.credentials = credentials
        self._check_signatures()

    def use_revocations(self, marks: frozenset[bytes]) -> None:
        """From now on, refuse the credentials of files that have one of these marks (`metadata.revocations`)."""
        self.context.router.revoked = marks
        self._check_signatures()

    def _use_stored_keys(self, record: bytes | None) -> None:
        self._stored = decode(record) if record is not None else None
        self._check_signatures()

    def _check_signatures(self) -> None:
        stored = self._stored or {}
        twice = sorted(stored.keys() & self.credentials.keys())
        if twice:
            log.warning(
                "the clients of %s may do everything, because --dynamoCredentialsFile has these access keys, too",
                ", ".join(twice),
            )
        known = {key.id: Credentials(key.secret, access_key=key) for key in stored.values() if key.enabled}
        required = self._stored is not None or self.credentials
        revoked = self.context.router.revoked
        known |= {key_id: one for key_id, one in self.credentials.items() if one.mark(key_id) not in revoked}
        verifier = Verifier(known, self.context.clock)
        self.context.router.verify = verifier.verify if required else None
        self.on_keys()

    @property
    def figures(self) -> ConnectionCounts:
        return self.context.figures

    @property
    def routes(self) -> Mapping[bytes, Route]:
        return self.context.router.routes

    async def start(self) -> None:
        """Start listening, and start the background work. Raises OSError when the server cannot listen on its
        address."""
        address = self._settings.address
        self.port = await self._listener.start(address.host, address.port)
        self._checks = self.context.loop.call_later(CHECK_SECONDS, self._check_connections)
        self.scheduler.start()

    async def stop(self, grace: float = 0.0) -> None:
        """Stop listening and then, as far as `grace` seconds allow it, close each connection between two requests."""
        loop = self.context.loop
        deadline = loop.time() + grace
        connections = self.context.connections
        self._listener.close()
        await until(lambda: not [client for client in connections if not client.close_between_requests()], deadline)
        await until(lambda: not connections, min(deadline, loop.time() + LINGER_SECONDS))
        await self.scheduler.stop()
        if self._checks is not None:
            self._checks.cancel()
        self.context.max_connections = 0  # a connection may have been accepted immediately before
        for connection in list(connections):
            connection.abort()
        await self._listener.wait_closed()

    def _check_connections(self) -> None:
        """Close idle connections, and those whose client takes too long to send a request. Runs once a second."""
        loop = self.context.loop
        self._checks = loop.call_later(CHECK_SECONDS, self._check_connections)
        now = loop.time()
        oldest = now - (self._settings.idle_timeout or math.inf)
        oldest_request = now - self._settings.receive_timeout
        for connection in list(self.context.connections):
            if not connection.busy and (
                connection.last_active < oldest or 0 < connection.receiving_since < oldest_request
            ):
                connection.abort()
