"""A trim gives the same stream with any tallies and thresholds as one that reads and deletes each entry."""

from random import Random

import pytest

from elastickv.redis_api.values.stream.entries import size_of_words
from elastickv.redis_api.values.stream.streams import open_stream
from elastickv.redis_api.values.stream.tallies import TALLY, Counting
from elastickv.redis_api.values.stream.trimming import AFTER_ALL
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.direct_client import DirectClient
from tests.kit.soak import thorough
from tests.kit.thresholds import thresholds


def draw(rng, last):
    """Return commands for the key `s`, and the last ID after them."""
    low = max(1, last - rng.randrange(120))
    limit = rng.choice([["MAXLEN", rng.randrange(80)], ["MINID", low]])
    added = range(last + 1, last + rng.choice([2, 30, 80]))
    return rng.choice(
        [
            *[([["XADD", "s", id, "f", "v" * rng.choice([0, 3, 90])] for id in added], added[-1])] * 2,
            *[([["XDEL", "s", *(id for id in range(low, low + rng.randint(2, 25)) if id % 11 or low % 2)]], last)] * 2,
            ([["XTRIM", "s", *limit, *rng.choice([[], [], ["DELREF"], ["ACKED"]])]], last),
            ([["XTRIM", "s", limit[0], "~", limit[1], "LIMIT", rng.choice([0, 0, 20])]], last),
        ]
    )


def stored(redis):
    stream = open_stream(redis.call.db, b"s")
    records = [key[-16:] for key in sorted(redis.store.engine.data) if key.startswith(stream.prefix + b"e")]
    assert stream.word_bytes == sum(size_of_words(entry) for _, entry in stream.stored(0, stream.last))
    return records, stream.count, stream.first


@pytest.mark.parametrize("seed", range(thorough(500, otherwise=70)))
def test_random_trims(seed):
    rng, last = Random(seed), 1
    plain, counted = DirectClient.alone(), DirectClient.alone()
    small = {name: rng.choice([1, 4, 12, 40]) for name in ("trimmed_singly", "uncounted_units", "deleted_singly")}
    small |= {"cleared_records": rng.choice([2, 5, 12]), "bytes_per_unit": 30, "window_bytes": rng.choice([100, 9999])}
    node_entries = rng.choice([3, 10, 30])
    for redis in (plain, counted):
        redis.run("CONFIG", "SET", "stream-node-max-entries", node_entries)
        redis.run("XADD", "s", last, "f", "v")
    for _ in range(60):
        commands, last = draw(rng, last)
        replies = [plain.run(*argv) for argv in commands]
        with thresholds(**small):
            counting = Counting(open_stream(counted.call.db, b"s").incarnation, rng.choice([1, 30, 999]), AFTER_ALL)
            while rng.random() < 0.95 and counted.store.run(counting.step):
                pass
            assert [run_without_giving_way(counted, argv) for argv in commands] == replies, commands
        assert stored(counted) == stored(plain), commands


def run_without_giving_way(redis, argv):
    return redis.eval("return redis.call(unpack(ARGV))", *argv) if argv[0] == "XTRIM" else redis.run(*argv)


def test_a_large_trim_deletes_the_tallies_of_an_abandoned_one():
    THRESHOLDS.trimmed_singly = THRESHOLDS.cleared_records = 10
    redis = DirectClient.alone()
    for id in range(1, 101):
        redis.run("XADD", "s", id, "f", "v")
    stream = open_stream(redis.call.db, b"s")
    counting = Counting(stream.incarnation, 100, AFTER_ALL)
    while redis.store.run(counting.step):
        pass
    assert redis.run("XTRIM", "s", "MAXLEN", 5) == 95
    assert not any(key.startswith(stream.prefix + TALLY) for key in redis.store.engine.data)
