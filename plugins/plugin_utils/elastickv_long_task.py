# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""The action of the modules that may work for hours. Ansible shows nothing of a module before it has ended.

So the module appends its progress to a file on its host (module_utils/elastickv_progress_file.py), which a helper
reads. A short task has ended before the helper first contacts the host.

Ansible's `async` shows no progress either. It would also write the module's arguments, which may have secrets, to
the host's disk.
"""

from __future__ import annotations

import os
import re
import secrets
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
_MARK = "elastickv-progress-line-"


def reading_command(path: str, shown: int) -> str:
    """Return the shell command that prints the complete lines after the first `shown`, each with its number."""
    return f"n=$(wc -l <{path}) && head -n $n {path} | grep -an '' | tail -n +{shown + 1} | sed 's/^/{_MARK}/'"


def lines_in(output: str) -> list[tuple[int, str]]:
    """The output also has all else that the terminal shows, such as the prompt of sudo, errors, or a greeting."""
    return [(int(number), line) for number, line in re.findall(rf"{_MARK}(\d+):(.*)\n", output)]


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
            shown = 0
            while os.getppid() == task:
                time.sleep(seconds)
                for number, line in lines_in(helpers.output_of(self, reading_command(path, shown))):
                    shown = number
                    os.write(writing, f"{line}\n".encode(errors="replace"))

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
            helpers.stop(helper)
            shower.join()
