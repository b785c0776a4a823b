"""How sorted sets are stored, and which parts of them are cached."""

from random import Random

import pytest

from elastickv.redis_api.values.zset import sorted_sets
from elastickv.redis_api.values.zset.sorted_sets import InlineSet, SplitSet
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.direct_client import DirectClient
from tests.kit.thresholds import SMALL_TREES, set_thresholds


@pytest.fixture
def redis() -> DirectClient:
    calls = DirectClient.alone()
    set_thresholds(**SMALL_TREES)
    return calls


def add(redis: DirectClient, key: str, count: int, start: int = 0) -> None:
    redis.run(
        "ZADD", key, *(word for number in range(start, start + count) for word in (number, f"member:{number:06}"))
    )


def members(redis: DirectClient, key: str) -> list[bytes]:
    reply = redis.run("ZRANGE", key, 0, -1)
    assert isinstance(reply, list)
    return reply


def layout(redis: DirectClient, key: bytes) -> type:
    return type(sorted_sets.find(redis.call.db, key))


def test_a_small_sorted_set_is_one_record(redis: DirectClient) -> None:
    add(redis, "z", 20)
    assert layout(redis, b"z") is InlineSet
    assert redis.stored_elements() == 0
    add(redis, "z", 100)
    assert layout(redis, b"z") is SplitSet
    assert redis.run("ZCARD", "z") == 100
    assert redis.run("OBJECT", "ENCODING", "z") == b"listpack"
    assert members(redis, "z") == [b"member:%06d" % number for number in range(100)]


@pytest.mark.parametrize("pop", [("ZPOPMIN", "z"), ("ZPOPMAX", "z"), ("ZMPOP", 1, "z", "MIN"), ("ZPOPMIN", "z", 1)])
def test_an_empty_member_can_be_popped_and_added_again(redis: DirectClient, pop: tuple[str | int, ...]) -> None:
    add(redis, "z", 200)
    redis.run("ZADD", "z", 999 if pop[0] == "ZPOPMAX" else -1, "")
    redis.run(*pop)
    assert redis.run("ZSCORE", "z", "") is None
    assert redis.run("ZADD", "z", 5, "") == 1
    assert redis.run("ZRANK", "z", "") == 5


def test_a_large_member_splits(redis: DirectClient) -> None:
    redis.run("ZADD", "z", 1, "m" * THRESHOLDS.inline_sorted_set_bytes)
    assert layout(redis, b"z") is SplitSet
    assert members(redis, "z") == [b"m" * THRESHOLDS.inline_sorted_set_bytes]


def test_removing_the_last_member_deletes_the_key_and_its_elements(redis: DirectClient) -> None:
    add(redis, "z", 200)
    redis.run("ZREM", "z", *members(redis, "z"))
    assert redis.run("EXISTS", "z") == 0
    while redis.databases.purge(50):
        pass
    assert redis.stored_elements() == 0


@pytest.mark.parametrize("command", ["DEL z", "SET z x", "ZREMRANGEBYRANK z 0 -1", "ZUNIONSTORE z 1 none", "FLUSHALL"])
def test_every_way_to_delete_the_key_deletes_its_elements(redis: DirectClient, command: str) -> None:
    add(redis, "z", 200)
    redis.store.settle()
    assert redis.stored_elements() > 200
    if command == "FLUSHALL":
        redis.databases.flush([0])
    else:
        redis.run(*command.split())
    while redis.databases.purge(1000):
        pass
    assert redis.stored_elements() == 0


def test_rename_and_copy(redis: DirectClient) -> None:
    add(redis, "z", 100)
    redis.run("COPY", "z", "copy")
    redis.run("RENAME", "z", "other")
    add(redis, "other", 10, 1000)
    redis.run("ZREM", "copy", "member:000050")
    assert redis.run("ZCARD", "other") == 110
    assert redis.run("ZRANK", "other", "member:000051") == 51
    assert redis.run("ZRANK", "copy", "member:000051") == 50
    assert len(members(redis, "copy")) == 99


def test_an_undone_change_is_not_in_the_cache(redis: DirectClient) -> None:
    view = redis.store.view
    for count in (10, 100):
        add(redis, "z", count)
        before = members(redis, "z")
        view.begin()
        for number in range(0, count, 2):
            found = sorted_sets.find(redis.call.db, b"z")
            assert found is not None
            member = b"member:%06d" % number
            key = found.key_of(member)
            assert key is not None
            found.drop(member, key)
            found.save()
        assert len(members_now(redis)) == count // 2
        view.undo()
        assert members_now(redis) == before
        assert redis.run("ZRANK", "z", "member:000009") == 9


def members_now(redis: DirectClient) -> list[bytes]:
    found = sorted_sets.find(redis.call.db, b"z")
    assert found is not None
    return [entry[8:] for entry in found.slice(0, len(found))]


def test_changes_of_a_command_that_fails_halfway_are_not_in_the_cache(redis: DirectClient) -> None:
    view = redis.store.view
    add(redis, "z", 100)
    view.begin()
    found = sorted_sets.find(redis.call.db, b"z")
    assert found is not None
    found.set(b"new", None, b"\x80" + bytes(7))
    view.undo()  # `save` was never called
    assert redis.run("ZRANK", "z", "member:000009") == 9
    assert redis.run("ZCARD", "z") == len(members(redis, "z")) == 100


def test_the_size_of_cached_trees_is_limited(redis: DirectClient) -> None:
    THRESHOLDS.tree_cache_bytes = 40_000
    rng = Random(1)
    for key in ("y", "z"):
        add(redis, key, 500)
    expected = {key: [b"member:%06d" % number for number in range(500)] for key in ("y", "z")}
    for _ in range(300):
        key = rng.choice("yz")
        member = rng.choice(expected[key])
        assert redis.run("ZRANK", key, member) == expected[key].index(member)
        if rng.random() < 0.5:
            redis.run("ZREM", key, member)
            expected[key].remove(member)
    assert redis.databases.trees._size < 40_000 + 500 * 4096
    for key in ("y", "z"):
        assert members(redis, key) == expected[key]


def test_the_number_of_cached_trees_is_limited(redis: DirectClient) -> None:
    THRESHOLDS.cached_trees = 3
    for number in range(10):
        add(redis, f"z{number}", 60)
    assert len(redis.databases.trees._trees) == 3
    for number in range(10):
        assert redis.run("ZRANK", f"z{number}", "member:000033") == 33


def test_a_reply_from_a_cached_tree_waits_for_the_last_change(redis: DirectClient) -> None:
    add(redis, "z", 100)
    view = redis.store.view
    view.dependency = None
    redis.call.argv = [b"ZADD", b"z", b"5", b"new"]
    redis.router.find(redis.call.argv).command.handler(redis.call)
    view.dependency = None
    redis.call.argv = [b"ZRANGE", b"z", b"90", b"99"]
    redis.router.find(redis.call.argv).command.handler(redis.call)
    assert view.dependency is view.forming


def test_a_score_changes_in_a_record_whose_members_are_sorted_at_the_end(redis: DirectClient) -> None:
    set_thresholds(inserted_members=1)
    redis.run("ZADD", "z", 1, "a", 2, "b")
    redis.run("ZADD", "z", 3, "a")
    assert members(redis, "z") == [b"b", b"a"]
