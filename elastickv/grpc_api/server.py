"""The gRPC server of a node, with all its services.

It listens on a loopback address with a random port. Clients use the port of `--address`, which passes their connections
on (`transport.shared_port`).

`stop` is graceful: the health service reports NOT_SERVING, watches and background operations end, and calls in progress
have the given time to finish.

Each service has its own limit of calls in progress, so that one cannot block another.
"""

from __future__ import annotations

import asyncio
import logging
import sys
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Any, Final

import grpc
import grpc.aio
from grpc_health.v1 import health_pb2

from elastickv.clock import Clock, SystemClock
from elastickv.config import GrpcSettings
from elastickv.grpc_api import access_keys
from elastickv.grpc_api.access import Access, Tokens, client_of_grpc, read_tokens
from elastickv.grpc_api.admin import AdminLimits, RaftAdmin
from elastickv.grpc_api.announcements import Announcements
from elastickv.grpc_api.calls import CallLimit, Finished, Hold, Methods, ignore, service, time_limit, unlimited
from elastickv.grpc_api.console_carrier import ConsoleCarrier, Figures, no_figures
from elastickv.grpc_api.distribution import Distribution
from elastickv.grpc_api.errors import Context
from elastickv.grpc_api.forwarding import Forwarder
from elastickv.grpc_api.futures import Futures
from elastickv.grpc_api.health import Health
from elastickv.grpc_api.leader_calls import LeaderCalls
from elastickv.grpc_api.node_calls import SERVICE, NodeCalls
from elastickv.grpc_api.raw_kv import RawKv
from elastickv.grpc_api.raw_purge import RawPurge
from elastickv.grpc_api.reflection import V1_SERVICE, V1ALPHA_SERVICE, Reflection
from elastickv.grpc_api.revoked_tokens import RevokedTokens
from elastickv.grpc_api.stats import with_readiness_and_links
from elastickv.grpc_api.transactional_kv import TransactionalKv
from elastickv.grpc_api.trust import HAS_CREDENTIALS, ClusterCredentials
from elastickv.kv.background.scheduler import Scheduler
from elastickv.kv.long_requests.jobs import Jobs
from elastickv.kv.ports import ClusterControl, Store
from elastickv.network.nodes import Network
from elastickv.network.protected_mode import OFF, ProtectedMode
from elastickv.network.tls import Certificate, Tls
from elastickv.observability import health
from elastickv.pb import console_pb2, distribution_pb2, raftadmin_pb2, rawkv_pb2, transactionalkv_pb2
from elastickv.process.budget import FREEING_SECONDS
from elastickv.relay import Relay

log = logging.getLogger(__name__)
# grpcio reports it as an error, with a traceback, when a connection ends while a response is being sent.
logging.getLogger("grpc._cython.cygrpc").addFilter(lambda record: "ExecuteBatchError" not in str(record.msg))

ADMIN_CALLS: Final = 1024
"""The limit of administration calls in progress. Most of them are calls of Await."""
CONSOLE_CALLS: Final = 64
"""The limit of calls in progress from the web consoles of other nodes."""
WATCH_CALLS: Final = 4096
"""The limit of health calls in progress, and of reflection calls in progress."""


