"""Commands that are refused while maxmemory is exceeded, and those that CLIENT PAUSE WRITE delays."""

import pytest

from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.resp import OK, OOM, QUEUED
from tests.kit.clusters.redis_cluster import RedisCluster
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.eventually import eventually

WRITES = b"return redis.call('set', 'k', 'v')"
READS = b"return redis.call('get', 'k')"


@pytest.fixture
def client(node: RedisNode) -> DirectClient:
    client = DirectClient(node)
    assert client.ask("SET", "k", "v") == OK
    return client


@pytest.fixture
def full(client: DirectClient) -> DirectClient:
    assert client.ask("CONFIG", "SET", "maxmemory", "1") == OK
    return client


def test_commands_that_add_data_are_refused_and_others_not(full: DirectClient) -> None:
    assert full.ask("SET", "a", "1") == OOM
    assert full.ask("set", "a", "1") == OOM
    assert full.ask("SeT", "a", "1") == OOM
    assert full.ask("LPUSH", "l", "1") == OOM
    assert full.ask("SET", "a") == b"-ERR wrong number of arguments for 'set' command\r\n"
    assert full.ask("GET", "k") == b"$1\r\nv\r\n"
    assert full.ask("DEL", "k") == b":1\r\n"
    assert b"errorstat_OOM:count=4\r\n" in full.ask("INFO", "errorstats")


@pytest.mark.parametrize("limit", ["0", "100mb"])
def test_a_higher_limit_ends_it(full: DirectClient, limit: str) -> None:
    assert full.ask("CONFIG", "SET", "maxmemory", limit) == OK
    assert full.ask("SET", "a", "1") == OK


async def test_refusals_begin_and_end_without_a_command(client: DirectClient, node: RedisNode) -> None:
    client.ask("CONFIG", "SET", "maxmemory", "5000")
    assert client.ask("SET", "a", b"x" * 6000) == OK
    await eventually(lambda: node.server.state.memory.exceeded)
    assert client.ask("SET", "b", "1") == OOM
    assert client.ask("DEL", "a") == b":1\r\n"
    await eventually(lambda: not node.server.state.memory.exceeded)
    assert client.ask("SET", "b", "1") == OK


def test_memory_in_info(client: DirectClient, node: RedisNode) -> None:
    client.ask("CONFIG", "SET", "maxmemory", "100kb")
    info = dict(line.split(b":", 1) for line in client.ask("INFO", "memory").split(b"\r\n") if line.count(b":") == 1)
    assert int(info[b"used_memory"]) == node.store.used_bytes() > 0
    assert int(info[b"used_memory_rss"]) > 1 << 20
    assert info[b"maxmemory"] == b"102400"
    assert info[b"maxmemory_human"] == b"100.00K"
    assert client.ask("CONFIG", "GET", "maxmemory") == b"*2\r\n$9\r\nmaxmemory\r\n$6\r\n102400\r\n"


def test_commands_are_not_queued_but_discard_works(full: DirectClient) -> None:
    assert full.ask("MULTI") == OK
    assert full.ask("GET", "k") == OOM
    assert full.ask("EXEC") == b"-EXECABORT Transaction discarded because of previous errors.\r\n"
    full.ask("MULTI")
    assert full.ask("DISCARD") == OK


def test_transactions_queued_before_may_read_but_not_add(client: DirectClient, node: RedisNode) -> None:
    other = DirectClient(node)
    client.ask("MULTI")
    assert client.ask("GET", "k") == QUEUED
    other.ask("CONFIG", "SET", "maxmemory", "1")
    assert client.ask("EXEC") == b"*1\r\n$1\r\nv\r\n"
    other.ask("CONFIG", "SET", "maxmemory", "0")
    client.ask("MULTI")
    assert client.ask("SET", "a", "1") == QUEUED
    other.ask("CONFIG", "SET", "maxmemory", "1")
    assert client.ask("EXEC") == b"-EXECABORT Transaction discarded because of: " + OOM[1:]
    assert client.ask("EXEC") == b"-ERR EXEC without MULTI\r\n"


