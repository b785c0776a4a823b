# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Turns the variables of a host into the command and the secret files of its node, for containers and processes."""

from __future__ import annotations

import math
import re
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from ipaddress import ip_address
from typing import Any, NamedTuple

from ansible_collections.elastickv.cluster.plugins.filter.elastickv_tls import TLS_FILES
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_topology import (
    FALSE,
    bracketed,
    is_one,
    mapping,
    member_list,
    names,
    raft_map,
    topology,
)
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_protected_mode import lacks_protected_mode
from jinja2 import pass_context

Node = Mapping[str, Any]


class Setting(NamedTuple):
    variable: str
    flag: str
    key: str
    """Its name in the settings of `flags`."""
    file: str = ""
    """A secret is written to this file, and the flag gets the path."""
    unit: str = ""
    """A number gets this unit."""
    is_names: bool = False
    """The value is one name or several, and 0 is a name, too."""


SETTINGS = (
    Setting("elastickv_raft_redis_map", "raftRedisMap", "redis_map"),
    Setting("elastickv_raft_dynamo_map", "raftDynamoMap", "dynamo_map"),
    Setting("elastickv_metrics_address", "metricsAddress", "metrics_address"),
    Setting("elastickv_redis_password", "redisRequirePassFile", "password_file", file="redis-password"),
    Setting("elastickv_dynamo_credentials", "dynamoCredentialsFile", "credentials_file", file="dynamo-credentials"),
    Setting("elastickv_grpc_tokens", "grpcTokensFile", "tokens_file", file="grpc-tokens"),
    Setting("elastickv_metrics_token", "metricsTokenFile", "token_file", file="metrics-token"),
    Setting("elastickv_drain_seconds", "drainTime", "drain_time", unit="s"),
    Setting("elastickv_zone", "zone", "zone", is_names=True),
    Setting("elastickv_leader_zones", "leaderZones", "leader_zones", is_names=True),
)
"""The variables that become flags. An empty value or 0 leaves the flag out."""

OF_THE_NODE = {"address": "raft", "redisAddress": "redis", "dynamoAddress": "dynamo", "raftId": "id"}
SET_BY_ROLE = (
    *OF_THE_NODE,
    *(setting.flag for setting in SETTINGS),
    *(f"tls{name.title()}File" for name in TLS_FILES),
    *("raftDataDir", "raftBootstrap", "raftBootstrapMembers", "redisRequirePass", "metricsToken", "tls"),
    "protectedMode",
)
"""The flags that elastickv_extra_flags must not contain."""


@pass_context
def command(
    variables: Any, node: Node, nodes: Sequence[Node], tls: str, bootstrap: bool = False, process: bool = False
) -> list[str]:
    """Return the flags of a node. `tls` is the value of --tls. A process has no mounts, so its paths differ."""
    root = node["config_path"] if process else "/run"
    settings = {
        "data_dir": node["data_path"] if process else "/var/lib/elastickv",
        "tls": tls,
        "tls_dir": f"{root}/tls",
        "client_networks": names(variables.get("elastickv_firewall_client_networks")),
        "bootstrap": bootstrap,
        "members": member_list(nodes),
    }
    extra = extra_flags(variables)
    for setting in SETTINGS:
        value = variables.get(setting.variable)
        value = ",".join(names(value)) if setting.is_names else value
        if not value or (setting.unit and not float(value)):
            continue
        if setting.file:
            value = f"{root}/secrets/{setting.file}"
        elif value == "auto" and setting.key.endswith("_map"):
            value = raft_map(nodes, setting.key.removesuffix("_map"))
        settings[setting.key] = f"{value}{setting.unit}"
    if _turns_off_protected_mode(variables):
        extra["protectedMode"] = False
    return flags(node, settings | {"extra": extra})[1:]


def _turns_off_protected_mode(variables: Any) -> bool:
    """A cluster must be able to go back to a release that would refuse the flag."""
    image = mapping(mapping(variables, "_elastickv_host"), "image")
    is_off = str(variables.get("elastickv_protected_mode")).strip().lower() in FALSE
    return is_off and not lacks_protected_mode(image.get("release", ""))


def extra_flags(variables: Any) -> dict[str, Any]:
    """Return elastickv_extra_flags without the dashes that people write before the names."""
    return {str(name).lstrip("-"): value for name, value in mapping(variables, "elastickv_extra_flags").items()}


def flags(node: Node, settings: Mapping[str, Any]) -> list[str]:
    """Return the command of the container, with the flags in the order of the guide."""
    words = ["/app", *(word for flag, key in OF_THE_NODE.items() for word in (f"--{flag}", node[key]))]
    words += ["--raftDataDir", settings["data_dir"]]
    for setting in SETTINGS:
        if settings.get(setting.key):
            words += [f"--{setting.flag}", settings[setting.key]]
    if settings.get("tls", "off") != "off":
        directory = settings.get("tls_dir", "/run/tls")
        words.append(f"--tls={settings['tls']}")
        words += [f"--tls{name.title()}File={directory}/{file}" for name, file in TLS_FILES.items()]
    elif settings.get("client_networks"):
        words.append("--remoteClients=true")
    words += [f"--{name}={value}" for name, value in sorted(texts(settings.get("extra") or {}).items())]
    if settings.get("bootstrap"):
        words += ["--raftBootstrapMembers", settings["members"], "--raftBootstrap"]
    return words


