import os
import pty
import sys
import threading
from dataclasses import asdict, replace

import pytest

from elastickv.long_work import Progress
from elastickv.observability.status import from_stats, to_stats, work_of
from elastickv.observability.texts import progress_text
from elastickv.tools import progress_bar
from elastickv.tools.progress_bar import bar_line, showing

SNAPSHOT = Progress("sending_snapshot", "n4", "sending", 1_250_000_000, 5_000_000_000, 25_000_000, 150.0, 0.1)
FIGURES = "1.25 GB of 5 GB (25 %), 25 MB/s, 2 minutes left"


@pytest.mark.parametrize(
    ("changes", "figures"),
    [
        ({}, FIGURES),
        ({"total_bytes": 0, "seconds_left": None}, "1.25 GB, 25 MB/s"),
        ({"idle_seconds": 12}, "1.25 GB of 5 GB (25 %), no progress for 12 s"),
        ({"done_bytes": 999_700, "bytes_per_second": 0}, "1 MB of 5 GB (0 %)"),
    ],
)
def test_the_text_has_bytes_rate_and_remaining_time(changes, figures):
    assert progress_text(replace(SNAPSHOT, **changes)) == f"snapshot for n4, sending: {figures}"


def test_the_bar_fits_into_any_terminal():
    assert bar_line(SNAPSHOT, 91) == f"snapshot for n4, sending [##......] {FIGURES}"
    assert bar_line(SNAPSHOT, 79) == f"sending [###..........] {FIGURES}"
    assert all(len(bar_line(SNAPSHOT, columns)) <= columns for columns in range(1, 200))


def show_twice():
    calls = threading.Semaphore(0)
    with showing(lambda: calls.release() or SNAPSHOT):
        assert calls.acquire(timeout=60)
        assert calls.acquire(timeout=60)


def test_a_terminal_gets_a_bar_that_is_removed_at_the_end(monkeypatch):
    screen, terminal = pty.openpty()
    monkeypatch.setenv("TERM", "xterm")
    monkeypatch.setattr(progress_bar, "BAR_SECONDS", 0.001)
    with open(terminal, "w") as stderr, open(screen, "rb", buffering=0) as shown:
        monkeypatch.setattr(sys, "stderr", stderr)
        show_twice()
        os.write(terminal, b"\n")
        assert shown.readline().decode() == f"\r\x1b[K{bar_line(SNAPSHOT, 79)}\r\x1b[K\r\n"


def test_a_log_gets_plain_lines_but_none_for_short_work(monkeypatch, capsys):
    with showing(lambda: SNAPSHOT):
        pass
    assert capsys.readouterr() == ("", "")
    monkeypatch.setattr(progress_bar, "LINE_SECONDS", 0.001)
    show_twice()
    out, err = capsys.readouterr()
    assert (out, set(err.splitlines())) == ("", {progress_text(SNAPSHOT)})


def test_the_status_carries_the_work_of_any_release():
    assert work_of(from_stats(to_stats({"long_work": [{**asdict(SNAPSHOT), "of_a_later_release": 1}]}))) == [SNAPSHOT]
    assert from_stats({})["long_work"] == []
