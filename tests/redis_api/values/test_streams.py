"""The short and the long form of the record of a stream, and the fast path of XADD for the short form."""

from random import Random

import pytest

from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.direct_client import DirectClient
from tests.kit.old_layouts import load_recorded

LONG_RECORD_OF_FORMAT_1 = 1 + 17 + 104
LONG_RECORD = LONG_RECORD_OF_FORMAT_1 + 8
YOUNG_RECORD = 1 + 17 + 36


@pytest.fixture
def redis() -> DirectClient:
    return DirectClient.alone()


def record(calls: DirectClient, key: bytes = b"s") -> bytes:
    found = calls.call.db.lookup(key)
    assert found is not None
    return found.raw


def plan(rng: Random) -> list[list[bytes]]:
    def key() -> bytes:
        return b"s%d" % rng.randrange(3)

    def added() -> list[bytes]:
        fields = [b"x" * rng.choice((0, 1, 40, 200)) for _ in range(2 * rng.randint(1, 2))]
        trim = [b"maxlen", b"~", rng.choice((b"-1", b"x", b"0", b"1", b"3", b"8", b"9"))] if rng.random() < 0.4 else []
        return [b"XADD", key(), *trim, rng.choice((b"*", b"*", b"*", b"%d-*" % (1 << 42))), *fields]

    rare = [
        lambda: [b"XDEL", key(), b"%d-0" % (1 << 42)],
        lambda: [b"XTRIM", key(), b"MAXLEN", b"%d" % rng.randrange(5)],
        lambda: [b"XGROUP", b"CREATE", key(), b"g", b"0", b"MKSTREAM"],
        lambda: [b"XSETID", key(), b"%d-5" % (1 << 42)],
        lambda: [b"DEL", key()],
        lambda: [b"EXPIRE", key(), b"100"],
        lambda: [b"SET", key(), b"a string"],
    ]
    return [rng.choice(rare)() if rng.random() < 0.1 else added() for _ in range(200)]


@pytest.mark.parametrize("seed", range(6))
def test_both_ways_to_add_leave_the_same_records(seed: int) -> None:
    commands_run = plan(Random(seed))
    stored = []
    replies = []
    # With this option, which is the default, XADD does not use the fast path.
    for options in ([], [b"KEEPREF"]):
        calls = DirectClient.alone()
        calls.databases.limits.stream_node_entries = 7
        calls.databases.limits.stream_node_bytes = 600
        found = []
        for number, argv in enumerate(commands_run):
            calls.sleep(number % 3 - 1)
            found.append(calls.encoded(argv[:2] + options + argv[2:] if argv[0] == b"XADD" else argv, 2))
        replies.append(found)
        stored.append(list(calls.store.view.scan(b"", b"")))
    assert replies[0] == replies[1]
    assert stored[0] == stored[1]


def test_a_young_stream_has_a_short_record_until_it_is_more(redis: DirectClient) -> None:
    redis.run("XADD", "s", "*", "f", "v")
    assert len(record(redis)) == YOUNG_RECORD
    redis.run("XADD", "s", "*", "f", "v", "f", "v")
    assert len(record(redis)) == YOUNG_RECORD
    redis.run("XGROUP", "CREATE", "s", "g", "0")
    assert len(record(redis)) == LONG_RECORD
    redis.run("XADD", "s", "*", "f", "v")
    assert redis.run("XLEN", "s") == 3
    redis.run("XGROUP", "DESTROY", "s", "g")
    assert len(record(redis)) == LONG_RECORD  # the short form does not contain the number of the next group


@pytest.mark.parametrize(
    "removal",
    [
        "XDEL s 1 17 60",
        "XTRIM s MAXLEN 55",
        "XTRIM s MAXLEN 40",
        "XTRIM s MAXLEN 3",
        "XTRIM s MAXLEN 0",
        "XTRIM s MINID 50",
        "XTRIM s MAXLEN ~ 20",
        "XTRIM s MAXLEN 20 ACKED",
        "XADD s MAXLEN ~ 20 * field value",
    ],
)
def test_the_record_has_the_size_of_all_entries(redis: DirectClient, monkeypatch, removal: str) -> None:
    monkeypatch.setattr(THRESHOLDS, "trimmed_singly", 10)
    redis.databases.limits.stream_node_entries = 7
    for number in range(1, 61):
        redis.run("XADD", "s", number, "field", "v" * number)
    assert redis.run(*removal.split())
    redis.run("XADD", "s", "*", "the", "last")
    size = sum(len(word) for _, words in redis.run("XRANGE", "s", "-", "+") for word in words)
    assert int.from_bytes(record(redis)[LONG_RECORD_OF_FORMAT_1:]) == size


def test_a_stream_of_format_1_has_no_size_until_it_was_empty(redis: DirectClient) -> None:
    def fill(key: str) -> None:
        for number in range(150):
            redis.run("XADD", key, "*", "field", "v" * number)

    load_recorded(redis, "stream-without-size")
    assert len(record(redis)) == LONG_RECORD_OF_FORMAT_1
    for key in "stt":
        fill(key)
    assert len(record(redis)) == LONG_RECORD_OF_FORMAT_1
    old, new = (redis.run("MEMORY", "USAGE", key, "SAMPLES", 0) for key in "st")
    assert old + 8 == new
    redis.run("XTRIM", "s", "MAXLEN", 0)
    redis.run("XADD", "s", "*", "the", "last")
    assert int.from_bytes(record(redis)[LONG_RECORD_OF_FORMAT_1:]) == len("thelast")