def texts(values: Mapping[str, Any]) -> dict[str, str]:
    """Return the values as a program expects them in flags and in its environment, whatever YAML has made of them."""

    def text(value: Any) -> str:
        if isinstance(value, bool):
            return str(value).lower()
        return str(value) if value is not None and is_one(value) else ",".join(names(value))

    return {str(name): text(value) for name, value in values.items()}


def passwords(variables: Any) -> list[str]:
    """Return the valid passwords of the default Redis user, the current one first."""
    current = variables.get("elastickv_redis_password")
    previous = variables.get("elastickv_redis_previous_passwords") or []
    return [str(secret) for secret in (current, *([previous] if is_one(previous) else previous))] if current else []


def pairs(variables: Any, name: str) -> dict[str, str]:
    """Return access keys or tokens without the line break with which a text from a vault or a file often ends."""
    return {
        str(key).strip(): "" if value is None else str(value).strip() for key, value in mapping(variables, name).items()
    }


@pass_context
def secrets(variables: Any, directory: str) -> dict[str, Any]:
    """Return the text of the `files` with secrets by their paths in this directory, the Redis `passwords`, and the
    text of a file for clients, `passwords_oldest_first`."""
    files = {}
    for setting in SETTINGS:
        value = variables.get(setting.variable) if setting.file else None
        if not value:
            continue
        if isinstance(value, Mapping):
            lines = [" ".join(pair) for pair in sorted(pairs(variables, setting.variable).items())]
        else:
            found = passwords(variables) if setting.variable == "elastickv_redis_password" else [str(value).strip()]
            # Without the tabs, the node may read such a line as a comment (docs/credentials.md).
            lines = [f"\t{secret}\t" if secret.startswith("#") else secret for secret in found]
        files[f"{directory}/{setting.file}"] = "".join(f"{line}\n" for line in lines)
    oldest_first = "".join(reversed(files.get(f"{directory}/redis-password", "").splitlines(keepends=True)))
    return {"files": files, "passwords": passwords(variables), "passwords_oldest_first": oldest_first}


def former_secrets(before: Mapping[str, str], files: Mapping[str, str]) -> dict[str, Any]:
    """Return the `passwords` and `access_keys` that were in the files `before`, and are not any more."""

    def lines(of: Mapping[str, str], name: str) -> list[str]:
        return [line.strip() for path in of if path.endswith(f"/{name}") for line in of[path].splitlines()]

    def gone(name: str) -> list[str]:
        return [line for line in lines(before, name) if line and line not in lines(files, name)]

    keys = dict(line.split(" ", 1) for line in gone("dynamo-credentials") if " " in line)
    return {"passwords": gone("redis-password"), "access_keys": keys}


@pass_context
def stop_seconds(variables: Any, to_end: int) -> int:
    """Return how long Docker must wait for a stopping node, which first drains and then needs `to_end` seconds."""
    return to_end + math.ceil(drain_seconds(variables))


def drain_seconds(variables: Any) -> float:
    """Return the --drainTime of a node, in whichever way the inventory sets it."""
    drain = float(variables.get("elastickv_drain_seconds") or 0)
    environment = mapping(variables, "elastickv_node_environment")
    duration = environment.get("ELASTICKV_DRAIN_TIME")
    units = {"w": 604800, "d": 86400, "h": 3600, "ms": 1e-3, "mil": 1e-3, "m": 60, "s": 1}
    parts = re.findall(rf"(\d*\.?\d+)\.?\s*({'|'.join(units)})", str(duration).lower().replace("_", ""))
    return drain or sum(float(number) * units[unit] for number, unit in parts)


def unlike(hosts: Sequence[str], hostvars: Mapping[str, Any]) -> list[str]:
    """Return the first of each group of hosts that have the same flags and environment, apart from secrets.

    Hosts that serve their metrics on the same port of their own addresses are alike.
    """
    first: dict[str, str] = {}
    for node in topology(hosts, hostvars):
        own = hostvars[node["host"]]
        settings = [texts(mapping(own, name)) for name in ("elastickv_extra_flags", "elastickv_node_environment")]
        values = {setting.flag: str(own.get(setting.variable)) for setting in SETTINGS if not setting.file}
        values["metricsAddress"] = _metrics_listener(own, node)
        first.setdefault(repr([*settings, values]), node["host"])
    return list(first.values())


def _metrics_listener(variables: Mapping[str, Any], node: Node) -> str:
    """Return elastickv_metrics_address, or for the node's own IP address only what the program checks about it."""
    listener = str(variables.get("elastickv_metrics_address"))
    host, _colon, port = listener.rpartition(":")
    if host == bracketed(node["address"]):
        with suppress(ValueError):  # the address is a name
            is_protected = ip_address(node["address"]).is_loopback or bool(variables.get("elastickv_metrics_token"))
            return repr((is_protected, port, [node[api].rpartition(":")[2] for api in ("raft", "redis", "dynamo")]))
    return listener


def size_in_bytes(text: Any) -> int:
    """Read a size as Docker does, such as 2g, 2GB or 2 GiB. An empty text is 0."""
    found = re.fullmatch(r"(\d*\.?\d+) *(?:([kmgt])i?)?b?", str(text or 0).strip().lower())
    if not found:
        raise ValueError(f'"{text}" is not a size; write it like 2g or 512m')
    return int(float(found[1]) * 1024 ** " kmgt".index(found[2] or " "))


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {
            "_elastickv_command": command,
            "_elastickv_texts": texts,
            "_elastickv_secrets": secrets,
            "_elastickv_former_secrets": former_secrets,
            "_elastickv_stop_seconds": stop_seconds,
            "_elastickv_unlike": unlike,
            "_elastickv_bytes": size_in_bytes,
        }
