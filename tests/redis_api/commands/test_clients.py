"""CLIENT LIST and INFO: the client that asks, paused clients, and subscribers."""

import re

from tests.kit.clients.socket_client import SocketClient, connected
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.eventually import eventually


async def bulk_reply(client: SocketClient, command: str) -> bytes:
    client.send(command)
    size = int((await client.reader.readline())[1:])
    return (await client.reader.readexactly(size + 2))[:size]


async def test_the_command_that_asks_is_shown(node: RedisNode) -> None:
    async with connected(node.port) as client, connected(node.port) as other:
        await other.ask("CONFIG SET timeout 0", "+OK")
        mine = await bulk_reply(client, "CLIENT INFO")
        # *2 $6 CLIENT $4 INFO
        assert b" qbuf=26 " in mine
        assert b" argv-mem=10 " in mine
        assert b" cmd=client|info " in mine
        both = await bulk_reply(client, "CLIENT LIST")
        assert re.findall(rb"qbuf=(\d+) .* cmd=(\S+)", both) == [(b"26", b"client|list"), (b"0", b"config|set")]
        await other.ask("SET client list", "+OK")
        assert b" cmd=set " in await bulk_reply(client, "CLIENT LIST")


async def test_paused_clients_count_as_blocked(node: RedisNode) -> None:
    async with connected(node.port) as client, connected(node.port) as other:
        await client.ask("CLIENT PAUSE 60000 WRITE", "+OK")
        assert b"\r\nblocked_clients:0\r\n" in await bulk_reply(client, "INFO clients")
        other.send("PUBLISH a 1")
        await eventually(lambda: any(one.link.is_paused for one in node.server.hub.clients.values()))
        assert b"\r\nblocked_clients:1\r\n" in await bulk_reply(client, "INFO clients")
        await client.ask("CLIENT UNPAUSE", "+OK")
        await other.expect(":0")
        assert b"\r\nblocked_clients:0\r\n" in await bulk_reply(client, "INFO clients")


async def test_subscriptions_are_confirmed_without_replies(node: RedisNode) -> None:
    async with connected(node.port) as client, connected(node.port) as other:
        client.send("CLIENT REPLY OFF", "SUBSCRIBE a", "PING")
        await client.expect("*3 $9 subscribe $1 a :1")
        await other.ask("PUBLISH a x", ":1")
        await client.expect("*3 $7 message $1 a $1 x")
        client.send("UNSUBSCRIBE a", "PING")
        await client.expect("*3 $11 unsubscribe $1 a :0")
        assert await client.silent()
