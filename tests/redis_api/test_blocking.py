"""Blocking commands on one node: their order, the commit before the reply, and every way in which they can end."""

import socket
from types import SimpleNamespace

import pytest

from elastickv.errors import Fault, KvError, NotServing
from elastickv.kv.ports import Leader
from elastickv.redis_api.client.sockets import BLOCKED_IDLE_SECONDS
from elastickv.redis_api.codecs.resp import encode_command
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.event_loop import pass_time
from tests.kit.eventually import eventually, turns
from tests.kit.fakes.wire import Wire

NIL = b"*-1\r\n"


@pytest.fixture
async def clients(node: RedisNode) -> list[DirectClient]:
    return [DirectClient(node) for _ in range(5)]


@pytest.fixture
async def other(node: RedisNode) -> DirectClient:
    return DirectClient(node)


def popped(key: str, element: str) -> bytes:
    return b"*2\r\n$%d\r\n%b\r\n$%d\r\n%b\r\n" % (len(key), key.encode(), len(element), element.encode())


async def test_the_client_that_has_waited_longest_is_served_first(
    clients: list[DirectClient], other: DirectClient
) -> None:
    for client in clients:
        assert client.send("BLPOP k 0") == b""
    assert other.send("RPUSH k a b") == b":2\r\n"
    assert [client.wire.take() for client in clients] == [popped("k", "a"), popped("k", "b"), b"", b"", b""]
    assert other.send("RPUSH k c", "RPUSH k d", "LLEN k") == b":1\r\n:1\r\n:0\r\n"
    assert [client.wire.take() for client in clients] == [b"", b"", popped("k", "c"), popped("k", "d"), b""]


async def test_a_pipeline_serves_blocked_clients_between_its_commands(
    clients: list[DirectClient], other: DirectClient
) -> None:
    clients[0].send("BLPOP k 0")
    assert other.send("LPUSH k a", "LPOP k", "LPUSH k b", "LPOP k") == b":1\r\n$-1\r\n:1\r\n$1\r\nb\r\n"
    assert clients[0].wire.take() == popped("k", "a")


async def test_a_transaction_serves_blocked_clients_at_its_end(
    clients: list[DirectClient], other: DirectClient
) -> None:
    clients[0].send("BLPOP k j 0")
    reply = other.send("MULTI", "LPUSH k a", "RPOP k", "LPUSH j b", "LPUSH k c", "EXEC")
    assert reply.endswith(b"*4\r\n:1\r\n$1\r\na\r\n:1\r\n:1\r\n")
    assert clients[0].wire.take() == popped("k", "c"), "its own order of keys counts"
    assert other.send("LLEN j") == b":1\r\n"


async def test_nothing_blocks_inside_a_transaction(other: DirectClient) -> None:
    reply = other.send("MULTI", "BLPOP k 0", "BLMOVE k j LEFT LEFT 0", "BLMPOP 0 1 k LEFT", "EXEC")
    assert reply.endswith(b"*3\r\n*-1\r\n$-1\r\n*-1\r\n")


async def test_commands_after_a_blocked_command_wait(clients: list[DirectClient], other: DirectClient) -> None:
    assert clients[0].send("SET a 1", "BLPOP k 0", "GET a") == b"+OK\r\n"
    assert clients[0].send("PING") == b""
    other.send("SET a 2", "LPUSH k x")
    await turns()
    assert clients[0].wire.take() == popped("k", "x") + b"$1\r\n2\r\n+PONG\r\n"


async def test_one_push_can_serve_a_chain_of_moves(clients: list[DirectClient], other: DirectClient) -> None:
    clients[0].send("BLMOVE b c LEFT RIGHT 0")
    clients[1].send("BLMOVE a b LEFT RIGHT 0")
    clients[2].send("BLPOP c 0")
    assert other.send("RPUSH a x") == b":1\r\n"
    assert clients[1].wire.take() == clients[0].wire.take() == b"$1\r\nx\r\n"
    assert clients[2].wire.take() == popped("c", "x")
    assert other.send("EXISTS a b c") == b":0\r\n"


async def test_only_a_key_of_the_right_type_unblocks(clients: list[DirectClient], other: DirectClient) -> None:
    clients[0].send("BLPOP k 0")
    other.send("SET k text", "DEL k")
    assert clients[0].wire.take() == b""
    other.send("LPUSH k x")
    assert clients[0].wire.take() == popped("k", "x")
    assert clients[0].send("SET s text", "BLPOP s 0") == (
        b"+OK\r\n-WRONGTYPE Operation against a key holding the wrong kind of value\r\n"
    )


