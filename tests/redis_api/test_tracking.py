"""CLIENT TRACKING: on one node the same as in Redis, and through followers without outdated values."""

import asyncio

import pytest

from tests.kit.clients.socket_client import BlockingClient, SocketClient, connected
from tests.kit.clusters.redis_cluster import RedisCluster
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.eventually import eventually
from tests.kit.references.redis_server import RedisReference

SAME_AS_REDIS = [
    b"CLIENT TRACKING\r\nCLIENT TRACKING maybe\r\nCLIENT TRACKING ON FOO\r\nCLIENT TRACKING ON REDIRECT\r\n",
    b"CLIENT TRACKING ON REDIRECT 99999\r\nCLIENT TRACKING ON REDIRECT x\r\nCLIENT TRACKING ON PREFIX a\r\n",
    b"CLIENT TRACKING ON BCAST OPTIN\r\nCLIENT TRACKING ON OPTIN OPTOUT\r\n",
    b"CLIENT TRACKING ON BCAST PREFIX a PREFIX ab\r\nCLIENT TRACKINGINFO\r\n",
    b"CLIENT TRACKING ON BCAST PREFIX a\r\nCLIENT TRACKING ON BCAST PREFIX ab\r\nCLIENT TRACKINGINFO\r\n",
    b"CLIENT TRACKING ON BCAST\r\nCLIENT TRACKING ON\r\nCLIENT TRACKINGINFO\r\n",
    b"CLIENT TRACKING ON OPTIN NOLOOP\r\nCLIENT TRACKING ON OPTOUT\r\nCLIENT CACHING NO\r\nCLIENT CACHING MAYBE\r\n",
    b"CLIENT CACHING YES\r\nCLIENT TRACKING ON OPTOUT\r\nCLIENT CACHING YES\r\nCLIENT CACHING NO\r\nCLIENT ID x\r\n",
    b"CLIENT TRACKING ON OPTIN\r\nCLIENT CACHING YES\r\nCLIENT TRACKINGINFO\r\nGET a\r\nCLIENT TRACKINGINFO\r\n",
    b"CLIENT GETREDIR\r\nCLIENT TRACKING ON\r\nCLIENT GETREDIR\r\nCLIENT TRACKING OFF\r\nCLIENT TRACKINGINFO\r\n",
]


@pytest.mark.parametrize("stream", SAME_AS_REDIS, ids=lambda stream: stream[:40].decode())
async def test_same_input_same_output(node: RedisNode, redis_reference: RedisReference, stream: bytes) -> None:
    expected = await asyncio.to_thread(BlockingClient(redis_reference.port).exchange, stream)
    got = await asyncio.to_thread(BlockingClient(node.port).exchange, stream)
    assert got.split(b"\r\n") == expected.split(b"\r\n")


async def resp3(client: SocketClient) -> None:
    client.send("HELLO 3")
    await client.reader.readuntil(b"modules\r\n*0\r\n")


async def test_default_mode_sends_one_invalidation_per_read(node: RedisNode) -> None:
    async with connected(node.port) as client, connected(node.port) as other:
        await resp3(client)
        await client.ask("CLIENT TRACKING ON", "+OK")
        await other.ask("MSET a 1 b 1", "+OK")
        assert await client.silent()
        await client.ask("GET a", "$1 1")
        await other.ask("SET b 2", "+OK")
        await other.ask("SET a 2", "+OK")
        await other.ask("SET a 3", "+OK")
        await client.expect(">2 $10 invalidate *1 $1 a")
        assert await client.silent()
        await client.ask("EXISTS a", ":1")
        await other.ask("DEL a", ":1")
        await client.expect(">2 $10 invalidate *1 $1 a")
        client.send("MULTI", "GET b", "EXEC")
        await client.expect("+OK +QUEUED *1 $1 2")
        await other.ask("FLUSHALL", "+OK")
        await client.expect(">2 $10 invalidate _")
        await client.ask("CLIENT TRACKING OFF", "+OK")
        await client.ask("GET a", "_")
        await other.ask("SET a 1", "+OK")
        assert await client.silent()
        assert node.databases.listener is None


