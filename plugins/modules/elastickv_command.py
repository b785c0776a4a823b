#!/usr/bin/python
# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
# ruff: noqa: E402 - Ansible wants the documentation before the imports
"""See DOCUMENTATION."""

from __future__ import annotations

DOCUMENTATION = r"""
module: elastickv_command
short_description: Run a command that reads or copies all data, and show its progress
description:
  - Like M(ansible.builtin.command), but the playbook shows what the command prints while it runs. There is no timeout.
options:
  argv: {description: The command. Variables in it are not expanded., type: list, elements: str, required: true}
  chdir: {description: The directory in which the command runs., type: path}
  shown: {description: The stream with the progress., type: str, choices: [stdout, stderr], default: stderr}
  copies:
    description: For a command that prints no progress, the directories that it copies to O(target).
    type: list
    elements: path
    default: []
  target: {description: The directory whose size is shown as the progress of O(copies)., type: path}
author: The Elastickv authors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Compare the data of all nodes
  elastickv.cluster.elastickv_command:
    argv: [docker, exec, elastickv, /app, status, --digest]
  changed_when: false
  run_once: true
"""

RETURN = r"""
rc: {description: The exit code., type: int, returned: always}
stdout: {description: The standard output., type: str, returned: always}
stderr: {description: "The standard error, without the lines of progress.", type: str, returned: always}
"""

import os
import threading
import time
from contextlib import suppress

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_progress_file as progress_file

SHOW_SECONDS = 30.0


def used_bytes(directory: str) -> int:
    """A database file may have holes."""
    total = 0
    for parent, _directories, names in os.walk(directory):
        for name in names:
            with suppress(OSError):
                total += os.stat(os.path.join(parent, name)).st_blocks * 512
    return total


def show_copy(sources: list[str], target: str, ended: threading.Event) -> None:
    before, advanced_at = 0, time.monotonic()
    while not ended.wait(SHOW_SECONDS):
        done = used_bytes(target)
        total, rate = max(sum(map(used_bytes, sources)), done), max(done - before, 0) / SHOW_SECONDS
        before, advanced_at = done, time.monotonic() if rate else advanced_at
        work = {"kind": "copy", "member": "", "step": "writing", "done_bytes": done, "total_bytes": total}
        times = {
            "seconds_left": (total - done) / rate if rate else None,
            "idle_seconds": time.monotonic() - advanced_at,
        }
        progress_file.show(progress_file.line_of({**work, **times, "bytes_per_second": rate}))


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "argv": {"type": "list", "elements": "str", "required": True},
            "chdir": {"type": "path"},
            "shown": {"type": "str", "choices": ["stdout", "stderr"], "default": "stderr"},
            "copies": {"type": "list", "elements": "path", "default": []},
            "target": {"type": "path"},
        },
    )
    p, ended = module.params, threading.Event()
    if p["chdir"]:
        os.chdir(p["chdir"])
    with progress_file.opened():
        if p["target"]:
            threading.Thread(target=show_copy, args=(p["copies"], p["target"], ended), daemon=True).start()
        stream = 1 if p["shown"] == "stdout" else 2
        code, output, error = progress_file.run_showing(module, p["argv"], stream, expand_user_and_vars=False)
        ended.set()
    result = {
        "changed": True,
        "cmd": p["argv"],
        "rc": code,
        "stdout": output.rstrip("\n"),
        "stderr": error.rstrip("\n"),
    }
    if code:
        module.fail_json(msg=f"The command has failed with exit code {code}", **result)
    module.exit_json(**result)


if __name__ == "__main__":
    main()
