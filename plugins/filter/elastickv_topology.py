# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Derives the nodes and their addresses from the inventory."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

from ansible_collections.elastickv.cluster.plugins.filter.elastickv_cluster_name import VARIABLE, suffix

DEFAULTS = {"elastickv_raft_port": 50051, "elastickv_redis_port": 6379, "elastickv_dynamo_port": 8000}
"""Copies of the defaults in roles/elastickv/defaults, for hosts that are not part of the play. A test compares them."""

TRUE = ("true", "yes", "on", "1")
FALSE = ("false", "no", "off", "0")
"""What Ansible's filter `bool` understands. Its check of arguments accepts more."""

Node = dict[str, Any]


def topology(hosts: Sequence[str], hostvars: Mapping[str, Any]) -> list[Node]:
    """Return one entry per host, in the order of the inventory."""
    nodes = []
    for host in hosts:
        own = hostvars[host]
        address = str(own.get("elastickv_address") or own.get("ansible_host") or host)
        port = {name: own.get(name, default) for name, default in DEFAULTS.items()}
        named = f"elastickv{suffix(own.get(VARIABLE))}"
        nodes.append(
            {
                "host": host,
                "id": str(own.get("elastickv_id") or host),
                "address": address,
                "raft": f"{bracketed(address)}:{port['elastickv_raft_port']}",
                "redis": f"{bracketed(address)}:{port['elastickv_redis_port']}",
                "dynamo": f"{bracketed(address)}:{port['elastickv_dynamo_port']}",
                "machine": str(own.get("elastickv_machine") or host),
                "container": str(own.get("elastickv_container_name") or named),
                "data_path": str(own.get("elastickv_data_path") or f"/var/lib/{named}"),
                "config_path": str(own.get("elastickv_config_path") or f"/etc/{named}"),
                "tls_name": str(mapping(own, "elastickv_extra_flags").get("tlsNodeName") or "elastickv-node"),
                **placement(own),
            }
        )
    return nodes


def placement(own: Mapping[str, Any]) -> dict[str, Any]:
    """Return the `zone` of a host, its `leader_zones`, and whether it is a `learner`."""
    return {
        "zone": ",".join(names(own.get("elastickv_zone"))),
        "leader_zones": names(own.get("elastickv_leader_zones")),
        "learner": str(own.get("elastickv_learner")).strip().lower() in TRUE,
    }


def voters(nodes: Iterable[Mapping[str, Any]]) -> list[Mapping[str, Any]]:
    """Return the nodes that vote according to the inventory."""
    return [node for node in nodes if not node.get("learner")]


def learner_ids(status: Mapping[str, Any]) -> list[str]:
    """Return the IDs of the members that do not vote now, from a result of elastickv_info."""
    return [member["id"] for member in status.get("members", ()) if member["suffrage"] != "voter"]


def mapping(variables: Mapping[str, Any], name: str) -> Mapping[str, Any]:
    """Return a variable that must be a mapping. Any other value counts as empty; the checks report it."""
    value = variables.get(name)
    return value if isinstance(value, Mapping) else {}


def is_one(value: Any) -> bool:
    """Report whether this is a number or a text, also one from a vault, and not a list."""
    return not isinstance(value, Iterable) or hasattr(value, "strip")


def names(text: Any) -> list[str]:
    """Return the entries of a list, or of a text with commas, as `-e name=n1,n2` and INI files pass them."""
    if text is None:
        return []
    if is_one(text):
        text = str(text).strip()
        inner = text[1:-1] if text.startswith("[") and text.endswith("]") else text
        text = [word.strip().strip("'\"") for word in inner.split(",")]
    return [str(word).strip() for word in text if str(word).strip()]


def bracketed(address: str) -> str:
    return f"[{address}]" if ":" in address else address


def raft_map(nodes: Iterable[Node], api: str) -> str:
    """Return the value of --raftRedisMap or --raftDynamoMap."""
    return ",".join(f"{node['raft']}={node[api]}" for node in nodes)


def member_list(nodes: Iterable[Node]) -> str:
    """Return the value of --raftBootstrapMembers. Learners are added when the cluster exists."""
    return ",".join(f"{node['id']}={node['raft']}" for node in voters(nodes))


def quorum(count: int) -> int:
    """Return the size of a majority."""
    return count // 2 + 1


def without_group(groups: Mapping[str, Sequence[str]]) -> str:
    """Return a host pattern that matches only if the inventory has no host in the group elastickv."""
    return "elastickv:!all" if groups.get("elastickv") else "all:localhost"


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {
            "elastickv_topology": topology,
            "_elastickv_names": names,
            "elastickv_learner_ids": learner_ids,
            "elastickv_raft_map": raft_map,
            "elastickv_member_list": member_list,
            "elastickv_quorum": quorum,
            "_elastickv_without_group": without_group,
        }
