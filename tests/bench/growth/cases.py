"""What a case is, and the goals with which its costs are compared."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import astuple, dataclass
from enum import Enum

from tests.bench.growth.servers import Target

LONGEST_PAUSE_SECONDS = 0.020
TIMES_THE_REFERENCE = 20
GROWTH_GOALS = ("cpu-growth", "bytes-growth")
SPARE_BYTES = 8192
"""A write may touch a few more nodes of a tree or chunks of a list, depending on where their borders are."""


class Growth(Enum):
    """The value is how many times as much ten times the data may cost. It leaves room for logarithms and caches."""

    CONSTANT = 2.5
    LINEAR = 20


class Refused(Exception):
    """The server has answered with an error."""


Work = Callable[[], int]
"""Sends the requests that are measured, checks the replies, and returns the number of requests."""


@dataclass(frozen=True, slots=True)
class Case:
    command: str
    """The name of the Redis command in the command table, or of the DynamoDB operation."""
    title: str
    """Also the name of its baseline."""
    growth: Growth
    prepare: Callable[[Target, int], Work]
    """Replaces the server's data with data of the given size, and calls `Target.settle`. This is not measured."""
    size: int = 1000
    """n"""
    compared: bool = False
    """Whether Valkey or Redis runs the case, too."""
    flags: tuple[str, ...] = ()
    """Further flags of the node."""
    beyond_thresholds: int = 0
    """If the cost grows too much from n to 10 n, this multiple of n decides. The layout of a value, or the way in which
    a command runs, may change once in between."""
    times_the_reference: int = TIMES_THE_REFERENCE


@dataclass(frozen=True, slots=True)
class Cost:
    """Of one request."""

    cpu_seconds: float
    written_bytes: float = 0
    pause_seconds: float = 0
    calibration_seconds: float = 0
    """How fast the machine was meanwhile."""

    @staticmethod
    def least(costs: Sequence[Cost]) -> Cost:
        return Cost(*map(min, zip(*map(astuple, costs), strict=True)))


def missed_goals(
    growth: Growth, small: Cost, large: Cost, reference: Cost | None, times: int = TIMES_THE_REFERENCE
) -> list[str]:
    missed = {
        "cpu-growth": large.cpu_seconds > growth.value * small.cpu_seconds,
        "bytes-growth": large.written_bytes > growth.value * small.written_bytes + SPARE_BYTES,
        "pause": max(small.pause_seconds, large.pause_seconds) > LONGEST_PAUSE_SECONDS,
        "reference": reference is not None and large.cpu_seconds > times * reference.cpu_seconds,
    }
    return [goal for goal, is_missed in missed.items() if is_missed]
