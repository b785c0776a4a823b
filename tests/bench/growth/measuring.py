"""Measures what a case costs, and turns that into figures that do not depend on the speed of the machine."""

from __future__ import annotations

from functools import cache
from pathlib import Path
from time import thread_time

from tests.bench.baselines import Figures, Noise
from tests.bench.growth.cases import Case, Cost
from tests.bench.growth.servers import Node, Target

BASELINES = Path(__file__).with_name("baselines.json")
NOISE = {
    "cpu at n": Noise(2, spare=0.1),
    "cpu at 10 n": Noise(2, spare=0.1),
    "bytes at 10 n": Noise(1.1, spare=64),
    "pause": Noise(2, spare=10),
}
"""Times are multiples of the calibration."""
_MANIFEST_BYTES = 2000
"""FT.ALTER writes a manifest with about 90 bytes for each segment, and the timing of a load decides how many segments
an index has. So differences below this size mean nothing."""


def calibration_seconds() -> float:
    """Return the CPU time of a fixed piece of Python, which is about a millisecond. The baselines depend on it."""

    def timed() -> float:
        began, table = thread_time(), {}
        for number in range(1000):
            key = b"key:%d" % number
            table[key] = key.partition(b":")
        b"".join(sorted(key for key, parts in table.items() if int(parts[2]) % 3))
        return thread_time() - began

    return min(timed() for _ in range(3))


@cache
def fastest_calibration_seconds() -> float:
    """Return the least calibration of several seconds. On a shared core, a single one may take twice as long."""
    return min(calibration_seconds() for _ in range(2000))


def measure(case: Case, target: Target, size: int) -> Cost:
    work = case.prepare(target, size)
    holds, target.holds = target.holds, None
    calibration = calibration_seconds()
    written = target.begin_measurement() if isinstance(target, Node) else 0
    began = target.cpu_seconds()
    requests = work()
    cpu = (target.cpu_seconds() - began) / requests
    if not isinstance(target, Node):
        return Cost(cpu)
    total, pause = target.counters()
    if total == written:
        target.holds = holds
    else:  # what the requests have left for the background must not hold the node either
        pause = max(pause, target.counters(settle=True)[1])
    return Cost(cpu, (total - written) / requests, pause, min(calibration, calibration_seconds()))


def figures_of(case: Case, small: Cost, large: Cost) -> Figures:
    return {
        "cpu at n": small.cpu_seconds / small.calibration_seconds,
        "cpu at 10 n": large.cpu_seconds / large.calibration_seconds,
        "bytes at 10 n": max(large.written_bytes, _MANIFEST_BYTES if case.command == "ft.alter" else 0),
        "pause": max(cost.pause_seconds / cost.calibration_seconds for cost in (small, large)),
    }