async def test_an_error_while_waiting_is_the_reply(clients: list[DirectClient], other: DirectClient) -> None:
    clients[0].send("BLMOVE k text LEFT LEFT 0")
    clients[1].send("BLPOP k 0")
    other.send("SET text x", "LPUSH k a")
    assert clients[0].wire.take().startswith(b"-WRONGTYPE")
    assert clients[1].wire.take() == popped("k", "a")


@pytest.mark.parametrize(
    "change",
    ["RENAME l k", "COPY l k", "MOVE k 1", "SWAPDB 0 1", "LMOVE l k LEFT LEFT"],
)
async def test_a_key_may_be_created_by_any_command(
    clients: list[DirectClient], other: DirectClient, change: str
) -> None:
    other.send("RPUSH l a")
    if change.startswith("MOVE"):
        other.send("RPUSH k a")
    clients[0].send("SELECT 1", "BLPOP k 0") if change.startswith(("MOVE", "SWAPDB")) else clients[0].send("BLPOP k 0")
    if change.startswith("SWAPDB"):
        other.send("RPUSH k a")
    other.send(change)
    assert clients[0].wire.take() == popped("k", "a")


async def test_timeouts(clients: list[DirectClient], other: DirectClient) -> None:
    clients[0].send("BLPOP k 0.02")
    clients[1].send("BLMOVE k j LEFT LEFT 0.02")
    clients[2].send("HELLO 3")
    clients[2].wire.take()
    clients[2].send("BLPOP k 0.02", "PING")
    await eventually(lambda: all(client.wire.written for client in clients[:3]) and b"PONG" in clients[2].wire.written)
    assert clients[0].wire.take() == clients[1].wire.take() == NIL
    assert clients[2].wire.take() == b"_\r\n+PONG\r\n"
    assert other.send("LPUSH k x", "LLEN k") == b":1\r\n:1\r\n"


async def test_client_unblock(clients: list[DirectClient], other: DirectClient) -> None:
    for client in clients[:2]:
        client.send("BLPOP k 0")
    one, two = (client.connection.session.id for client in clients[:2])
    assert b" flags=b " in other.send(f"CLIENT LIST ID {one}")
    assert b"blocked_clients:2" in other.send("INFO clients")
    assert other.send(f"CLIENT UNBLOCK {one}", f"CLIENT UNBLOCK {two} ERROR", f"CLIENT UNBLOCK {two}") == (
        b":1\r\n:1\r\n:0\r\n"
    )
    assert clients[0].wire.take() == NIL
    assert clients[1].wire.take() == b"-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n"
    assert other.send("LPUSH k x", "LLEN k") == b":1\r\n:1\r\n"


@pytest.mark.parametrize("end", ["lost", "half closed", "killed", "killed by the one who pushes"])
async def test_nothing_is_popped_for_a_client_that_has_disconnected(
    clients: list[DirectClient], other: DirectClient, end: str
) -> None:
    clients[0].send("BLPOP k 0")
    clients[1].send("BLPOP k 0")
    gone = clients[0].connection
    if end == "lost":
        gone.connection_lost(None)
    elif end == "half closed":
        assert not gone.eof_received()
    elif end == "killed":
        other.send(f"CLIENT KILL ID {gone.session.id}")
    else:
        other.send(f"CLIENT KILL ID {gone.session.id}", "LPUSH k x")
    other.send("LPUSH k x")
    assert clients[0].wire.take() == b""
    assert clients[1].wire.take() == popped("k", "x")


@pytest.mark.parametrize(
    ("first", "closed", "replies"),
    [
        ("BLPOP k 0", 2, [popped("k", "a"), popped("k", "b"), b""]),
        ("BLPOP k 0", 0, [b"", popped("k", "b"), popped("k", "c")]),
        ("BZPOPMIN k 0", 2, [b"", popped("k", "a"), b""]),
    ],
)
async def test_a_client_is_closed_while_the_first_one_is_served(clients, other, first, closed, replies) -> None:
    """The budget of the clients may shed any of them during any command."""
    for client, command in zip(clients, (first, "BLPOP k 0", "BLPOP k 0"), strict=False):
        client.send(command)
    route = other.router.find([b"blpop"])
    handler = route.handler

    def close_and_pop(call):
        route.handler = handler
        clients[closed].connection.shed()
        return handler(call)

    route.handler = close_and_pop
    assert other.send("RPUSH k a b c") == b":3\r\n"
    assert [client.wire.take() for client in clients[:3]] == replies
    assert len(other.connection.hub.blocking) == (first != "BLPOP k 0")


