"""No command reads all of a large key where Valkey looks at a part of it."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator
from itertools import product

import pytest

from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.commands import COMMANDS
from elastickv.redis_api.table.registry import Command
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.examples import all_commands
from tests.kit.clients.resp import words
from tests.redis_api.read_costs import cases
from tests.redis_api.read_costs.cold_keys import ColdKeys, Reads, cold_keys

SMALL, LARGE = 1500, 15_000
LOWERED = {
    "deleted_singly": 50,
    "trimmed_singly": 50,
    "uncounted_units": 200,
    "whole_reservoir": 32,
    "drained_reservoir": 32,
}
"""Up to these sizes, a command may read all elements. They are lowered so that both sizes are above them."""


@pytest.fixture(scope="module", autouse=True)
def _release_keys() -> Iterator[None]:
    yield
    cold_keys.cache_clear()


@pytest.fixture(autouse=True)
def _lowered_thresholds(monkeypatch: pytest.MonkeyPatch) -> None:
    for name, value in LOWERED.items():
        monkeypatch.setattr(THRESHOLDS, name, value)


def lines(table: str) -> list[str]:
    return [line.strip() for line in table.splitlines() if line.strip()]


def expanded(line: str) -> list[str]:
    parts = re.split(r"<(\S+\|\S+)>", line.replace("<any>", f"<{cases.ANY}>"))
    choices = [part.split("|") if at % 2 else [part] for at, part in enumerate(parts)]
    return ["".join(chosen) for chosen in product(*choices)]


def reads_of(case: str, n: int, *, fails: bool = False) -> Reads:
    redis, reads = cold_keys(n).connect()
    reply = redis.reply(words(*shlex.split(case.format(n=n, half=n // 2, most=n - 10))))
    assert isinstance(reply, RedisError) == fails, f"{case}: {reply!r}"
    return reads


def grows(small: Reads, large: Reads) -> bool:
    """The allowance is for a further level of a tree, for fuller nodes, and for the chance of random draws."""
    return large.records > 3 * small.records + 30 or large.bytes > 3 * small.bytes + 20_000


@pytest.mark.parametrize("line", lines(cases.PART) + lines(cases.FAILING))
async def test_the_reads_do_not_grow_with_the_key(line: str) -> None:
    fails = line in lines(cases.FAILING)
    found = {case: [reads_of(case, n, fails=fails) for n in (SMALL, LARGE)] for case in expanded(line)}
    assert {case: reads for case, reads in found.items() if grows(*reads)} == {}


@pytest.mark.parametrize("line", [*lines(cases.WHOLE), *cases.MORE_THAN_VALKEY])
async def test_the_reads_grow_in_proportion_to_the_key(line: str) -> None:
    """A case that does not grow belongs in `PART`. This also shows that the sizes are far enough apart."""
    for case in expanded(line):
        small, large = reads_of(case, SMALL), reads_of(case, LARGE)
        assert grows(small, large), case
        assert large.bytes < 1.5 * small.bytes * LARGE / SMALL, case


async def test_the_samples_of_a_list_give_its_memory() -> None:
    """The elements become longer towards the tail, so that the first chunks alone would mislead."""
    redis, reads = ColdKeys([["RPUSH", "list", *("x" * (j // 100) for j in range(10_000))]]).connect()
    estimate = redis.run("MEMORY", "USAGE", "list")
    assert reads.records < 10
    assert estimate == pytest.approx(redis.run("MEMORY", "USAGE", "list", "SAMPLES", 0), rel=0.25)


def takes_keys(command: Command) -> bool:
    return bool(command.keys.first or command.find_keys or command.key_specs)


def test_each_command_with_a_key_has_a_case_or_a_reason() -> None:
    table = [*lines(cases.PART + cases.FAILING + cases.WHOLE), *cases.MORE_THAN_VALKEY]
    found = [COMMANDS.find(case.encode().split()) for line in table for case in expanded(line)]
    measured = {command.name for command in found if command is not None}
    excused = {name for names in cases.NO_CASE for name in names.split()}
    wanted = {command.name for command in all_commands() if takes_keys(command)}
    assert wanted - measured == excused, "add the command to a table of tests/redis_api/read_costs/cases.py"
