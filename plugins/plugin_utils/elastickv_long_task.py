# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""The action of the modules that may work for hours. Ansible shows nothing of a module before it has ended.

So the module appends its progress to a file on its host (module_utils/elastickv_progress_file.py), which a helper
reads. A short task has ended before the helper first contacts the host.
"""

from __future__ import annotations

import os
import secrets
import signal
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from ansible.plugins.action.normal import ActionModule as Normal
from ansible.utils.display import Display
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_progress_file import VARIABLE
from ansible_collections.elastickv.cluster.plugins.plugin_utils import elastickv_helpers as helpers

READ_SECONDS = 10


class LongTask(Normal):  # type: ignore[misc]  # Ansible has no types
    def run(self, tmp: None = None, task_vars: Any = None) -> dict[str, Any]:
        if self._task.async_val or self._task.no_log or not self.may_take_long():
            return dict(super().run(tmp, task_vars))
        path, environment = f"/tmp/elastickv-progress-{secrets.token_hex(16)}", self._task.environment
        self._task.environment = [*(environment or ()), {VARIABLE: path}]
        host = self._task.delegate_to or task_vars["inventory_hostname"]
        try:
            with self._showing(path, host, helpers.interval(task_vars, READ_SECONDS)):
                return dict(super().run(tmp, task_vars))
        finally:
            self._task.environment = environment

    def may_take_long(self) -> bool:
        return True

    @contextmanager
    def _showing(self, path: str, host: str, seconds: float) -> Iterator[None]:
        (reading, writing), task = os.pipe(), os.getpid()

        def read_file() -> None:
            lines = 0
            while os.getppid() == task:
                time.sleep(seconds)
                text = helpers.output_of(self, f"tail -n +{lines + 1} {path}")
                lines += text.count("\n")
                os.write(writing, text[: text.rfind("\n") + 1].encode(errors="replace"))

        def show() -> None:
            with open(reading, encoding="utf-8", errors="replace") as pipe:
                for line in filter(None, map(str.strip, pipe)):
                    # Programs read the standard output of some callback plugins.
                    Display().display(f"            [{host}] {line}", stderr=True)

        helper = helpers.start(read_file, keep=writing)
        os.close(writing)
        shower = threading.Thread(target=show, daemon=True)
        shower.start()
        try:
            yield
        finally:
            os.kill(helper, signal.SIGKILL)
            os.waitpid(helper, 0)
            shower.join()
