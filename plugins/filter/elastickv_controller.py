# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Paths on the controller, and the command with which the operator runs playbooks there."""

from __future__ import annotations

import os
import re
import shlex
import sys
from collections.abc import Callable, Sequence
from typing import Any

from ansible import context
from jinja2 import pass_context

_SWITCHES = {"ask_vault_pass": "--ask-vault-pass", "ask_pass": "--ask-pass", "become_ask_pass": "--ask-become-pass"}
_OPTIONS = {
    "remote_user": "--user",
    "private_key_file": "--private-key",
    "vault_password_files": "--vault-password-file",
    "vault_ids": "--vault-id",
}
_CLUSTER_NAME = re.compile(r"""\belastickv_cluster_name["']?(?:=|\s*:\s*)(?:["']\s*)?([\w-]*)""")


@pass_context
def local_path(variables: Any, path: Any) -> str:
    """Return an absolute path. A relative one is looked for in the current directory, then beside the inventory and
    the playbook; if it exists nowhere, it is in the current directory."""
    if not path:
        return ""
    places = (os.getcwd(), variables.get("inventory_dir"), variables.get("playbook_dir"))
    found = [os.path.abspath(os.path.join(str(place), os.path.expanduser(str(path)))) for place in places if place]
    return next(filter(os.path.exists, found), found[0])


def ansible_command(inventories: Sequence[str]) -> str:
    """Return the beginning of a command that runs a playbook as this one was run, from any directory."""
    program = os.path.join(os.path.dirname(sys.executable), "ansible-playbook")
    # `make` uses a virtual environment that the operator's shell may not know.
    words = [program if sys.prefix != sys.base_prefix and os.path.exists(program) else "ansible-playbook"]
    words += [word for inventory in inventories for word in ("-i", inventory)]
    # Files of variables may have the secrets. Other values of -e are meant for one run, or must not be shown.
    files = [extra[1:] for extra in context.CLIARGS.get("extra_vars") or () if extra.startswith("@")]
    words += [word for file in files for word in ("-e", f"@{os.path.abspath(os.path.expanduser(file))}")]
    # Without the name, the command would change another cluster.
    names = _CLUSTER_NAME.findall(" ".join(context.CLIARGS.get("extra_vars") or ()))
    words += ["-e", f"elastickv_cluster_name={names[-1]}"] if names else []
    words += [switch for name, switch in {**_SWITCHES, "become": "--become"}.items() if context.CLIARGS.get(name)]
    for name, option in _OPTIONS.items():
        value = context.CLIARGS.get(name) or ()
        words += [f"{option}={argument}" for argument in ([value] if isinstance(value, str) else value)]
    return shlex.join(words)


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {"_elastickv_local_path": local_path, "_elastickv_ansible_command": ansible_command}
