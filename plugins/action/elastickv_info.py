# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Runs the module elastickv_info, and shows its progress. With `container`, an unreachable host is no failure."""

from __future__ import annotations

from typing import Any

from ansible.errors import AnsibleConnectionFailure
from ansible_collections.elastickv.cluster.plugins.plugin_utils.elastickv_long_task import LongTask


class ActionModule(LongTask):  # type: ignore[misc]  # mypy does not find the collection
    def may_take_long(self) -> bool:
        return str(self._task.args.get("wait", 0)) != "0"

    def run(self, tmp: None = None, task_vars: Any = None) -> dict[str, Any]:
        try:
            return dict(super().run(tmp, task_vars))
        except AnsibleConnectionFailure:
            if not self._task.args.get("container"):
                raise
            return {"changed": False, "ask_another": True, "why": "the host cannot be reached"}
