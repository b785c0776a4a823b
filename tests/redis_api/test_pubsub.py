"""Pub/Sub: on one node the same replies as Redis, and messages between several nodes."""

import asyncio
import socket
import struct
from collections.abc import AsyncIterator
from dataclasses import replace

import pytest
import redis.asyncio

from elastickv.config import OutputLimits, RedisSettings
from elastickv.config.kinds import OutputLimit
from elastickv.errors import Fault, KvError
from elastickv.redis_api.messages.pubsub import Kind
from tests.kit.clients.socket_client import BlockingClient, SocketClient, connected
from tests.kit.clusters.redis_cluster import RedisCluster
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.eventually import eventually
from tests.kit.references.redis_server import RedisReference


@pytest.fixture
async def client(node: RedisNode) -> AsyncIterator[SocketClient]:
    async with connected(node.port) as client:
        yield client


@pytest.fixture
async def other(node: RedisNode) -> AsyncIterator[SocketClient]:
    async with connected(node.port) as client:
        yield client


SAME_AS_REDIS = [
    b"SUBSCRIBE a b a\r\nPING\r\nPING x\r\nGET a\r\nUNSUBSCRIBE b\r\nUNSUBSCRIBE nope\r\nUNSUBSCRIBE\r\nPING\r\n",
    b"PSUBSCRIBE a* b\r\nSUBSCRIBE abc\r\nPUBLISH abc x\r\nPUNSUBSCRIBE\r\nPUNSUBSCRIBE\r\nUNSUBSCRIBE\r\nPING\r\n",
    b"SSUBSCRIBE s\r\nSUBSCRIBE c\r\nSUNSUBSCRIBE\r\nSUNSUBSCRIBE x\r\nRESET\r\nPING\r\n",
    b"SUBSCRIBE\r\nPUBLISH a\r\nPUBSUB\r\nPUBSUB NOPE\r\nPUBSUB NUMPAT x\r\nPUBSUB NUMSUB\r\n",
    b"PUBSUB NUMSUB a b\r\nPUBSUB CHANNELS\r\nPUBSUB SHARDCHANNELS x*\r\nPUBSUB SHARDNUMSUB q\r\nPUBSUB NUMPAT\r\n",
    b"SUBSCRIBE a\r\nMULTI\r\nEXEC\r\nCLIENT ID\r\nPUBSUB CHANNELS\r\nSET a b\r\nSET\r\nNOPE\r\nQUIT\r\n",
    b"MULTI\r\nPUBLISH a b\r\nSUBSCRIBE x\r\nEXEC\r\nUNSUBSCRIBE\r\nPUBLISH a b\r\n",
    b"MULTI\r\nSPUBLISH a b\r\nPUBLISH\r\nEXEC\r\n",
]


@pytest.mark.parametrize("stream", SAME_AS_REDIS, ids=lambda stream: stream[:24].decode())
async def test_same_input_same_output(node: RedisNode, redis_reference: RedisReference, stream: bytes) -> None:
    expected = await asyncio.to_thread(BlockingClient(redis_reference.port).exchange, stream)
    got = await asyncio.to_thread(BlockingClient(node.port).exchange, stream)
    assert got.split(b"\r\n") == expected.split(b"\r\n")


async def test_messages_reach_channels_patterns_and_shards(client: SocketClient, other: SocketClient) -> None:
    await client.ask("SUBSCRIBE news", "*3 $9 subscribe $4 news :1")
    await client.ask("PSUBSCRIBE n*s", "*3 $10 psubscribe $3 n*s :2")
    await client.ask("SSUBSCRIBE news", "*3 $10 ssubscribe $4 news :1")
    await other.ask("PUBLISH news hi", ":2")
    await client.expect("*3 $7 message $4 news $2 hi *4 $8 pmessage $3 n*s $4 news $2 hi")
    await other.ask("SPUBLISH news ho", ":1")
    await client.expect("*3 $8 smessage $4 news $2 ho")
    await other.ask("PUBSUB CHANNELS", "*1 $4 news")
    await other.ask("PUBSUB NUMSUB news x", "*4 $4 news :1 $1 x :0")
    await other.ask("PUBSUB NUMPAT", ":1")
    await other.ask("PUBSUB SHARDCHANNELS n*", "*1 $4 news")
    await other.ask("PUBSUB SHARDNUMSUB news", "*2 $4 news :1")
    client.writer.close()
    await client.writer.wait_closed()
    other.send("PING")
    await other.expect("+PONG")
    await other.ask("PUBLISH news hi", ":0")


async def test_resp3_clients_can_use_all_commands_and_get_pushes(client: SocketClient, other: SocketClient) -> None:
    client.send("HELLO 3 SETNAME me")
    await client.reader.readuntil(b"modules\r\n*0\r\n")
    await client.ask("SUBSCRIBE c", ">3 $9 subscribe $1 c :1")
    await client.ask("SET k v", "+OK")
    await client.ask("PUBLISH c self", ":1 >3 $7 message $1 c $4 self")
    await client.ask("PING", "+PONG")
    await other.ask("PUBLISH c x", ":1")
    await client.expect(">3 $7 message $1 c $1 x")