async def test_a_client_goes_on_waiting_when_its_key_cannot_be_read(clients, other) -> None:
    def damaged(key):
        raise NotServing("the state is damaged")

    clients[0].send("BLPOP k 0")
    view = other.store.view
    view.use_flushed(SimpleNamespace(get=damaged, scan=damaged))
    other.state.wake(other.call.db, b"k")
    other.connection.hub.blocking.serve()
    view.use_flushed(other.store.engine)
    other.send("RPUSH k a")
    assert clients[0].wire.take() == popped("k", "a")


async def test_the_reply_waits_for_the_commit(
    node: RedisNode, clients: list[DirectClient], other: DirectClient
) -> None:
    clients[0].send("BLPOP k 0", "PING")
    node.store.hold = True
    assert other.send("LPUSH k x") == b""
    await turns()
    assert clients[0].wire.take() == b""
    [ticket] = node.store.tickets
    ticket.release()
    assert other.wire.take() == b":1\r\n"
    assert clients[0].wire.take() == popped("k", "x") + b"+PONG\r\n"


async def test_an_unknown_outcome_is_reported(
    node: RedisNode, clients: list[DirectClient], other: DirectClient
) -> None:
    clients[0].send("BLPOP k 0")
    node.store.hold = True
    other.send("LPUSH k x")
    [ticket] = node.store.tickets
    ticket.fail(KvError(Fault.OUTCOME_UNKNOWN, "the leader was lost; outcome unknown"))
    assert b"outcome unknown" in clients[0].wire.take()


async def test_blocked_clients_wait_for_the_next_leader(
    node: RedisNode, clients: list[DirectClient], other: DirectClient
) -> None:
    clients[0].send("BLPOP k 0")
    clients[1].send("BLPOP k 9")
    node.store.change(serving=False, leader=Leader("n2", "127.0.0.2:50051"))
    node.server.on_not_serving()
    assert not node.server.hub.blocking
    node.store.change(serving=True, leader=Leader("n1", "127.0.0.1:50051"))
    node.server.on_serving()
    node.control.become()
    await eventually(lambda: len(node.server.hub.blocking) == 2)
    assert other.send("RPUSH k x y", "LLEN k") == b":2\r\n:0\r\n"
    assert [one.wire.take() for one in clients[:2]] == [popped("k", "x"), popped("k", "y")]


async def test_changes_without_a_client_unblock_too(node: RedisNode, clients: list[DirectClient]) -> None:
    clients[0].send("BLPOP k 0")
    await node.store.execute(lambda view: node.databases.numbered[0].set_string(b"k", b"text"))
    await turns()
    assert clients[0].wire.take() == b""
    client = clients[1]
    client.send("DEL k", "RPUSH l a")
    await node.store.execute(
        lambda view: node.databases.numbered[0].store_record(b"k", node.databases.numbered[0].lookup(b"l"))
    )
    await turns()
    assert clients[0].wire.take() == popped("k", "a")


async def test_the_time_of_waiting_is_not_counted(
    node: RedisNode, clients: list[DirectClient], other: DirectClient
) -> None:
    other.send("CONFIG SET slowlog-log-slower-than 50000")
    clients[0].send("BLPOP k 0")
    stats = node.server.router.stats["blpop"]
    assert stats.calls == 0
    node.store.clock.advance(0.1)
    other.send("LPUSH k x")
    assert stats.calls == 1
    assert stats.ns < 50_000_000
    assert other.send("SLOWLOG LEN") == b":0\r\n"


async def test_timeouts_and_unblocked_commands_are_counted(
    node: RedisNode, clients: list[DirectClient], other: DirectClient
) -> None:
    figures = node.server.state.commands["blpop"]
    clients[0].send("BLPOP k 0.01")
    clients[1].send("CLIENT ID", "BLPOP k 0")
    await eventually(lambda: clients[0].wire.written)
    assert clients[0].wire.take() == NIL
    assert (figures.calls, figures.failed) == (1, 0)
    other.send(f"CLIENT UNBLOCK {clients[1].connection.session.id} ERROR")
    assert clients[1].wire.take().startswith(b"-UNBLOCKED")
    assert (figures.calls, figures.failed) == (2, 1)
    assert node.server.state.stats.errors == {b"UNBLOCKED": 1}


