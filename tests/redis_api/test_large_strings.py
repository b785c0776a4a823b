"""Strings in chunks: they behave like other strings, and commands cost what they touch.

tests/conformance compares them with Valkey, with tiny chunks.
"""

from __future__ import annotations

from collections.abc import Iterator
from random import Random
from typing import Any

import pytest
from xxhash import xxh3_64_hexdigest

from elastickv.kv.keyspace import ELEMENT
from elastickv.redis_api.codecs import rdb
from elastickv.redis_api.values import string_chunks
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.socket_client import connected
from tests.kit.clusters.redis_cluster import RedisCluster
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.eventually import eventually
from tests.kit.fakes.engine import DictEngine
from tests.kit.fakes.store import FakeStore
from tests.kit.old_layouts import load_recorded
from tests.kit.thresholds import set_thresholds

VALUE = Random(1).randbytes(2_000_000)
RECORDED_VALUE = bytes(range(251)) * 8000
LAST_BIT = (1 << 32) - 1
PAGE, BLOCK = THRESHOLDS.page_bytes, THRESHOLDS.block_bytes


class CountingEngine(DictEngine):
    read = written = 0

    def get(self, key: bytes) -> bytes | None:
        value = super().get(key)
        self.read += len(value or b"")
        return value

    def scan(self, start: bytes, end: bytes, *, reverse: bool = False) -> Iterator[tuple[bytes, bytes]]:
        for key, value in super().scan(start, end, reverse=reverse):
            self.read += len(value)
            yield key, value

    def flush(self, layer: Any) -> None:
        self.written += sum(len(key) + len(value or b"") for key, value in layer.puts.items())
        super().flush(layer)


@pytest.fixture
def redis() -> DirectClient:
    return DirectClient.alone(store=FakeStore(engine=CountingEngine()))


def cost(redis: DirectClient, command: str) -> tuple[int, int]:
    """The bytes that a command reads and writes."""
    engine: Any = redis.store.engine
    engine.read = engine.written = 0
    redis.reply(command.encode().split())
    return engine.read, engine.written


def chunks(redis: DirectClient) -> dict[bytes, bytes]:
    """The records of all chunks, after the background work."""
    while redis.store.run(lambda _: redis.databases.purge(1000)):
        pass
    return {key: value for key, value in redis.store.engine.data.items() if key.startswith(ELEMENT)}


@pytest.mark.parametrize("seed", range(4))
def test_random_edits_and_reads(redis: DirectClient, seed: int) -> None:
    rng, model = Random(seed), bytearray()
    set_thresholds(string_bytes=1, edited_string_bytes=1, page_bytes=3, block_pages=3 + 9 * seed)
    for _ in range(300):
        offset, size = rng.randrange(500), rng.choice((2, 5, 30, 200))
        data = rng.choice((bytes(size), rng.randbytes(size)))
        if rng.random() < 0.1:
            model[:] = bytes(offset) + data
            redis.run("SET", "k", bytes(model))
        else:
            model = model.ljust(offset, b"\0")
            model[offset : offset + size] = data
            assert redis.run("SETRANGE", "k", offset, data) == len(model)
        start = rng.randrange(500)
        assert redis.run("GETRANGE", "k", start, start + size) == model[start : start + size + 1]
        assert redis.run("GET", "k") == model
        record, stored = redis.call.db.lookup(b"k"), chunks(redis)
        assert record is not None
        header = string_chunks.opened(redis.store.view, record)
        assert header.stored == sum(len(key) + len(value) for key, value in stored.items())
        assert header.pages == sum(key[-5:-4] == b"p" for key in stored)


