"""Builds a node from its settings, starts it and stops it.

Start: lock the data directory and check its identity, open the log and the state, start the listener for the other
members and gRPC, start Raft, then the Redis, DynamoDB and metrics listeners.

Stop, so that clients do not notice it: report that the node is not ready, transfer the leadership, and wait for
`--drainTime`. Then, within `--shutdownTimeout`, close the listeners, and each connection between two requests. At last
flush the state and close the data directory.
"""

from __future__ import annotations

import asyncio
import gc
import hmac
import logging
import os
import random
import signal
from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Any

import uvloop

from elastickv import __version__, format_0, is_compiled
from elastickv.clock import SystemClock
from elastickv.config import WITHOUT_TLS, Address, Settings, TlsSettings, UsageError, parse_address
from elastickv.console.cluster import Cluster
from elastickv.console.drills import Drills
from elastickv.console.figures import Loads, NodeFigures, Recorder
from elastickv.console.server import Console
from elastickv.console.sessions import Sessions
from elastickv.dynamodb_api.http.signing import CredentialsError, read_credentials
from elastickv.dynamodb_api.server import DynamoServer
from elastickv.errors import KvError
from elastickv.grpc_api.access import RAW
from elastickv.grpc_api.server import GrpcServer
from elastickv.kv.keyspace import BACKUP_KEY, read_u64
from elastickv.metadata.events import EVENTS_KEY, EventLog
from elastickv.metadata.reports import REPORTS_KEY
from elastickv.network.addresses import loopback_warning
from elastickv.network.tls import Tls, TlsError, TlsFiles
from elastickv.observability import audit
from elastickv.observability import metrics as m
from elastickv.observability.facts import Facts
from elastickv.observability.health import Health, liveness, readiness
from elastickv.observability.http import MetricsServer
from elastickv.observability.metrics import Metrics
from elastickv.observability.sources import ClusterPoints, GrpcCounts, dynamodb_operations, health, redis_commands
from elastickv.pb.console_pb2 import ObserveRequest
from elastickv.process import allocator, descriptors
from elastickv.process.watchdog import Watchdog
from elastickv.raft.types import Member, Role
from elastickv.redis_api.execution.state import NodeFacts
from elastickv.redis_api.server import RedisServer
from elastickv.redis_api.values.databases import Databases
from elastickv.runtime.control import GroupControl
from elastickv.runtime.disk_space import snapshot_reserve
from elastickv.runtime.group import Group
from elastickv.runtime.replica import Replica
from elastickv.runtime.settings import GroupSettings
from elastickv.runtime.store import GroupStore
from elastickv.storage.data_dir import DataDirectory, DataDirectoryError
from elastickv.transport.settings import TransportSettings
from elastickv.transport.shared_port import SharedPort
from elastickv.transport.tcp_transport import TcpTransport

_log = logging.getLogger(__name__)


class StartError(Exception):
    """The node cannot start; the message is one line for the operator."""


