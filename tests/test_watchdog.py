"""A process whose event loop hangs ends and logs where; a process that was only paused does not."""

from __future__ import annotations

import os
import signal
import subprocess
import sys

import pytest

PROGRAM = """
import asyncio, ctypes, logging, re, sys, time, uvloop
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
        globals()[sys.argv[1]]()
    await asyncio.sleep(5)
    watchdog.stop()

logging.basicConfig()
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
    assert where in errors


def test_a_process_that_was_paused_continues() -> None:
    process = started()
    os.kill(process.pid, signal.SIGSTOP)
    with pytest.raises(subprocess.TimeoutExpired):
        process.wait(7)
    os.kill(process.pid, signal.SIGCONT)
    _, errors = process.communicate("go\n", timeout=120)
    assert (process.returncode, errors) == (0, "")