async def test_optin_optout_noloop_and_broadcast(node: RedisNode) -> None:
    async with connected(node.port) as client, connected(node.port) as other:
        await resp3(client)
        await client.ask("CLIENT TRACKING ON OPTIN", "+OK")
        await client.ask("GET a", "_")
        await client.ask("CLIENT CACHING YES", "+OK")
        await client.ask("GET b", "_")
        await client.ask("GET c", "_")
        for key in "abc":
            await other.ask(f"SET {key} 1", "+OK")
        await client.expect(">2 $10 invalidate *1 $1 b")
        assert await client.silent()
        await client.ask("CLIENT TRACKING OFF", "+OK")
        await client.ask("CLIENT TRACKING ON NOLOOP", "+OK")
        await client.ask("GET a", "$1 1")
        await client.ask("SET a 2", "+OK")
        await client.ask("GET b", "$1 1")
        await other.ask("SET b 2", "+OK")
        await client.expect(">2 $10 invalidate *1 $1 b")
        await client.ask("CLIENT TRACKING OFF", "+OK")
        await client.ask("CLIENT TRACKING ON BCAST PREFIX x: PREFIX y:", "+OK")
        for key in ("x:1", "z:1", "y:1", "x:1"):
            await other.ask(f"SET {key} 1", "+OK")
        for key in ("x:1", "y:1", "x:1"):
            await client.expect(f">2 $10 invalidate *1 $3 {key}")
        await other.ask("MSET x:1 1 y:1 1 z:1 1 x:2 1 x:1 2", "+OK")
        await client.expect(">2 $10 invalidate *2 $3 x:1 $3 x:2")
        await client.expect(">2 $10 invalidate *1 $3 y:1")
        assert await client.silent()


WRITES_ONLY = "EVAL redis.call('set','x','1') 2 a b"
READS = "EVAL redis.call('mget','x','b') 2 a b"


async def test_the_keys_that_a_script_reads_are_remembered(node: RedisNode) -> None:
    async with connected(node.port) as client, connected(node.port) as other:
        await resp3(client)
        await client.ask("CLIENT TRACKING ON", "+OK")
        await client.ask(WRITES_ONLY, "_")
        await client.ask("EVAL_RO redis.call('ping') 2 a b", "_")
        await other.ask("MSET a 1 b 1", "+OK")
        assert await client.silent()
        for script in (READS, READS.replace("EVAL", "EVAL_RO")):
            await client.ask(script, "_")
            await other.ask("MSET b 2 a 2 x 2", "+OK")
            await client.expect(">2 $10 invalidate *1 $1 b >2 $10 invalidate *1 $1 x")
            assert await client.silent()


async def test_client_caching_is_for_the_whole_script(node: RedisNode) -> None:
    async with connected(node.port) as client, connected(node.port) as other:
        await resp3(client)
        await client.ask("CLIENT TRACKING ON OPTIN", "+OK")
        await client.ask(READS, "_")
        await client.ask("CLIENT CACHING YES", "+OK")
        await client.ask(READS, "_")
        await client.ask("GET a", "_")
        await other.ask("MSET x 2 b 2 a 2", "+OK")
        await client.expect(">2 $10 invalidate *1 $1 x >2 $10 invalidate *1 $1 b")
        assert await client.silent()


async def test_redirected_to_a_subscriber_of_the_old_protocol(node: RedisNode) -> None:
    async with connected(node.port) as client, connected(node.port) as other, connected(node.port) as listener:
        listener.send("CLIENT ID")
        number = int((await listener.reader.readline())[1:])
        await listener.ask("SUBSCRIBE __redis__:invalidate", "*3 $9 subscribe $20 __redis__:invalidate :1")
        await client.ask(f"CLIENT TRACKING ON REDIRECT {number}", "+OK")
        await client.ask("CLIENT GETREDIR", f":{number}")
        await client.ask("GET a", "$-1")
        await other.ask("SET a 1", "+OK")
        await listener.expect("*3 $7 message $20 __redis__:invalidate *1 $1 a")
        await other.ask("FLUSHDB", "+OK")
        await listener.expect("*3 $7 message $20 __redis__:invalidate *-1")
        listener.writer.close()
        await eventually(lambda: number not in node.server.hub.clients)
        await resp3(client)
        await client.ask("GET a", "_")
        await other.ask("SET a 1", "+OK")
        await client.expect(f">2 $21 tracking-redir-broken :{number}")