class Node:
    """One running node."""

    def __init__(self, settings: Settings, loop: asyncio.AbstractEventLoop, rng: random.Random | None = None) -> None:
        self.settings = settings
        self.stop_requested = asyncio.Event()
        self._drain_ended = asyncio.Event()
        """A second request to stop has ended the wait for --drainTime."""
        self.failed = ""
        """Why the node stopped by itself; empty when it was asked to stop."""
        rng = rng or random.SystemRandom()
        raft = settings.raft
        self.tls = _tls(settings.tls, raft.id)
        self.transport: TcpTransport
        self.group = self._open_group(_group_settings(settings), loop, rng)
        self.replica = self.group.replica
        self.replica.on_fatal = self._on_fatal
        self.data_dir = self.replica.data_dir
        self.port = SharedPort(self.transport.accept, self.tls)
        clock = self.replica.clock
        self.store = GroupStore(self.group)
        self._warnings = [*settings.warnings, *format_0.warnings(self.data_dir)]
        self.control = GroupControl(self.group, self.request_stop, self._facts)
        self.grpc_counts = GrpcCounts()
        self._contact_limit = 3 * raft.election_timeout
        self.grpc = GrpcServer(
            settings.grpc,
            self.store,
            self.control,
            request_timeout=settings.node.request_timeout,
            contact_limit_seconds=self._contact_limit,
            finished=self.grpc_counts.finished,
            serve_dynamodb=self._serve_dynamodb,
            figures=self._figures,
            secret=lambda: self.data_dir.cluster_secret,
            client=self.port.client,
            certificate=self.port.certificate,
            tls=self.tls,
        )
        self.databases = Databases(self.replica.view, settings.redis.databases, random.Random(rng.getrandbits(64)))
        facts = NodeFacts(
            id=raft.id,
            raft_address=str(settings.grpc.address),
            redis_map=raft.redis_map,
            request_timeout=settings.node.request_timeout,
            version=__version__,
            node_secret=self._redis_secret,
            data_dir=str(self.data_dir.path),
            config_file=str(settings.node.config or ""),
            log_retain=raft.log_retain,
            shutdown_timeout=settings.node.shutdown_timeout,
            tls=self.tls,
        )
        self.redis = RedisServer(settings.redis, facts, self.store, self.control, self.databases, clock)
        self.dynamo = DynamoServer(
            settings.dynamo,
            self.store,
            clock,
            self.grpc.dynamodb,
            dynamo_map=raft.dynamo_map,
            request_timeout=settings.node.request_timeout,
            tls=self.tls,
        )
        self.metrics = Metrics(raft.id, str(settings.grpc.address))
        self._backup_ms = 0
        self.store.observe(BACKUP_KEY, self._note_backup)
        self.store.observe(EVENTS_KEY, EventLog().use)
        self._register_metrics()
        self.recorder = Recorder(self.control, self._loads())
        self.node_figures = NodeFigures(self.recorder, self.redis.state, self._console_facts)
        self.console = self._make_console() if settings.metrics.console else None
        self.metrics_server = MetricsServer(
            self.metrics, self._live, self._ready, token=settings.metrics.token, tls=self.tls, console=self.console
        )
        self.redis.on_users = self.dynamo.on_keys = self._check_encryption
        self._check_encryption()

    def _open_group(self, settings: GroupSettings, loop: asyncio.AbstractEventLoop, rng: random.Random) -> Group:
        """Create the group with this machine's disk, clock and network. The simulation uses its own instead."""
        format_0.migrate(self.settings.raft.data_dir, settings.node_id, self.settings.redis.require_pass)
        data_dir = DataDirectory.open(self.settings.raft.data_dir, settings.node_id)
        reserve = snapshot_reserve(data_dir, settings.disk_reserve_bytes)
        self.transport = TcpTransport(
            data_dir.incoming_dir, rng, TransportSettings(tls=self.tls, snapshot_reserve_bytes=reserve)
        )
        return Group(Replica(settings, data_dir, SystemClock(), loop, rng), self.transport)

    def _check_encryption(self) -> None:
        """Warn once in the log, and in the status as long as TLS is missing. Users and access keys may change."""
        lacks_tls = self.tls is None and self.settings.lacks_tls(
            redis_passwords=any(user.passwords for user in self.redis.state.users.all.values()),
            access_keys=self.dynamo.context.router.verify is not None,
        )
        if lacks_tls and WITHOUT_TLS not in self._warnings:
            self._warnings.append(WITHOUT_TLS)
            _log.warning(WITHOUT_TLS)
        elif not lacks_tls and WITHOUT_TLS in self._warnings:
            self._warnings.remove(WITHOUT_TLS)

    def _on_fatal(self, reason: str) -> None:
        self.failed = reason
        self._drain_ended.set()
        self.request_stop()

    def request_stop(self) -> None:
        """Stop the node in order, as after SIGTERM. A second call ends the wait for --drainTime."""
        if self.stop_requested.is_set():
            self._drain_ended.set()
        self.stop_requested.set()
        self.grpc.drain()

    def reload_credentials(self, load: Callable[[], Settings]) -> None:
        """Use the passwords and credentials that the files contain now. If one file is invalid, nothing changes.

        `load` returns the current settings. Only their passwords are used; for the rest, a restart is required.
        """
        try:
            settings = load()
            file = self.settings.dynamo.credentials_file
            keys = read_credentials(file) if file is not None else {}
            tokens = self.grpc.read_tokens()
            tls_files_changed = False
            if self.tls is not None:
                contents = self.tls.contents
                self.tls.reload()
                self.grpc.renew_connections()
                tls_files_changed = self.tls.contents != contents
        except (UsageError, CredentialsError, TlsError) as error:
            _log.error("SIGHUP: no password, credentials or certificate were changed: %s", error)
            return
        # Without a password or a token, the former one stays valid. Only a restart can open the listeners.
        redis, metrics, known_keys = self.settings.redis, self.settings.metrics, self.dynamo.credentials
        require_pass = settings.redis.require_pass or redis.require_pass
        token = settings.metrics.token or metrics.token
        known, passwords = set(redis.require_pass.splitlines()), set(require_pass.splitlines())
        changes = {
            "redis_passwords_added": len(passwords - known),
            "redis_passwords_removed": len(known - passwords),
            "dynamodb_keys_added": sorted(keys.keys() - known_keys.keys()),
            "dynamodb_keys_removed": sorted(known_keys.keys() - keys.keys()),
            "dynamodb_keys_changed": sorted(key for key in keys if keys[key] != known_keys.get(key, keys[key])),
            "metrics_token_changed": token != metrics.token,
            "grpc_tokens_changed": self.grpc.use_tokens(tokens),
            "tls_files_changed": tls_files_changed,
        }
        changes = {name: value for name, value in changes.items() if value}
        if keys:
            self.dynamo.use_credentials(keys)
        if passwords:
            self.redis.use_passwords(require_pass)
        self.metrics_server.token = token
        self.settings = replace(
            self.settings, redis=replace(redis, require_pass=require_pass), metrics=replace(metrics, token=token)
        )
        _log.info("SIGHUP: passwords and credentials %s", "were changed" if changes else "are as before", extra=changes)
        if changes:
            audit.record("SIGHUP", changes)

    def _redis_secret(self) -> bytes:
        """The secret with which nodes authenticate to each other's Redis listener.

        It is derived from the cluster secret, so that whoever learns it cannot use the other listeners.
        """
        secret = self.data_dir.cluster_secret
        return hmac.digest(secret, b"redis", "sha256").hex().encode() if secret else b""

    async def _serve_dynamodb(self, data: bytes) -> bytes:
        """Handle a DynamoDB request that came over gRPC. The gRPC server is created before the DynamoDB server."""
        return await self.dynamo.serve_carried(data)

    def _facts(self) -> Facts:
        """Facts that `elastickv status` and the consoles of all nodes use."""
        expires = self.tls.expires if self.tls is not None else 0
        archived_ms = self.replica.archives.restorable_ms(self.data_dir.cluster_id)
        return {
            "warnings": self._warnings,
            "certificate_expires": expires,
            "backup_verified": self._backup_ms / 1000,
            "archive_restorable": None if archived_ms is None else archived_ms / 1000,
        }

    async def _figures(self, request: ObserveRequest) -> bytes:
        """Answer the console of another node. The gRPC server is created before the Redis server."""
        return await self.node_figures(request)

    def _make_console(self) -> Console:
        settings = self.settings
        cluster = Cluster(self.store, self.control, self.grpc.console, self.data_dir.path)
        console = Console(
            Sessions(self.redis.hub, self.replica.clock, lambda: self.metrics_server.token),
            cluster,
            self.dynamo.context,
            Drills(settings, self.control, cluster),
            settings.raft.id,
        )
        self.store.observe(REPORTS_KEY, console.use_reports)
        return console

    def _loads(self) -> Loads:
        """The durations of requests that the console shows."""
        redis, routes, grpc = self.redis.state.stats, self.dynamo.routes.values(), self.grpc_counts.durations
        return {
            "redis reads": lambda: [redis.reads],
            "redis writes": lambda: [redis.writes],
            "dynamodb reads": lambda: [route.durations for route in routes if not route.write],
            "dynamodb writes": lambda: [route.durations for route in routes if route.write],
            "grpc reads": lambda: [grpc[method] for method in RAW if method in grpc and RAW[method] == "read"],
            "grpc writes": lambda: [grpc[method] for method in RAW if method in grpc and RAW[method] == "write"],
        }

    def _console_facts(self) -> dict[str, Any]:
        """Further figures that consoles show of this node."""
        own, address, url = self.settings.grpc.address, self.settings.metrics.address, ""
        # From another machine, a loopback address would lead to another node.
        if self.console is not None and address is not None and (own.loopback or not address.loopback):
            host = own.host if address.every_interface else address.host
            url = f"{'https' if self.tls is not None else 'http'}://{Address(host, address.port)}/console/"
        return {
            "console": url,
            "redis_clients": len(self.redis.hub.clients),
            "dynamodb_clients": len(self.dynamo.context.connections),
            "data_bytes": self.store.used_bytes(),
            "log_bytes": self.replica.log.size_bytes(),
            # In seconds, since the node has started.
            "log_sync_p99": self.group.writer.durations.quantile(0.99),
            "round_trip_p99": {
                member: durations.quantile(0.99) for member, durations in self.group.round_trips.durations.items()
            },
        }

    def _live(self) -> Health:
        return liveness(self.control.status())

    def _ready(self) -> Health:
        if self.stop_requested.is_set():
            return Health(False, ("this node is stopping",))
        return readiness(self.control.status(), contact_limit_seconds=self._contact_limit)

    def _register_metrics(self) -> None:
        metrics, group = self.metrics, self.group
        metrics.register_source(ClusterPoints(self.control))
        metrics.register_source(self.grpc_counts)
        metrics.register_source(health(self._live, self._ready))
        metrics.register_source(redis_commands(lambda: self.redis.state.commands))
        redis = self.redis.state.stats
        metrics.register_value(m.REDIS_DURATION, lambda: redis.reads, "read")
        metrics.register_value(m.REDIS_DURATION, lambda: redis.writes, "write")
        metrics.register_value(m.REDIS_CLIENTS, lambda: len(self.redis.hub.clients))
        metrics.register_value(m.REDIS_CONNECTIONS, lambda: redis.connections_received)
        metrics.register_value(m.REDIS_CONNECTIONS_REJECTED, lambda: redis.connections_rejected)
        metrics.register_value(m.REDIS_INPUT_BYTES, lambda: redis.bytes_in)
        metrics.register_value(m.REDIS_OUTPUT_BYTES, lambda: redis.bytes_out)
        figures = self.dynamo.figures
        metrics.register_source(dynamodb_operations(self.dynamo.routes.values))
        metrics.register_value(m.DYNAMODB_CLIENTS, lambda: len(self.dynamo.context.connections))
        metrics.register_value(m.DYNAMODB_CONNECTIONS, lambda: figures.connections)
        metrics.register_value(m.DYNAMODB_CONNECTIONS_REJECTED, lambda: figures.rejected)
        metrics.register_value(m.RAFT_DISPATCH_DROPPED, lambda: self.transport.dropped, 1)
        metrics.register_value(m.RAFT_PROPOSALS_FAILED, lambda: group.proposals_failed, 1)
        metrics.register_value(m.LEASE_READS, lambda: group.executor.lease_reads, "hit")
        metrics.register_value(m.LEASE_READS, lambda: group.executor.confirmed_reads, "miss")
        metrics.register_value(m.STORAGE_MEMTABLE_BYTES, lambda: group.replica.view.unflushed_bytes, 1)
        metrics.register_value(m.STORAGE_STATE_BYTES, self._state_bytes, 1)
        metrics.register_value(m.STORAGE_LOG_BYTES, group.replica.log.size_bytes, 1)
        metrics.register_value(m.TLS_EXPIRY, lambda: self.tls.expires if self.tls is not None else 0)
        metrics.register_value(m.BACKUP_VERIFIED, lambda: self._backup_ms / 1000)
        metrics.register_value(m.STORAGE_DISK_FULL, lambda: int(bool(group.flushing.disk_full)), 1)
        metrics.register_value(m.LOG_SYNC_DURATION, lambda: group.writer.durations, 1)
        metrics.register_value(m.STORAGE_FLUSH_DURATION, lambda: group.flushing.durations, 1)
        metrics.register_value(m.CLOCK_DIFFERENCE, lambda: group.replica.clock.difference)
        metrics.register_source(self._round_trips)
        metrics.register_source(self._disk_space)
        metrics.register_source(self._archive)
        metrics.register_source(self._redis_errors)

    def _disk_space(self) -> Iterator[m.Point]:
        space = self.group.flushing.space
        if space is not None:
            yield m.STORAGE_FREE_BYTES(space[0], 1)
            yield m.STORAGE_DISK_BYTES(space[1], 1)

    def _archive(self) -> Iterator[m.Point]:
        if (unix_ms := self.replica.archives.restorable_ms(self.data_dir.cluster_id)) is not None:
            yield m.ARCHIVE_RESTORABLE(unix_ms / 1000)

    def _redis_errors(self) -> Iterator[m.Point]:
        for error, count in self.redis.state.stats.errors.items():
            yield m.REDIS_ERRORS(count, error.decode(errors="replace"))

    def _round_trips(self) -> Iterator[m.Point]:
        for member, durations in self.group.round_trips.durations.items():
            yield m.RAFT_MEMBER_ROUND_TRIP(durations, 1, member)

    def _note_backup(self, value: bytes | None) -> None:
        self._backup_ms = read_u64(value) if value else 0

    def _state_bytes(self) -> int:
        # Installing a snapshot replaces the engine, so it is looked up each time.
        return self.replica.engine.size_bytes()

    async def start(self) -> None:
        """Start Raft and all listeners. Raises StartError when a listener cannot be started."""
        settings = self.settings
        await self._listen_for_grpc()
        members = tuple(Member(one.id, str(one.address)) for one in settings.raft.bootstrap_members)
        await self.group.start(bootstrap=settings.raft.bootstrap, members=members)
        address = settings.redis.address
        try:
            await self.redis.start()
        except OSError as error:
            raise StartError(
                f"the Redis listener cannot be started at {address} (--redisAddress): {error.strerror}"
            ) from error
        address = settings.dynamo.address
        try:
            await self.dynamo.start()
        except OSError as error:
            raise StartError(
                f"the DynamoDB listener cannot be started at {address} (--dynamoAddress): {error.strerror}"
            ) from error
        await self._start_metrics()
        _log.info(
            "node started",
            extra={
                "version": __version__,
                "grpc": str(settings.grpc.address),
                "redis": str(settings.redis.address),
                "dynamodb": str(settings.dynamo.address),
                "data": str(self.data_dir.path),
                "cluster": self.data_dir.cluster_id,
            },
        )
        if not is_compiled():
            _log.info(
                "this node is not compiled, which costs a quarter to a half of its speed; use the image elastickv:%s "
                "or the manylinux wheel, which `make release` builds (docs/install.md)",
                __version__,
            )
        await self._check_own_name()

    async def _check_own_name(self) -> None:
        own, raft = self.settings.grpc.address, self.settings.raft
        if own.loopback:
            return
        members = [parse_address(member.address) for member in self.control.status().members]
        hosts = [address.host for address in members] + [address.host for _, address in raft.named_members]
        if warning := await asyncio.to_thread(loopback_warning, own.host, hosts, joins=not (members or raft.bootstrap)):
            _log.warning(warning)

    async def _listen_for_grpc(self) -> None:
        address = self.settings.grpc.address
        try:
            await self.port.start(address.host, address.port, await self.grpc.start())
        except OSError as error:
            raise StartError(
                f"the gRPC listener cannot be started at {address} (--address): {error.strerror}"
            ) from error

    async def _start_metrics(self) -> None:
        settings = self.settings.metrics
        if settings.address is None:
            return
        if settings.console:
            self.recorder.start()
        try:
            await self.metrics_server.start(settings.address.host, settings.address.port)
        except OSError as error:
            message = (
                f"the metrics listener cannot be started at {settings.address} (--metricsAddress): {error.strerror}"
            )
            if settings.address_given:
                raise StartError(message) from error
            _log.warning("%s; the node runs without it, because --metricsAddress was not set", message)

    async def stop(self) -> None:
        """Stop the node. Everything but the final writes to the disk ends within --drainTime and --shutdownTimeout."""
        loop = asyncio.get_running_loop()
        deadline = loop.time() + self.settings.node.shutdown_timeout - 0.5

        def remaining(reserved: float = 0.0) -> float:
            return max(0.0, deadline - reserved - loop.time())

        await self._transfer_leadership(min(2.0, remaining()))
        if self.stop_requested.is_set() and self.settings.node.drain_time:
            deadline += await self._drain(self.settings.node.drain_time)
            await self._transfer_leadership(min(1.0, remaining()))  # it may have come back
        if self.console is not None:
            await self.console.close()
        await asyncio.gather(self.redis.stop(remaining(1.0)), self.dynamo.stop(remaining(1.0)))
        self.port.close()
        await self.grpc.stop(remaining())
        self.replica.stopping = True
        await self.transport.stop()
        self.recorder.stop()
        await self.metrics_server.close()
        await self.group.stop()
        _log.info("node stopped")

    async def _drain(self, seconds: float) -> float:
        """Continue to serve for this time, or until a second request to stop. Return how long that took."""
        loop = asyncio.get_running_loop()
        started = loop.time()
        _log.info(
            "this node continues to serve, so that load balancers notice that it stops", extra={"seconds": seconds}
        )
        try:
            async with asyncio.timeout(seconds):
                await self._drain_ended.wait()
        except TimeoutError:
            pass
        return loop.time() - started

    async def _transfer_leadership(self, seconds: float) -> None:
        group = self.group
        if group.replica.node.role is not Role.LEADER or len(group.replica.peers.voters) < 2 or not seconds:
            return
        try:
            await self.control.transfer_leadership(timeout=seconds)
        except KvError as error:
            _log.warning("the leadership could not be transferred: %s", error)


