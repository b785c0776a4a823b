"""Commands that a follower forwards to the leader, also when the leader changes, fails or does not answer."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import closing
from dataclasses import replace

import pytest
import redis.asyncio

from elastickv.config import RedisSettings
from elastickv.errors import Fault, KvError
from elastickv.kv.ports import Leader
from elastickv.redis_api.client.forwarding.forwarder import COPY_SECONDS
from elastickv.redis_api.codecs.replies import reply_end
from elastickv.redis_api.codecs.resp import Parser, encode_command
from tests.kit.clients.socket_client import SocketClient
from tests.kit.clusters.redis_cluster import RAFT, RedisCluster
from tests.kit.event_loop import pass_time, until_idle
from tests.kit.eventually import eventually

DOWN = b"-CLUSTERDOWN no leader, or no majority of the members can be reached\r\n"

in_format_1 = pytest.mark.parametrize("format_version", [1])
"""test_relay.py has what the relay does instead."""


@pytest.fixture(params=[1, 2])
def format_version(request):
    return request.param


@pytest.fixture
async def peer(cluster: RedisCluster) -> AsyncIterator[SocketClient]:
    peer = await SocketClient.open(cluster.ports["n2"])
    yield peer
    peer.writer.close()


@pytest.fixture
async def fake_leader(cluster: RedisCluster, peer: SocketClient):
    """After `await fake_leader(serve)`, `serve(reader, writer)` gets the connections that n2 opens to n1."""
    servers = []

    async def start(serve):
        server = await asyncio.start_server(serve, "127.0.0.1", 0)
        servers.append(server)
        ports = cluster.ports | {"n1": server.sockets[0].getsockname()[1]}
        state = cluster.nodes["n2"].server.state
        state.facts = replace(state.facts, redis_map={RAFT[name]: f"127.0.0.1:{port}" for name, port in ports.items()})

    yield start
    # From Python 3.12 on, `wait_closed` waits for all connections, and n2 keeps a connection as long as its client.
    peer.writer.close()
    for server in servers:
        server.close()
        await asyncio.wait_for(server.wait_closed(), 10)


async def test_replies_stay_in_order(peer: SocketClient) -> None:
    peer.send("SET a 1", "INCR a", "PING", "GET a", "NOPE", "GET", "ECHO x", "SET b x", "INCR b")
    await peer.expect_only(
        b"+OK\r\n:2\r\n+PONG\r\n$1\r\n2\r\n-ERR unknown command 'NOPE', with args beginning with: \r\n"
        b"-ERR wrong number of arguments for 'get' command\r\n$1\r\nx\r\n+OK\r\n"
        b"-ERR value is not an integer or out of range\r\n"
    )


async def test_no_reply_overtakes_that_to_a_change_of_users(peer: SocketClient) -> None:
    """The follower answers ACL SETUSER later than the leader, when it has applied the change itself."""
    peer.send("INCR a", "ACL SETUSER u on", "PING", "ECHO x")
    await peer.expect_only(b":1\r\n+OK\r\n+PONG\r\n$1\r\nx\r\n")


@pytest.mark.parametrize("format_version", [1, 2, 3])
@pytest.mark.parametrize("change", ["ACL SETUSER u on", "CONFIG SET maxmemory-samples 7"])
@pytest.mark.parametrize("postponed", [[], ["CLIENT SETNAME me"]])
async def test_a_transaction_that_changes_users_or_settings_waits_until_the_follower_has_them(
    cluster: RedisCluster, peer: SocketClient, change: str, postponed: list[str]
) -> None:
    """Otherwise AUTH or CONFIG GET, in the transaction or after it, would not see the change."""
    waiting, applied = asyncio.Event(), asyncio.Event()

    async def read_barrier(*, timeout: float) -> None:
        waiting.set()
        await applied.wait()

    cluster.store("n2").read_barrier = read_barrier
    peer.send("INCR a", "MULTI", change, *postponed, "EXEC", "PING")
    await peer.expect_only(b":1\r\n+OK\r\n" + b"+QUEUED\r\n" * (1 + len(postponed)))
    await eventually(waiting.is_set)
    assert await peer.silent()
    assert b"me" not in [one.name for one in cluster.nodes["n2"].server.hub.clients.values()]
    applied.set()
    await peer.expect_only(b"*%d\r\n" % (1 + len(postponed)) + b"+OK\r\n" * (1 + len(postponed)) + b"+PONG\r\n")


async def test_big_pipelines_and_values(peer: SocketClient) -> None:
    value = "v" * 300_000
    peer.send(f"SET big {value}")
    await peer.expect_only(b"+OK\r\n")
    peer.send(*["GET big"] * 20)
    await peer.expect_only(b"$300000\r\n%b\r\n" % value.encode() * 20)
    peer.send(*[f"SET k{number} {number}" for number in range(6000)])
    await peer.expect_only(b"+OK\r\n" * 6000)


@in_format_1
async def test_database_protocol_and_name_are_forwarded(cluster: RedisCluster, peer: SocketClient) -> None:
    peer.send("SELECT 5", "SET a five", "SELECT 0", "GET a", "SELECT 5", "GET a", "CLIENT SETNAME me")
    await peer.expect_only(b"+OK\r\n+OK\r\n+OK\r\n$-1\r\n+OK\r\n$4\r\nfive\r\n+OK\r\n")
    peer.send("GET none")
    await peer.expect_only(b"$-1\r\n")
    names = [session.name for session in cluster.nodes["n1"].server.hub.clients.values()]
    assert names == [b"me"]
    client = redis.asyncio.Redis(port=cluster.ports["n2"], protocol=3, db=5)
    assert await client.get("a") == b"five"
    assert await client.get("none") is None
    await client.aclose()


async def test_a_transaction_is_forwarded_as_one_command(cluster: RedisCluster, peer: SocketClient) -> None:
    peer.send("MULTI", "SET a 1", "INCR a", "EXEC", "GET a")
    await peer.expect_only(b"+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n:2\r\n$1\r\n2\r\n")
    peer.send("MULTI", "SET a", "EXEC")
    await peer.expect_only(
        b"+OK\r\n-ERR wrong number of arguments for 'set' command\r\n"
        b"-EXECABORT Transaction discarded because of previous errors.\r\n"
    )
    peer.send("MULTI", "EXEC", "EXEC", "MULTI", "DISCARD")
    await peer.expect_only(b"+OK\r\n*0\r\n-ERR EXEC without MULTI\r\n+OK\r\n+OK\r\n")


async def test_transactions_with_commands_that_the_follower_answers(peer: SocketClient) -> None:
    peer.send("MULTI", "SET a 1", "SELECT 3", "SET a three", "ECHO here", "GET a", "EXEC", "GET a")
    await peer.expect_only(
        b"+OK\r\n" + b"+QUEUED\r\n" * 5 + b"*5\r\n+OK\r\n+OK\r\n+OK\r\n$4\r\nhere\r\n$5\r\nthree\r\n$5\r\nthree\r\n"
    )


@pytest.mark.parametrize("format_version", [1, 7])
async def test_a_client_returns_from_the_database_that_its_transaction_has_selected(peer: SocketClient) -> None:
    peer.send("SET a zero", "MULTI", "SELECT 1", "SET a one", "EXEC", "SELECT 0", "GET a")
    await peer.expect("+OK +OK +QUEUED +QUEUED *2 +OK +OK +OK $4 zero")


async def test_watch(cluster: RedisCluster, peer: SocketClient) -> None:
    direct = redis.asyncio.Redis(port=cluster.ports["n1"])
    peer.send("SET k 1", "WATCH k", "MULTI", "INCR k")
    await peer.expect_only(b"+OK\r\n+OK\r\n+OK\r\n+QUEUED\r\n")
    await direct.set("k", 7)
    peer.send("EXEC", "WATCH k", "MULTI", "INCR k", "EXEC")
    await peer.expect_only(b"*-1\r\n+OK\r\n+OK\r\n+QUEUED\r\n*1\r\n:8\r\n")
    peer.send("WATCH k", "UNWATCH")
    await peer.expect_only(b"+OK\r\n+OK\r\n")
    await direct.set("k", 9)
    peer.send("MULTI", "GET k", "EXEC")
    await peer.expect_only(b"+OK\r\n+QUEUED\r\n*1\r\n$1\r\n9\r\n")
    peer.send("WATCH k", "MULTI", "EXEC", "WATCH k")
    await peer.expect_only(b"+OK\r\n+OK\r\n*0\r\n+OK\r\n")
    await direct.set("k", 10)
    peer.send("MULTI", "EXEC")
    await peer.expect_only(b"+OK\r\n*-1\r\n")
    await direct.aclose()


async def test_a_lost_watch_makes_exec_nil(cluster: RedisCluster, peer: SocketClient) -> None:
    peer.send("SET k 1", "WATCH k", "MULTI", "INCR k")
    await peer.expect_only(b"+OK\r\n+OK\r\n+OK\r\n+QUEUED\r\n")
    cluster.lead("n3")
    await until_idle()
    peer.send("EXEC", "GET k")
    await peer.expect_only(b"*-1\r\n$1\r\n1\r\n")


async def test_a_watch_at_a_former_leader_makes_exec_nil(cluster: RedisCluster) -> None:
    async with cluster.client("n1") as client, cluster.client("n3") as other:
        await client.ask("WATCH k", "+OK")
        cluster.lead("n3")
        await other.ask("SET k 1", "+OK")
        client.send("MULTI", "INCR k", "EXEC", "GET k", "MULTI", "INCR k", "EXEC")
        await client.expect("+OK +QUEUED *-1 $1 1 +OK +QUEUED *1 :2")


@in_format_1
async def test_commands_that_were_not_executed_are_sent_to_the_new_leader(
    cluster: RedisCluster, peer: SocketClient
) -> None:
    peer.send("SET a 1")
    await peer.expect_only(b"+OK\r\n")
    # n2 has not heard of the change yet.
    cluster.store("n1").change(serving=False, leader=None)
    peer.send("INCR a", "INCR a", "MULTI", "INCR a", "EXEC")
    await eventually(lambda: cluster.nodes["n2"].server.state.stats.forward_retries >= 2)
    assert await peer.silent(0.1)
    cluster.lead("n3")
    await peer.expect_only(b":2\r\n:3\r\n+OK\r\n+QUEUED\r\n*1\r\n:4\r\n")


async def test_writes_that_the_leader_dropped_are_repeated(cluster: RedisCluster, peer: SocketClient) -> None:
    leader = cluster.store("n1")
    leader.hold = True
    peer.send("SET a 1", "SET b 2")
    await eventually(lambda: leader.tickets)
    cluster.lead("n3")
    for ticket in leader.tickets:
        ticket.fail(KvError(Fault.NOT_LEADER))
    await peer.expect_only(b"+OK\r\n+OK\r\n")


@pytest.mark.parametrize("request_timeout", [3600])
async def test_the_reply_to_a_repeated_command_is_still_skipped(cluster, peer):
    leader = cluster.store("n1")
    leader.hold = True
    peer.send("CLIENT REPLY SKIP", "SET a 1", "GET a")
    await eventually(lambda: leader.tickets)
    cluster.lead("n3")
    leader.tickets[0].fail(KvError(Fault.NOT_LEADER))
    await peer.expect_only(b"$1\r\n1\r\n")


@in_format_1
async def test_after_a_lost_connection_reads_are_repeated_and_writes_are_not(
    cluster: RedisCluster, peer: SocketClient
) -> None:
    peer.send("SET a 1")
    await peer.expect_only(b"+OK\r\n")
    leader = cluster.store("n1")
    leader.hold_reads = True
    peer.send("GET a", "SET a 2", "GET a", "MULTI", "GET a", "EXEC", "MULTI", "SET c 1", "EXEC")
    await eventually(lambda: leader.tickets)
    for session in list(cluster.nodes["n1"].server.hub.clients.values()):
        session.link.abort()
    cluster.lead("n3")
    # The fake leader executed it before it stopped responding, but the follower cannot know that.
    read = b"$1\r\n2\r\n"
    await peer.expect_only(
        b"-CLUSTERDOWN the leader did not answer in time; nothing was changed\r\n"  # it would see the later SET
        b"-ERR outcome unknown: the connection to the leader was lost after the command was sent\r\n"
        + read
        + b"+OK\r\n+QUEUED\r\n*1\r\n"
        + read
        + b"+OK\r\n+QUEUED\r\n*1\r\n+OK\r\n"
    )


@pytest.mark.parametrize("request_timeout", [1.0])
async def test_without_a_leader_commands_fail_in_time(cluster: RedisCluster, peer: SocketClient) -> None:
    cluster.lead(None)
    peer.send("SET a 1", "PING", "GET a")
    await peer.expect_only(DOWN + b"+PONG\r\n" + DOWN)


@in_format_1
@pytest.mark.parametrize("request_timeout", [1.0])
async def test_a_leader_that_does_not_answer(cluster: RedisCluster, peer: SocketClient) -> None:
    cluster.store("n1").hold_reads = True
    peer.send("GET a", "SET a 1")
    assert await peer.reader.readline() == b"-CLUSTERDOWN the leader did not answer in time; nothing was changed\r\n"
    assert (await peer.reader.readline()).startswith(b"-ERR outcome unknown")


@in_format_1
@pytest.mark.parametrize(("command", "reply"), [("LCS a b LEN", ":0"), ("MGET a b", "*2 $-1 $-1")])
@pytest.mark.parametrize("request_timeout", [1.0])
async def test_a_leader_may_read_several_strings_for_longer_than_the_timeout(cluster, peer, command, reply):
    store, hub = cluster.store("n1"), cluster.nodes["n2"].server.hub
    store.hold_reads = True
    peer.send(command)
    await eventually(lambda: store.tickets)
    (session,) = hub.clients.values()
    session.link.continue_waiting(hub.loop.time() + 10)
    store.tickets[0].release()
    await peer.expect(reply)


@pytest.mark.parametrize(("command", "reply"), [("SUNIONSTORE a b", ":0"), ("SPOP a 9", "*0")])
@pytest.mark.parametrize("in_multi", [False, True])
@pytest.mark.parametrize("request_timeout", [1.0])
async def test_a_leader_may_work_on_many_elements_for_longer_than_the_timeout(cluster, peer, command, reply, in_multi):
    """The follower answered "outcome unknown", or that the leader was silent."""
    begun, go_on = cluster.suspend("n1", command.split()[0].encode())
    peer.send(*(["MULTI", command, "EXEC"] if in_multi else [command]))
    if in_multi:
        await peer.expect_only(b"+OK\r\n+QUEUED\r\n")
    await begun.wait()
    assert await peer.silent(1.5)
    go_on.set()
    await peer.expect(f"*1 {reply}" if in_multi else reply)


async def test_the_follower_becomes_the_leader(cluster: RedisCluster, peer: SocketClient) -> None:
    peer.send("SET a 1")
    await peer.expect_only(b"+OK\r\n")
    cluster.lead("n2")
    peer.send("INCR a")
    await peer.expect_only(b":2\r\n")
    cluster.lead("n1")
    peer.send("INCR a")
    await peer.expect_only(b":3\r\n")


@in_format_1
@pytest.mark.parametrize("request_timeout", [10.0])
async def test_an_old_refusal_does_not_shorten_the_time_to_wait_for_a_leader(
    cluster: RedisCluster, peer: SocketClient
) -> None:
    peer.send("SET a 1")
    await peer.expect_only(b"+OK\r\n")
    cluster.store("n1").change(serving=False, leader=None)
    peer.send("INCR a")
    await eventually(lambda: cluster.nodes["n2"].server.state.stats.forward_retries)
    cluster.lead("n2")
    await peer.expect_only(b":2\r\n")
    await pass_time(11)
    cluster.lead(None)
    peer.send("INCR a")
    assert await peer.silent(5)
    cluster.lead("n3")
    await peer.expect_only(b":3\r\n")


@in_format_1
async def test_the_leaders_address_is_taken_from_the_configuration(cluster: RedisCluster, peer: SocketClient) -> None:
    state = cluster.nodes["n2"].server.state
    state.facts = replace(state.facts, redis_map={})
    leader = Leader("n1", RAFT["n1"], redis_address=f"127.0.0.1:{cluster.ports['n1']}")
    cluster.store("n2").change(serving=False, leader=leader)
    peer.send("INCR a")
    await peer.expect_only(b":1\r\n")


async def test_a_removed_node_refuses_commands_at_once(cluster: RedisCluster, peer: SocketClient) -> None:
    cluster.store("n2").change(serving=False, leader=None)
    cluster.store("n2").exclusion = "removed: it was removed"
    cluster.nodes["n2"].control.become()
    peer.send("GET a", "PING")
    await peer.expect_only(b"-CLUSTERDOWN this node is excluded from its cluster: removed: it was removed\r\n+PONG\r\n")


async def test_a_refused_exec_ends_the_transaction(cluster: RedisCluster, peer: SocketClient) -> None:
    cluster.store("n2").change(serving=False, leader=None)
    cluster.store("n2").exclusion = "removed: it was removed"
    cluster.nodes["n2"].control.become()
    peer.send("MULTI", "GET a", "EXEC", "PING")
    refused = b"-CLUSTERDOWN this node is excluded from its cluster: removed: it was removed\r\n"
    await peer.expect_only(b"+OK\r\n+QUEUED\r\n" + refused + b"+PONG\r\n")


@in_format_1
async def test_the_error_names_a_leader_without_an_address(cluster: RedisCluster, peer: SocketClient) -> None:
    cluster.store("n1").change(serving=False, leader=None)
    cluster.store("n2").change(serving=False, leader=Leader("n9", "10.0.0.9:50051"))
    peer.send("GET a", "PING")
    await peer.expect_only(
        b"-ERR the leader n9 at 10.0.0.9:50051 has no Redis listener that other nodes can reach: give it a "
        b"--redisAddress that is not on loopback, or name it in this node's --raftRedisMap\r\n+PONG\r\n"
    )


@pytest.mark.parametrize(
    ("part", "cut"),
    [
        (b"", False),
        (b"$1\r\na\r\n", False),
        (b"-NOTL", False),
        (b"*2\r\n$1\r\na\r\n", True),
        (b"*2\r\n", True),
        (b"$5\r\nab", True),
        (b"$5\r\n", True),
        (b"+O", True),
        (b":1", True),
        (b"*1\r\n-NOTL", True),
        (b"$9\r\n\r\n-NOTL", True),
    ],
)
@in_format_1
async def test_the_client_is_disconnected_after_half_a_reply(
    cluster: RedisCluster, peer: SocketClient, fake_leader, part: bytes, cut: bool
) -> None:
    asked = asyncio.Event()

    async def die_half_way(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.read(1000)
        writer.write(b"+OK\r\n")
        await reader.read(1000)
        asked.set()
        writer.write(part)
        await until_idle()
        writer.close()

    await fake_leader(die_half_way)
    peer.send("GET a", "GET b")
    await asked.wait()
    cluster.lead("n3")
    got = b""
    async with asyncio.timeout(30):
        while got.count(b"$-1\r\n") + got.count(b"$1\r\n") < 2:
            chunk = await peer.reader.read(1000)
            if not chunk:
                break
            got += chunk
    if cut:
        assert got == part.removesuffix(b"-NOTL")
    else:
        assert got == part.removesuffix(b"-NOTL") + b"$-1\r\n" * (2 - part.count(b"$1\r\n"))


async def test_an_error_of_a_script_never_repeats_a_command(peer: SocketClient) -> None:
    peer.writer.write(
        encode_command([b"EVAL", b"redis.call('INCR', 'a') return redis.error_reply('NOTLEADER just a text')", b"0"])
    )
    await peer.expect_only(b"-NOTLEADER just a text\r\n")
    peer.send("GET a")
    await peer.expect_only(b"$1\r\n1\r\n")


async def test_a_deeply_nested_reply_is_forwarded(cluster: RedisCluster, peer: SocketClient) -> None:
    """The follower could not read it, and closed the connection."""
    nested = [b"EVAL", b"local t = {} for _ = 1, 1e5 do t = {t} end return t", b"0"]
    end = b"*1\r\n-ERR reached lua stack limit\r\n"
    direct = await SocketClient.open(cluster.ports["n1"])
    replies = []
    for client in (direct, peer):
        client.writer.write(encode_command(nested) + encode_command([b"MULTI"]) + encode_command(nested))
        client.writer.write(encode_command([b"EXEC"]))
        async with asyncio.timeout(10):
            replies.append([await client.reader.readuntil(end) for _ in range(2)])
    direct.writer.close()
    assert replies[0] == replies[1]
    alone, in_exec = replies[0]
    assert alone.startswith(b"*1\r\n*1\r\n")
    assert in_exec == b"+OK\r\n+QUEUED\r\n*1\r\n" + alone


@in_format_1
@pytest.mark.parametrize("request_timeout", [1.0])
async def test_notleader_is_not_retried_for_longer_than_the_timeout(peer: SocketClient, fake_leader) -> None:
    attempts = 0

    async def refuse(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        nonlocal attempts
        attempts += 1
        # The connection may be closed again before anything is sent.
        for session in Parser(1000).feed(await reader.read(1000)):
            writer.write(b"+OK\r\n")
            await reader.read(1000)
            writer.write(b"-NOTLEADER %b\r\n" % session[8])
        writer.close()

    await fake_leader(refuse)
    peer.send("SET a 1")
    await peer.expect_only(DOWN)
    assert attempts > 1


@in_format_1
@pytest.mark.parametrize("request_timeout", [20.0])
async def test_a_command_that_times_out_during_a_retry_is_never_sent(peer: SocketClient, fake_leader) -> None:
    connections = asyncio.Queue()
    await fake_leader(lambda reader, writer: connections.put_nowait(SocketClient(reader, writer)))
    peer.send("SET late 1")
    first = await connections.get()
    with closing(first.writer):
        assert b"ELASTICKV.SESSION" in await first.reader.read(1000)
        await pass_time(10)
        first.writer.write(b"-NOTLEADER\r\n")
    retry = await connections.get()
    with closing(retry.writer):
        assert b"ELASTICKV.SESSION" in await retry.reader.read(1000)
        await pass_time(11)
        await peer.expect_only(DOWN)
        retry.writer.write(b"+OK\r\n")
        assert await retry.silent()
        peer.send("GET next")
        await retry.expect_only(encode_command([b"GET", b"next"]))


@in_format_1
async def test_a_leader_that_has_lost_its_data_is_replaced_without_errors(
    cluster: RedisCluster, peer: SocketClient
) -> None:
    """It does not know the secret of the cluster any more, and the other nodes have not elected a leader yet."""
    state, other = cluster.nodes["n1"].server.state, cluster.nodes["n2"].server.state
    other.facts = replace(other.facts, request_timeout=10.0)
    facts, state.facts = state.facts, replace(state.facts, node_secret=lambda: b"")
    peer.send("SET a 1")
    assert await peer.silent(1.2 * COPY_SECONDS)
    state.facts = facts
    await peer.expect_only(b"+OK\r\n")


@in_format_1
async def test_a_former_leader_lets_the_other_node_close_the_connection(cluster: RedisCluster) -> None:
    """Otherwise a command that is on its way would reset it, and the other node could lose NOTLEADER."""
    link = await SocketClient.open(cluster.ports["n1"])
    name = [b"ELASTICKV.SESSION", b"n2", b"0", b"2", b"", b"0", b"default", b"127.0.0.1:1", b"token", b"between-nodes"]
    link.writer.write(encode_command(name))
    await link.expect_only(b"+OK\r\n")
    cluster.store("n1").change(serving=False, leader=None)
    link.send("SET a 1")
    await link.expect_only(b"-NOTLEADER token\r\n")
    for _ in range(3):
        link.send("SET a 2")
        assert await link.silent(0.1)
    link.writer.close()
    await eventually(lambda: not cluster.nodes["n1"].server.hub.clients)
    assert cluster.store("n1").view.get(b"a") is None


async def test_forwarded_sessions_need_the_password() -> None:
    cluster = RedisCluster(replace(RedisSettings(), require_pass="secret"))
    await cluster.start()
    client = redis.asyncio.Redis(port=cluster.ports["n2"], password="secret")
    assert await client.set("a", 1)
    assert await client.get("a") == b"1"
    await client.aclose()
    await cluster.stop()


async def test_client_reply_off(peer: SocketClient) -> None:
    peer.send("CLIENT REPLY OFF", "SET a 1", "CLIENT REPLY ON", "CLIENT REPLY SKIP", "SET a 2", "GET a")
    await peer.expect_only(b"+OK\r\n$1\r\n2\r\n")


@pytest.mark.parametrize(
    "value",
    [
        b"+OK\r\n",
        b":1\r\n",
        b"$-1\r\n",
        b"$3\r\na\r\n\r\n",
        b"*2\r\n*1\r\n:1\r\n$0\r\n\r\n",
        b"%1\r\n+a\r\n*0\r\n",
        b"_\r\n",
        b"=5\r\ntxt:a\r\n",
        b"*-1\r\n",
        b"~1\r\n#t\r\n",
        b",1.5\r\n",
    ],
)
def test_the_end_of_a_reply(value: bytes) -> None:
    assert reply_end(b"xx" + value + b"$1\r\na\r\n", 2) == 2 + len(value)


async def test_monitor_does_not_show_the_secret_of_the_nodes(cluster: RedisCluster, peer: SocketClient) -> None:
    leader = await SocketClient.open(cluster.ports["n1"])
    monitor = await SocketClient.open(cluster.ports["n1"])
    leader.send("CONFIG SET slowlog-log-slower-than 0")
    await leader.expect_only(b"+OK\r\n")
    monitor.send("MONITOR")
    await monitor.expect_only(b"+OK\r\n")
    peer.send("SET a 1", "SELECT 1", "GET a")
    await peer.expect_only(b"+OK\r\n+OK\r\n$-1\r\n")
    leader.send("SLOWLOG GET", "CLIENT LIST", "ACL LIST", "ACL LOG", "CONFIG GET *", "INFO everything", "ECHO the-end")
    seen = await leader.reader.readuntil(b"the-end")
    leader.send("GET last")
    seen += await monitor.reader.readuntil(b'"last"')
    assert b"SET" in seen
    assert b"between-nodes" not in seen
    for one in (leader, monitor):
        one.writer.close()
