# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Decides from the state of all hosts which nodes to start, and whether to create a new cluster.

Creating a second cluster by mistake cannot be repaired later, so the decision does not rely on variables or on the
order of the inventory. It uses the state of every host (data directory, marker, container) and the status of every
running node. The verdicts:

    FRESH        there is no data on any host              create the cluster, with the bootstrap flag on the first node
    INTERRUPTED  the first deployment is incomplete        continue; with the flag only if there is no cluster ID yet
    RUNNING      every node runs                           start nothing
    STOPPED      there is data, but no node runs           start all nodes, without the flag
    PARTIAL      some nodes run                            start the others, if each of them has its data
    CONFLICT     the data does not belong together         change nothing
    UNKNOWN      too few hosts can be examined             change nothing
    RESTORING    a restore or a recovery did not finish    change nothing

In an existing cluster, each host gets one `Standing` (`elastickv_evidence`), and RULES says what happens to it.

Nodes that are not members yet are only added when `scale` is set, which playbooks/scale.yml does. A node that has lost
its data is only replaced when it is named, because its disk may just not be mounted. The same holds for a machine that
returns with the data of a former cluster, whose place this one has taken in a restore or a recovery.

Nothing is changed while nodes of an earlier release run with a format that is too old (`elastickv_formats`).

The voters create the cluster, and the first deployment then adds the learners. Later, only `scale` promotes or demotes
a member whose elastickv_learner has changed.

The marker is a file that is written on every host once the cluster is healthy. If there is no marker on any host, the
first deployment is incomplete. The marker is outside of the data directory, so it also distinguishes a node that has
lost its disk from a new one.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from enum import Enum, auto
from typing import Any, NamedTuple

from ansible_collections.elastickv.cluster.plugins.filter.elastickv_evidence import (
    Evidence,
    Host,
    Members,
    Standing,
    cluster_ids,
    evidence_of,
    members_of,
    standing_of,
    voters_of,
)
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_formats import (
    has_old_data,
    raising_warnings,
    too_old,
)
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_restore import former_clusters, unfinished_lines
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_topology import names
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_encryption_state import locked_problem

FRESH = "FRESH"
RUNNING = "RUNNING"
STOPPED = "STOPPED"
PARTIAL = "PARTIAL"
INTERRUPTED = "INTERRUPTED"
CONFLICT = "CONFLICT"
UNKNOWN = "UNKNOWN"
RESTORING = "RESTORING"
MEANINGS = {
    RESTORING: "a restore did not finish",
    FRESH: "there is no cluster yet",
    INTERRUPTED: "a first deployment did not finish",
    RUNNING: "the cluster is running",
    STOPPED: "the whole cluster is stopped",
    PARTIAL: "a part of the cluster is running",
    CONFLICT: "the hosts contradict each other",
    UNKNOWN: "not enough is known about the hosts",
}

SCALE = "ansible-playbook elastickv.cluster.scale"


class Action(Enum):
    KEEP = auto()
    ADD = auto()
    REPLACE = auto()
    PROMOTE = auto()
    DEMOTE = auto()


class Rule(NamedTuple):
    action: Action
    if_named: Action
    """The action instead, if the host is in elastickv_replace."""
    without_scale: str = ""
    """Why playbooks other than scale.yml refuse the host."""


_NOT_ANY_MORE = "is not a {role} of cluster {cluster_id} any more; remove it from the inventory, or add it again"
RULES = {
    Standing.MEMBER: Rule(Action.KEEP, Action.KEEP),
    Standing.NEW: Rule(Action.ADD, Action.ADD, "is not a member of cluster {cluster_id} yet; add it"),
    # Its disk may only not be mounted, so `_about_replacing` refuses it unless it is named.
    Standing.LOST: Rule(Action.KEEP, Action.REPLACE),
    # An interrupted replacement may have removed the member, and left its data.
    Standing.REMOVED: Rule(Action.ADD, Action.REPLACE, _NOT_ANY_MORE),
    Standing.HALF_ADDED: Rule(Action.ADD, Action.ADD, _NOT_ANY_MORE),
    Standing.FUTURE_VOTER: Rule(
        Action.PROMOTE,
        Action.PROMOTE,
        "is a learner, but a voter in the inventory; correct elastickv_learner, or promote it",
    ),
    Standing.FUTURE_LEARNER: Rule(
        Action.DEMOTE,
        Action.DEMOTE,
        "is a voter, but a learner in the inventory; correct elastickv_learner, or demote it",
    ),
}


