#!/usr/bin/python
# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""See DOCUMENTATION."""

from __future__ import annotations

import fcntl
import hashlib
import json
import os
import tempfile
import time
from glob import escape, glob
from typing import Any

from ansible.module_utils.basic import AnsibleModule

DOCUMENTATION = r"""
module: elastickv_lock
short_description: Let only one playbook change a node at a time
description:
  - Fails while another run of ansible-playbook has the lock of the node.
  - The lock of a run on the same controller ends with its process. The lock of a run on another controller ends when
    it is released, or when it was not renewed for 30 minutes.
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
author: The Elastickv authors
"""

EXAMPLES = r"""
- name: Lock the node
  elastickv.cluster.elastickv_lock:
    name: /var/lib/elastickv
"""

RETURN = r"""
holder: {description: The other run that has the lock; empty if there is none., type: dict, returned: always}
"""

LEASE_SECONDS = 1800


def holder_of(path: str) -> dict[str, Any]:
    try:
        with open(path, encoding="utf-8") as file:
            status = os.fstat(file.fileno())
            is_own_user = status.st_uid == os.getuid()  # every user may create files in the directory
            return {**json.load(file), "age": time.time() - status.st_mtime} if is_own_user else {}
    except (OSError, ValueError, TypeError):
        return {}


def hold(path: str, run: dict[str, Any], ended: str, force: bool) -> dict[str, Any]:
    """Return the other holder, if there is one."""
    holder = holder_of(path)
    if holder and holder.get("id") not in (run["id"], ended) and not force:
        remaining = LEASE_SECONDS - holder["age"]
        if remaining > 0 or holder.get("controller") == run["controller"]:
            return holder | {"remaining": remaining}
    with tempfile.NamedTemporaryFile("w", dir=os.path.dirname(path), delete=False) as draft:
        json.dump(run, draft)
    os.replace(draft.name, path)
    return {}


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
    directory = "/run/lock" if os.access("/run/lock", os.W_OK) else "/tmp"
    prefix = f"{directory}/elastickv-playbook-{os.getuid()}-"
    try:
        fcntl.flock(os.open(directory, os.O_RDONLY), fcntl.LOCK_EX)  # until the module ends
        if params["state"] == "held":
            path = prefix + hashlib.sha256(params["name"].encode()).hexdigest()[:16]
            holder = hold(path, params["run"], params["ended"] or "", params["force"])
        else:
            for path in glob(f"{escape(prefix)}*"):
                if holder_of(path).get("id") == params["run"]["id"]:
                    os.unlink(path)
    except OSError as error:
        module.fail_json(msg=f"The lock for playbooks cannot be written: {error}")
    module.exit_json(changed=False, holder=holder)


if __name__ == "__main__":
    main()
