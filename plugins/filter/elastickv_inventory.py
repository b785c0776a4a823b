# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Finds mistakes in the inventory before a host is contacted. Each is one line with the host, value and remedy."""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from ansible_collections.elastickv.cluster.plugins.filter.elastickv_flags import pairs, passwords
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_topology import (
    DEFAULTS,
    placement,
    quorum,
    topology,
    voters,
)
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_variables import secret_problems, secret_warnings
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_zones import zone_problems, zone_warnings

Node = Mapping[str, Any]

_ID = re.compile(r"^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$")


def node_problems(hosts: Sequence[str], hostvars: Mapping[str, Any]) -> list[str]:
    """Return the mistakes in the IDs, addresses, paths and zones. The hosts are not examined while there are any."""
    if not hosts:
        return ["inventory: the group elastickv is empty; add at least three hosts"]
    own = {host: hostvars[host] for host in hosts}
    found = [text for host in hosts for text in _ports(host, own[host])]
    nodes = topology(hosts, own)
    for node in nodes:
        found += _identity(node)
        found += _address(node, nodes)
        found += _paths(node)
    found += _twice(nodes, "id", "ID", "set a different elastickv_id for each node")
    for api in ("raft", "redis", "dynamo"):
        remedy = f"change ansible_host, elastickv_address or elastickv_{api}_port of one of them"
        found += _twice(nodes, api, "address", remedy)
    found += _shared(nodes) + zone_problems(nodes, own) + _different_secrets(own)
    return found + [text for host in hosts for text in _maps(host, own[host], nodes)]


def static_warnings(hosts: Sequence[str], hostvars: Mapping[str, Any] | None = None) -> list[str]:
    """Return what works, but is not advisable."""
    secrets = {text for host in hosts if hostvars for text in secret_warnings(hostvars[host])}
    nodes = [placement(hostvars[host] if hostvars else {}) for host in hosts]
    count = len(voters(nodes))
    tolerance = _tolerance(count, "node" if count == len(nodes) else "voter")
    return [*tolerance, *zone_warnings(nodes), *sorted(secrets)]


def _tolerance(count: int, noun: str) -> list[str]:
    if not count:
        return []
    tolerated = count - quorum(count)
    if tolerated == 0:
        return [f"{count} {noun}(s) tolerate no failure; use five, or at least three"]
    if count % 2 == 0:
        return [
            f"{count} {noun}s tolerate {tolerated} failure{'s' if tolerated > 1 else ''}, as {count - 1} {noun}s do; "
            f"{count + 1} {noun}s tolerate {tolerated + 1}"
        ]
    return []


def _identity(node: Node) -> list[str]:
    if _ID.match(node["id"]):
        return []
    remedy = "use only letters, digits, dots, dashes and underscores"
    return [f'{node["host"]}: elastickv_id "{node["id"]}" is not valid; {remedy}']


def _ports(host: str, own: Mapping[str, Any]) -> list[str]:
    texts, by_port = [], dict[int, str]()
    for name, default in DEFAULTS.items():
        value = own.get(name, default)
        if not str(value).isdigit() or not 1 <= int(value) <= 65535:
            texts.append(f"{host}: {name} is {value}; use a port from 1 to 65535")
            continue
        if int(value) in by_port:
            texts.append(f"{host}: {by_port[int(value)]} and {name} are both {value}; use a different port for each")
        by_port.setdefault(int(value), name)
    return texts


def _address(node: Node, nodes: Sequence[Node]) -> list[str]:
    host, address = node["host"], node["address"]
    remedy = "set ansible_host or elastickv_address to the private address at which the other nodes reach it"
    if not address or address in ("0.0.0.0", "::", "*"):
        return [f'{host}: other nodes cannot connect to the address "{address}"; {remedy}']
    if address == "localhost":
        return [f'{host}: other nodes cannot connect to the address "localhost"; {remedy}']
    try:
        literal = ipaddress.ip_address(address)
    except ValueError:
        if re.fullmatch(r"[0-9.]+|.*[:\s].*", address):
            return [f'{host}: "{address}" is neither an IP address nor a name; write it without a port, or {remedy}']
        return []  # the machines resolve the name
    if literal.is_unspecified or literal.is_multicast:
        return [f'{host}: address "{address}" ({literal}) cannot be a node\'s address; {remedy}']
    machines = {other["machine"] for other in nodes}
    if literal.is_loopback and len(machines) > 1:
        return [f'{host}: address "{address}" is loopback, but the nodes are on {len(machines)} machines; {remedy}']
    return []


