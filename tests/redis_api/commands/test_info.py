"""INFO has the fields that dashboards use, with correct values."""

from elastickv.kv.ports import Leader
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.socket_client import BlockingClient
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.eventually import eventually
from tests.kit.references.redis_server import RedisReference

EXPORTED = """
    uptime_in_seconds process_id io_threads_active
    connected_clients blocked_clients maxclients tracking_clients clients_in_timeout_table total_blocking_keys
    total_blocking_keys_on_nokey client_recent_max_output_buffer client_recent_max_input_buffer
    allocator_active allocator_allocated allocator_resident allocator_frag_ratio allocator_frag_bytes
    allocator_rss_ratio allocator_rss_bytes
    used_memory used_memory_rss used_memory_peak used_memory_lua used_memory_vm_eval used_memory_scripts_eval
    used_memory_overhead used_memory_startup used_memory_dataset number_of_cached_scripts number_of_functions
    number_of_libraries used_memory_vm_functions used_memory_scripts used_memory_functions used_memory_vm_total
    maxmemory mem_fragmentation_ratio mem_fragmentation_bytes mem_clients_slaves mem_clients_normal mem_cluster_links
    mem_aof_buffer mem_replication_backlog expired_stale_perc mem_not_counted_for_evict mem_total_replication_buffers
    lazyfree_pending_objects lazyfreed_objects active_defrag_running migrate_cached_sockets
    active_defrag_hits active_defrag_misses active_defrag_key_hits active_defrag_key_misses
    loading async_loading rdb_changes_since_last_save rdb_bgsave_in_progress rdb_last_save_time rdb_last_bgsave_status
    rdb_last_bgsave_time_sec rdb_current_bgsave_time_sec rdb_saves rdb_last_cow_size rdb_last_load_keys_expired
    rdb_last_load_keys_loaded aof_enabled aof_rewrite_in_progress aof_rewrite_scheduled aof_last_rewrite_time_sec
    aof_current_rewrite_time_sec aof_last_cow_size aof_pending_rewrite aof_buffer_length
    aof_pending_bio_fsync aof_delayed_fsync aof_last_bgrewrite_status aof_last_write_status module_fork_in_progress
    module_fork_last_cow_size
    current_eviction_exceeded_time pubsub_channels pubsub_patterns pubsubshard_channels latest_fork_usec
    tracking_total_keys tracking_total_items tracking_total_prefixes instantaneous_eventloop_cycles_per_sec
    instantaneous_eventloop_duration_usec
    connected_slaves repl_backlog_size repl_backlog_active repl_backlog_first_byte_offset repl_backlog_histlen
    master_repl_offset second_repl_offset slave_expires_tracked_keys sync_full sync_partial_ok sync_partial_err
    total_connections_received total_commands_processed rejected_connections total_net_input_bytes
    total_net_output_bytes total_net_repl_input_bytes total_net_repl_output_bytes expired_keys
    expired_time_cap_reached_count expire_cycle_cpu_milliseconds evicted_keys evicted_clients
    total_eviction_exceeded_time keyspace_hits keyspace_misses eventloop_cycles eventloop_duration_sum
    eventloop_duration_cmd_sum used_cpu_sys used_cpu_user used_cpu_sys_children used_cpu_user_children
    used_cpu_sys_main_thread used_cpu_user_main_thread unexpected_error_replies total_error_replies
    dump_payload_sanitizations total_reads_processed total_writes_processed io_threaded_reads_processed
    io_threaded_writes_processed client_query_buffer_limit_disconnections client_output_buffer_limit_disconnections
    reply_buffer_shrinks reply_buffer_expands acl_access_denied_auth acl_access_denied_cmd acl_access_denied_key
    acl_access_denied_channel
"""
"""The fields from which redis_exporter makes metrics (exporter/exporter.go), without the fields of other
servers, of modules and of other releases than 7.2."""


def pairs(text: str) -> list[tuple[str, str]]:
    return [(name, value) for name, colon, value in (line.partition(":") for line in text.split("\r\n")) if colon]


def shown(client: DirectClient) -> dict[str, str]:
    return dict(pairs(client.ask("INFO", "everything").decode()))


