# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Implements the module elastickv_strategy, because only the controller knows the play."""

from __future__ import annotations

from typing import Any

from ansible.plugins.action import ActionBase
from ansible.plugins.loader import strategy_loader


class ActionModule(ActionBase):  # type: ignore[misc]  # Ansible has no types
    _requires_connection = False

    def run(self, tmp: None = None, task_vars: Any = None) -> dict[str, Any]:
        super().run(tmp, task_vars)
        self.validate_argument_spec({})
        name = self._task.get_play().strategy
        ancestors = strategy_loader.get(name, class_only=True).__mro__
        if any(ancestor.__module__.endswith(".plugins.strategy.linear") for ancestor in ancestors):
            return {"changed": False}
        return {
            "failed": True,
            "msg": f"With the strategy {name}, the hosts do not wait for each other, so the roles could stop several "
            "nodes at once; set `strategy: linear` in this play",
        }
