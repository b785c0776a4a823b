"""A plugin of pytest that appends the result of each test to the file in ELASTICKV_RESULTS, which `.ci/test` counts.

Each line has the outcome, the seconds, the ID of the test and the reason of a skip, with tabs between them.
"""

import os
from collections import defaultdict


class Recorder:
    def __init__(self, file):
        self._file = file
        self._reports = defaultdict(list)

    def pytest_collectreport(self, report):
        if not report.passed:
            self._record([report])

    def pytest_runtest_logreport(self, report):
        self._reports[report.nodeid].append(report)
        if report.when not in ("setup", "call"):  # the teardown, or the crash of a worker
            self._record(self._reports.pop(report.nodeid))

    def _record(self, reports):
        decisive = max(reports, key=lambda report: (report.failed, report.skipped))
        seconds = sum(getattr(report, "duration", 0) for report in reports)
        reason = getattr(decisive, "wasxfail", None) or (decisive.longrepr[2] if decisive.skipped else "")
        fields = decisive.outcome, f"{seconds:.2f}", decisive.nodeid, reason.removeprefix("Skipped: ")
        with open(self._file, "a", encoding="utf-8") as results:
            print(*(" ".join(field.split()) for field in fields), sep="\t", file=results)


def pytest_configure(config):
    # Workers of xdist, and runs of pytest that a test starts, must not record their results again.
    if file := os.environ.pop("ELASTICKV_RESULTS", None):
        config.pluginmanager.register(Recorder(file))
