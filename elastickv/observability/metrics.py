"""Declares all metrics, and collects their values when Prometheus scrapes them.

The other packages count in plain integers, because prometheus_client's counters, with their labels and locks, would
take longer than many commands. At each scrape, *sources* convert these integers to the points of the metrics.

All series have the labels `node_id` and `node_address`.
"""

from __future__ import annotations

import logging
import platform
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from enum import Enum
from typing import Final

from prometheus_client import CollectorRegistry, GCCollector, ProcessCollector
from prometheus_client.core import (
    CounterMetricFamily,
    GaugeMetricFamily,
    HistogramMetricFamily,
    SummaryMetricFamily,
)
from prometheus_client.core import Metric as Family
from prometheus_client.exposition import choose_encoder
from prometheus_client.registry import Collector
from prometheus_client.samples import Sample

from elastickv import __version__
from elastickv.observability.durations import Durations

log = logging.getLogger(__name__)


class Type(Enum):
    GAUGE = "gauge"
    COUNTER = "counter"
    SUMMARY = "summary"
    """Count and sum, for events that are too frequent for a histogram."""
    HISTOGRAM = "histogram"


@dataclass(frozen=True, slots=True)
class CountAndSum:
    count: int
    sum: float


EXPOSED_BITS: Final = range(14, 34)
"""The buckets of `Durations` that scrapes contain one by one: up to 16 µs, 33 µs, and so on, until 8.6 s."""


def cumulative(durations: Durations) -> list[tuple[str, float]]:
    """Return the buckets of a histogram as Prometheus expects them."""
    total = sum(durations.buckets[: EXPOSED_BITS.start])
    found: list[tuple[str, float]] = []
    for bits in EXPOSED_BITS:
        total += durations.buckets[bits]
        found.append((str((1 << bits) / 1e9), total))
    return [*found, ("+Inf", durations.count)]


Value = float | CountAndSum | Durations


@dataclass(frozen=True, slots=True)
class Metric:
    """The declaration of a metric. Calling it with a value and its labels returns a point."""

    name: str
    type: Type
    help: str
    labels: tuple[str, ...] = ()

    def __call__(self, value: Value, *labels: object) -> Point:
        if len(labels) != len(self.labels):
            raise ValueError(f"{self.name} has the labels {self.labels}, not {len(labels)} of them")
        return Point(self, value, tuple(map(str, labels)))


@dataclass(frozen=True, slots=True)
class Point:
    metric: Metric
    value: Value
    labels: tuple[str, ...]


Source = Callable[[], Iterable[Point]]

METRICS: dict[str, Metric] = {}
"""All declarations by name, in the order of /metrics."""


def _declare(type: Type, name: str, help: str, *labels: str) -> Metric:
    if name in METRICS:
        raise ValueError(f"{name}: declared twice")
    if (type is Type.COUNTER) != name.endswith("_total"):
        raise ValueError(f"{name}: the names of counters end in _total, other names do not")
    METRICS[name] = metric = Metric(name, type, help, labels)
    return metric


def _gauge(name: str, help: str, *labels: str) -> Metric:
    return _declare(Type.GAUGE, name, help, *labels)


def _counter(name: str, help: str, *labels: str) -> Metric:
    return _declare(Type.COUNTER, name, help, *labels)


# ---- the node -------------------------------------------------------------------------------------------------------