async def test_the_number_of_tracked_keys_is_limited(node: RedisNode) -> None:
    async with connected(node.port) as client:
        await client.ask("CONFIG SET tracking-table-max-keys 10", "+OK")
        await resp3(client)
        await client.ask("CLIENT TRACKING ON", "+OK")
        for number in range(12):
            client.send(f"GET k{number}")
        wire = await client.reader.readuntil(b"k1\r\n")
        assert wire.count(b"invalidate") == 2
        assert len(node.server.state.tracking.keys) == 10


async def test_a_lower_limit_takes_effect_at_once(node: RedisNode) -> None:
    async with connected(node.port) as client, connected(node.port) as other:
        await resp3(client)
        await client.ask("CLIENT TRACKING ON", "+OK")
        await client.ask("MGET a b", "*2 _ _")
        await other.ask("CONFIG SET tracking-table-max-keys 1", "+OK")
        await client.expect(">2 $10 invalidate *1 $1 a")


async def test_through_a_follower(cluster: RedisCluster) -> None:
    async with cluster.client("n2") as client, cluster.client("n3") as other, cluster.client("n1") as at_leader:
        await resp3(client)
        await client.ask("CLIENT TRACKING ON", "+OK")
        for writer in (other, at_leader):
            await client.ask("GET a", "_")
            await writer.ask("SET a 1", "+OK")
            await client.expect(">2 $10 invalidate *1 $1 a")
            await writer.ask("DEL a", ":1")
        client.send("MULTI", "GET a", "EXEC")
        await client.expect("+OK +QUEUED *1 _")
        await other.ask("SET a 1", "+OK")
        await client.expect(">2 $10 invalidate *1 $1 a")
        await client.ask("GET a", "$1 1")
        cluster.lead("n3")
        await client.expect(">2 $10 invalidate _")  # the former leader may not have sent all invalidations
        await client.ask("GET a", "$1 1")
        await at_leader.ask("SET a 2", "+OK")
        await client.expect(">2 $10 invalidate *1 $1 a")


async def test_a_script_through_a_follower(cluster: RedisCluster) -> None:
    async with cluster.client("n2") as client, cluster.client("n1") as other:
        await resp3(client)
        await client.ask("CLIENT TRACKING ON", "+OK")
        for script in (READS, READS.replace("EVAL", "EVAL_RO")):
            await client.ask(script, "_")
            await other.ask("MSET a 2 b 2 x 2", "+OK")
            await client.expect(">2 $10 invalidate *1 $1 b >2 $10 invalidate *1 $1 x")
            assert await client.silent()


async def test_reads_of_scripts_are_reported_only_for_tracking_clients(cluster: RedisCluster) -> None:
    async with cluster.client("n2") as client, cluster.client("n2") as other:
        await resp3(client)
        await client.ask("CLIENT TRACKING ON OPTIN", "+OK")
        await client.ask(READS, "_")
        published = cluster.nodes["n1"].server.state.pubsub.published
        await other.ask(READS, "$-1")
        assert cluster.nodes["n1"].server.state.pubsub.published == published
        await other.ask("MSET a 2 b 2 x 2", "+OK")
        assert await client.silent()
        await client.ask("CLIENT CACHING YES", "+OK")
        await client.ask(READS, "_")
        await other.ask("MSET a 2 b 2 x 2", "+OK")
        await client.expect(">2 $10 invalidate *1 $1 b >2 $10 invalidate *1 $1 x")


async def test_noloop_through_a_follower(cluster: RedisCluster) -> None:
    async with cluster.client("n2") as client, cluster.client("n2") as other:
        await resp3(client)
        await client.ask("CLIENT TRACKING ON NOLOOP", "+OK")
        await client.ask("GET a", "_")
        await client.ask("SET a 1", "+OK")
        assert await client.silent()
        await client.ask("GET a", "$1 1")
        await other.ask("SET a 2", "+OK")
        await client.expect(">2 $10 invalidate *1 $1 a")


async def test_an_invalidation_does_not_overtake_the_reply(cluster: RedisCluster) -> None:
    async with cluster.client("n2") as client, cluster.client("n1") as writer:
        await resp3(client)
        await client.ask("CLIENT TRACKING ON", "+OK")
        await writer.ask("SET a old", "+OK")
        store = cluster.nodes["n1"].store
        store.hold_reads = True
        client.send("GET a")
        await eventually(lambda: bool(store.tickets))
        store.hold_reads = False
        await writer.ask("SET a new", "+OK")
        assert await client.silent()
        store.tickets[0].release()
        await client.expect("$3 old >2 $10 invalidate *1 $1 a")
