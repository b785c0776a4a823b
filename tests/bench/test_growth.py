"""The benchmark `growth` covers all Redis commands, and measures what it says."""

from dataclasses import replace

import pytest

from tests.bench.growth import redis_cases
from tests.bench.growth.cases import Cost, Growth, missed_marks
from tests.kit.clients.large_calls import all_commands


def test_every_command_that_is_supported_has_a_case() -> None:
    supported = {command.name for command in all_commands() if not command.refusal}
    assert {case.command for case in redis_cases.cases()} == supported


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