BUILD_INFO = _gauge("elastickv_build_info", "Always 1; the labels are the running versions.", "version", "python")
LIVE = _gauge("elastickv_live", "1 while /livez succeeds.")
READY = _gauge("elastickv_ready", "1 while /readyz succeeds.")
LINK_FAULT = _gauge(
    "elastickv_link_fault",
    "1 while the node `source` cannot reach the node `target`, which may simply be stopped. The cause is refused, "
    "no_answer, dns, certificate or large_packets.",
    "source",
    "target",
    "cause",
)
LINKS_DROPPED = _counter(
    "elastickv_links_dropped_total", "Connections with other nodes that ended while the other node was not responding."
)
CLIENTS_MEMORY = _gauge("elastickv_clients_memory_bytes", "Memory that this node uses for the clients of all APIs.")
CLIENTS_MEMORY_LIMIT = _gauge(
    "elastickv_clients_memory_limit_bytes", "Limit of the memory for clients (--maxmemoryClients); 0 for no limit."
)
CLIENTS_SHED = _counter(
    "elastickv_clients_shed_total",
    "Connections, requests and caches of clients that were evicted because the memory for clients was used up.",
)
SCRAPE_ERRORS = _counter("elastickv_scrape_errors_total", "Errors while metrics were collected.")

# ---- Raft -----------------------------------------------------------------------------------------------------------

RAFT_LOCAL_STATE = _gauge(
    "elastickv_raft_local_state", "1 for the current role of this node, 0 for the others.", "group", "state"
)
RAFT_LEADER_IDENTITY = _gauge(
    "elastickv_raft_leader_identity", "1 for the leader that this node knows.", "group", "leader_id", "leader_address"
)
RAFT_MEMBERS = _gauge("elastickv_raft_members", "Members of the configuration, learners included.", "group")
RAFT_MEMBER_PRESENT = _gauge(
    "elastickv_raft_member_present",
    "1 for each member of the configuration.",
    "group",
    "member_id",
    "member_address",
    "suffrage",
)
RAFT_MEMBER_IS_LEADER = _gauge(
    "elastickv_raft_member_is_leader",
    "1 for the leader, 0 for the other members.",
    "group",
    "member_id",
    "member_address",
)
RAFT_MEMBER_MATCH_INDEX = _gauge(
    "elastickv_raft_member_match_index",
    "Last log entry that the member has acknowledged (leader only).",
    "group",
    "member_id",
)
RAFT_MEMBER_LAG = _gauge(
    "elastickv_raft_member_lag_seconds",
    "Age of the oldest committed entry that the member lacks, but at most the time since this node became the leader "
    "(leader only).",
    "group",
    "member_id",
)
RAFT_MEMBER_LAST_CONTACT = _gauge(
    "elastickv_raft_member_last_contact_seconds",
    "Time since the last message from the member; -1 when there was none.",
    "group",
    "member_id",
)
RAFT_MEMBER_ROUND_TRIP = _declare(
    Type.HISTOGRAM,
    "elastickv_raft_member_round_trip_seconds",
    "Time from a heartbeat to the answer of the member, measured while this node is the leader.",
    "group",
    "member_id",
)
RAFT_MEMBER_REFUSED = _gauge(
    "elastickv_raft_member_refused", "1 while connections with the member are refused.", "group", "member_id", "reason"
)
RAFT_MEMBER_STUCK = _gauge(
    "elastickv_raft_member_stuck",
    "1 while the member cannot catch up (leader only). `elastickv status` says why.",
    "group",
    "member_id",
)
RAFT_MEMBER_ABSENCE_LEFT = _gauge(
    "elastickv_raft_member_absence_left_seconds",
    "How much longer the member may stay away until it needs a snapshot (leader only); +Inf if there is no limit.",
    "group",
    "member_id",
)
_WORK_LABELS: Final = ("group", "kind", "member_id", "step")
LONG_WORK_DONE = _gauge(
    "elastickv_long_work_done_bytes",
    "Bytes done in the present step of work on all data, such as a snapshot or a backup. `member_id` is the other "
    "node of a transfer.",
    *_WORK_LABELS,
)
LONG_WORK_SIZE = _gauge("elastickv_long_work_size_bytes", "Bytes of the whole step, if that is known.", *_WORK_LABELS)
LONG_WORK_RATE = _gauge("elastickv_long_work_bytes_per_second", "Rate of the step in the last 30 s.", *_WORK_LABELS)
LONG_WORK_LEFT = _gauge(
    "elastickv_long_work_left_seconds", "Remaining time of the step, if that is known.", *_WORK_LABELS
)
LONG_WORK_IDLE = _gauge("elastickv_long_work_idle_seconds", "Time since the work last made progress.", *_WORK_LABELS)
RAFT_NUM_PEERS = _gauge("elastickv_raft_num_peers", "Voters other than this node.", "group")
RAFT_TERM = _gauge("elastickv_raft_term", "Current term.", "group")
RAFT_COMMIT_INDEX = _gauge("elastickv_raft_commit_index", "Last entry known to be committed.", "group")
RAFT_APPLIED_INDEX = _gauge("elastickv_raft_applied_index", "Last entry applied to the data.", "group")
RAFT_FLUSHED_INDEX = _gauge(
    "elastickv_raft_flushed_index", "Last entry whose changes are in the database file.", "group"
)
RAFT_FIRST_LOG_INDEX = _gauge("elastickv_raft_first_log_index", "First entry still in the log.", "group")
RAFT_LAST_LOG_INDEX = _gauge("elastickv_raft_last_log_index", "Last entry in the log.", "group")
RAFT_LAST_SNAPSHOT_INDEX = _gauge(
    "elastickv_raft_last_snapshot_index", "Last entry of the latest snapshot, or the last truncated entry.", "group"
)
RAFT_FSM_PENDING = _gauge("elastickv_raft_fsm_pending", "Committed entries that are not applied yet.", "group")
RAFT_LAST_CONTACT = _gauge(
    "elastickv_raft_last_contact_seconds",
    "Time since the last message from the leader; 0 on the leader, -1 when there was none.",
    "group",
)
RAFT_CHANGE_PENDING = _gauge(
    "elastickv_raft_configuration_change_pending", "1 while a membership change is in progress.", "group"
)
CLOCK_DIFFERENCE = _gauge(
    "elastickv_clock_difference_seconds",
    "How far the clock of this machine is ahead of the cluster time. A clock that differs by more than "
    "--maxClockOffset is reported and ignored.",
)
RAFT_PROBLEM = _gauge(
    "elastickv_raft_problem", "1 while this node reports a problem of its own to `elastickv status`.", "group"
)
RAFT_LEADER_CHANGES = _counter(
    "elastickv_raft_leader_changes_seen_total", "Leader changes that this node has seen.", "group"
)
RAFT_PROPOSALS_FAILED = _counter(
    "elastickv_raft_proposals_failed_total",
    "Raft proposals that were refused or dropped, or whose outcome is unknown. One proposal can contain many requests.",
    "group",
)
RAFT_DISPATCH_DROPPED = _counter(
    "elastickv_raft_dispatch_dropped_total", "Messages to peers that were dropped because a queue was full.", "group"
)

