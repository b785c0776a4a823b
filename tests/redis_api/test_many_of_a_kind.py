"""The work for a request follows its size, however many patterns, prefixes, keys or users clients have made."""

import gc
import sys
from itertools import product
from random import Random
from unittest import mock

import pytest

from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.messages.pubsub import Kind, RemoteSubscribers
from elastickv.redis_api.messages.tracked_keys import TrackedKeys
from elastickv.redis_api.values import members
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.repetition import expand
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.compiled import needs_source
from tests.kit.eventually import eventually
from tests.kit.thresholds import thresholds


@pytest.fixture(autouse=True)
def _one_slice():
    with thresholds(slice_ns=1 << 60):
        yield


def send(client: DirectClient, text: str, n: int = 0) -> bytes:
    replies = [client.ask(*command) for command in expand(text, n)]
    assert not any(reply.startswith(b"-") for reply in replies), replies
    return replies[-1]


def lines_run(function, *arguments) -> int:
    """Count the lines of Python that a call executes. It must have a true result."""
    count, before = 0, sys.gettrace()

    def trace(*_):
        nonlocal count
        count += 1
        return trace

    gc.disable()  # it would run the finalizers of other tests' objects
    sys.settrace(trace)
    try:
        assert function(*arguments)
    finally:
        sys.settrace(before)
        gc.enable()
    return count


CONSTANT, LINEAR = 2.5, 20


@pytest.mark.parametrize(
    ("before", "measured", "growth"),
    [
        ("PSUBSCRIBE [t:{j}:*:changed]", "PUBLISH t:7:a:changed x", CONSTANT),
        ("PSUBSCRIBE [the-same-start*:{j}:*]", "PUBLISH the-same-start:7:a x", CONSTANT),
        ("PSUBSCRIBE [t:{j}:*:x] ; CONFIG SET notify-keyspace-events KA", "MSET [k{j} x]", LINEAR),
        ("PSUBSCRIBE [t:{j}:*:x]", "PUBSUB NUMPAT", CONSTANT),
        ("CLIENT TRACKING ON BCAST [PREFIX p{j}:]", "MSET [p{j}:k x]", LINEAR),
        ("CLIENT TRACKING ON BCAST [PREFIX p{j}:]", "CLIENT TRACKING ON BCAST [PREFIX q{j}:]", LINEAR),
        ("ACL SETUSER u on nopass +@all [~t:{j}:*:x] ; AUTH u x ; GET t:39:a:x", "GET t:39:b:x", CONSTANT),
        ("ACL SETUSER u on nopass +@all [&t:{j}:*:x] ; AUTH u x", "SUBSCRIBE t:1:a:x [t:39:{j}:x]", LINEAR),
        ("ACL SETUSER u [>p{j}]", "ACL SETUSER u [<p{j}]", LINEAR),
        ("PING", "ACL SETUSER u [+select|{j} +get]", LINEAR),
        ("[ACL SETUSER u{j}]", "ACL DELUSER [u{j}]", LINEAR),
        ("[FUNCTION LOAD {library}]", "FUNCTION LOAD REPLACE {library}", CONSTANT),
    ],
)
async def test_ten_times_as_many(before: str, measured: str, growth: int) -> None:
    def cost(n: int) -> int:
        client = DirectClient(RedisNode())
        send(client, f"HELLO 3 ; {before}", n)
        return lines_run(send, client, measured, n)

    cost(40)  # fills caches
    assert growth * cost(40) > cost(400)


@pytest.mark.parametrize("rule", ["+@read", "-@slow", "+@all"])
async def test_a_category_costs_as_much_as_one_command(client: DirectClient, rule: str) -> None:
    def cost(rule: str) -> int:
        send(client, f"ACL SETUSER u {rule}")
        return lines_run(send, client, f"ACL SETUSER u [{rule}]", 100)

    assert cost(rule) < 2 * cost("+get")


def test_the_patterns_of_another_node_are_not_all_tried() -> None:
    remote = RemoteSubscribers()
    for number in range(5000):
        remote.note(Kind.PATTERN, b"t:%d:*:x" % number, 2)
    assert remote.receivers(Kind.CHANNEL, b"t:7:a:x") == 2
    assert lines_run(remote.receivers, Kind.CHANNEL, b"t:7:b:x") < 500
    remote.note(Kind.PATTERN, b"t:7:*:x", 0)
    assert remote.receivers(Kind.CHANNEL, b"t:7:a:x") == 0


