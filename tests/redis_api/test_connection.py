"""The connection of a client: the order of replies, tickets, retries, limits, authentication and transactions."""

import asyncio
import itertools
from collections.abc import Iterator
from dataclasses import replace
from itertools import islice, product

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from elastickv.config import OutputLimits, RedisSettings
from elastickv.config.kinds import OutputLimit
from elastickv.errors import Fault, KvError
from elastickv.kv.ports import Leader
from elastickv.redis_api.codecs.errors import REPLY_LOST
from elastickv.redis_api.codecs.replies import encode
from elastickv.redis_api.codecs.resp import encode_command
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.event_loop import until_idle
from tests.kit.eventually import eventually, turns
from tests.kit.soak import in_soak


async def test_a_pipeline_is_answered_with_one_write(client: DirectClient) -> None:
    assert client.send("SET a 1", "GET a", "INCR a", "PING", "NOPE", "GET") == (
        b"+OK\r\n$1\r\n1\r\n:2\r\n+PONG\r\n-ERR unknown command 'NOPE', with args beginning with: \r\n"
        b"-ERR wrong number of arguments for 'get' command\r\n"
    )


async def test_replies_wait_for_tickets_and_stay_in_order(node: RedisNode, client: DirectClient) -> None:
    client.send("SET seen old")
    node.store.hold = True
    assert client.send("SET a 1", "GET a") == b""
    assert client.send("GET seen") == b""
    assert client.send("SET b 2") == b""
    first, second = node.store.tickets
    second.release()
    assert client.wire.take() == b""
    first.release()
    assert client.wire.take() == b"+OK\r\n$1\r\n1\r\n$3\r\nold\r\n+OK\r\n"


async def test_each_command_of_a_pipeline_reports_an_unknown_outcome(node: RedisNode, client: DirectClient) -> None:
    node.store.hold = True
    client.send("SET a 1", "GET a")
    client.send("SET b 1")
    first, second = node.store.tickets
    second.release()
    first.fail(KvError(Fault.OUTCOME_UNKNOWN))
    unknown = b"-ERR outcome unknown\r\n"
    assert client.wire.take() == unknown * 2 + b"+OK\r\n"


async def test_a_pipeline_that_was_dropped_is_executed_again_in_order(node: RedisNode, client: DirectClient) -> None:
    client.send("SELECT 1")
    node.store.hold = True
    client.send("INCR n")
    client.send("SELECT 2")
    client.send("GET elsewhere")
    [ticket] = node.store.tickets
    # The store of this test keeps what it executed, so the second execution shows.
    ticket.fail(KvError(Fault.NOT_LEADER))
    await turns()
    node.store.tickets[-1].release()
    assert client.wire.take() == b":2\r\n+OK\r\n$-1\r\n"
    assert client.connection.session.call.db.number == 2


async def test_a_transaction_that_has_only_read_is_repeated_after_a_dropped_write(node, client):
    node.store.hold_reads = True
    client.send("INCR n")
    client.send("MULTI", "GET n", "SELECT 1", "EXEC", "GET n")
    node.store.hold_reads = False
    write, read = node.store.tickets
    read.release()
    write.fail(KvError(Fault.NOT_LEADER))
    await until_idle()
    assert client.wire.take() == b":2\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n$1\r\n2\r\n+OK\r\n$-1\r\n"


async def test_a_dropped_write_is_repeated_when_the_command_behind_it_has_ended(node, client):
    node.store.hold = True
    client.send("INCR n")
    node.store.hold = False
    client.send("BLPOP k 0")
    node.store.tickets[0].fail(KvError(Fault.NOT_LEADER))
    assert DirectClient(node).send(f"CLIENT UNBLOCK {client.connection.session.id}") == b":1\r\n"
    assert await client.later() == b":2\r\n*-1\r\n"


async def test_a_dropped_write_of_a_client_that_is_being_closed_gets_no_reply(node, client):
    node.store.hold = True
    client.receive(b"INCR n\r\n*1\r\n+x\r\n")
    node.store.tickets[0].fail(KvError(Fault.NOT_LEADER))
    assert (client.wire.take(), client.wire.closed, len(node.store.tickets)) == (b"", True, 1)


async def test_dropped_writes_fail_together_if_no_leader_follows(node, client):
    node.store.hold = True
    client.send("SET a 1")
    client.send("SET b 1")
    node.store.change(serving=False, leader=None)
    node.store.leaderless = True
    for ticket in node.store.tickets:
        ticket.fail(KvError(Fault.NOT_LEADER))
    assert [line.split()[0] for line in (await client.later()).splitlines()] == [b"-CLUSTERDOWN"] * 2


