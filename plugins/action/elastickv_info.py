# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Runs the module elastickv_info. With its option `container`, a host that cannot be reached is no failure."""

from __future__ import annotations

from typing import Any

from ansible.errors import AnsibleConnectionFailure
from ansible.plugins.action.normal import ActionModule as Normal


class ActionModule(Normal):  # type: ignore[misc]  # Ansible has no types
    def run(self, tmp: None = None, task_vars: Any = None) -> dict[str, Any]:
        try:
            return dict(super().run(tmp, task_vars))
        except AnsibleConnectionFailure:
            if not self._task.args.get("container"):
                raise
            return {"changed": False, "ask_another": True, "why": "the host cannot be reached"}
