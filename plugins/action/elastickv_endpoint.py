# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Runs the module elastickv_endpoint. With `state: updated`, a machine that cannot be reached is an ordinary failure.

In a play with any_errors_fatal, an unreachable machine would end the play, even with ignore_unreachable.
"""

from __future__ import annotations

from typing import Any

from ansible.errors import AnsibleConnectionFailure
from ansible.plugins.action.normal import ActionModule as Normal


class ActionModule(Normal):  # type: ignore[misc]  # Ansible has no types
    def run(self, tmp: None = None, task_vars: Any = None) -> dict[str, Any]:
        try:
            return dict(super().run(tmp, task_vars))
        except AnsibleConnectionFailure as error:
            if self._task.args.get("state") != "updated":
                raise
            return {"changed": False, "failed": True, "msg": str(error).strip().splitlines()[-1]}
