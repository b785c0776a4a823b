"""The cursors of all SCAN commands, as clients really keep them."""

import ctypes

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
def page(redis, command):
    def page(cursor):
        following, words = redis.run(command, *SCANS[command], cursor)
        return following, words[:: 2 if command in ("HSCAN", "ZSCAN") else 1]

    return page


def scan(page, keep=bytes, first=b"0"):
    """Return the elements and the cursors of a whole scan."""
    found, seen, cursor = [], [], first
    for _ in NAMES:
        cursor, names = page(keep(cursor))
        found += names
        seen.append(int(cursor))
        if cursor == b"0":
            return found, seen
    pytest.fail("the scan does not end")


def test_every_client_gets_each_element_once(redis, page):
    for keeper, keep in KEEPERS.items():
        found, seen = scan(page, keep)
        assert sorted(found) == sorted(NAMES), keeper
        assert len(seen) > 100


def test_a_cursor_of_more_than_31_bits_is_a_whole_hash(redis, page):
    hashes = {name: xxh3_64_intdigest(name, redis.store.view.hash_seed) for name in NAMES}
    found, seen = scan(page, first=b"%d" % 2**63)
    assert sorted(found) == sorted(name for name in NAMES if hashes[name] >= 2**63)
    assert max(seen) < 2**31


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
