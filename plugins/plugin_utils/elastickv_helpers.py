# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Processes on the controller that use the connection of a task while Ansible waits for it, or for later ones.

A helper ends only between two commands. During one, Ansible has the SSH password in /dev/shm, and must remove it.
"""

from __future__ import annotations

import os
import signal
import sys
from collections.abc import Callable, Mapping
from typing import Any

from ansible.errors import AnsibleError
from ansible.utils.display import Display

GRACE_SECONDS = 5
"""A command that takes longer after the request to end is interrupted by an exception, which lets Ansible clean up."""
_STOP = signal.SIGUSR1
"""Ansible has a handler for SIGTERM, which a new helper still shares."""


class _Ending:
    """The state of a helper."""

    in_command = False
    is_requested = False


def _request_end(*_: object) -> None:
    if not _Ending.in_command:
        os._exit(0)  # an exception could interrupt the end of `start`, and the copy would go on as Ansible
    if not _Ending.is_requested:
        _Ending.is_requested = True
        signal.signal(signal.SIGALRM, lambda *_: sys.exit())
        signal.alarm(GRACE_SECONDS)


def interval(task_vars: Mapping[str, Any], seconds: float) -> float:
    """Return how often a helper contacts its host. Tests shorten this."""
    return float(task_vars.get("_elastickv_helper_seconds", seconds))


def start(work: Callable[[], None], keep: int) -> int:
    """Run the function in a copy of this process, and return its ID. Of all open files, it has only `keep`.

    A thread would share the state of the connection with the task."""
    if pid := os.fork():
        return pid
    try:
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP, _STOP):
            if signal.getsignal(number) is not signal.SIG_IGN:
                signal.signal(number, _request_end)
        Display().verbosity = 0
        # Others wait for the end of Ansible's pipes. Objects of Ansible still have their numbers, so these stay in use.
        null = os.open(os.devnull, os.O_RDWR)
        for descriptor in set(map(int, os.listdir("/dev/fd"))) - {keep, null}:
            os.dup2(null, descriptor)
        work()
    finally:
        os._exit(0)


def stop(helper: int) -> None:
    os.kill(helper, _STOP)
    os.waitpid(helper, 0)


def output_of(action: Any, command: str) -> str:
    """Run a shell command on the host of the task, as the user of its module. The host may be rebooting."""
    _Ending.in_command = True
    try:
        return str(action._low_level_execute_command(command)["stdout"])
    except AnsibleError:
        return ""
    finally:
        _Ending.in_command = False
        if _Ending.is_requested:
            signal.alarm(0)
            os._exit(0)
