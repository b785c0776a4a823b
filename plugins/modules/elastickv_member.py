#!/usr/bin/python
# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
# ruff: noqa: E402 - Ansible wants the documentation before the imports
"""See DOCUMENTATION."""

from __future__ import annotations

DOCUMENTATION = r"""
module: elastickv_member
short_description: Add, promote or remove a member of an Elastickv cluster
description:
  - Runs C(elastickv member) on the machine of a member, which changes one member to the given state.
  - Refuses to remove or demote a voter when the remaining voters that answer would not be a majority.
options:
  nodes:
    description: Raft address of each node, by node ID. The member itself may be missing.
    type: dict
    required: true
  id:
    description: ID of the member.
    type: str
    required: true
  address:
    description: Raft address of the member; required unless O(state) is V(absent).
    type: str
  state:
    description:
      - A V(learner) receives the data but does not vote. V(absent) removes the member.
      - A new voter first receives the data as a learner, so this can take a long time.
    type: str
    choices: [voter, learner, absent]
    default: voter
  timeout:
    description:
      - Timeout for the change in seconds.
      - With V(0), it may take as long as it makes progress.
    type: float
    default: 0
extends_documentation_fragment: [elastickv.cluster.program]
author: The Elastickv authors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Add n6
  elastickv.cluster.elastickv_member:
    program: [docker, exec, elastickv, /app]
    nodes: "{{ my_nodes }}"
    id: n6
    address: 10.0.0.16:50051
  run_once: true

- name: Remove n2, which has lost its disk
  elastickv.cluster.elastickv_member:
    program: [docker, exec, elastickv, /app]
    nodes: "{{ my_nodes }}"
    id: n2
    state: absent
  run_once: true
"""

RETURN = r"""
before:
  description: The member before the change. When it was not a member, this is null.
  type: dict
  returned: success
after: {description: "The member after the change, in the same way.", type: dict, returned: success}
"""

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_progress_file as progress_file
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_program import change, timeout_flags


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "program": {"type": "list", "elements": "str", "required": True},
            "nodes": {"type": "dict", "required": True},
            "id": {"type": "str", "required": True},
            "address": {"type": "str"},
            "state": {"type": "str", "choices": ["voter", "learner", "absent"], "default": "voter"},
            "timeout": {"type": "float", "default": 0},
        },
        required_if=[("state", "voter", ["address"]), ("state", "learner", ["address"])],
        supports_check_mode=True,
    )
    p = module.params
    if p["state"] == "absent":
        words = ["member", "remove", p["id"]]
    else:
        words = ["member", "add", p["id"], p["address"], f"--learner={str(p['state'] == 'learner').lower()}"]
    with progress_file.opened():
        result = change(module, [*words, *timeout_flags(p["timeout"])], p["nodes"])
    if "warning" in result:
        module.warn(result.pop("warning"))
    diff = {"before": result["before"] or {}, "after": result["after"] or {}}
    module.exit_json(diff=diff, **result)


if __name__ == "__main__":
    main()
