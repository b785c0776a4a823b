"""Long reads: the same replies as of other reads, from one moment, without delays for other clients."""

from __future__ import annotations

import asyncio
import socket
import struct
from collections.abc import AsyncIterator

import pytest

from elastickv.errors import Fault, KvError
from elastickv.kv.views.view import READ_ATTEMPT
from elastickv.redis_api.acl.categories import all_commands
from elastickv.redis_api.codecs.pieces import pieces
from elastickv.redis_api.codecs.replies import Members, encode
from elastickv.redis_api.codecs.resp import encode_command
from elastickv.redis_api.execution.route import Route
from elastickv.redis_api.table.registry import Flag
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.socket_client import SocketClient, connected
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.eventually import eventually

MANY = 300


@pytest.fixture(autouse=True)
def small_steps(monkeypatch: pytest.MonkeyPatch) -> None:
    """50 elements are already many, and each slice ends at once."""
    monkeypatch.setattr(THRESHOLDS, "many_elements", 50)
    monkeypatch.setattr(THRESHOLDS, "slice_ns", 0)


@pytest.fixture
async def node() -> AsyncIterator[RedisNode]:
    async with RedisNode() as node:
        THRESHOLDS.inline_bytes = 100
        yield node


@pytest.fixture
async def client(node: RedisNode) -> AsyncIterator[SocketClient]:
    async with connected(node.port) as client:
        yield client


async def fill(client: SocketClient) -> None:
    numbers = range(MANY)
    commands = [
        ["SADD", "set", *(f"m{number}" for number in numbers)],
        ["SADD", "other", *(f"m{number}" for number in range(0, 2 * MANY, 2))],
        ["RPUSH", "list", *(f"{number}" * 30 for number in numbers)],
        ["HSET", "hash", *(word for number in numbers for word in (f"f{number}", f"v{number}"))],
        ["ZADD", "zset", *(word for number in numbers for word in (f"{number}", f"m{number}"))],
        ["MSET", *(word for number in numbers for word in (f"k{number}", f"{number}"))],
    ]
    for argv in commands:
        client.writer.write(encode_command([word.encode() for word in argv]))
        assert not (await client.reader.readline()).startswith(b"-")
    for number in numbers:
        client.send(f"XADD stream {number + 1}-1 f v")
        await client.reader.readline()
        await client.reader.readline()


async def ask(client: SocketClient, command: str) -> list[bytes]:
    """Return the sorted lines of the reply, which ends at the reply to a following PING."""
    client.send(command, "ECHO the-end")
    wire = await client.reader.readuntil(b"$7\r\nthe-end\r\n")
    return sorted(wire.split(b"\r\n"))


COMMANDS_TO_STEP = [
    "KEYS *",
    "KEYS k1*",
    "SCAN 0 COUNT 1000",
    "HGETALL hash",
    "HKEYS hash",
    "HVALS hash",
    "SMEMBERS set",
    "SUNION set other",
    "SINTER set other",
    "SDIFF set other",
    "LRANGE list 0 -1",
    "LRANGE list 10 200",
    "LPOS list 299" + "299" * 29,
    "ZRANGE zset 0 -1 WITHSCORES",
    "ZREVRANGE zset 5 250",
    "ZRANGEBYSCORE zset 10 (290 LIMIT 2 200",
    "ZUNION 2 zset set WITHSCORES",
    "ZINTER 2 zset other",
    "XRANGE stream - +",
    "XREVRANGE stream + - COUNT 200",
    "MGET " + " ".join(f"k{number}" for number in range(0, 2 * MANY, 2)),
]