async def test_the_first_prefix_that_overlaps_is_named(client: DirectClient) -> None:
    def overlap(one: str, other: str) -> bool:
        return one.startswith(other) or other.startswith(one)

    for known, *given in product(["", "a", "ab", "ac", "b"], repeat=4):
        send(client, "CLIENT TRACKING OFF")
        client.run("CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", known)
        command = ["CLIENT", "TRACKING", "ON", "BCAST", *(word for one in given for word in ("PREFIX", one))]
        pairs = [(one, other) for at, one in enumerate(given) for other in [*{known} - {one}, *given[at + 1 :]]]
        if first := next((pair for pair in pairs if overlap(*pair)), None):
            with pytest.raises(RedisError) as refused:
                client.run(*command)
            assert tuple(refused.value.text.decode().split("'")[1::2]) == first
        else:
            assert client.run(*command) == b"OK"


async def test_a_lower_limit_of_tracked_keys_is_reached_in_steps(node: RedisNode, client: DirectClient) -> None:
    broadcast, keys = DirectClient(node), client.state.tracking.keys
    send(broadcast, "HELLO 3 ; CLIENT TRACKING ON BCAST")
    send(client, "HELLO 3 ; CLIENT TRACKING ON ; MGET [k{j}]", 100)
    with thresholds(untracked_keys=10):
        received = send(client, "CONFIG SET tracking-table-max-keys 5") + send(client, "GET new")
        assert len(keys) == 90
        await eventually(lambda: len(keys) == 5)
    while received.count(b"invalidate") < 96:
        received += await client.later()
    assert list(keys) == [b"k96", b"k97", b"k98", b"k99", b"new"]
    send(client, "SET changed x")
    assert await broadcast.later() == b">2\r\n$10\r\ninvalidate\r\n*1\r\n$7\r\nchanged\r\n"


def test_a_full_table_is_not_searched_from_its_start_for_each_key() -> None:
    class Counting(TrackedKeys):
        searches = 0

        def __iter__(self):
            self.searches += 1
            return super().__iter__()

    keys = Counting()
    for number in range(20_000):
        keys.add(b"%d" % number, number)
        if number >= 10_000:
            assert keys.pop(keys.next_to_forget()) == (number - 10_000,)
    assert 0 < keys.searches < 100


def test_the_table_keeps_and_counts_all_readers() -> None:
    rng, keys, model = Random(1), TrackedKeys(), {}
    for _ in range(3000):
        key, reader = rng.randbytes(1), rng.randrange(4)
        keys.add(key, reader)
        model.setdefault(key, {})[reader] = None
        if rng.random() < 0.3:
            oldest = keys.next_to_forget()
            assert oldest in model
            key = rng.choice([oldest, rng.randbytes(1)])
            assert list(keys.pop(key)) == list(model.pop(key, ()))
        assert keys.items == sum(map(len, model.values()))


async def test_a_blocked_command_does_not_run_again_for_each_changed_key() -> None:
    def reads(n: int) -> int:
        node = RedisNode()
        waiting, writer = DirectClient(node), DirectClient(node)
        assert send(waiting, "XREAD BLOCK 0 STREAMS [s{j}] [5]", n) == b""
        send(writer, "MULTI ; [XADD s{j} 1 f v] ; EXEC ; XADD s1 6 f v", n)
        assert b"6-0" in waiting.wire.take()
        return node.databases.hits

    assert 0 < reads(100) < LINEAR * reads(10)


@pytest.mark.parametrize(
    "fill",
    [
        "HSET k [f{j} {j}{sha}]",
        "HSET k [{j} {sha}{sha}]",
        "SADD k [{j}{sha}]",
        "ZADD k [{j}.5 {j}{sha}]",
        "RPUSH k [{j}{sha}]",
        "RPUSH k [{j}{sha}{sha}]",
    ],
)
@pytest.mark.parametrize("n", [300, 500])
async def test_a_dump_that_reads_once_has_the_same_bytes(client: DirectClient, fill: str, n: int) -> None:
    send(client, fill, n)
    with thresholds(dumped_members=0):
        expected = client.run("DUMP", "k")
    assert client.run("DUMP", "k") == expected


@needs_source
@pytest.mark.parametrize("fill", ["HSET k [f{j} {sha}{sha}]", "SADD k [{j}{sha}{sha}]"])
async def test_a_dump_reads_few_members_twice(client: DirectClient, fill: str) -> None:
    send(client, fill, 500)
    with mock.patch.object(members, "member_of", side_effect=members.member_of) as decoded:
        assert len(client.run("DUMP", "k")) > 40_000
    assert 500 <= decoded.call_count < 520
