"""CLIENT TRACKING: on one node the same as in Redis, and through followers without outdated values."""

import asyncio

import pytest

from elastickv.errors import Fault, KvError
from elastickv.redis_api.messages.tracking import changed
from tests.kit.clients.socket_client import BlockingClient, SocketClient, connected
from tests.kit.clusters.redis_cluster import RedisCluster
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.event_loop import until_idle
from tests.kit.eventually import eventually
from tests.kit.fakes.network import FakeNetwork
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


@pytest.fixture
def request_timeout():
    return 3600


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


async def test_a_transaction_within_a_pipeline_through_a_follower(cluster):
    async with cluster.client("n2") as client, cluster.client("n1") as other:
        await track(client)
        client.send("GET a", "MULTI", "GET b", "EXEC")
        await client.expect("_ +OK +QUEUED *1 _")
        await other.ask("SET b 1", "+OK")
        await client.expect(">2 $10 invalidate *1 $1 b")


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


A = ">2 $10 invalidate *1 $1 a"
ALL = ">2 $10 invalidate _"
on_every_path = pytest.mark.parametrize("name", ["n1", "n2"])


async def track(client, options=""):
    await resp3(client)
    await client.ask(f"CLIENT TRACKING ON {options}".strip(), "+OK")


def tracking_of(cluster, name):
    return cluster.nodes[name].server.state.tracking


INVALIDATE_A = ">2 $10 invalidate *1 $1 a"


def hold_messages_of_leader(cluster):
    """Keep the invalidations from n2. The replies to writes still reach n2, in the log."""
    cluster.nodes["n1"].network._pipes["n2"].held = []


@pytest.mark.parametrize("options", ["", "BCAST", "OPTOUT"])
@pytest.mark.parametrize(
    ("commands", "replies"),
    [
        (["LPUSH a 1"], ":2"),
        (["BLPOP a 0"], "*2 $1 a $1 0"),
        (["SET b 1 XX", "DEL a", "GET b"], "_ :1 _"),
        (["MULTI", "DEL a", "EXEC"], "+OK +QUEUED *1 :1"),
        (["EVAL return(redis.call('del','a')) 0"], ":1"),
        (["CLIENT REPLY SKIP", "DEL a"], ""),
        (["FLUSHALL"], "+OK"),
    ],
    ids=["command", "blocking", "pipeline", "transaction", "script", "silent", "flush"],
)
async def test_the_invalidation_of_an_own_write_precedes_the_next_reply(cluster, options, commands, replies):
    async with cluster.client("n2") as client:
        await client.ask("RPUSH a 0", ":1")
        await track(client, options)
        await client.ask("LLEN a", ":1")
        hold_messages_of_leader(cluster)
        client.send(*commands)
        await until_idle()
        client.send("PING")
        await until_idle()
        cluster.link("recover", "n2", "n1")
        received = " ".join((await client.reader.readuntil(b"+PONG\r\n")).decode().split())
        invalidation = ">2 $10 invalidate _" if commands == ["FLUSHALL"] else INVALIDATE_A
        assert invalidation in received
        assert received.replace(invalidation, "").split() == [*replies.split(), "+PONG"]


async def test_a_redirected_invalidation_of_an_own_write_precedes_the_next_reply(cluster):
    async with cluster.client("n2") as client, cluster.client("n2") as receiver:
        receiver_id = await receiver.call("CLIENT", "ID")
        await resp3(receiver)
        await track(client, f"REDIRECT {receiver_id}")
        await client.ask("GET a", "_")
        hold_messages_of_leader(cluster)
        client.send("SET a 1")
        assert await client.silent()
        cluster.link("recover", "n2", "n1")
        await client.expect("+OK")
        await receiver.ask("PING", f"{INVALIDATE_A} +PONG")


@pytest.mark.parametrize("event", ["disconnect", "silence", "new leader"])
async def test_a_reply_does_not_wait_for_invalidations_that_may_be_lost(cluster, event):
    async with cluster.client("n2") as client:
        await track(client)
        await client.ask("GET a", "_")
        hold_messages_of_leader(cluster)
        client.send("SET a 1")
        assert await client.silent()
        if event == "new leader":
            cluster.lead("n2")
        else:
            cluster.link(event, "n2", "n1")
        await client.expect(">2 $10 invalidate _ +OK >2 $10 invalidate _")


