# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Runs the module elastickv_lock, and tells it which run of ansible-playbook this is."""

from __future__ import annotations

from typing import Any

from ansible.plugins.action import ActionBase
from ansible_collections.elastickv.cluster.plugins.plugin_utils.elastickv_runs import with_lock


class ActionModule(ActionBase):  # type: ignore[misc]  # Ansible has no types
    def run(self, tmp: None = None, task_vars: Any = None) -> dict[str, Any]:
        super().run(tmp, task_vars)

        def execute(runs: dict[str, Any]) -> dict[str, Any]:
            arguments = {**self._task.args, **runs}
            return dict(self._execute_module(self._task.resolved_action, arguments, task_vars=task_vars))

        result: dict[str, Any] = with_lock(self, task_vars, execute)
        self._remove_tmp_path(self._connection._shell.tmpdir)
        return result
