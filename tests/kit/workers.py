"""A plugin of pytest that divides the tests between the workers of xdist, and saves the workers repeated work."""

import fcntl
import re

import pytest
from xdist.scheduler import LoadFileScheduling


class ByFileAndFormat(LoadFileScheduling):
    """Divides test_released_data.py, which is too long for one worker, by its first parameter: the format version.

    Tests of the same version must not run at the same time, because the addresses of the nodes are in the data.
    """

    def _split_scope(self, nodeid):
        version = re.search(r"/test_released_data\.py::\w+\[(\d+)", nodeid)
        return f"format {version[1]}" if version else super()._split_scope(nodeid)

    def _assign_work_unit(self, node):
        """Forget the finished files first, because xdist counts all tests of a worker again after each test."""
        files = self.assigned_work.get(node, {})
        self.assigned_work[node] = {name: tests for name, tests in files.items() if not all(tests.values())}
        super()._assign_work_unit(node)


def pytest_xdist_make_scheduler(config, log):
    return ByFileAndFormat(config, log) if config.getoption("dist") == "loadfile" else None


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(collector):
    """Let one worker at a time import a test file, so that the other workers find its bytecode."""
    if not isinstance(collector, pytest.Module):
        return (yield)
    with collector.path.open() as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        return (yield)
