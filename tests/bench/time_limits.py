"""Runs the tests that measure time, and fails if a figure reaches its limit. It needs a quiet machine.

    python -m tests.bench.time_limits [ARGUMENTS OF PYTEST]

Tests only report their figures, with the fixture `report_time`. Without arguments, all such tests run, also the slow
ones and those with real nodes. A test that reports nothing, for example because it is skipped, counts as a failure.
"""

from __future__ import annotations

import multiprocessing
import sys
from concurrent.futures import ProcessPoolExecutor

import pytest

Rows = list[tuple[str, float, float]]
"""What was measured, the seconds, and their limit."""


class Figures:
    def __init__(self, only: list[str]) -> None:
        self.of_tests: dict[str, Rows] = {}
        self._only = only

    @pytest.hookimpl(trylast=True)
    def pytest_collection_modifyitems(self, items: list[pytest.Function]) -> None:
        items[:] = [item for item in items if "report_time" in item.fixturenames]
        items[:] = [item for item in items if not self._only or item.nodeid in self._only]
        self.of_tests = {item.nodeid: [] for item in items}

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if report.when == "teardown":
            self.of_tests[report.nodeid] = [(what, *figures) for what, figures in report.user_properties]


def _run_pytest(arguments: list[str], only: list[str]) -> tuple[int, dict[str, Rows]]:
    figures = Figures(only)
    return pytest.main(["-q", "-m", "", *arguments], plugins=[figures]), figures.of_tests


def measure(arguments: list[str], only: list[str]) -> tuple[bool, list[str]]:
    """Print the figures. Return whether all tests have passed and reported, and the tests that were too slow."""
    with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as process:  # pytest runs only once in a process
        failed, of_tests = process.submit(_run_pytest, arguments, only).result()
    for test, rows in of_tests.items():
        if not rows:
            print(f"NONE {'no figure':>21}  {test}")
        for what, seconds, limit in rows:
            print(f"{'ok' if seconds < limit else 'SLOW':4} {seconds:7.3f} s of {limit:6.3f} s  {test} {what}")
    slow = [test for test, rows in of_tests.items() if any(seconds >= limit for _, seconds, limit in rows)]
    return not failed and all(of_tests.values()), slow


def main(arguments: list[str]) -> int:
    is_complete, slow = measure(arguments, [])
    if is_complete and slow:
        print("The slow tests are measured again.", flush=True)
        is_complete, slow = measure(arguments, slow)
    return 0 if is_complete and not slow else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
