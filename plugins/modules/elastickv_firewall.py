#!/usr/bin/python
# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
# ruff: noqa: E402 - Ansible wants the documentation before the imports
"""See DOCUMENTATION."""

from __future__ import annotations

DOCUMENTATION = r"""
module: elastickv_firewall
short_description: Load or remove the nftables table of Elastickv
description:
  - Writes the rules, and loads them if the active ones differ. With systemd, they are also loaded before Docker starts,
    and whenever the machine's own service C(nftables) has removed all rules.
options:
  path:
    description: File for the rules.
    type: path
    required: true
  rules:
    description: The rules, which replace the table. If this is empty, everything is removed.
    type: str
    default: ""
  table:
    description: Name of the table in the family C(inet). The service is C(<table>-firewall.service).
    type: str
    default: elastickv
author: The Elastickv authors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Remove the rules
  elastickv.cluster.elastickv_firewall:
    path: /etc/elastickv/firewall.nft
"""

RETURN = r"""
loaded: {description: Whether the active rules have changed., type: bool, returned: success}
previous: {description: The former rules; empty when there were none., type: str, returned: success}
"""

import os
import re
import shlex

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_paths as paths
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_stdin import run_with_input

NFT = "/usr/sbin/nft"
LIST = [NFT, "--stateless", "list", "table", "inet"]
UNITS = "/etc/systemd/system"

UNIT = """\
# Ansible managed
# Like Debian's nftables.service, this starts before the network, so it must not have the default dependencies.
[Unit]
Description=Firewall rules for the Elastickv node
DefaultDependencies=no
Wants=network-pre.target
After=nftables.service
Before=network-pre.target docker.service shutdown.target
Conflicts=shutdown.target

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart={load}

[Install]
# Docker starts the node after a reboot. It must not do so without these rules, because all ports would be open.
RequiredBy=docker.service
"""

BESIDE_NFTABLES = """\
# Ansible managed
# This service removes all tables when it starts, reloads and stops. With PartOf=, Docker would restart each time.
[Service]
ExecStartPost=-{load}
ExecReload=-{load}
ExecStopPost=-{load}
"""


def set_services(module: AnsibleModule, load: str) -> bool:
    """Let systemd run the command `load`, or remove the units if it is empty."""
    table = module.params["table"]
    service = f"{table}-firewall.service"
    unit, addition = f"{UNITS}/{service}", f"{UNITS}/nftables.service.d/{table}.conf"
    link = f"{UNITS}/docker.service.requires/{service}"
    if load:
        changes = [
            paths.make_directory(module, os.path.dirname(addition)),
            paths.write(module, addition, BESIDE_NFTABLES.format(load=load)),
            paths.write(module, unit, UNIT.format(load=load)),
            not os.path.lexists(link),
        ]
    else:
        changes = [paths.remove(module, path) for path in (link, addition, unit)]
    # Without `load`, an interrupted run may have removed the files, and systemd would still let Docker need the unit.
    if (any(changes) or not load) and not module.check_mode:
        module.run_command(["systemctl", *(["reenable", service] if load else ["daemon-reload"])], check_rc=True)
    return any(changes)


def active_rules(module: AnsibleModule) -> str:
    return str(module.run_command([*LIST, module.params["table"]])[1]) if os.path.exists(NFT) else ""


def would_be_active(module: AnsibleModule, rules: str) -> str | None:
    """Return the rules as nft lists them, by loading them in an empty network namespace; None if that fails."""
    script = f"{NFT} --file - && {shlex.join([*LIST, module.params['table']])}"
    code, output, _error = run_with_input(module, ["unshare", "--net", "sh", "-c", script], rules)
    return None if code else output


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "path": {"type": "path", "required": True},
            "rules": {"type": "str", "default": ""},
            "table": {"type": "str", "default": "elastickv"},
        },
        supports_check_mode=True,
    )
    path, rules, table = module.params["path"], module.params["rules"], module.params["table"]
    if not re.fullmatch(r"elastickv(-[\w-]+)?", table):
        module.fail_json(
            msg=f'Nothing was changed: the table is "{table}"; use elastickv, or a name like elastickv-shop'
        )
    previous = paths.read(path) or ""
    active = active_rules(module)
    # Loading the same rules again would reset their counters.
    loaded = active != (would_be_active(module, rules) if rules else "")
    if loaded and not module.check_mode:
        # nft applies all rules or none, so the file only gets rules that can be loaded after a reboot.
        if rules:
            module.run_command([NFT, "--file", "-"], data=rules, check_rc=True)
        else:
            module.run_command([NFT, "delete", "table", "inet", table], check_rc=True)
        loaded = active_rules(module) != active
    changes = [loaded]
    if rules:
        changes += [paths.make_directory(module, os.path.dirname(path)), paths.write(module, path, rules)]
    if os.path.isdir("/run/systemd/system"):
        changes.append(set_services(module, f"{NFT} --file {path}" if rules else ""))
    if not rules:
        changes.append(paths.remove(module, path))
    module.exit_json(changed=any(changes), loaded=loaded, previous=previous, diff={"before": previous, "after": rules})


if __name__ == "__main__":
    main()
