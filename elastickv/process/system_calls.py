"""Finds out which optional system calls are forbidden, so that this process does without them.

A seccomp filter, such as systemd's `SystemCallFilter`, either lets a forbidden call fail or kills the process with
SIGSYS. No handler can catch that signal, so a child process tries the calls. Without a filter, no child is needed.
"""

from __future__ import annotations

import errno
import os
import signal
import subprocess
import sys
from collections.abc import Mapping
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import Final

from elastickv.problems import Code, Problem

_CONSEQUENCES: Final = {
    "fadvise64": "backups and snapshots are slower, and push the data of clients out of the page cache",
    "fallocate": "a full disk may crash the node",
    "syncfs": "the space of deleted files may become free later",
    "setpriority": "the clients of a drill have the same priority as the node",
}
OPTIONAL: Final = ("mincore", *_CONSEQUENCES)
"""The calls, named as in a filter. `storage.io.page_cache` has the warning about `mincore`."""

_SECONDS_TO_TRY: Final = 60
# Prints the errno of each call. The arguments are invalid, so a call that is allowed changes nothing.
_CHILD_PROGRAM: Final = """
import ctypes, sys
libc = ctypes.CDLL(None, use_errno=True)
invalid, one = ctypes.c_long(-1), ctypes.c_long(1)
for name in sys.argv[1:]:
    if name == "fadvise64":
        number = libc.posix_fadvise(invalid, one, one, one)
    else:
        number = getattr(libc, name)(invalid, one, one, one) and ctypes.get_errno()
    print(number, flush=True)
"""
_OF_ALLOWED_CALLS: Final = (errno.EBADF, errno.EINVAL)


def are_filtered() -> bool:
    """Whether this process may have a seccomp filter, which is assumed if /proc does not tell."""
    try:
        return b"\nSeccomp:\t2" in Path("/proc/self/status").read_bytes()
    except OSError:
        return sys.platform == "linux"


@cache
def forbidden() -> Mapping[str, str]:
    """Return the OPTIONAL calls that this process must not make, each with a text that says why."""
    reasons: dict[str, str] = {}
    untried = list(OPTIONAL) if are_filtered() else []
    while untried:
        numbers, ending = _try(untried)
        for name, number in zip(untried, numbers, strict=False):
            if number not in _OF_ALLOWED_CALLS:
                reasons[name] = f"the system call {name} is forbidden ({errno.errorcode.get(number, 'ignored')})"
        if untried := untried[len(numbers) :]:
            name = untried.pop(0)
            reasons[name] = f"the system call {name} {ending}"
    return reasons


def warnings() -> list[Problem]:
    return [
        Problem(Code.SYSTEM_CALL_FORBIDDEN, f"{reason}, so {_CONSEQUENCES[name]}")
        for name, reason in forbidden().items()
        if name in _CONSEQUENCES
    ]


def _try(names: list[str]) -> tuple[list[int], str]:
    """Return the errno of each call that a child process has survived, and what is wrong with the next call."""
    try:
        child = subprocess.run(
            [sys.executable, "-I", "-S", "-c", _CHILD_PROGRAM, *names],
            env=os.environ.copy(),  # another thread may change the environment meanwhile
            stdin=subprocess.DEVNULL,
            capture_output=True,
            timeout=_SECONDS_TO_TRY,
            check=False,
        )
    except (OSError, subprocess.TimeoutExpired) as error:
        return [], f"cannot be tried ({getattr(error, 'strerror', 'no answer')})"
    is_killed = child.returncode == -signal.SIGSYS
    ending = "is forbidden (SIGSYS)" if is_killed else f"cannot be tried (exit code {child.returncode})"
    return [int(line) for line in child.stdout.split()], ending


def advise(descriptor: int, offset: int, size: int, advice: int) -> None:
    """Like `os.posix_fadvise`, but never fails, because the caller works without the advice, too."""
    if "fadvise64" not in forbidden():
        with suppress(OSError):
            os.posix_fadvise(descriptor, offset, size, advice)
