"""Commands whose records are not in the page cache: the same replies, and only their own clients wait."""

import asyncio
import re
from contextlib import AsyncExitStack, closing

import pytest

from elastickv.redis_api.table.registry import Flag
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.examples import TURN_ON_MODULES, examples, on_own_keys
from tests.kit.clients.socket_client import connected
from tests.kit.clusters.redis_cluster import RedisCluster
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.event_loop import pass_time
from tests.kit.eventually import eventually
from tests.kit.fakes.slow_disk import SlowDisk

KEYS = [f"k{number}" for number in range(40)]
FIELDS = [f"f{number}" for number in range(40)]


@pytest.fixture
async def node():
    async with RedisNode() as node:
        THRESHOLDS.inline_bytes = 100
        yield node


@pytest.fixture
async def clients(node):
    async with AsyncExitStack() as stack:
        yield [await stack.enter_async_context(connected(node.port)) for _ in range(3)]


@pytest.fixture
async def disk(node, clients):
    """Everything is cold but the key "hot"."""
    client = clients[0]
    await client.call("MSET", "hot", "h", *(word for key in KEYS for word in (key, key)))
    await client.call("HSET", "hash", *(word for field in FIELDS for word in (field, field)))
    await client.call("RPUSH", "list", *(field * 20 for field in FIELDS))
    with closing(SlowDisk(node.store)) as disk:
        disk.evict(keeps=lambda key: key.startswith(b"m") or key.endswith(b"hot"))
        yield disk
        assert disk.blocking == []


async def test_every_example_has_the_same_reply_with_cold_records(node, clients):
    THRESHOLDS.inline_bytes = THRESHOLDS.inline_sorted_set_bytes = 0
    THRESHOLDS.string_bytes = THRESHOLDS.document_part_bytes = 64
    client, compared, blocking = clients[0], 0, set()
    await client.call(*TURN_ON_MODULES)
    with closing(SlowDisk(node.store)) as disk:
        for example in examples("example", "large"):
            is_data = example.command.flags & (Flag.WRITE | Flag.READONLY | Flag.SCRIPT)
            is_comparable = is_data and example.command.group != "cluster" and "varies" not in example.notes
            if not is_comparable or not (commands := on_own_keys(example, "own:")):
                continue
            warm = [repr(await client.call(*command)) for command in commands]
            await client.call("FLUSHALL")
            cold = []
            for command in commands:
                node.databases.trees.clear()
                disk.evict()
                cold.append(repr(await client.call(*command)))
                blocking |= {command[0]} if disk.blocking else set()
                disk.blocking.clear()
            is_random = "rand" in example.command.name or example.command.name == "spop"
            assert is_random or cold[1:] == warm[1:], example.text
            compared += 1
            disk.cold.clear()
            await client.call("FLUSHALL")
            while node.store.run(lambda _: node.databases.purge(1000)):
                pass
        assert compared > 250
        assert len(disk.loaded) > 3 * compared
        assert blocking == set()


WAITING = {
    "a read": (["GET k1"], "$2 k1", 1),
    "a read of many keys": ([f"EXISTS {' '.join(KEYS)}"], ":40", 32),
    "a pipeline": ([f"STRLEN {key}" for key in KEYS[:10]], " ".join([":2"] * 10), 10),
    "a write": (["APPEND k1 x"], ":3", 1),
    "a write of many keys": ([f"DEL {' '.join(KEYS)}"], ":40", 32),
    "a script": (["EVAL return(#redis.call('GET',KEYS[2])) 2 k1 k2"], ":2", 2),
    "a transaction": (["MULTI", "STRLEN k1", "DEL k2", "EXEC"], "+OK +QUEUED +QUEUED *2 :2 :1", 2),
}


@pytest.mark.parametrize("case", WAITING)
async def test_known_keys_are_fetched_together_and_other_clients_go_on(clients, disk, case):
    commands, reply, reads = WAITING[case]
    cold, other, _ = clients
    with disk.held():
        cold.send(*commands)
        await disk.until_reading(reads)
        await other.ask("APPEND hot x", ":2")
        await other.ask("GET hot", "$2 hx")
    await cold.expect(reply)


@pytest.mark.parametrize(("name", "reply"), [("HDEL", 20), ("HMGET", [field.encode() for field in FIELDS[:20]])])
async def test_the_fields_of_a_large_hash_are_fetched_together(clients, disk, name, reply):
    cold, other, _ = clients
    await cold.ask("HLEN hash", ":40")
    with disk.held():
        cold.send(f"{name} hash {' '.join(FIELDS[:20])}")
        await disk.until_reading(20)
        await other.ask("APPEND hot x", ":2")
    await cold.expect(
        ":20" if name == "HDEL" else "*20 " + " ".join(f"${len(value)} {value.decode()}" for value in reply)
    )