class GrpcServer:
    def __init__(
        self,
        settings: GrpcSettings,
        store: Store,
        control: ClusterControl,
        relay: Relay,
        network: Network,
        *,
        request_timeout: float = 5.0,
        ready: Callable[[], health.Health],
        finished: Finished = ignore,
        clock: Clock | None = None,
        admin_limits: AdminLimits | None = None,
        figures: Figures = no_figures,
        secret: Callable[[], bytes] = lambda: b"",
        client: Callable[[str], str] = client_of_grpc,
        certificate: Callable[[str], Certificate] = lambda _: Certificate(),
        tls: Tls | None = None,
        hold: Hold = unlimited,
        protected_mode: ProtectedMode = OFF,
        other_credentials: Callable[[], bool] = lambda: False,
    ) -> None:
        """
        - `finished` is called after every call.
        - `ready` judges whether a client can do everything at this node.
        - `figures` returns what the web consoles of all members show of this node.
        - `secret` returns the cluster secret, or nothing while the node has none.
        - `client` returns the address of a client, such as 10.0.0.1:4711, for the name that gRPC gives its connection,
          and `certificate` its certificate.
        - `hold` counts large requests and responses against their client.
        - `other_credentials` returns whether this node knows of any credentials besides the tokens of gRPC.
        """
        self._settings = settings
        self._finished = finished
        self._hold = hold
        self._budget = store.budget
        self._network = network
        self._node_calls = NodeCalls(tls)
        limits = replace(admin_limits or AdminLimits(), request_timeout=request_timeout)
        self._futures = Futures(clock or SystemClock())
        direct = tls is None or not tls.required
        self.revocations = RevokedTokens(store)
        self._access = Access(
            secret,
            control,
            client,
            lambda context: self.cluster_credentials.exist(min(request_timeout, time_limit(context, request_timeout))),
            self.revocations,
            request_timeout=request_timeout,
            certificate=certificate,
            trust_members=settings.trust_members,
            direct=direct,
            protected_mode=protected_mode,
        )
        self.use_tokens(self.read_tokens())
        self._forwarder = Forwarder(
            network,
            request_timeout=request_timeout,
            max_message_bytes=settings.max_message_bytes,
            credentials=self._access.credentials,
            tls=tls,
        )
        self.cluster_credentials: ClusterCredentials = ClusterCredentials(
            store, self._forwarder, lambda: self._access.tokens is not None or other_credentials()
        )
        self._node_calls.handlers[HAS_CREDENTIALS.path] = self.cluster_credentials.answer
        self.renew_connections = self._forwarder.renew_connections
        self.scheduler = Scheduler(store, Jobs(store, clock or SystemClock()))
        calls = LeaderCalls(store, relay, request_timeout, self.scheduler, self.revocations)
        self.announcements = Announcements(store, control, calls, request_timeout)
        self._health = Health(store, control, lambda: ready().ok)
        raw = RawKv(
            store,
            calls,
            group_id=settings.group_id,
            max_value_bytes=settings.raw_max_value_bytes,
            max_message_bytes=settings.max_message_bytes,
            retention_seconds=settings.raw_retention,
        )
        self.raw_purge = RawPurge(store, self.scheduler, retention_seconds=settings.raw_retention)
        transactional = TransactionalKv(raw, calls)
        distribution = Distribution(calls, settings)
        self._admin = RaftAdmin(
            store,
            control,
            self._forwarder,
            self._futures,
            lambda: with_readiness_and_links(control.status(), ready(), network),
            limits,
        )
        admin = {**self._admin.methods(), **access_keys.methods(calls)}
        self.console = ConsoleCarrier(calls, self._forwarder, self._admin, figures)
        requests = settings.max_concurrent_requests
        self._services: list[tuple[Any, Methods, int]] = [
            (raftadmin_pb2.DESCRIPTOR.services_by_name["RaftAdmin"], admin, ADMIN_CALLS),
            (rawkv_pb2.DESCRIPTOR.services_by_name["RawKV"], raw.methods(), requests),
            (transactionalkv_pb2.DESCRIPTOR.services_by_name["TransactionalKV"], transactional.methods(), requests),
            (distribution_pb2.DESCRIPTOR.services_by_name["Distribution"], distribution.methods(), requests),
            (console_pb2.DESCRIPTOR.services_by_name["Console"], self.console.methods(), CONSOLE_CALLS),
            (health_pb2.DESCRIPTOR.services_by_name["Health"], self._health.methods(), WATCH_CALLS),
        ]
        reflection = Reflection([descriptor.full_name for descriptor, _, _ in self._services])
        for descriptor in (V1_SERVICE, V1ALPHA_SERVICE):
            self._services.append((descriptor, reflection.methods(), WATCH_CALLS))
        for descriptor, methods, _ in self._services:
            self._access.declare(descriptor.full_name, methods)
        self.roles = self._access.roles
        self._server: grpc.aio.Server | None = None

    def read_tokens(self) -> Tokens | None:
        """Read --grpcTokensFile. Raises UsageError."""
        return read_tokens(self._settings.tokens_file) if self._settings.tokens_file is not None else None

    @property
    def tokens(self) -> Tokens | None:
        return self._access.tokens

    def use_tokens(self, tokens: Tokens | None) -> bool:
        """Accept these tokens from now on. Return whether they differ from the previous tokens."""
        before, self._access.tokens = self._access.tokens, tokens
        return before != tokens

    async def _admit(self, path: str, context: Context) -> None:
        await self._access.check(path, context)
        while self._budget.crowded:  # noqa: ASYNC110
            await asyncio.sleep(FREEING_SECONDS)

    async def start(self) -> int:
        """Start the server and return its port on 127.0.0.1."""
        options = {
            "grpc.so_reuseport": 0,
            "grpc.max_send_message_length": -1,
            # gRPC reads only the header of a larger message.
            "grpc.max_receive_message_length": self._settings.max_message_bytes,
            # Clients may send any number of keepalive pings, also while there is no call. Otherwise gRPC would close
            # the connections of some load balancers and drivers because of "too many pings".
            "grpc.keepalive_permit_without_calls": 1,
            "grpc.http2.max_ping_strikes": 0,
            "grpc.http2.min_ping_interval_without_data_ms": 1_000,
            # The server sends pings as well, to detect lost connections.
            "grpc.keepalive_time_ms": 30_000,
            "grpc.keepalive_timeout_ms": 10_000,
        }
        self._server = server = grpc.aio.server(options=tuple(options.items()))
        handlers = partial(
            service,
            finished=self._finished,
            authorize=self._admit,
            performed=self._access.record,
            interrupted=partial(self._access.record, outcome="unknown"),
        )
        for descriptor, methods, limit in self._services:
            for_clients = handlers(descriptor, methods, CallLimit(limit), hold=self._hold)
            server.add_generic_rpc_handlers((grpc.method_handlers_generic_handler(descriptor.full_name, for_clients),))
            # Other nodes have limited the calls of their own clients.
            for name, handler in handlers(descriptor, methods, CallLimit(sys.maxsize)).items():
                self._node_calls.handlers[f"/{descriptor.full_name}/{name}"] = handler.unary_unary
        self._network.listen(SERVICE, self._node_calls.accept)
        port = server.add_insecure_port("127.0.0.1:0")
        await server.start()
        self.scheduler.start()
        return port

    def drain(self) -> None:
        """Report NOT_SERVING from now on, but continue to serve."""
        self._health.drain()

    async def stop(self, grace: float) -> None:
        """Accept no new calls, wait at most `grace` seconds for those in progress, and cancel the rest."""
        self._health.stop()
        self._admin.stop()
        await self.announcements.stop()
        await self.scheduler.stop()
        await self._futures.close()
        if self._server is not None:
            await asyncio.gather(self._server.stop(grace), self._node_calls.stop(grace))
        await self._forwarder.close()
