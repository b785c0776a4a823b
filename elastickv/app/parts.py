"""Builds the parts of a node from its settings, and connects them."""

from __future__ import annotations

import asyncio
import random
from collections.abc import Awaitable, Callable
from dataclasses import replace

from elastickv import __version__
from elastickv.app.hidden_space.monitor import HiddenSpace
from elastickv.app.integrity import IntegrityMonitor
from elastickv.app.memory import MemoryShares
from elastickv.app.readiness import Readiness
from elastickv.clock import SystemClock
from elastickv.config import Settings, TlsSettings, parse_address
from elastickv.converters import format_0
from elastickv.converters.old_records import OldRecords
from elastickv.dynamodb_api.server import DynamoServer
from elastickv.grpc_api.calls import holding
from elastickv.grpc_api.server import GrpcServer
from elastickv.kv.background.scheduler import Scheduler
from elastickv.kv.keyspace import BACKUP_KEY, read_u64
from elastickv.metadata.backups import FAILURES_KEY, failures_in
from elastickv.metadata.events import EVENTS_KEY, EventLog
from elastickv.network.machines import Machines
from elastickv.network.protected_mode import ProtectedMode
from elastickv.network.tls import Tls, TlsFiles
from elastickv.observability.memory import own_memory, total_memory
from elastickv.observability.sources import GrpcCounts
from elastickv.observability.status import Facts, with_warnings
from elastickv.observability.texts import size_text
from elastickv.pb.console_pb2 import ObserveRequest
from elastickv.problems import Code, Problem
from elastickv.process import system_calls
from elastickv.redis_api.execution.state import NodeFacts
from elastickv.redis_api.server import RedisServer
from elastickv.redis_api.values.database import Databases
from elastickv.redis_api.values.shared import SETTINGS_OF_NEW_CLUSTERS
from elastickv.relay import Relay
from elastickv.runtime.comparing.comparisons import Comparisons
from elastickv.runtime.control import GroupControl
from elastickv.runtime.disk.space import snapshot_reserve
from elastickv.runtime.group import Group
from elastickv.runtime.members.encryption import Encryption
from elastickv.runtime.replica import Replica
from elastickv.runtime.settings import BUFFER_SECONDS, FLUSH_SECONDS, LOG_RETAIN, GroupSettings
from elastickv.runtime.store import GroupStore
from elastickv.storage.data_dir import DataDirectory
from elastickv.storage.io.encryption import has_fscrypt
from elastickv.transport.settings import TransportSettings
from elastickv.transport.shared_port import SharedPort
from elastickv.transport.tcp_transport import TcpTransport