@pytest.mark.parametrize("name", ["HMGET", "HDEL", "SREM", "ZMSCORE"])
async def test_no_members_are_fetched_from_a_large_list(clients, disk, name):
    assert str(await clients[0].call(name, "list", "f1", "f2")).startswith("WRONGTYPE")
    assert [key[-4:] for key in disk.loaded] == [b"list"]


async def test_a_pipeline_keeps_its_order(clients, disk):
    commands = [command for key in KEYS for command in (f"SET hot {key}", f"GETDEL {key}", "GET hot")]
    clients[0].send(*commands)
    await clients[0].expect(" ".join(f"+OK ${len(key)} {key} ${len(key)} {key}" for key in KEYS))


async def test_waiting_for_the_disk_does_not_end_a_watch(clients, disk):
    client, other, _ = clients
    client.send("WATCH k1", "GET k2", "MULTI", "DEL k3", "EXEC")
    await client.expect("+OK $2 k2 +OK +QUEUED *1 :1")
    await client.ask("WATCH hot", "+OK")
    with disk.held():
        client.send("MULTI", "DEL k4", "EXEC")
        await disk.until_reading()
        await other.ask("SET hot changed", "+OK")
    await client.expect("+OK +QUEUED *-1")


async def test_monitor_shows_a_command_once(clients, disk):
    client, monitor, _ = clients
    await monitor.ask("MONITOR", "+OK")
    client.send("GET k1", "EVAL return(1) 1 k2", "DEL k3", "ECHO end")
    shown = await monitor.reader.readuntil(b'"end"')
    assert [shown.count(name) for name in (b'"GET"', b'"EVAL"', b'"DEL"')] == [1, 1, 1]


async def test_reads_pass_a_script_that_waits_for_an_undeclared_key(node, clients, disk):
    script, reader, writer = clients
    await reader.ask("SET brief v PX 1000", "+OK")
    with disk.held():
        script.send("EVAL redis.call('SET','hot','new');redis.call('PERSIST','brief');return(redis.call('GET','k1')) 0")
        await disk.until_reading()
        writer.send("APPEND hot !")
        await reader.ask("GET hot", "$1 h")
        await reader.ask("PING", "+PONG")
        node.store.clock.advance(2)
        reader.send("GET brief")  # it seems to have expired
        assert await reader.silent()
        assert await writer.silent()
    await script.expect("$2 k1")
    await writer.expect(":4")
    await reader.expect("$1 v")


async def test_no_read_passes_a_script_while_all_clients_are_paused(node, clients, disk):
    script, reader = clients[0], DirectClient(node)
    with disk.held():
        script.send("EVAL redis.call('SET','hot','new');return(redis.call('GET','k1')) 0")
        await disk.until_reading()
        assert reader.send("GET hot") == b"$1\r\nh\r\n"
        node.server.state.pause.extend(600_000, True)
        assert reader.send("GET hot") == b""
    await script.expect("$2 k1")
    await clients[1].ask("CLIENT UNPAUSE", "+OK")
    assert await reader.later() == b"$3\r\nnew\r\n"


DRAWS = {
    "RANDOMKEY": lambda name: ["SET", name, 1],
    "SRANDMEMBER key": lambda name: ["SADD", "key", name],
    "HRANDFIELD key": lambda name: ["HSET", "key", name, 1],
    "ZRANDMEMBER key": lambda name: ["ZADD", "key", name[1:], name],
}