LEASE_READS = _counter(
    "elastickv_lease_read_total",
    "Reads on the leader by outcome: hit (the lease was valid), miss (a majority had to confirm the leadership). "
    "A pipeline counts once, and background work counts, too.",
    "outcome",
)

# ---- APIs -----------------------------------------------------------------------------------------------------------

REDIS_REQUESTS = _counter(
    "elastickv_redis_requests_total",
    "Known commands by outcome: ok, error (executed with an error), rejected (not executed). A forwarded command "
    "counts on the leader. A command whose commit fails later counts as ok here, and also in "
    "elastickv_redis_errors_total.",
    "command",
    "outcome",
)
REDIS_DURATION = _declare(
    Type.HISTOGRAM,
    "elastickv_redis_request_duration_seconds",
    "Time from the arrival of a command to its reply, without the time that a blocking command waits for data. "
    "The type is read or write; reads in a pipeline with writes may count as writes.",
    "type",
)
REDIS_EXECUTION = _declare(
    Type.SUMMARY,
    "elastickv_redis_execution_duration_seconds",
    "Execution time of commands on this node, without any wait.",
    "command",
)
REDIS_ERRORS = _counter(
    "elastickv_redis_errors_total",
    "Error replies by their first word, as in INFO errorstats. A word that is not one of the server's own "
    "codes counts as other, because a script may have put data there.",
    "error",
)
REDIS_CLIENTS = _gauge("elastickv_redis_connected_clients", "Open connections of Redis clients.")
REDIS_CONNECTIONS = _counter("elastickv_redis_connections_total", "Accepted connections.")
REDIS_CONNECTIONS_REJECTED = _counter(
    "elastickv_redis_connections_rejected_total",
    "Connections that were refused because of --redisMaxClients, or for lack of file descriptors.",
)
REDIS_INPUT_BYTES = _counter("elastickv_redis_input_bytes_total", "Bytes received on the Redis port.")
REDIS_OUTPUT_BYTES = _counter("elastickv_redis_output_bytes_total", "Bytes sent on the Redis port.")

