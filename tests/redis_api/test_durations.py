"""How long clients wait for their replies, as the metrics show it. The test sets the clock."""

import pytest

from elastickv.errors import Fault, KvError
from elastickv.observability.durations import Durations
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.resp import OK
from tests.kit.clusters.redis_cluster import RedisCluster
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.eventually import eventually
from tests.kit.fakes.clock import ManualClock

SECOND = 1_000_000_000


def stopped_clock(node: RedisNode) -> ManualClock:
    node.store.clock.step_ns = 0
    return node.store.clock


def shown(durations: Durations) -> tuple[int, int]:
    """The number of replies, and how long the clients waited for them together."""
    return durations.count, durations.ns


async def test_a_write_waits_for_its_commit() -> None:
    node = RedisNode()
    clock = stopped_clock(node)
    stats = node.server.state.stats
    client = DirectClient(node)
    node.store.hold = True
    assert client.send("SET a 1") == b""
    clock.advance(1)
    assert shown(stats.writes) == (0, 0)
    node.store.tickets.pop().release()
    assert shown(stats.writes) == (1, SECOND)
    assert shown(stats.reads) == (0, 0)


async def test_a_pipeline_with_a_write_is_answered_together() -> None:
    node = RedisNode()
    stats = node.server.state.stats
    client = DirectClient(node)
    client.send("GET a", "GET b")
    assert (stats.reads.count, stats.writes.count) == (2, 0)
    client.send("GET a", "SET a 1", "GET a")
    assert (stats.reads.count, stats.writes.count) == (2, 3)


async def test_transactions_and_scripts_that_write() -> None:
    node = RedisNode()
    stats = node.server.state.stats
    client = DirectClient(node)
    client.send("MULTI", "GET a", "EXEC")
    client.ask("EVAL", "return redis.call('GET', 'a')", "0")
    assert (stats.reads.count, stats.writes.count) == (4, 0)
    client.send("MULTI", "SET a 1", "EXEC")
    client.ask("EVAL", "return redis.call('SET', 'a', 1)", "0")
    assert (stats.reads.count, stats.writes.count) == (4, 4)


async def test_the_time_that_a_command_waits_for_data_does_not_count() -> None:
    node = RedisNode()
    clock = stopped_clock(node)
    stats = node.server.state.stats
    waiting, client = DirectClient(node), DirectClient(node)
    assert waiting.send("BLPOP list 0") == b""
    clock.advance(1)
    client.send("RPUSH list x")
    assert b"list" in await waiting.later()
    assert shown(stats.writes) == (1, 0)


async def test_a_command_that_is_executed_again_has_waited_since_its_arrival() -> None:
    node = RedisNode()
    clock = stopped_clock(node)
    client = DirectClient(node)
    client.send("PING")
    clock.advance(1)
    node.store.hold = True
    client.send("SET a 1")
    clock.advance(1)
    node.store.hold = False
    node.store.tickets.pop().fail(KvError(Fault.NOT_LEADER))
    assert await client.later() == OK
    assert shown(node.server.state.stats.writes) == (1, SECOND)


async def test_a_forwarded_command_counts_once(cluster: RedisCluster) -> None:
    clock = stopped_clock(cluster.nodes["n2"])
    leader, follower = (cluster.nodes[name].server.state.stats for name in ("n1", "n2"))
    leader.reset()  # the connections between the nodes count
    store = cluster.store("n1")
    store.hold = True
    async with cluster.client("n2") as client:
        client.send("SET a 1", "GET a")
        await eventually(lambda: bool(store.tickets))
        clock.advance(1)
        store.tickets.pop().release()
        await client.expect("+OK $1 1")
        assert shown(follower.writes) == (2, 2 * SECOND)
        client.send("BLPOP list 0")
        await eventually(lambda: len(cluster.nodes["n1"].server.hub.blocking) == 1)
        store.hold = False
        async with cluster.client("n2") as other:
            await other.ask("RPUSH list x", ":1")
        await client.expect("*2 $4 list $1 x")
    assert (leader.reads.count, leader.writes.count) == (0, 0)
    assert shown(follower.writes) == (3, 2 * SECOND)


@pytest.mark.parametrize("request_timeout", [1.0])
async def test_commands_that_fail_without_a_leader_count(cluster: RedisCluster) -> None:
    clock = stopped_clock(cluster.nodes["n2"])
    stats = cluster.nodes["n2"].server.state.stats
    async with cluster.client("n2") as client:
        await client.ask("PING", "+PONG")
        stats.reset()
        cluster.lead(None)
        client.send("SET a 1", "GET a")
        await eventually(lambda: cluster.nodes["n2"].relay.client._waiting, pause=0)
        clock.advance(1)
        down = "-CLUSTERDOWN no leader, or no majority of the members can be reached\r\n"
        await client.expect_only(down.encode() * 2)
    assert (shown(stats.writes), shown(stats.reads)) == ((1, SECOND), (1, SECOND))
