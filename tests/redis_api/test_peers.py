"""Messages between nodes whose links are slow, silent or replaced, and what their clients are told."""

import asyncio
from dataclasses import replace

import pytest

from elastickv.config import RedisSettings
from elastickv.errors import Fault, KvError
from elastickv.redis_api.acl.users import hash_passwords
from elastickv.redis_api.cluster import required_password
from elastickv.redis_api.cluster.line_service import Line
from elastickv.redis_api.messages import streams
from elastickv.redis_api.messages.pubsub import Kind
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clusters.redis_cluster import RAFT
from tests.kit.event_loop import until_idle
from tests.kit.eventually import eventually

SUBSCRIBED = "*3 $9 subscribe $1 c :1"
BIG = "x" * 10_000


@pytest.fixture
def request_timeout():
    return 3600


def state_of(cluster, name):
    return cluster.nodes[name].server.state


def change_facts(cluster, name, **facts):
    state_of(cluster, name).facts = replace(state_of(cluster, name).facts, **facts)
    cluster.nodes[name].control.become()


def socket_of(cluster, source, target):
    """`pause_writing` makes it full."""
    return cluster.nodes[source].network.links[target].stream


def message(text):
    return f"*3 $7 message $1 c ${len(text)} {text}"


async def is_disconnected(client):
    return await asyncio.wait_for(client.reader.read(), 10) == b""


@pytest.fixture
async def subscriber(cluster):
    async with cluster.client("n2") as client:
        await client.ask("SUBSCRIBE c", SUBSCRIBED)
        yield client


@pytest.fixture
async def publisher(cluster):
    async with cluster.client("n1") as client:
        yield client


async def test_nodes_do_not_use_each_others_redis_port(cluster):
    await cluster.restart("n3", RedisSettings(require_pass="pw"))
    await cluster.linked()
    await eventually(lambda: not state_of(cluster, "n1").users.default.needs_no_password)
    assert [state_of(cluster, name).stats.connections_received for name in RAFT] == [0, 0, 0]


async def test_the_newest_passwords_are_sent_again_when_the_leader_has_refused_them(cluster):
    cluster.store("n1").fault = KvError(Fault.NO_QUORUM)
    for password in ("first", "second"):
        cluster.nodes["n2"].server.use_passwords(password)
    await eventually(lambda: not state_of(cluster, "n2").users.pending_passwords)
    user = state_of(cluster, "n1").users.default
    assert [user.accepts_password(one) for one in (b"first", b"second")] == [False, True]


async def test_a_part_of_the_passwords_has_no_effect(cluster):
    line = Line()
    cluster.nodes["n2"].network.open("n1", required_password.SERVICE, line)
    line.transport.write(hash_passwords(b"first"))
    await until_idle()
    cluster.link("disconnect", "n2")
    await until_idle()
    assert state_of(cluster, "n1").users.default.needs_no_password


async def test_no_limit_applies_to_one_large_message(cluster, subscriber, publisher, monkeypatch):
    monkeypatch.setattr(streams, "SLOW_BYTES", 1000)
    state = state_of(cluster, "n2")
    state.limits.max_clients = state.limits.max_bulk_bytes = state.limits.query_buffer_limit = 1
    cluster.link("disconnect", "n2")
    await eventually(lambda: not state.pubsub.links)
    cluster.link("connect", "n2")
    await cluster.linked()
    socket_of(cluster, "n1", "n2").pause_writing()
    for text in (BIG * 200, "small"):
        await publisher.ask(f"PUBLISH c {text}", ":1")
    socket_of(cluster, "n1", "n2").resume_writing()
    await subscriber.expect(f"{message(BIG * 200)} {message('small')}")