@pytest.mark.parametrize("protocol", [2, 3])
async def test_replies_are_the_same_as_without_steps(
    node: RedisNode, client: SocketClient, monkeypatch: pytest.MonkeyPatch, protocol: int
) -> None:
    await fill(client)
    await ask(client, f"HELLO {protocol}")
    for command in COMMANDS_TO_STEP:
        begun = node.server.state.jobs.fixed_views
        stepped = await ask(client, command)
        assert node.server.state.jobs.fixed_views == begun + 1, command
        monkeypatch.setattr(THRESHOLDS, "many_elements", 1 << 30)
        assert stepped == await ask(client, command), command
        monkeypatch.setattr(THRESHOLDS, "many_elements", 50)


def test_only_reads_are_long_reads() -> None:
    """Redis does not mark these as reads, but they write nothing."""
    assert {
        one.name for one in all_commands() if Route(one).attempt == READ_ATTEMPT and Flag.READONLY not in one.flags
    } == {
        "cluster|countkeysinslot",
        "cluster|getkeysinslot",
        "pfselftest",
    }


async def test_wrong_types(client: SocketClient) -> None:
    await fill(client)
    wrong = b"-WRONGTYPE Operation against a key holding the wrong kind of value\r\n"
    client.send("SUNION set list")
    assert await client.reader.readline() == wrong


async def test_short_reads_have_no_steps(node: RedisNode, client: SocketClient) -> None:
    await fill(client)
    await ask(client, "LRANGE list 0 20")
    await ask(client, "ZRANGE zset 5 10")
    await ask(client, "KEYS k7")
    assert node.server.state.jobs.fixed_views == 0


async def test_a_long_read_does_not_see_later_writes(
    node: RedisNode, client: SocketClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    await fill(client)
    jobs, slices = node.server.state.jobs, []
    schedule, jobs.schedule = jobs.schedule, slices.append
    async with connected(node.port) as other:
        client.send("SMEMBERS set", "SCARD set", "ECHO the-end")
        await eventually(lambda: slices)
        slices.pop()()
        assert jobs.fixed_views == 1
        other.send("SADD set new", "SREM set m1 m2 m3", "SCARD set", "FLUSHDB", "DBSIZE")
        await other.expect(f":1 :3 :{MANY - 2} +OK :0")
        jobs.schedule = schedule
        slices.pop()()
    wire = await client.reader.readuntil(b"the-end\r\n")
    assert wire.startswith(b"*%d\r\n" % MANY)
    assert b"m1\r\n" in wire
    assert b"new\r\n" not in wire
    assert b":0\r\n" in wire  # SCARD was executed after SMEMBERS


async def test_reads_in_transactions_are_no_long_reads(node: RedisNode, client: SocketClient) -> None:
    await fill(client)
    client.send("MULTI", "SMEMBERS set", "SREM set m1", "SMEMBERS set", "EXEC", "ECHO the-end")
    wire = await client.reader.readuntil(b"the-end\r\n")
    assert b"*%d\r\n" % MANY in wire
    assert b"*%d\r\n" % (MANY - 1) in wire
    assert node.server.state.jobs.fixed_views == 0


async def test_the_reply_waits_for_the_writes_that_it_shows(node: RedisNode, client: SocketClient) -> None:
    await fill(client)
    node.store.hold_reads = True
    client.send("HKEYS hash")
    await eventually(lambda: len(node.store.tickets) == 1)
    assert await client.silent()
    node.store.hold_reads = False
    node.store.tickets[0].release()
    assert await client.reader.readline() == b"*%d\r\n" % MANY


async def test_a_long_read_is_repeated_when_leadership_was_lost(node: RedisNode, client: SocketClient) -> None:
    await fill(client)
    node.store.hold_reads = True
    client.send("HKEYS hash")
    await eventually(lambda: len(node.store.tickets) == 1)
    node.store.hold_reads = False
    node.store.tickets[0].fail(KvError(Fault.NOT_LEADER))
    assert await client.reader.readline() == b"*%d\r\n" % MANY
    assert node.server.state.jobs.fixed_views == 2


async def test_errors_of_the_ticket_are_reported(node: RedisNode, client: SocketClient) -> None:
    await fill(client)
    node.store.hold_reads = True
    client.send("HKEYS hash")
    await eventually(lambda: len(node.store.tickets) == 1)
    node.store.tickets[0].fail(KvError(Fault.NO_QUORUM, "nobody is there"))
    assert await client.reader.readline() == b"-CLUSTERDOWN nobody is there\r\n"


async def test_a_long_read_ends_when_its_client_disconnects(node: RedisNode) -> None:
    def endless(call):
        while True:
            call.view.get(b"k")

    node.server.router.find([b"hgetall"]).handler = endless
    async with connected(node.port) as client:
        await fill(client)
        client.send("HGETALL hash")
        await eventually(lambda: node.server.state.jobs.fixed_views == 1)
        raw = client.writer.get_extra_info("socket")
        raw.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))  # a reset, not an end
        client.abort()
        await eventually(lambda: not node.server.state.jobs.running)