def decide(
    evidence: Sequence[Evidence],
    *,
    scale: bool = False,
    replace: str | Sequence[str] = (),
    former: Collection[str] = (),
) -> dict[str, Any]:
    """Return the verdict, and the hosts whose nodes to start, add, replace, promote, demote and migrate from format 0.

    The hosts in `renew` have data of an older format, and all get their new containers before any node starts.
    `replace` has the hosts whose nodes have lost their data, or have those of another cluster; these are also in
    `take_back`. `former` has the IDs of the clusters that are known to be former ones.
    """
    hosts, named = [Host.of(node) for node in evidence], names(replace)
    returned, cluster_id = _returned(hosts, named, former)
    if refusals := _not_taken_back(hosts, returned, named, cluster_id):
        return _decision(CONFLICT, cluster_id, refusals=refusals) | {"migrate": [], "renew": [], "take_back": []}
    hosts = [host.emptied() if host.name in returned else host for host in hosts]
    decision = _decide(hosts, scale, named)
    decision["take_back"] = returned if decision["proceed"] else []
    starting = [host for host in hosts if host.name in decision["start"]]
    decision["migrate"] = [host.name for host in starting if host.data.format_0 and host.has_data]
    decision["renew"] = [host.name for host in starting if has_old_data(host)]
    return decision


# ---- hosts of former clusters ---------------------------------------------------------------------------------------


def _returned(hosts: Sequence[Host], named: Sequence[str], former: Collection[str]) -> tuple[list[str], str]:
    """Return the hosts of other clusters, and the ID of the present one, if it is clear which that is."""
    present = [cluster for cluster in cluster_ids(hosts) if cluster not in former]
    if len(present) > 1:  # after a restore by hand, only the operator knows
        present = list(cluster_ids([host for host in hosts if host.name not in named]).keys() - former)
    if len(present) != 1:
        return [], ""
    others = [host for host in hosts if host.data.cluster_id != present[0]]
    return [host.name for host in others if cluster_ids([host]).keys() - present], present[0]


def _not_taken_back(hosts: Sequence[Host], returned: Sequence[str], named: Sequence[str], cluster_id: str) -> list[str]:
    refusals = []
    for host in (host for host in hosts if host.name in returned):
        if host.name not in named:
            refusals.append(
                f"{host.name}: belongs to a former cluster, whose place {cluster_id} has taken. Its clients work "
                "with other data, so keep them away. To move its data aside and add it to the present cluster: "
                f"{SCALE} -e elastickv_replace={','.join(returned)}"
            )
        elif not host.reachable:
            refusals.append(f"{host.why_missing}, so its node cannot be stopped; {host.remedy}")
    has_leader = any(host.answer.leads and host.answer.cluster_id == cluster_id for host in hosts)
    if returned and not refusals and not has_leader:
        refusals.append(
            f"{', '.join(returned)}: cannot be added while cluster {cluster_id} has no leader; first start its nodes: "
            f"ansible-playbook elastickv.cluster.start --limit 'elastickv:!{':!'.join(returned)}'"
        )
    return refusals


# ---- whether there is a cluster -------------------------------------------------------------------------------------


def _decide(hosts: Sequence[Host], scale: bool, named: Sequence[str]) -> dict[str, Any]:
    seen = [host for host in hosts if host.reachable]
    cluster_id = next(iter(cluster_ids(hosts)), "")
    if locked := [f"{host.name}: {locked_problem(host.data_path)}" for host in seen if host.data.state == "locked"]:
        return _decision(UNKNOWN, cluster_id, refusals=locked)
    if conflicts := list(_conflicts(hosts)):
        return _decision(CONFLICT, cluster_id, refusals=conflicts)
    if refusal := too_old(hosts):
        return _decision(RUNNING if all(host.runs for host in seen) else PARTIAL, cluster_id, refusals=[refusal])
    if not cluster_id:
        return _create(hosts)
    if not any(host.marker.cluster_id for host in seen) and not all(host.has_data for host in seen):
        return _continue_first_deployment(hosts, cluster_id)
    return _Cluster(hosts, cluster_id, named).decide(scale)


def _conflicts(hosts: Sequence[Host]) -> Iterator[str]:
    seen, ids = [host for host in hosts if host.reachable], cluster_ids(hosts)
    if len(ids) > 1:
        where = "; ".join(f"{cluster_id} at {', '.join(places)}" for cluster_id, places in sorted(ids.items()))
        yield (
            f"{(seen or hosts)[0].name}: the hosts have data of more than one cluster: {where}; "
            "correct the inventory; or, to move the data of some hosts aside and add them to the cluster of the "
            f"others: {SCALE} -e elastickv_replace=<hosts>"
        )
    for host in seen:
        if host.data.state == "foreign":
            yield (
                f"{host.name}: {host.data_path} is not a data directory of Elastickv ({host.data.why}); set another "
                "path or move it away"
            )
        for place, owner in (("data", host.data.node_id), ("marker", host.marker.node_id)):
            if owner and owner != host.id:
                yield (
                    f"{host.name}: its {place} belongs to node {owner}, but the inventory says {host.id}; "
                    "data can only be used with its node ID, so correct the inventory or move the data away"
                )
        if host.marker.unreadable:
            yield (
                f"{host.name}: the marker cannot be read ({host.marker.unreadable}); "
                "restore it from another node, or check the data directory and remove the marker"
            )


