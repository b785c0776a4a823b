# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Answers questions about the IP addresses of this machine."""

from __future__ import annotations

import json

from ansible.module_utils.basic import AnsibleModule


def interfaces(module: AnsibleModule) -> dict[str, str]:
    """Return the network interface of each IP address of this machine."""
    program = module.get_bin_path("ip", required=True)
    listed = json.loads(module.run_command([program, "-json", "address"], check_rc=True)[1])
    return {address["local"]: interface["ifname"] for interface in listed for address in interface.get("addr_info", ())}
