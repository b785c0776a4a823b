"""Blocking commands that a follower forwards: they wait at the leader, and can be ended in the usual ways."""

import asyncio
from collections.abc import AsyncIterator

import pytest

from tests.kit.clients.socket_client import SocketClient
from tests.kit.clusters.redis_cluster import RedisCluster
from tests.kit.eventually import eventually

POPPED = b"*2\r\n$1\r\nk\r\n$1\r\nx\r\n"
STEPPED_DOWN = b"-UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)\r\n"

in_format_1 = pytest.mark.parametrize("format_version", [1])
"""test_relay.py has what the relay does instead."""


async def connect(cluster: RedisCluster, node: str) -> SocketClient:
    return await SocketClient.open(cluster.ports[node])


@pytest.fixture(params=[1, 2])
def format_version(request):
    return request.param


@pytest.fixture
async def peer(cluster: RedisCluster) -> AsyncIterator[SocketClient]:
    peer = await connect(cluster, "n2")
    yield peer
    peer.writer.close()


@pytest.fixture
async def other(cluster: RedisCluster) -> AsyncIterator[SocketClient]:
    other = await connect(cluster, "n1")
    yield other
    other.writer.close()


@pytest.fixture
async def admin(cluster: RedisCluster) -> AsyncIterator[SocketClient]:
    """Another client of the follower."""
    admin = await connect(cluster, "n2")
    yield admin
    admin.writer.close()


async def waits(cluster: RedisCluster, count: int = 1) -> None:
    blocking = cluster.nodes["n1"].server.hub.blocking
    await eventually(lambda: len(blocking) == count)


@pytest.mark.parametrize("request_timeout", [1.0])
async def test_a_command_may_block_for_longer_than_the_request_timeout(
    cluster: RedisCluster, peer: SocketClient, other: SocketClient
) -> None:
    peer.send("BLPOP k 0", "PING", "GET a")
    await waits(cluster)
    assert await peer.silent(1.5)
    other.send("SET a 1", "LPUSH k x")
    await peer.expect_only(POPPED + b"+PONG\r\n$1\r\n1\r\n")


@in_format_1
async def test_connections_that_wait_at_the_leader_are_checked_rarely(
    cluster: RedisCluster, peer: SocketClient
) -> None:
    peer.send("BLPOP k 0")
    await waits(cluster)
    hub = cluster.nodes["n2"].server.hub
    (session,) = hub.clients.values()
    await eventually(lambda: not hub.waiting and session.link.forwarder._next_check is not None)


async def test_a_client_that_disconnects_leaves_the_queue(
    cluster: RedisCluster, peer: SocketClient, other: SocketClient
) -> None:
    peer.send("BLPOP k 0")
    await waits(cluster)
    peer.writer.close()
    await waits(cluster, 0)
    other.send("LPUSH k x", "LLEN k")
    await other.expect_only(b":1\r\n:1\r\n")


async def test_client_unblock_on_the_node_of_the_client(
    cluster: RedisCluster, peer: SocketClient, admin: SocketClient
) -> None:
    peer.send("CLIENT SETNAME me")
    await peer.expect_only(b"+OK\r\n")
    [id] = [one.id for one in cluster.nodes["n2"].server.hub.clients.values() if one.name == b"me"]
    for how, reply in (("", b"*-1\r\n"), (" ERROR", b"-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n")):
        peer.send("BLPOP k 0")
        await waits(cluster)
        assert cluster.nodes["n2"].server.hub.clients[id].link.waits_at_leader
        admin.send(f"CLIENT UNBLOCK {id}{how}")
        await admin.expect_only(b":1\r\n")
        await peer.expect_only(reply)
    admin.send(f"CLIENT UNBLOCK {id}")
    await admin.expect_only(b":0\r\n")
    peer.send("GET a")
    await peer.expect_only(b"$-1\r\n")


@pytest.mark.parametrize(
    ("how", "reply"),
    [("TIMEOUT", b"*-1\r\n"), ("ERROR", b"-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n")],
)
async def test_an_unblock_that_arrives_together_with_its_command(
    cluster: RedisCluster, other: SocketClient, how: str, reply: bytes
) -> None:
    """A leader that was busy reads both at once."""
    other.send("ELASTICKV.SESSION n2 0 2 name 0 default o word between-nodes")
    await other.expect_only(b"+OK\r\n")
    other.send("SET a 1", "BLPOP k 0", "PING", f"ELASTICKV.UNBLOCK {how}", "GET a")
    await other.expect_only(b"+OK\r\n" + reply + b"+PONG\r\n$1\r\n1\r\n")
    other.send(f"ELASTICKV.UNBLOCK {how}", "BLPOP k 0")
    await waits(cluster)
    assert await other.silent()


@in_format_1
async def test_client_unblock_on_the_leader(cluster: RedisCluster, peer: SocketClient, other: SocketClient) -> None:
    peer.send("BLPOP k 0")
    await waits(cluster)
    [session] = [one for one in cluster.nodes["n1"].server.hub.clients.values() if one.forwarded_from]
    other.send(f"CLIENT UNBLOCK {session.id}")
    await other.expect_only(b":1\r\n")
    await peer.expect_only(b"*-1\r\n")


@in_format_1
async def test_a_leader_that_steps_down(cluster: RedisCluster, peer: SocketClient) -> None:
    peer.send("BLPOP k 0")
    await waits(cluster)
    cluster.lead("n3")
    await peer.expect_only(STEPPED_DOWN)
    peer.send("RPUSH k x", "BLPOP k 0")
    await peer.expect_only(b":1\r\n" + POPPED)


@pytest.mark.parametrize("command", ["BLPOP k 0", "XREAD BLOCK 0 STREAMS k $"])
@in_format_1
async def test_the_client_is_disconnected_when_the_leader_is_lost(
    cluster: RedisCluster, peer: SocketClient, command: str
) -> None:
    peer.send(command)
    await waits(cluster)
    for session in list(cluster.nodes["n1"].server.hub.clients.values()):
        session.link.abort()
    async with asyncio.timeout(30):
        assert await peer.reader.read() == b""


@in_format_1
async def test_xread_and_xreadgroup_without_block_when_the_leader_is_lost(
    cluster: RedisCluster, peer: SocketClient
) -> None:
    """XREAD only reads, so it is repeated. The outcome of XREADGROUP is unknown."""
    store = cluster.store("n1")
    store.hold = store.hold_reads = True
    peer.send("XREADGROUP GROUP g c STREAMS k >", "XREAD STREAMS k 0")
    await eventually(lambda: len(store.tickets) > 0)
    store.hold = store.hold_reads = False
    for session in list(cluster.nodes["n1"].server.hub.clients.values()):
        session.link.abort()
    await peer.expect_only(
        b"-ERR outcome unknown: the connection to the leader was lost after the command was sent\r\n*-1\r\n"
    )
