"""A request that writes more than a log entry may contain is undone, without an effect on other requests."""

import tracemalloc
from collections.abc import AsyncIterator

import pytest

from elastickv.redis_api.codecs.resp import encode_command
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.resp import OK, QUEUED
from tests.kit.clusters.redis_cluster import RedisCluster
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.event_loop import until_idle

MAX_ENTRY_BYTES = 100_000
REFUSED = b"(--raftMaxEntryBytes); split it into requests with fewer keys, elements or bytes; nothing was done\r\n"
WRITES = b"for n = 1, 5 do redis.call('set', 'k' .. n, string.rep('x', 30000)) end return 'done'"


@pytest.fixture
async def client() -> AsyncIterator[DirectClient]:
    async with RedisNode() as node:
        node.store.view.most_bytes = MAX_ENTRY_BYTES
        yield DirectClient(node)


def refused(reply: bytes) -> bool:
    return reply.startswith(b"-ERR the request writes ") and reply.endswith(REFUSED)


@pytest.mark.parametrize(
    "words",
    [
        ("SET", "k", b"x" * (MAX_ENTRY_BYTES + 1)),
        ("SETRANGE", "k", "1", b"x" * (MAX_ENTRY_BYTES + 1)),
        ("APPEND", "half", b"x" * (MAX_ENTRY_BYTES + 1)),
    ],
)
def test_a_value_that_is_too_large_does_not_affect_other_requests(
    client: DirectClient, words: tuple[str | bytes, ...]
) -> None:
    assert client.ask("SET", "half", b"x" * 60_000) == OK
    large = encode_command([word.encode() if isinstance(word, str) else word for word in words])
    replies = client.receive(encode_command([b"SET", b"a", b"1"]) + large + encode_command([b"SET", b"b", b"2"]))
    assert replies.startswith(OK)
    assert replies.endswith(REFUSED + OK)
    assert client.ask("MGET", "a", "b") == b"*2\r\n$1\r\n1\r\n$1\r\n2\r\n"
    assert client.ask("STRLEN", "half") == b":60000\r\n"
    assert client.ask("DBSIZE") == b":3\r\n"


@pytest.mark.parametrize(
    "words",
    [
        ("MSET", "k1", "{}", "k2", "{}", "k3", "{}", "k4", "{}", "k5", "{}"),
        ("MSETNX", "k1", "{}", "k2", "{}", "k3", "{}", "k4", "{}", "k5", "{}"),
        ("RPUSH", "k", "1{}", "2{}", "3{}", "4{}", "5{}"),
        ("SADD", "k", "1{}", "2{}", "3{}", "4{}", "5{}"),
        ("HSET", "k", "1", "{}", "2", "{}", "3", "{}", "4", "{}", "5", "{}"),
        ("ZADD", "k", "1", "1{}", "2", "2{}", "3", "3{}", "4", "4{}", "5", "5{}"),
        ("XADD", "k", "*", "1", "{}", "2", "{}", "3", "{}", "4", "{}", "5", "{}"),
    ],
    ids=lambda words: words[0],
)
async def test_a_command_with_too_many_large_arguments_does_not_affect_others(
    client: DirectClient, words: tuple[str, ...]
) -> None:
    """Each argument alone would be accepted. Together they have more than twice the allowed size."""
    large = encode_command([word.format("x" * 50_000).encode() for word in words])
    replies = client.receive(encode_command([b"SET", b"a", b"1"]) + large + encode_command([b"SET", b"b", b"2"]))
    assert replies.startswith(OK + b"-ERR the request writes ")
    assert replies.endswith(REFUSED + OK)
    assert client.ask("DBSIZE") == b":2\r\n"


@pytest.mark.parametrize("length", [8, 380, 5000])
@pytest.mark.parametrize("command", ["SADD k", "DEL", "SREM k", "ZREM k"])
async def test_no_entry_exceeds_the_limit_whatever_the_length_of_keys(client: DirectClient, command: str, length: int):
    """The values of these writes are empty, so the entry consists of their keys."""
    members = [b"%0*d" % (length, number) for number in range(8000 if length == 8 else 3000)]
    view, engine, entries = client.store.view, client.store.engine, []
    view.most_bytes = 1 << 30
    creations = {"DEL": ["MSET"], "SREM k": ["SADD", "k"], "ZREM k": ["ZADD", "k", 0, "stays"]}
    if command in creations:
        pair = (lambda member: (member, "")) if command == "DEL" else (lambda member: (b"1", member))
        client.run(*creations[command], *(word for member in members for word in pair(member)))
    view.most_bytes, flush = MAX_ENTRY_BYTES, engine.flush
    engine.flush = lambda layer: entries.append(layer.entry_bytes()) or flush(layer)
    for count in (len(members), *(int(len(members) * 0.7**step) for step in range(1, 20))):
        reply = client.ask(*command.split(), *members[:count]) or await client.later()
        if not refused(reply):
            break
    assert (reply, count < len(members)) == (b":%d\r\n" % count, True)
    assert max(entries) <= MAX_ENTRY_BYTES


def test_a_script_that_writes_too_much(client: DirectClient) -> None:
    assert client.ask("SET", "a", "1") == OK
    reply = client.ask("EVAL", WRITES, "0")
    assert REFUSED[:-2] in reply
    assert client.ask("DBSIZE") == b":1\r\n"
    assert client.ask("EXISTS", "k1", "k2") == b":0\r\n"
    caught = WRITES.replace(b"redis.call", b"redis.pcall")
    assert refused(client.ask("EVAL", caught, "0"))
    assert client.ask("DBSIZE") == b":1\r\n"


