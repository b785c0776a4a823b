"""Ends the process when the event loop hangs, so that its supervisor (systemd, Docker) restarts it.

A node that hangs is worse than one that has stopped, because its clients wait and no supervisor restarts it. Two
watchers check that the loop still runs:

- A thread logs where the loop hangs and ends the process. It works as long as other threads can run.
- A child process handles the other hangs: a C function that never returns and keeps the interpreter lock, or a deadlock
  on that lock. It writes a line that was formatted in advance to the log. Then it sends a signal whose handler writes
  the stacks and ends the process without running any Python.

Both name the last request (`activity`). Both count the intervals without a sign of life from the loop. They count
intervals and not seconds, so that a process that was paused (SIGSTOP, a suspended machine) is not ended when it
resumes.
"""

from __future__ import annotations

import asyncio
import ctypes
import faulthandler
import logging
import os
import signal
import subprocess
import sys
import threading
import traceback
from typing import Final

from elastickv.process.activity import ACTIVITY, NO_REQUEST

_log = logging.getLogger(__name__)

EXIT_CODE: Final = 1
_INTERVALS: Final = 10
"""How many intervals the loop may miss."""
_CHILD_FACTOR: Final = 1.5
"""The child process waits this much longer than the thread, because the thread writes the better report."""
_SECONDS_TO_REPORT: Final = 5
"""After this time, the process ends without a report, because writing the log may be what hangs."""
_WHY: Final = "the event loop hung for %g seconds, so this process ends (last request: %s)"

# The child ignores SIGINT and SIGTERM, which may be sent to all processes of a service, until the node has stopped.
_CHILD_PROGRAM: Final = """
import os, select, signal, sys, threading, time
signal.signal(signal.SIGINT, signal.SIG_IGN)
signal.signal(signal.SIGTERM, signal.SIG_IGN)
node, intervals = int(sys.argv[1]), int(sys.argv[2])
interval, seconds_to_report = float(sys.argv[3]), float(sys.argv[4])

def received_beat(seconds):
    if not select.select([0], [], [], seconds)[0]:
        return False
    if not os.read(0, 4096):
        sys.exit()
    return True

def paused():
    with open(f"/proc/{node}/stat") as stat:
        return stat.read().rpartition(")")[2].split()[0] in "Tt"

missed = 0
while missed < intervals:
    missed = 0 if received_beat(interval) or paused() else missed + 1
if os.getppid() == node:
    now = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime())
    request = os.pread(int(sys.argv[6]), 4096, 0).decode(errors="replace").strip() or "none"
    line = sys.argv[5].replace("1970-01-01T00:00:00", now, 1).replace("<request>", request)
    line = os.fsencode(line + os.linesep)
    writer = threading.Thread(target=os.write, args=(2, line), daemon=True)  # the reader of the log may hang, too
    writer.start()
    writer.join(1)
    os.kill(node, signal.SIGPROF)
    received_beat(seconds_to_report)
    os.kill(node, signal.SIGKILL)
"""


class Watchdog:
    """Watches the event loop, which may hang for up to `limit` seconds; 0 disables the watchdog."""

    def __init__(self, limit: float) -> None:
        self._limit = limit
        self._interval = limit / _INTERVALS
        self._beats = 0
        self._stopped = threading.Event()
        self._loop_thread = 0
        self._timer: asyncio.TimerHandle | None = None
        self._child: subprocess.Popen[bytes] | None = None

    def start(self) -> None:
        """Start both watchers. Must be called on the loop's thread."""
        if not self._limit:
            return
        self._loop_thread = threading.get_ident()
        _install_signal_handler()
        numbers = (os.getpid(), _INTERVALS, _CHILD_FACTOR * self._interval, _SECONDS_TO_REPORT)
        activity = ACTIVITY.share()
        arguments = (*map(str, numbers), self._line_for_child(), str(activity))
        self._child = subprocess.Popen(
            [sys.executable, "-I", "-S", "-c", _CHILD_PROGRAM, *arguments],
            pass_fds=[activity],
            # Without a copy, the start fails with "Bad address" if a thread changes the environment meanwhile,
            # as the import of numpy does.
            env=os.environ.copy(),
            bufsize=0,
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
        )
        os.close(activity)
        assert self._child.stdin is not None
        os.set_blocking(self._child.stdin.fileno(), False)
        self._beat()
        threading.Thread(target=self._watch, name="watchdog", daemon=True).start()

    def _line_for_child(self) -> str:
        """Return the child's line in the format of the log. The child replaces its time, 0, and the request."""
        values = (_CHILD_FACTOR * self._limit, "<request>")
        record = _log.makeRecord(_log.name, logging.CRITICAL, "", 0, _WHY + ". The stacks follow", values, None)
        record.created = 0
        handlers = logging.getLogger().handlers
        return handlers[0].format(record) if handlers else record.getMessage()

    def stop(self) -> None:
        if self._timer is None:
            return
        self._stopped.set()
        self._timer.cancel()
        self._end_child()
        faulthandler.unregister(signal.SIGPROF)

    def _beat(self) -> None:
        self._beats += 1
        ACTIVITY.note(NO_REQUEST)  # an earlier request cannot be the cause of a later hang
        if self._child is not None and self._child.stdin is not None:
            try:
                self._child.stdin.write(b".")
            except OSError as error:
                _log.warning("the watchdog's child process has ended, only its thread remains: %s", error)
                self._end_child()
        self._timer = asyncio.get_running_loop().call_later(self._interval, self._beat)

    def _end_child(self) -> None:
        if self._child is not None:
            self._child.kill()
            with self._child:
                self._child = None

    def _watch(self) -> None:
        seen = missed = 0
        while not self._stopped.wait(self._interval):
            missed = missed + 1 if self._beats == seen else 0
            seen = self._beats
            if missed >= _INTERVALS:
                self._end_process()

    def _end_process(self) -> None:
        faulthandler.dump_traceback_later(_SECONDS_TO_REPORT, exit=True)
        frame = sys._current_frames().get(self._loop_thread)
        stack = "".join(traceback.format_stack(frame)) if frame is not None else "unknown"
        _log.critical(_WHY, self._limit, ACTIVITY.label.decode().strip() or "none", extra={"stack": stack.rstrip()})
        logging.shutdown()  # waits until the lines in the queue are written
        os._exit(EXIT_CODE)


def _install_signal_handler() -> None:
    """Make SIGPROF write all stacks and then end the process with the signal's number as exit code.

    The default action of a signal is not enough, because the kernel does not apply it to the first process of a
    container.
    """
    library = ctypes.CDLL(None)
    library.signal.argtypes = [ctypes.c_int, ctypes.c_void_p]
    library.signal.restype = ctypes.c_void_p
    library.signal(signal.SIGPROF, ctypes.cast(library._exit, ctypes.c_void_p))
    faulthandler.register(signal.SIGPROF, all_threads=True, chain=True)
