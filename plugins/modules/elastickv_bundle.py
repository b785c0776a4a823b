#!/usr/bin/python
# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
# ruff: noqa: E402 - Ansible wants the documentation before the imports
"""See DOCUMENTATION."""

from __future__ import annotations

DOCUMENTATION = r"""
module: elastickv_bundle
short_description: Write the output of commands to an archive, without secrets
description:
  - Runs commands on the host, and writes the output of each to a file in an archive. A command that fails does not stop
    the module; its error is in the file.
  - Every word of the files in O(secrets) is replaced by V(********), apart from the names of roles.
  - Requires only Python's standard library.
options:
  commands:
    description: The commands, as lists of words, by the name of the file for their output.
    type: dict
    required: true
  secrets:
    description: Directory on the host with files that contain secrets.
    type: path
    required: true
  directory:
    description: Name of the directory in the archive.
    type: str
    required: true
  dest:
    description: The archive on the host, with the extension C(.tar.gz). Only its owner can read it.
    type: path
    required: true
  timeout:
    description: Seconds after which a command is ended.
    type: int
    default: 60
author: The Elastickv authors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Collect the log of the node
  elastickv.cluster.elastickv_bundle:
    commands: {log.txt: [docker, logs, elastickv]}
    secrets: /etc/elastickv/secrets
    directory: n1
    dest: /root/n1.tar.gz
"""

RETURN = r"""
failed_commands: {description: Names of the files whose commands have failed., type: list, returned: always}
"""

import io
import os
import re
import subprocess
import tarfile
import time

from ansible.module_utils.basic import AnsibleModule

ROLES = {b"read", b"write", b"admin"}
"""Words in the file with the tokens for gRPC that are not secret."""

TOKEN_IN_SETTINGS = re.compile(rb'(--metricsToken=|ELASTICKV_METRICS_TOKEN=)(?:\\.|[^"\s])+')
"""Inventories of earlier releases give this token to the container as a flag or in its environment."""


def secrets_in(directory: str) -> list[bytes]:
    """Return all secrets, the longest first, because one may contain another."""
    found: set[bytes] = set()
    if os.path.isdir(directory):
        for name in os.listdir(directory):
            with open(os.path.join(directory, name), "rb") as file:
                found.update(file.read().split())
    return sorted(found - ROLES, key=len, reverse=True)


def output_of(command: list[str], timeout: int) -> tuple[bytes, bool]:
    """Return what a command writes to both outputs, and whether it has succeeded."""
    try:
        done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=timeout, check=False)
    except subprocess.TimeoutExpired as error:
        return (error.stdout or b"") + b"\nThe command did not end within %d s.\n" % timeout, False
    except OSError as error:
        return f"{error}\n".encode(), False
    return done.stdout, done.returncode == 0


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "commands": {"type": "dict", "required": True},
            "secrets": {"type": "path", "required": True, "no_log": False},
            "directory": {"type": "str", "required": True},
            "dest": {"type": "path", "required": True},
            "timeout": {"type": "int", "default": 60},
        },
    )
    p = module.params
    secrets, failed = secrets_in(p["secrets"]), []
    with (
        open(os.open(p["dest"], os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "wb") as file,
        tarfile.open(fileobj=file, mode="w:gz") as archive,
    ):
        for name, command in p["commands"].items():
            content, succeeded = output_of([str(word) for word in command], p["timeout"])
            for secret in secrets:
                content = content.replace(secret, b"********")
            content = TOKEN_IN_SETTINGS.sub(rb"\1********", content)
            if not succeeded:
                failed.append(name)
            entry = tarfile.TarInfo(f"{p['directory']}/{name}")
            entry.size, entry.mtime = len(content), int(time.time())
            archive.addfile(entry, io.BytesIO(content))
    module.exit_json(changed=True, failed_commands=failed)


if __name__ == "__main__":
    main()
