#!/usr/bin/python
# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
# ruff: noqa: E402 - Ansible wants the documentation before the imports
"""See DOCUMENTATION."""

from __future__ import annotations

DOCUMENTATION = r"""
module: elastickv_access_key
short_description: Create, change or delete a DynamoDB access key of an Elastickv cluster
description:
  - Runs C(elastickv access-key) on the machine of a member. All nodes use a change at once, without a restart.
  - Options that are omitted do not change an existing access key.
  - After the first access key was created, all nodes refuse DynamoDB requests that are not signed with a valid one.
  - The access keys in C(elastickv_dynamo_credentials) belong to the inventory. This module neither shows nor changes
    them, and their clients may do everything.
options:
  id:
    description: Access key ID.
    type: str
    required: true
  state:
    description: Whether the access key should exist.
    type: str
    choices: [present, absent]
    default: present
  secret:
    description:
      - Secret access key. The program reads it from its standard input, for which C(docker exec) needs the option
        C(-i) in O(program).
      - If it is omitted, a new access key gets a random one, which the module returns.
    type: str
  permission:
    description:
      - With V(read), clients may read items; with V(write), also write them; with V(admin), also create, change and
        delete tables.
      - A new access key has the permission V(read) by default.
    type: str
    choices: [read, write, admin]
  tables:
    description: All tables that clients may use, as names or patterns such as V(shop-*). By default, a new access key
      is valid for all tables.
    type: list
    elements: str
  enabled:
    description: Whether the access key is accepted. New ones are enabled by default.
    type: bool
extends_documentation_fragment: [elastickv.cluster.program]
author: The Elastickv authors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Let an application write to its tables
  elastickv.cluster.elastickv_access_key:
    program: [docker, exec, -i, elastickv, /app]
    nodes: "{{ my_nodes }}"
    id: shop
    secret: "{{ vault_shop_secret }}"
    permission: write
    tables: [shop-*, prices]
  run_once: true

- name: Delete the access key
  elastickv.cluster.elastickv_access_key:
    program: [docker, exec, elastickv, /app]
    nodes: "{{ my_nodes }}"
    id: shop
    state: absent
  run_once: true
"""

RETURN = r"""
before:
  description: The access key before the change; null when there was none. It does not contain the secret.
  type: dict
  returned: success
after:
  description: The access key after the change, also in check mode; null when it is deleted.
  type: dict
  returned: success
  sample: {id: shop, permission: write, tables: [prices, shop-*], enabled: true}
secret:
  description: The random secret of a new access key; empty otherwise. It cannot be queried later, so register it, and
    use C(no_log).
  type: str
  returned: success
"""

from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_program import change


def words(p: dict[str, Any]) -> list[str]:
    """Return the subcommand with its flags."""
    if p["state"] == "absent":
        return ["access-key", "delete", p["id"]]
    found = ["access-key", "set", p["id"]]
    if p["permission"]:
        found.append(f"--permission={p['permission']}")
    if p["tables"]:
        found.append(f"--tables={','.join(p['tables'])}")
    if p["enabled"] is not None:
        found.append(f"--enabled={str(p['enabled']).lower()}")
    if p["secret"]:
        found.append("--secretFile=/dev/stdin")
    return found


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "program": {"type": "list", "elements": "str", "required": True},
            "nodes": {"type": "dict", "required": True},
            "id": {"type": "str", "required": True},
            "state": {"type": "str", "choices": ["present", "absent"], "default": "present"},
            "secret": {"type": "str", "no_log": True},
            "permission": {"type": "str", "choices": ["read", "write", "admin"]},
            "tables": {"type": "list", "elements": "str"},
            "enabled": {"type": "bool"},
        },
        supports_check_mode=True,
    )
    p = module.params
    result = change(module, words(p), p["nodes"], p["secret"] if p["state"] == "present" else "")
    module.exit_json(diff={"before": result["before"] or {}, "after": result["after"] or {}}, **result)


if __name__ == "__main__":
    main()