@pytest.mark.parametrize("command", DRAWS)
async def test_a_random_choice_does_not_prefer_cached_records(node, clients, command):
    client, names = clients[0], [b"#%03d" % number for number in range(600)]
    for name in names:
        await client.call(*DRAWS[command](name))
    records = sorted(item for item in node.store.engine.data.items() if item[0][:1] in b"RE")
    named = [(key, held) for key, value in records if (held := re.findall(rb"#\d{3}", key + b"|" + value))]
    if command.startswith("Z"):  # only the leaves of the tree are read
        named = [(key, held) for key, held in named if len(held) > 30]
    cold_records = dict(named[len(named) // 2 :])
    cold_names = {name for held in cold_records.values() for name in held}
    drawn = []
    with closing(SlowDisk(node.store)) as disk:
        for _ in range(150):
            node.databases.trees.clear()
            disk.evict(keeps=lambda key: key not in cold_records)
            drawn.append(await client.call(*command.split()))
    assert sum(name in cold_names for name in drawn) >= 52


async def test_a_read_that_waits_again_and_again_becomes_a_job(node, clients, disk):
    THRESHOLDS.disk_waits, THRESHOLDS.fetched_scan_records = 2, 1
    assert len(await clients[0].call("HKEYS", "hash")) == len(FIELDS)
    assert node.server.state.jobs.fixed_views == 1


@pytest.mark.parametrize("command", [f"MGET {' '.join(KEYS)}", f"DEL {' '.join(KEYS)}", "KEYS *"])
async def test_the_reads_of_a_client_that_has_left_are_dropped(node, clients, disk, command):
    THRESHOLDS.page_loaders, THRESHOLDS.disk_waits = 2, 1
    with disk.held():
        clients[0].send(command)
        await disk.until_reading(2)
        await clients[1].ask(f"CLIENT KILL ID {min(node.server.hub.clients)}", ":1")
        await eventually(lambda: not disk.fetcher.waiting)
    await eventually(lambda: not disk.fetcher.loaders.busy)
    assert len(disk.loaded) == 2
    await clients[1].ask("DBSIZE", ":43")


async def test_a_read_is_cancelled_after_the_end_of_its_input(node, clients, disk):
    with disk.held():
        clients[0].send("GET k1")
        clients[0].writer.write_eof()
        await disk.until_reading()
        await eventually(lambda: any(session.link.input.ended for session in node.server.hub.clients.values()))
        node.store.clock.advance(1)
        await pass_time(1.1)
        assert b"the read was cancelled" in await clients[0].reader.read()
        assert not disk.fetcher.waiting


async def test_a_read_that_has_only_begun_to_wait_is_answered_after_the_end_of_its_input(node, disk):
    client = DirectClient(node)
    with disk.held():
        client.send("GET k1")
        await disk.until_reading()
        assert client.connection.eof_received()
        await pass_time(1.1)  # the stopwatch, which measures the wait, stands still
    assert await client.later() == b"$2\r\nk1\r\n"
    await eventually(lambda: client.wire.closed)


async def test_a_connection_that_is_being_closed_drops_the_write_that_has_waited(node, clients, disk):
    client = DirectClient(node)
    node.store.hold = True
    with disk.held():
        client.send("APPEND hot x", "DEL k1")
        await disk.until_reading()
        client.connection.close_after_replies()
    await eventually(lambda: not disk.fetcher.waiting)
    assert (list(client.connection.backlog), client.wire.closed) == ([], False)
    node.store.hold = False
    for ticket in node.store.tickets:
        ticket.release()
    assert (await client.later(), client.wire.closed) == (b":2\r\n", True)
    await clients[0].ask("GET k1", "$2 k1")


async def test_a_small_read_passes_large_ones(clients, disk):
    THRESHOLDS.page_loaders = 1
    with disk.held():
        clients[0].send(f"EXISTS {' '.join(KEYS[:20])}")
        await disk.until_reading()
        clients[1].send(f"EXISTS {' '.join(KEYS[20:39])}")
        await eventually(lambda: disk.fetcher.waiting == 2)
        clients[2].send("EXISTS k39")
        await eventually(lambda: disk.fetcher.waiting == 3)
    await clients[1].expect(":19")
    order = [key[13:].decode() for key in disk.loaded]
    assert order.index("k39") <= 2
    assert [key for key in order if key != "k39"] == KEYS[:39]


async def test_forwarded_commands_wait_at_the_leader():
    cluster = RedisCluster()
    await cluster.start()
    try:
        async with connected(cluster.ports["n2"]) as cold, connected(cluster.ports["n2"]) as other:
            await cold.call("MSET", *(word for key in KEYS for word in (key, 1)))
            with closing(SlowDisk(cluster.store("n1"))) as disk:
                disk.evict()
                with disk.held():
                    cold.send("INCR new", *(f"INCR {key}" for key in KEYS[:10]), "INCR new")
                    await disk.until_reading(10)
                    await other.ask("INCR other", ":1")
                await cold.expect(":1" + " :2" * 11)
                assert disk.blocking == []
    finally:
        await cluster.stop()


async def test_a_forwarded_write_that_waits_ends_with_its_user():
    cluster = RedisCluster()
    await cluster.start()
    try:
        async with connected(cluster.ports["n2"]) as client, connected(cluster.ports["n1"]) as admin:
            await admin.ask("ACL SETUSER leaver on >secret +@all ~*", "+OK")
            await admin.ask("SET key 1", "+OK")
            await client.ask("AUTH leaver secret", "+OK")
            with closing(SlowDisk(cluster.store("n1"))) as disk:
                disk.evict()
                cluster.store("n1").followers = []  # n2 is behind, and does not disconnect the client yet
                with disk.held():
                    client.send("INCR key")
                    await disk.until_reading()
                    await admin.ask("ACL DELUSER leaver", ":1")
                await eventually(lambda: not disk.fetcher.waiting)
                await admin.ask("GET key", "$1 1")
    finally:
        await cluster.stop()


async def test_nothing_is_fetched_for_a_client_whose_stream_ends_while_it_begins_to_wait(cluster, monkeypatch):
    leader, store = cluster.nodes["n1"], cluster.store("n1")
    settle = store.settle

    def lose_stream():
        if any(session.blocked for session in leader.server.hub.clients.remote.values()):
            monkeypatch.setattr(store, "settle", settle)
            leader.relay.server.close_all()
        return settle()

    async with cluster.client("n2") as client:
        await client.ask("SET key 1", "+OK")
        await client.ask("WATCH other", "+OK")  # so the leader keeps the client
        with closing(SlowDisk(store)) as disk:
            disk.evict()
            monkeypatch.setattr(store, "settle", lose_stream)
            await client.ask("INCR key", ":2")
            assert (cluster.nodes["n2"].relay.client.repeated, disk.fetcher.waits.count) == (1, 1)
            await client.ask("GET key", "$1 2")


BACKGROUND = {
    "expiry": [["PEXPIRE", key, 10] for key in KEYS],
    "expiry of fields": [["HSETEX", f"h{key}", "PX", 10, "FIELDS", 1, "f", "v"] for key in KEYS],
    "purge of a collection": [["DEL", "hash"]],
    "purge of a database": [["FLUSHALL"]],
    "eviction": [["CONFIG", "SET", "maxmemory-policy", "allkeys-lru"]],
    "eviction by deadline": [
        ["CONFIG", "SET", "maxmemory-policy", "volatile-ttl"],
        *(["EXPIRE", key, 99] for key in KEYS),
    ],
}


@pytest.mark.parametrize("case", BACKGROUND)
async def test_background_work_fetches_its_records_together(node, clients, disk, case):
    client, housekeeping, data = clients[0], node.server.housekeeping, node.store.engine.data
    for command in BACKGROUND[case]:
        await client.call(*command)
    node.store.clock.advance(1)
    before = sum(key[:1] in b"RE" for key in data)
    with disk.held():
        disk.evict()
        if case.startswith("eviction"):
            await client.ask("CONFIG SET maxmemory 1", "+OK")
        housekeeping.expiry.wake()
        housekeeping.purge.wake()
        await disk.until_reading(8)
        await client.ask("EXISTS missing", ":0")
    await eventually(lambda: sum(key[:1] in b"RE" for key in data) <= before - len(KEYS))


async def test_a_step_of_expiry_ends_with_its_time(node, clients):
    for key in KEYS:
        await clients[0].call("SET", key, 1, "PX", 10)
    node.store.clock.advance(1)
    node.store.clock.step_ns = THRESHOLDS.background_step_ns // 10
    assert 0 < await node.server.housekeeping.expire(1000) < 10
    node.server.housekeeping.expiry.wake()
    await eventually(lambda: node.databases.expired == len(KEYS))


async def test_a_read_becomes_a_job_when_its_slice_is_over(node, clients):
    await clients[0].ask("EXISTS" + " k" * 500, ":0")
    assert node.server.state.jobs.fixed_views == 0
    node.store.clock.step_ns = THRESHOLDS.slice_ns // 2
    await clients[0].ask("EXISTS" + " k" * 500, ":0")
    assert node.server.state.jobs.fixed_views == 1


async def test_timers_run_between_the_clients_of_one_turn(node):
    """All requests are in their sockets before the event loop runs, and each takes a slice."""
    loop, per_turn = asyncio.get_running_loop(), [0]
    node.server.state.on_executed = lambda session, argv: per_turn.append(per_turn.pop() + 1)

    def next_turn():
        if sum(per_turn) < 60:
            per_turn.append(0)
            loop.call_later(0, next_turn)

    async with AsyncExitStack() as stack:
        clients = [await stack.enter_async_context(connected(node.port)) for _ in range(60)]
        await eventually(lambda: len(node.server.hub.clients) == 60)
        node.store.clock.step_ns = THRESHOLDS.slice_ns
        for client in clients:
            client.send("INCR n")
        next_turn()
        assert sorted([await client.reader.readline() for client in clients]) == sorted(
            b":%d\r\n" % n for n in range(1, 61)
        )
    assert max(per_turn) <= 2 * THRESHOLDS.turn_ns // THRESHOLDS.slice_ns