BLOCKED = {
    "BLPOP k 0": "LPUSH k x",
    "BRPOPLPUSH k j 0": "LPUSH k x",
    "BLMOVE k j LEFT LEFT 0": "LPUSH k x",
    "BLMPOP 0 1 k LEFT": "LPUSH k x",
    "BZPOPMIN k 0": "ZADD k 1 x",
    "BZMPOP 0 1 k MIN": "ZADD k 1 x",
    "XREAD BLOCK 0 STREAMS k $": "XADD k * f x",
    "XREADGROUP GROUP g c BLOCK 0 STREAMS k >": "XADD k * f x",
}


@pytest.mark.parametrize("command", BLOCKED)
@pytest.mark.parametrize("change", ["resetkeys", "-@all"])
async def test_a_permission_that_is_revoked_while_the_client_waits(
    node: RedisNode, clients: list[DirectClient], other: DirectClient, command: str, change: str
) -> None:
    if "GROUP" in command:
        other.send("XGROUP CREATE k g $ MKSTREAM")
    other.send("ACL SETUSER bob on nopass +@all ~*")
    clients[0].send("AUTH bob x")
    assert clients[0].send(command) == b""
    assert clients[1].send(command) == b""
    other.send(f"ACL SETUSER bob {change}", BLOCKED[command])
    assert clients[0].wire.take().startswith(b"-NOPERM ")
    assert clients[1].wire.take().startswith((b"*", b"$")), "who comes next and still may gets it"
    figures = node.server.router.stats[command.split(maxsplit=1)[0].lower()]
    assert (figures.calls, figures.rejected, figures.failed) == (1, 1, 0)
    assert b"bob" in other.send("ACL LOG")


async def test_maxmemory_that_is_exceeded_while_the_client_waits(
    clients: list[DirectClient], other: DirectClient
) -> None:
    clients[0].send("BLMOVE k j LEFT LEFT 0")
    clients[1].send("BLPOP k 0")
    other.send("RPUSH l x", "CONFIG SET maxmemory 1", "RENAME l k")
    assert clients[0].wire.take() == b"-OOM command not allowed when used memory > 'maxmemory'.\r\n"
    assert clients[1].wire.take() == popped("k", "x")


async def test_with_client_reply_off_the_element_is_popped(clients: list[DirectClient], other: DirectClient) -> None:
    clients[0].send("CLIENT REPLY OFF", "BLPOP k 0")
    other.send("LPUSH k x")
    assert clients[0].wire.take() == b""
    assert other.send("LLEN k") == b":0\r\n"


async def test_sorted_sets_unblock(clients: list[DirectClient], other: DirectClient) -> None:
    clients[0].send("BZPOPMAX k z 0")
    clients[1].send("BZMPOP 0 2 z k MIN COUNT 9")
    clients[2].send("BZPOPMIN z 0")
    assert other.send("RPUSH k a", "DEL k") == b":1\r\n:1\r\n"
    assert [client.wire.take() for client in clients[:3]] == [b"", b"", b""], "of another type"
    assert other.send("ZADD z 2 b 1 a 3 c") == b":3\r\n"
    assert clients[0].wire.take() == b"*3\r\n$1\r\nz\r\n$1\r\nc\r\n$1\r\n3\r\n"
    assert clients[1].wire.take() == (
        b"*2\r\n$1\r\nz\r\n*2\r\n*2\r\n$1\r\na\r\n$1\r\n1\r\n*2\r\n$1\r\nb\r\n$1\r\n2\r\n"
    )
    assert clients[2].wire.take() == b""
    assert other.send("ZUNIONSTORE z 1 z", "ZINCRBY z 1.5 d", "EXISTS z") == b":0\r\n$3\r\n1.5\r\n:0\r\n"
    assert clients[2].wire.take() == b"*3\r\n$1\r\nz\r\n$1\r\nd\r\n$3\r\n1.5\r\n"


ENTRY = b"*1\r\n*2\r\n$1\r\ns\r\n*1\r\n*2\r\n$3\r\n%b\r\n*2\r\n$1\r\nf\r\n$1\r\nv\r\n"


