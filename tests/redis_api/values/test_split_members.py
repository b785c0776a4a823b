"""The replies of HGETALL and SMEMBERS for large hashes and sets have all changes, also those of the forming batch."""

from random import Random

import pytest

from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.direct_client import DirectClient


@pytest.fixture(params=[1, 7])
def redis(request: pytest.FixtureRequest) -> DirectClient:
    redis = DirectClient.alone(batch=request.param)
    THRESHOLDS.inline_bytes = 100
    return redis


@pytest.mark.parametrize("seed", range(3))
def test_replies_are_never_outdated(redis: DirectClient, seed: int) -> None:
    rng = Random(seed)
    fields: dict[bytes, bytes] = {}
    members: set[bytes] = set()
    for number in range(1500):
        name, value = b"f%d" % rng.randrange(60), b"%d" % number
        match rng.randrange(8):
            case 0 | 1:
                redis.run("HSET", "h", name, value)
                fields[name] = value
            case 2:
                redis.run("HDEL", "h", name)
                fields.pop(name, None)
            case 3:
                redis.run("SADD", "s", name, name + b"x")
                members |= {name, name + b"x"}
            case 4:
                redis.run("SREM", "s", name)
                members.discard(name)
            case 5 if number % 3 == 0:
                other, kept = (b"h", b"h2") if rng.random() < 0.5 else (b"s", b"s2")
                redis.run("COPY", other, kept, "REPLACE")
                redis.run("RENAME", kept, other) if redis.run("EXISTS", kept) else None
            case _:
                for _ in range(2):
                    found = redis.reply([b"HGETALL", b"h"])
                    assert found == fields
                    listed = redis.reply([b"SMEMBERS", b"s"])
                    assert isinstance(listed, list)
                    assert sorted(listed) == sorted(members)


@pytest.mark.parametrize(("add", "remove"), [("SADD", "SREM"), ("HSET", "HDEL")])
def test_a_collection_that_was_emptied_leaves_nothing_to_purge(redis: DirectClient, add: str, remove: str) -> None:
    names = [b"m%d" % number for number in range(100)]
    redis.run(add, "k", *names)
    redis.run(remove, "k", *names)
    assert redis.run("EXISTS", "k") == 0
    assert redis.databases.clearing.waiting_for_purge(1) == 0
    assert redis.stored_elements() == 0