async def test_a_client_may_be_disconnected_while_its_reply_waits_for_invalidations(cluster, caplog):
    async with cluster.client("n2") as client, cluster.client("n2") as operator:
        client_id = await client.call("CLIENT", "ID")
        await track(client)
        hold_messages_of_leader(cluster)
        client.send("SET a 1")
        assert await client.silent()
        cluster.nodes["n2"].server.hub.clients[client_id].link.abort()
        await until_idle()
        cluster.link("recover", "n2", "n1")
        await operator.ask("GET a", "$1 1")
    assert not [record for record in caplog.records if record.levelname == "ERROR"]


@on_every_path
@pytest.mark.parametrize("command", ["BLPOP a 0", "XREAD BLOCK 0 STREAMS a $", "WAIT 9 0"])
async def test_an_invalidation_does_not_wait_for_a_blocking_command(cluster, name, command):
    async with cluster.client(name) as client, cluster.client("n1") as writer:
        await track(client)
        client.send("EXISTS a", command)
        await client.expect(":0")
        await eventually(lambda: any(one.blocked for one in cluster.nodes["n1"].server.hub.clients.with_remote()))
        await writer.ask("SET a 1", "+OK")
        await client.expect(A)


async def test_the_key_of_a_blocked_read_is_invalidated_again_after_the_reply(cluster):
    async with cluster.client("n2") as client, cluster.client("n1") as writer:
        await track(client)
        client.send("XREAD BLOCK 0 STREAMS a 5")
        await eventually(lambda: len(cluster.nodes["n1"].server.hub.blocking))
        await writer.ask("XADD a 1 f v", "$3 1-0")
        await client.expect(A)
        await writer.ask("XADD a 6 f v", "$3 6-0")
        await client.expect(f"%1 $1 a *1 *2 $3 6-0 *2 $1 f $1 v {A}")


@on_every_path
@pytest.mark.parametrize("job", [False, True])
async def test_an_invalidation_does_not_wait_for_an_unrelated_write(cluster, name, job):
    store = cluster.store("n1")
    begun, go_on = cluster.suspend("n1", b"spop")
    async with cluster.client(name) as client, cluster.client("n1") as writer:
        await track(client)
        await client.ask("GET a", "_")
        store.hold = True
        writer.send("SET a 1")
        await eventually(lambda: store.tickets)
        client.send("SPOP s" if job else "SET b 1")
        await eventually(lambda: begun.is_set() or len(store.tickets) == 2)
        store.tickets[0].release()
        await client.expect(A)
        go_on.set()


@on_every_path
@pytest.mark.parametrize("options", ["", "BCAST"])
async def test_many_changes_are_held_as_one_until_the_reply_is_sent(cluster, name, options):
    store = cluster.store("n1")
    async with cluster.client(name) as client, cluster.client("n1") as writer:
        await track(client, options)
        store.hold_reads = True
        client.send("GET a")
        await eventually(lambda: store.tickets)
        store.hold_reads = False
        for _ in range(5):
            await writer.ask("SET a 1", "+OK")
        await writer.ask("FLUSHALL", "+OK")
        await client.expect(ALL)  # for the values that it has already
        store.tickets[0].release()
        await client.expect(f"_ {A} {ALL}")
        await client.ask("PING", "+PONG")


@pytest.mark.parametrize("name", ["n1", "n2"])
@pytest.mark.parametrize("writes_at", ["n1", "n3"])
async def test_a_write_with_an_unknown_outcome_invalidates(cluster, name, writes_at):
    store = cluster.store("n1")
    async with cluster.client(name) as client, cluster.client(writes_at) as writer:
        await track(client)
        await client.ask("GET a", "_")
        store.hold = True
        writer.send("SET a 1")
        await eventually(lambda: store.tickets)
        store.tickets[0].fail(KvError(Fault.OUTCOME_UNKNOWN))
        await client.expect(A)