def _group_settings(settings: Settings) -> GroupSettings:
    raft = settings.raft
    return GroupSettings(
        node_id=raft.id,
        address=str(settings.grpc.address),
        version=__version__,
        redis_address=settings.redis_for_members,
        dynamo_address=settings.dynamo_for_members,
        heartbeat_interval=raft.heartbeat_interval,
        election_timeout=raft.election_timeout,
        request_timeout=settings.node.request_timeout,
        lease_reads=raft.lease_reads,
        max_clock_offset=raft.max_clock_offset,
        max_append_bytes=raft.max_append_bytes,
        max_entry_bytes=raft.max_entry_bytes,
        max_inflight_bytes=raft.max_inflight_bytes,
        snapshot_entries=raft.snapshot_entries,
        log_retain=raft.log_retain,
        log_retain_bytes=raft.log_retain_bytes,
        flush_interval=settings.storage.flush_interval,
        memtable_bytes=settings.storage.memtable_bytes,
        disk_reserve_bytes=settings.storage.reserve_bytes,
        map_bytes=settings.storage.map_bytes,
    )


def _tls(settings: TlsSettings, node_id: str) -> Tls | None:
    if settings.files is None:
        return None
    return Tls(
        TlsFiles(*settings.files),
        node_name=settings.node_name,
        node_id=node_id,
        auth_clients=settings.auth_clients,
        connects=settings.mode != "allow",
        required=settings.mode == "require",
    )


