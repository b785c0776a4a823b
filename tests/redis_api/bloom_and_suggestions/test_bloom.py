"""The commands of Bloom filters."""

from random import Random

import pytest

from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.values.bloom import chunks
from tests.kit.clients.resp import words


def chunks_of(redis, key):
    found = [redis.run("BF.SCANDUMP", key, 0)]
    while found[-1][0]:
        found.append(redis.run("BF.SCANDUMP", key, found[-1][0]))
    assert found.pop() == [0, b""]
    return found


def test_replies_in_both_protocols(redis):
    full = "-ERR non scaling filter is full"
    for protocol in (2, 3):
        redis.run("FLUSHALL")
        for command, *replies in (
            ("BF.EXISTS f a", ":0", "#f"),
            ("BF.CARD f", ":0", ":0"),
            ("BF.INSERT f CAPACITY 2 NONSCALING ITEMS a a", "*2|:1|:0", "*2|#t|#f"),
            ("BF.MADD f b c a", f"*3|:1|{full}|:0", f"*3|#t|{full}|#f"),
            ("BF.ADD f c", full, full),
            ("BF.MEXISTS f b c", "*2|:1|:0", "*2|#t|#f"),
            ("BF.INFO f expansion", "*1|$-1", "%1|+Expansion rate|_"),
            ("BF.ADD new a", ":1", "#t"),
            ("BF.INFO new CAPACITY", "*1|:100", "%1|+Capacity|:100"),
            ("SET f text", "+OK", "+OK"),
            ("BF.EXISTS f a", ":0", "#f"),
        ):
            reply = redis.encoded(command.encode().split(), protocol)
            assert reply.decode().splitlines() == replies[protocol - 2].split("|"), command


def test_errors_name_their_cause_and_change_nothing(redis):
    redis.run("BF.ADD", "f", "a")
    redis.run("SET", "text", "a")
    before = dict(redis.store.engine.data)
    for command, cause in {
        "BF.RESERVE f 0.1 1": "item exists",
        "BF.RESERVE new x 1": "bad error rate",
        "BF.RESERVE new 1 1": "less than 1",
        "BF.RESERVE new 1e-16 1": "at least 1e-15",
        "BF.RESERVE new 0.1 0": "capacity must",
        "BF.RESERVE new 0.1 1 EXPANSION 32769": "expansion must",
        "BF.RESERVE new 0.1 1 EXPANSION 2 NONSCALING": "cannot expand",
        "BF.RESERVE new 1e-15 1000000000": "maximum size",
        "BF.INSERT new NOCREATE ITEMS a": "not found",
        "BF.INSERT new NOCREATE ITEMS": "wrong number",
        "BF.INSERT new a b": "syntax",
        "BF.INSERT new": "without items is not supported",
        "BF.INSERT new CAPACITY 9": "without items is not supported",
        "BF.INSERT new tightening 0.5 ITEMS a": "TIGHTENING in BF.INSERT is not supported",
        "BF.INSERT new SEED 1 ITEMS a": "SEED in BF.INSERT is not supported",
        "BF.INSERT new VALIDATESCALETO 9": "VALIDATESCALETO in BF.INSERT is not supported",
        "BF.INFO f ERROR": "ERROR in BF.INFO is not supported",
        "BF.INFO f TIGHTENING": "TIGHTENING in BF.INFO is not supported",
        "BF.INFO f MAXSCALEDCAPACITY": "MAXSCALEDCAPACITY in BF.INFO is not supported",
        "BF.LOAD new bytes": "the filters of valkey-bloom cannot be loaded",
        "BF.INFO new": "not found",
        "BF.INFO f other": "Invalid information",
        "BF.SCANDUMP f -1": "positive",
        "BF.LOADCHUNK f 1 the-header-of-another-server": "does not come from Elastickv",
        "BF.LOADCHUNK new 2 bits": "not found",
        "BF.ADD text a": "WRONGTYPE",
        "BF.CARD text": "WRONGTYPE",
    }.items():
        assert cause.encode() in redis.error(*command.split()), command
    assert dict(redis.store.engine.data) == before


@pytest.mark.parametrize("options", ["CAPACITY 3100 NONSCALING", "CAPACITY 100", "CAPACITY 620 EXPANSION 1"])
def test_a_full_filter_has_all_items_and_keeps_its_error_rate(redis, options):
    added = sum(redis.run("BF.INSERT", "f", "ERROR", "0.02", *options.split(), "ITEMS", *range(3100)))
    assert (redis.run("BF.CARD", "f"), redis.run("BF.INFO", "f", "CAPACITY")) == (added, [3100])
    assert all(redis.run("BF.MEXISTS", "f", *range(3100)))
    assert 0 < sum(redis.run("BF.MEXISTS", "f", *range(-10_000, 0))) / 10_000 < 0.02


def test_an_addition_to_a_huge_filter_writes_one_page(redis):
    redis.run("BF.RESERVE", "f", "0.001", 1 << 30)
    before = set(redis.store.engine.data.items())
    redis.run("BF.ADD", "f", "a")
    assert 480 < sum(len(key + value) for key, value in set(redis.store.engine.data.items()) - before) < 600
    assert 480 < redis.run("MEMORY", "USAGE", "f") < 1000


def test_the_number_of_subfilters_is_limited(redis):
    redis.run("BF.INSERT", "f", "ERROR", "1e-15", "CAPACITY", 1, "EXPANSION", 1, "ITEMS", *range(256))
    redis.run("RESTORE", "copy", 0, redis.run("DUMP", "f"))
    assert b"256 sub-filters" in redis.error("BF.ADD", "copy", "more")


def test_chunks_replace_a_filter_and_keep_what_is_added_meanwhile(redis):
    redis.run("BF.INSERT", "f", "CAPACITY", 100_000, "ITEMS", *range(1000))
    redis.run("BF.ADD", "copy", "old")
    header, *others = chunks_of(redis, "f")
    assert b"another Bloom filter" in redis.error("BF.LOADCHUNK", "copy", *others[0])
    redis.run("BF.LOADCHUNK", "copy", *header)
    redis.run("BF.ADD", "copy", "new")
    assert b"another chunk" in redis.error("BF.LOADCHUNK", "copy", others[0][0], others[1][1])
    for chunk in others:
        redis.run("BF.LOADCHUNK", "copy", *chunk)
    assert redis.run("BF.MEXISTS", "copy", "old", "new", *range(1000)) == [0] + [1] * 1001
    assert redis.run("BF.SCANDUMP", "f", 1 << 62) == [0, b""]


def test_a_wrong_header_with_a_right_checksum_is_refused_or_works(redis):
    redis.run("BF.INSERT", "f", "CAPACITY", 1, "ITEMS", *range(3))
    rng, header, refused = Random(0), chunks_of(redis, "f")[0][1][8:], 0
    for _ in range(300):
        body = bytearray(header[: rng.choice([None, None, rng.randrange(40)])] or b"x")
        body[rng.randrange(len(body))] = rng.choice([0, 1, 127, 255])
        chunk = chunks._sealed(chunks._OF_HEADER, bytes(body))
        if isinstance(redis.reply(words("BF.LOADCHUNK", "f", 1, chunk)), RedisError):
            refused += 1
        elif redis.reply(words("BF.ADD", "f", "a")) is True:
            assert redis.run("BF.EXISTS", "f", "a")
    assert 100 < refused < 250