async def test_every_reader_of_a_stream_gets_an_entry(clients: list[DirectClient], other: DirectClient) -> None:
    other.send("XADD s 1-0 f v")
    clients[0].send("XREAD BLOCK 0 STREAMS s $")
    clients[1].send("XREAD BLOCK 0 STREAMS none s 0 1-0")
    clients[2].send("XREAD BLOCK 0 STREAMS s 2-0")
    other.send("XADD s 2-0 f v")
    assert clients[0].wire.take() == clients[1].wire.take() == ENTRY % b"2-0"
    assert clients[2].wire.take() == b""
    other.send("XADD s 3-0 f v")
    assert clients[2].wire.take() == ENTRY % b"3-0"


async def test_a_group_delivers_an_entry_to_the_first_client(clients: list[DirectClient], other: DirectClient) -> None:
    other.send("XGROUP CREATE s g $ MKSTREAM")
    for number, client in enumerate(clients[:3]):
        client.send(f"XREADGROUP GROUP g c{number} BLOCK 0 STREAMS s >")
    other.send("XADD s 1-0 f v")
    assert [client.wire.take() for client in clients[:3]] == [ENTRY % b"1-0", b"", b""]
    other.send("XADD s 2-0 f v", "XADD s 3-0 f v")
    assert [client.wire.take() for client in clients[:3]] == [b"", ENTRY % b"2-0", ENTRY % b"3-0"]
    assert other.send("XPENDING s g").startswith(b"*4\r\n:3\r\n")


@pytest.mark.parametrize(
    ("change", "reply"),
    [
        ("DEL s", b"-NOGROUP No such key 's' or consumer group 'g' in XREADGROUP with GROUP option\r\n"),
        ("XGROUP DESTROY s g", b"-NOGROUP No such key 's' or consumer group 'g' in XREADGROUP with GROUP option\r\n"),
        ("SET s text", b"-WRONGTYPE Operation against a key holding the wrong kind of value\r\n"),
        ("FLUSHALL", b"-NOGROUP No such key 's' or consumer group 'g' in XREADGROUP with GROUP option\r\n"),
        ("SWAPDB 0 1", b"-NOGROUP No such key 's' or consumer group 'g' in XREADGROUP with GROUP option\r\n"),
    ],
)
async def test_xreadgroup_fails_when_the_group_is_deleted(
    clients: list[DirectClient], other: DirectClient, change: str, reply: bytes
) -> None:
    other.send("XGROUP CREATE s g $ MKSTREAM")
    clients[0].send("XREADGROUP GROUP g a BLOCK 0 STREAMS s >")
    clients[1].send("XREAD BLOCK 0 STREAMS s $")
    other.send(change)
    assert clients[0].wire.take() == reply
    assert clients[1].wire.take() == b""


async def test_xreadgroup_writes_nothing_while_it_waits(
    node: RedisNode, clients: list[DirectClient], other: DirectClient
) -> None:
    other.send("XGROUP CREATE s g $ MKSTREAM", "XADD s 1-0 f v")
    clients[0].send("XREADGROUP GROUP g a BLOCK 0 STREAMS s >")
    clients[0].wire.take()
    clients[0].send("XREADGROUP GROUP g a BLOCK 0 STREAMS s >")
    node.store.clock.advance(1.0)
    other.send("XDEL s 1-0")
    told = other.send("XINFO CONSUMERS s g")
    assert b"idle\r\n:1000\r\n" in told


@pytest.mark.parametrize(
    ("command", "filler", "nothing"),
    [
        ("'blpop', 'k', 0", "RPUSH k a", b"$-1\r\n"),
        ("'brpop', 'k', 0", "RPUSH k a", b"$-1\r\n"),
        ("'brpoplpush', 'k', 'j', 0", "RPUSH k a", b"$-1\r\n"),
        ("'blmove', 'k', 'j', 'LEFT', 'LEFT', 0", "RPUSH k a", b"$-1\r\n"),
        ("'blmpop', 0, 1, 'k', 'LEFT'", "RPUSH k a", b"$-1\r\n"),
        ("'bzpopmin', 'k', 0", "ZADD k 1 a", b"$-1\r\n"),
        ("'bzpopmax', 'k', 0", "ZADD k 1 a", b"$-1\r\n"),
    ],
)
async def test_commands_in_scripts_do_not_block(other: DirectClient, command: str, filler: str, nothing: bytes) -> None:
    """As in Redis 7.2."""
    script = [b"EVAL", f"return redis.call({command})".encode(), b"0"]
    assert other.receive(encode_command(script)) == nothing
    other.send(filler)
    assert b"a" in other.receive(encode_command(script))
    assert other.send("EXISTS k") == b":0\r\n"