@pytest.mark.parametrize(
    "command",
    [
        *("SETBIT k 9000000 1", "GETBIT k 9000000", "BITFIELD k INCRBY u8 9000000 1", "BITFIELD_RO k GET u8 9000000"),
        *("SETRANGE k 1000000 abc", "GETRANGE k 1000000 1000009", "APPEND k abc", "BITCOUNT k 9 99", "BITPOS k 1"),
        *("INCR k", "INCRBYFLOAT k 1", "PFCOUNT k", "DELIFEQ k x", "LCS k k"),
    ],
)
def test_a_part_costs_a_page(redis: DirectClient, command: str) -> None:
    redis.run("SET", "k", VALUE)
    read, written = cost(redis, command)
    assert read < 3 * BLOCK
    assert written < 2 * PAGE


@pytest.mark.parametrize(
    "command",
    [
        *("STRLEN k", "EXPIRE k 9", "PERSIST k", "TTL k", "RENAME k l", "MOVE k 1", "TYPE k", "EXISTS k", "DEL k"),
        *("SET k small", "OBJECT ENCODING k", "MEMORY USAGE k"),
    ],
)
def test_commands_for_the_key_touch_no_chunk(redis: DirectClient, command: str) -> None:
    redis.run("SET", "k", VALUE, "EX", 100)
    assert max(cost(redis, command)) < 300


def test_getex_writes_no_chunk_and_an_edit_without_a_change_writes_nothing(redis: DirectClient) -> None:
    redis.run("SET", "k", VALUE)
    assert cost(redis, "GETEX k EX 9")[1] < 300
    redis.run("SETBIT", "k", 7, 1)
    assert cost(redis, "SETBIT k 7 1")[1] == cost(redis, "BITFIELD k SET u1 7 1")[1] == 0


def test_a_bitmap_grows_to_512_mb_and_zeros_take_no_space(redis: DirectClient) -> None:
    assert redis.run("SETBIT", "k", LAST_BIT, 1) == 0
    assert redis.run("STRLEN", "k") == 512 << 20
    assert redis.run("BITPOS", "k", 1, -1_000_000) == LAST_BIT
    assert redis.error("APPEND", "k", "x").startswith(b"ERR string exceeds maximum allowed size")
    redis.run("SETBIT", "other", 8_000_000, 1)
    assert redis.run("BITOP", "OR", "result", "other", "missing") == 1_000_001
    assert redis.run("COPY", "other", "copy") == redis.run("GETBIT", "copy", 8_000_000) == 1
    redis.run("SET", "zeros", bytes(1_000_000))
    assert sum(map(len, chunks(redis).values())) < 5 * PAGE


def test_what_does_not_fit_is_refused_early(redis: DirectClient) -> None:
    redis.run("SETBIT", "huge", LAST_BIT, 1)
    redis.run("SET", "k", VALUE)
    redis.store.view.most_bytes = 1_000_000
    before = dict(redis.store.engine.data)
    for command in ("COPY k new", "BITOP NOT new huge", "BITOP OR new k huge"):
        error = redis.error(*command.split())
        assert b"are allowed (--raftMaxEntryBytes); " in error
        assert error.endswith(b"nothing was done")
        assert cost(redis, command)[0] < 1_500_000
    assert redis.store.engine.data == before
    assert b"read parts with GETRANGE" in redis.eval_error("return redis.call('GET', 'huge')")


@pytest.mark.parametrize("size", [100_000, len(VALUE)])
@pytest.mark.parametrize("command", ["DEL k", "SET k x", "GETDEL k", "RENAME small k", "PEXPIRE k 1", "FLUSHALL"])
def test_no_chunk_stays_behind(redis: DirectClient, size: int, command: str) -> None:
    redis.run("MSET", "k", VALUE[:size], "small", 1)
    assert len(chunks(redis)) > 1
    redis.run(*command.split())
    redis.sleep(2)
    redis.databases.expire_due(10)
    assert not chunks(redis)


def test_a_copy_has_blocks_in_place_of_pages(redis: DirectClient) -> None:
    for at in range(0, 2 * BLOCK, 1000):
        redis.run("APPEND", "k", VALUE[at : at + 1000])
    value = redis.run("GET", "k")
    redis.run("COPY", "k", "copy")
    redis.run("DEL", "k")
    assert len(chunks(redis)) == 3
    assert redis.run("GET", "copy") == value


