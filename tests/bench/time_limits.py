"""Runs the tests that measure time, and compares their figures with the limits. It needs a quiet machine.

    python -m tests.bench.time_limits [ARGUMENTS OF PYTEST]

Tests only report their figures, with the fixture `report_time`. Add `-m e2e` for those that start real processes.
"""

from __future__ import annotations

import sys

import pytest


class Figures:
    def __init__(self) -> None:
        self.rows: list[tuple[str, float, float]] = []

    def pytest_collection_modifyitems(self, items: list[pytest.Function]) -> None:
        items[:] = [item for item in items if "report_time" in item.fixturenames]

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if report.when == "teardown":
            self.rows += [(f"{report.nodeid} {what}", *figures) for what, figures in report.user_properties]


def main() -> int:
    figures = Figures()
    failed = pytest.main(["-q", *sys.argv[1:]], plugins=[figures])
    for name, seconds, limit in figures.rows:
        print(f"{'ok' if seconds < limit else 'SLOW':4} {seconds:7.3f} s of {limit:6.3f} s  {name}")
    return int(failed or any(seconds >= limit for _, seconds, limit in figures.rows))


if __name__ == "__main__":
    sys.exit(main())
