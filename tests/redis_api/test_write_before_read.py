"""Clients that write a whole pipeline before they read get all replies, up to the limit of their input buffer."""

import asyncio
import socket
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace

import pytest

from elastickv.config import RedisSettings
from elastickv.redis_api.client.connection import Connection
from elastickv.redis_api.codecs.resp import encode_command
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.resp import OK
from tests.kit.clients.socket_client import SocketClient
from tests.kit.clusters.redis_cluster import RedisCluster
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.eventually import eventually

KEY = b"k" * 1000
VALUE = b"v" * 1000
COUNT = 8000
GETS = encode_command([b"GET", KEY]) * COUNT
VALUES = b"$1000\r\n%b\r\n" % VALUE * COUNT
"""Requests and replies are both larger than the buffers of the sockets."""

on_leader_and_follower = pytest.mark.parametrize("name", ["n1", "n2"])


@asynccontextmanager
async def writer(cluster: RedisCluster, name: str) -> AsyncIterator[tuple[SocketClient, Connection]]:
    """Yield a client with small socket buffers, and the node's side of its connection."""
    plain = socket.socket()
    for option in (socket.SO_RCVBUF, socket.SO_SNDBUF):
        plain.setsockopt(socket.SOL_SOCKET, option, 64 << 10)
    plain.connect(("127.0.0.1", cluster.ports[name]))
    client = SocketClient(*await asyncio.open_connection(sock=plain))
    try:
        await client.ask(f"SET {KEY.decode()} {VALUE.decode()}", "+OK")
        [session] = cluster.nodes[name].server.hub.clients.values()
        assert isinstance(session.link, Connection)
        yield client, session.link
    finally:
        client.abort()


async def write(client: SocketClient, data: bytes) -> None:
    client.writer.write(data)
    async with asyncio.timeout(30):
        await client.writer.drain()


async def receives(client: SocketClient, expected: bytes) -> bool:
    async with asyncio.timeout(30):
        return await client.reader.readexactly(len(expected)) == expected


@on_leader_and_follower
@pytest.mark.parametrize("command", [[b"GET", KEY], [b"GETSET", KEY, VALUE]], ids=["reads", "writes"])
async def test_all_replies_arrive(cluster: RedisCluster, name: str, command: list[bytes]) -> None:
    async with writer(cluster, name) as (client, _):
        await write(client, encode_command(command) * COUNT * 2 + b"PING\r\n")
        client.writer.write_eof()
        assert await receives(client, VALUES * 2 + b"+PONG\r\n")
        assert await client.reader.read() == b""


async def test_the_time_for_which_a_client_does_not_read_is_no_timeout_of_the_leader(cluster: RedisCluster) -> None:
    async with writer(cluster, "n2") as (client, connection):
        await write(client, encode_command([b"GETSET", KEY, VALUE]) * COUNT * 2)
        await eventually(lambda: connection.output.paused)
        connection.continue_waiting(asyncio.get_running_loop().time() + 3600)
        assert await receives(client, VALUES * 2)


@on_leader_and_follower
async def test_a_pipeline_behind_a_blocking_command(cluster: RedisCluster, name: str) -> None:
    async with writer(cluster, name) as (client, connection), cluster.client("n3") as other:
        await write(client, b"BLPOP list 0\r\n" + GETS)
        connection.continue_waiting(asyncio.get_running_loop().time() + 3600)
        await other.ask("RPUSH list x", ":1")
        assert await receives(client, b"*2\r\n$4\r\nlist\r\n$1\r\nx\r\n" + VALUES)


@on_leader_and_follower
async def test_a_blocked_client_that_leaves_behind_a_pipeline_takes_no_element(
    cluster: RedisCluster, name: str
) -> None:
    blocked = cluster.nodes["n1"].server.hub.blocking
    async with writer(cluster, name) as (client, _):
        await write(client, b"BLPOP list 0\r\n" + b"GET a\r\n" * (2 * THRESHOLDS.backlog_commands))
        await eventually(lambda: len(blocked) == 1)
    await eventually(lambda: len(blocked) == 0)


@on_leader_and_follower
async def test_a_pipeline_of_a_paused_client(cluster: RedisCluster, name: str) -> None:
    async with writer(cluster, name) as (client, _), cluster.client(name) as other:
        await other.ask("CLIENT PAUSE 600000 WRITE", "+OK")
        await write(client, b"SET a 1\r\n" + GETS)
        await other.ask("CLIENT UNPAUSE", "+OK")
        assert await receives(client, OK + VALUES)


@on_leader_and_follower
async def test_a_client_that_writes_more_than_the_limit_is_disconnected(cluster: RedisCluster, name: str) -> None:
    state = cluster.nodes[name].server.state
    state.limits.query_buffer_limit = 1 << 20
    async with writer(cluster, name) as (client, _):
        with pytest.raises(ConnectionError):
            await write(client, GETS * 4)
    assert state.stats.input_limit_disconnections == 1


async def test_a_client_that_reads_is_slowed_down_instead(cluster: RedisCluster) -> None:
    cluster.nodes["n2"].server.state.limits.query_buffer_limit = 1 << 20
    async with writer(cluster, "n2") as (client, _):
        client.writer.write(encode_command([b"SET", KEY, VALUE]) * COUNT)
        assert await receives(client, OK * COUNT)


async def test_input_after_quit_is_read_until_the_replies_are_sent(node: RedisNode) -> None:
    client = DirectClient(node)
    client.wire.unread = 1
    assert client.send("QUIT") == OK
    assert client.send("PING") == b""
    assert (client.wire.reading, client.wire.closed) == (True, False)
    client.wire.unread = 0
    await eventually(lambda: client.wire.closed)


async def test_no_input_is_held_before_authentication() -> None:
    client = DirectClient(RedisNode(settings=replace(RedisSettings(), require_pass="secret")))
    client.connection.pause_writing()
    assert not client.wire.reading