def test_a_copy_of_blocks_reads_and_writes_each_of_them_once(redis: DirectClient) -> None:
    value = VALUE[: 3 * BLOCK] + bytes(2 * BLOCK) + b"x" + bytes(2 * BLOCK)
    redis.run("SET", "k", value)
    assert all(4 * BLOCK <= size < 4 * BLOCK + 1000 for size in cost(redis, "COPY k copy"))
    redis.run("DEL", "k")
    assert redis.run("GET", "copy") == value
    redis.run("DEL", "copy")
    assert not chunks(redis)


def test_a_new_value_replaces_the_blocks_of_the_old_one(redis: DirectClient) -> None:
    redis.run("SET", "k", VALUE[:500_000])
    keys = chunks(redis).keys()
    redis.run("SET", "k", VALUE[-200_000:])
    assert chunks(redis).keys() < keys
    assert redis.run("GET", "k") == VALUE[-200_000:]


@pytest.mark.parametrize("edit", ["SETRANGE k 0 x", "APPEND k x", "SETBIT k 0 1", "EXPIRE k 9", "RENAME k l"])
def test_a_string_of_format_1_stays_whole_until_it_is_edited(redis: DirectClient, edit: str) -> None:
    load_recorded(redis, "whole-strings")
    new = DirectClient.alone()
    new.run("SET", "k", RECORDED_VALUE, "EX", 100)
    assert redis.run("GET", "k") == RECORDED_VALUE
    assert not chunks(redis)
    assert redis.run(*edit.split()) == new.run(*edit.split())
    assert chunks(redis)
    for question in ("MGET k l", "TTL k", "TTL l"):
        assert redis.run(*question.split()) == new.run(*question.split())


def test_only_the_first_edit_of_a_string_of_format_1_writes_all_of_it() -> None:
    redis = DirectClient.alone(batch=100)
    load_recorded(redis, "whole-strings")
    view, written = redis.store.view, []
    for tail in ("", "x"):
        redis.store.settle()
        redis.run("APPEND", "plain", tail)
        written.append(sum(map(len, view.forming.puts.values())))
    assert written[0] > len(RECORDED_VALUE) > 100 * written[1]


def test_other_readers_of_strings(redis: DirectClient) -> None:
    value = VALUE[:100_000]
    redis.run("SET", "k1", value)
    redis.run("RPUSH", "list", 1)
    assert redis.run("SORT", "list", "BY", "k*", "GET", "k*", "ALPHA") == [value]
    assert redis.eval("return redis.call('GET', 'k1')") == value
    assert redis.run("RESTORE", "k2", 0, redis.run("DUMP", "k1")) == b"OK"
    assert redis.run("DELIFEQ", "k2", value[:-1] + b"?") == 0
    assert redis.run("DELIFEQ", "k2", value) == 1
    assert 100_000 < redis.run("MEMORY", "USAGE", "k1") < 101_000
    assert 100_000 < redis.call.db.evict(redis.call.db.physical(b"k1"), volatile=False) < 101_000


def test_a_hyperloglog_in_chunks(redis: DirectClient) -> None:
    redis.run("PFADD", "k", "a")
    redis.run("PFDEBUG", "TODENSE", "k")
    redis.run("SETRANGE", "k", 100, b"\x01")
    assert redis.run("PFADD", "k", "a") == 0
    redis.run("SETRANGE", "k", 97, b"\x01")
    assert chunks(redis)
    assert redis.run("PFCOUNT", "k") == 3
    assert not chunks(redis)


def test_an_edit_is_seen_by_watch_and_undone_with_its_transaction(client: DirectClient) -> None:
    client.run("SET", "k", VALUE)
    client.run("SETBIT", "k", 0, 1)
    assert client.send("WATCH k", "SETBIT k 0 0", "MULTI", "PING", "EXEC").endswith(b"*-1\r\n")
    before = dict(client.store.engine.data)
    client.store.view.most_bytes = 5 * PAGE
    edits = [f"SETRANGE k {number * PAGE} xyz" for number in range(9)]
    assert client.send("MULTI", *edits, "EXEC").endswith(b"nothing was done\r\n")
    assert client.store.engine.data == before


