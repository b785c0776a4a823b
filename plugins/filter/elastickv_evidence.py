# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""What is known about each host, and where the host stands in an existing cluster."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum, auto
from typing import Any

from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_codes as codes
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_docker import RELEASE_LABEL

Evidence = Mapping[str, Any]
"""The state of one node, as the filters take it: host, id, address, learner, reachable, excluded; data {state, node_id,
cluster_id, format_version, format_0}; marker {cluster_id, node_id, replaced}; container {state: absent|running|stopped,
release}; live {reachable, cluster_id, problem_code, configuration_index, members, version, format_version}."""
Members = Mapping[str, Mapping[str, str]]
"""The address and the suffrage of each member, by its ID."""


@dataclass(frozen=True)
class Data:
    """The data directory."""

    state: str = "empty"
    """absent, empty, fresh (of no cluster yet), member, foreign, locked, or unknown."""
    node_id: str = ""
    cluster_id: str = ""
    format_version: int = 0
    """0 if it is not known."""
    format_0: bool = False
    why: str = "unreadable"
    """Why it is foreign."""


@dataclass(frozen=True)
class Marker:
    """The file that every host gets when the cluster is healthy. It also outlasts the loss of the data disk."""

    exists: bool = False
    node_id: str = ""
    cluster_id: str = ""
    replaced: bool = False
    unreadable: str = ""


@dataclass(frozen=True)
class Answer:
    """What the running node says."""

    exists: bool = False
    cluster_id: str = ""
    leads: bool = False
    has_lost_data: bool = False
    """The files do not show this: a node that was started on an empty disk gets its cluster's ID from a member."""
    configuration_index: int = 0
    members: Members = field(default_factory=dict)
    release: str = ""
    format_version: int = 0


@dataclass(frozen=True)
class Host:
    name: str
    id: str
    reachable: bool
    excluded: bool
    wants_learner: bool
    """According to the inventory."""
    data_path: str
    container: str = "absent"
    """absent, running or stopped."""
    container_release: str = ""
    data: Data = Data()
    marker: Marker = Marker()
    answer: Answer = Answer()

    @classmethod
    def of(cls, node: Evidence) -> Host:
        data, marker, live = node["data"], node.get("marker", {}), node.get("live", {})
        return cls(
            name=node["host"],
            id=node["id"],
            reachable=bool(node["reachable"]),
            excluded=bool(node.get("excluded")),
            wants_learner=bool(node.get("learner")),
            data_path=node.get("data_path", "the data directory"),
            container=node["container"]["state"],
            container_release=node["container"].get("release", ""),
            data=Data(
                state=data["state"],
                node_id=data.get("node_id") or "",
                cluster_id=data.get("cluster_id") or "",
                format_version=int(data.get("format_version") or 0),
                format_0=bool(data.get("format_0")),
                why=data.get("why", "unreadable"),
            ),
            marker=Marker(
                exists=bool(marker),
                node_id=marker.get("node_id") or "",
                cluster_id=marker.get("cluster_id") or "",
                replaced=bool(marker.get("replaced")),
                unreadable=marker.get("unreadable") or "",
            ),
            answer=Answer(
                exists=bool(live.get("reachable")),
                cluster_id=live.get("cluster_id") or "",
                leads=live.get("state") == "leader",
                has_lost_data=live.get("problem_code") in (codes.AMNESIAC, codes.LOST_LOG),
                configuration_index=int(live.get("configuration_index") or 0),
                members={member["id"]: member for member in live.get("members") or ()},
                release=live.get("version") or "",
                format_version=int(live.get("format_version") or 0),
            ),
        )

    def emptied(self) -> Host:
        """Return this host as it is when its node is removed, and its data are moved aside."""
        return Host(self.name, self.id, self.reachable, self.excluded, self.wants_learner, self.data_path)

    @property
    def runs(self) -> bool:
        return self.answer.exists or (self.reachable and self.container == "running")

    @property
    def has_data(self) -> bool:
        return self.data.state == "member"

    @property
    def why_missing(self) -> str:
        return f"{self.name}: {'is excluded by --limit' if self.excluded else 'cannot be reached'}"

    @property
    def remedy(self) -> str:
        return "omit --limit" if self.excluded else "repair the connection"


