# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Runs the module elastickv_host, and adds what only the controller knows."""

from __future__ import annotations

import time
from typing import Any

from ansible.errors import AnsibleConnectionFailure
from ansible.plugins.action.normal import ActionModule as Normal


class ActionModule(Normal):  # type: ignore[misc]  # Ansible has no types
    def run(self, tmp: None = None, task_vars: Any = None) -> dict[str, Any]:
        began = time.time()
        try:
            result = super().run(tmp, task_vars)
        except AnsibleConnectionFailure as error:
            if not self._task.args.get("optional"):
                raise
            return {"changed": False, "reachable": False, "why": str(error).strip().splitlines()[-1]}
        return {**result, "reachable": True, "controller_clock": [began, time.time()]}