async def test_xread_with_block_in_a_script_returns_at_once(other: DirectClient) -> None:
    script = [b"EVAL", b"return redis.call('xread', 'block', 0, 'streams', 's', 0)", b"0"]
    assert other.receive(encode_command(script)) == b"$-1\r\n"
    other.send("XADD s 1-0 f v")
    assert other.receive(encode_command(script)) == ENTRY % b"1-0"


async def test_wait_in_a_script_returns_at_once(other: DirectClient) -> None:
    assert other.receive(encode_command([b"EVAL", b"return redis.call('wait', 5, 0)", b"0"])) == b":0\r\n"


def make_pending(client: DirectClient, count: int) -> None:
    client.send("XGROUP CREATE s g $ MKSTREAM", *(f"XADD s {number + 1} f v" for number in range(count)))
    client.send("XREADGROUP GROUP g first STREAMS s >")


async def test_claim_waits_until_an_entry_is_idle(node: RedisNode, other: DirectClient) -> None:
    make_pending(other, 1)
    waiting = DirectClient(node)
    assert waiting.send("XREADGROUP GROUP g next BLOCK 0 CLAIM 20 STREAMS s >") == b""
    await pass_time(0.05)  # the timer ends, but the time of the cluster has stood still
    assert waiting.wire.take() == b""
    node.store.clock.advance(0.025)
    assert (await waiting.later()).endswith(b"$3\r\n1-0\r\n*2\r\n$1\r\nf\r\n$1\r\nv\r\n:25\r\n:1\r\n")


@pytest.mark.parametrize("change", ["XNACK s g FAIL IDS 1 1", "XCLAIM s g first 0 1 IDLE 9000000"])
async def test_claim_is_served_when_an_entry_is_released(
    clients: list[DirectClient], other: DirectClient, change: str
) -> None:
    make_pending(other, 1)
    for number, client in enumerate(clients[:2]):
        assert client.send(f"XREADGROUP GROUP g c{number} BLOCK 0 CLAIM 9000000 STREAMS s >") == b""
    clients[2].send("WATCH s")
    other.send(change)
    assert b"1-0" in clients[0].wire.take()
    assert clients[1].wire.take() == b""
    assert clients[2].send("MULTI", "EXEC") == b"+OK\r\n*0\r\n"


async def test_a_waiting_claim_works_through_many_deleted_entries_in_steps(
    node: RedisNode, other: DirectClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("elastickv.redis_api.commands.stream_reads._STEPS", 3)
    make_pending(other, 10)
    other.send("XTRIM s MAXLEN 1")
    waiting = DirectClient(node)
    assert waiting.send("XREADGROUP GROUP g next BLOCK 0 CLAIM 0 STREAMS s >") == b""
    assert b"*1\r\n*4\r\n$4\r\n10-0\r\n" in await waiting.later()


async def test_xread_of_the_last_entry_waits_for_a_first_one(clients: list[DirectClient], other: DirectClient) -> None:
    assert clients[0].send("XREAD BLOCK 0 STREAMS s +") == b""
    other.send("MULTI", "XADD s 1-0 f v", "XADD s 2-0 f v", "EXEC")
    assert clients[0].wire.take() == ENTRY % b"2-0"


@pytest.mark.parametrize("is_reported", [False, True])
async def test_a_closed_socket_does_not_cost_another_blocked_client_its_short_keepalive(node, monkeypatch, is_reported):
    with socket.socket() as closed_socket, socket.socket() as open_socket:
        for raw_socket in (closed_socket, open_socket):
            extra_info = {"socket": raw_socket}.get
            monkeypatch.setattr(Wire, "get_extra_info", extra_info)
            client = DirectClient(node)
            client.wire.get_extra_info = extra_info
            client.send("BLPOP k 0")
            client.wire.closed = is_reported and raw_socket is closed_socket
        closed_socket.close()
        for session in list(node.server.hub.clients.values()):
            session.link.adjust_keepalive()
            session.link.connection_lost(None)
        assert open_socket.getsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE) == BLOCKED_IDLE_SECONDS
