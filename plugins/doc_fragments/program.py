# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Documentation of the modules that run the program elastickv (module_utils/elastickv_program.py)."""

from __future__ import annotations


class ModuleDocFragment:
    DOCUMENTATION = r"""
options:
  program:
    description:
      - Command that runs the program elastickv on this host, as a list of words.
      - In the container of a node it is C([docker, exec, elastickv, /app]).
      - If the cluster has credentials, changes need the cluster secret. Outside a container, set the
        environment variable C(ELASTICKV_RAFT_DATA_DIR) to the data directory of a member.
    type: list
    elements: str
    required: true
  nodes:
    description: Raft address of each node, by node ID.
    type: dict
    required: true
requirements:
  - a container or an installation of Elastickv on the host that runs the module
"""
