"""Reports of drills that are stored in the cluster."""

import json
import zlib
from typing import Any

import pytest

from elastickv.errors import KvError
from elastickv.metadata.reports import (
    MAX_BYTES,
    MAX_REPORTS,
    REPORTS_KEY,
    add_report,
    read_report,
    reports_in,
    summary_of,
)
from tests.kit.fakes.view import FakeView


def report(number: int = 0, **changes: Any) -> bytes:
    figures = {
        "began": f"2026-12-24T12:00:{number:02}+00:00", "title": "t", "seconds": 30.0, "nodes": [{}], "passed": True,
        "failures": [], "requests": {"failed": 0}, "writes": {"interruptions": [{"seconds": 0.3}]},
    }  # fmt: skip
    return zlib.compress(json.dumps(figures | changes).encode())


def test_the_newest_reports_are_kept() -> None:
    view = FakeView()
    for number in range(MAX_REPORTS + 1):
        add_report(view, report(number))
    add_report(view, report(MAX_REPORTS))  # sent again
    assert reports_in(view.get(REPORTS_KEY)) == [report(number) for number in range(MAX_REPORTS, 0, -1)]
    assert reports_in(None) == []


def test_a_summary() -> None:
    summary = summary_of(read_report(report()))
    assert summary["began_ms"] == 1798113600000
    assert summary["write_interruption"] == 0.3


@pytest.mark.parametrize(
    "data",
    [
        b"",
        b"x",
        report()[:-5],
        zlib.compress(b"[]"),
        zlib.compress(b"{"),
        report(began="x"),
        zlib.compress(b" " * (MAX_BYTES + 1)),
    ],
)
def test_anything_else_is_refused(data: bytes) -> None:
    with pytest.raises(KvError, match="this is not the report of a drill"):
        read_report(data)