SEARCH_INDEXES = _gauge("elastickv_search_indexes", "Search indexes in all databases.")
SEARCH_FILLING = _gauge("elastickv_search_filling_indexes", "Indexes that are still being filled with existing keys.")
SEARCH_DOCUMENTS = _gauge("elastickv_search_documents", "Documents in all indexes.")
SEARCH_FAILURES = _gauge(
    "elastickv_search_indexing_failures",
    "Writes of documents that could not be indexed, since each index was created. FT.INFO shows the last reason.",
)
SEARCH_BYTES = _gauge("elastickv_search_index_bytes", "Size of the rows and segments of all indexes.")
SEARCH_SEGMENTS = _gauge("elastickv_search_segments", "Sealed segments of all indexes.")
SEARCH_UNSEALED_ROWS = _gauge(
    "elastickv_search_unsealed_rows", "Rows of all indexes that are not sealed yet, and that queries read one by one."
)
SEARCH_UNSEALED_BLOCKS = _gauge(
    "elastickv_search_unsealed_blocks",
    "Largest number of blocks of rows that wait for sealing in any one index, among the indexes that are completely "
    "filled. Above 24, writes wait.",
)
BACKGROUND_BACKLOG = _gauge(
    "elastickv_background_backlog",
    "On the leader, the work of each kind that is still to be done, such as expiry or sealing, in its unit.",
    "work",
    "unit",
)
BACKGROUND_WRITES_WAIT = _gauge(
    "elastickv_background_writes_wait", "1 on the leader while writes wait because this work is behind.", "work"
)
SEARCH_WRITES_WAIT = _gauge("elastickv_search_writes_wait", "1 on the leader while writes wait for sealing.")
SEARCH_UPKEEP_FAILING = _gauge(
    "elastickv_search_upkeep_failing_indexes",
    "On the leader, the indexes that it could not fill, seal or merge at its last attempt.",
)
SEARCH_CACHE_BYTES = _gauge("elastickv_search_cache_bytes", "Memory of the parts of indexes that this node caches.")
SEARCH_CACHE_LIMIT = _gauge(
    "elastickv_search_cache_limit_bytes", "Memory limit of this node's cache for search indexes."
)

DYNAMODB_REQUESTS = _counter(
    "elastickv_dynamodb_requests_total",
    "Requests for known operations by outcome: ok, or the name of the exception. A forwarded request counts on both "
    "nodes.",
    "operation",
    "outcome",
)
DYNAMODB_DURATION = _declare(
    Type.HISTOGRAM,
    "elastickv_dynamodb_request_duration_seconds",
    "Time from the arrival of a request to its response, including all waits.",
    "operation",
)
DYNAMODB_CLIENTS = _gauge("elastickv_dynamodb_connections", "Open connections.")
DYNAMODB_CONNECTIONS = _counter("elastickv_dynamodb_connections_accepted_total", "Accepted connections.")
DYNAMODB_CONNECTIONS_REJECTED = _counter(
    "elastickv_dynamodb_connections_rejected_total",
    "Connections that were refused because of --dynamoMaxConnections, or for lack of file descriptors.",
)

