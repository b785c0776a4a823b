"""When replies are sent: at the end of the turn if they wait for nothing, and always in order."""

import asyncio

import pytest

from elastickv.config import OutputLimits
from elastickv.config.kinds import OutputLimit
from elastickv.process import allocator
from elastickv.redis_api.codecs.resp import encode_command
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.event_loop import until_idle
from tests.kit.eventually import eventually
from tests.kit.fakes.wire import WireWithoutMemory

GET = encode_command([b"GET", b"a"])
SET = encode_command([b"SET", b"a", b"2"])


@pytest.fixture
async def client(node: RedisNode) -> DirectClient:
    client = DirectClient(node)
    client.send("SET a 1")
    client.wire.writes = 0
    return client


@pytest.fixture(autouse=True)
def patient(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(THRESHOLDS, "gather_ns", 60_000_000_000)


async def test_replies_are_sent_at_the_end_of_the_turn(client: DirectClient) -> None:
    client.connection.data_received(GET)
    client.connection.data_received(GET + GET)
    assert client.wire.written == b""
    await asyncio.sleep(0)
    assert client.wire.written == b"$1\r\n1\r\n" * 3
    assert client.wire.writes == 1


async def test_clients_are_answered_in_the_order_in_which_they_asked(node: RedisNode) -> None:
    clients = [DirectClient(node) for _ in range(5)]
    order: list[int] = []
    for number, one in enumerate(clients):
        one.wire.write = lambda data, number=number: order.append(number)
    for number in (3, 1, 4, 0, 2):
        clients[number].connection.data_received(GET)
    await asyncio.sleep(0)
    assert order == [3, 1, 4, 0, 2]


async def test_replies_are_not_delayed_by_slow_commands(node: RedisNode, monkeypatch: pytest.MonkeyPatch) -> None:
    first, second = DirectClient(node), DirectClient(node)
    first.connection.data_received(GET)
    monkeypatch.setattr(THRESHOLDS, "gather_ns", -1)
    second.connection.data_received(GET)
    assert first.wire.written == b"$-1\r\n"
    assert second.wire.written == b""
    await asyncio.sleep(0)
    assert second.wire.written == b"$-1\r\n"


async def test_a_reply_that_waits_for_a_commit_stays_in_order(node: RedisNode, client: DirectClient) -> None:
    client.connection.data_received(GET)
    node.store.hold = True
    client.connection.data_received(SET)
    client.connection.data_received(GET)
    node.store.hold = False
    (ticket, *_) = node.store.tickets
    ticket.release()
    assert client.wire.written.startswith(b"$1\r\n1\r\n+OK\r\n")
    await asyncio.sleep(0)
    for one in node.store.tickets:
        one.release()
    assert client.wire.written == b"$1\r\n1\r\n+OK\r\n$1\r\n2\r\n"


async def test_large_replies_are_sent_at_once_after_earlier_ones(client: DirectClient) -> None:
    big = b"x" * THRESHOLDS.unsent_bytes
    client.send(b"SET big " + big)
    client.connection.data_received(GET)
    client.connection.data_received(encode_command([b"GET", b"big"]))
    assert client.wire.take() == b"$1\r\n1\r\n$%d\r\n%b\r\n" % (len(big), big)


async def test_the_number_of_replies_that_wait_is_limited(client: DirectClient) -> None:
    for _ in range(THRESHOLDS.unsent_writes):
        client.connection.data_received(GET)
    assert client.wire.written == b""
    client.connection.data_received(GET)
    assert client.wire.take() == b"$1\r\n1\r\n" * (THRESHOLDS.unsent_writes + 1)


async def test_a_push_follows_earlier_replies(node: RedisNode) -> None:
    client = DirectClient(node)
    client.send("HELLO 3", "SUBSCRIBE news")
    client.connection.data_received(GET)
    client.connection.push_out(b">1\r\n+news\r\n")
    client.connection.data_received(GET)
    await asyncio.sleep(0)
    await asyncio.sleep(0)
    assert client.wire.take() == b"_\r\n>1\r\n+news\r\n_\r\n"


async def test_a_client_that_has_closed_its_side_gets_its_replies(client: DirectClient) -> None:
    client.connection.data_received(GET)
    assert not client.connection.eof_received()
    assert client.wire.take() == b"$1\r\n1\r\n"


async def test_replies_are_sent_before_the_connection_closes(client: DirectClient) -> None:
    client.connection.data_received(GET)
    client.connection.close_after_replies()
    assert client.wire.written == b"$1\r\n1\r\n"
    assert client.wire.closed


@pytest.mark.parametrize("end", ["abort", "lost"])
async def test_nothing_is_sent_to_a_client_that_has_disconnected(client: DirectClient, end: str) -> None:
    client.connection.data_received(GET)
    if end == "abort":
        client.connection.abort()
    else:
        client.connection.connection_lost(None)
    await asyncio.sleep(0)
    assert client.wire.writes == 0


async def test_a_transport_that_fails_does_not_affect_other_clients(
    node: RedisNode, caplog: pytest.LogCaptureFixture
) -> None:
    first, second = DirectClient(node), DirectClient(node)

    def fail(data: bytes) -> None:
        raise RuntimeError("planted")

    first.wire.write = fail
    first.connection.data_received(GET)
    second.connection.data_received(GET)
    await asyncio.sleep(0)
    assert first.wire.closed
    assert second.wire.written == b"$-1\r\n"
    assert "a write has failed" in caplog.text


async def test_unsent_replies_count_against_the_output_limit(node: RedisNode, client: DirectClient) -> None:
    state = node.server.state
    state.limits.output = OutputLimits(normal=OutputLimit(16, 0, 0))
    state.settings_changed()
    client.connection.data_received(GET)
    assert client.connection.stats().output_bytes == 7
    client.connection.data_received(GET)
    assert not client.wire.closed
    client.connection.data_received(GET)
    assert client.wire.closed


async def test_over_a_socket_in_any_order_of_turns() -> None:
    """Many clients with several pipelined requests each get their own replies, in order."""

    async def talk(port: int, number: int) -> None:
        reader, writer = await asyncio.open_connection("127.0.0.1", port)
        for turn in range(30):
            words = [[b"SET", b"k%d" % number, b"%d" % turn], [b"GET", b"k%d" % number], [b"ECHO", b"e%d" % turn]]
            for argv in words:
                writer.write(encode_command(argv))
                if (number + turn) % 3 == 0:
                    await asyncio.sleep(0)
            value, echo = b"%d" % turn, b"e%d" % turn
            expected = b"+OK\r\n$%d\r\n%b\r\n$%d\r\n%b\r\n" % (len(value), value, len(echo), echo)
            assert await reader.readexactly(len(expected)) == expected
        writer.close()
        await writer.wait_closed()

    async with RedisNode() as node:
        await asyncio.gather(*[talk(node.port, number) for number in range(20)])


async def test_a_slow_reader_gets_all_of_it() -> None:
    """The replies are more than the socket buffer holds, and wait for the end of the turn."""
    value = b"x" * 50_000
    async with RedisNode() as node:
        reader, writer = await asyncio.open_connection("127.0.0.1", node.port, limit=1 << 16)
        writer.write(encode_command([b"SET", b"a", value]))
        assert await reader.readexactly(5) == b"+OK\r\n"
        reply = b"$%d\r\n%b\r\n" % (len(value), value)
        for _ in range(400):
            writer.write(GET)
            await asyncio.sleep(0)
        await until_idle()
        for _ in range(400):
            assert await reader.readexactly(len(reply)) == reply
        writer.close()
        await writer.wait_closed()


async def test_messages_to_a_client_that_was_closed_are_not_kept(client: DirectClient) -> None:
    client.wire.unread = 1  # the client does not read, so the socket is still open
    client.connection.close_after_replies()
    client.connection.push_out(b"message")
    await asyncio.sleep(0)
    assert client.connection.output.output_bytes() == 0


async def test_the_messages_of_one_turn_count_against_the_output_limit(node, client):
    client.send("SUBSCRIBE c")
    client.state.limits.output = OutputLimits(pubsub=OutputLimit(100, 0, 0))
    client.state.settings_changed()
    DirectClient(node).send(*["PUBLISH c message"] * 4)
    assert (client.wire.closed, client.wire.written) == (True, b"")


async def test_the_memory_of_a_very_long_reply_is_returned_while_it_is_sent(client, monkeypatch):
    sizes, trimmed_at, size = [], [], 50 << 20
    client.send(f"SETRANGE sparse {size - 1} x")
    client.wire.write = lambda data: sizes.append(len(data))
    monkeypatch.setattr(allocator, "trim", lambda: trimmed_at.append(sum(sizes)))
    client.send("GET sparse")
    await eventually(lambda: sum(sizes) == size + len(f"${size}\r\n\r\n"))
    assert 0 < trimmed_at[0] < size


async def test_a_client_whose_reply_cannot_be_written_gets_no_later_one(client):
    client.connection.output.transport = WireWithoutMemory()
    client.send("ECHO lost")
    assert client.connection.output.transport.closed