@pytest.mark.parametrize("reconnect", [False, True])
async def test_subscriptions_flow_in_steps_as_the_link_takes_them(cluster, subscriber, monkeypatch, reconnect):
    monkeypatch.setattr(THRESHOLDS, "step_subscriptions", 10)
    monkeypatch.setattr(streams, "SLOW_BYTES", 1000)
    pubsub = state_of(cluster, "n2").pubsub
    socket_of(cluster, "n2", "n1").pause_writing()
    subscriber.send("SUBSCRIBE " + " ".join(map(str, range(1000))), "UNSUBSCRIBE 3 999")
    await eventually(lambda: len(pubsub.listeners[Kind.CHANNEL]) > 1)
    if reconnect:
        cluster.link("disconnect", "n2", "n1")
        cluster.link("connect", "n2", "n1")
        socket_of(cluster, "n2", "n1").pause_writing()
    assert await subscriber.silent() or reconnect
    assert 0 < pubsub.links["n1"].transport.get_write_buffer_size() < 500
    socket_of(cluster, "n2", "n1").resume_writing()
    expected = {b"c": 1} | {b"%d" % number: 1 for number in range(999) if number != 3}
    await eventually(lambda: state_of(cluster, "n1").pubsub.counts(Kind.CHANNEL) == expected)


@pytest.mark.parametrize(("command", "reply"), [("SUBSCRIBE c", SUBSCRIBED), ("CLIENT TRACKING ON", "+OK")])
@pytest.mark.parametrize("end", ["recover", "silence", "disconnect"])
async def test_a_confirmation_waits_for_a_node_only_while_it_is_heard(cluster, publisher, command, reply, end):
    cluster.link("silence", "n3", seconds=0)
    publisher.send(command)
    assert await publisher.silent()
    cluster.link(end, "n3")
    await publisher.expect(reply)
    await publisher.ask(command, reply)


async def test_a_confirmation_does_not_wait_for_nodes_that_fall_silent_in_the_same_turn(cluster):
    client = DirectClient(cluster.nodes["n1"])
    assert client.send("SUBSCRIBE c") == b""
    cluster.link("silence", "n1")
    assert (await client.later()).split() == SUBSCRIBED.encode().split()


async def test_a_node_that_confirms_too_late_is_not_dropped(cluster, subscriber, publisher):
    change_facts(cluster, "n1", request_timeout=0.01)
    cluster.link("silence", "n2", seconds=0)
    await publisher.ask("PUBLISH c x", ":1")
    await publisher.ask("SUBSCRIBE c", SUBSCRIBED)
    cluster.link("recover", "n2")
    await subscriber.expect(message("x"))


async def test_the_output_limit_applies_before_the_confirmation(cluster, subscriber, publisher):
    state_of(cluster, "n2").limits.push_hard_bytes = 15_000
    cluster.link("silence", "n3", seconds=0)
    subscriber.send("SUBSCRIBE d")
    await eventually(lambda: state_of(cluster, "n1").pubsub.count(Kind.CHANNEL, b"d"))
    publisher.send(*[f"PUBLISH d {BIG}"] * 2)
    assert await is_disconnected(subscriber)


@pytest.mark.parametrize("falls_silent", [False, True])
async def test_publishers_wait_for_a_slow_node(cluster, subscriber, publisher, monkeypatch, falls_silent):
    monkeypatch.setattr(streams, "CONGESTED_BYTES", 1000)
    socket_of(cluster, "n1", "n2").pause_writing()
    await publisher.ask(f"PUBLISH c {BIG}", ":1")
    publisher.send("SET a 1", "PUBLISH other x", "PUBLISH c x")
    await publisher.expect("+OK :0")
    assert await publisher.silent()
    if falls_silent:
        cluster.link("silence", "n2")
    else:
        socket_of(cluster, "n1", "n2").resume_writing()
        await subscriber.expect(f"{message(BIG)} {message('x')}")
    await publisher.expect(":1")
    assert not state_of(cluster, "n1").some_wait


async def test_an_invalidation_passes_the_messages_that_wait_for_a_slow_node(cluster, publisher):
    async with cluster.client("n2") as client:
        for command in (("HELLO", "3"), ("CLIENT", "TRACKING", "ON"), ("GET", "k"), ("SUBSCRIBE", "c")):
            await client.call(*command)
        arrived = []
        pubsub = state_of(cluster, "n2").pubsub
        stream = pubsub.nodes._streams.incoming["n1"]
        stream.handle = lambda commands: arrived.extend(argv[0] for argv in commands)
        socket_of(cluster, "n1", "n2").pause_writing()
        for _ in range(3):
            await publisher.ask("PUBLISH c x", ":1")
        await publisher.ask("SET k 1", "+OK")
        socket_of(cluster, "n1", "n2").resume_writing()
        await eventually(lambda: len(arrived) == 4)
        assert arrived == [b"M", b"T", b"M", b"M"]


