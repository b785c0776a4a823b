# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Runs the program elastickv for the modules, usually in the container of a node."""

from __future__ import annotations

import json
import time
from collections.abc import Mapping
from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_codes as codes
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_progress_file as progress_file
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_stdin import run_with_input

_ATTEMPTS = 5


def timeout_flags(seconds: float) -> list[str]:
    """Without the flag, the program waits for as long as its work makes progress."""
    return [f"--timeout={seconds:f}s"] if seconds else []


def change(module: AnsibleModule, words: list[str], nodes: Mapping[str, str], secret: str = "") -> dict[str, Any]:
    """Run a subcommand that changes the cluster, and return its result. In check mode, it changes nothing. It can read
    the secret from its standard input."""
    words = [*words, "--address", ",".join(nodes.values())]
    return query(module, [*words, "--dryRun"] if module.check_mode else words, secret)


def query(module: AnsibleModule, words: list[str], secret: str = "") -> dict[str, Any]:
    """Run a subcommand, and return its result. If there is none, end the module with the error of the program."""
    code, result, error, error_code = _run(module, words, secret)
    # The leadership returns to a preferred zone at any time. These subcommands continue where they have stopped.
    for _attempt in range(_ATTEMPTS - 1):
        if words[0] in ("member", "leader") and error_code == codes.NOT_LEADER:
            time.sleep(1)
            code, result, error, error_code = _run(module, words, secret)
    if not result:
        module.fail_json(msg=error, cmd=[*module.params["program"], *words], rc=code, code=error_code)
    return result


def output_of(module: AnsibleModule, words: list[str], secret: str = "") -> tuple[int, str, str]:
    if secret:
        code, output, error = run_with_input(module, [*module.params["program"], *words], secret)
    else:
        code, output, error = progress_file.run_showing(module, [*module.params["program"], *words])
    return code, output, error


def run(module: AnsibleModule, words: list[str], secret: str = "") -> tuple[int, dict[str, Any], str]:
    """Run a subcommand, and return its exit code, its result and its error."""
    return _run(module, words, secret)[:3]


def _run(module: AnsibleModule, words: list[str], secret: str) -> tuple[int, dict[str, Any], str, str]:
    """Like `run`, and with the code of the error."""
    code, output, error = output_of(module, [*words, "--json"], secret)
    try:
        return code, json.loads(output), "", ""
    except ValueError:
        error_code, text = codes.read_error(error or output)
        return code, {}, text.removeprefix("elastickv: ") or "the program wrote nothing", error_code