RELAY_STREAMS = _counter(
    "elastickv_relay_streams_total", "Streams for forwarded requests that this node has opened to a leader."
)
RELAY_INTERRUPTED = _counter(
    "elastickv_relay_interrupted_requests_total",
    "Forwarded requests whose stream was lost without harm, by outcome: recovered (answered from the log), repeated "
    "(not executed, and sent again). A pipeline counts once.",
    "outcome",
)
RELAY_UNKNOWN = _counter(
    "elastickv_relay_unknown_outcomes_total",
    "Forwarded writes whose client has not learned the result, by reason: no_majority, snapshot, large_reply, "
    "no_memory.",
    "reason",
)

GRPC_REQUESTS = _counter(
    "elastickv_grpc_requests_total",
    "Finished calls by method and status code. A forwarded call counts on the node of its client.",
    "method",
    "code",
)
GRPC_DURATION = _declare(
    Type.HISTOGRAM,
    "elastickv_grpc_request_duration_seconds",
    "Time from the arrival of a call to its response, including all waits. Streams do not count.",
    "method",
)

# ---- storage --------------------------------------------------------------------------------------------------------

LOG_SYNC_DURATION = _declare(
    Type.HISTOGRAM,
    "elastickv_raft_log_sync_duration_seconds",
    "Time to write entries to the log and to sync it. Every write waits for this on a majority of the nodes.",
    "group",
)
STORAGE_FLUSH_DURATION = _declare(
    Type.HISTOGRAM,
    "elastickv_storage_flush_duration_seconds",
    "Time to write applied changes to the database file.",
    "group",
)
STORAGE_MEMTABLE_BYTES = _gauge(
    "elastickv_storage_memtable_bytes", "Size of the applied changes that are not in the database file yet.", "group"
)
STORAGE_BEHIND = _gauge(
    "elastickv_storage_behind", "1 while changes keep arriving faster than the disk of the node writes them.", "group"
)
STORAGE_DELETED_RANGES = _gauge(
    "elastickv_storage_deleted_ranges", "Deleted ranges of keys whose records are still in the database file.", "group"
)
STORAGE_STATE_BYTES = _gauge("elastickv_storage_state_bytes", "Size of the database file.", "group")
STORAGE_RECLAIMABLE_BYTES = _gauge(
    "elastickv_storage_reclaimable_bytes",
    "Free pages in the database file, which `elastickv defrag` would return to the file system.",
    "group",
)
STORAGE_SAVED_BYTES = _gauge(
    "elastickv_storage_saved_bytes", "By how much compression has shortened the values in the database file.", "group"
)
STORAGE_HIDDEN_BYTES = _gauge(
    "elastickv_storage_hidden_bytes",
    "An estimate of the space that is kept for history or awaits a purge, for each "
    "[reason](runbooks.md#hidden-space), such as `grpc_history`.",
    "group",
    "reason",
)
STORAGE_COLD = _gauge(
    "elastickv_storage_cold",
    "1 while a part of the database file is not in the page cache, and for 10 s after a read of such a part.",
    "group",
)
STORAGE_READS = _counter(
    "elastickv_storage_reads_total",
    "Reads from the disk for records that were not in the page cache. Backups, snapshots and comparisons do not count.",
    "group",
)
STORAGE_READ_BYTES = _counter(
    "elastickv_storage_read_bytes_total", "Size of the reads from the disk for such records.", "group"
)
STORAGE_READS_IN_PROGRESS = _gauge(
    "elastickv_storage_reads_in_progress", "Reads of such records that the disk has not answered yet.", "group"
)
STORAGE_READ_WAIT = _declare(
    Type.HISTOGRAM,
    "elastickv_storage_read_wait_seconds",
    "Time for which a request, or a step of background work, has waited for records from the disk.",
    "group",
)
STORAGE_READ_WAITERS = _gauge(
    "elastickv_storage_read_waiters", "Requests and steps of background work that wait for the disk now.", "group"
)
STORAGE_BLOCKING_READS = _counter(
    "elastickv_storage_blocking_reads_total",
    "Reads from the disk for which all requests had to wait: the major page faults of the event loop.",
    "group",
)
STORAGE_LOG_BYTES = _gauge("elastickv_storage_log_bytes", "Size of the Raft log on disk.", "group")
STORAGE_FREE_BYTES = _gauge(
    "elastickv_storage_free_bytes",
    "Space for further data on the fullest file system, including what the node's files can reuse.",
    "group",
)
STORAGE_DISK_BYTES = _gauge(
    "elastickv_storage_disk_bytes", "Size of the fullest file system of the data directory.", "group"
)
ARCHIVE_RESTORABLE = _gauge(
    "elastickv_archive_restorable_timestamp_seconds",
    "The newest time that the archive can restore, as the archiver reports it every few seconds; 0 until the first "
    "backup in the archive is complete. Absent when the cluster has no archive.",
)
BACKUP_VERIFIED = _gauge(
    "elastickv_backup_verified_timestamp_seconds",
    "Creation time of the newest backup that `elastickv verify` has verified; 0 when there is none.",
)
BACKUP_FAILED = _gauge(
    "elastickv_backup_failed",
    "1 while the last attempt to `create` or to `verify` a backup has failed, as `elastickv backup --failed` reports.",
    "task",
)
TLS_EXPIRY = _gauge(
    "elastickv_tls_certificate_expiry_timestamp_seconds",
    "The earliest expiry in this node's certificate chain, including the CA certificates; 0 without TLS.",
)
TLS_RENEWAL = _gauge(
    "elastickv_tls_certificate_renewal_timestamp_seconds",
    "When the certificate should be renewed: 90 days before the earliest expiry in the chain or, for a short-lived "
    "certificate, when a sixth of its lifetime is left; 0 without TLS.",
)
STORAGE_DISK_FULL = _gauge(
    "elastickv_storage_disk_full",
    "1 while there is so little disk space that a leader refuses requests that add data.",
    "group",
)
STORAGE_DISK_BROKEN = _gauge(
    "elastickv_storage_disk_broken",
    "1 while writes fail with an I/O error, or because the file system is read-only.",
    "group",
)
STORAGE_DAMAGED = _gauge(
    "elastickv_storage_damaged", "1 while the database file of this node is damaged and not repaired yet.", "group"
)
STORAGE_RECENT_REPAIRS = _gauge(
    "elastickv_storage_recent_repairs",
    "How often this node has replaced its damaged database file in the last 30 days; at most 10.",
    "group",
)
STORAGE_LACKS_CHECKSUMS = _gauge(
    "elastickv_storage_lacks_checksums",
    "1 until all records in the database file of this node have checksums.",
    "group",
)
STORAGE_AGREED = _gauge(
    "elastickv_storage_agreed_timestamp_seconds",
    "Start time of the last regular comparison in which all members had the same data; 0 when there was none.",
    "group",
)
STORAGE_COMPARISON_OVERDUE = _gauge(
    "elastickv_storage_comparison_overdue",
    "1 on the leader when no comparison has succeeded for twice `--storageCompareInterval`.",
    "group",
)
STORAGE_DISPUTED = _gauge(
    "elastickv_storage_disputed",
    "1 when the voters had different data in the last comparison, and no majority had the same data.",
    "group",
)

