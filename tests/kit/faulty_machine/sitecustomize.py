"""Lets a node run on a machine with a slow disk or a wrong clock, if this directory is in its PYTHONPATH.

Python imports this module when it starts. SLOW_SYNC is the time that each fdatasync takes, and WRONG_CLOCK how far the
clock is ahead, both in seconds. With HANGING_SYNC, the syncs of the thread that writes the log never end.
"""

from __future__ import annotations

import os
import threading
import time
from typing import Any

_sync, _now = os.fdatasync, time.time_ns


def slow_sync(fd: Any) -> None:
    time.sleep(float(os.environ.get("SLOW_SYNC", "0")))
    if "HANGING_SYNC" in os.environ and threading.current_thread() is not threading.main_thread():
        threading.Event().wait()
    _sync(fd)


def wrong_clock() -> int:
    return _now() + int(os.environ.get("WRONG_CLOCK", "0")) * 10**9


os.fdatasync = slow_sync
time.time_ns = wrong_clock
