"""Trimming with ACKED while many entries are pending."""

from random import Random

import pytest

from elastickv.redis_api.values.stream.groups import References
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.resp import Word


def backlog(redis: DirectClient, count: int) -> None:
    for number in range(1, count + 1):
        redis.run("XADD", "s", number, "f", "v")
    redis.run("XGROUP", "CREATE", "s", "g", 0)
    redis.run("XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">")


@pytest.mark.parametrize("bound", [("MAXLEN", 10), ("MAXLEN", "~", 10), ("MINID", 5000)])
def test_pending_entries_are_read_once(
    redis: DirectClient, monkeypatch: pytest.MonkeyPatch, bound: tuple[Word, ...]
) -> None:
    backlog(redis, 500)
    assert redis.run("XTRIM", "s", "ACKED", *bound) == 0
    read: list[int] = []
    is_acknowledged = References.is_acknowledged

    def counted(references: References, id: int) -> bool:
        read.append(id >> 64)
        return is_acknowledged(references, id)

    monkeypatch.setattr(References, "is_acknowledged", counted)
    for number, acknowledged in enumerate((300, 1, 501, 2), start=501):
        redis.run("XACK", "s", "g", acknowledged)
        redis.run("XADD", "s", "ACKED", *bound, number, "f", "v")
        redis.run("XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">")
    assert read == [300, 1, 501, 501, 502, 2, 503]
    assert redis.run("XLEN", "s") == 500


def test_nothing_stays_of_a_backlog(redis: DirectClient) -> None:
    backlog(redis, 200)
    records = len(redis.store.engine.data) - 3 * 200  # without the entries, and their two records in the group
    redis.run("XTRIM", "s", "ACKED", "MAXLEN", 0)
    redis.run("XACKDEL", "s", "g", "IDS", 200, *range(1, 201))
    redis.run("XADD", "s", "ACKED", "MAXLEN", 0, "*", "f", "v")
    assert len(redis.store.engine.data) == records + 1


def random_command(rng: Random, newest: int) -> tuple[Word, ...]:
    group, consumer = rng.choice("gh"), rng.choice("cd")
    id = f"1-{rng.randint(max(newest - rng.choice((5, 30, 300)), 1), newest)}"
    usual: tuple[tuple[Word, ...], ...] = (
        ("XADD", "s", "1-*", "f", "v"),
        ("XADD", "s", "ACKED", "MAXLEN", rng.randrange(20), "1-*", "f", "v"),
        ("XTRIM", "s", "ACKED", "MINID", id),
        ("XREADGROUP", "GROUP", group, consumer, "COUNT", 5, "STREAMS", "s", ">"),
        ("XACK", "s", group, id),
        ("XACK", "s", "g", id),
        ("XACK", "s", "h", id),
    )
    rare: tuple[tuple[Word, ...], ...] = (
        ("XGROUP", "CREATE", "s", group, rng.choice((id, "$"))),
        ("XGROUP", "DESTROY", "s", "h"),
        ("XGROUP", "SETID", "s", group, id),
        ("XGROUP", "DELCONSUMER", "s", group, consumer),
        ("XCLAIM", "s", group, consumer, 0, id, "FORCE", "JUSTID"),
        ("XACKDEL", "s", group, rng.choice(("KEEPREF", "DELREF", "ACKED")), "IDS", 1, id),
        ("XDEL", "s", id),
    )
    return rng.choice(usual if rng.random() < 0.85 else rare)


@pytest.mark.parametrize("seed", range(3))
def test_skipping_removes_the_same_entries(monkeypatch: pytest.MonkeyPatch, seed: int) -> None:
    def play(few: int) -> list[bytes]:
        monkeypatch.setattr(THRESHOLDS, "few_pending", few)
        rng, redis = Random(seed), DirectClient.alone()
        redis.run("CONFIG", "SET", "stream-node-max-entries", 1)
        redis.run("XGROUP", "CREATE", "s", "g", 0, "MKSTREAM")
        replies, newest = [], 1
        for _ in range(600):
            command = random_command(rng, newest)
            newest += command[0] == "XADD"
            replies += [redis.encoded([str(word).encode() for word in command]), redis.encoded([b"XLEN", b"s"])]
        return [*replies, redis.encoded([b"XRANGE", b"s", b"-", b"+"])]

    assert play(2) == play(10**6)


def test_an_id_that_is_used_again_after_xsetid_is_not_skipped(redis: DirectClient) -> None:
    backlog(redis, 200)
    redis.run("XADD", "s", 300, "f", "v")
    redis.run("XGROUP", "SETID", "s", "g", 300)
    assert redis.run("XTRIM", "s", "ACKED", "MAXLEN", 0) == 1
    redis.run("XSETID", "s", 200)
    redis.run("XADD", "s", 250, "f", "v")
    assert redis.run("XTRIM", "s", "ACKED", "MAXLEN", 0) == 1
