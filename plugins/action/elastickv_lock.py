# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Runs the module elastickv_lock. Only the controller knows which run this is, and whether another one has ended."""

from __future__ import annotations

import math
import os
import socket
import subprocess
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from ansible import context
from ansible.plugins.action import ActionBase


def controller() -> str:
    """Return a name for all processes that can see each other. Containers may have the same host name."""
    with suppress(OSError):
        return f"{Path('/proc/sys/kernel/random/boot_id').read_text().strip()} {os.readlink('/proc/self/ns/pid')}"
    return socket.gethostname()


def started(pid: int) -> str:
    """Return when a process has started, because its ID may be used again; an empty text if it has ended."""
    if not os.path.isdir("/proc/self"):  # macOS
        return subprocess.run(
            ["ps", "-o", "lstart=", "-p", str(pid)], capture_output=True, text=True, check=False
        ).stdout
    with suppress(OSError):
        state, *fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
        return "" if state == "Z" else fields[18]
    return ""


def refusal(holder: Mapping[str, Any], is_here: bool) -> str:
    text = f"Another playbook is changing this cluster: {holder.get('text')}. Wait until it has ended."
    if is_here:
        return text
    return (
        f"{text} If it has failed or was interrupted, its lock ends in {math.ceil(holder['remaining'] / 60)} min, "
        "or at once with -e elastickv_unlock=true"
    )


class ActionModule(ActionBase):  # type: ignore[misc]  # Ansible has no types
    def run(self, tmp: None = None, task_vars: Any = None) -> dict[str, Any]:
        super().run(tmp, task_vars)
        pid, here = os.getppid(), controller()  # each task runs in a child of ansible-playbook
        playbooks = " ".join(map(os.path.basename, context.CLIARGS.get("args", ())))
        run = {
            "id": f"{here} {pid} {started(pid)}",
            "controller": here,
            "pid": pid,
            "started": started(pid),
            "text": f"{playbooks}, process {pid} on {socket.gethostname()}",
        }

        def execute(**more: str) -> dict[str, Any]:
            arguments = {**self._task.args, "run": run, **more}
            return dict(self._execute_module(self._task.resolved_action, arguments, task_vars=task_vars))

        result = execute()
        holder = result.get("holder") or {}
        if holder.get("controller") == here and started(holder["pid"]) != holder["started"]:
            result = execute(ended=holder["id"])
        self._remove_tmp_path(self._connection._shell.tmpdir)
        if holder := result.get("holder") or {}:
            return result | {"failed": True, "msg": refusal(holder, holder.get("controller") == here)}
        return result
