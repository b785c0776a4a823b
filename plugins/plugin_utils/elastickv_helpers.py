# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Processes on the controller that use the connection of a task while Ansible waits for it, or for later ones."""

from __future__ import annotations

import os
import signal
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any

from ansible.errors import AnsibleError
from ansible.utils.display import Display


def interval(task_vars: Mapping[str, Any], seconds: float) -> float:
    """Return how often a helper contacts its host. Tests shorten this."""
    return float(task_vars.get("_elastickv_helper_seconds", seconds))


def start(work: Callable[[], None], keep: int) -> int:
    """Run the function in a copy of this process, and return its ID. Of all open files, it has only `keep`.

    A thread would share the state of the connection with the task."""
    if pid := os.fork():
        return pid
    try:
        for number in (signal.SIGINT, signal.SIGTERM):
            signal.signal(number, signal.SIG_DFL)
        Display().verbosity = 0
        # Others wait for the end of Ansible's pipes. Objects of Ansible still have their numbers, so these stay in use.
        null = os.open(os.devnull, os.O_RDWR)
        for descriptor in set(map(int, os.listdir("/dev/fd"))) - {keep, null}:
            os.dup2(null, descriptor)
        work()
    finally:
        os._exit(0)


def output_of(action: Any, command: str) -> str:
    """Run a shell command on the host of the task, as the user of its module. The host may be rebooting."""
    with suppress(AnsibleError):
        return str(action._low_level_execute_command(command)["stdout"])
    return ""