def evidence_of(
    nodes: Sequence[Mapping[str, Any]], facts: Mapping[str, Any], status: Mapping[str, Any]
) -> list[Evidence]:
    """Combine the results of elastickv_host (`facts`, by host) and of elastickv_info.

    A host without facts, which --limit excludes, is treated like one that cannot be reached.
    """
    live = {report["id"]: report for report in status["nodes"]}
    evidence: list[Evidence] = []
    for node in nodes:
        seen = facts.get(node["host"], {})
        container = seen.get("container") or {}
        evidence.append(
            {
                **node,
                "reachable": seen.get("reachable", False),
                "excluded": node["host"] not in facts,
                "data": seen.get("data", {"state": "unknown"}),
                "marker": seen.get("marker", {}),
                "container": {
                    "state": "absent" if not container else "running" if container["running"] else "stopped",
                    "release": container.get("settings", {}).get("labels", {}).get(RELEASE_LABEL, ""),
                },
                "live": live.get(node["id"], {"reachable": False}),
            }
        )
    return evidence


def cluster_ids(hosts: Sequence[Host]) -> dict[str, list[str]]:
    """Return all cluster IDs that exist on the hosts, and where."""
    found: dict[str, list[str]] = {}
    for host in hosts:
        places = {"data": host.data.cluster_id, "marker": host.marker.cluster_id, "live": host.answer.cluster_id}
        for place, cluster_id in places.items():
            if cluster_id:
                found.setdefault(cluster_id, []).append(f"{host.name} ({place})")
    return found


def members_of(hosts: Sequence[Host]) -> Members:
    """Return the members according to the node with the newest configuration; none if no node answers."""
    answers = [host.answer for host in hosts if host.answer.members]
    return max(answers, key=lambda answer: answer.configuration_index, default=Answer()).members


def voters_of(members: Members) -> set[str]:
    return {node_id for node_id, member in members.items() if member["suffrage"] == "voter"}


class Standing(Enum):
    """Where a host stands in an existing cluster. Each host has exactly one."""

    MEMBER = auto()
    """It is what the inventory says, as far as can be seen."""
    NEW = auto()
    """It has no data, and never had any."""
    LOST = auto()
    """It had data, and has lost them."""
    REMOVED = auto()
    """It has data, but was removed from the cluster."""
    HALF_ADDED = auto()
    """It is to vote, but its addition was interrupted while it received the data as a learner."""
    FUTURE_VOTER = auto()
    """It is a learner, and a voter in the inventory."""
    FUTURE_LEARNER = auto()
    """It is a voter, and a learner in the inventory."""


def standing_of(host: Host, members: Members, is_named: bool) -> Standing:
    """`is_named` says whether the host is in elastickv_replace."""
    votes = host.id in voters_of(members)
    learns = host.id in members and not votes
    if host.answer.has_lost_data:
        return Standing.LOST
    if host.reachable and not host.has_data:
        # Replacing it again would discard the part of the snapshot that it has received.
        if learns and host.marker.replaced and host.data.state == "fresh" and host.container != "absent":
            return Standing.HALF_ADDED
        # A learner that is being added has a container, although it may have no data yet.
        was_learner = learns and host.wants_learner and host.container == "absent"
        return Standing.LOST if host.marker.cluster_id or votes or was_learner else Standing.NEW
    if votes:
        return Standing.FUTURE_LEARNER if host.wants_learner and host.reachable else Standing.MEMBER
    if not members or (learns and host.wants_learner):
        return Standing.MEMBER
    if not learns:
        return Standing.REMOVED
    is_settled = host.reachable and host.runs and host.marker.exists and not is_named
    return Standing.FUTURE_VOTER if is_settled else Standing.HALF_ADDED


class FilterModule:
    def filters(self) -> dict[str, Any]:
        return {}
