# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""How the programs of a node use TLS, and how a running cluster begins or ends to use it."""

from __future__ import annotations

import sys
from collections.abc import Callable, Mapping, Sequence
from typing import Any

Node = Mapping[str, Any]

TLS_FILES = {"cert": "node.crt", "key": "node.key", "ca": "ca.crt"}
"""The certificate of the node, its key, and the trusted CAs. A container has them in /run/tls."""

TLS_MODES = ("off", "allow", "prefer", "require")
"""The values of --tls. Nodes with neighbouring modes can connect to each other (docs/decisions/0144)."""


def tls_environment(node: Node, directory: str = "/run/tls") -> dict[str, str]:
    """Return the environment variables with which subcommands of elastickv use the certificate of this node."""
    files = {f"ELASTICKV_TLS_{name.upper()}_FILE": f"{directory}/{file}" for name, file in TLS_FILES.items()}
    return {**files, "ELASTICKV_TLS_NODE_NAME": node["tls_name"]}


def tls_client(node: Node) -> list[str]:
    """Return the options of `docker run` with which subcommands of elastickv use the certificate of this node."""
    options = ["--volume", f"{node['config_path']}/tls:/run/tls:ro"]
    for name, value in tls_environment(node).items():
        options += ["--env", f"{name}={value}"]
    return options


def process_program(node: Node, tls: str) -> list[str]:
    """Return the command that runs elastickv with the credentials of a node that is a process on the controller."""
    environment = {"ELASTICKV_RAFT_DATA_DIR": node["data_path"]}
    if tls != "off":
        environment |= tls_environment(node, f"{node['config_path']}/tls")
    return ["env", *(f"{name}={value}" for name, value in environment.items()), sys.executable, "-m", "elastickv"]


def running_tls_mode(container: Mapping[str, Any]) -> str:
    """Return the value of --tls of a container, from a result of elastickv_host."""
    return next((word.partition("=")[2] for word in container["arguments"] if word.startswith("--tls=")), "off")


def tls_plan(hosts: Sequence[str], facts: Mapping[str, Any], wanted: str) -> list[dict[str, str]]:
    """Return the modes of all nodes after each step from the present ones to the wanted one. In each step, the nodes
    can be restarted one after the other. `facts` has the results of elastickv_host by host."""
    present = {}
    for host in hosts:
        if container := facts.get(host, {}).get("container"):
            present[host] = TLS_MODES.index(running_tls_mode(container))
    last = TLS_MODES.index(wanted)
    low, high = min(present.values(), default=last), max(present.values(), default=last)
    if low < last:
        steps, choose = range(low + 1, last + 1), max
    else:
        steps, choose = range(max(high - 1, last), last - 1, -1), min
    return [
        {host: TLS_MODES[last if step == last else choose(present.get(host, step), step)] for host in hosts}
        for step in steps
    ]


def tls_refusals(steps: Sequence[Mapping[str, str]], tls: bool, required: bool) -> list[str]:
    """Refuse a plan that would disconnect clients. The flags are elastickv_tls and elastickv_tls_required."""
    if tls and required and len(steps) > 1:
        return [
            "clients that do not use TLS yet would be refused. Add -e elastickv_tls_required=false to this command. "
            "When all clients use TLS, run it again without this option"
        ]
    return []


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {
            "_elastickv_process_program": process_program,
            "_elastickv_tls_client": tls_client,
            "_elastickv_tls_environment": tls_environment,
            "_elastickv_tls_plan": tls_plan,
            "_elastickv_tls_refusals": tls_refusals,
        }
