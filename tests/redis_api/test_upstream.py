"""The connection of a follower's client to the leader, in a cluster of format 1."""

import asyncio
import logging
from unittest.mock import AsyncMock, Mock

import pytest

from elastickv.errors import Fault, KvError
from elastickv.formats import Since
from elastickv.kv.ports import Leader
from elastickv.redis_api.client.format_1.forwarder import BLOCKED_CHECK_SECONDS, OLD_LEADER_SECONDS, Format1Forwarder
from elastickv.redis_api.client.format_1.upstream import Upstream
from tests.kit.clients.resp import OK, decode, pipeline
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.event_loop import pass_time, until_idle
from tests.kit.eventually import eventually
from tests.kit.fakes.wire import Wire

TIMEOUT = 3600


@pytest.fixture
async def node(monkeypatch):
    """A follower. The test plays the leader."""

    async def connect(address, protocol, *_):
        upstream = protocol()
        upstream.connection_made(Wire())
        return upstream

    monkeypatch.setattr("elastickv.redis_api.client.format_1.forwarder.connect", connect)
    node = RedisNode(node_id="n2", request_timeout=TIMEOUT)
    node.store.view.format_version = 1
    node.store.change(serving=False, leader=Leader("n1", "raft", redis_address="redis"))
    yield node
    await node.stop()


async def opened(client, reply=OK):
    """Wait for the client's connection to the leader, and give this reply to ELASTICKV.SESSION."""
    await eventually(lambda: isinstance(client.connection.forwarder, Format1Forwarder), pause=0)
    forwarder = client.connection.forwarder
    await eventually(lambda: forwarder.upstream and forwarder.upstream.syncing, pause=0)
    upstream = forwarder.upstream
    upstream.transport.take()
    upstream.data_received(reply)
    return upstream


def time_out(client):
    client.connection.forwarder.continue_waiting(asyncio.get_running_loop().time() + 2 * TIMEOUT)


@pytest.mark.parametrize("commands", [1, 2])
def test_no_part_of_a_refusal_reaches_the_client_wherever_it_is_cut(commands):
    for cut in range(1, 50):
        forwarder = Mock()
        upstream = Upstream(forwarder, "leader")
        upstream.connection_made(Mock())
        upstream.send(b"", [[b"PING"]] * commands, 0, writes=False)
        data = f"+OK\r\n-NOTLEADER {upstream.refusal}\r\n".encode()
        upstream.data_received(data[:cut])
        upstream.data_received(data[cut:])
        assert b"".join(call.args[1] for call in forwarder.replies.call_args_list) == b"+OK\r\n"
        forwarder.upstream_lost.assert_called_once_with(upstream, refused=True)


@pytest.mark.parametrize("too_late", [False, True])
async def test_a_client_learns_why_the_leader_refuses_its_node(node, client, too_late):
    client.send("INCR a")
    upstream = await opened(client, b"")
    node.store.leaderless = too_late
    node.server.hub.wake()
    upstream.data_received(b"-ERR max number of clients reached\r\n")
    (reply,) = (await client.later()).splitlines()
    assert reply.startswith(b"-CLUSTERDOWN" if too_late else b"-ERR the leader refuses this node: ERR max number")


async def test_a_command_waits_until_the_leader_can_be_reached(client, monkeypatch, caplog):
    caplog.set_level(logging.DEBUG, Format1Forwarder.__module__)
    with monkeypatch.context() as patch:
        connect = AsyncMock(side_effect=KvError(Fault.NO_QUORUM, "redis is not reachable"))
        patch.setattr("elastickv.redis_api.client.format_1.forwarder.connect", connect)
        client.send("INCR a")
        await eventually(lambda: connect.await_count >= 2)
        assert (client.wire.written, client.wire.closed) == (b"", False)
    upstream = await opened(client)
    assert upstream.transport.take() == pipeline("INCR a")
    upstream.data_received(b":1\r\n")
    assert client.wire.take() == b":1\r\n"
    assert set(caplog.messages) == {"the leader's Redis listener at redis is not reachable"}


async def test_a_leader_that_does_not_accept_the_session_in_time_gets_no_command(client):
    client.send("INCR a")
    upstream = await opened(client, b"")
    time_out(client)
    assert client.wire.take().startswith(b"-CLUSTERDOWN no leader")
    assert (upstream.transport.closed, upstream.transport.written) == (True, b"")


@pytest.mark.parametrize(("data", "passed_on"), [(b"?\r\n", False), (b">1\r\n+news\r\n", True)])
async def test_neither_a_push_nor_malformed_data_count_as_a_reply(client, data, passed_on):
    client.send("INCR a", "PING")
    upstream = await opened(client)
    upstream.data_received(data)
    assert client.wire.take() == (data if passed_on else b"")
    assert client.wire.closed == upstream.transport.closed != passed_on


