# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Finds the neighbors of a node: the nodes of other clusters on its machine, whether they run or are stopped.

The containers are the only source, so this also finds nodes that an earlier release or an operator has created.
"""

from __future__ import annotations

import json
import os
from collections.abc import Collection, Mapping, Sequence
from typing import Any

from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_docker as docker

LISTENERS = {
    "raft": ("address", "ELASTICKV_ADDRESS", "localhost:50051"),
    "redis": ("redisAddress", "ELASTICKV_REDIS_ADDRESS", "localhost:6379"),
    "dynamo": ("dynamoAddress", "ELASTICKV_DYNAMO_ADDRESS", "localhost:8000"),
    "metrics": ("metricsAddress", "ELASTICKV_METRICS_ADDRESS", "localhost:9090"),
}
"""The flag, the environment variable and the default of each address. A test compares them with the program's."""

DATA = "/var/lib/elastickv"
IN_CONFIG_PATH = ("/run/secrets", "/run/tls")
"""Where a container has the data directory, and directories from elastickv_config_path."""


def flag(arguments: Sequence[str], name: str) -> str | None:
    """Return the last value of a flag; None if it is not there."""
    found = None
    for position, word in enumerate(arguments):
        written, equals, value = word.lstrip("-").partition("=")
        if word.startswith("-") and written == name:
            found = value if equals else "".join(arguments[position + 1 : position + 2])
    return found


def _is_node(container: Mapping[str, Any]) -> bool:
    """Subcommands such as `restore` have a --raftId, too. A node in a network of its own shares no ports."""
    first = next((word for word in container["Args"] if word != "/app"), "")
    return (first == "serve" or first.startswith("-")) and container["HostConfig"]["NetworkMode"] == "host"


def describe(container: Mapping[str, Any]) -> dict[str, Any]:
    """Describe a node by the result of `docker inspect`."""
    arguments, state = container["Args"], docker.state_of(container)
    environment = dict(entry.partition("=")[::2] for entry in container["Config"].get("Env") or ())
    given = {api: flag(arguments, name) for api, (name, _variable, _default) in LISTENERS.items()}
    given = {api: environment.get(LISTENERS[api][1]) if value is None else value for api, value in given.items()}
    addresses = {api: LISTENERS[api][2] if value is None else value for api, value in given.items()}
    sources = {mount["Destination"]: mount["Source"] for mount in container["Mounts"]}
    paths = {"data": sources[DATA]} if DATA in sources else {}
    if in_config_path := [sources[target] for target in IN_CONFIG_PATH if target in sources]:
        paths["config"] = os.path.dirname(in_config_path[0])
    written = next((volume.split(":")[0] for volume in state["volumes"] if volume.split(":")[1] == DATA), "")
    name = state["cluster_name"]
    return {
        "container": container["Name"].lstrip("/"),
        "cluster_name": name,
        "running": state["running"],
        "id": flag(arguments, "raftId") or "",
        "addresses": {api: address for api, address in addresses.items() if address},
        "metrics_by_default": given["metrics"] is None,
        "paths": {kind: os.path.realpath(path) for kind, path in paths.items()},
        "memory_bytes": container["HostConfig"].get("Memory") or 0,
        "firewall": os.path.exists(f"/etc/elastickv{'-' if name else ''}{name}/firewall.nft"),
        # As roles/elastickv/tasks/gather.yml names it.
        "lock": f"{written} {addresses['raft']}",
    }


def neighbors(own_containers: Collection[str]) -> list[dict[str, Any]]:
    listed = json.loads(docker.get("/containers/json", "all=1") or "[]")
    inspected = (docker.inspect(container["Id"]) for container in listed if "raftId" in container["Command"])
    found = [describe(container) for container in inspected if container and _is_node(container)]
    return sorted(
        (node for node in found if node["container"] not in own_containers), key=lambda node: node["container"]
    )


def enclosing_data_directory(path: str) -> str:
    """Return the data directory of a node inside which this path lies; empty if there is none."""
    while path != (parent := os.path.dirname(path)):
        if os.path.exists(os.path.join(parent, "identity.json")) and os.path.isdir(os.path.join(parent, "log")):
            return parent
        path = parent
    return ""