async def test_messages_are_not_sent_within_a_long_reply(node: RedisNode, client: SocketClient) -> None:
    await fill(client)
    client.send("HELLO 3")
    await client.reader.readuntil(b"modules\r\n*0\r\n")
    await client.ask("SUBSCRIBE c", ">3 $9 subscribe $1 c :1")
    async with connected(node.port) as other:
        client.send(*["LRANGE list 0 -1"] * 10, "ECHO the-end")
        other.send(*["PUBLISH c x"] * 50)
        for _ in range(50):
            await other.reader.readline()
    wire = await client.reader.readuntil(b"the-end\r\n")
    message = b">3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$1\r\nx\r\n"
    async with asyncio.timeout(30):
        while wire.count(message) < 50:
            wire += await client.reader.read(1 << 16)
    rest = wire.replace(message, b"")
    body = b"".join(b"$%d\r\n%b\r\n" % (30 * len(str(n)), str(n).encode() * 30) for n in range(MANY))
    assert rest == (b"*%d\r\n" % MANY + body) * 10 + b"$7\r\nthe-end\r\n"


@pytest.mark.parametrize("protocol", [2, 3])
@pytest.mark.parametrize(
    "reply",
    [
        [1, b"two", None, 3.5] * 500,
        Members([b"a", b"b"] * 500),
        {b"%d" % number: b"v" for number in range(2000)},
        [b"0", [b"key"] * 2000],
        [[b"a", 1.5]] * 1000,
        [],
        b"x",
        7,
    ],
    ids=["array", "set", "map", "scan", "pairs", "empty", "bulk", "integer"],
)
def test_pieces_make_up_the_whole(reply: object, protocol: int) -> None:
    whole = encode(reply, protocol)
    assert b"".join(pieces(reply, protocol)) == whole


async def test_a_long_read_is_counted_once(node: RedisNode, client: SocketClient) -> None:
    await fill(client)
    await ask(client, "CONFIG SET slowlog-log-slower-than 0")
    await ask(client, "SMEMBERS set")
    assert [entry.argv for entry in node.server.state.logs.slow.entries][1] == [b"SMEMBERS", b"set"]
    await ask(client, "SUNION set list")
    figures = node.server.router.stats
    assert (figures["smembers"].calls, figures["smembers"].failed) == (1, 0)
    assert (figures["sunion"].calls, figures["sunion"].failed) == (1, 1)


async def test_randomkey_gives_way_behind_many_keys_that_have_just_expired(node: RedisNode) -> None:
    client, view = DirectClient(node), node.store.view
    client.run("SET", "stays", "x")
    prefix = node.databases.numbered[0].prefix
    # What expiry leaves until the next flush, on both sides of any key.
    view.applied.puts.update({prefix + (number << 50).to_bytes(8): None for number in range(1 << 14)})
    node.databases.clearing.reset()
    assert client.send("RANDOMKEY") == b""
    assert await client.later() == b"$5\r\nstays\r\n"
