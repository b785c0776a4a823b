"""A result that cannot be stored is refused before much is read, and every other result is stored."""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache

import pytest

from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.direct_client import DirectClient
from tests.redis_api.read_costs.cold_keys import KEYS, ColdKeys, Reads

N = 6000
MOST_BYTES = 20_000
ADVICE = b"(--raftMaxEntryBytes); split it into requests with fewer keys, elements or bytes; nothing was done\r\n"
EVERYWHERE = "FROMMEMBER m1 BYRADIUS 5000 km"

KNOWN_FROM_COUNTS = [
    "SUNIONSTORE new few set",
    "SINTERSTORE new set",
    "SINTERSTORE new set set",
    "SDIFFSTORE new set few",
    "SDIFFSTORE new set few few few",
    "ZUNIONSTORE new 2 zfew zset",
    "ZUNIONSTORE new 1 set",
    "ZINTERSTORE new 2 zset zset",
    "ZDIFFSTORE new 2 zset zfew",
    "ZRANGESTORE new zset 0 -1",
    "ZRANGESTORE new zset +inf -inf BYSCORE REV LIMIT 5 3000",
    "SORT list ALPHA GET a* GET b* STORE new",
]
KNOWN_FROM_ELEMENTS = [
    "SUNIONSTORE new long",
    "SINTERSTORE new set other",
    "SDIFFSTORE new set disjoint",
    "SDIFFSTORE new long few few few",
    "ZUNIONSTORE new 1 long",
    "ZINTERSTORE new 2 zset lex",
    "ZINTERSTORE new 2 zset set",
    "ZDIFFSTORE new 2 zset disjoint",
    "ZRANGESTORE new zlong 0 -1",
    "SORT list ALPHA STORE new",
    "SORT list BY nosort DESC LIMIT 5 5000 STORE new",
    "SORT zlong BY weight* GET # STORE new",
    "SORT tiny BY nosort GET value* STORE new",
    f"GEOSEARCHSTORE new geo {EVERYWHERE}",
    f"GEOSEARCHSTORE new geo {EVERYWHERE} COUNT 5000",
    f"GEOSEARCHSTORE new geo {EVERYWHERE} COUNT 5000 ANY STOREDIST",
    "GEORADIUS geo 1 1 5000 km STORE new",
    "GEORADIUSBYMEMBER geo m1 5000 km STOREDIST new",
    "COPY list new",
    "COPY json new",
    "COPY bloom new",
]
SMALL_RESULTS = [
    "SINTERSTORE new set disjoint",
    "SDIFFSTORE new set most",
    "SDIFFSTORE new set most few few few few",
    "ZINTERSTORE new 2 zset disjoint",
    "ZDIFFSTORE new 2 zset most",
    "SORT list ALPHA LIMIT 0 10 STORE new",
    "SORT list ALPHA GET none* STORE new",
    f"GEOSEARCHSTORE new geo {EVERYWHERE} COUNT 10",
]


@cache
def _keys() -> ColdKeys:
    long = [f"{j:01000}" for j in range(500)]
    names = ("set", "few", "zset", "zfew", "lex", "list", "geo", "json", "bloom")
    return ColdKeys(
        [
            *(call for name in names for call in KEYS[name](N)),
            ["SADD", "other", *(f"m{j}" for j in range(N))],
            ["SADD", "most", *(f"m{j}" for j in range(10, N))],
            ["SADD", "disjoint", *(f"d{j}" for j in range(N))],
            ["SADD", "long", *long],
            ["ZADD", "zlong", *(word for member in long for word in (1, member))],
            ["RPUSH", "tiny", *range(500)],
            ["MSET", *(word for j, value in enumerate(long) for word in (f"value{j}", value))],
        ]
    )


@pytest.fixture(scope="module", autouse=True)
def _release_keys() -> Iterator[None]:
    yield
    _keys.cache_clear()


@pytest.fixture(autouse=True)
def _short_steps(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(THRESHOLDS, "combined_at_once", 16)


async def attempt(command: str, most_bytes: int = 1 << 30) -> tuple[bytes, Reads, DirectClient]:
    redis, reads = _keys().connect()
    redis.store.view.most_bytes = most_bytes
    return redis.send(command) or await redis.later(), reads, redis


async def refused_reads(command: str) -> Reads:
    reply, reads, redis = await attempt(command, MOST_BYTES)
    assert reply.startswith(b"-ERR the request writes ")
    assert reply.endswith(ADVICE)
    assert (redis.send("EXISTS new") or await redis.later()) == b":0\r\n"
    return reads


@pytest.mark.parametrize("command", KNOWN_FROM_COUNTS)
async def test_a_result_with_too_many_elements_is_refused_at_once(command: str) -> None:
    assert (await refused_reads(command)).bytes < 10_000


@pytest.mark.parametrize("command", KNOWN_FROM_ELEMENTS)
async def test_a_result_is_refused_when_it_has_outgrown_the_entry(command: str) -> None:
    _, complete, _ = await attempt(command)
    assert (await refused_reads(command)).bytes < complete.bytes / 3


@pytest.mark.parametrize("command", SMALL_RESULTS)
async def test_a_small_result_of_large_keys_does_not_depend_on_the_limit(command: str) -> None:
    async def outcome(most_bytes: int) -> list[object]:
        reply, _, redis = await attempt(command, most_bytes)
        assert reply.startswith(b":")
        return [reply, redis.run("OBJECT", "ENCODING", "new"), redis.run("DUMP", "new")]

    assert await outcome(MOST_BYTES) == await outcome(1 << 30)


@pytest.mark.parametrize("length", [1, 30, 500])
@pytest.mark.parametrize("count", [1, 20, 1200])
@pytest.mark.parametrize("command", ["SUNIONSTORE new s", "ZUNIONSTORE new 1 s", "SORT s ALPHA STORE new"])
async def test_the_lower_bound_is_not_above_what_is_written(command: str, count: int, length: int) -> None:
    """`reply` does not measure the writes, so only the lower bound can refuse the command."""
    keys = ColdKeys([["SADD", "s", *(f"{j:0{length}}" for j in range(count))]])
    redis, _ = keys.connect()
    written = []
    redis.store.hooks.before_proposal.append(lambda: written.append(redis.store.view.forming.entry_bytes()))
    assert redis.run(*command.split()) == count
    redis, _ = keys.connect()
    redis.store.view.most_bytes = written[0]
    assert redis.run(*command.split()) == count
