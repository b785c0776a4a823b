"""INFO, with the sections and names of Redis and Valkey, which clients and exporters parse.

Fields about a mechanism that does not exist here have the value of a Redis server that does not use it (`_unused`).
`used_memory` is the size of the data on this node, as maxmemory counts it (`memory_limit`); `used_memory_rss` is the
size of the process. Replication offsets are indexes of the Raft log.

Monitoring must not wait for the disk, so a figure that needs it has its last value (`kv.last_known`).
"""

from __future__ import annotations

import os
import platform
import random
import resource
import sys
import time
from collections.abc import Callable, Iterator
from functools import lru_cache, partial
from itertools import chain, repeat
from typing import Final, TypeVar

from elastickv.kv.interruptions import Cold
from elastickv.kv.views.view import View
from elastickv.observability.memory import total_memory
from elastickv.problems import Code
from elastickv.redis_api.cluster.topology import run_id
from elastickv.redis_api.codecs.replies import Verbatim
from elastickv.redis_api.commands.server import redis_address, replicas
from elastickv.redis_api.execution import versions
from elastickv.redis_api.execution.blocking import BlockedClient
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.messages.pubsub import Kind
from elastickv.redis_api.scripting.scripts import scripts_of
from elastickv.redis_api.search.commands.figures import search_stats
from elastickv.redis_api.search.rows.dictionaries import read_dictionaries
from elastickv.redis_api.table import modules
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import COMMANDS, Flag, Reply
from elastickv.redis_api.table.stats import CommandStats
from elastickv.redis_api.values import key_scans
from elastickv.redis_api.values.database import Database, Databases

T = TypeVar("T")

HZ: Final = 10
"""How often per second idle background work is checked (`Housekeeping.idle_seconds`)."""
_LOADING_NS: Final = 50_000_000
"""For so long INFO loads libraries in order to count their functions."""
_MAX_WAITING: Final = 10_000
"""The highest value of `lazyfree_pending_objects`, because counting takes time."""

Lines = Iterator[tuple[str, object]]


def _unused(names: str, value: object = 0) -> Lines:
    """Fields about a mechanism that does not exist here."""
    return zip(names.split(), repeat(value))


def bytes_to_human(count: int) -> str:
    """Bytes with a unit, as Redis prints them: "1.50M"."""
    if count < 1024:
        return f"{count}B"
    size = float(count)
    for unit in "KMGTP":
        size /= 1024
        if size < 1024 or unit == "P":
            break
    return f"{size:.2f}{unit}"


def resident_bytes() -> int:
    try:
        with open("/proc/self/statm") as statm:
            return int(statm.read().split()[1]) * resource.getpagesize()
    except OSError:
        return peak_bytes()


def peak_bytes() -> int:
    peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
    return peak if sys.platform == "darwin" else peak * 1024