async def test_a_reply_that_the_follower_completes_may_arrive_in_parts(client):
    client.send("MULTI", "PING", "INCR a", "EXEC")
    upstream = await opened(client)
    for part in (b"*1\r\n", b":1\r\n"):
        upstream.data_received(part)
    assert client.wire.take() == b"*2\r\n+PONG\r\n:1\r\n"


async def test_commands_wait_while_the_leader_does_not_read(client):
    client.send("INCR a")
    upstream = await opened(client)
    upstream.pause_writing()
    client.send("INCR b")
    assert upstream.transport.take() == pipeline("INCR a")
    upstream.resume_writing()
    assert upstream.transport.take() == pipeline("INCR b")


async def test_replies_wait_at_the_leader_for_any_time_while_the_client_does_not_read(client):
    client.send("INCR a")
    client.connection.pause_writing()  # also before there is a connection
    client.connection.resume_writing()
    upstream = await opened(client)
    client.connection.pause_writing()
    time_out(client)
    assert not upstream.transport.reading
    client.connection.resume_writing()
    assert upstream.transport.reading
    upstream.data_received(b":1\r\n")
    assert client.wire.take() == b":1\r\n"


async def test_the_reply_to_a_change_of_users_outlasts_the_leader(node, client):
    node.store.read_barrier = Mock(side_effect=KvError(Fault.NO_QUORUM))
    client.send("ACL SETUSER u on", "INCR a")
    upstream = await opened(client)
    upstream.data_received(OK)
    upstream.connection_lost(None)
    assert (await opened(client)).transport.take() == pipeline("INCR a")
    assert client.wire.take() == OK


@pytest.mark.parametrize("waits_for", ["leader", "connection", "copy"])
async def test_a_node_that_stops_leaves_no_task_of_a_client(node, client, waits_for):
    node.store.read_barrier = lambda timeout: asyncio.Future()
    if waits_for == "leader":
        node.store.known_leader = None
    client.send("ACL SETUSER u on")
    if waits_for == "copy":
        (await opened(client)).data_received(OK)
    client.connection.abort()
    client.connection.connection_lost(None)
    node.server.hub.stop()
    await until_idle()
    assert (asyncio.all_tasks(), client.connection.forwarder.upstream) == ({asyncio.current_task()}, None)


async def test_the_memory_of_clients_is_limited(node, client):
    client.send("INCR a")
    await opened(client)
    node.store.budget.set_limit(1 << 20)
    client.receive(b"*2\r\n$4\r\nECHO\r\n$9000000\r\n" + bytes(2 << 20))
    assert (client.wire.closed, client.state.stats.evicted_clients) == (True, 1)


@pytest.mark.parametrize("is_lost", [False, True])
async def test_replies_stay_at_the_leader_while_the_client_reads_none(client, is_lost):
    client.send("GET a", "GET b")
    upstream = await opened(client)
    client.connection.pause_writing()
    upstream.data_received(b"$1\r\na\r\n")
    assert not upstream.transport.reading
    if is_lost:
        upstream.connection_lost(None)
    time_out(client)  # the time of a slow client does not count against the leader
    client.connection.resume_writing()
    assert upstream.transport.reading != is_lost
    (await opened(client) if is_lost else upstream).data_received(b"$1\r\nb\r\n")
    await until_idle()
    assert client.wire.take() == b"$1\r\na\r\n$1\r\nb\r\n"


async def test_a_read_that_a_former_leader_does_not_answer_goes_to_the_new_leader(node, client):
    client.send("GET a")
    former = await opened(client)
    node.store.change(serving=False, leader=Leader("n3", "other-raft", redis_address="other-redis"))
    await pass_time(2 * OLD_LEADER_SECONDS)
    upstream = await opened(client)
    assert (former.transport.closed, upstream.address) == (True, "other-redis")
    assert upstream.transport.take() == pipeline("GET a")


async def test_a_client_that_is_blocked_at_a_silent_former_leader_is_disconnected(node, client):
    client.send("BLPOP a 0")
    await opened(client)
    await pass_time(2 * BLOCKED_CHECK_SECONDS)
    assert not client.wire.closed
    node.store.change(serving=False, leader=Leader("n3", "other-raft", redis_address="other-redis"))
    await pass_time(BLOCKED_CHECK_SECONDS + 2 * OLD_LEADER_SECONDS)
    assert (client.wire.closed, client.wire.written) == (True, b"")


@pytest.mark.parametrize(("format_version", "origin"), [(1, b"n2"), (Since.CLIENT_ADDRESSES, b"n2 192.0.2.1:5000")])
async def test_the_leader_gets_the_address_of_the_client_only_if_its_format_has_it(
    node, client, format_version, origin
):
    client.send("GET a")
    upstream = await opened(client)
    upstream.transport.take()
    session = client.connection.session
    node.store.view.format_version, session.address = format_version, b"192.0.2.1:5000"
    upstream.sync(session)
    assert decode(upstream.transport.take())[:2] == [b"ELASTICKV.SESSION", origin]
