"""Blocking commands that a follower forwards: they wait at the leader, and can be ended in the usual ways."""

from collections.abc import AsyncIterator

import pytest

from tests.kit.clients.socket_client import SocketClient
from tests.kit.clusters.redis_cluster import RedisCluster
from tests.kit.eventually import eventually

POPPED = b"*2\r\n$1\r\nk\r\n$1\r\nx\r\n"


async def connect(cluster: RedisCluster, node: str) -> SocketClient:
    return await SocketClient.open(cluster.ports[node])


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
