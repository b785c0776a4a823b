"""A plugin of pytest that divides the tests between `make test` (--part quick) and `make test-rest` (--part rest).

The second part has the tests in tests/rest.txt. Every other test is in the first part. The tests in tests/slow.txt get
the mark `slow`, which both targets leave out.
"""

import os
import re
from pathlib import Path

import pytest

from tests.kit.tools import HIDDEN_ADVICE, HIDDEN_VARIABLE

TESTS = Path(__file__).parents[1]


def without_comments(text):
    return list(filter(None, (line.partition("#")[0].strip() for line in text.splitlines())))


def read_entries(text):
    """Return the part of each path or test ID in the list."""
    return {line.removeprefix("!"): "quick" if line.startswith("!") else "rest" for line in without_comments(text)}


def pattern_of(entries):
    """Return a pattern for the IDs of these tests and of their cases."""
    return re.compile("|".join(re.escape(entry).replace(r"\*", ".*") + r"(?:$|\[)" for entry in entries))


ENTRIES = read_entries((TESTS / "rest.txt").read_text(encoding="utf-8"))
SLOW_ENTRIES = without_comments((TESTS / "slow.txt").read_text(encoding="utf-8"))
SLOW = pattern_of(SLOW_ENTRIES)


def contains(outer, inner):
    """Return whether a directory, file or test function contains another one, or is the same."""
    return inner == outer or inner.startswith((f"{outer}/", f"{outer}::", f"{outer}["))


def part_of(test_id, entries=ENTRIES):
    """The most specific entry decides."""
    enclosing = [test_id[: separator.start()] for separator in re.finditer(r"/|::|\[|$", test_id)]
    return next((entries[name] for name in reversed(enclosing) if name in entries), "quick")


def has_listed_tests(part, path, entries=ENTRIES):
    inside = [entries[entry] for entry in entries if contains(path, entry)]
    return part in (part_of(path, entries), *inside)


def pytest_addoption(parser):
    parser.addoption("--part", choices=["quick", "rest"], help="only the tests of `make test`, or of `make test-rest`")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport():
    """A missing program can fail a test in any way, and the same test then passes when it runs alone."""
    report = yield
    if report.failed and HIDDEN_VARIABLE in os.environ:
        report.sections.append(("hidden programs", HIDDEN_ADVICE))
    return report


def pytest_ignore_collect(collection_path, config):
    """A part does not even import a file that has none of its tests."""
    part = config.getoption("part")
    return None if not part or has_listed_tests(part, os.path.relpath(collection_path, config.rootpath)) else True


def pytest_itemcollected(item):
    if SLOW.match(item.nodeid):
        item.add_marker(pytest.mark.slow)


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config, items):
    if part := config.getoption("part"):
        config.hook.pytest_deselected(items=[item for item in items if part_of(item.nodeid) != part])
        items[:] = [item for item in items if part_of(item.nodeid) == part]
