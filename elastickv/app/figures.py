"""Connects the counters of a node with its metrics, its health checks and its console."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from functools import partial
from typing import Any, Final

from elastickv.app.disk_reads import DiskReads
from elastickv.app.parts import Parts
from elastickv.config import Address
from elastickv.console.cluster import Cluster
from elastickv.console.drills import Drills
from elastickv.console.figures import Loads, NodeFigures, Recorder
from elastickv.console.server import Console
from elastickv.console.sessions import Sessions
from elastickv.kv.last_known import LastKnown
from elastickv.metadata.reports import REPORTS_KEY
from elastickv.observability import metrics as m
from elastickv.observability.health import Health, liveness
from elastickv.observability.http import MetricsServer
from elastickv.observability.metrics import Metrics
from elastickv.observability.sources import ClusterPoints, dynamodb_operations, health, redis_commands
from elastickv.observability.status import BACKUP_TASKS
from elastickv.redis_api.search.commands.figures import search_stats

_ERROR_CODES: Final = frozenset(
    b"""BUSY BUSYGROUP BUSYKEY CLUSTERDOWN CROSSSLOT DENIED ERR EXECABORT INVALIDOBJ LOADING MISCONF MOVED NOAUTH
    NOGROUP NOPERM NOPROTO NOSCRIPT NOTBUSY OOM READONLY REDIRECT TRYAGAIN UNBLOCKED UNKILLABLE WRONGPASS
    WRONGTYPE""".split()
)


class NodeMetrics:
    def __init__(self, parts: Parts) -> None:
        self._parts = parts
        settings = parts.settings
        self.metrics = Metrics(settings.raft.id, str(settings.grpc.address))
        replica = parts.replica
        self._last_known = LastKnown(replica.view, replica.clock.monotonic)
        self._disk_reads = DiskReads(replica.view.cold, replica.clock.monotonic, replica.settings.group_id)
        parts.group.checks.append(self._disk_reads.sample)
        self._register_metrics(parts)
        self.recorder = Recorder(parts.control, self._loads(parts))
        self.for_consoles = NodeFigures(
            self.recorder, parts.redis.state, self._console_facts, parts.redis.hub.clients, parts.events
        )
        self.console = self._make_console(parts) if settings.metrics.console else None
        self.server = MetricsServer(
            self.metrics,
            self._live,
            parts.readiness.judge,
            token=settings.metrics.token,
            tls=parts.tls,
            console=self.console,
        )

    def _make_console(self, parts: Parts) -> Console:
        settings = parts.settings
        cluster = Cluster(parts.store, parts.control, parts.grpc.console, parts.data_dir.path)
        console = Console(
            Sessions(parts.redis.hub, parts.replica.clock, lambda: self.server.token),
            cluster,
            parts.dynamo.context,
            Drills(settings, parts.control, cluster),
            settings.raft.id,
            self._trusts_machine,
            parts.grpc.cluster_credentials.exist,
        )
        parts.store.observe(REPORTS_KEY, console.use_reports)
        return console

    def _trusts_machine(self) -> bool:
        """Whether the cluster has no credentials, so that everybody on this machine may administer it."""
        grpc = self._parts.settings.grpc
        return grpc.trust_members and grpc.tokens_file is None and not self._parts.has_credentials()

    def _loads(self, parts: Parts) -> Loads:
        """The durations of requests that the console shows."""
        roles = parts.grpc.roles
        redis, routes, grpc = parts.redis.state.stats, parts.dynamo.routes.values(), parts.grpc_counts.durations
        return {
            "redis reads": lambda: [redis.reads],
            "redis writes": lambda: [redis.writes],
            "dynamodb reads": lambda: [route.durations for route in routes if not route.write],
            "dynamodb writes": lambda: [route.durations for route in routes if route.write],
            "grpc reads": lambda: [grpc[path] for path, role in roles.items() if role == "read" and path in grpc],
            "grpc writes": lambda: [grpc[path] for path, role in roles.items() if role == "write" and path in grpc],
        }

    def _console_facts(self) -> dict[str, Any]:
        """Further figures that consoles show of this node."""
        parts = self._parts
        own, address, url = parts.settings.grpc.address, parts.settings.metrics.address, ""
        # From another machine, a loopback address would lead to another node.
        if self.console is not None and address is not None and (own.loopback or not address.loopback):
            host = own.host if address.every_interface else address.host
            url = f"{'https' if parts.tls is not None else 'http'}://{Address(host, address.port)}/console/"
        return {
            "console": url,
            "redis_clients": len(parts.redis.hub.clients),
            "dynamodb_clients": len(parts.dynamo.context.connections),
            "data_bytes": parts.store.used_bytes() - parts.replica.engine.saved_bytes,
            "log_bytes": parts.replica.log.size_bytes(),
            **self._disk_reads.figures(),
            # In seconds, since the node has started.
            "log_sync_p99": parts.group.writer.durations.quantile(0.99),
            "round_trip_p99": {
                member: durations.quantile(0.99) for member, durations in parts.group.round_trips.durations.items()
            },
        }

    def _live(self) -> Health:
        return liveness(self._parts.control.raft_status())

    def _register_metrics(self, parts: Parts) -> None:
        metrics, group, group_id = self.metrics, parts.group, parts.replica.settings.group_id
        metrics.register_source(ClusterPoints(parts.control))
        metrics.register_source(parts.grpc_counts)
        metrics.register_source(health(self._live, parts.readiness.judge))
        metrics.register_source(redis_commands(lambda: parts.redis.state.commands))
        redis = parts.redis.state.stats
        metrics.register_value(m.REDIS_DURATION, lambda: redis.reads, "read")
        metrics.register_value(m.REDIS_DURATION, lambda: redis.writes, "write")
        metrics.register_value(m.REDIS_CLIENTS, lambda: len(parts.redis.hub.clients))
        metrics.register_value(m.REDIS_CONNECTIONS, lambda: redis.connections_received)
        metrics.register_value(m.REDIS_CONNECTIONS_REJECTED, lambda: redis.connections_rejected)
        metrics.register_value(m.REDIS_INPUT_BYTES, lambda: redis.bytes_in)
        metrics.register_value(m.REDIS_OUTPUT_BYTES, lambda: redis.bytes_out)
        figures = parts.dynamo.figures
        metrics.register_source(dynamodb_operations(parts.dynamo.routes.values))
        metrics.register_value(m.DYNAMODB_CLIENTS, lambda: len(parts.dynamo.context.connections))
        metrics.register_value(m.DYNAMODB_CONNECTIONS, lambda: figures.connections)
        metrics.register_value(m.DYNAMODB_CONNECTIONS_REJECTED, lambda: figures.rejected)
        budget = parts.budget
        metrics.register_value(m.CLIENTS_MEMORY, budget.used)
        metrics.register_value(m.CLIENTS_MEMORY_LIMIT, lambda: budget.setting)
        metrics.register_value(m.CLIENTS_SHED, lambda: budget.shed_count)
        relay = parts.relay.client
        metrics.register_value(m.RELAY_STREAMS, lambda: relay.streams)
        metrics.register_value(m.RELAY_INTERRUPTED, lambda: relay.recovered, "recovered")
        metrics.register_value(m.RELAY_INTERRUPTED, lambda: relay.repeated, "repeated")
        metrics.register_source(lambda: [m.RELAY_UNKNOWN(count, reason) for reason, count in relay.unknown.items()])
        metrics.register_value(m.LINKS_DROPPED, lambda: parts.transport.dropped_links)
        metrics.register_value(m.RAFT_DISPATCH_DROPPED, lambda: parts.transport.dropped, group_id)
        metrics.register_value(m.RAFT_PROPOSALS_FAILED, lambda: group.proposals_failed, group_id)
        metrics.register_value(m.LEASE_READS, lambda: group.executor.lease_reads, "hit")
        metrics.register_value(m.LEASE_READS, lambda: group.executor.confirmed_reads, "miss")
        view = group.replica.view
        metrics.register_value(
            m.STORAGE_MEMTABLE_BYTES, lambda: view.unflushed_bytes + view.buffer.size_bytes, group_id
        )
        # Installing a snapshot replaces the engine, so it is looked up each time.
        metrics.register_value(m.STORAGE_STATE_BYTES, lambda: group.replica.engine.size_bytes(), group_id)  # noqa: PLW0108
        metrics.register_value(m.STORAGE_DELETED_RANGES, lambda: group.replica.engine.deleted.count, group_id)
        metrics.register_value(m.STORAGE_SAVED_BYTES, lambda: group.replica.engine.saved_bytes, group_id)
        metrics.register_value(m.STORAGE_BEHIND, lambda: int(bool(group.flushing.backlog.warning)), group_id)
        metrics.register_value(m.STORAGE_RECLAIMABLE_BYTES, lambda: group.reserve.reclaimable_bytes, group_id)
        metrics.register_value(m.STORAGE_LOG_BYTES, group.replica.log.size_bytes, group_id)
        metrics.register_value(m.TLS_RENEWAL, lambda: parts.tls.renewal_due if parts.tls is not None else 0)
        metrics.register_value(m.TLS_EXPIRY, lambda: parts.tls.expires if parts.tls is not None else 0)
        metrics.register_value(m.BACKUP_VERIFIED, lambda: parts.backup_ms / 1000)
        metrics.register_value(m.LOG_SYNC_DURATION, lambda: group.writer.durations, group_id)
        metrics.register_value(m.STORAGE_FLUSH_DURATION, lambda: group.flushing.durations, group_id)
        metrics.register_value(m.CLOCK_DIFFERENCE, lambda: group.replica.clock.difference)
        metrics.register_source(self._other_points)
        metrics.register_source(self._storage_faults)
        metrics.register_source(self._disk_reads.points)
        metrics.register_source(self._search)
        metrics.register_source(self._background_work)

    def _background_work(self) -> Iterator[m.Point]:
        for scheduler in self._parts.schedulers:
            for chore in scheduler.chores:
                yield m.BACKGROUND_BACKLOG(scheduler.backlog_of(chore), chore.name, chore.unit)
                yield m.BACKGROUND_WRITES_WAIT(int(chore.holds_writers and self._parts.store.serving), chore.name)

    def _search(self) -> Iterator[m.Point]:
        state, replica = self._parts.redis.state, self._parts.replica
        yield m.SEARCH_WRITES_WAIT(int(state.sealing_is_behind))
        yield m.SEARCH_UPKEEP_FAILING(self._parts.redis.index_upkeep.failing_indexes())
        yield m.SEARCH_CACHE_BYTES(state.search_cache.size_bytes)
        yield m.SEARCH_CACHE_LIMIT(state.search_cache.most_bytes)
        if replica.paused or replica.stopping or replica.damage or replica.awaits_snapshot:
            return  # the state is closed or incomplete
        if (figures := self._last_known.get("search", partial(search_stats, replica.view))) is None:
            return
        yield m.SEARCH_INDEXES(figures.indexes)
        yield m.SEARCH_FILLING(figures.filling)
        yield m.SEARCH_DOCUMENTS(figures.documents)
        yield m.SEARCH_FAILURES(figures.failures)
        yield m.SEARCH_BYTES(figures.size_bytes)
        yield m.SEARCH_SEGMENTS(figures.segments)
        yield m.SEARCH_UNSEALED_ROWS(figures.unsealed_rows)
        yield m.SEARCH_UNSEALED_BLOCKS(figures.most_blocks)

    def _storage_faults(self) -> Iterator[m.Point]:
        parts = self._parts
        reserve, facts, group_id = parts.group.reserve, parts.soundness.facts(), parts.replica.settings.group_id
        yield m.STORAGE_DISK_FULL(int(bool(reserve.problem) and not reserve.broken), group_id)
        yield m.STORAGE_DISK_BROKEN(int(reserve.broken), group_id)
        yield m.STORAGE_DAMAGED(int(bool(parts.replica.damage)), group_id)
        yield m.STORAGE_RECENT_REPAIRS(facts["recent_repairs"], group_id)
        yield m.STORAGE_LACKS_CHECKSUMS(int(facts["lacks_checksums"]), group_id)
        yield m.STORAGE_AGREED(facts["data_agreed"] or 0, group_id)
        yield m.STORAGE_COMPARISON_OVERDUE(int(facts["comparison_overdue"]), group_id)
        yield m.STORAGE_DISPUTED(int(bool(facts["disputed_digests"])), group_id)

    def _other_points(self) -> Iterator[m.Point]:
        """The metrics that are not always there, or whose labels change."""
        parts = self._parts
        group_id = parts.replica.settings.group_id
        for member, durations in parts.group.round_trips.durations.items():
            yield m.RAFT_MEMBER_ROUND_TRIP(durations, group_id, member)
        for fault in parts.transport.faults():
            yield m.LINK_FAULT(1, fault.source, fault.target, fault.cause.value)
        if (space := parts.group.reserve.free_and_total) is not None:
            yield m.STORAGE_FREE_BYTES(space[0], group_id)
            yield m.STORAGE_DISK_BYTES(space[1], group_id)
        for reason, size in parts.hidden_space.figures.items():
            yield m.STORAGE_HIDDEN_BYTES(size, group_id, reason)
        facts = parts.facts()
        if (restorable := facts["archive_restorable"]) is not None:
            yield m.ARCHIVE_RESTORABLE(restorable)
        for task in BACKUP_TASKS:
            yield m.BACKUP_FAILED(int(task in facts["backup_failures"]), task)
        errors: Counter[str] = Counter()
        for word, count in parts.redis.state.stats.errors.items():
            # The error of a script may begin with a key or a value instead of a code.
            errors[word.decode() if word in _ERROR_CODES else "other"] += count
        for error, count in errors.items():
            yield m.REDIS_ERRORS(count, error)
