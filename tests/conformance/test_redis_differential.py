"""Random commands of all groups, COMMAND INFO and COMMAND DOCS have the same replies as in a real redis-server."""

from collections.abc import Iterator
from random import Random
from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from elastickv.redis_api.codecs.replies import encode
from elastickv.redis_api.commands.command_table import SHOWN_FLAGS, key_specs
from elastickv.redis_api.reference import supported
from elastickv.redis_api.table.documentation import documentation
from elastickv.redis_api.table.registry import COMMANDS, Command, Flag
from tests.conformance.differential import BATCHES, Pair
from tests.conformance.groups import GROUPS
from tests.conformance.redis_commands import commands
from tests.conformance.words import Words
from tests.kit.clients.resp import decode
from tests.kit.clients.socket_client import BlockingClient
from tests.kit.references.redis_server import running_redis_server


@pytest.fixture(scope="module")
def reference() -> Iterator[int]:
    with running_redis_server() as server:
        yield server.port


@pytest.fixture(scope="module")
def pair(reference: int) -> Iterator[Pair]:
    pair = Pair(reference)
    yield pair
    pair.close()


@settings(max_examples=60, deadline=None, suppress_health_check=list(HealthCheck))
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


@pytest.mark.parametrize("seed", range(0, 60, 10))
def test_long_lists_of_commands(pair: Pair, seed: int) -> None:
    for number in range(seed, seed + 10):
        difference = pair.play(
            commands(Random(number), 150), 2 + number % 2, small=number % 4 >= 2, batch=BATCHES[number % len(BATCHES)]
        )
        assert difference is None, f"\nseed {number}\n{difference}"


@pytest.mark.parametrize("name", GROUPS)
def test_long_lists_about_one_group(pair: Pair, name: str) -> None:
    for number in range(8):
        plan = commands(Random(name + str(number)), 150, [name])
        difference = pair.play(plan, 2 + number % 2, small=number % 4 >= 2, batch=BATCHES[number % len(BATCHES)])
        assert difference is None, f"\nseed {name}{number}\n{difference}"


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


def ask(reference: int, *argv: bytes) -> list[Any]:
    connection = BlockingClient(reference)
    reply = decode(connection.one(*argv))
    connection.close()
    assert isinstance(reply, list)
    return reply


def mapping(flat: list[Any]) -> dict[bytes, Any]:
    return dict(zip(flat[::2], flat[1::2], strict=True))


OTHER_FLAGS_IN_7_2 = {"wait", "waitaof", "migrate", "zrank", "zrevrank"}
"""Commands with other flags in 7.2 than in the reference, or not supported by this server."""
MAY_BE_CALLED_BY_SCRIPTS = {"blpop", "brpop", "brpoplpush", "blmove", "bzpopmin", "bzpopmax"}
"""Since 7.2, where they return at once. The reference has version 7.0."""


def flags_in_7_2(name: str, flags: Any) -> set[bytes]:
    return set(flags) - ({b"noscript"} if name in MAY_BE_CALLED_BY_SCRIPTS else set())


OURS = [
    command
    for declared in COMMANDS.values()
    if declared.group in GROUPS and declared.name not in OTHER_FLAGS_IN_7_2
    for command in (declared, *declared.subcommands.values())
    if documentation()[command.name].since < "7.3"  # the reference does not have later ones
]


@pytest.mark.parametrize("command", OURS, ids=lambda command: str(command.name))
def test_command_info_is_that_of_redis(reference: int, command: Command) -> None:
    [info] = ask(reference, b"COMMAND", b"INFO", command.name.encode())
    name, arity, flags, first, last, step, categories, _tips, specs, _subcommands = info
    assert name == command.name.encode()
    assert arity == command.arity
    assert flags_in_7_2(command.name, flags) - {b"movablekeys"} == flag_names(command.flags)
    assert (first, last, step) == (command.keys.first, command.keys.last, command.keys.step)
    assert {b"@" + one.encode() for one in command.categories} == set(categories) - implied_categories(command)
    mine = decode(encode(key_specs(command)))
    assert isinstance(mine, list)
    assert [searched(spec) for spec in mine] == [searched(spec) for spec in specs]


