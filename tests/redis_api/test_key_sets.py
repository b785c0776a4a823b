"""Clients that watch or wait for so many keys that they are one `KeySet`, at the leader and through a follower."""

import asyncio

import pytest

from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.socket_client import SocketClient
from tests.kit.clusters.redis_cluster import RedisCluster
from tests.kit.event_loop import pass_time, until_idle
from tests.kit.eventually import eventually
from tests.kit.thresholds import set_thresholds

QUEUED = b"+OK\r\n+QUEUED\r\n"
COMMITTED, ABORTED = QUEUED + b"*1\r\n+OK\r\n", QUEUED + b"*-1\r\n"


@pytest.fixture(autouse=True)
def three_keys_are_many():
    set_thresholds(watched_singly=2, many_arguments=2, slice_ns=0, units_between_pauses=1)


@pytest.fixture(params=["n1", "n2"])
async def peer(request, cluster: RedisCluster):
    peer = await SocketClient.open(cluster.ports[request.param])
    yield peer
    peer.writer.close()


@pytest.fixture
async def other(cluster: RedisCluster):
    other = await SocketClient.open(cluster.ports["n1"])
    yield other
    other.writer.close()


@pytest.fixture
def key_sets(cluster: RedisCluster):
    return lambda: len(cluster.nodes["n1"].server.state.databases.key_sets)


@pytest.mark.parametrize(
    ("change", "reply", "outcome"),
    [
        ("SET a 2", b"+OK\r\n", ABORTED),
        ("SET d 2", b"+OK\r\n", ABORTED),
        ("FLUSHDB", b"+OK\r\n", ABORTED),
        ("SWAPDB 0 1", b"+OK\r\n", ABORTED),
        ("SWAPDB 1 2", b"+OK\r\n", COMMITTED),
        ("SET e 2", b"+OK\r\n", COMMITTED),
        ("DEL b", b":0\r\n", COMMITTED),
    ],
)
async def test_only_a_change_of_a_watched_key_aborts(peer, other, key_sets, change, reply, outcome):
    peer.send("SET a 1", "WATCH a", "WATCH b c d")
    await peer.expect_only(b"+OK\r\n" * 3)
    assert key_sets() == 1
    other.send(change)
    await other.expect_only(reply)
    peer.send("MULTI", "SET x 1", "EXEC")
    await peer.expect_only(outcome)
    assert key_sets() == 0


async def test_a_client_that_disconnects_watches_nothing(peer, key_sets):
    peer.send("WATCH a b c d", "BLPOP a b c 0")
    await eventually(lambda: key_sets() == 2)
    peer.writer.close()
    await eventually(lambda: key_sets() == 0)


async def test_the_client_goes_on_waiting_until_a_key_has_an_element(cluster, peer, other, key_sets):
    databases = cluster.nodes["n1"].server.state.databases
    peer.send("BLPOP a b c 0", "PING")
    await eventually(key_sets)
    (first,) = databases.key_sets
    other.send("MULTI", "RPUSH b gone", "DEL b", "EXEC")
    await eventually(lambda: databases.key_sets and first not in databases.key_sets)
    other.send("RPUSH c x")
    await peer.expect_only(b"*2\r\n$1\r\nc\r\n$1\r\nx\r\n+PONG\r\n")
    assert key_sets() == 0


async def test_xread_gets_the_entry_that_has_ended_its_wait(peer, other, key_sets):
    peer.send("XREAD BLOCK 0 STREAMS a b c $ $ $")
    await eventually(key_sets)
    other.send("XADD b 1-1 f v")
    await peer.expect_only(b"*1\r\n*2\r\n$1\r\nb\r\n*1\r\n*2\r\n$3\r\n1-1\r\n*2\r\n$1\r\nf\r\n$1\r\nv\r\n")


async def test_changes_do_not_prolong_the_timeout(cluster, peer, other):
    async def change_for_ever():
        while True:
            other.send("MULTI", "RPUSH b gone", "DEL b", "EXEC")
            await asyncio.sleep(0.05)
            for name in cluster.nodes:
                cluster.store(name).clock.advance(0.05)

    changing = asyncio.create_task(change_for_ever())
    peer.send("BLPOP a b c 0.3")
    try:
        await peer.expect_only(b"*-1\r\n")
    finally:
        changing.cancel()


async def test_an_expired_key_is_still_watched_after_its_removal(node, client):
    client.run("SET", "a", 1, "PX", 10)
    client.sleep(20)
    writer = DirectClient(node)
    client.run("WATCH", "a", "b", "c")
    (key_set,) = client.databases.key_sets
    assert writer.run("DEL", "a") == 0
    assert list(client.databases.key_sets) == [key_set]
    writer.run("SET", "a", 2)
    client.run("MULTI")
    assert client.encoded([b"EXEC"]) == b"*-1\r\n"


@pytest.fixture
async def claiming(node, client):
    """A consumer that waits on three streams, to claim entry 1-1 of stream b when that has been idle for 5 s."""
    for stream in "abc":
        client.run("XGROUP", "CREATE", stream, "group", 0, "MKSTREAM")
    client.run("XADD", "b", "1-1", "f", "v")
    client.run("XREADGROUP", "GROUP", "group", "first", "STREAMS", "b", ">")
    claiming = DirectClient(node)
    claiming.send("XREADGROUP GROUP group second BLOCK 0 CLAIM 5000 STREAMS a b c > > >")
    await eventually(lambda: client.databases.key_sets)
    return claiming


async def test_a_waiting_consumer_claims_an_entry_that_has_become_idle(node, claiming):
    node.store.clock.advance(6)
    await pass_time(6)
    assert b"1-1" in await claiming.later()


async def test_a_claim_in_another_stream_does_not_disturb_a_waiting_consumer(node, client, claiming):
    (key_set,) = client.databases.key_sets
    client.run("XADD", "d", "1-1", "f", "v")
    client.run("XGROUP", "CREATE", "d", "group", 0)
    client.run("XREADGROUP", "GROUP", "group", "first", "STREAMS", "d", ">")
    other = DirectClient(node)
    other.send("XREADGROUP GROUP group second BLOCK 0 CLAIM 5000 STREAMS d >")
    await until_idle()
    client.run("XCLAIM", "d", "group", "first", 0, "1-1", "IDLE", 6000)
    assert b"1-1" in await other.later()
    await until_idle()
    assert (list(client.databases.key_sets), claiming.wire.written) == ([key_set], b"")


async def test_a_waiting_consumer_claims_an_entry_once_after_its_idle_time_was_raised_twice(client, claiming):
    for idle_ms in (6000, 7000):
        client.run("XCLAIM", "b", "group", "first", 0, "1-1", "IDLE", idle_ms)
    assert (await claiming.later()).count(b"1-1") == 1
    await until_idle()
    assert (claiming.send("PING"), len(client.databases.key_sets)) == (b"+PONG\r\n", 0)
