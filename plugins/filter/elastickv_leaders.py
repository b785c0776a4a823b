# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Spreads the leaders of clusters that share machines, because a leader needs more CPU time than a follower."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from typing import Any


def leader_moves(
    nodes: Sequence[Mapping[str, Any]], results: Mapping[str, Any], all_clusters: bool = False
) -> list[dict[str, Any]]:
    """Return the transfers of leadership that spread the leaders over the machines, each with the `host`, the
    `container` and the `id` of the new leader, and the `addresses` of its cluster.

    `results` has the result of the module elastickv_clusters by host. Without `all_clusters`, only the leader of the
    inventory's own cluster moves. A leader moves only to a machine that has at least two leaders fewer than its own.
    """
    by_cluster: dict[str, list[dict[str, Any]]] = {}
    for node in nodes:
        for found in results.get(node["host"], {}).get("nodes", ()):
            place = {"host": node["host"], "machine": node["machine"], "own": found["container"] == node["container"]}
            by_cluster.setdefault(found["cluster_id"], []).append(found | place)
    leaders = {cluster: member for cluster, members in by_cluster.items() for member in members if member["leads"]}
    movable = [cluster for cluster in leaders if all_clusters or any(member["own"] for member in by_cluster[cluster])]
    planned, has_moved = dict(leaders), True
    while has_moved:  # each move makes the numbers more even, so this ends
        has_moved = False
        for cluster in movable:
            count = Counter(leader["machine"] for leader in planned.values())
            present = planned[cluster]
            candidates = [present, *(member for member in by_cluster[cluster] if member["may_lead"])]
            fewest, best = min((count[member["machine"]], position) for position, member in enumerate(candidates))
            if fewest + 1 < count[present["machine"]]:
                planned[cluster], has_moved = candidates[best], True
    return [
        {key: leader[key] for key in ("host", "container", "id", "addresses")}
        for cluster, leader in planned.items()
        if leader["id"] != leaders[cluster]["id"]
    ]


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {"_elastickv_leader_moves": leader_moves}
