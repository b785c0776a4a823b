"""What a client gets that has closed its side of the connection while its node is cut off."""

import asyncio
import socket

import pytest

from elastickv.config import RedisSettings
from tests.kit.clusters.redis_cluster import RedisCluster

LEFT = b"-CLUSTERDOWN this node was paused or cut off, and the client has left meanwhile; nothing was changed\r\n"


@pytest.fixture
async def cluster():
    cluster = RedisCluster(RedisSettings(require_pass="secret"), request_timeout=60)
    await cluster.start()
    yield cluster
    await cluster.stop()


async def send_and_close(cluster, name, commands):
    """Return all replies after that to AUTH."""
    connection = socket.create_connection(("127.0.0.1", cluster.ports[name]))
    connection.sendall("".join(f"{command}\r\n" for command in ["AUTH secret", *commands]).encode())
    connection.shutdown(socket.SHUT_WR)
    reader, writer = await asyncio.open_connection(sock=connection)
    replies = await reader.read()
    writer.close()
    return replies.removeprefix(b"+OK\r\n")


@pytest.mark.parametrize("name", ["n1", "n2"])
@pytest.mark.parametrize(
    ("commands", "replies"),
    [
        (["PING", "GET v"], b"+PONG\r\n$1\r\n0\r\n"),
        (["GET v", "SET v 1", "PING", "SET v 2"], b"$1\r\n0\r\n" + LEFT),
        (["MULTI", "GET v", "INCR v", "EXEC"], b"+OK\r\n+QUEUED\r\n" + LEFT),
        (["EVAL \"return redis.call('incr', 'v')\" 0"], LEFT),
    ],
)
async def test_reads_are_answered_and_the_first_write_ends_the_connection(cluster, name, commands, replies):
    assert await send_and_close(cluster, name, ["SET v 0"]) == b"+OK\r\n"
    store = cluster.store(name)
    store.outages.watch(lambda: 0.0, heartbeat_seconds=0.1)
    store.clock.advance(1)
    store.outages.look(store.clock.monotonic())
    assert await send_and_close(cluster, name, commands) == replies
    async with cluster.client("n3") as client:
        assert await client.call("GET", "v") == b"0"