@pytest.fixture
def small_steps(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(THRESHOLDS, "many_elements", 100)
    monkeypatch.setattr(THRESHOLDS, "slice_ns", 0)


@pytest.mark.usefixtures("small_steps")
@pytest.mark.parametrize("name", ["n1", "n2"], ids=["leader", "follower"])
async def test_long_reads_and_writes_with_long_replies(cluster: RedisCluster, name: str) -> None:
    value = VALUE[:1_200_000]
    reads = [
        (["GET", "k"], value),
        (["GETRANGE", "k", 5, -6], value[5:-5]),
        (["MGET", "k", "none", "zeros"], [value, None, bytes(300_000)]),
        (["DUMP", "k"], rdb.dump_string(value)),
        (["DIGEST", "k"], xxh3_64_hexdigest(value).encode()),
        (["BITCOUNT", "k"], int.from_bytes(value).bit_count()),
        (["BITPOS", "zeros", 1], -1),
        (["LCS", "k", "short", "LEN"], 3),
    ]
    async with cluster.client(name) as client:
        await client.call("MSET", "k", value, "zeros", bytes(300_000), "short", "abc")
        for command, expected in reads:
            assert await client.call(*command) == expected
        assert cluster.nodes["n1"].server.state.jobs.fixed_views == len(reads)
        assert await client.call("GETRANGE", "k", 70_000, 70_009) == value[70_000:70_010]
        assert await client.call("GETEX", "k", "EX", 100) == value
        assert await client.call("SET", "k", value[::-1], "GET", "IFEQ", value) == value
        assert await client.call("GETDEL", "k") == value[::-1]
        assert await client.call("EXISTS", "k") == 0


@pytest.mark.usefixtures("small_steps")
@pytest.mark.parametrize(
    "command",
    ["SET k", "SETNX k", "SETEX k 99", "PSETEX k 99000", "GETSET k", "APPEND k", "SETRANGE k 0", "MSET k", "MSETNX k"],
)
async def test_a_long_value_is_written_in_slices(node: RedisNode, command: str) -> None:
    writer, value = DirectClient(node), VALUE[:300_000]
    assert writer.ask(*command.split(), value) == b""
    assert not (await writer.later()).startswith(b"-")
    assert writer.run("GETRANGE", "k", -1000, -1) == value[-1000:]


@pytest.mark.usefixtures("small_steps")
async def test_a_transaction_with_a_long_value_runs_in_slices(node: RedisNode) -> None:
    writer = DirectClient(node)
    assert (writer.ask("MULTI") or await writer.later()) == b"+OK\r\n"
    assert (writer.ask("SET", "k", VALUE[:300_000]) or await writer.later()) == b"+QUEUED\r\n"
    assert writer.ask("EXEC") == b""
    assert await writer.later() == b"*1\r\n+OK\r\n"


@pytest.mark.usefixtures("small_steps")
async def test_a_long_read_sees_one_moment(node: RedisNode) -> None:
    other = DirectClient(node)
    other.run("SET", "k", VALUE)
    reader = DirectClient(node)
    assert reader.send("GET k") == b""
    await eventually(lambda: node.server.state.jobs.fixed_views, pause=0)
    other.run("SET", "k", VALUE[::-1])
    reply = b""
    while len(reply) < len(VALUE) + 12:
        reply += await reader.later()
    assert reply == b"$2000000\r\n%b\r\n" % VALUE


async def test_a_long_reply_that_is_ready_within_one_slice(client: DirectClient, node: RedisNode) -> None:
    client.run("SETRANGE", "k", 5_000_000, "x")
    async with connected(node.port) as connection:
        assert await connection.call("GETDEL", "k") == bytes(5_000_000) + b"x"
