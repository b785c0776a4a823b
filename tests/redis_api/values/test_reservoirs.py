"""SPOP from large sets returns each member once, and all with the same probability, also while the set changes."""

from __future__ import annotations

from collections import Counter
from random import Random

import pytest

from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.direct_client import DirectClient


def large_set(redis: DirectClient, size: int) -> set[bytes]:
    members = {b"member:%d" % number for number in range(size)}
    THRESHOLDS.inline_bytes = 64
    redis.run("SADD", "s", *sorted(members))
    return members


@pytest.fixture(params=["whole", "windows"])
def redis(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> DirectClient:
    if request.param == "windows":
        monkeypatch.setattr(THRESHOLDS, "whole_reservoir", 64)
        monkeypatch.setattr(THRESHOLDS, "drained_reservoir", 128)
    return DirectClient.alone()


def test_every_member_is_popped_once_while_others_are_added_and_removed(redis: DirectClient) -> None:
    there = large_set(redis, 2000)
    rng = Random(3)
    for number in range(6000):
        choice = rng.random()
        if choice < 0.6:
            member = redis.run("SPOP", "s")
            if member is None:
                break
            assert isinstance(member, bytes)
            there.remove(member)
        elif choice < 0.8:
            member = rng.choice(sorted(there)) if rng.random() < 0.5 and there else b"new:%d" % (number % 300)
            assert redis.run("SADD", "s", member) == (member not in there)
            there.add(member)
        elif there:
            member = rng.choice(sorted(there)) if number % 2 else b"new:%d" % (number % 300)
            assert redis.run("SREM", "s", member) == (member in there)
            there.discard(member)
        assert redis.run("SCARD", "s") == len(there)
    while (member := redis.run("SPOP", "s")) is not None:
        assert isinstance(member, bytes)
        there.remove(member)
    assert not there
    assert redis.run("EXISTS", "s") == 0


def test_new_and_returned_members_are_popped_with_the_same_probability() -> None:
    first: Counter[object] = Counter()
    redis = DirectClient.alone()
    for _ in range(600):
        redis.run("DEL", "s")
        large_set(redis, 10)
        redis.run("SPOP", "s")
        redis.run("SADD", "s", "back", "new")
        for _ in range(3):
            redis.run("SREM", "s", "back")
            redis.run("SADD", "s", "back")
        first[redis.run("SPOP", "s")] += 1
    # 11 members: 54.5 of 600 on average, with a standard deviation of 7.
    assert 28 < first[b"back"] < 82
    assert 28 < first[b"new"] < 82


def test_reservoirs_do_not_grow_without_bound(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(THRESHOLDS, "drained_reservoir", 100)
    monkeypatch.setattr(THRESHOLDS, "reservoirs", 4)
    redis = DirectClient.alone()
    there = large_set(redis, 50)
    there -= {redis.run("SPOP", "s") for _ in range(5)}
    assert [one.complete for one in redis.databases.reservoirs._by_prefix.values()] == [True]
    for number in range(200):
        redis.run("SADD", "s", b"later:%d" % number)
        there.add(b"later:%d" % number)
    for number in range(10):
        redis.run("SADD", f"t{number}", *range(100))
        for _ in range(10):
            redis.run("SPOP", f"t{number}")
    kept = redis.databases.reservoirs._by_prefix
    assert len(kept) <= 4
    assert all(len(one.drawn) <= 100 for one in kept.values())
    popped = {redis.run("SPOP", "s") for _ in range(len(there))}
    assert popped == there


def test_reservoirs_are_dropped_when_the_databases_are_loaded_again(redis: DirectClient) -> None:
    there = large_set(redis, 200)
    there.remove(redis.run("SPOP", "s"))
    redis.databases.load()
    assert not redis.databases.reservoirs._by_prefix
    assert {redis.run("SPOP", "s") for _ in range(199)} == there
