# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Judges how the inventory places voters and learners in zones."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from ansible_collections.elastickv.cluster.plugins.filter.elastickv_topology import quorum, voters

Node = Mapping[str, Any]


def zone_problems(nodes: Sequence[Node], hostvars: Mapping[str, Any]) -> list[str]:
    texts = []
    for node in nodes:
        written = hostvars[node["host"]].get("elastickv_zone")
        if isinstance(written, bool | float):
            texts.append(f"{node['host']}: elastickv_zone is read as {written}; put it in quotes")
        elif "," in node["zone"]:
            texts.append(f'{node["host"]}: elastickv_zone is "{node["zone"]}"; a host is in only one zone')
    if not voters(nodes):
        texts.append("inventory: all hosts are learners; set elastickv_learner to false for those that must vote")
    zones = _zones(nodes)
    texts += [
        f"{node['host']}: has no elastickv_zone, but other hosts do; set it for all hosts or for none"
        for node in nodes
        if zones and not node["zone"]
    ]
    if len({tuple(node["leader_zones"]) for node in nodes}) > 1:
        texts.append("inventory: the hosts have different elastickv_leader_zones; set it for the group elastickv")
    # A zone of learners may be listed: it leads when the voters have moved there, and no node has to restart for this.
    remedy = f"use {', '.join(zones)}" if zones else "set elastickv_zone for all hosts"
    return texts + [
        f"inventory: elastickv_leader_zones contains {zone}, but no host is in this zone; remove it, or {remedy}"
        for zone in dict.fromkeys(zone for node in nodes for zone in node["leader_zones"])
        if zone not in zones
    ]


def zone_warnings(nodes: Sequence[Node]) -> list[str]:
    voting, texts = voters(nodes), []
    for zone in _zones(voting):
        if not _survives(nodes, zone):
            inside = sum(node["zone"] == zone for node in voting)
            elsewhere = [node for node in nodes if node["learner"] and node["zone"] != zone]
            remedy = (
                f"recover.yml can then continue in {', '.join(_zones(elsewhere))}"
                if _zones(elsewhere)
                else "spread the voters over three zones"
            )
            texts.append(
                f"the cluster does not survive the loss of zone {zone}, which has {inside} of {len(voting)} voters "
                f"({remedy})"
            )
    preferred = nodes[0]["leader_zones"] if nodes else []
    if preferred and _zones(voting) and not set(preferred) & set(_zones(voting)):
        texts.append(f"elastickv_leader_zones has no effect, because the voters are in {', '.join(_zones(voting))}")
    return texts


def survived_zones(nodes: Sequence[Node]) -> list[str]:
    """Return the zones without which the voters still have a majority."""
    return [zone for zone in _zones(nodes) if _survives(nodes, zone)]


def _zones(nodes: Sequence[Node]) -> list[str]:
    return list(dict.fromkeys(node["zone"] for node in nodes if node["zone"]))


def _survives(nodes: Sequence[Node], zone: str) -> bool:
    left = sum(node["zone"] != zone for node in voters(nodes))
    return bool(left >= quorum(len(voters(nodes))))


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {"_elastickv_survived_zones": survived_zones}