def _create(hosts: Sequence[Host]) -> dict[str, Any]:
    """There is no cluster on the reachable hosts, but there may be one on the others."""
    seen = [host for host in hosts if host.reachable]
    refusals = [
        f"{host.why_missing}, so it may have the data of an existing cluster; {host.remedy}, or remove the host from "
        "the inventory"
        for host in hosts
        if not host.reachable
    ]
    has_begun = any(host.runs or host.container != "absent" or host.data.state == "fresh" for host in seen)
    verdict = INTERRUPTED if has_begun else FRESH if seen else UNKNOWN
    return _decision(verdict, "", bootstrap=True, start=[host.name for host in seen], refusals=refusals)


def _continue_first_deployment(hosts: Sequence[Host], cluster_id: str) -> dict[str, Any]:
    refusals = [
        f"{host.why_missing}, and the other hosts do not show whether the first deployment has finished; {host.remedy}"
        for host in hosts
        if not host.reachable
    ]
    start = [host.name for host in hosts if host.reachable and not host.runs]
    return _decision(UNKNOWN if refusals else INTERRUPTED, cluster_id, start=start, refusals=refusals)


# ---- an existing cluster --------------------------------------------------------------------------------------------


class _Cluster:
    def __init__(self, hosts: Sequence[Host], cluster_id: str, named: Sequence[str]) -> None:
        self.hosts, self.id, self.named = hosts, cluster_id, named
        self.members: Members = members_of(hosts)
        self.standing = {host.name: standing_of(host, self.members, host.name in named) for host in hosts}
        self.unreachable = [host for host in hosts if not host.reachable]

    def having(self, *standings: Standing) -> list[Host]:
        return [host for host in self.hosts if self.standing[host.name] in standings]

    def action(self, host: Host) -> Action:
        standing = self.standing[host.name]
        if not host.reachable and standing is not Standing.LOST:
            return Action.KEEP
        return RULES[standing].if_named if host.name in self.named else RULES[standing].action

    def getting(self, *actions: Action) -> list[str]:
        """The leader is demoted last, so the leadership is transferred only once, and to a node that keeps its vote."""
        hosts = [host for host in self.hosts if self.action(host) in actions]
        return [host.name for host in sorted(hosts, key=lambda host: host.answer.leads and Action.DEMOTE in actions)]

    def decide(self, scale: bool) -> dict[str, Any]:
        runs = any(host.runs for host in self.hosts)
        if refusal := self._majority_lost():
            return _decision(PARTIAL if runs else STOPPED, self.id, refusals=[refusal])
        refusals = [
            *self._about_replacing(),
            *(self._too_few_successors() if scale else self._needing_scale()),
            *self._not_in_the_inventory(),
        ]
        joining = self.getting(Action.ADD, Action.REPLACE)
        start = [host.name for host in self.hosts if host.reachable and not host.runs and host.name not in joining]
        if not runs:
            refusals += self._while_stopped(joining)
            return _decision(STOPPED, self.id, start=start, refusals=refusals, warnings=raising_warnings(self.hosts))
        warnings = [f"{host.why_missing} and is not changed" for host in self.unreachable]
        if not refusals:
            warnings += [f"{host.name}: an earlier run has replaced it already" for host in self._named_but_whole()]
        return _decision(
            PARTIAL if start or refusals or joining else RUNNING,
            self.id,
            start=start,
            add=self.getting(Action.ADD),
            replace=self.getting(Action.REPLACE),
            promote=self.getting(Action.PROMOTE),
            demote=self.getting(Action.DEMOTE),
            refusals=refusals,
            warnings=warnings,
        )

    def _majority_lost(self) -> str:
        lost = self.having(Standing.LOST)
        voters = voters_of(self.members) or {host.id for host in self.hosts if not host.wants_learner}
        if not lost or 2 * sum(host.id in voters for host in lost) < len(voters):
            return ""
        return (
            f"{', '.join(host.name for host in lost)}: have lost their data. These are so many that the cluster cannot "
            "continue by itself. If their disks are only not mounted, mount them. If the data is lost for ever, see "
            "what the others have, and how to continue: ansible-playbook elastickv.cluster.recover"
        )

    def _named_but_whole(self) -> list[Host]:
        whole = self.having(Standing.MEMBER, Standing.FUTURE_VOTER, Standing.FUTURE_LEARNER)
        return [host for host in whole if host.reachable and host.name in self.named]

    def _about_replacing(self) -> Iterator[str]:
        lost = [host.name for host in self.having(Standing.LOST)]
        for name in lost:
            if name not in self.named:
                yield (
                    f"{name}: has lost the data of cluster {self.id} and must not vote before it is replaced: "
                    f"{SCALE} -e elastickv_replace={','.join(lost)}"
                )
        for host in self._named_but_whole():
            if not host.marker.replaced:
                name = host.name
                yield f"{name}: still has its data, so it is not replaced; remove {name} from elastickv_replace"
        for name in self.named:
            if name not in self.standing:
                yield f"{name}: is not in the inventory; correct elastickv_replace"

    def _needing_scale(self) -> Iterator[str]:
        for standing, rule in RULES.items():
            for host in self.having(standing) if rule.without_scale else ():
                text = rule.without_scale.format(cluster_id=self.id, role="member" if host.wants_learner else "voter")
                yield f"{host.name}: {text}: {SCALE}"

    def _too_few_successors(self) -> Iterator[str]:
        """No voter is demoted while one that is to take its place cannot be promoted."""
        wanted = [host for host in self.hosts if not host.wants_learner]
        missing = [host for host in wanted if not host.reachable and host.id not in voters_of(self.members)]
        for host in missing if self.having(Standing.FUTURE_LEARNER) else ():
            if host.id in self.members or missing == wanted:
                yield (
                    f"{host.why_missing}, so it cannot become a voter, and no voter is demoted; {host.remedy}, or set "
                    "elastickv_learner for it"
                )

    def _not_in_the_inventory(self) -> Iterator[str]:
        for node_id, member in self.members.items():
            if node_id not in {host.id for host in self.hosts}:
                yield (
                    f"{node_id}: is a member of cluster {self.id} at {member['address']}, but not in the inventory; "
                    f"add its host there, or remove it from the cluster: {SCALE} -e elastickv_remove={node_id}"
                )

    def _while_stopped(self, joining: Sequence[str]) -> Iterator[str]:
        for host in self.unreachable:
            yield f"{host.why_missing} while the whole cluster is stopped; {host.remedy}"
        for name in joining:
            yield (
                f"{name}: cannot be added while the whole cluster is stopped; start the others first: "
                "ansible-playbook elastickv.cluster.start"
            )


