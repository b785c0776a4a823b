#!/usr/bin/python
# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
# ruff: noqa: E402 - Ansible wants the documentation before the imports
"""See DOCUMENTATION."""

from __future__ import annotations

DOCUMENTATION = r"""
module: elastickv_process
short_description: Start or stop a node that is a process instead of a container
description:
  - The process continues to run after the playbook. Nothing restarts it when it ends.
  - A process whose flags, environment, limit or O(files) differ is restarted. The bootstrap flags make no difference.
  - The module recognizes the process by the data directory on its command line.
options:
  state:
    description: Whether the process should run.
    type: str
    choices: [started, stopped]
    default: started
  data_path:
    description: Data directory of the node. It is created if necessary.
    type: path
    required: true
  command:
    description: Command line of the process, with C(--raftDataDir). Required to start it.
    type: list
    elements: str
  log:
    description: File for the output of the process. Required to start it.
    type: path
  environment: {description: Additional environment variables., type: dict, default: {}}
  nofile: {description: Limit for open files. V(0) keeps the present one., type: int, default: 0}
  files: {description: Files that the process reads when it starts., type: list, elements: path, default: []}
  restart: {description: Restart the process in any case., type: bool, default: false}
  stop_seconds: {description: How long the process may take to end before it is killed., type: float, default: 30}
author: The Elastickv authors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Start the process
  elastickv.cluster.elastickv_process:
    data_path: /home/me/n1
    command: [elastickv, --raftId, n1, --raftDataDir, /home/me/n1]
    log: /home/me/n1.log

- name: Stop the process
  elastickv.cluster.elastickv_process:
    data_path: /home/me/n1
    state: stopped
"""

RETURN = r"""
pid: {description: ID of the process that runs or was stopped; 0 when there was none., type: int, returned: always}
"""

import contextlib
import hashlib
import os
import resource
import signal
import subprocess
import time

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_paths import read

SETTINGS = "ANSIBLE_ELASTICKV_SETTINGS"
"""Environment variable of the process with a hash of its settings."""


def running(data_path: str) -> int:
    """Return the ID of the node's process, or 0 when it does not run."""
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError), open(f"/proc/{pid}/cmdline", "rb") as file:
            if f"\0--raftDataDir\0{data_path}\0" in os.fsdecode(file.read()):
                return int(pid)
    return 0


def settings_of(command: list[str], environment: dict[str, str], nofile: int, files: list[str]) -> str:
    lasting = command[: command.index("--raftBootstrapMembers")] if "--raftBootstrapMembers" in command else command
    return hashlib.sha256(repr((lasting, sorted(environment.items()), nofile, *map(read, files))).encode()).hexdigest()


def has_settings(pid: int, settings: str) -> bool:
    with open(f"/proc/{pid}/environ", "rb") as file:
        return f"{SETTINGS}={settings}".encode() in file.read().split(b"\0")


def start(command: list[str], data_path: str, log: str, environment: dict[str, str], nofile: int) -> int:
    os.makedirs(data_path, exist_ok=True)
    if nofile:
        resource.setrlimit(resource.RLIMIT_NOFILE, (nofile, nofile))
    environment = {**os.environ, **environment}
    with open(log, "ab") as output:
        process = subprocess.Popen(
            command, stdin=subprocess.DEVNULL, stdout=output, stderr=output, start_new_session=True, env=environment
        )
    return process.pid


def stop(pid: int, data_path: str, seconds: float) -> None:
    for number in (signal.SIGTERM, signal.SIGKILL):
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            if running(data_path) != pid:
                return
            time.sleep(0.05)


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "state": {"type": "str", "choices": ["started", "stopped"], "default": "started"},
            "data_path": {"type": "path", "required": True},
            "command": {"type": "list", "elements": "str"},
            "log": {"type": "path"},
            "environment": {"type": "dict", "default": {}},
            "nofile": {"type": "int", "default": 0},
            "files": {"type": "list", "elements": "path", "default": []},
            "restart": {"type": "bool", "default": False},
            "stop_seconds": {"type": "float", "default": 30},
        },
        required_if=[("state", "started", ("command", "log"))],
        supports_check_mode=True,
    )
    p = module.params
    p["environment"] = {name: str(value) for name, value in p["environment"].items()}
    settings = settings_of(p["command"] or [], p["environment"], p["nofile"], p["files"])
    pid = running(p["data_path"])
    changed = bool(pid) != (p["state"] == "started")
    if pid and not changed:
        changed = p["restart"] or not has_settings(pid, settings)
    if changed and not module.check_mode:
        if pid:
            stop(pid, p["data_path"], p["stop_seconds"])
        if p["state"] == "started":
            pid = start(p["command"], p["data_path"], p["log"], p["environment"] | {SETTINGS: settings}, p["nofile"])
    module.exit_json(changed=changed, pid=pid)


if __name__ == "__main__":
    main()
