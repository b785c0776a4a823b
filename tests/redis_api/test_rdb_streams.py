"""Streams in DUMP payloads, in both directions with a real server."""

import random
from contextlib import closing
from dataclasses import replace
from typing import Any

import pytest

from elastickv.redis_api.codecs import listpack, rdb
from elastickv.redis_api.codecs.rdb import BadFormat, dump_payload, length, string
from elastickv.redis_api.values.rdb_values import dump, restore
from elastickv.redis_api.values.records import RecordType
from elastickv.redis_api.values.stream.rdb_streams import NEW, NEWEST, OLD, WITH_PRODUCERS, WRITTEN, stored_parts, write
from elastickv.redis_api.values.stream.streams import open_stream
from elastickv.redis_api.values.stream.values import (
    ConsumerValue,
    GroupValue,
    PendingValue,
    ProducersValue,
    StreamValue,
)
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.resp import decode
from tests.kit.clients.socket_client import BlockingClient
from tests.kit.references.redis_server import RedisReference, Server, running_redis_server


def commands(rng: random.Random) -> list[list[bytes]]:
    """Builds a stream with groups on any server."""
    built: list[list[bytes]] = []
    for number in range(rng.choice((1, 5, 150, 250))):
        names = rng.choice(([b"a", b"b"], [b"a", b"b"], [b"other"]))
        words = [word for name in names for word in (name, rng.choice((b"%d" % number, b"text", b"x" * 100)))]
        built.append([b"XADD", b"k", b"%d-%d" % (1000 + number // 3, number), *words])
    built.append([b"XDEL", b"k", *(b"%d-%d" % (1000 + number // 3, number) for number in (3, 100, 101))])
    built.append([b"XGROUP", b"CREATE", b"k", b"g1", b"0"])
    built.append([b"XGROUP", b"CREATE", b"k", b"g2", b"$"])
    for group, consumer in ((b"g2", b""), (b"g1", b"c1"), (b"g1", b"c2")):
        built.append([b"XGROUP", b"CREATECONSUMER", b"k", group, consumer])
    built.append([b"XREADGROUP", b"GROUP", b"g1", b"c1", b"COUNT", b"4", b"STREAMS", b"k", b">"])
    built.append([b"XREADGROUP", b"GROUP", b"g1", b"c2", b"COUNT", b"2", b"STREAMS", b"k", b">"])
    built.append([b"XACK", b"k", b"g1", b"1000-1"])
    return built


QUESTIONS: list[list[bytes]] = [
    [b"XRANGE", b"k", b"-", b"+"],
    [b"XINFO", b"GROUPS", b"k"],
    [b"XPENDING", b"k", b"g1"],
    [b"XPENDING", b"k", b"g2"],
    [b"XLEN", b"k"],
]


def replies(connection: BlockingClient) -> list[Any]:
    return [decode(connection.one(*argv)) for argv in QUESTIONS]


@pytest.mark.parametrize("seed", range(6))
def test_both_directions_with_a_real_server(redis_reference: RedisReference, seed: int) -> None:
    connection = BlockingClient(redis_reference.port)
    connection.one(b"DEL", b"k")
    ours = DirectClient.alone()
    for argv in commands(random.Random(seed)):
        connection.one(*argv)
        ours.reply(argv)
    expected = replies(connection)
    theirs = decode(connection.one(b"DUMP", b"k"))
    assert isinstance(theirs, bytes)
    payload = ours.run("DUMP", "k")
    assert isinstance(payload, bytes)
    assert ours.run("RESTORE", "k", 0, theirs, "REPLACE") == b"OK"
    assert [decode(ours.encoded(argv, 2)) for argv in QUESTIONS] == expected
    assert connection.one(b"RESTORE", b"k", b"0", payload, b"REPLACE") == b"+OK\r\n"
    assert replies(connection) == expected
    connection.close()


def test_round_trip_with_a_deadline() -> None:
    calls = DirectClient.alone()
    for argv in commands(random.Random(9)):
        calls.reply(argv)
    calls.run("XADD", "k", "5000-0", "f", "v")
    before = [calls.run(*argv) for argv in QUESTIONS]
    payload = calls.run("DUMP", "k")
    assert isinstance(payload, bytes)
    calls.run("RESTORE", "k", 5000, payload, "REPLACE")
    assert [calls.run(*argv) for argv in QUESTIONS] == before
    assert calls.run("PTTL", "k") == 5000
    assert calls.run("DUMP", "k") == payload
    calls.run("XADD", "k", "*", "after", "1")
    assert calls.run("XLEN", "k") == before[-1] + 1


def test_an_empty_stream_keeps_its_metadata() -> None:
    calls = DirectClient.alone()
    calls.run("XADD", "k", "7-7", "f", "v")
    calls.run("XDEL", "k", "7-7")
    payload = calls.run("DUMP", "k")
    assert isinstance(payload, bytes)
    calls.run("RESTORE", "copy", 0, payload)
    assert calls.run("XINFO", "STREAM", "copy") == calls.run("XINFO", "STREAM", "k")


SAMPLE = StreamValue(
    [(1 << 64 | 1, [b"f", b"v"]), (2 << 64, [b"f", b"w"]), (2 << 64 | 5, [b"g", b"1", b"h", b"2"])],
    last=3 << 64,
    max_deleted=2 << 64 | 1,
    added=9,
    groups=[
        GroupValue(b"g", 2 << 64, 2, [ConsumerValue(b"", 50, 50)], [PendingValue(2 << 64, b"", 40, 3)]),
        GroupValue(b"idle", 0, -1),
    ],
)


def test_plain_form_round_trip() -> None:
    assert restore(dump(RecordType.STREAM, b"stream", SAMPLE)) == (RecordType.STREAM, SAMPLE)


def test_the_forms_of_other_releases() -> None:
    node = listpack.encode([b"1", b"1", b"1", b"f", b"0", b"3", b"0", b"0", b"x", b"4", b"2", b"1", b"0", b"v", b"4"])
    head = [length(1), *string((1 << 64).to_bytes(16)), *string(node), length(1), length(2), length(0)]
    pending = [length(1), (2 << 64).to_bytes(16), (77).to_bytes(8, "little"), length(2)]
    owned = [length(1), (2 << 64).to_bytes(16)]
    old = [*head, length(1), *string(b"g"), length(2), length(0), *pending, length(1), *string(b"c"),
           (5).to_bytes(8, "little"), *owned]  # fmt: skip
    expected = StreamValue([(2 << 64, [b"f", b"v"])], 2 << 64)
    expected.groups = [
        GroupValue(b"g", 2 << 64, None, [ConsumerValue(b"c", 5, 5)], [PendingValue(2 << 64, b"c", 77, 2)])
    ]
    assert restore(dump_payload(OLD, old)) == (RecordType.STREAM, expected)
    new = [*head, length(2), length(0), length(1), length(0), length(2), length(1), *string(b"g"), length(2), length(0),
           length(1), *pending, length(1), *string(b"c"), (5).to_bytes(8, "little"), (6).to_bytes(8, "little"),
           *owned]  # fmt: skip
    expected.max_deleted, expected.added = 1 << 64, 2
    expected.groups[0].entries_read = 1
    expected.groups[0].consumers[0].active_ms = 6
    assert restore(dump_payload(NEW, new)) == (RecordType.STREAM, expected)


def test_a_wrong_length_is_accepted_as_in_valkey_unless_there_are_no_entries() -> None:
    items = [b"1", b"0", b"1", b"f", b"0", b"2", b"0", b"0", b"v", b"4"]
    node = [*rdb.string((1 << 64).to_bytes(16)), *rdb.string(listpack.encode(items))]
    rest = [length(3), *[length(1), length(0)] * 3, length(1), length(0)]
    assert restore(dump_payload(WRITTEN, [length(1), *node, *rest]))[1].entries == [(1 << 64, [b"f", b"v"])]
    with pytest.raises(BadFormat, match="the length 3, but no entries"):
        restore(dump_payload(WRITTEN, [length(0), *rest]))


def test_damage_is_refused() -> None:
    whole = b"".join(write(SAMPLE))
    for cut in range(len(whole)):
        with pytest.raises(BadFormat):
            restore(dump_payload(WRITTEN, [whole[:cut]]))
    for items in (
        [b"1", b"0", b"1", b"f", b"1"],
        [b"2", b"0", b"1", b"f", b"0", b"2", b"0", b"0", b"v", b"4"],
        [b"1", b"0", b"1", b"f", b"0", b"2", b"0", b"0", b"v", b"5"],
        [b"1", b"0", b"1", b"f", b"0", b"2", b"x", b"0", b"v", b"4"],
        [b"1", b"0", b"1", b"f", b"0", b"0", b"0", b"0", b"99"],
    ):
        node = [*rdb.string((1 << 64).to_bytes(16)), *rdb.string(listpack.encode(items))]
        rest = [length(1), *[length(1), length(0)] * 3, length(1), length(0)]
        with pytest.raises(BadFormat):
            restore(dump_payload(WRITTEN, [length(1), *node, *rest]))


NEW_IN_REDIS_8 = [
    *(f"XADD k {10**14}-* f v" for _ in range(4)),
    "XCFGSET k IDMP-DURATION 500 IDMP-MAXSIZE 2",
    *(f"XADD k IDMP {message} * f v" for message in ("p 1", "p 2", "q 1", "p 2")),
    "XGROUP CREATE k g 0",
    "XREADGROUP GROUP g c COUNT 4 STREAMS k >",
    f"XNACK k g FAIL IDS 2 {10**14}-2 {10**14}-0",
    f"XNACK k g FATAL IDS 1 {10**14}-1",
]


def claimed(run: Any) -> list[tuple[bytes, int]]:
    [[_, entries]] = run("XREADGROUP GROUP g next CLAIM 100000000000 COUNT 3 STREAMS k >")
    return [(id, count) for id, _, _, count in entries]


def runner(client: BlockingClient | DirectClient) -> Any:
    def run(line: str, *more: bytes) -> Any:
        argv = [*line.encode().split(), *more]
        return decode(client.one(*argv) if isinstance(client, BlockingClient) else client.encoded(argv, 2))

    return run


def test_everything_in_a_payload_of_redis_8_is_restored() -> None:
    redis = DirectClient.alone()
    with running_redis_server(server=Server.REDIS_8) as server, closing(BlockingClient(server.port)) as connection:
        ours, theirs = runner(redis), runner(connection)
        for line in NEW_IN_REDIS_8:
            theirs(line)
        payload = theirs("DUMP k")
        assert payload[0] == NEWEST
        assert ours("RESTORE k 0", payload) == b"OK"
        assert ours("XINFO STREAM k FULL") == theirs("XINFO STREAM k FULL")
        assert theirs("RESTORE copy 0", dump_payload(NEWEST, write(restore(payload)[1], kind=NEWEST))) == b"OK"
        assert theirs("XINFO STREAM copy FULL") == theirs("XINFO STREAM k FULL")
        for message in ("p 1", "p 3", "p 1", "q 1"):
            assert ours(f"XADD k IDMP {message} * f v") == theirs(f"XADD k IDMP {message} * f v")
        assert claimed(ours) == claimed(theirs)

        # Type 26 has no list of released entries after the consumers of a group.
        whole = b"".join(write(SAMPLE, kind=NEWEST))
        after_first_group = whole.index(b"\x04idle") - 1
        older = dump_payload(WITH_PRODUCERS, [whole[:after_first_group], whole[after_first_group + 1 : -8], whole[-7:]])
        assert theirs("RESTORE older 0", older) == ours("RESTORE older 0", older) == b"OK"
        assert ours("XINFO GROUPS older") == theirs("XINFO GROUPS older")
        assert restore(older) == (RecordType.STREAM, SAMPLE)


@pytest.mark.parametrize("empty_name", [False, True])
def test_released_entries_go_to_valkey_and_back(redis_reference: RedisReference, empty_name: bool) -> None:
    redis = DirectClient.alone()
    ours = runner(redis)
    for line in NEW_IN_REDIS_8:
        ours(line)
    if empty_name:
        redis.run("XCLAIM", "k", "g", "", 0, f"{10**14}-3")
    payload, before = ours("DUMP k"), redis.run("XINFO", "STREAM", "k", "FULL")[b"groups"]
    stream = open_stream(redis.call.db, b"k")
    assert stream is not None
    with closing(BlockingClient(redis_reference.port)) as connection:
        theirs = runner(connection)
        for written in (payload, dump_payload(WRITTEN, stored_parts(stream))):
            assert theirs("RESTORE k 0", written, b"REPLACE") == b"OK"
            assert len(theirs("XPENDING k g IDLE 1000000000000 - + 9", b"")) == 3
            assert ours("RESTORE back 0", theirs("DUMP k"), b"REPLACE") == b"OK"
            assert redis.run("XINFO", "STREAM", "back", "FULL")[b"groups"] == before
    ours("RESTORE k 0", payload, b"REPLACE")
    assert claimed(ours) == [(b"%d-2" % 10**14, 1), (b"%d-0" % 10**14, 1), (b"%d-1" % 10**14, 2**63 - 1)]


def test_damage_in_the_newest_type_is_refused() -> None:
    group = GroupValue(b"g", 1, 1, [], [PendingValue(1, None, 0, 1)], released=[1])
    value = StreamValue([], 1, added=1, groups=[group], producers=ProducersValue(5, 5, [(b"p", b"i", 1)], 1, 0))
    whole = b"".join(write(value, kind=NEWEST))
    assert restore(dump_payload(NEWEST, [whole])) == (RecordType.STREAM, value)
    damaged = [[whole[:cut]] for cut in range(len(whole))]
    for released in ([], [1, 1], [2]):
        damaged.append(write(replace(value, groups=[replace(group, released=released)]), kind=NEWEST))
    damaged.append(write(replace(value, producers=ProducersValue(5, 0, [], 0, 0)), kind=NEWEST))
    for parts in damaged:
        with pytest.raises(BadFormat):
            restore(dump_payload(NEWEST, parts))