async def _serve(settings: Settings, load: Callable[[], Settings]) -> int:
    loop = asyncio.get_running_loop()
    node = Node(settings, loop)
    for number in (signal.SIGTERM, signal.SIGINT):
        loop.add_signal_handler(number, node.request_stop)
    loop.add_signal_handler(signal.SIGHUP, node.reload_credentials, load)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, {signal.SIGHUP})  # cli has blocked it
    watchdog = Watchdog(settings.node.watchdog_timeout)
    try:
        await node.start()
        watchdog.start()
        # The objects made so far live as long as the process, so the garbage collector need not visit them again.
        gc.collect()
        gc.freeze()
        await node.stop_requested.wait()
    finally:
        await node.stop()
        watchdog.stop()
    if node.failed:
        _log.error("stopped: %s", node.failed)
        return 1
    return 0


def run(settings: Settings, load: Callable[[], Settings] | None = None) -> int:
    """Run a node until it is asked to stop, and return the exit code. `load` loads the settings again, for SIGHUP."""
    allocator.configure()
    descriptors.raise_limit()
    # The event loop resolves host names on these threads. With the default of 4, some names that get no answer would
    # block the connections to all other members.
    os.environ.setdefault("UV_THREADPOOL_SIZE", "16")
    try:
        return uvloop.run(_serve(settings, load or (lambda: settings)))
    except (StartError, DataDirectoryError, CredentialsError, TlsError) as error:
        _log.error("%s", error)
        return 1
    except KvError as error:
        _log.error("the node cannot start: %s", error)
        return 1