async def test_commands_that_a_transfer_drops_wait_for_the_next_leader(node: RedisNode, client: DirectClient) -> None:
    node.store.hold = True
    client.send("SET a 1")
    [ticket] = node.store.tickets
    node.store.change(serving=False, leader=None)
    ticket.fail(KvError(Fault.NOT_LEADER))
    await turns()
    assert client.wire.take() == b""
    node.store.hold = False
    node.store.change(serving=True, leader=Leader("n1", "127.0.0.1:50051"))
    node.control.become()
    await turns(10)
    assert client.wire.take() == b"+OK\r\n"


async def test_without_a_leader_every_command_is_refused_in_time_and_order(
    client: DirectClient, node: RedisNode
) -> None:
    node.server.state.facts = replace(node.server.state.facts, request_timeout=0.1)
    node.store.change(serving=False, leader=None)
    assert client.send("SET a 1", "PING", "GET a", "NOPE") == b""
    await eventually(lambda: b"NOPE" in client.wire.written)
    down = b"-CLUSTERDOWN no leader, or no majority of the members can be reached\r\n"
    assert client.wire.take().startswith(down + b"+PONG\r\n" + down + b"-ERR unknown command 'NOPE'")


async def test_an_unexpected_exception_is_an_error_reply(
    client: DirectClient, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    route = client.connection.hub.router.plain[b"GET"]

    def broken(_: object) -> object:
        raise ZeroDivisionError

    monkeypatch.setattr(route, "handler", broken)
    assert client.send("GET a", "PING") == b"-ERR internal error\r\n+PONG\r\n"
    assert "ZeroDivisionError" in caplog.text


async def test_a_reply_that_cannot_be_encoded_is_an_error(client):
    client.router.find([b"CLIENT", b"ID"]).handler = lambda _: object()
    assert client.send("CLIENT ID", "PING") == b"-%b\r\n+PONG\r\n" % REPLY_LOST.text
    assert b"outcome unknown" in REPLY_LOST.text


async def test_fast_commands_of_a_slow_pipeline_are_not_in_the_slow_log(client):
    client.send("CONFIG SET slowlog-log-slower-than 100")
    client.store.clock.step_ns = 40_000
    client.send(*["GET a"] * 10)
    assert client.send("SLOWLOG LEN") == b":0\r\n"


async def test_long_pipelines_of_several_clients_take_turns(
    client: DirectClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(THRESHOLDS, "slice_ns", 1_000_000)
    count = 50_000
    first = client.send(*["PING"] * count)
    assert 0 < len(first) < 7 * count
    while len(first) < 7 * count:
        await asyncio.sleep(0)
        first += client.wire.take()
    assert first == b"+PONG\r\n" * count


async def test_commands_of_a_client_that_does_not_read_wait(client: DirectClient) -> None:
    client.connection.pause_writing()
    assert client.send("PING") == b""
    client.connection.resume_writing()
    await turns()
    assert client.wire.take() == b"+PONG\r\n"
    assert client.wire.reading


async def test_reading_stops_when_too_much_waits(client: DirectClient, node: RedisNode) -> None:
    node.store.change(serving=False, leader=None)
    client.send(*["GET a"] * (THRESHOLDS.backlog_commands + 1))
    assert not client.wire.reading


async def test_hard_output_limit(node: RedisNode) -> None:
    node.server.state.limits.output = OutputLimits(normal=OutputLimit(1000, 0, 0))
    node.server.state.settings_changed()
    client = DirectClient(node)
    client.wire.unread = 1001
    client.send("PING")
    assert client.wire.closed
    assert node.server.state.stats.output_limit_disconnections == 1


async def test_a_client_may_exceed_the_soft_output_limit_for_a_time(client, monkeypatch):
    client.state.limits.output = OutputLimits(normal=OutputLimit(0, 1000, 60))
    client.state.settings_changed()
    for now, unread, closed in ((1, 1001, False), (50, 0, False), (70, 1001, False), (130, 1001, True)):
        monkeypatch.setattr(asyncio.get_running_loop(), "time", lambda now=now: now)
        client.wire.unread = unread
        client.send("PING")
        monkeypatch.undo()
        assert client.wire.closed == closed


async def test_a_reply_in_pieces_counts_against_the_limit_with_what_is_unread(client):
    client.send("SETRANGE sparse 5000000 x")
    client.state.limits.output = OutputLimits(normal=OutputLimit(6_000_000, 0, 0))
    client.state.settings_changed()
    client.wire.unread = 2_000_000
    client.send("GET sparse")
    await eventually(lambda: client.wire.closed)
    assert client.wire.take() == b""


async def test_a_reply_above_the_hard_limit_is_not_sent(node: RedisNode) -> None:
    client = DirectClient(node)
    client.send("SET a " + "x" * 1500, "SET b " + "x" * 500)
    client.wire.take()
    node.server.state.limits.output = OutputLimits(normal=OutputLimit(1000, 0, 0))
    node.server.state.settings_changed()
    assert len(client.send("GET b")) == 508
    assert client.send("GET a") == b""
    assert client.wire.closed


async def test_query_buffer_limit(node: RedisNode) -> None:
    node.server.state.limits.query_buffer_limit = 1 << 20
    client = DirectClient(node)
    client.connection.data_received(b"*1\r\n$2000000\r\n")
    for _ in range(17):
        client.connection.data_received(b"x" * 65536)
    assert client.wire.closed


async def test_the_query_buffer_limit_is_for_the_incomplete_command_only(node: RedisNode) -> None:
    node.server.state.limits.query_buffer_limit = 1 << 20
    client = DirectClient(node)
    command = encode_command([b"SET", b"a", b"x" * 300_000])
    for _ in range(10):
        assert client.receive(command[:200_000]) == b""
        assert client.receive(command[200_000:]) == b"+OK\r\n"


async def test_protocol_errors_come_after_the_replies_before_them(client: DirectClient) -> None:
    client.connection.data_received(encode_command([b"SET", b"a", b"1"]) + b"*1\r\n+x\r\nPING\r\n")
    assert client.wire.take() == b"+OK\r\n-ERR Protocol error: expected '$', got '+'\r\n"
    assert client.wire.closed


async def test_maxclients() -> None:
    node = RedisNode(settings=replace(RedisSettings(), max_clients=1))
    first, second = DirectClient(node), DirectClient(node)
    assert second.wire.take() == b"-ERR max number of clients reached\r\n"
    assert second.wire.closed
    assert first.send("PING") == b"+PONG\r\n"


@pytest.mark.parametrize("rest", [b"SET a 1\r\n", b"*1\r\n+x\r\n"])
async def test_quit_answers_and_drops_the_rest(client: DirectClient, rest: bytes) -> None:
    assert client.receive(b"PING\r\nQUIT\r\n" + rest) == b"+PONG\r\n+OK\r\n"
    assert client.wire.closed


async def test_the_end_of_input_waits_for_the_replies(client: DirectClient, node: RedisNode) -> None:
    node.store.hold = True
    client.send("SET a 1")
    assert client.connection.eof_received()
    assert not client.wire.closed
    node.store.tickets[0].release()
    assert client.wire.take() == b"+OK\r\n"
    assert client.wire.closed


async def test_a_client_that_has_closed_its_side_does_not_begin_to_block(client, node):
    client.connection.pause_writing()
    client.send("PING", "BLPOP k 0")
    assert client.connection.eof_received()
    client.connection.resume_writing()
    assert (await client.later(), client.wire.closed) == (b"+PONG\r\n", True)
    assert DirectClient(node).send("RPUSH k x", "LLEN k") == b":1\r\n:1\r\n"


# authentication


@pytest.fixture
async def locked() -> DirectClient:
    return DirectClient(RedisNode(settings=replace(RedisSettings(), require_pass="secret")))


async def test_commands_before_authentication_are_refused(locked: DirectClient) -> None:
    assert locked.send("GET a", "PING", "FOO") == (
        b"-NOAUTH Authentication required.\r\n" * 2 + b"-ERR unknown command 'FOO', with args beginning with: \r\n"
    )
    assert locked.send("AUTH wrong").startswith(b"-WRONGPASS ")
    assert locked.send("HELLO 3").startswith(b"-NOAUTH HELLO must be called")
    assert locked.send("AUTH other secret").startswith(b"-WRONGPASS ")


async def test_a_node_without_a_leader_cannot_tell_whether_a_password_is_wrong(locked):
    locked.store.change(serving=False, leader=None)
    locked.send("AUTH wrong")
    assert (await locked.later()).startswith(b"-CLUSTERDOWN ")


async def test_commands_after_auth_in_the_same_pipeline_are_executed(locked: DirectClient) -> None:
    big = b"x" * 20_000
    replies = locked.receive(
        encode_command([b"AUTH", b"secret"]) + encode_command([b"ECHO", big]) + encode_command([b"PING"])
    )
    assert replies == b"+OK\r\n" + encode(big) + b"+PONG\r\n"


async def test_errors_of_a_pipeline_are_sent_together(locked: DirectClient) -> None:
    writes = locked.wire.writes
    assert locked.receive(b"GET a\r\n" * 200) == b"-NOAUTH Authentication required.\r\n" * 200
    assert locked.wire.writes == writes + 1
    assert not locked.wire.closed


@pytest.mark.parametrize("command", [b"a\n", b"AUTH x\n", b"HELLO 3\n", b"*1\r\n$1\r\na\r\n"])
async def test_a_client_that_does_not_authenticate_is_disconnected(locked: DirectClient, command: bytes) -> None:
    replies = locked.receive(command * 100_000)
    assert locked.wire.closed
    assert replies.startswith(b"-")
    assert len(replies) < 64 * 1024


async def test_a_protocol_error_after_auth_follows_its_reply(locked: DirectClient) -> None:
    assert locked.receive(b"AUTH secret\r\nPING\r\n*1\r\n+x\r\nPING\r\n") == (
        b"+OK\r\n+PONG\r\n-ERR Protocol error: expected '$', got '+'\r\n"
    )
    assert locked.wire.closed


async def test_wrong_numbers_of_arguments_are_answered_together(client: DirectClient) -> None:
    assert client.receive(b"GET\r\n" * 500).count(b"-ERR wrong number of arguments") == 500
    assert client.wire.writes == 1


async def test_hello_can_authenticate(locked: DirectClient) -> None:
    assert locked.send("HELLO 3 AUTH default secret SETNAME me").startswith(b"%7\r\n")
    assert locked.send("CLIENT GETNAME") == b"$2\r\nme\r\n"
    assert locked.send("RESET", "PING") == b"+RESET\r\n-NOAUTH Authentication required.\r\n"


async def test_auth_without_a_password_set(client: DirectClient) -> None:
    assert client.send("AUTH x").startswith(b"-ERR AUTH <password> called without any password configured")
    assert client.send("AUTH default x") == b"+OK\r\n"


# transactions


async def test_exec_is_one_array(client: DirectClient) -> None:
    assert client.send("MULTI", "SET a 1", "INCR a", "GET a", "LPUSHX", "EXEC").endswith(
        b"-EXECABORT Transaction discarded because of previous errors.\r\n"
    )
    assert client.send("MULTI", "SET a 1", "INCR a", "EXEC") == (b"+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n:2\r\n")


async def test_exec_settles_once(client: DirectClient, node: RedisNode) -> None:
    client.send("MULTI", "SET a 1", "SET b 2")
    before = node.store.settled
    client.send("EXEC")
    assert node.store.settled == before + 1


@pytest.mark.parametrize(
    ("between", "answer"),
    [
        ("SET k 2", b"*-1\r\n"),
        ("SET other 2", b"*1\r\n$1\r\n1\r\n"),
        ("FLUSHALL", b"*-1\r\n"),
        ("DEL nothing", b"*1\r\n$1\r\n1\r\n"),
    ],
)
async def test_watch(client: DirectClient, node: RedisNode, between: str, answer: bytes) -> None:
    other = DirectClient(node)
    client.send("SET k 1", "WATCH k")
    other.send(between)
    assert client.send("MULTI", "GET k", "EXEC") == b"+OK\r\n+QUEUED\r\n" + answer
    assert client.send("MULTI", "PING", "EXEC").endswith(b"*1\r\n+PONG\r\n")


async def test_watched_key_that_expires(client: DirectClient, node: RedisNode) -> None:
    client.send("SET k 1 PX 100", "WATCH k")
    node.store.clock.advance(1)
    assert client.send("MULTI", "PING", "EXEC").endswith(b"*-1\r\n")
    client.send("WATCH k")  # the key has already expired
    assert client.send("MULTI", "PING", "EXEC").endswith(b"*1\r\n+PONG\r\n")


async def test_a_new_term_ends_watches(client: DirectClient, node: RedisNode) -> None:
    client.send("WATCH k")
    node.server.on_serving()
    assert client.send("MULTI", "PING", "EXEC").endswith(b"*-1\r\n")


@pytest.mark.parametrize(
    ("commands", "replies"),
    [
        (["MULTI", "SET a 1", "EXEC"], b"+OK\r\n+QUEUED\r\n*-1\r\n"),
        (["GET k", "MULTI", "SET a 1", "EXEC"], b"$-1\r\n+OK\r\n+QUEUED\r\n*-1\r\n"),
    ],
)
async def test_a_transaction_whose_watches_a_transfer_ends_is_not_executed(
    client: DirectClient, node: RedisNode, commands: list[str], replies: bytes
) -> None:
    client.send("WATCH k")
    node.store.hold_reads = True
    assert client.send(*commands) == b""
    node.store.hold_reads = False
    for ticket in node.store.tickets:
        ticket.fail(KvError(Fault.NOT_LEADER))
    await turns()
    assert client.wire.take() == replies
    assert client.send("MULTI", "PING", "EXEC").endswith(b"*1\r\n+PONG\r\n")


async def test_client_reply(client: DirectClient) -> None:
    assert client.send("CLIENT REPLY SKIP", "PING", "ECHO a") == b"$1\r\na\r\n"
    assert client.send("CLIENT REPLY OFF", "PING", "SET a 1") == b""
    assert client.send("GET a") == b""
    assert client.send("CLIENT REPLY ON", "GET a") == b"+OK\r\n$1\r\n1\r\n"


async def test_client_pause(client: DirectClient, node: RedisNode) -> None:
    other = DirectClient(node)
    assert client.send("CLIENT PAUSE 60000 WRITE") == b"+OK\r\n"
    assert other.send("GET a") == b"$-1\r\n"
    assert other.send("SET a 1", "GET a") == b""
    assert client.send("CLIENT UNPAUSE") == b"+OK\r\n"
    await turns()
    assert other.wire.take() == b"+OK\r\n$1\r\n1\r\n"


async def test_the_commands_of_a_client_that_is_killed_during_a_pause_are_not_executed(client, node):
    other = DirectClient(node)
    client.send("CLIENT PAUSE 60000 WRITE")
    other.send("SET a 1")
    client.send(f"CLIENT KILL ID {other.connection.session.id}")
    await eventually(lambda: not node.server.hub.waiting)
    assert client.send("CLIENT UNPAUSE", "GET a") == b"+OK\r\n$-1\r\n"


async def test_client_kill(client: DirectClient, node: RedisNode) -> None:
    other = DirectClient(node)
    id = other.connection.session.id
    assert client.send(f"CLIENT KILL ID {id}") == b":1\r\n"
    assert other.wire.closed
    assert client.send(f"CLIENT KILL ID {client.connection.session.id} SKIPME no") == b":1\r\n"
    assert client.wire.closed


# The replies do not depend on how the input is split

SCRIPT = [
    "SET a 1", "GET a", "INCR a", "SELECT 3", "SET a x", "INCR a", "MULTI", "GET a", "BAD", "EXEC", "MULTI", "SET b 1",
    "EXEC", "SELECT 0", "GET a", "CLIENT REPLY SKIP", "PING", "PING hi", "WATCH a", "SET a 5", "MULTI", "GET a", "EXEC",
    "DISCARD", "HELLO 3", "GET none", "EXISTS a b", "HELLO 2", "GET none", "APPEND a 1", "STRLEN a",
]  # fmt: skip
STREAM = b"".join(encode_command(line.encode().split()) for line in SCRIPT)


@pytest.fixture(scope="module")
def loop() -> Iterator[asyncio.AbstractEventLoop]:
    loop = asyncio.new_event_loop()
    yield loop
    loop.close()


@given(st.lists(st.integers(1, len(STREAM) - 1), max_size=10), st.booleans())
@settings(max_examples=in_soak(80))
def test_pipelines_may_arrive_in_any_pieces(loop: asyncio.AbstractEventLoop, cuts: list[int], hold: bool) -> None:
    async def run(places: list[int], hold: bool) -> bytes:
        node = RedisNode()
        client = DirectClient(node)
        node.store.hold = hold
        replies = b""
        for start, end in itertools.pairwise(places):
            replies += client.receive(STREAM[start:end])
        for _ in range(100):
            await asyncio.sleep(0)
            for ticket in node.store.tickets:
                ticket.release()
        replies += client.wire.take()
        # HELLO tells the id of the client, which is the same in every fresh server.
        return replies

    whole = loop.run_until_complete(run([0, len(STREAM)], False))
    assert loop.run_until_complete(run(sorted({0, *cuts, len(STREAM)}), hold)) == whole


async def test_other_clients_get_turns_while_a_large_command_arrives(client: DirectClient) -> None:
    words = b"$1\r\nx\r\n" * 20_000
    client.connection.data_received(b"*40002\r\n$5\r\nRPUSH\r\n$1\r\nk\r\n" + words)
    assert not client.wire.reading
    await eventually(lambda: client.wire.reading)
    client.connection.data_received(words)
    await eventually(lambda: client.wire.written == b":40000\r\n")


async def test_only_a_limited_number_of_spellings_is_remembered(client: DirectClient) -> None:
    name = "zremrangebyscore"
    for letters in islice(product(*zip(name, name.upper(), strict=True)), 10_000):
        assert client.router.find(["".join(letters).encode()]).name == name
    assert len(client.router.plain) < 10_000