def test_transactions_of_other_nodes(full: DirectClient) -> None:
    full.call.session.forwarded_from = "n2"
    assert full.ask("ELASTICKV.EXEC", "2", "GET", "k") == b"*1\r\n$1\r\nv\r\n"
    assert full.ask("ELASTICKV.EXEC", "1", "NEWER").startswith(b"*1\r\n-ERR unknown command")
    assert full.ask("ELASTICKV.EXEC", "3", "GET", "k").startswith(
        b"-EXECABORT Transaction discarded because of previous"
    )
    aborted = full.ask("ELASTICKV.EXEC", "2", "GET", "k", "3", "SET", "a", "1")
    assert aborted == b"-EXECABORT Transaction discarded because of: " + OOM[1:]


def test_scripts(full: DirectClient) -> None:
    assert full.ask("EVAL", WRITES, "0").startswith(OOM[:-2] + b" script: ")
    assert full.ask("EVAL", READS, "0") == b"$1\r\nv\r\n"
    assert full.ask("EVAL", b"#!lua\n" + READS, "0") == OOM
    assert full.ask("EVAL", b"#!lua flags=no-writes\n" + READS, "0") == b"$1\r\nv\r\n"
    assert full.ask("EVAL", b"#!lua flags=allow-oom\n" + WRITES, "0") == OK
    assert full.ask("EVAL_RO", READS, "0") == b"$1\r\nv\r\n"
    # One that has begun to change something is not stopped half-way.
    assert full.ask("EVAL", b"redis.call('del', 'x') " + WRITES, "0") == OK
    caught = full.ask("EVAL", b"return redis.pcall('set', 'k', 'v')", "0")
    assert caught == OOM


def test_scripts_by_digest(client: DirectClient) -> None:
    writes, reads = (
        client.ask("SCRIPT", "LOAD", source)[5:45]
        for source in (b"#!lua\n" + WRITES, b"#!lua flags=no-writes\n" + READS)
    )
    client.ask("CONFIG", "SET", "maxmemory", "1")
    assert client.ask("EVALSHA", writes, "0") == OOM
    assert client.ask("EVALSHA", reads, "0") == b"$1\r\nv\r\n"
    assert client.ask("EVALSHA", b"0" * 40, "0").startswith(b"-NOSCRIPT")


LIBRARY = b"""#!lua name=lib
redis.register_function('put', function() return redis.call('set', 'k', 'v') end)
redis.register_function{function_name='look', callback=function() return redis.call('get', 'k') end,
    flags={'no-writes'}}
redis.register_function{function_name='force', callback=function() return redis.call('set', 'k', 'v') end,
    flags={'allow-oom'}}
"""


def test_functions(client: DirectClient) -> None:
    client.ask("FUNCTION", "LOAD", LIBRARY)
    client.ask("CONFIG", "SET", "maxmemory", "1")
    assert client.ask("FCALL", "put", "0") == OOM
    assert client.ask("FCALL", "look", "0") == b"$1\r\nv\r\n"
    assert client.ask("FCALL_RO", "look", "0") == b"$1\r\nv\r\n"
    assert client.ask("FCALL", "force", "0") == OK
    assert client.ask("FUNCTION", "LOAD", "REPLACE", LIBRARY) == OOM


async def test_commands_that_client_pause_write_delays(client: DirectClient, node: RedisNode) -> None:
    client.ask("FUNCTION", "LOAD", LIBRARY)
    reads = client.ask("SCRIPT", "LOAD", b"#!lua flags=no-writes\n" + READS)[5:45]
    client.ask("PFADD", "hll", "x")
    client.ask("CLIENT", "PAUSE", "100000", "WRITE")
    held: tuple[tuple[str | bytes, ...], ...] = (
        ("SET", "a", "1"),
        ("PFCOUNT", "hll"),
        ("PUBLISH", "c", "m"),
        ("EVAL", "return 1", "0"),
        ("EVAL", "#!lua\nreturn 1", "0"),
        ("FCALL", "put", "0"),
    )
    clients = []
    for words in held:
        clients.append(DirectClient(node))
        assert clients[-1].ask(*words) == b"", words
    passing: tuple[tuple[str | bytes, ...], ...] = (
        ("GET", "k"),
        ("SET", "k"),
        ("EVAL", b"#!lua flags=no-writes\n" + READS, "0"),
        ("EVAL_RO", READS, "0"),
        ("EVALSHA", reads, "0"),
        ("FCALL", "look", "0"),
        ("INFO",),
        ("ELASTICKV.EXEC", "2", "GET", "k"),
    )
    for words in passing:
        assert DirectClient(node).ask(*words), words
    client.ask("CLIENT", "UNPAUSE")
    answered = [await one.later() for one in clients]
    assert answered == [OK, b":1\r\n", b":0\r\n", b":1\r\n", b":1\r\n", OK]


