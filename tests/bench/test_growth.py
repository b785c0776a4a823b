"""The benchmark `growth` covers all Redis commands, and measures what it says."""

import re
from dataclasses import replace

import pytest

from elastickv.redis_api.table.documentation import documentation_of
from tests.bench.growth import many_cases, redis_cases
from tests.bench.growth.__main__ import all_cases
from tests.bench.growth.accepted import ACCEPTED, is_accepted
from tests.bench.growth.cases import Cost, Growth, missed_marks
from tests.kit.clients.examples import all_commands, calls, examples


def test_every_command_that_is_supported_has_a_case() -> None:
    supported = {command.name for command in all_commands() if not command.refusal}
    assert {case.command for case in redis_cases.cases()} == supported


def test_every_command_with_repeated_arguments_has_a_case_with_many() -> None:
    def repeats(arguments) -> bool:
        return any("multiple" in one.get("flags", ()) or repeats(one.get("arguments", ())) for one in arguments)

    wanted = {one.name for one in all_commands() if not one.refusal and repeats(documentation_of(one).arguments)}
    large = {one.command.name for one in examples("large") if max(map(len, calls(one.text, 1000))) > 700}
    many = {case.command for case in many_cases.cases() if "[" in case.title.rpartition(" => ")[2]}
    assert wanted - large - many == set()


def test_accepted_misses_belong_to_cases() -> None:
    cases = all_cases()
    for titles in ACCEPTED.values():
        assert [title for title in titles if not any(re.fullmatch(title, case.title) for case in cases)] == []
    assert not any(is_accepted(case, "cpu-growth") for case in many_cases.cases())


SMALL = Cost(cpu_seconds=0.001, written_bytes=10_000, pause_seconds=0.001)


@pytest.mark.parametrize(
    ("growth", "large", "missed"),
    [
        (Growth.CONSTANT, replace(SMALL, cpu_seconds=0.002), []),
        (Growth.CONSTANT, replace(SMALL, cpu_seconds=0.01), ["cpu-growth"]),
        (Growth.CONSTANT, replace(SMALL, written_bytes=100_000), ["bytes-growth"]),
        (Growth.LINEAR, Cost(0.01, 100_000, 0.01), []),
        (Growth.LINEAR, Cost(0.1, 100_000, 0.03), ["cpu-growth", "pause", "reference"]),
    ],
)
def test_missed_marks_are_named(growth: Growth, large: Cost, missed: list[str]) -> None:
    assert missed_marks(growth, SMALL, large, Cost(0.001)) == missed