@pytest.fixture
async def separate_relay(cluster):
    """Give the relay of n2 a link of its own, so that n2 forwards its reads while its streams of messages fail."""
    follower, leader = FakeNetwork("n2"), FakeNetwork("n1")
    leader.listen("relay", lambda _: cluster.nodes["n1"].relay_port())
    follower.connect(leader)
    node = cluster.nodes["n2"]
    await eventually(lambda: node.relay.client.works)
    node.relay_network = follower
    cluster.nodes["n1"].relay.server.followers["n2"].close()
    await eventually(lambda: node.relay.client.streams == 2 and node.relay.client.works)


@pytest.mark.usefixtures("separate_relay")
@pytest.mark.parametrize("name", ["n1", "n2"])
@pytest.mark.parametrize("options", ["", "BCAST", "OPTIN", "OPTOUT NOLOOP"])
async def test_nothing_stays_cached_while_invalidations_may_be_missed(cluster, name, options):
    async def read(replies, *commands):
        if options == "OPTIN":
            await client.ask("CLIENT CACHING YES", "+OK")
        client.send(*commands)
        await client.expect(replies)

    async with cluster.client(name) as client:
        await track(client, options)
        cluster.link("silence", name)
        await client.expect(ALL)
        await read(f"_ {A}", "GET a")
        await read(f"+OK +QUEUED *1 _ {A}", "MULTI", "GET a", "EXEC")
        await read(f"_ {A if name == 'n1' else ALL}", "EVAL redis.call('get','a') 0")
        cluster.link("recover", name)
        await client.expect(ALL)
        await read("_", "GET a")
        await client.ask("PING", "+PONG")


@pytest.mark.usefixtures("separate_relay")
async def test_a_redirected_invalidation_follows_the_reply_on_the_other_connection(cluster):
    store = cluster.store("n1")
    async with cluster.client("n2") as client, cluster.client("n2") as target:
        await resp3(target)
        await track(client, f"REDIRECT {await target.call('CLIENT', 'ID')}")
        cluster.link("disconnect", "n2")
        await target.expect(ALL)
        store.hold_reads = True
        client.send("GET a")
        await eventually(lambda: store.tickets)
        assert await target.silent()
        store.tickets[0].release()
        await target.expect(A)


@pytest.mark.usefixtures("separate_relay")
async def test_nothing_stays_cached_before_the_leader_knows_of_tracking(cluster):
    async with cluster.client("n2") as client:
        await resp3(client)
        cluster.link("silence", "n2", seconds=0)
        client.send("MULTI", "CLIENT TRACKING ON", "EXEC", "GET a")
        await client.expect(f"+OK +QUEUED *1 +OK _ {A}")
        cluster.link("recover", "n2")
        await eventually(lambda: tracking_of(cluster, "n2").covered)


@pytest.mark.parametrize("replaced", [False, True])
async def test_a_follower_is_covered_only_after_the_leaders_confirmation(cluster, replaced):
    server = cluster.nodes["n2"].server
    cluster.link("disconnect" if replaced else "silence", "n2")
    await eventually(lambda: not tracking_of(cluster, "n2").covered)
    if replaced:
        cluster.link("connect", "n2")
        cluster.nodes["n2"].network._pipes["n1"].held = []  # only the leader's bytes arrive
    else:
        cluster.link("silence", "n2", seconds=0)
    await eventually(lambda: server.obstacles() == ["the leader n1 has not confirmed the subscriptions of n2 yet"])
    cluster.nodes["n2"].control.become()
    assert not tracking_of(cluster, "n2").covered
    cluster.link("recover", "n2")
    await eventually(lambda: tracking_of(cluster, "n2").covered and not server.obstacles())


@pytest.mark.parametrize("name", ["n1", "n2"])
async def test_caches_outlast_the_loss_of_a_follower_but_not_a_term(cluster, name):
    async with cluster.client(name) as client:
        await track(client)
        await cluster.stop("n3")
        assert await client.silent()
        cluster.nodes[name].control.become(term=8)
        await client.expect(ALL)


