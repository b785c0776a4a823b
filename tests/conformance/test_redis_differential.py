"""Random commands of all groups have the same replies as in Valkey, or in Redis where only it has them."""

from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import cache
from random import Random

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from tests.conformance.differential import BATCHES, Pair, running_pair
from tests.conformance.groups import GROUPS
from tests.conformance.least_thresholds import NODES
from tests.conformance.redis_commands import commands
from tests.conformance.words import Words
from tests.kit.references.redis_server import Server
from tests.kit.soak import thorough


@pytest.fixture(scope="module")
def pairs() -> Iterator[Callable[[Server], Pair]]:
    """Start each server when it is needed first."""
    with ExitStack() as stack:
        yield cache(lambda server: stack.enter_context(running_pair(server)))


@pytest.fixture(scope="module")
def pair(pairs: Callable[[Server], Pair]) -> Pair:
    return pairs(Server.VALKEY)


@settings(max_examples=thorough(60, otherwise=20), deadline=None, suppress_health_check=list(HealthCheck))
@given(
    rng=st.randoms(use_true_random=False),
    count=st.integers(1, 12),
    protocol=st.sampled_from((2, 3)),
    small=st.booleans(),
    batch=st.sampled_from(BATCHES),
)
def test_random_lists_of_commands(pair: Pair, rng: Random, count: int, protocol: int, small: bool, batch: int) -> None:
    difference = pair.play(commands(rng, count), protocol, small=small, batch=batch)
    assert difference is None, f"\n{difference}"


@pytest.mark.parametrize("seed", range(0, thorough(60, otherwise=20), 10))
def test_long_lists_of_commands(pair: Pair, seed: int) -> None:
    for number in range(seed, seed + 10):
        difference = pair.play(
            commands(Random(number), 150), 2 + number % 2, small=number % 4 >= 2, batch=BATCHES[number % len(BATCHES)]
        )
        assert difference is None, f"\nseed {number}\n{difference}"


@pytest.mark.parametrize("name", GROUPS)
def test_long_lists_about_one_group(pairs: Callable[[Server], Pair], name: str) -> None:
    pair = pairs(GROUPS[name].server)
    for number in range(thorough(8, otherwise=4)):
        plan = commands(Random(name + str(number)), 150, [name])
        difference = pair.play(plan, 2 + number % 2, small=number % 4 >= 2, batch=BATCHES[number % len(BATCHES)])
        assert difference is None, f"\nseed {name}{number}\n{difference}"


@pytest.mark.parametrize("role", NODES)
@pytest.mark.parametrize("name", GROUPS)
def test_with_the_least_thresholds(pairs: Callable[[Server], Pair], name: str, role: str) -> None:
    count = 60 if name == "hyperloglog" else 250  # a sketch has a thousand chunks
    protocol = 2 + (len(name) + (role == "leader")) % 2
    difference = pairs(GROUPS[name].server).play(commands(Random(name + role), count, [name]), protocol, least=role)
    assert difference is None, f"\n{difference}"


@pytest.mark.parametrize(
    "overflow", [[b"ZCOUNT", b"a", b"1e999", b"1e999"], [b"BLPOP", b"a", b"1e9999"], [b"INCRBYFLOAT", b"a", b"1e9999"]]
)
def test_sort_after_a_command_with_a_too_large_number(pair: Pair, overflow: Words) -> None:
    plan = [[b"RPUSH", b"b", b"3.5", b"1.5", b"2.5"], overflow, [b"SORT", b"b", b"STORE", b"b"]]
    difference = pair.play(plan, 2)
    assert difference is None, f"\n{difference}"


@pytest.mark.parametrize("runs", [b"\x7f\xff\x40", b"\x7f\xfe\x40", b"\x7f\xfd\x40", b"\x7f\xff\x7f", b"\x40"])
def test_sketches_that_end_in_half_a_run(pair: Pair, runs: bytes) -> None:
    plan = [
        [b"SET", b"a", b"HYLL\x01" + bytes(3) + b"\xff" * 8],
        [b"APPEND", b"a", runs],
        [b"PFADD", b"b", b"x"],
        [b"PFCOUNT", b"a", b"b"],
    ]
    difference = pair.play([*plan, [b"PFCOUNT", b"a"], [b"PFMERGE", b"c", b"a", b"b"]], 2)
    assert difference is None, f"\n{difference}"


def test_counters_of_streams_wrap_around(pair: Pair) -> None:
    most = b"9223372036854775807"
    plan = [
        [b"XADD", b"a", b"1-1", b"f", b"v"],
        [b"XGROUP", b"CREATE", b"a", b"g", b"0", b"ENTRIESREAD", most],
        [b"XREADGROUP", b"GROUP", b"g", b"c", b"STREAMS", b"a", b">"],
        [b"XINFO", b"GROUPS", b"a"],
        [b"XSETID", b"a", b"5-5", b"ENTRIESADDED", most],
        [b"XADD", b"a", b"6-1", b"f", b"v"],
        [b"XINFO", b"STREAM", b"a"],
        [b"XGROUP", b"CREATE", b"a", b"h", b"5-5", b"ENTRIESREAD", most],
        [b"XREADGROUP", b"GROUP", b"h", b"c", b"STREAMS", b"a", b">"],
        [b"XINFO", b"GROUPS", b"a"],
    ]
    difference = pair.play(plan, 2)
    assert difference is None, f"\n{difference}"