async def test_a_suspended_script_that_writes_too_much(client: DirectClient, monkeypatch: pytest.MonkeyPatch) -> None:
    """Other clients have turns while the script runs."""
    monkeypatch.setattr(THRESHOLDS, "slice_ns", 0)
    slow = b"for n = 1, 20000 do redis.call('get', 'a') end " + WRITES.replace(b"redis.call", b"redis.pcall")
    assert client.ask("EVAL", slow, "0") == b""
    assert refused(await client.later())
    assert client.ask("DBSIZE") == b":0\r\n"


def test_a_script_that_writes_one_key_many_times(client: DirectClient) -> None:
    """Only its last value is in the entry."""
    again = b"for n = 1, 50 do redis.call('set', 'k', string.rep('x', 30000)) end return redis.status_reply('OK')"
    assert client.ask("EVAL", again, "0") == OK


def test_a_transaction_that_writes_too_much(client: DirectClient) -> None:
    assert client.ask("SET", "a", "1") == OK
    assert client.ask("MULTI") == OK
    for number in range(5):
        assert client.ask("SET", f"k{number}", b"x" * 30_000) == QUEUED
    assert refused(client.ask("EXEC"))
    assert client.ask("DBSIZE") == b":1\r\n"
    assert client.ask("MULTI") == OK
    assert client.ask("SET", "b", "1") == QUEUED
    assert client.ask("EXEC") == b"*1\r\n" + OK
    assert client.ask("DBSIZE") == b":2\r\n"


@pytest.mark.parametrize("name", ["n1", "n2"], ids=["leader", "follower"])
@pytest.mark.parametrize("start", [b"SET k", b"HSET k f", b"RESTORE k 0", b"SCRIPT LOAD"])
async def test_a_value_is_refused_at_its_length_and_not_kept(cluster: RedisCluster, name: str, start: bytes) -> None:
    client = DirectClient(cluster.nodes[name])
    piece = bytes(1_000_000)
    tracemalloc.start()
    try:
        assert refused(client.receive(encode_command([*start.split(), b""]).replace(b"$0\r\n\r\n", b"$300000000\r\n")))
        for _ in range(300):
            assert client.receive(piece[1:] + b"x") == b""
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert peak < 10_000_000
    assert client.receive(b"\r\n") == b""
    assert client.connection.stats().input_bytes == 0
    assert (client.ask("INCR", "n") or await client.later()) == b":1\r\n"


def test_values_that_are_too_large_together_are_refused_before_the_last_one(client: DirectClient) -> None:
    push = encode_command([b"RPUSH", b"k", *[b"x" * 60_000] * 4])
    assert refused(client.receive(push[:70_000]))
    assert client.receive(push[70_000:] + encode_command([b"DBSIZE"])) == b":0\r\n"


def test_the_rest_of_a_refused_command_may_be_divided_anywhere(client: DirectClient) -> None:
    """The value looks like commands, and none of them may be executed."""
    data = encode_command([b"SET", b"k", b"*1\r\n$4\r\nPING\r\n" * 8000, b"EX", b"10"]) + encode_command(
        [b"ECHO", b"after"]
    )
    for cut in (*range(1, 60), *range(len(data) - 70, len(data))):
        error, _, rest = (client.receive(data[:cut]) + client.receive(data[cut:])).partition(b"\n")
        assert (refused(error + b"\n"), rest) == (True, b"$5\r\nafter\r\n"), cut


@pytest.mark.parametrize("name", ["n1", "n2"], ids=["leader", "follower"])
async def test_commands_around_a_refused_one(cluster: RedisCluster, name: str) -> None:
    cluster.store(name).view.most_bytes = MAX_ENTRY_BYTES
    large = "SET k " + "x" * 300_000
    error = b"-ERR the request writes 300000 bytes, and 100000 are allowed " + REFUSED
    async with cluster.client(name) as client:
        client.send("INCR n", large, "INCR n", "CLIENT REPLY SKIP", large, "MULTI", "INCR n", large, "EXEC", "GET n")
        aborted = b"-EXECABORT Transaction discarded because of previous errors.\r\n"
        await client.expect_only(b":1\r\n" + error + b":2\r\n" + OK + QUEUED + error + aborted + b"$1\r\n2\r\n")


@pytest.mark.parametrize(
    ("start", "reply"),
    [
        (("EVAL", "return #ARGV[1]", "0"), b":200000\r\n"),
        (("PFADD", "k"), b":1\r\n"),
        (("PUBLISH", "channel"), b":0\r\n"),
        (("SISMEMBER", "k"), b":0\r\n"),
    ],
)
def test_arguments_that_are_not_stored_may_be_larger(
    client: DirectClient, start: tuple[str, ...], reply: bytes
) -> None:
    assert client.ask(*start, b"x" * 200_000) == reply


async def test_a_large_write_is_refused_however_small_the_last_piece_of_its_input(client: DirectClient) -> None:
    """The hot loop skips its checks of sizes for small input. This request only exceeds the limit when it is stored."""
    request = encode_command([b"ZADD", b"k", *(word for n in range(500) for word in (b"1", b"%0160d" % n))])
    assert client.receive(request[:-4]) == b""
    assert refused(client.receive(request[-4:]) or await client.later())
    assert client.ask("EXISTS", "k") == b":0\r\n"


async def test_an_interrupted_read_in_a_pipeline_announces_each_miss_once() -> None:
    async with RedisNode() as node:
        client, subscriber = DirectClient(node), DirectClient(node)
        assert client.send("CONFIG SET notify-keyspace-events Em") == OK
        subscriber.ask("SUBSCRIBE", "__keyevent@0__:keymiss")
        THRESHOLDS.many_elements = 2
        assert (client.send("MGET a b c d e") or await client.later()).count(b"$-1") == 5
        await until_idle()
        assert subscriber.wire.take().count(b"message") == 5
