# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Installs the systemd service that unlocks the directories of a node at boot."""

from __future__ import annotations

import os
import shlex
from collections.abc import Mapping, Sequence

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_paths as paths

UNITS = "/etc/systemd/system"
COMMAND_SECONDS = 60

UNIT = """\
# Ansible managed
# Docker does not wait for this service. It restarts a locked node until the node can read its data.
[Unit]
Description=Unlock the directories of the Elastickv node
Wants=network-online.target
After=network-online.target
RequiresMountsFor={directories}
StartLimitIntervalSec=0

[Service]
Type=exec
ExecStart=/bin/sh {script}
Restart=on-failure
RestartSec=10

[Install]
WantedBy=multi-user.target
"""


def has_systemd() -> bool:
    return os.path.isdir("/run/systemd/system")


def with_timeout(key_command: str) -> list[str]:
    return ["timeout", str(COMMAND_SECONDS), "sh", "-c", key_command]


def script_text(key_command: str, unlock_commands: Mapping[str, Sequence[str]]) -> str:
    """printf is built into the shell, so the key appears on no command line."""
    lines = ["# Ansible managed", "set -eu"]
    for path, unlock in unlock_commands.items():
        lines += [
            f"if ! fscrypt status {shlex.quote(path)} | grep -q '^Unlocked: Yes'; then",
            f"    key=$({shlex.join(with_timeout(key_command))})",
            f"    printf '%s\\n' \"$key\" | {shlex.join(unlock)}",
            "fi",
        ]
    return "\n".join([*lines, ""])


class UnlockService:
    """Both methods return whether they have changed something."""

    def __init__(self, module: AnsibleModule, container: str, config_path: str) -> None:
        self._module, self._name = module, f"{container}-unlock.service"
        self._script = os.path.join(config_path, "unlock.sh")
        self._unit, self._link = f"{UNITS}/{self._name}", f"{UNITS}/multi-user.target.wants/{self._name}"

    def install(self, key_command: str, unlock_commands: Mapping[str, Sequence[str]]) -> bool:
        unit = UNIT.format(directories=shlex.join(unlock_commands), script=shlex.quote(self._script))
        changes = [
            paths.write(self._module, self._script, script_text(key_command, unlock_commands), "0600"),
            paths.write(self._module, self._unit, unit),
            not os.path.lexists(self._link),
        ]
        if any(changes):
            self._systemctl("reenable", self._name)
        return any(changes)

    def remove(self) -> bool:
        if not os.path.exists(self._script):
            return False
        if os.path.exists(self._unit):
            self._systemctl("disable", "--now", self._name)
        paths.remove(self._module, self._unit)
        self._systemctl("daemon-reload")
        paths.remove(self._module, self._script)
        return True

    def _systemctl(self, *words: str) -> None:
        if not self._module.check_mode:
            self._module.run_command(["systemctl", *words], check_rc=True)
