"""A node that stops closes each connection between two commands."""

import asyncio
import select
import socket
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import pytest

from elastickv.network.closing import IDLE_SECONDS
from elastickv.redis_api.client.stopping import close_between_commands
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.socket_client import SocketClient, connected
from tests.kit.clusters.redis_cluster import RedisCluster
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.event_loop import pass_time
from tests.kit.eventually import eventually, turns


@pytest.fixture
async def client(node: RedisNode) -> AsyncIterator[SocketClient]:
    async with connected(node.port) as client:
        await client.ask("SET a 1", "+OK")
        yield client


@asynccontextmanager
async def stopping(node: RedisNode, grace: float = 60.0) -> AsyncIterator[None]:
    """Begin to stop the node; at the end, wait until it has stopped."""

    async def stop_while_time_passes() -> None:
        stop = asyncio.create_task(node.server.stop(grace))
        while not stop.done():
            await asyncio.sleep(0.005)
            node.store.clock.advance(0.005)
        await stop

    task = asyncio.create_task(stop_while_time_passes())
    await pass_time(0.1)
    yield
    await task


async def rest(client: SocketClient) -> bytes:
    """Read until the server closes the connection. A reset would be an error."""
    return await asyncio.wait_for(client.reader.read(), 30)


async def test_an_idle_client_sees_an_orderly_end(node: RedisNode, client: SocketClient) -> None:
    async with stopping(node):
        assert await rest(client) == b""


async def test_the_last_reply_and_the_end_arrive_together(node: RedisNode, monkeypatch: pytest.MonkeyPatch) -> None:
    """So a client that looks for the end before each command never sends one that gets no reply."""
    monkeypatch.setattr("elastickv.redis_api.client.stopping.IDLE_NS", 60_000_000_000)

    replies: list[bytes] = []

    def count() -> None:
        with socket.create_connection(("127.0.0.1", node.port), timeout=30) as client:
            while not select.select([client], [], [], 0)[0]:
                client.sendall(b"INCR n\r\n")
                replies.append(client.recv(100))
            assert client.recv(100) == b""

    counting = asyncio.create_task(asyncio.to_thread(count))
    await eventually(lambda: len(replies) > 10)
    async with stopping(node):
        await counting
    assert replies == [b":%d\r\n" % (number + 1) for number in range(len(replies))]


async def test_a_command_in_progress_gets_its_reply(node: RedisNode, client: SocketClient) -> None:
    node.store.hold = True
    client.send("INCR a", "INCR a")
    await eventually(lambda: bool(node.store.tickets))
    async with stopping(node):
        assert await client.silent(0.1)
        node.store.tickets[0].release()
        assert await rest(client) == b":2\r\n:3\r\n"


async def test_a_command_that_has_arrived_in_part_is_awaited(node: RedisNode, client: SocketClient) -> None:
    client.writer.write(b"*2\r\n$4\r\nINCR\r\n")
    async with stopping(node):
        await pass_time(2 * IDLE_SECONDS)
        client.writer.write(b"$1\r\na\r\n")
        assert await rest(client) == b":2\r\n"


@pytest.mark.parametrize("begin", ["MULTI", "WATCH a"])
async def test_a_transaction_is_not_interrupted(node: RedisNode, client: SocketClient, begin: str) -> None:
    await client.ask(begin, "+OK")
    async with stopping(node):
        await pass_time(2 * IDLE_SECONDS)
        if begin != "MULTI":
            await client.ask("MULTI", "+OK")
        client.send("INCR a")
        await client.expect("+QUEUED")
        client.send("EXEC")
        assert await rest(client) == b"*1\r\n:2\r\n"


async def test_after_the_grace_period_nothing_is_awaited(node: RedisNode, client: SocketClient) -> None:
    await client.ask("MULTI", "+OK")
    async with stopping(node, grace=0.2):
        assert await rest(client) == b""


@pytest.mark.parametrize("command", ["SUBSCRIBE c", "MONITOR"])
async def test_subscribers_and_monitors_get_everything_up_to_the_end(
    node: RedisNode, client: SocketClient, command: str
) -> None:
    async with connected(node.port) as listener:
        listener.send(command)
        await listener.reader.readuntil(b":1\r\n" if command == "SUBSCRIBE c" else b"+OK\r\n")
        client.send("PUBLISH c hello")
        async with stopping(node):
            assert b"hello" in await rest(listener)


async def test_a_blocked_client_is_disconnected_and_loses_no_element(node: RedisNode, client: SocketClient) -> None:
    async with connected(node.port) as blocked:
        blocked.send("BLPOP k 0", "SET a 2")
        await eventually(lambda: len(node.server.hub.blocking) == 1)
        await client.ask("MULTI", "+OK")  # so that this client can still push an element
        async with stopping(node):
            assert await rest(blocked) == b""
            client.send("RPUSH k x", "LLEN k", "GET a", "EXEC")
            assert (await rest(client)).endswith(b"*3\r\n:1\r\n:1\r\n$1\r\n1\r\n")


async def test_a_client_that_is_blocked_at_the_leader(cluster: RedisCluster) -> None:
    blocking = cluster.nodes["n1"].server.hub.blocking
    node = cluster.nodes.pop("n2")
    async with connected(node.port) as blocked, cluster.client("n1") as other:
        blocked.send("BLPOP k 0")
        await eventually(lambda: len(blocking) == 1)
        async with stopping(node):
            assert await rest(blocked) == b""
            assert len(blocking) == 0
            await other.ask("RPUSH k x", ":1")


async def test_an_element_that_was_removed_for_a_client_arrives(cluster: RedisCluster) -> None:
    leader = cluster.nodes["n1"]
    node = cluster.nodes.pop("n2")
    async with connected(node.port) as blocked, cluster.client("n1") as other:
        blocked.send("BLPOP k 0")
        await eventually(lambda: len(leader.server.hub.blocking) == 1)
        leader.store.hold = True
        other.send("RPUSH k x")
        await eventually(lambda: bool(leader.store.tickets))
        async with stopping(node):
            assert await blocked.silent(0.1)
            for ticket in leader.store.tickets:
                ticket.release()
            assert await rest(blocked) == b"*2\r\n$1\r\nk\r\n$1\r\nx\r\n"


async def test_a_forwarded_command_gets_its_reply(cluster: RedisCluster) -> None:
    leader = cluster.nodes["n1"]
    node = cluster.nodes.pop("n2")
    async with connected(node.port) as client:
        leader.store.hold = True
        client.send("INCR a")
        await eventually(lambda: bool(leader.store.tickets))
        async with stopping(node):
            assert await client.silent(0.1)
            leader.store.tickets[0].release()
            assert await rest(client) == b":1\r\n"


async def test_commands_that_other_nodes_forward_are_not_lost(cluster: RedisCluster) -> None:
    """The former leader stops. Commands that still reach it are sent to the new one."""
    node = cluster.nodes.pop("n1")
    async with cluster.client("n2") as client:
        await client.ask("INCR a", ":1")
        cluster.lead("n3")
        async with stopping(node):
            await client.ask("INCR a", ":2")


async def test_the_node_waits_for_the_output_of_a_closed_connection(node: RedisNode) -> None:
    client = DirectClient(node)
    client.wire.closed, client.wire.unread = True, 1000
    closing = asyncio.create_task(close_between_commands(node.server.hub.clients, float("inf")))
    await turns()
    assert not closing.done()
    client.wire.unread = 0
    await closing