async def test_a_node_that_stops_sends_its_last_messages(cluster, subscriber):
    socket = socket_of(cluster, "n1", "n2")
    socket.pause_writing()
    async with cluster.client("n1") as client:
        await client.ask("PUBLISH c x", ":1")
    asyncio.get_running_loop().call_later(0.3, socket.resume_writing)
    await cluster.nodes["n1"].server.stop(10)
    await subscriber.expect(message("x"))


@pytest.mark.parametrize("messages", [2, 5])
async def test_messages_wait_for_a_silent_node_up_to_a_limit(cluster, subscriber, publisher, monkeypatch, messages):
    monkeypatch.setattr(streams, "SILENT_BYTES", 25_000)
    socket_of(cluster, "n1", "n2").pause_writing()
    cluster.link("silence", "n2")
    for _ in range(messages):
        await publisher.call("PUBLISH", "c", BIG)
    assert ("n2" in state_of(cluster, "n1").pubsub.links) == (messages == 2)
    socket_of(cluster, "n1", "n2").resume_writing()
    cluster.link("recover", "n2")
    if messages == 2:
        await subscriber.expect(f"{message(BIG)} {message(BIG)}")
    else:
        assert await is_disconnected(subscriber)


@pytest.mark.parametrize("published_after", ["silence", "disconnect", None])
async def test_a_new_link_disconnects_subscribers_if_messages_were_lost(
    cluster, subscriber, publisher, published_after
):
    await publisher.ask("PUBLISH c x", ":1")
    await subscriber.expect(message("x"))
    for action in ("silence", "disconnect", "connect"):
        cluster.link(action, "n2")
        await publisher.call("PUBLISH", "c" if action == published_after else "other", "lost")
    await cluster.linked()
    if published_after:
        assert await is_disconnected(subscriber)
    else:
        await publisher.ask("PUBLISH c y", ":1")
        await subscriber.expect(message("y"))


@pytest.mark.parametrize(
    ("fault", "reason"),
    [
        ("exclusion", "this node is excluded from its cluster: it was removed"),
        ("leaderless", "this node has no leader"),
        ("missed", "n2 and n3 cannot reach each other"),
        ("silence", "Redis messages of n2 do not reach n1: the link is silent"),
    ],
)
async def test_a_node_that_is_cut_off_has_no_subscribers(cluster, subscriber, fault, reason):
    node = cluster.nodes["n2"]

    def use(fault):
        node.store.exclusion = "it was removed" if fault == "exclusion" else ""
        node.store.leaderless = fault == "leaderless"
        node.network.missed = ["n3"] if fault == "missed" else []
        cluster.link("silence" if fault == "silence" else "recover", "n2")
        cluster.lead(None if fault in ("exclusion", "leaderless") else "n1")

    async with cluster.client("n2") as client, cluster.client("n2") as target:
        await client.ask(f"CLIENT TRACKING ON REDIRECT {await target.call('CLIENT', 'ID')}", "+OK")
        change_facts(cluster, "n2", request_timeout=0.01)
        use(fault)
        assert await is_disconnected(subscriber)
        assert await is_disconnected(target)
        for command in ("SUBSCRIBE c", "PSUBSCRIBE c", "SSUBSCRIBE c", "PUBLISH c x", "SPUBLISH c x"):
            assert str(await client.call(*command.split())).startswith(f"CLUSTERDOWN {reason}")
        use(None)
        await client.ask("SUBSCRIBE c", SUBSCRIBED)


async def test_obstacles_are_only_those_between_a_follower_and_its_leader(cluster):
    def obstacles():
        return [node.server.obstacles() for node in cluster.nodes.values()]

    assert obstacles() == [[], [], []]
    cluster.link("disconnect", "n3")
    both = [
        f"Redis messages of {one} do not reach {two}: no channel is open" for one, two in (("n3", "n1"), ("n1", "n3"))
    ]
    await eventually(lambda: obstacles() == [[], [], both])
    cluster.lead(None)
    assert obstacles() == [[], [], []]
