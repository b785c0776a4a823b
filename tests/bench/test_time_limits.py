"""`make bench-check` judges every limit that a test gives to `report_time`."""

import re
import subprocess
import sys

import pytest

from tests.docs.pages import PROJECT, text

TESTS = """
import pathlib, pytest

def test_without_a_limit():
    assert False

def test_fast(report_time):
    report_time(1, limit=2)

@pytest.mark.e2e
def test_other(report_time):
    runs = pathlib.Path(__file__).with_name("runs")
    is_first = not runs.exists()
    runs.touch()
    %s
"""


def test_bench_check_runs_all_tests_that_report_a_time():
    recipe = re.search(r"^bench-check:.*\n((?:\t.*\n)+)", text("Makefile"), re.MULTILINE)[1]
    assert "\t@$(PYTHON) -m tests.bench.time_limits\n" in recipe


@pytest.mark.parametrize(
    ("statement", "code", "verdicts"),
    [
        ("report_time(3, limit=2)", 1, ["ok", "SLOW", "SLOW"]),
        ("report_time(3 if is_first else 1, limit=2)", 0, ["ok", "SLOW", "ok"]),
        ("pytest.skip('no namespaces')", 1, ["ok", "NONE"]),
        ("report_time(1, limit=2); assert False", 1, ["ok", "ok"]),
    ],
    ids=["slow", "disturbed once", "skipped", "failed"],
)
def test_the_verdict(tmp_path, statement, code, verdicts):
    (tmp_path / "pytest.ini").write_text("[pytest]\naddopts = -p tests.conftest -m 'not e2e'\nmarkers = e2e\n")
    (tmp_path / "test_times.py").write_text(TESTS % statement)
    command = [sys.executable, "-m", "tests.bench.time_limits", tmp_path]
    done = subprocess.run(command, cwd=PROJECT, capture_output=True, text=True)
    found = re.findall(r"^(ok|SLOW|NONE) ", done.stdout, re.MULTILINE)
    assert (done.returncode, found) == (code, verdicts), done.stdout + done.stderr
