"""A process whose event loop hangs ends and logs where; a process that was only paused does not."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
from datetime import UTC, datetime, timedelta

import pytest

PROGRAM = """
import asyncio, ctypes, re, sys, time, uvloop
from elastickv.observability.logs import Logging
from elastickv.process.activity import ACTIVITY, label
from elastickv.process.watchdog import Watchdog

def hang_in_python():
    while True:
        pass

def hang_asleep():
    time.sleep(3600)

def hang_with_the_interpreter_lock():
    re.match("(a*)*b", "a" * 60)

def hang_in_a_deadlock():
    ctypes.PyDLL(None).sleep(3600)  # keeps the interpreter lock and uses no processor time

async def main():
    watchdog = Watchdog(1.0 if len(sys.argv) > 1 else 4.0)  # a busy machine must not look like a hang
    watchdog.start()
    print("up", flush=True)
    await asyncio.get_running_loop().run_in_executor(None, sys.stdin.readline)
    if len(sys.argv) > 1:
        ACTIVITY.note(label("EVAL"))
        globals()[sys.argv[1]]()
    await asyncio.sleep(5)
    watchdog.stop()

class SlowReader:
    def write(self, text):
        time.sleep(0.1)
        sys.stderr.write(text)

    flush = sys.stderr.flush

with Logging("json", "error", node="n1", stream=SlowReader()):
    uvloop.run(main())
"""


def started(*arguments: str) -> subprocess.Popen[str]:
    process = subprocess.Popen(
        [sys.executable, "-c", PROGRAM, *arguments],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    )
    assert process.stdout is not None
    assert process.stdout.readline() == "up\n"
    return process


@pytest.mark.parametrize(
    "where", ["hang_in_python", "hang_asleep", "hang_with_the_interpreter_lock", "hang_in_a_deadlock"]
)
def test_a_loop_that_hangs_ends_the_process(where: str) -> None:
    process = started(where)
    _, errors = process.communicate("go\n", timeout=120)
    assert process.returncode in (1, signal.SIGPROF)
    first_line, _, stacks = errors.partition("\n")
    line = json.loads(first_line)
    assert (line["level"], line["logger"], line["node"]) == ("critical", "process.watchdog", "n1")
    assert line["message"].startswith("the event loop hung for 1")
    assert "(last request: EVAL)" in line["message"]
    assert abs(datetime.now(UTC) - datetime.fromisoformat(line["time"])) < timedelta(minutes=5)
    assert where in line.get("stack", stacks)


def test_a_process_that_was_paused_continues() -> None:
    process = started()
    os.kill(process.pid, signal.SIGSTOP)
    with pytest.raises(subprocess.TimeoutExpired):
        process.wait(7)
    os.kill(process.pid, signal.SIGCONT)
    _, errors = process.communicate("go\n", timeout=120)
    assert (process.returncode, errors) == (0, "")


def test_the_second_watcher_does_not_read_the_environment_that_other_threads_change():
    """The import of numpy calls putenv on a thread. If the child read that memory meanwhile, the start would fail."""
    program = """
import asyncio, os, pathlib
from elastickv.process.watchdog import Watchdog

async def main():
    os.environ["FOR_CHILDREN"] = "1"
    os.putenv("OF_ANOTHER_THREAD", "1")
    watchdog = Watchdog(60)
    watchdog.start()
    while not (environment := pathlib.Path(f"/proc/{watchdog._child.pid}/environ").read_bytes()):
        await asyncio.sleep(0.01)
    print(b"FOR_CHILDREN" in environment, b"OF_ANOTHER_THREAD" in environment)
    watchdog.stop()

asyncio.run(main())
"""
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=60)
    assert done.stdout == "True False\n", done.stderr
