#!/usr/bin/python
# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
# ruff: noqa: E402 - Ansible wants the documentation before the imports
"""See DOCUMENTATION. The action plugin with the same name does the work."""

from __future__ import annotations

DOCUMENTATION = r"""
module: elastickv_authority
short_description: Keep the private keys in the directory of a CA away from Git and from other users
description:
  - Runs on the controller. Creates the directory if necessary, and adds C(*.key*) to its C(.gitignore).
  - An unencrypted key that every user may read gets the mode 600.
  - Warns about each key that Git has, or would add, without encryption; also if Ansible Vault has encrypted it since.
options:
  path: {description: The directory., type: path, required: true}
  signs:
    description: Fail if there is a C(ca.crt), but its C(ca.key) is missing or cannot be decrypted.
    type: bool
    default: false
author: The Elastickv authors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Protect the keys of the CA
  elastickv.cluster.elastickv_authority:
    path: /srv/authority
"""

RETURN = r"""
in_git: {description: A warning for each key that Git has without encryption., type: list, returned: success}
"""

from ansible.module_utils.basic import AnsibleModule


def main() -> None:
    options = {"path": {"type": "path", "required": True}, "signs": {"type": "bool", "default": False}}
    module = AnsibleModule(argument_spec=options, supports_check_mode=True)
    module.fail_json(msg="Ansible has not found the action plugin; write elastickv.cluster.elastickv_authority")


if __name__ == "__main__":
    main()