async def test_a_message_waits_for_the_commit_of_its_transaction(
    node: RedisNode, client: SocketClient, other: SocketClient
) -> None:
    await client.ask("SUBSCRIBE c", "*3 $9 subscribe $1 c :1")
    node.store.hold = True
    other.send("MULTI", "SET a 1", "PUBLISH c first", "EXEC", "PUBLISH c second")
    await eventually(lambda: bool(node.store.tickets))
    assert await client.silent()
    node.store.tickets[0].release()
    await client.expect("*3 $7 message $1 c $5 first *3 $7 message $1 c $6 second")


async def test_a_message_is_published_after_its_client_has_disconnected(
    node: RedisNode, client: SocketClient, other: SocketClient
) -> None:
    await client.ask("SUBSCRIBE c", "*3 $9 subscribe $1 c :1")
    node.store.hold = True
    await other.ask("MULTI", "+OK")
    other.send("SET a 1", "PUBLISH c x", "EXEC")
    await eventually(lambda: bool(node.store.tickets))
    raw = other.writer.get_extra_info("socket")
    raw.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))  # a reset, not an end
    other.abort()
    await eventually(lambda: any(session.link.input.ended for session in node.server.hub.clients.values()))
    node.store.tickets[0].release()
    await client.expect("*3 $7 message $1 c $1 x")
    await eventually(lambda: len(node.server.hub.clients) == 1)


async def test_a_message_of_a_retried_command_is_published_once(
    node: RedisNode, client: SocketClient, other: SocketClient
) -> None:
    await client.ask("SUBSCRIBE c", "*3 $9 subscribe $1 c :1")
    node.store.hold = True
    other.send("MULTI", "SET a 1", "PUBLISH c x")
    await other.expect("+OK +QUEUED +QUEUED")
    other.send("EXEC")
    await eventually(lambda: bool(node.store.tickets))
    node.store.hold = False
    node.store.tickets[0].fail(KvError(Fault.NOT_LEADER))
    await other.expect("*2 +OK :1")
    await client.expect("*3 $7 message $1 c $1 x")
    assert await client.silent()


async def test_messages_of_lost_writes_are_not_published(
    node: RedisNode, client: SocketClient, other: SocketClient
) -> None:
    await client.ask("SUBSCRIBE c", "*3 $9 subscribe $1 c :1")
    node.store.hold = True
    await other.ask("MULTI", "+OK")
    other.send("SET a 1", "PUBLISH c x", "EXEC")
    await eventually(lambda: bool(node.store.tickets))
    node.store.tickets[0].fail(KvError(Fault.OUTCOME_UNKNOWN))
    assert await client.silent()


async def test_a_subscriber_that_does_not_read_is_disconnected() -> None:
    limits = replace(OutputLimits(), pubsub=OutputLimit(1 << 20, 0, 0))
    async with (
        RedisNode(settings=RedisSettings(client_output_buffer_limit=limits)) as node,
        connected(node.port) as client,
        connected(node.port) as other,
    ):
        await client.ask("SUBSCRIBE c", "*3 $9 subscribe $1 c :1")
        stats = node.server.state.stats
        client.writer.transport.pause_reading()
        for _ in range(200):
            other.send("PUBLISH c " + "x" * 100_000)
            await other.reader.readline()
            if stats.output_limit_disconnections:
                break
        assert stats.output_limit_disconnections == 1
        await other.ask("PUBLISH c x", ":0")


async def test_client_list_knows_subscribers(client: SocketClient, other: SocketClient) -> None:
    await client.ask("SUBSCRIBE c", "*3 $9 subscribe $1 c :1")
    await client.ask("PSUBSCRIBE p", "*3 $10 psubscribe $1 p :2")
    other.send("CLIENT LIST TYPE pubsub")
    line = (await other.reader.readuntil(b"\n\r\n")).decode()
    assert " flags=P " in line
    assert " sub=1 psub=1 ssub=0 " in line
    assert line.count("id=") == 1


# ---- several nodes --------------------------------------------------------------------------------------------------


@pytest.fixture
async def cluster() -> AsyncIterator[RedisCluster]:
    cluster = RedisCluster(RedisSettings(require_pass="secret"), request_timeout=60)
    await cluster.start()
    yield cluster
    await cluster.stop()


@pytest.mark.parametrize("publisher", ["n1", "n2", "n3"])
async def test_a_message_from_any_node_reaches_all(cluster: RedisCluster, publisher: str) -> None:
    async with (
        cluster.client("n1") as first,
        cluster.client("n2") as second,
        cluster.client("n3") as third,
        cluster.client(publisher) as me,
    ):
        for client in (first, second):
            await client.ask("SUBSCRIBE c", "*3 $9 subscribe $1 c :1")
        await third.ask("PSUBSCRIBE *", "*3 $10 psubscribe $1 * :1")
        me.send(*[f"PUBLISH c {number}" for number in range(200)])
        for _ in range(200):
            assert await me.reader.readline() == b":3\r\n"
        for number in range(200):
            text = f"${len(str(number))} {number}"
            await first.expect(f"*3 $7 message $1 c {text}")
            await second.expect(f"*3 $7 message $1 c {text}")
            await third.expect(f"*4 $8 pmessage $1 * $1 c {text}")
        await me.ask("PUBSUB NUMSUB c", "*2 $1 c :2")
        await me.ask("PUBSUB NUMPAT", ":1")
        await me.ask("PUBSUB CHANNELS", "*1 $1 c")