FLAGGED_BY_US = {"auth", "hello"}
"""These commands are not in SLOWLOG at all; Redis only hides their arguments."""
OTHER_ARITY_IN_7_2 = {"command|getkeys", "command|getkeysandflags", "zrank", "zrevrank"}
"""Commands with one argument fewer in 7.2, or one more."""


def test_every_command_has_the_flags_and_the_arity_of_redis(reference: int) -> None:
    theirs: dict[str, Any] = {}
    for info in ask(reference, b"COMMAND"):
        theirs.update({one[0].decode(): one for one in (info, *info[9])})
    different: list[tuple[str, Any]] = []
    for declared in COMMANDS.values():
        for command in (declared, *declared.subcommands.values()):
            info = theirs.get(command.name)
            if info is None or not supported(declared) or command.name in OTHER_FLAGS_IN_7_2 | FLAGGED_BY_US:
                continue
            mine = flag_names(command.flags)
            flags = flags_in_7_2(command.name, info[2]) - {b"no_async_loading"}
            if mine - {b"movablekeys"} != flags - {b"movablekeys"}:
                different.append((command.name, mine ^ flags))
            if command.arity != info[1] and command.name not in OTHER_ARITY_IN_7_2:
                different.append((command.name, {command.arity, info[1]}))
    assert not different


def searched(spec: list[Any]) -> dict[bytes, Any]:
    """Return a key specification without its notes, because 7.2 has no note for PFCOUNT."""
    found = mapping(spec)
    found.pop(b"notes", None)
    found[b"flags"] = set(found[b"flags"])
    return {name: repr(value) for name, value in found.items()}


def flag_names(flags: Flag) -> set[bytes]:
    return {name for flag, name in SHOWN_FLAGS.items() if flag in flags}


def implied_categories(command: Command) -> set[bytes]:
    """Return the categories that follow from the group and the flags."""
    implied = {b"@fast" if Flag.FAST in command.flags else b"@slow"}
    if Flag.BLOCKING in command.flags:
        implied.add(b"@blocking")
    if command.name != "object":
        implied.add(b"@keyspace" if command.group == "generic" else b"@" + command.group.replace("-", "").encode())
    if Flag.ADMIN in command.flags:
        implied |= {b"@admin", b"@dangerous"}
    if Flag.WRITE in command.flags:
        implied.add(b"@write")
    # A command of the category write is never in the category read.
    if Flag.READONLY in command.flags:
        implied.add(b"@read")
    return implied


OTHER_DOCUMENTATION_IN_7_2 = {"bitop"}
"""Commands with other documentation in 7.2 than in the reference."""


@pytest.mark.parametrize("command", OURS, ids=lambda command: str(command.name))
def test_documentation_is_complete_and_agrees_with_redis(reference: int, command: Command) -> None:
    [_, documented] = ask(reference, b"COMMAND", b"DOCS", command.name.encode())
    theirs = mapping(documented)
    ours = documentation()[command.name]
    assert command.group.encode() == theirs[b"group"]
    assert ours.since.encode() == theirs[b"since"]
    assert ours.summary.endswith(".")
    assert ours.complexity
    known = [version for version, _ in ours.history if version < "7.1"]
    assert known == [entry[0].decode() for entry in theirs.get(b"history", [])]
    if b"arguments" in theirs:
        types = [str(argument["type"]).encode() for argument in ours.arguments]
        assert command.name in OTHER_DOCUMENTATION_IN_7_2 or types == [
            mapping(one)[b"type"] for one in theirs[b"arguments"]
        ]
    else:
        assert not ours.arguments
