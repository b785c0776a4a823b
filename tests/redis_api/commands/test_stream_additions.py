"""What the comparison with Redis 8.8 cannot show: time, events, stored records, and format version 1."""

import pytest

from elastickv.kv.keyspace import ELEMENT
from tests.kit.clients.direct_client import DirectClient
from tests.kit.old_layouts import load_recorded


def deliver(redis: DirectClient, count: int) -> None:
    """Make the entries 1 to `count` of the stream `s` pending in the group `g`."""
    for number in range(1, count + 1):
        redis.run("XADD", "s", number, "f", "v")
    redis.run("XGROUP", "CREATE", "s", "g", 0)
    redis.run("XREADGROUP", "GROUP", "g", "first", "STREAMS", "s", ">")


def claim(redis: DirectClient, *options: str | int) -> list[tuple[bytes, int, int]]:
    """Return the ID, the idle time and the number of deliveries of each entry."""
    reply = redis.run("XREADGROUP", "GROUP", "g", "next", "CLAIM", *options, "STREAMS", "s", ">")
    return [(id, idle, count) for id, _, idle, count in reply[0][1]] if isinstance(reply, list) else []


def stored(redis: DirectClient) -> int:
    return sum(key.startswith(ELEMENT) for key in redis.store.engine.data)


def tracked(redis: DirectClient) -> tuple[int, int]:
    info = redis.run("XINFO", "STREAM", "s")
    return info[b"pids-tracked"], info[b"iids-tracked"]


def test_claim_takes_entries_from_the_moment_at_which_they_are_idle(redis: DirectClient) -> None:
    deliver(redis, 3)
    redis.sleep(10)
    redis.run("XCLAIM", "s", "g", "other", 0, 1)
    redis.sleep(89)
    assert claim(redis, 100) == []
    redis.sleep(1)
    assert claim(redis, 100) == [(b"2-0", 100, 1), (b"3-0", 100, 1)]
    redis.sleep(50)
    assert claim(redis, 100) == [(b"1-0", 140, 2)]


def test_claim_finds_entries_that_were_delivered_in_format_1(redis: DirectClient) -> None:
    load_recorded(redis, "pending-entries")
    redis.sleep(10)
    assert [id for id, _, _ in claim(redis, 0)] == [b"2-0", b"3-0", b"1-0"]
    assert len(claim(redis, 0)) == 3


@pytest.mark.parametrize(
    "command", ["XACK s g 1 2 3", "XACKDEL s g IDS 3 1 2 3", "XDELEX s DELREF IDS 3 1 2 3", "XTRIM s DELREF MAXLEN 0"]
)
def test_nothing_stays_of_released_and_claimed_entries(redis: DirectClient, command: str) -> None:
    deliver(redis, 3)
    claim(redis, 0, "COUNT", 1)
    redis.run("XNACK", "s", "g", "FAIL", "IDS", 1, 2)
    redis.run(*command.split())
    assert stored(redis) == redis.run("XLEN", "s") + 1 + 2 * 2  # the group, and two records for each consumer


@pytest.mark.parametrize(
    ("command", "events"),
    [
        ("XDELEX s IDS 2 1 2", [b"xdel"]),
        ("XACKDEL s g ACKED IDS 1 1", [b"xdel"]),
        ("XTRIM s DELREF MAXLEN 1", [b"xtrim"]),
        ("XADD s IDMP p i DELREF MAXLEN 1 * f v", [b"xadd", b"xtrim"]),
        ("XADD s IDMP p known MAXLEN 1 * f v", []),
        ("XNACK s g FAIL IDS 1 1", []),
    ],
)
def test_events(redis: DirectClient, command: str, events: list[bytes]) -> None:
    deliver(redis, 2)
    redis.run("XADD", "s", "IDMP", "p", "known", "*", "f", "v")
    seen: list[bytes] = []
    redis.databases.listener = lambda database, event_class, event, key: seen.append(event)
    redis.run(*command.split())
    assert seen == events


def test_a_message_is_forgotten_exactly_after_the_duration(redis: DirectClient) -> None:
    redis.run("CONFIG", "SET", "stream-idmp-duration", 2)
    first = redis.run("XADD", "s", "IDMP", "p", "i", "*", "f", "v")
    redis.sleep(1999)
    redis.run("XADD", "s", "IDMP", "q", "i", "*", "f", "v")
    assert redis.run("XADD", "s", "IDMP", "p", "i", "*", "f", "v") == first
    assert tracked(redis) == (2, 2)
    redis.sleep(1)
    assert tracked(redis) == (1, 1)
    assert redis.run("XADD", "s", "IDMP", "p", "i", "*", "f", "v") == b"%d-0" % redis.now_ms
    assert tracked(redis) == (2, 2)
    redis.sleep(2000)
    assert tracked(redis) == (0, 0)


def test_new_messages_delete_the_records_of_forgotten_producers(redis: DirectClient) -> None:
    for producer in range(30):
        redis.run("XADD", "s", "MAXLEN", 1, "IDMPAUTO", producer, "*", "f", "v")
    redis.sleep(100_000)
    for message in range(4):
        redis.run("XADD", "s", "MAXLEN", 1, "IDMP", "p", message, "*", "f", "v")
    assert stored(redis) == 3 + 4 * 3  # the entry, the settings, the producer, and three records for each message


def test_copy_and_rename_keep_messages_and_released_entries(redis: DirectClient) -> None:
    deliver(redis, 2)
    id = redis.run("XADD", "s", "IDMP", "p", "i", "*", "f", "v")
    redis.run("XNACK", "s", "g", "FAIL", "IDS", 2, 2, 1)
    redis.run("COPY", "s", "copy")
    redis.run("RENAME", "copy", "s")
    assert redis.run("XADD", "s", "IDMP", "p", "i", "*", "f", "v") == id
    assert [id for id, _, _ in claim(redis, 1000, "COUNT", 2)] == [b"2-0", b"1-0"]
