"""Commands that a follower forwards to the leader, also when the leader changes, fails or does not answer."""

import asyncio
from collections.abc import AsyncIterator
from dataclasses import replace

import pytest
import redis.asyncio

from elastickv.config import RedisSettings
from elastickv.errors import Fault, KvError
from elastickv.redis_api.codecs.replies import reply_end
from elastickv.redis_api.codecs.resp import encode_command
from tests.kit.clients.socket_client import SocketClient
from tests.kit.clusters.redis_cluster import RedisCluster
from tests.kit.event_loop import until_idle
from tests.kit.eventually import eventually

DOWN = b"-CLUSTERDOWN no leader, or no majority of the members can be reached\r\n"


@pytest.fixture
async def peer(cluster: RedisCluster) -> AsyncIterator[SocketClient]:
    peer = await SocketClient.open(cluster.ports["n2"])
    yield peer
    peer.writer.close()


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


@pytest.mark.parametrize("request_timeout", [1.0])
async def test_without_a_leader_commands_fail_in_time(cluster: RedisCluster, peer: SocketClient) -> None:
    cluster.lead(None)
    peer.send("SET a 1", "PING", "GET a")
    await peer.expect_only(DOWN + b"+PONG\r\n" + DOWN)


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


@pytest.mark.parametrize("name", ["n1", "n2"])
@pytest.mark.parametrize(
    "command",
    ["SESSION n9 0 2 x 0 default o word pw", "PEER n9 pw", "REQUIREPASS n9 0 pw", "UNBLOCK ERROR", "QUEUED 1"],
)
async def test_the_redis_port_has_no_commands_for_nodes(cluster: RedisCluster, name: str, command: str) -> None:
    async with cluster.client(name) as client:
        client.send(f"ELASTICKV.{command}")
        reply = await client.reader.readline()
    # A joining node of 0.7.0 tries again after NOTLEADER, and would show any other error to its clients.
    assert reply.startswith(b"-ERR unknown command" if command == "QUEUED 1" else b"-NOTLEADER ")
    assert b"pw" not in reply
