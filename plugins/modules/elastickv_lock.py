#!/usr/bin/python
# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
# ruff: noqa: E402 - Ansible wants the documentation before the imports
"""See DOCUMENTATION."""

from __future__ import annotations

DOCUMENTATION = r"""
module: elastickv_lock
short_description: Let only one playbook change a node at a time
description:
  - Fails while another run of ansible-playbook has the lock of the node.
  - The lock of a run on the same controller ends with its process. The lock of a run on another controller ends when
    it is released, or when it was not renewed for 30 minutes. A run renews its locks every five minutes, also
    during a task.
  - The lock is a file in C(/run/lock), so a reboot also ends it.
options:
  name: {description: Any text that tells the nodes of a machine apart. Required for V(held)., type: str}
  state:
    description: V(held) takes or renews the lock. V(released) ends all locks of this run on the machine.
    type: str
    choices: [held, released]
    default: held
  force: {description: Take the lock from another run., type: bool, default: false}
  run: {description: The action plugin describes this run here., type: dict}
  ended: {description: The action plugin names a run here that has ended., type: str}
author: The Elastickv authors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Lock the node
  elastickv.cluster.elastickv_lock:
    name: /var/lib/elastickv
"""

RETURN = r"""
holder: {description: The other run that has the lock; empty if there is none., type: dict, returned: always}
"""

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_locks as locks


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "name": {"type": "str"},
            "state": {"type": "str", "choices": ["held", "released"], "default": "held"},
            "force": {"type": "bool", "default": False},
            "run": {"type": "dict"},
            "ended": {"type": "str"},
        },
        required_if=[("state", "held", ["name"])],
    )
    params, holder = module.params, {}
    if params["state"] == "held":
        holder = locks.take(module, params["name"], params["run"], params["ended"], params["force"])
    else:
        locks.release(module, params["run"])
    module.exit_json(changed=False, holder=holder)


if __name__ == "__main__":
    main()