class Parts:
    def __init__(
        self,
        settings: Settings,
        loop: asyncio.AbstractEventLoop,
        rng: random.Random,
        shutdown: Callable[[], None],
        figures: Callable[[ObserveRequest], Awaitable[bytes]],
    ) -> None:
        """`shutdown` is called at an administrator's request. `figures` answers the consoles of other nodes."""
        self.settings = settings
        raft = settings.raft
        shares = MemoryShares(total_memory())
        self.tls = _tls(settings.tls, raft.id)
        self.protected_mode = ProtectedMode(Machines(self._member_hosts) if settings.node.protected_mode else None)
        self.transport: TcpTransport
        self.group = self._open_group(_group_settings(settings, shares), loop, rng)
        self.group.on_tick.append(OldRecords(self.group).tick)
        self.replica = self.group.replica
        self.data_dir = self.replica.data_dir
        clock = self.replica.clock
        self.store = GroupStore(self.group)
        self.budget = self.store.budget
        self._limit_memory(shares)
        self.port = SharedPort(self.transport.accept, self.tls, self.budget)
        self.comparisons = Comparisons(self.group, self.transport, settings.storage.compare_interval)
        self.soundness = IntegrityMonitor(self.group, self.comparisons, settings.storage.compare_interval)
        self.hidden_space = HiddenSpace(self.group)
        self.warnings = [Problem(Code.DOUBTFUL_SETTING, text) for text in settings.warnings]
        self.warnings += format_0.warnings(self.data_dir) + system_calls.warnings()
        self.control = GroupControl(self.group, shutdown, self.facts)
        self.relay = Relay(
            self.store, clock, self.transport.open_relay, rng.randbytes(8), settings.node.request_timeout
        )
        self.transport.serve_relay = self.relay.server.serve
        self.control.watch(self.relay.client.check_soon)
        self.grpc_counts = GrpcCounts()
        self.readiness = Readiness(
            self.control, self.transport, self.relay.client, self._message_obstacles, raft.election_timeout
        )
        self.readiness.on_judged = self.group.standing.set_ready
        self.grpc = GrpcServer(
            settings.grpc,
            self.store,
            self.control,
            self.relay,
            self.transport,
            request_timeout=settings.node.request_timeout,
            ready=self.readiness.judge,
            finished=self.grpc_counts.finished,
            figures=figures,
            secret=lambda: self.data_dir.cluster_secret,
            client=self.port.client,
            certificate=self.port.certificate,
            tls=self.tls,
            hold=holding(self.port.hold),
            protected_mode=self.protected_mode,
            other_credentials=self.has_credentials,
        )
        self.databases = Databases(self.replica.view, settings.redis.databases, random.Random(rng.getrandbits(64)))
        self.databases.trees.most_bytes = shares.trees
        facts = NodeFacts(
            id=raft.id,
            raft_address=str(settings.grpc.address),
            redis_map=raft.redis_map,
            request_timeout=settings.node.request_timeout,
            version=__version__,
            data_dir=str(self.data_dir.path),
            config_file=str(settings.node.config or ""),
            log_retain=LOG_RETAIN if raft.log_retain is None else raft.log_retain,
            shutdown_timeout=settings.node.shutdown_timeout,
            protected_mode=self.protected_mode,
            tls=self.tls,
        )
        redis = replace(settings.redis, script_memory=settings.redis.script_memory or shares.scripts)
        self.redis = RedisServer(
            redis, facts, self.store, self.control, self.relay, self.transport, self.databases, clock
        )
        self.redis.state.search_cache.share_bytes = shares.search
        encryption = Encryption(self.replica, self.group.executor)
        self.group.checks.append(encryption.check)
        self.dynamo = DynamoServer(
            settings.dynamo,
            self.store,
            self.relay,
            clock,
            unencrypted_members=encryption.unencrypted,
            protected_mode=self.protected_mode,
            tls=self.tls,
        )
        revocations = self.grpc.revocations
        revocations.on_change = lambda: self.dynamo.use_revocations(revocations.marks)
        revocations.on_change()
        self.backup_ms = 0
        self.store.observe(BACKUP_KEY, self._note_backup)
        self._backup_failures: bytes | None = None
        self.store.observe(FAILURES_KEY, self._note_backup_failures)
        self.events = EventLog()
        self.store.observe(EVENTS_KEY, self.events.use)

    def _open_group(self, settings: GroupSettings, loop: asyncio.AbstractEventLoop, rng: random.Random) -> Group:
        """Create the group with this machine's disk, clock and network. The simulation uses its own instead."""
        format_0.migrate(self.settings.raft.data_dir, settings.node_id, self.settings.redis.require_pass)
        data_dir = DataDirectory.open(self.settings.raft.data_dir, settings.node_id)
        reserve = snapshot_reserve(data_dir, settings.disk_reserve_bytes)
        limits = TransportSettings(
            silence_seconds=min(settings.election_timeout, settings.request_timeout),
            snapshot_reserve_bytes=reserve,
            tls=self.tls,
        )
        self.transport = TcpTransport(data_dir.incoming_dir, rng, limits, self.protected_mode)
        return Group(Replica(settings, data_dir, SystemClock(), loop, rng), self.transport)

    def _limit_memory(self, shares: MemoryShares) -> None:
        given = self.settings.node.maxmemory_clients
        self.budget.set_limit(shares.clients if given is None else given)
        self.budget.resident, self.budget.most_resident = own_memory(), shares.process

    def _member_hosts(self) -> set[str]:
        """Return the hosts of the other members. The flags count only until this node has a configuration, because they
        may still name a machine that has left the cluster."""
        members = [parse_address(member.address) for member in self.replica.peers.members.values() if member.address]
        addresses = members or [address for _, address in self.settings.raft.named_members]
        return {address.host for address in addresses if address != self.settings.grpc.address}

    def has_credentials(self) -> bool:
        """Whether Redis, DynamoDB, the metrics or TLS ask clients for any credentials, as far as this node knows."""
        users = self.redis.state.users
        return (
            users.is_behind
            or not users.default.needs_no_password
            or any(user.passwords for user in users.all.values())
            or self.dynamo.context.router.verify is not None
            or bool(self.settings.metrics.token)
            or (self.tls is not None and self.tls.auth_clients == "yes")
        )

    def _message_obstacles(self) -> list[Problem]:
        return [Problem(Code.MESSAGES_BLOCKED, text) for text in self.redis.obstacles()]

    @property
    def schedulers(self) -> tuple[Scheduler, ...]:
        return self.redis.state.scheduler, self.dynamo.scheduler, self.grpc.scheduler

    def facts(self) -> Facts:
        """Facts that `elastickv status` and the consoles of all nodes use."""
        expires = self.tls.expires if self.tls is not None else 0
        of_apis = self.redis.warnings() + self.dynamo.scheduler.warnings() + self.grpc.scheduler.warnings()
        of_node = self.warnings + self._page_cache()
        archived_ms = self.replica.archives.restorable_ms(self.data_dir.cluster_id)
        return {
            **with_warnings(self.soundness.facts(), of_node + of_apis + self._open_apis() + self._maxmemory()),
            "hidden_bytes": self.hidden_space.figures,
            "certificate_expires": expires,
            "certificate_renewal_due": self.tls.renewal_due if self.tls is not None else 0,
            "certificate_authority": self.tls.expiring_authority if self.tls is not None else "",
            "backup_verified": self.backup_ms / 1000,
            "backup_failures": failures_in(self._backup_failures, self.data_dir.cluster_id),
            "archive_restorable": archived_ms and self.replica.view.corrections.unix_ms(archived_ms) / 1000,
            "archivers": self.replica.archives.archivers(self.data_dir.cluster_id, self.control.steady_ms()),
            "atomic_transactions": True,
        }

    def _page_cache(self) -> list[Problem]:
        warning = self.replica.engine.page_cache_warning()
        return [Problem(Code.PAGE_CACHE_UNSEEN, warning)] if warning else []

    def _maxmemory(self) -> list[Problem]:
        memory = self.redis.state.memory
        if not (memory.exceeded and self.store.serving):
            return []
        text = f"the data have reached maxmemory ({size_text(memory.maximum)}), so Redis commands that add data fail"
        return [Problem(Code.MAXMEMORY_REACHED, text)]

    def _open_apis(self) -> list[Problem]:
        return self.settings.open_apis(
            redis_password=not self.redis.state.users.default.needs_no_password,
            access_keys=self.dynamo.context.router.verify is not None,
        )

    def _note_backup(self, value: bytes | None) -> None:
        self.backup_ms = read_u64(value) if value else 0

    def _note_backup_failures(self, record: bytes | None) -> None:
        self._backup_failures = record


