"""Commands read and write what they touch, and many elements at once have the same result as one at a time."""

from __future__ import annotations

import random
import threading
from collections.abc import Iterator
from operator import itemgetter
from unittest import mock

import pytest

from elastickv.kv.views.view import Reader
from elastickv.process import allocator
from elastickv.redis_api.acl import lines
from elastickv.redis_api.codecs.pieces import pieces
from elastickv.redis_api.codecs.replies import encode
from elastickv.redis_api.values import paced_sorting
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.fakes.engine import DictEngine
from tests.kit.fakes.store import FakeStore

SIZE = 3000


class CountingEngine(DictEngine):
    reads = 0

    def get(self, key: bytes) -> bytes | None:
        self.reads += 1
        return super().get(key)

    def scan(self, start: bytes, end: bytes, *, reverse: bool = False) -> Iterator[tuple[bytes, bytes]]:
        for pair in super().scan(start, end, reverse=reverse):
            self.reads += 1
            yield pair


@pytest.fixture(scope="module")
def stored() -> dict[bytes, bytes]:
    redis = DirectClient.alone()
    redis.run("SADD", "set", *range(SIZE))
    redis.run("ZADD", "zset", *(number // 2 for number in range(2 * SIZE)))
    redis.run("ZADD", "few", 1, 1, 2, "none")
    redis.run(
        "GEOADD", "geo", *(word for number in range(SIZE) for word in (number / SIZE, 1, "place" * 9 + str(number)))
    )
    return dict(redis.store.view.scan(b"", b""))


@pytest.mark.parametrize(
    ("call", "reply"),
    [
        ("ZINTER 3 zset few set WITHSCORES", [b"1", 3.0]),
        ("ZDIFF 3 few set zset", [b"none"]),
        ("ZINTERCARD 2 set zset LIMIT 5", 5),
        ("ZINTERCARD 2 zset set LIMIT 5", 5),
        ("SINTERCARD 2 set set LIMIT 5", 5),
        ("GEOSEARCH geo FROMLONLAT 0 1 BYRADIUS 500 km COUNT 1 ANY", [b"place" * 9 + b"0"]),
    ],
)
def test_a_small_result_needs_few_records(stored: dict[bytes, bytes], call: str, reply: object) -> None:
    engine = CountingEngine()
    engine.data = stored
    redis = DirectClient.alone(store=FakeStore(engine=engine))
    engine.reads = 0
    assert redis.run(*call.split()) == reply
    assert engine.reads < 30


@pytest.mark.parametrize("limit", ["MAXLEN 10", "MINID 91"])
def test_a_long_trim_logs_one_range(monkeypatch: pytest.MonkeyPatch, limit: str) -> None:
    monkeypatch.setattr(THRESHOLDS, "trimmed_singly", 20)
    redis = DirectClient.alone(batch=1000)
    for number in range(1, 101):
        redis.run("XADD", "stream", number, "field", "value")
    redis.store.settle()
    assert redis.run("XTRIM", "stream", *limit.split()) == 90
    forming = redis.store.view.forming
    assert len(forming.ranges) == 1
    assert None not in forming.puts.values()
    assert [id for id, _ in redis.run("XRANGE", "stream", "-", "+")] == [b"%d-0" % one for one in range(91, 101)]
    assert sum(value.endswith(b"fieldvalue") for _, value in redis.store.view.scan(b"", b"")) == 10


def _with_stream(engine: CountingEngine) -> DirectClient:
    """1,000 entries, which are all pending."""
    redis = DirectClient.alone(batch=10_000)
    for number in range(1, 1001):
        redis.run("XADD", "stream", number, "field", "v" * (number % 50))
    redis.run("XGROUP", "CREATE", "stream", "group", 0)
    redis.run("XREADGROUP", "GROUP", "group", "one", "STREAMS", "stream", ">")
    engine.data = dict(redis.store.view.scan(b"", b""))
    return DirectClient.alone(store=FakeStore(engine=engine))


@pytest.mark.parametrize("most", [0, 3])
def test_a_trim_that_leaves_few_entries_reads_only_these(monkeypatch: pytest.MonkeyPatch, most: int) -> None:
    monkeypatch.setattr(THRESHOLDS, "trimmed_singly", 20)
    redis = _with_stream(engine := CountingEngine())
    assert redis.run("XTRIM", "stream", "MAXLEN", most) == 1000 - most
    assert engine.reads < 100
    assert [id for id, _ in redis.run("XRANGE", "stream", "-", "+")] == [b"998-0", b"999-0", b"1000-0"][:most]
    assert sum(b"field" in value for _, value in redis.store.view.scan(b"", b"")) == most


@pytest.mark.parametrize(("key", "most_reads"), [("stream", 50), ("zset", 200)])
def test_memory_usage_of_all_elements_skips_records_whose_size_is_known(key: str, most_reads: int) -> None:
    engine = CountingEngine()
    if key == "stream":
        redis = _with_stream(engine)
    else:
        redis = DirectClient.alone()
        redis.run(
            "ZADD", key, *(word for number in range(1000) for word in (number, "m" * (number % 90) + str(number)))
        )
        engine.data = dict(redis.store.view.scan(b"", b""))
        redis = DirectClient.alone(store=FakeStore(engine=engine))
    exact = sum(len(where) + len(value) + 96 for where, value in engine.data.items())
    assert redis.run("MEMORY", "USAGE", key, "SAMPLES", 0) == pytest.approx(exact, rel=0.05)
    assert engine.reads < most_reads


async def test_memory_purge_returns_memory_on_another_thread(monkeypatch: pytest.MonkeyPatch) -> None:
    threads = []
    monkeypatch.setattr(allocator, "trim", lambda: threads.append(threading.get_ident()))
    redis = DirectClient(RedisNode())
    assert redis.send("MEMORY PURGE") == b""
    assert await redis.later() == b"+OK\r\n"
    assert redis.send("MULTI", "MEMORY PURGE", "EXEC") == b"+OK\r\n+QUEUED\r\n*1\r\n+OK\r\n"
    assert threads[0] != threads[1] == threading.get_ident()


def test_a_change_of_one_user_does_not_format_the_others(monkeypatch: pytest.MonkeyPatch) -> None:
    redis = DirectClient.alone()
    for number in range(10):
        redis.run("ACL", "SETUSER", number, "on")
    monkeypatch.setattr(lines, "format_user", written := mock.Mock(wraps=lines.format_user))
    redis.run("ACL", "SETUSER", 3, "off")
    assert {call.args[0].name for call in written.call_args_list} == {b"3"}
    assert sum(b" off " in line for line in redis.run("ACL", "LIST")) == 1


def test_a_large_zadd_orders_new_and_repeated_members() -> None:
    rng, redis = random.Random(1), DirectClient.alone()
    redis.run("ZADD", "zset", 7, b"old")
    pairs = [(rng.randrange(100), b"%d" % rng.randrange(2000)) for _ in range(SIZE)]
    scores = {b"old": 7} | {member: score for score, member in pairs}
    assert redis.run("ZADD", "zset", *(word for pair in pairs for word in pair)) == len(scores) - 1
    assert redis.run("ZRANGE", "zset", 0, -1) == sorted(scores, key=lambda member: (scores[member], member))


@pytest.mark.parametrize("push", ["LPUSH", "RPUSH"])
def test_a_large_push_stores_the_same_as_single_ones(push: str) -> None:
    rng = random.Random(1)
    values = [rng.randbytes(rng.choice([0, 1, 10] * 50 + [3000, 70_000])) for _ in range(700)]
    together, singly = DirectClient.alone(), DirectClient.alone()
    together.run(push, "list", *values)
    for value in values:
        singly.run(push, "list", value)
    assert dict(together.store.view.scan(b"", b"")) == dict(singly.store.view.scan(b"", b""))


@pytest.mark.parametrize("reverse", [False, True])
def test_sorting_in_runs_keeps_the_order_of_equal_items(monkeypatch: pytest.MonkeyPatch, reverse: bool) -> None:
    monkeypatch.setattr(THRESHOLDS, "sorted_at_once", 50)
    rng, view, pauses = random.Random(1), FakeStore().view, []
    items = [(rng.randrange(9), number) for number in range(640)]
    view.read_as(Reader(lambda: pauses.append(None)))
    found = paced_sorting.paced_sorted(view, items, itemgetter(0), reverse)
    assert found == sorted(items, key=itemgetter(0), reverse=reverse)
    assert len(pauses) == 20


async def test_the_reply_about_all_commands_is_made_in_steps(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(THRESHOLDS, "slice_ns", 0)
    redis = DirectClient(RedisNode())
    assert redis.send("COMMAND") == b""
    reply = await redis.later()
    monkeypatch.undo()
    assert redis.send("MULTI", "COMMAND", "EXEC") == b"+OK\r\n+QUEUED\r\n*1\r\n" + reply


@pytest.mark.parametrize(
    ("write", "read"),
    [("RPUSH key", "LRANGE key 0 -1"), ("HSET key {}", "HGETALL key"), ("XADD key {} field", "XRANGE key - +")],
)
async def test_few_large_values_are_a_long_read(monkeypatch: pytest.MonkeyPatch, write: str, read: str) -> None:
    monkeypatch.setattr(THRESHOLDS, "many_elements", 300)
    redis = DirectClient(RedisNode())
    for number in range(1, 4):
        redis.run(*write.format(number).split(), bytes([number]) * 200_000)
    at_once = redis.encoded(read.encode().split())
    received = redis.send(read)
    while len(received) < len(at_once):
        received += await redis.later()
    assert received == at_once
    assert redis.state.jobs.fixed_views == 1


@pytest.mark.parametrize("protocol", [2, 3])
def test_no_piece_of_a_reply_is_large(protocol: int) -> None:
    def reply() -> list[object]:
        large = b"x" * 3 * THRESHOLDS.piece_bytes
        return [large, {b"a": large}, [*range(2000), large, None, 1.5], [[b"id", [large[:9000]]] for _ in range(600)]]

    found = list(pieces(reply(), protocol))
    assert b"".join(found) == encode(reply(), protocol)
    assert max(map(len, found)) <= THRESHOLDS.piece_bytes


async def test_smismember_with_many_members_is_a_long_read() -> None:
    redis = DirectClient(RedisNode())
    assert redis.ask("SMISMEMBER", "none", *range(THRESHOLDS.many_elements)) == b""
    assert (await redis.later()).startswith(b"*%d\r\n:0\r\n" % THRESHOLDS.many_elements)
