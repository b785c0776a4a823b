# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Installs the systemd service that unlocks the directories of a node at boot, and runs a command as it would."""

from __future__ import annotations

import os
import shlex
from collections.abc import Iterable, Mapping, Sequence

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_paths as paths
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_stdin import run_with_input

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
# Without this line, the key command would have no $HOME.
User=root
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


def run_as_at_boot(module: AnsibleModule, words: Sequence[str], locked: Sequence[str] = ()) -> tuple[int, str, str]:
    """Run a command in the environment of the service, without the directories that are locked at boot."""
    hidden = [f"--property=InaccessiblePaths={shlex.quote(f'-{path}')}" for path in locked]
    service = ["systemd-run", "--quiet", "--wait", "--pipe", "--collect", "--property=User=root", *hidden, "/bin/sh"]
    # On the command line, systemd would replace the variables in the command, and write it to the journal.
    code, output, error = run_with_input(module, service, f"exec {shlex.join(words)} </dev/null")
    return code, output, error


def name_of(container: str) -> str:
    return f"{container}-unlock.service"


def is_enabled(container: str) -> bool:
    return os.path.exists(f"{UNITS}/multi-user.target.wants/{name_of(container)}")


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
    """`install` and `remove` return whether they have changed something."""

    def __init__(self, module: AnsibleModule, container: str, config_path: str) -> None:
        self._module, self._container, self._name = module, container, name_of(container)
        self._script, self._unit = os.path.join(config_path, "unlock.sh"), f"{UNITS}/{self._name}"

    def _unit_text(self, directories: Iterable[str]) -> str:
        return UNIT.format(directories=shlex.join(directories), script=shlex.quote(self._script))

    def is_current(self, key_command: str, unlock_commands: Mapping[str, Sequence[str]]) -> bool:
        return bool(
            paths.read(self._script) == script_text(key_command, unlock_commands)
            and paths.read(self._unit) == self._unit_text(unlock_commands)
            and is_enabled(self._container)
        )

    def install(self, key_command: str, unlock_commands: Mapping[str, Sequence[str]]) -> bool:
        changes = [
            paths.write(self._module, self._script, script_text(key_command, unlock_commands), "0600"),
            paths.write(self._module, self._unit, self._unit_text(unlock_commands)),
            not is_enabled(self._container),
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
