"""The cursors of all SCAN commands, as clients really keep them, and between releases."""

import ctypes
from bisect import bisect_left
from collections import Counter
from itertools import cycle

import pytest
from xxhash import xxh3_64_intdigest

from elastickv.config import RedisSettings
from tests.kit.clients.direct_client import DirectClient

NAMES = {b"element %d" % number for number in range(1500)}
SCANS = {"SCAN": (), "HSCAN": ("hash",), "SSCAN": ("set",), "ZSCAN": ("zset",)}
KEEPERS = {
    "in a float, as node-redis 4": lambda text: b"%.0f" % float(text),
    "in a signed integer that saturates, as phpredis 5": lambda text: b"%d" % min(int(text), 2**63 - 1),
    "in 32 bits": lambda text: b"%d" % ctypes.c_int32(int(text)).value,
    "with 14 digits, as tostring in Lua": lambda text: b"%.14g" % float(text),
}


@pytest.fixture(params=SCANS)
def command(request):
    return request.param


@pytest.fixture
def redis(command):
    redis = DirectClient.alone()
    words = sorted(NAMES)
    match command:
        case "SCAN":
            redis.run("MSET", *(word for name in words for word in (name, 1)))
        case "HSCAN":
            redis.run("HSET", "hash", *(word for name in words for word in (name, 1)))
        case "SSCAN":
            redis.run("SADD", "set", *words)
        case "ZSCAN":
            redis.run("ZADD", "zset", *(word for name in words for word in (1, name)))
    return redis


@pytest.fixture
def new_node(redis, command):
    def page(cursor):
        following, words = redis.run(command, *SCANS[command], cursor)
        return following, words[:: 2 if command in ("HSCAN", "ZSCAN") else 1]

    return page


@pytest.fixture
def old_node(redis):
    """Answers as 0.3.0: the cursor is the whole hash of the next element. tests/formats has the real release."""
    ordered = sorted((xxh3_64_intdigest(name, redis.store.view.hash_seed), name) for name in NAMES)

    def page(cursor):
        at = bisect_left(ordered, (int(cursor), b""))
        following = ordered[at + 10][0] if at + 10 < len(ordered) else 0
        return b"%d" % following, [name for _, name in ordered[at : at + 10]]

    return page


def scan(pages, keep=bytes):
    """Return the elements and the cursors of a whole scan, which uses the nodes in turn."""
    found, seen, cursor = [], [], b"0"
    for page, _ in zip(cycle(pages), range(len(NAMES)), strict=False):
        cursor, names = page(keep(cursor))
        found += names
        seen.append(int(cursor))
        if cursor == b"0":
            return found, seen
    pytest.fail("the scan does not end")


@pytest.mark.parametrize("format_version", [3, 4])
def test_every_client_gets_each_element_once(redis, new_node, format_version):
    redis.store.view.format_version = format_version
    for keeper, keep in KEEPERS.items():
        found, seen = scan([new_node], keep)
        assert sorted(found) == sorted(NAMES), keeper
        assert len(seen) > 100


@pytest.mark.parametrize("turns", ["no", "on", "nno", "oon", "n" * 40 + "o", "o" * 40 + "n" * 200])
def test_a_scan_between_releases_begins_again_at_most_once(redis, new_node, old_node, turns):
    redis.store.view.format_version = 3
    found, _ = scan([new_node if turn == "n" else old_node for turn in turns])
    assert set(found) == NAMES
    assert max(Counter(found).values()) == (2 if turns[0] == "n" else 1)


def test_a_scan_of_an_older_node_is_continued_after_finalize_with_short_cursors(new_node, old_node):
    found, seen = scan([old_node] * 40 + [new_node] * 200)
    assert sorted(found) == sorted(NAMES)
    assert max(seen[40:]) < 2**31 < min(seen[:40])


def test_a_script_may_turn_the_cursor_into_a_number(redis, command):
    script = """
    local cursor, words = 0, 0
    repeat
        local request = {unpack(ARGV)}
        table.insert(request, tostring(cursor))
        local reply = redis.call(unpack(request))
        cursor, words = tonumber(reply[1]), words + #reply[2]
    until cursor == 0
    return words"""
    assert redis.run("EVAL", script, 0, command, *SCANS[command]) == len(NAMES) * (1 + (command in ("HSCAN", "ZSCAN")))


def test_the_cursor_of_clusterscan_is_short():
    redis = DirectClient.alone(settings=RedisSettings(cluster_enabled=True))
    redis.run("MSET", *(word for name in NAMES for word in (name, 1)))
    found, cursor = [], b"0"
    while not found or cursor != b"0":
        cursor, names = redis.run("CLUSTERSCAN", cursor)
        assert int(cursor.rpartition(b"-")[2]) < 2**31
        found += names
    assert sorted(found) == sorted(NAMES)
