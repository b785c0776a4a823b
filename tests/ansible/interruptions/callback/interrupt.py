"""A callback plugin that kills its playbook at the moment in INTERRUPT_AT, and says where in the file INTERRUPT_NOTE.

`3+0` is the end of the third task that changes something, and `3+2` is two tasks later. `3-` is the moment at which
that task has changed its first host, while it may still work on the others.
"""

from __future__ import annotations

import multiprocessing
import os
import signal
from contextlib import suppress
from pathlib import Path
from typing import Any

from ansible.plugins.callback import CallbackBase


class CallbackModule(CallbackBase):  # type: ignore[misc]  # Ansible has no types
    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = "aggregate"
    CALLBACK_NAME = "interrupt"

    def __init__(self) -> None:
        super().__init__()
        change, _, later = os.environ["INTERRUPT_AT"].rstrip("-").partition("+")
        self._changes_left = int(change)
        self._tasks_left = int(later) if later else None
        self._task = ""
        self._has_run = self._has_changed = False

    def v2_playbook_on_task_start(self, task: Any, is_conditional: bool) -> None:
        if self._has_run and self._changes_left <= 0 and self._tasks_left is not None:
            if not self._tasks_left:
                self._kill("after")
            self._tasks_left -= 1
        self._task = task.name
        self._has_run = self._has_changed = False

    def v2_runner_on_ok(self, result: Any) -> None:
        self._has_run = True
        if result.is_changed() and not self._has_changed:
            self._has_changed = True
            self._changes_left -= 1
            if not self._changes_left and self._tasks_left is None:
                self._kill("during")

    def _kill(self, when: str) -> None:
        Path(os.environ["INTERRUPT_NOTE"]).write_text(f"{when} “{self._task}”")
        # Since ansible-core 2.19, each worker leads a process group of its own.
        for worker in multiprocessing.active_children():
            with suppress(ProcessLookupError):
                os.killpg(worker.pid or 0, signal.SIGKILL)
        os.killpg(0, signal.SIGKILL)