def _paths(node: Node) -> list[str]:
    texts = []
    for name in ("data_path", "config_path"):
        path = node[name]
        if not path.startswith("/") or ".." in path.split("/") or len([p for p in path.split("/") if p]) < 2:
            texts.append(
                f'{node["host"]}: elastickv_{name} is "{path}"; use an absolute path of at least two levels, '
                "which only this node uses"
            )
    return texts


def _twice(nodes: Sequence[Node], key: str, what: str, remedy: str) -> list[str]:
    by_value: dict[str, list[str]] = {}
    for node in nodes:
        by_value.setdefault(node[key], []).append(node["host"])
    return [
        f"{' and '.join(hosts)}: the {what} {value} is used {len(hosts)} times; {remedy}"
        for value, hosts in by_value.items()
        if len(hosts) > 1
    ]


def _shared(nodes: Sequence[Node]) -> list[str]:
    texts = []
    for key, variable in (("container", "elastickv_container_name"), ("data_path", "elastickv_data_path"),
                          ("config_path", "elastickv_config_path")):  # fmt: skip
        by_place: dict[tuple[str, str], list[str]] = {}
        for node in nodes:
            by_place.setdefault((node["machine"], node[key]), []).append(node["host"])
        texts += [
            f"{' and '.join(hosts)}: {variable} is {value} for all of them on machine {machine}; use different values"
            for (machine, value), hosts in by_place.items()
            if len(hosts) > 1
        ]
    return texts


def _different_secrets(hostvars: Mapping[str, Any]) -> list[str]:
    """Any node may serve any client. Only the metrics token and the encryption key belong to a single node."""
    groups: dict[str, dict[str, list[str]]] = {}
    for host, own in hostvars.items():
        if secret_problems(own):  # these are reported with their cause
            continue
        secrets = {
            "redis_password": passwords(own)[:1],
            "redis_previous_passwords": sorted(passwords(own)[1:]),
            "dynamo_credentials": sorted(pairs(own, "elastickv_dynamo_credentials").items()),
            "grpc_tokens": sorted(pairs(own, "elastickv_grpc_tokens").items()),
            "backup_password": str(own.get("elastickv_backup_password") or ""),
        }
        for name, value in secrets.items():
            groups.setdefault(name, {}).setdefault(repr(value), []).append(host)
    return [
        f"inventory: elastickv_{name} differs between the hosts ({'; '.join(map(', '.join, hosts.values()))}); set it "
        "once, for the group elastickv"
        for name, hosts in groups.items()
        if len(hosts) > 1
    ]


def _maps(host: str, own: Mapping[str, Any], nodes: Sequence[Node]) -> list[str]:
    texts = []
    for name in ("elastickv_raft_redis_map", "elastickv_raft_dynamo_map"):
        text = str(own.get(name) or "")
        if not text or text == "auto":
            continue
        entries = [entry.partition("=") for entry in text.split(",")]
        keys = [key.strip() for key, _separator, _value in entries]
        broken = [f"{key}{equals}{value}" for key, equals, value in entries if not key or not value]
        if broken:
            texts.append(f'{host}: {name} has the entry "{broken[0]}"; write raftAddress=address,...')
        missing = [node for node in nodes if node["raft"] not in keys]
        if missing:
            texts.append(
                f"{host}: {name} lacks {', '.join(node['id'] + ' (' + node['raft'] + ')' for node in missing)}; "
                "add it, or leave the variable empty, because members know each other's addresses"
            )
        unknown = [key for key in keys if key and key not in {node["raft"] for node in nodes}]
        if unknown:
            texts.append(f"{host}: {name} contains {', '.join(unknown)}, which is not in the inventory; remove it")
    return texts


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {
            "_elastickv_node_problems": node_problems,
            "_elastickv_static_warnings": static_warnings,
        }