def total_bytes() -> int:
    return _total_bytes(int(time.monotonic()) // 10)


@lru_cache(maxsize=1)
def _total_bytes(period: int) -> int:
    """Return the total memory, cached for each `period`: reading the cgroup limits takes as long as the rest of
    INFO."""
    return total_memory()


def _figure(call: Call, name: str, read: Callable[[], T]) -> T | None:
    """See `LastKnown.get`. A transaction or script that runs as a job waits for the disk instead."""
    return read() if call.view.in_job else call.state.last_known.get(name, read)


def _server(call: Call) -> Lines:
    state = call.state
    uptime = int(state.clock.monotonic() - state.started_at)
    yield "redis_version", versions.REDIS
    yield "server_name", "valkey"
    yield "valkey_version", versions.VALKEY
    yield "valkey_release_stage", "ga"
    yield "redis_git_sha1", "00000000"
    yield "redis_git_dirty", 0
    yield "redis_build_id", f"elastickv-{state.facts.version}"
    yield "redis_mode", state.mode
    yield "server_mode", state.mode
    yield "os", f"{platform.system()} {platform.release()} {platform.machine()}"
    yield "arch_bits", 64 if sys.maxsize > 1 << 32 else 32
    yield "monotonic_clock", "POSIX clock_gettime"
    yield "multiplexing_api", "uvloop"
    yield "atomicvar_api", "none"
    yield "gcc_version", "0.0.0"
    yield "process_id", os.getpid()
    yield "process_supervised", "no"
    yield "run_id", run_id(state.facts.id, state.control.raft_status().instance)
    yield "tcp_port", state.port
    yield "server_time_usec", state.clock.wall_us()
    yield "uptime_in_seconds", uptime
    yield "uptime_in_days", uptime // 86400
    yield "hz", HZ
    yield "configured_hz", HZ
    yield "clients_hz", HZ
    yield "lru_clock", state.clock.wall_ms() // 1000 & 0xFFFFFF
    yield "executable", sys.executable
    yield "config_file", state.facts.config_file
    yield "io_threads_active", 0
    yield "availability_zone", state.availability_zone
    yield "listener0", f"name=tcp,bind={state.settings.address.host},port={state.port}"


def _clients(call: Call) -> Lines:
    clients = call.session.clients
    connections = [client.link.stats() for client in clients.values()]
    blocked = [client.blocked for client in clients.with_remote() if type(client.blocked) is BlockedClient]
    yield "connected_clients", len(clients)
    yield "cluster_connections", 0
    yield "maxclients", call.state.limits.max_clients
    yield "client_recent_max_input_buffer", max((stats.input_bytes for stats in connections), default=0)
    yield "client_recent_max_output_buffer", max((stats.output_bytes for stats in connections), default=0)
    yield (
        "blocked_clients",
        sum(
            client is not call.session
            and (client.blocked is not None or client.link.waits_at_leader or client.link.is_paused)
            for client in clients.with_remote()
        ),
    )
    yield "tracking_clients", len(call.state.tracking.sessions)
    yield "pubsub_clients", sum(bool(client.subscriptions) for client in clients.values())
    yield "watching_clients", sum(bool(client.watched) or client.remote_watch for client in clients.with_remote())
    watched = [client.watched.since_ms for client in clients.with_remote() if client.watched]
    yield "total_watched_keys", len(set(chain.from_iterable(watched)))
    yield "clients_in_timeout_table", sum(wait.timer is not None for wait in blocked)
    yield "total_blocking_keys", len(set(chain.from_iterable([wait.key_names() for wait in blocked])))
    on_no_key = [wait.key_names() for wait in blocked if wait.kind is None]
    yield "total_blocking_keys_on_nokey", len(set(chain.from_iterable(on_no_key)))
    yield "clients_in_monitor", len(call.state.monitors)
    state = call.state
    yield "paused_reason", "client_pause" if state.pause.active else "none"
    yield "paused_actions", ("all" if state.pause.for_all else "write") if state.pause.active else "none"
    yield "paused_timeout_milliseconds", max(0, round((state.pause.until - state.clock.monotonic()) * 1000))


def _memory(call: Call) -> Lines:
    state = call.state
    memory = state.memory
    used = memory.used()
    peak = memory.peak
    resident = resident_bytes()
    total = total_bytes()
    yield "used_memory", used
    yield "used_memory_human", bytes_to_human(used)
    yield "used_memory_rss", resident
    yield "used_memory_rss_human", bytes_to_human(resident)
    yield "used_memory_peak", peak
    yield "used_memory_peak_human", bytes_to_human(peak)
    yield "used_memory_peak_perc", f"{used / max(peak, 1) * 100:.2f}%"
    # `used_memory` counts only data, so there is no overhead.
    yield from _unused("used_memory_overhead used_memory_startup")
    yield "used_memory_dataset", used
    yield "used_memory_dataset_perc", "100.00%"
    # Redis shows the same when its allocator has no statistics.
    scripts = scripts_of(state)
    lua = scripts.engine.used_bytes
    allocated = max(0, resident - lua)
    yield from _unused("allocator_allocated allocator_active allocator_resident", allocated)
    yield "total_system_memory", total
    yield "total_system_memory_human", bytes_to_human(total)
    yield "used_memory_lua", lua
    yield "used_memory_vm_eval", lua
    yield "used_memory_lua_human", bytes_to_human(lua)
    yield "used_memory_scripts_eval", 0
    yield "number_of_cached_scripts", scripts.store.known
    end_ns = state.stopwatch_ns() + _LOADING_NS
    so_far = partial(scripts.functions.libraries_so_far, lambda: state.stopwatch_ns() > end_ns)
    libraries = _figure(call, "libraries", so_far) or []
    yield "number_of_functions", sum(len(library.functions) for library in libraries)
    yield "number_of_libraries", len(libraries)
    # Scripts and functions share one virtual machine.
    code = sum(len(library.code) for library in libraries)
    yield "used_memory_vm_functions", 0
    yield "used_memory_vm_total", lua
    yield "used_memory_vm_total_human", bytes_to_human(lua)
    yield "used_memory_functions", code
    yield "used_memory_scripts", code
    yield "used_memory_scripts_human", bytes_to_human(code)
    yield "maxmemory", memory.maximum
    yield "maxmemory_human", bytes_to_human(memory.maximum)
    yield "maxmemory_policy", memory.eviction.policy
    yield from _unused("allocator_frag_ratio", "1.00")
    yield from _unused("allocator_frag_bytes")
    yield from _unused("allocator_rss_ratio", "1.00")
    yield from _unused("allocator_rss_bytes")
    yield "rss_overhead_ratio", f"{resident / max(allocated, 1):.2f}"
    yield "rss_overhead_bytes", resident - allocated
    yield "mem_fragmentation_ratio", f"{resident / max(used, 1):.2f}"
    yield "mem_fragmentation_bytes", resident - used
    yield from _unused(
        "mem_not_counted_for_evict mem_replication_backlog mem_total_replication_buffers mem_clients_slaves"
    )
    yield "mem_clients_normal", sum(client.link.held_bytes() for client in call.session.clients.values())
    yield from _unused("mem_cluster_links mem_aof_buffer mem_replicas_repl_buffer allocator_muzzy")
    yield from _unused("mem_cluster_slot_import mem_cluster_slot_export mem_overhead_db_hashtable_rehashing")
    yield "mem_allocator", "libc"
    yield from _unused("active_defrag_running")
    waiting = partial(call.databases.clearing.waiting_for_purge, _MAX_WAITING)
    yield "lazyfree_pending_objects", (_figure(call, "purge", waiting) or 0) if state.store.serving else 0
    yield "lazyfreed_objects", call.databases.clearing.purged


def _persistence(call: Call) -> Lines:
    state = call.state
    status = state.control.raft_status()
    yield "loading", 0
    yield "async_loading", 0
    yield from _unused("current_cow_peak current_cow_size current_cow_size_age")
    yield from _unused("current_fork_perc", "0.00")
    yield from _unused("current_save_keys_processed current_save_keys_total")
    yield "rdb_changes_since_last_save", max(0, status.last_log_index - status.snapshot_index)
    yield "rdb_bgsave_in_progress", int(state.saves.running)
    yield "rdb_last_save_time", state.saves.last_unix
    yield "rdb_last_bgsave_status", "err" if state.saves.last_failed else "ok"
    yield "rdb_last_bgsave_time_sec", state.saves.last_seconds
    saving_for = round(state.clock.monotonic() - state.saves.running_since) if state.saves.running else -1
    yield "rdb_current_bgsave_time_sec", saving_for
    yield "rdb_saves", state.saves.count
    yield from _unused("rdb_last_cow_size rdb_last_load_keys_expired rdb_last_load_keys_loaded")
    # The Raft log is an append-only file, which is synced before a client gets the reply.
    yield "aof_enabled", 1
    yield "aof_rewrite_in_progress", int(state.saves.running)
    yield "aof_rewrite_scheduled", 0
    yield "aof_last_rewrite_time_sec", state.saves.last_seconds
    yield "aof_current_rewrite_time_sec", saving_for
    yield "aof_last_bgrewrite_status", "err" if state.saves.last_failed else "ok"
    yield "aof_rewrites", state.saves.count
    yield "aof_rewrites_consecutive_failures", state.saves.failures
    yield "aof_last_write_status", "err" if status.problem.code in (Code.DISK_FULL, Code.DISK_BROKEN) else "ok"
    yield from _unused(
        "aof_last_cow_size module_fork_in_progress module_fork_last_cow_size slot_migration_fork_in_progress"
    )
    yield from _unused("aof_pending_rewrite aof_buffer_length aof_pending_bio_fsync aof_delayed_fsync")


def _stats(call: Call) -> Lines:
    state = call.state
    stats = state.stats
    databases = call.databases
    used = [command for command in state.commands.values() if command.ns]
    yield "total_connections_received", stats.connections_received
    yield "total_commands_processed", sum(command.calls for command in used)
    yield "instantaneous_ops_per_sec", state.rates.operations
    yield "total_net_input_bytes", stats.bytes_in
    yield "total_net_output_bytes", stats.bytes_out
    yield from _unused("total_net_repl_input_bytes total_net_repl_output_bytes")
    yield from _unused("total_net_cluster_slot_import_bytes total_net_cluster_slot_export_bytes")
    yield "instantaneous_input_kbps", f"{state.rates.input / 1024:.2f}"
    yield "instantaneous_output_kbps", f"{state.rates.output / 1024:.2f}"
    yield from _unused("instantaneous_input_repl_kbps instantaneous_output_repl_kbps", "0.00")
    yield "rejected_connections", stats.connections_rejected
    yield from _unused("sync_full sync_partial_ok sync_partial_err")
    yield "expired_keys", databases.expired
    yield "expired_fields", databases.expired_fields
    yield from _unused("expired_stale_perc expired_keys_with_volatile_items_stale_perc", "0.00")
    yield from _unused("expired_time_cap_reached_count")
    yield "expire_cycle_cpu_milliseconds", stats.expiry_ns // 1_000_000
    yield "evicted_keys", databases.eviction.evicted
    yield "evicted_clients", stats.evicted_clients
    yield "evicted_scripts", scripts_of(state).store.evicted
    yield "total_eviction_exceeded_time", state.memory.exceeded_ms
    yield "current_eviction_exceeded_time", state.memory.exceeding_ms
    yield "keyspace_hits", databases.hits
    yield "keyspace_misses", databases.misses
    yield "pubsub_channels", len(state.pubsub.listeners[Kind.CHANNEL])
    yield "pubsub_patterns", len(state.pubsub.listeners[Kind.PATTERN])
    yield "pubsubshard_channels", len(state.pubsub.listeners[Kind.SHARD])
    yield from _unused(
        "latest_fork_usec total_forks migrate_cached_sockets slave_expires_tracked_keys active_defrag_hits"
        " active_defrag_misses active_defrag_key_hits active_defrag_key_misses total_active_defrag_time"
        " current_active_defrag_time"
    )
    tracking = state.tracking
    yield "tracking_total_keys", len(tracking.keys)
    yield "tracking_total_items", tracking.keys.items
    yield "tracking_total_prefixes", len(tracking.prefixes)
    yield from _unused("unexpected_error_replies")
    yield "total_error_replies", sum(stats.errors.values())
    yield from _unused(
        "dump_payload_sanitizations total_reads_processed total_writes_processed io_threaded_reads_processed"
        " io_threaded_writes_processed io_threaded_freed_objects io_threaded_accept_processed"
        " io_threaded_poll_processed io_threaded_total_prefetch_batches io_threaded_total_prefetch_entries"
    )
    yield "client_query_buffer_limit_disconnections", stats.input_limit_disconnections
    yield "client_output_buffer_limit_disconnections", stats.output_limit_disconnections
    yield from _unused("reply_buffer_shrinks reply_buffer_expands eventloop_cycles eventloop_duration_sum")
    yield "eventloop_duration_cmd_sum", sum(command.microseconds for command in used)
    yield from _unused("instantaneous_eventloop_cycles_per_sec instantaneous_eventloop_duration_usec")
    for reason, name in (("auth", "auth"), ("command", "cmd"), ("key", "key"), ("channel", "channel")):
        yield f"acl_access_denied_{name}", state.audit.refused[reason.encode()]
    yield "acl_access_denied_db", state.audit.refused[b"database"]
    yield from _unused("acl_access_denied_tls_cert")


def _replication(call: Call) -> Lines:
    state = call.state
    status = state.control.raft_status()
    if state.store.serving:
        members = replicas(state)
        yield "role", "master"
        yield "connected_slaves", len(members)
        for number, member in enumerate(members):
            host, port = redis_address(state, member)
            contact = member.last_contact_seconds
            lag = -1 if contact is None else int(contact)
            offset = member.match_index or 0
            yield f"slave{number}", f"ip={host},port={port},state=online,offset={offset},lag={lag}"
    else:
        leader = state.leader()
        known = leader is not None and leader.id != state.facts.id
        host, port = redis_address(state, leader) if leader is not None and known else ("", 0)
        contact = status.last_contact_seconds
        yield "role", "slave"
        yield "master_host", host
        yield "master_port", port
        yield "master_link_status", "up" if known else "down"
        yield "master_last_io_seconds_ago", -1 if contact is None else int(contact)
        yield "master_sync_in_progress", 0
        yield "slave_read_repl_offset", status.last_log_index
        yield "slave_repl_offset", status.applied_index
        yield "slave_priority", 100
        yield "slave_read_only", 0  # a follower accepts writes and forwards them to the leader
        yield "replica_announced", 1
        yield "connected_slaves", 0
    yield from _unused("replicas_waiting_psync")
    yield "master_failover_state", "no-failover"
    yield "master_replid", run_id(status.cluster_id)
    yield "master_replid2", "0" * 40
    yield "master_repl_offset", status.last_log_index
    yield "second_repl_offset", -1
    yield "repl_backlog_active", 1
    yield "repl_backlog_size", state.facts.log_retain
    yield "repl_backlog_first_byte_offset", status.first_log_index
    yield "repl_backlog_histlen", max(0, status.last_log_index - status.first_log_index + 1)


def _cpu(_: Call) -> Lines:
    own = resource.getrusage(resource.RUSAGE_SELF)
    children = resource.getrusage(resource.RUSAGE_CHILDREN)
    yield "used_cpu_sys", f"{own.ru_stime:.6f}"
    yield "used_cpu_user", f"{own.ru_utime:.6f}"
    yield "used_cpu_sys_children", f"{children.ru_stime:.6f}"
    yield "used_cpu_user_children", f"{children.ru_utime:.6f}"
    # Only Linux reports the usage of the current thread.
    thread = resource.getrusage(resource.RUSAGE_THREAD) if hasattr(resource, "RUSAGE_THREAD") else own
    yield "used_cpu_sys_main_thread", f"{thread.ru_stime:.6f}"
    yield "used_cpu_user_main_thread", f"{thread.ru_utime:.6f}"
    yield "used_active_time_main_thread", f"{thread.ru_stime + thread.ru_utime:.6f}"


def _modules(call: Call) -> Lines:
    for name, version in modules.usable(call.state.routes.has_modules).items():
        yield "module", f"name={name},ver={version},api=1,filters=0,usedby=[],using=[],options=[]"


def _search(call: Call) -> Lines:
    """Yield the fields of the Search section. The first four names are those of Redis 8."""
    view = call.view
    if (known := _figure(call, "search", lambda: (search_stats(view), view.peek(read_dictionaries)))) is None:
        return
    figures, dictionaries = known
    if not (call.state.routes.has_modules or figures.indexes or dictionaries):
        return
    yield "search_number_of_indexes", figures.indexes
    yield "search_total_num_docs_in_indexes", figures.documents
    yield "search_used_memory_indexes", figures.size_bytes
    yield "search_errors_indexing_failures", figures.failures
    yield "search_filling_indexes", figures.filling
    yield "search_segments", figures.segments
    yield "search_unsealed_rows", figures.unsealed_rows
    yield "search_writes_wait", int(call.state.sealing_is_behind)
    yield "search_cache_bytes", call.state.search_cache.size_bytes
    yield "search_dictionaries", len(dictionaries)


def _used(call: Call) -> list[CommandStats]:
    return [stats for stats in call.state.commands.values() if stats.ns or stats.rejected]


def _commandstats(call: Call) -> Lines:
    for stats in _used(call):
        calls = stats.calls
        usec_per_call = stats.microseconds / calls if calls else 0.0
        yield (
            f"cmdstat_{stats.name}",
            f"calls={calls},usec={stats.microseconds},usec_per_call={usec_per_call:.2f},"
            f"rejected_calls={stats.rejected},failed_calls={stats.failed}",
        )


def _errorstats(call: Call) -> Lines:
    for prefix, count in call.state.stats.errors.items():
        yield f"errorstat_{prefix.decode('latin-1')}", f"count={count}"


def _latencystats(call: Call) -> Lines:
    percentiles = call.state.logs.percentiles
    for stats in _used(call) if call.state.logs.latency_tracking else ():
        if stats.calls:
            shown = ",".join(f"p{percent:g}={stats.quantile(percent / 100) * 1e6:.3f}" for percent in percentiles)
            yield f"latency_percentiles_usec_{stats.name}", shown


def _cluster(call: Call) -> Lines:
    yield "cluster_enabled", int(call.state.settings.cluster_enabled)


def databases_with_sizes(call: Call) -> list[Database]:
    """The databases with their current number of keys."""
    if call.state.store.serving:
        return call.databases.numbered
    # A follower keeps no counts in memory. Without recent ones it must wait, or its databases would seem empty.
    read = partial(_replicated_databases, call.view, len(call.databases.numbered))
    return _figure(call, "databases", read) or read()


def _replicated_databases(view: View, count: int) -> list[Database]:
    databases = Databases(view, count, random.Random(0))
    databases.follow()
    return databases.numbered


def _sizes(database: Database) -> tuple[int, int]:
    view = database.view
    try:
        return database.sizes() if view.in_job else view.repeatably(database.sizes)
    except Cold:  # the counts are on the disk, so there is no batch for which the reply would have to wait
        return database.size, database.expiring


def _keyspace(call: Call) -> Lines:
    for database in databases_with_sizes(call):
        size, expiring = _sizes(database)
        if size:
            counts = f"keys={size},expires={expiring},avg_ttl={_average_ttl(call, database) if expiring else 0}"
            yield f"db{database.number}", f"{counts},keys_with_volatile_items={database.with_field_deadlines}"


def _average_ttl(call: Call, database: Database) -> int:
    # While the state is not cached, each call takes the same sample, whose pages then stay in the cache.
    position = 0 if call.view.cold.is_active else database.databases.rng.getrandbits(64)
    estimate = partial(key_scans.average_ttl, database, position)
    return _figure(call, f"average TTL {database.number}", estimate) or 0


def _elastickv(call: Call) -> Lines:
    # Clients merge all sections into one map, so these names must differ from those of Redis.
    state = call.state
    status = state.control.raft_status()
    stats = state.stats
    yield "elastickv_version", state.facts.version
    yield "node_id", state.facts.id
    yield "raft_address", state.facts.raft_address
    yield "cluster_id", status.cluster_id
    yield "raft_role", status.role
    yield "raft_serving", int(state.store.serving)
    yield "raft_term", status.term
    yield "raft_leader_id", status.leader_id
    yield "raft_leader_address", status.leader_address
    yield "raft_members", len(status.members)
    yield "raft_voters", sum(member.voter for member in status.members)
    yield "raft_commit_index", status.commit_index
    yield "raft_applied_index", status.applied_index
    yield "raft_flushed_index", status.flushed_index
    yield "raft_first_log_index", status.first_log_index
    yield "raft_last_log_index", status.last_log_index
    yield "raft_snapshot_index", status.snapshot_index
    yield "raft_problem", status.problem
    yield "forwarded_commands", stats.forwarded
    yield "forward_retries", stats.forward_retries
    yield "outcomes_unknown", stats.outcome_unknown


_SECTIONS: Final[dict[str, Callable[[Call], Lines]]] = {
    "Server": _server,
    "Clients": _clients,
    "Memory": _memory,
    "Persistence": _persistence,
    "Stats": _stats,
    "Replication": _replication,
    "CPU": _cpu,
    "Modules": _modules,
    "Search": _search,
    "Commandstats": _commandstats,
    "Errorstats": _errorstats,
    "Latencystats": _latencystats,
    "Cluster": _cluster,
    "Keyspace": _keyspace,
    "Elastickv": _elastickv,
}
_NOT_DEFAULT: Final = {"Search", "Commandstats", "Latencystats"}


@manual("""
    INFO [section...]
    Returns information and statistics about the server.
    since: 1.0.0, complexity: O(1)
    history: 7.0.0 Added support for taking multiple section arguments.
    example: INFO
    example: INFO everything
    example: INFO replication
    many: INFO [s{j}]
""")
@COMMANDS.command(
    "info", arity=-1, flags=Flag.LOADING | Flag.STALE | Flag.LOCAL, group="server", categories=("dangerous",)
)
def info(call: Call) -> Reply:
    requested = {word.decode("latin-1").lower() for word in call.argv[1:]} or {"default"}
    if "modules" in requested:
        requested.add("search")
    parts = []
    for title, lines in _SECTIONS.items():
        default = title not in _NOT_DEFAULT
        if requested & {title.lower(), "all", "everything"} or ("default" in requested and default):
            body = "".join([f"{name}:{value}\r\n" for name, value in lines(call)])
            if body or title != "Search":
                parts.append(f"# {title}\r\n{body}")
    return Verbatim(b"txt", "\r\n".join(parts).encode("utf-8", "replace"))
