# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Runs the module elastickv_host, and adds what only the controller knows."""

from __future__ import annotations

import time
from typing import Any

from ansible.errors import AnsibleConnectionFailure
from ansible.plugins.action.normal import ActionModule as Normal
from ansible_collections.elastickv.cluster.plugins.plugin_utils.elastickv_runs import with_lock


class ActionModule(Normal):  # type: ignore[misc]  # Ansible has no types
    def run(self, tmp: None = None, task_vars: Any = None) -> dict[str, Any]:
        lock, run_module = self._task.args.get("lock"), super().run

        def execute(runs: dict[str, Any]) -> dict[str, Any]:
            if lock:
                self._task.args["lock"] = {**lock, **runs}
            began = time.time()
            return {**run_module(tmp, task_vars), "reachable": True, "controller_clock": [began, time.time()]}

        try:
            return dict(with_lock(self, task_vars, execute) if lock else execute({}))
        except AnsibleConnectionFailure as error:
            if not self._task.args.get("optional"):
                raise
            return {"changed": False, "reachable": False, "why": str(error).strip().splitlines()[-1]}