async def test_a_confirmed_subscription_is_known_on_all_nodes(cluster: RedisCluster) -> None:
    async with cluster.client("n2") as subscriber, cluster.client("n3") as publisher:
        for number in range(50):
            subscriber.send(f"SUBSCRIBE c{number}")
            await subscriber.reader.readuntil(b":%d\r\n" % (number + 1))
            await publisher.ask(f"PUBLISH c{number} x", ":1")
            channel = f"c{number}"
            await subscriber.expect(f"*3 $7 message ${len(channel)} {channel} $1 x")
        subscriber.send("UNSUBSCRIBE")
        await subscriber.reader.readuntil(b":0\r\n")
    await eventually(lambda: not cluster.nodes["n3"].server.state.pubsub.counts(Kind.CHANNEL))


async def test_a_transaction_of_a_follower_publishes(cluster: RedisCluster) -> None:
    async with cluster.client("n1") as subscriber, cluster.client("n2") as publisher:
        await subscriber.ask("SUBSCRIBE c", "*3 $9 subscribe $1 c :1")
        publisher.send("MULTI", "SET a 1", "PUBLISH c x", "EXEC")
        await publisher.expect("+OK +QUEUED +QUEUED *2 +OK :1")
        await subscriber.expect("*3 $7 message $1 c $1 x")


async def test_pushes_are_not_sent_within_replies_of_the_leader(cluster: RedisCluster) -> None:
    async with cluster.client("n2") as client, cluster.client("n1") as publisher:
        client.send("HELLO 3")
        await client.reader.readuntil(b"modules\r\n*0\r\n")
        await client.ask("SUBSCRIBE c", ">3 $9 subscribe $1 c :1")
        value = "v" * 400_000
        await client.ask(f"SET big {value}", "+OK")
        client.send(*["GET big"] * 20)
        publisher.send(*["PUBLISH c x"] * 300)
        wire = b""
        message, reply = b">3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$1\r\nx\r\n", b"$400000\r\n%b\r\n" % value.encode()
        async with asyncio.timeout(10):
            while len(wire) < 300 * len(message) + 20 * len(reply):
                wire += await client.reader.read(1 << 20)
        assert wire.replace(reply, b"").count(message) == 300
        assert not wire.replace(message, b"").replace(reply, b"")


async def test_a_stopped_node_does_not_delay_messages(cluster: RedisCluster) -> None:
    async with cluster.client("n1") as publisher, cluster.client("n2") as subscriber:
        async with cluster.client("n3") as third:
            await third.ask("SUBSCRIBE c", "*3 $9 subscribe $1 c :1")
            await subscriber.ask("SUBSCRIBE c", "*3 $9 subscribe $1 c :1")
            await publisher.ask("PUBLISH c x", ":2")
            await cluster.stop("n3")
        await eventually(lambda: "n3" not in cluster.nodes["n1"].server.state.pubsub.remote_subscribers)
        await publisher.ask("PUBLISH c y", ":1")
        await subscriber.expect("*3 $7 message $1 c $1 x *3 $7 message $1 c $1 y")
        await subscriber.ask("SUBSCRIBE d", "*3 $9 subscribe $1 d :2")


async def test_a_restarted_node_learns_the_subscriptions(cluster: RedisCluster) -> None:
    async with cluster.client("n2") as subscriber:
        await subscriber.ask("SUBSCRIBE c", "*3 $9 subscribe $1 c :1")
        await cluster.restart("n3")
        await cluster.linked()
        again = cluster.nodes["n3"]
        await eventually(lambda: again.server.state.pubsub.receivers(Kind.CHANNEL, b"c") == 1)
        async with cluster.client("n3") as publisher:
            await publisher.ask("PUBLISH c back", ":1")
        await subscriber.expect("*3 $7 message $1 c $4 back")


async def test_redis_py_can_subscribe(cluster: RedisCluster) -> None:
    password = cluster.nodes["n1"].server.state.require_pass.decode() or None
    client = redis.asyncio.Redis(port=cluster.ports["n2"], password=password, protocol=3)
    publisher = redis.asyncio.Redis(port=cluster.ports["n3"], password=password)
    pubsub = client.pubsub()
    await pubsub.subscribe("c")
    await pubsub.get_message(timeout=30)
    assert await publisher.publish("c", "hello") == 1
    message = await pubsub.get_message(ignore_subscribe_messages=True, timeout=30)
    assert message is not None
    assert message["data"] == b"hello"
    await pubsub.aclose()
    await client.aclose()
    await publisher.aclose()
