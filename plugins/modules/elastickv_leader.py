#!/usr/bin/python
# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
# ruff: noqa: E402 - Ansible wants the documentation before the imports
"""See DOCUMENTATION."""

from __future__ import annotations

DOCUMENTATION = r"""
module: elastickv_leader
short_description: Transfer the leadership of an Elastickv cluster
description:
  - Runs C(elastickv leader) on the machine of a member. It transfers the leadership to a node, or away from a node, and
    waits until there is a new leader.
options:
  target:
    description: ID of the node that should be the leader.
    type: str
  away_from:
    description: ID of the node that must not be the leader. The leadership is transferred to the fittest voter.
    type: str
  max_lag:
    description: How many entries the log of the target may lag behind. Without it, being fit to lead is enough.
    type: int
  timeout:
    description: Timeout for the transfer in seconds.
    type: float
    default: 15
extends_documentation_fragment: [elastickv.cluster.program]
author: The Elastickv authors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Make n2 the leader
  elastickv.cluster.elastickv_leader:
    program: [docker, exec, elastickv, /app]
    nodes: "{{ my_nodes }}"
    target: n2
  run_once: true

- name: Transfer the leadership away from n1 before it is replaced
  elastickv.cluster.elastickv_leader:
    program: [docker, exec, elastickv, /app]
    nodes: "{{ my_nodes }}"
    away_from: n1
  run_once: true
"""

RETURN = r"""
leader: {description: "ID of the leader after the transfer, also in check mode.", type: str, returned: success}
previous: {description: ID of the previous leader., type: str, returned: success}
"""

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_program import change


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "program": {"type": "list", "elements": "str", "required": True},
            "nodes": {"type": "dict", "required": True},
            "target": {"type": "str"},
            "away_from": {"type": "str"},
            "max_lag": {"type": "int"},
            "timeout": {"type": "float", "default": 15},
        },
        mutually_exclusive=[("target", "away_from")],
        required_one_of=[("target", "away_from")],
        supports_check_mode=True,
    )
    p = module.params
    which = ["--to", p["target"]] if p["target"] else ["--from", p["away_from"]]
    limits = [f"--timeout={p['timeout']:f}s", *([] if p["max_lag"] is None else [f"--maxLag={p['max_lag']}"])]
    module.exit_json(**change(module, ["leader", *which, *limits], p["nodes"]))


if __name__ == "__main__":
    main()