# ---------------------------------------------------------------------------------------------------------------------


class Metrics:
    """The metrics of one node: collects the points of all sources and encodes them for a scrape."""

    def __init__(self, node_id: str, node_address: str) -> None:
        self._node = {"node_id": node_id, "node_address": node_address}
        self._sources: list[Source] = [self._own]
        self._scrape_errors = 0
        self._registry = CollectorRegistry()
        self._registry.register(_Points(self))
        for process in (ProcessCollector(registry=None), _GarbageCollection()):
            self._registry.register(_WithLabels(process, self._node))

    def register_source(self, source: Source) -> None:
        """Add a source, which is called at each scrape on the loop's thread."""
        self._sources.append(source)

    def register_value(self, metric: Metric, read: Callable[[], Value], *labels: object) -> None:
        """Add a function that returns the value of one point."""
        metric(0.0, *labels)  # raises now, not at the first scrape, when the number of labels is wrong
        self._sources.append(lambda: (metric(read(), *labels),))

    def expose(self, accept: str = "") -> tuple[bytes, str]:
        """Return the body and its content type, in the format that the Accept header asks for."""
        encode, content_type = choose_encoder(accept)
        return encode(self._registry), content_type

    def families(self) -> Iterator[Family]:
        """Yield every metric that has points, in the order of declaration.

        When a source fails, the scrape continues without its points. When a series occurs twice, only its first value
        is used, because Prometheus would refuse the whole response otherwise.
        """
        points: dict[Metric, dict[tuple[str, ...], Value]] = {metric: {} for metric in METRICS.values()}
        for source in self._sources:
            try:
                for point in source():
                    points[point.metric].setdefault(point.labels, point.value)
            except Exception:
                self._scrape_errors += 1
                log.exception("a source of metrics failed")
        for metric, values in points.items():
            if values:
                yield self._family(metric, values)

    def _family(self, metric: Metric, values: dict[tuple[str, ...], Value]) -> Family:
        names = [*metric.labels, *self._node]
        node = list(self._node.values())
        family: Family
        match metric.type:
            case Type.SUMMARY:
                family = summary = SummaryMetricFamily(metric.name, metric.help, labels=names)
                for labels, value in values.items():
                    assert isinstance(value, CountAndSum)
                    summary.add_metric([*labels, *node], count_value=value.count, sum_value=value.sum)
            case Type.HISTOGRAM:
                family = histogram = HistogramMetricFamily(metric.name, metric.help, labels=names)
                for labels, value in values.items():
                    assert isinstance(value, Durations)
                    histogram.add_metric([*labels, *node], buckets=cumulative(value), sum_value=value.ns / 1e9)
            case Type.COUNTER | Type.GAUGE:
                simple = CounterMetricFamily if metric.type is Type.COUNTER else GaugeMetricFamily
                family = plain = simple(metric.name, metric.help, labels=names)
                for labels, value in values.items():
                    assert isinstance(value, int | float)
                    plain.add_metric([*labels, *node], value)
        return family

    def _own(self) -> Iterable[Point]:
        return (BUILD_INFO(1, __version__, platform.python_version()), SCRAPE_ERRORS(self._scrape_errors))


class _Points(Collector):
    def __init__(self, metrics: Metrics) -> None:
        self._metrics = metrics

    def collect(self) -> Iterator[Family]:
        return self._metrics.families()

    def describe(self) -> Sequence[Family]:
        return ()  # without this method, registering would already call `collect`


class _GarbageCollection(Collector):
    """The python_gc_* metrics. The library's collector always registers itself, so it gets a registry of its own."""

    def __init__(self) -> None:
        scratch = CollectorRegistry()
        self._collector = GCCollector(registry=scratch)

    def collect(self) -> Iterable[Family]:
        return self._collector.collect()


class _WithLabels(Collector):
    """Adds the labels of the node to the series of another collector."""

    def __init__(self, collector: Collector, labels: dict[str, str]) -> None:
        self._collector = collector
        self._labels = labels

    def collect(self) -> Iterator[Family]:
        for family in self._collector.collect():
            family.samples = [
                Sample(sample.name, {**sample.labels, **self._labels}, *sample[2:]) for sample in family.samples
            ]
            yield family

    def describe(self) -> Sequence[Family]:
        return ()
