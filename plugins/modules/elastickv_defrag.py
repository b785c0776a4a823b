#!/usr/bin/python
# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
# ruff: noqa: E402 - Ansible wants the documentation before the imports
"""See DOCUMENTATION."""

from __future__ import annotations

DOCUMENTATION = r"""
module: elastickv_defrag
short_description: Return the space of deleted data to the file systems of an Elastickv cluster
description:
  - Runs C(elastickv defrag) on the machine of a member. It checks the health of the cluster and the free space, and
    then defragments one node after the other, while clients use the cluster.
options:
  only:
    description: IDs of the nodes to defragment. By default, these are all members.
    type: list
    elements: str
    default: []
  min_percent:
    description: Nodes that would return less than this share of their state are skipped.
    type: int
    default: 10
  rewrite:
    description:
      - Write all records anew, compressed and in full pages. This takes longer, and skips no node.
      - The cluster must use format version 8.
    type: bool
    default: false
  timeout:
    description:
      - Timeout for each node in seconds.
      - With V(0), it may take as long as it makes progress.
    type: float
    default: 0
extends_documentation_fragment: [elastickv.cluster.program]
author: The Elastickv authors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Defragment n2
  elastickv.cluster.elastickv_defrag:
    program: [docker, exec, elastickv, /app]
    nodes: "{{ my_nodes }}"
    only: [n2]
  run_once: true
"""

RETURN = r"""
nodes: {description: "For each node, its id, changed, bytes_before and bytes_after.", type: list, returned: success}
returned_bytes: {description: The sum for all nodes; in check mode an estimate., type: int, returned: success}
lines: {description: The same for people., type: list, returned: success}
"""

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_progress_file as progress_file
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_program import change, timeout_flags


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "program": {"type": "list", "elements": "str", "required": True},
            "nodes": {"type": "dict", "required": True},
            "only": {"type": "list", "elements": "str", "default": []},
            "min_percent": {"type": "int", "default": 10},
            "rewrite": {"type": "bool", "default": False},
            "timeout": {"type": "float", "default": 0},
        },
        supports_check_mode=True,
    )
    p = module.params
    flags = [f"--only={','.join(p['only'])}", f"--minPercent={p['min_percent']}", *timeout_flags(p["timeout"])]
    if p["rewrite"]:
        flags.append("--rewrite")
    with progress_file.opened():
        module.exit_json(**change(module, ["defrag", *flags], p["nodes"]))


if __name__ == "__main__":
    main()
