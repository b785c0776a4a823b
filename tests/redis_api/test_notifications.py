"""Keyspace notifications: the setting, the messages, that they follow the commit, and that all nodes send them."""

import asyncio

import pytest

from elastickv.redis_api.messages import notifications
from tests.kit.clients.socket_client import BlockingClient, connected
from tests.kit.clusters.redis_cluster import RedisCluster
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.eventually import eventually
from tests.kit.references.redis_server import RedisReference


@pytest.mark.parametrize(
    "text", ["", "KEA", "AKE", "Kg$", "Elx", "Ag", "g$lshzxetdKE", "Kn", "AKEn", "Em", "KEnm", "A"]
)
async def test_letters_are_shown_as_redis_shows_them(redis_reference: RedisReference, text: str) -> None:
    client = redis_reference.client()

    def ask() -> bytes:
        client.execute_command("CONFIG", "SET", "notify-keyspace-events", text)
        reply = client.execute_command("CONFIG", "GET", "notify-keyspace-events")
        client.execute_command("CONFIG", "SET", "notify-keyspace-events", "")
        return bytes(reply[1])

    mask = notifications.parse(text)
    assert isinstance(mask, int)
    assert notifications.letters(mask).encode() == await asyncio.to_thread(ask)


EVENTS = [
    b"SET a 1\r\nINCR a\r\nAPPEND a x\r\nDEL a\r\nDEL a\r\nSETEX a 100 x\r\nPERSIST a\r\nRENAME a b\r\nGET a\r\n",
    b"MSET a 1 b 2\r\nMULTI\r\nSET a 2\r\nGETDEL b\r\nEXEC\r\nSETRANGE a 3 x\r\nSETBIT a 1 1\r\nUNLINK a\r\n",
    b"SELECT 3\r\nSET a 1\r\nMOVE a 4\r\nCOPY nope a\r\nSET a 1 EX 10\r\nGETEX a PERSIST\r\nFLUSHDB\r\nUNLINK a\r\n",
]


@pytest.mark.parametrize("stream", EVENTS, ids=lambda stream: stream[:20].decode())
@pytest.mark.parametrize("classes", [b"KEA", b"Kg$", b"Enm$x"])
async def test_the_same_messages_as_redis(
    node: RedisNode, redis_reference: RedisReference, stream: bytes, classes: bytes
) -> None:
    def listen(port: int) -> bytes:
        wire = b"FLUSHALL\r\nCONFIG SET notify-keyspace-events %b\r\nHELLO 3\r\nPSUBSCRIBE *\r\n" % classes
        last = b"__:set\r\n$3\r\nend\r\n" if b"E" in classes else b"__:end\r\n$3\r\nset\r\n"
        both = BlockingClient(port).exchange(wire + stream + b"SET end 1\r\n", until=last)
        BlockingClient(port).exchange(b"CONFIG SET notify-keyspace-events ''\r\nFLUSHALL\r\n")
        return both

    expected = await asyncio.to_thread(listen, redis_reference.port)
    got = await asyncio.to_thread(listen, node.port)
    assert pushes(got) == pushes(expected)
    assert pushes(got)


def pushes(wire: bytes) -> list[list[bytes]]:
    """Return the channel and payload of each message, because their position between the replies may differ."""
    return [part.split(b"\r\n")[1:4:2] for part in wire.split(b"pmessage\r\n$1\r\n*\r\n")[1:]]


async def test_a_key_that_expire_removes_counts_as_deleted(node: RedisNode) -> None:
    """As in Redis. Valkey sends `expired`, which would set off a timer that a program wants to cancel."""
    async with connected(node.port) as client, connected(node.port) as other:
        await other.ask("SET a 1", "+OK")
        await other.ask("CONFIG SET notify-keyspace-events KA", "+OK")
        await client.ask("SUBSCRIBE __keyspace@0__:a", "*3 $9 subscribe $16 __keyspace@0__:a :1")
        await other.ask("EXPIRE a 0", ":1")
        await client.expect("*3 $7 message $16 __keyspace@0__:a $3 del")


async def test_an_event_waits_for_the_commit(node: RedisNode) -> None:
    async with connected(node.port) as client, connected(node.port) as other:
        await other.ask("CONFIG SET notify-keyspace-events KA", "+OK")
        await client.ask("SUBSCRIBE __keyspace@0__:a", "*3 $9 subscribe $16 __keyspace@0__:a :1")
        node.store.hold = True
        other.send("SET a 1")
        await eventually(lambda: bool(node.store.tickets))
        assert await client.silent()
        node.store.tickets[0].release()
        await other.expect("+OK")
        await client.expect("*3 $7 message $16 __keyspace@0__:a $3 set")


async def test_notifications_of_keys_that_expire_in_the_background(node: RedisNode) -> None:
    async with connected(node.port) as client, connected(node.port) as other:
        await other.ask("CONFIG SET notify-keyspace-events Ex", "+OK")
        await client.ask("SUBSCRIBE __keyevent@0__:expired", "*3 $9 subscribe $22 __keyevent@0__:expired :1")
        await other.ask("SET a 1 PX 5", "+OK")
        node.store.clock.advance(0.01)
        assert await node.server.housekeeping.expire(10) == 1
        await client.expect("*3 $7 message $22 __keyevent@0__:expired $1 a")
        other.send("CONFIG SET notify-keyspace-events q")
        assert await other.reader.readline() == REFUSED


REFUSED = (
    b"-ERR CONFIG SET failed (possibly related to argument 'notify-keyspace-events') - Invalid event class character. "
    b"Use 'Ag$lshzxeKEtmdn'.\r\n"
)


async def test_the_setting_applies_to_all_nodes(cluster: RedisCluster) -> None:
    async with cluster.client("n2") as client, cluster.client("n3") as listener, cluster.client("n1") as leader:
        await client.ask("CONFIG SET notify-keyspace-events KEA", "+OK")
        for one in (client, listener, leader):
            await one.ask("CONFIG GET notify-keyspace-events", "*2 $22 notify-keyspace-events $3 AKE")
        await listener.ask("SUBSCRIBE __keyevent@0__:set", "*3 $9 subscribe $18 __keyevent@0__:set :1")
        await client.ask("SET a 1", "+OK")
        await listener.expect("*3 $7 message $18 __keyevent@0__:set $1 a")
        cluster.lead("n2")
        await leader.ask("SET b 1", "+OK")
        await listener.expect("*3 $7 message $18 __keyevent@0__:set $1 b")


async def test_parameters_of_a_node_and_of_the_cluster(cluster: RedisCluster) -> None:
    async with cluster.client("n2") as client:
        client.send("CONFIG SET maxclients 500 hash-max-listpack-entries 7")
        assert b"a parameter of one node, to be set apart" in await client.reader.readline()
        await client.ask("CONFIG SET hash-max-listpack-entries 7", "+OK")
        await client.ask("CONFIG SET hash-max-ziplist-entries 9", "+OK")
        await client.ask("CONFIG SET hash-max-listpack-entries 8", "+OK")
        limits = [node.databases.limits.hash_entries for node in cluster.nodes.values()]
        assert limits == [8, 8, 8]
    async with cluster.client("n1") as at_leader:
        await at_leader.ask("CONFIG SET maxclients 500 hash-max-listpack-entries 7", "+OK")
        assert [node.server.state.limits.max_clients for node in cluster.nodes.values()] == [500, 10_000, 10_000]
        assert [node.databases.limits.hash_entries for node in cluster.nodes.values()] == [7, 7, 7]
