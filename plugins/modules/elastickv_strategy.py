#!/usr/bin/python
# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
# ruff: noqa: E402 - Ansible wants the documentation before the imports
"""See DOCUMENTATION. The action plugin with the same name does the work."""

from __future__ import annotations

DOCUMENTATION = r"""
module: elastickv_strategy
short_description: Fail unless the hosts of the play wait for each other after each task
description:
  - Accepts the strategy C(linear), and the strategies that extend it, such as C(debug).
  - Runs on the controller, and changes nothing.
options: {}
author: The Elastickv authors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Check that the hosts wait for each other
  elastickv.cluster.elastickv_strategy:
"""

RETURN = r"""
msg: {description: Why the strategy is refused., type: str, returned: failure}
"""

from ansible.module_utils.basic import AnsibleModule


def main() -> None:
    module = AnsibleModule(argument_spec={}, supports_check_mode=True)
    module.fail_json(msg="Ansible has not found the action plugin; write elastickv.cluster.elastickv_strategy")


if __name__ == "__main__":
    main()