def _group_settings(settings: Settings, shares: MemoryShares) -> GroupSettings:
    raft, storage = settings.raft, settings.storage
    return GroupSettings(
        node_id=raft.id,
        address=str(settings.grpc.address),
        version=__version__,
        first_records=(SETTINGS_OF_NEW_CLUSTERS,),
        group_id=settings.grpc.group_id,
        redis_address=settings.redis_for_members,
        dynamo_address=settings.dynamo_for_members,
        encrypted=storage.encrypted_disk or has_fscrypt(raft.data_dir),
        zone=raft.zone,
        leader_zones=raft.leader_zones,
        heartbeat_interval=raft.heartbeat_interval,
        election_timeout=raft.election_timeout,
        request_timeout=settings.node.request_timeout,
        lease_reads=raft.lease_reads,
        minority_delay=raft.minority_delay,
        max_clock_offset=raft.max_clock_offset,
        max_append_bytes=raft.max_append_bytes,
        max_entry_bytes=raft.max_entry_bytes,
        max_inflight_bytes=raft.max_inflight_bytes,
        snapshot_entries=raft.snapshot_entries,
        log_retain=raft.log_retain,
        log_retain_bytes=raft.log_retain_bytes,
        flush_interval=storage.flush_interval or FLUSH_SECONDS,
        buffer_seconds=storage.flush_interval or BUFFER_SECONDS,
        memtable_bytes=storage.memtable_bytes or shares.memtable,
        page_cache_bytes=shares.page_cache,
        compresses=storage.compression,
        memtable_most_bytes=0 if storage.memtable_bytes else shares.write_buffer,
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