async def test_transactions_during_client_pause_write(client: DirectClient, node: RedisNode) -> None:
    reading, writing = DirectClient(node), DirectClient(node)
    for one in (reading, writing):
        one.ask("MULTI")
        assert one.ask("GET", "k") == QUEUED
    assert writing.ask("EVAL", "return 1", "0") == QUEUED
    client.ask("CLIENT", "PAUSE", "100000", "WRITE")
    assert reading.ask("EXEC") == b"*1\r\n$1\r\nv\r\n"
    assert writing.ask("EXEC") == b""
    assert writing.connection.is_paused
    client.ask("CLIENT", "UNPAUSE")
    assert await writing.later() == b"*2\r\n$1\r\nv\r\n:1\r\n"


async def test_nothing_expires_during_client_pause(client: DirectClient, node: RedisNode) -> None:
    client.ask("SET", "a", "1", "PX", "10")
    client.ask("CLIENT", "PAUSE", "100000", "WRITE")
    node.store.clock.advance(1.0)
    assert client.ask("GET", "a") == b"$-1\r\n"
    assert await node.server.housekeeping.expire(10) == 0
    client.ask("CLIENT", "UNPAUSE")
    assert await node.server.housekeeping.expire(10) == 1


@pytest.mark.parametrize(
    ("script", "prefix", "command", "figures", "failed"),
    [
        (b"return redis.call('set', 'x', 'y')", "OOM", "set", (0, 1, 0), 1),
        (b"return redis.pcall('set', 'x', 'y')", "OOM", "set", (0, 1, 0), 1),
        (b"return redis.pcall('set', 'x', 'y').err", "OOM", "set", (0, 1, 0), 0),
        (b"return redis.call('select', 99)", "ERR", "select", (1, 0, 1), 1),
        (b"redis.pcall('select', 99) return 1", "ERR", "select", (1, 0, 1), 0),
        (b"return redis.call('lpop', 'k')", "WRONGTYPE", "lpop", (1, 0, 1), 1),
        (b"return redis.call('get')", "ERR", "get", (0, 1, 0), 1),
        (b"return redis.error_reply('MINE x')", "MINE", "", (), 1),
    ],
)
def test_an_error_in_a_script_counts_once(
    full: DirectClient, node: RedisNode, script: bytes, prefix: str, command: str, figures: tuple[int, ...], failed: int
) -> None:
    full.ask("CONFIG", "RESETSTAT")
    full.ask("EVAL", script, "0")
    state = node.server.state
    assert state.stats.errors == {prefix.encode(): 1}
    evaluated = state.commands["eval"]
    assert (evaluated.calls, evaluated.rejected, evaluated.failed) == (1, 0, failed)
    if command:
        called = state.commands[command]
        assert (called.calls, called.rejected, called.failed) == figures


async def test_the_limit_applies_to_the_cluster() -> None:
    cluster = RedisCluster()
    await cluster.start()
    try:
        async with cluster.client("n2") as client, cluster.client("n1") as at_leader:
            await at_leader.ask("SET k v", "+OK")
            await client.ask("CONFIG SET maxmemory 1", "+OK")
            for one in (client, at_leader):
                await one.ask("CONFIG GET maxmemory", "*2 $9 maxmemory $1 1")
                one.send("SET a 1")
                assert await one.reader.readline() == OOM
            await client.ask("CONFIG SET maxmemory 0", "+OK")
            await client.ask("SET a 1", "+OK")
            client.send("MULTI", "SET a 2")
            await client.expect("+OK +QUEUED")
            await at_leader.ask("CONFIG SET maxmemory 1", "+OK")
            client.send("EXEC")
            assert await client.reader.readline() == b"-EXECABORT Transaction discarded because of: " + OOM[1:]
    finally:
        await cluster.stop()


def test_the_write_buffer_leaves_room_below_the_limit(client: DirectClient, node: RedisNode) -> None:
    view = node.store.view
    unlimited = view.most_buffered
    client.ask("CONFIG", "SET", "maxmemory", "100mb")
    assert 40 << 20 < view.most_buffered <= 50 << 20
    client.ask("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
    assert view.most_buffered == unlimited