INVALIDATED_K = ">2 $10 invalidate *1 $1 k"
WRITE_AND_READ = {
    "pipeline": (["SET k 1", "GET k"], "+OK $1 1"),
    "transaction": (["MULTI", "SET k 1", "GET k", "EXEC"], "+OK +QUEUED +QUEUED *2 +OK $1 1"),
    "script": (["EVAL redis.call('set','k','1')return(redis.call('get','k')) 0"], "$1 1"),
}


@pytest.mark.parametrize("form", WRITE_AND_READ)
@pytest.mark.parametrize("name", ["n1", "n2"])
async def test_noloop_keeps_a_key_tracked_that_is_read_after_the_own_write(cluster, name, form):
    commands, replies = WRITE_AND_READ[form]
    async with cluster.client(name) as client, cluster.client("n1") as other:
        await resp3(client)
        await client.ask("CLIENT TRACKING ON NOLOOP", "+OK")
        client.send(*commands)
        await client.expect(replies)
        assert await client.silent()
        await other.ask("SET k 2", "+OK")
        await client.expect(INVALIDATED_K)


@pytest.mark.parametrize("options", ["NOLOOP", "NOLOOP BCAST"])
@pytest.mark.parametrize("name", ["n1", "n2"])
async def test_noloop_reports_the_pop_of_a_client_that_the_own_push_has_served(cluster, name, options):
    async with cluster.client(name) as client, cluster.client("n1") as worker:
        await resp3(client)
        await client.ask(f"CLIENT TRACKING ON {options}", "+OK")
        worker.send("BLPOP k 0")
        await eventually(lambda: any(one.blocked for one in cluster.nodes["n1"].server.hub.clients.values()))
        client.send("MULTI", "RPUSH k job", "LLEN k", "EXEC")
        await worker.expect("*2 $1 k $3 job")
        await client.expect(f"+OK +QUEUED +QUEUED *2 :1 :1 {INVALIDATED_K}")


@pytest.mark.parametrize("options", ["NOLOOP", "NOLOOP BCAST"])
async def test_noloop_reports_a_key_whose_expiry_the_own_command_has_noticed(node, options):
    async with connected(node.port) as client:
        await resp3(client)
        await client.ask("SET k 1 PX 100", "+OK")
        await client.ask(f"CLIENT TRACKING ON {options}", "+OK")
        await client.ask("GET k", "$1 1")
        node.store.clock.advance(1)
        await client.ask("DEL k", f":0 {INVALIDATED_K}")


async def test_noloop_with_bcast_reports_a_key_that_another_client_has_changed_in_the_same_turn(node):
    async with connected(node.port) as client:
        await resp3(client)
        await client.ask("CLIENT TRACKING ON BCAST NOLOOP", "+OK")
        tracking = node.server.state.tracking
        (session,) = tracking.sessions.values()
        node.server.state.pubsub.publish_all([changed(b"k", b"n2:7"), changed(b"k", tracking.origin(session))])
        await client.expect(INVALIDATED_K)


@pytest.mark.parametrize("name", ["n1", "n2"])
@pytest.mark.parametrize("options", ["", "BCAST"])
async def test_nothing_stays_cached_while_an_import_keeps_expired_keys(cluster, name, options):
    async with cluster.client(name) as client, cluster.client("n1") as importing:
        await importing.ask("CLIENT SETNAME elastickv-import", "+OK")
        await importing.ask("SET a 1 EX 100", "+OK")
        await track(client, options)
        await cluster.linked()
        await client.ask("GET a", "$1 1")
        await importing.ask("EXPIRYMODE SUSPEND old", "$3 old")
        await client.expect(ALL)
        await client.ask("GET a", f"$1 1 {A}")
        await client.ask("EVAL_RO return(redis.call('get','a')) 0", f"$1 1 {A if name == 'n1' else ALL}")
        cluster.nodes[name].control.become()  # as once a second, for reads before a follower knew of the suspension
        await client.expect(ALL)
        await importing.ask("EXPIRYMODE RESUME", "$-1")
        cluster.nodes[name].control.become()
        await client.expect(ALL)
        await client.ask("GET a", "$1 1")
        assert await client.silent()
