# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Judges whether a node fits beside its neighbors, which are the nodes of other clusters on its machine."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

from ansible_collections.elastickv.cluster.plugins.filter.elastickv_cluster_name import VARIABLE, cluster_name
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_flags import size_in_bytes
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_topology import TRUE, mapping
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_neighbors import LISTENERS, flag
from jinja2 import pass_context

Node = Mapping[str, Any]
Seen = Mapping[str, Any]
"""The result of elastickv_host."""

_EVERY_ADDRESS = {"", "0.0.0.0", "::"}
_LOOPBACK = {"127.0.0.1", "::1"}
_PORT_NAMES = {"raft": "Raft", "redis": "Redis", "dynamo": "DynamoDB", "metrics": "metrics"}


@pass_context
def problems(variables: Any, node: Node, nodes: Sequence[Node], seen: Seen) -> list[str]:
    """Return the ports, paths and memory limits with which a node cannot run beside the other clusters on its machine.
    `seen` is the result of elastickv_host."""
    if not seen["reachable"]:
        return []
    on_machine = sum(other["machine"] == node["machine"] for other in nodes)
    found = [*_ports(variables, node, seen), *_paths(seen), *_memory(variables, on_machine, seen)]
    return [f"{node['host']}: {text}" for text in found]


def _title(neighbor: Mapping[str, Any]) -> str:
    cluster = f"the cluster {neighbor['cluster_name']}" if neighbor["cluster_name"] else "the cluster without a name"
    return f"{cluster} ({'' if neighbor['running'] else 'stopped '}container {neighbor['container']})"


def _split(address: str, seen: Seen) -> tuple[set[str], str]:
    """Return the IP addresses and the port of a listener."""
    host, _colon, port = address.rpartition(":")
    host = host.strip("[]")
    return _LOOPBACK if host == "localhost" else {host, *seen["resolved"].get(host, ())}, port


def _ports(variables: Any, node: Node, seen: Seen) -> Iterator[str]:
    _flag, in_environment, default = LISTENERS["metrics"]
    environment = mapping(variables, "elastickv_node_environment")
    metrics = variables.get("elastickv_metrics_address") or environment.get(in_environment)
    own = {api: node[api] for api in ("raft", "redis", "dynamo")}
    own["metrics"] = default if metrics is None else str(metrics)
    has_firewall = str(variables.get("elastickv_firewall_enabled")).lower() in TRUE
    # Earlier releases let two clusters share the default address of the metrics: the later node runs without it.
    may_share_metrics = metrics is None and not cluster_name(variables.get(VARIABLE))
    for neighbor in seen["neighbors"]:
        for api, address in own.items():
            for other_api, other in neighbor["addresses"].items():
                if api == other_api == "metrics" and may_share_metrics and neighbor["metrics_by_default"]:
                    continue
                if why := _clash(_split(address, seen), _split(other, seen), has_firewall or neighbor["firewall"]):
                    remedy = "elastickv_metrics_address" if api == "metrics" else f"elastickv_{api}_port"
                    yield (
                        f"port {address.rpartition(':')[2]} is the {_PORT_NAMES[other_api]} port of "
                        f"{_title(neighbor)}{why} choose another port in {remedy}"
                    )


def _clash(own: tuple[set[str], str], other: tuple[set[str], str], has_firewall: bool) -> str:
    """Return the end of the sentence about two listeners that clash; empty if they do not."""
    if own[1] != other[1]:
        return ""
    if own[0] & other[0] or (own[0] | other[0]) & _EVERY_ADDRESS:
        return ";"
    is_local = any(address == "::1" or address.startswith("127.") for address in own[0] | other[0])
    return ", and firewall rules apply to a port on all addresses;" if has_firewall and not is_local else ""


def _contains(outer: str, inner: str) -> bool:
    return f"{inner}/".startswith(f"{outer.rstrip('/')}/")


def _paths(seen: Seen) -> Iterator[str]:
    for variable, path in seen["paths"].items():
        own, found = path["real"], []
        for neighbor in seen["neighbors"]:
            for kind, other in neighbor["paths"].items():
                directory = f"the {'data' if kind == 'data' else 'configuration'} directory of {_title(neighbor)}"
                if own == other:
                    found.append(f"is {directory}")
                elif _contains(other, own):
                    found.append(f"is inside {other}, {directory}")
                elif _contains(own, other):
                    found.append(f"contains {other}, {directory}")
        if not found and path["inside"]:
            found.append(f"is inside {path['inside']}, the data directory of another node")
        yield from (f"{variable} {own} {text}; choose a directory that only this cluster uses" for text in found)


def _memory(variables: Any, on_machine: int, seen: Seen) -> Iterator[str]:
    """A node without a limit counts with the least memory that a node needs."""
    if not seen["neighbors"]:
        return
    try:
        own = size_in_bytes(variables.get("elastickv_node_memory"))
    except ValueError:  # the check of the variables reports it
        return
    least = int(variables["elastickv_preflight_memory_bytes"])
    limits = [("this cluster", own)] * on_machine + [
        (_title(neighbor), neighbor["memory_bytes"]) for neighbor in seen["neighbors"]
    ]
    if sum(limit or least for _cluster, limit in limits) > seen["memory_bytes"]:
        each = ", ".join(
            f"{'' if limit else 'at least '}{(limit or least) >> 20} MiB for {who}" for who, limit in limits
        )
        yield (
            f"the memory limits do not fit into the machine's {seen['memory_bytes'] >> 20} MiB: {each}; "
            "lower elastickv_node_memory of one of the clusters"
        )


@pass_context
def warnings(variables: Any, facts: Mapping[str, Seen]) -> list[str]:
    """Warn about clusters without a memory limit on shared machines. `facts` has the results of elastickv_host."""
    neighbors = [neighbor for seen in facts.values() for neighbor in seen.get("neighbors", ())]
    unlimited = [_title(neighbor) for neighbor in neighbors if not neighbor["memory_bytes"]]
    if neighbors and str(variables.get("elastickv_node_memory") or 0).strip() == "0":
        unlimited.insert(0, "this cluster")
    return [
        f"WARNING: {who} shares a machine and has no memory limit, so it may take the memory of the other clusters; "
        "set elastickv_node_memory in its inventory"
        for who in dict.fromkeys(unlimited)
    ]


def forgotten_name(nodes: Sequence[Node], facts: Mapping[str, Seen]) -> list[str]:
    """Refuse the inventory of a second cluster that has other ports, but not another name. It would replace the
    containers of the first cluster. `facts` has the results of elastickv_host."""
    ports = {}
    for node in nodes:
        seen = facts.get(node["host"], {})
        if seen.get("container") and seen["data"]["state"] == "member":
            present = flag(seen["container"]["arguments"], "address") or node["raft"]
            ports[node["host"]] = (present.rpartition(":")[2], node["raft"].rpartition(":")[2], node["container"])
    # The only member of a cluster may change its address, and a single node may return to its former one.
    if len(ports) < 2 or any(present == wanted for present, wanted, _container in ports.values()):
        return []
    return [
        f"{host}: the container {container} is a node with the Raft port {present}, but the inventory says {wanted}; "
        f"if this is the inventory of another cluster, give that cluster its own {VARIABLE}, and otherwise correct "
        "elastickv_raft_port"
        for host, (present, wanted, container) in ports.items()
    ]


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {
            "_elastickv_neighbor_problems": problems,
            "_elastickv_neighbor_warnings": warnings,
            "_elastickv_forgotten_name": forgotten_name,
        }