def _decision(
    verdict: str,
    cluster_id: str,
    *,
    bootstrap: bool = False,
    start: Sequence[str] = (),
    add: Sequence[str] = (),
    replace: Sequence[str] = (),
    promote: Sequence[str] = (),
    demote: Sequence[str] = (),
    refusals: Sequence[str] = (),
    warnings: Sequence[str] = (),
) -> dict[str, Any]:
    proceed = not refusals
    return {
        "verdict": verdict,
        "cluster_id": cluster_id,
        "proceed": proceed,
        "bootstrap": bootstrap and proceed,
        "start": list(start) if proceed else [],
        "add": list(add) if proceed else [],
        "replace": list(replace) if proceed else [],
        "promote": list(promote) if proceed else [],
        "demote": list(demote) if proceed else [],
        "refusals": list(refusals),
        "warnings": list(warnings),
    }


def decide_for(
    nodes: Sequence[Mapping[str, Any]],
    facts: Mapping[str, Any],
    status: Mapping[str, Any],
    scale: bool,
    replace: Any,
    restore_step: str = "",
) -> dict[str, Any]:
    """Decide with the results of elastickv_host (`facts`, by host) and of elastickv_info, and add `lines` to show."""
    decision = decide(evidence_of(nodes, facts, status), scale=scale, replace=replace, former=former_clusters(facts))
    if restore_step == "begin":  # whatever the hosts have is replaced
        decision |= _decision(decision["verdict"], decision["cluster_id"], add=list(facts))
    elif not restore_step and (refusals := unfinished_lines(facts)):
        decision |= _decision(RESTORING, "", refusals=refusals)
    decision["joining_ids"] = [node["id"] for node in nodes if node["host"] in decision["add"] + decision["replace"]]
    decision["changes_members"] = any(decision[step] for step in ("add", "replace", "promote", "demote"))
    cluster = f" ({decision['cluster_id']})" if decision["cluster_id"] else ""
    verdict = f"{decision['verdict']}: {MEANINGS[decision['verdict']]}{cluster}"
    return decision | {"lines": [] if restore_step == "begin" else [verdict, *decision["warnings"]]}


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {"_elastickv_decide_for": decide_for}