def test_every_field_of_redis_is_there(client: DirectClient, redis_reference: RedisReference) -> None:
    theirs = [name for name, _ in pairs(BlockingClient(redis_reference.port).exchange(b"INFO\r\n").decode())]
    ours = shown(client)
    expected = {name for name in theirs if not name.startswith(("db", "errorstat_", "module"))}
    assert len(expected) > 150
    assert expected - set(ours) == set()


def test_fields_of_dashboards(client: DirectClient) -> None:
    assert set(EXPORTED.split()) - set(shown(client)) == set()


def test_no_field_comes_twice(client: DirectClient) -> None:
    names = [name for name, _ in pairs(client.ask("INFO", "everything").decode())]
    assert sorted(names) == sorted(set(names))


def test_blocked_clients(client: DirectClient, node: RedisNode) -> None:
    client.ask("XGROUP", "CREATE", "stream", "group", "$", "MKSTREAM")
    for words in (
        ("BLPOP", "a", "b", "0"),
        ("BRPOP", "b", "100"),
        ("XREADGROUP", "GROUP", "group", "me", "BLOCK", "0", "STREAMS", "stream", ">"),
    ):
        DirectClient(node).ask(*words)
    info = shown(client)
    assert info["total_blocking_keys"] == "3"
    assert info["total_blocking_keys_on_nokey"] == "1"
    assert info["clients_in_timeout_table"] == "1"
    assert info["blocked_clients"] == "3"


def test_average_time_to_live(client: DirectClient) -> None:
    client.ask("SET", "a", "1")
    assert shown(client)["db0"] == "keys=1,expires=0,avg_ttl=0,keys_with_volatile_items=0"
    client.ask("SET", "b", "1", "EX", "100")
    client.ask("SET", "c", "1", "EX", "200")
    assert shown(client)["db0"] == "keys=3,expires=2,avg_ttl=150000,keys_with_volatile_items=0"
    client.ask("HSETEX", "h", "EX", "100", "FIELDS", "1", "f", "v")
    assert shown(client)["db0"].endswith(",keys_with_volatile_items=1")


async def test_a_follower_has_the_same_fields(client: DirectClient, node: RedisNode) -> None:
    at_leader = set(shown(client))
    node.store.change(serving=False, leader=Leader("n2", "127.0.0.1:50052"))
    node.server.on_not_serving()
    at_follower = set(dict(pairs((client.ask("INFO", "everything") + await client.later()).decode())))
    assert at_leader - at_follower == set()
    assert at_follower - at_leader >= {"master_host", "master_port", "master_link_status", "slave_repl_offset"}


async def test_traffic(client: DirectClient) -> None:
    client.ask("SET", "a", "x" * 100_000)
    await eventually(lambda: float(shown(client)["instantaneous_input_kbps"]) > 90)
    client.ask("GET", "a")
    await eventually(lambda: float(shown(client)["instantaneous_output_kbps"]) > 90)


def test_refusals(client: DirectClient, node: RedisNode) -> None:
    client.ask("ACL", "SETUSER", "bob", "on", "nopass", "+get", "~mine:*")
    other = DirectClient(node)
    other.ask("AUTH", "bob", "x")
    other.ask("SET", "mine:a", "1")
    other.ask("GET", "a")
    other.ask("AUTH", "nobody", "x")
    info = shown(client)
    assert [info[f"acl_access_denied_{reason}"] for reason in ("auth", "cmd", "key", "channel")] == ["1", "1", "1", "0"]


def test_subscribers_watchers_and_pauses(client: DirectClient, node: RedisNode) -> None:
    DirectClient(node).ask("SUBSCRIBE", "news")
    DirectClient(node).ask("WATCH", "a", "b")
    DirectClient(node).ask("WATCH", "a")
    names = ("pubsub_clients", "watching_clients", "total_watched_keys", "paused_reason", "paused_actions")
    assert [shown(client)[name] for name in (*names, "paused_timeout_milliseconds")] == [*"122", "none", "none", "0"]
    client.ask("CLIENT", "PAUSE", 60_000, "WRITE")
    assert [shown(client)[name] for name in names[3:]] == ["client_pause", "write"]
    assert 0 < int(shown(client)["paused_timeout_milliseconds"]) <= 60_000
