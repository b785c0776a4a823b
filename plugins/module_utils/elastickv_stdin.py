# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Passes text to the standard input of a command."""

from __future__ import annotations

from ansible.module_utils.basic import AnsibleModule

# If a command ends before Ansible has written its input, run_command fails with "Error executing command." and drops
# the command's own error. So a shell outlives the command and reads the rest of the input.
_DRAIN = ["sh", "-c", '"$@"; code=$?; cat >/dev/null; exit $code', "sh"]


def run_with_input(module: AnsibleModule, words: list[str], text: str) -> tuple[int, str, str]:
    """Run a command that need not read all of the text. Return its exit code, output and error."""
    code, output, error = module.run_command([*_DRAIN, *words], data=text or "\n", expand_user_and_vars=False)
    return code, output, error
