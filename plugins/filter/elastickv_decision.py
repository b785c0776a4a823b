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

Nodes that are not members yet are only added when `scale` is set, which playbooks/scale.yml does. A node that has lost
its data is only replaced when it is named, because its disk may just not be mounted. The same holds for a machine that
returns with the data of a former cluster, whose place this one has taken in a restore or a recovery.

The voters create the cluster, and the first deployment then adds the learners. Later, only `scale` promotes or demotes
a member whose elastickv_learner has changed.

The marker is a file that is written on every host once the cluster is healthy. If there is no marker on any host, the
first deployment is incomplete. The marker is outside of the data directory, so it also distinguishes a node that has
lost its disk from a new one.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from typing import Any

from ansible_collections.elastickv.cluster.plugins.filter.elastickv_restore import former_clusters, unfinished_lines
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_topology import names
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_codes as codes

FRESH, RUNNING, STOPPED, PARTIAL, INTERRUPTED, CONFLICT, UNKNOWN = (
    "FRESH", "RUNNING", "STOPPED", "PARTIAL", "INTERRUPTED", "CONFLICT", "UNKNOWN",
)  # fmt: skip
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

Evidence = Mapping[str, Any]
"""The state of one node: host, id, address, learner, reachable, excluded; data {state, node_id, cluster_id, format_0};
marker {cluster_id, node_id, replaced}; container {state: absent|running|stopped}; live {reachable, cluster_id, problem,
configuration_index, members}."""


def decide(
    evidence: Sequence[Evidence],
    *,
    scale: bool = False,
    replace: str | Sequence[str] = (),
    former: Collection[str] = (),
) -> dict[str, Any]:
    """Return the verdict, and the hosts whose nodes to start, add, replace, promote, demote and migrate from format 0.

    `replace` has the hosts whose nodes have lost their data, or have those of another cluster; these are also in
    `take_back`. `former` has the IDs of the clusters that are known to be former ones.
    """
    returned, cluster_id = _returned(evidence, names(replace), former)
    if refusals := _not_taken_back(evidence, returned, names(replace), cluster_id):
        return _decision(CONFLICT, cluster_id, refusals=refusals) | {"migrate": [], "take_back": []}
    nothing = {"data": {"state": "empty"}, "marker": {}, "container": {"state": "absent"}, "live": {}}
    evidence = [{**node, **nothing} if node["host"] in returned else node for node in evidence]
    decision = _decide(evidence, scale, replace)
    decision["take_back"] = returned if decision["proceed"] else []
    old = [node["host"] for node in evidence if node["data"].get("format_0") and _data(node) == "member"]
    return decision | {"migrate": [host for host in old if host in decision["start"]]}


def _returned(evidence: Sequence[Evidence], replaced: Sequence[str], former: Collection[str]) -> tuple[list[str], str]:
    """Return the hosts of other clusters, and the ID of the present one, if it is clear which that is."""
    ids = _cluster_ids(evidence)
    present = [cluster for cluster in ids if cluster not in former]
    if len(present) > 1:  # after a restore by hand, only the operator knows
        present = list(_cluster_ids([node for node in evidence if node["host"] not in replaced]).keys() - former)
    if len(present) != 1:
        return [], ""
    others = [node for node in evidence if node["data"].get("cluster_id") != present[0]]
    return [node["host"] for node in others if _cluster_ids([node]).keys() - present], present[0]


def _not_taken_back(
    evidence: Sequence[Evidence], returned: Sequence[str], replaced: Sequence[str], cluster_id: str
) -> list[str]:
    refusals = []
    for node in (node for node in evidence if node["host"] in returned):
        if node["host"] not in replaced:
            refusals.append(
                f"{node['host']}: belongs to a former cluster, whose place {cluster_id} has taken. Its clients work "
                "with other data, so keep them away. To move its data aside and add it to the present cluster: "
                f"ansible-playbook elastickv.cluster.scale -e elastickv_replace={','.join(returned)}"
            )
        elif not node["reachable"]:
            refusals.append(f"{_missing(node)}, so its node cannot be stopped; {_remedy(node)}")
    leaders = [node["live"] for node in evidence if node.get("live", {}).get("state") == "leader"]
    if returned and not refusals and all(leader["cluster_id"] != cluster_id for leader in leaders):
        refusals.append(
            f"{', '.join(returned)}: cannot be added while cluster {cluster_id} has no leader; first start its nodes: "
            f"ansible-playbook elastickv.cluster.start --limit 'elastickv:!{':!'.join(returned)}'"
        )
    return refusals


def _decide(evidence: Sequence[Evidence], scale: bool, replace: str | Sequence[str]) -> dict[str, Any]:
    replaced = names(replace)
    seen = [node for node in evidence if node["reachable"]]
    unreachable = [node for node in evidence if not node["reachable"]]
    ids = _cluster_ids(evidence)
    conflicts = _conflicts(seen, ids)
    cluster_id = next(iter(ids), "")
    marked = [node for node in seen if node.get("marker", {}).get("cluster_id")]
    running = [node for node in evidence if _runs(node)]
    missing = [node for node in seen if not _runs(node)]
    start = [node["host"] for node in missing]

    if conflicts:
        return _decision(CONFLICT, cluster_id, refusals=conflicts)

    if old := [node["host"] for node in running if node["data"].get("format_0")]:
        refusal = (
            f"{', '.join(old)}: run a release with data of format 0, which cannot be in one cluster with newer "
            "releases. The whole cluster has to stop once. Then this playbook migrates the data and starts it "
            "(docs/upgrades.md). To stop it: ansible-playbook elastickv.cluster.stop"
        )
        return _decision(PARTIAL if missing else RUNNING, cluster_id, refusals=[refusal])

    if not cluster_id:
        # There is no cluster on the reachable hosts, but there may be one on the others.
        refusals = [
            f"{_missing(node)}, so it may have the data of an existing cluster; {_remedy(node)}, or remove the host "
            "from the inventory"
            for node in unreachable
        ]
        begun = any(_runs(node) or node["container"]["state"] != "absent" or _data(node) == "fresh" for node in seen)
        verdict = INTERRUPTED if begun else FRESH if seen else UNKNOWN
        return _decision(verdict, "", bootstrap=True, start=[n["host"] for n in seen], refusals=refusals)

    with_data = [node for node in seen if _data(node) == "member"]
    complete = len(with_data) == len(seen)
    if not marked and not complete:
        refusals = [
            f"{_missing(node)}, and the other hosts do not show whether the first deployment has finished; "
            f"{_remedy(node)}"
            for node in unreachable
        ]
        return _decision(UNKNOWN if unreachable else INTERRUPTED, cluster_id, start=start, refusals=refusals)

    members = _members(evidence)
    empty = [node for node in evidence if (node["reachable"] and _data(node) != "member") or _reports_loss(node)]
    voters = {node_id for node_id, member in members.items() if member["suffrage"] == "voter"}
    learners = [node for node in evidence if node["id"] in members.keys() - voters]
    staying = [node for node in learners if node.get("learner")]
    # A learner that is being added has a container, although it may have no data yet.
    known = voters | {node["id"] for node in staying if node["container"]["state"] == "absent"}
    lost = [node for node in empty if node["marker"].get("cluster_id") or _reports_loss(node) or node["id"] in known]
    new = [node for node in empty if node not in lost]
    sound = [node for node in seen if node not in empty]
    settled = [node for node in sound if _runs(node) and node["marker"] and node["host"] not in replaced]
    promote = [node for node in settled if node in learners and node not in staying]
    demote = [node for node in sound if node.get("learner") and node["id"] in voters]
    # A node that was removed, or whose addition was interrupted while it received the data.
    removed = [n for n in evidence if members and n["id"] not in voters and n not in (*empty, *staying, *promote)]
    lost_hosts = [node["host"] for node in lost]
    voting = voters or {node["id"] for node in evidence if not node.get("learner")}
    if lost and 2 * len([node for node in lost if node["id"] in voting]) >= len(voting):
        refusal = (
            f"{', '.join(lost_hosts)}: have lost their data. These are so many that the cluster cannot continue by "
            "itself. If their disks are only not mounted, mount them. If the data is lost for ever, see what the "
            "others have, and how to continue: ansible-playbook elastickv.cluster.recover"
        )
        return _decision(PARTIAL if running else STOPPED, cluster_id, refusals=[refusal])
    refusals = [
        f"{host}: has lost the data of cluster {cluster_id} and must not vote before it is replaced: "
        f"ansible-playbook elastickv.cluster.scale -e elastickv_replace={','.join(lost_hosts)}"
        for host in lost_hosts
        if host not in replaced
    ]
    whole = [node for node in seen if node["host"] in replaced and node not in (*empty, *removed)]
    refusals += [
        f"{node['host']}: still has its data, so it is not replaced; remove {node['host']} from elastickv_replace"
        for node in whole
        if not node["marker"].get("replaced")
    ]
    refusals += [
        f"{host}: is not in the inventory; correct elastickv_replace"
        for host in replaced
        if host not in {node["host"] for node in evidence}
    ]
    if not scale:
        refusals += [
            f"{node['host']}: is not a member of cluster {cluster_id} yet; add it: "
            "ansible-playbook elastickv.cluster.scale"
            for node in new
        ]
        refusals += [
            f"{node['host']}: is not a {'member' if node.get('learner') else 'voter'} of cluster {cluster_id} any "
            "more; remove it from the inventory, or add it again: ansible-playbook elastickv.cluster.scale"
            for node in removed
        ]
        refusals += [
            f"{node['host']}: is a {now}, but a {wanted} in the inventory; correct elastickv_learner, or {verb} it: "
            "ansible-playbook elastickv.cluster.scale"
            for nodes, now, wanted, verb in (
                (promote, "learner", "voter", "promote"),
                (demote, "voter", "learner", "demote"),
            )
            for node in nodes
        ]
    elif demote:
        refusals += _too_few_successors(evidence, members, voters)
    refusals += [
        f"{node_id}: is a member of cluster {cluster_id} at {member['address']}, but not in the inventory; add its "
        "host there, or remove it from the cluster: "
        f"ansible-playbook elastickv.cluster.scale -e elastickv_remove={node_id}"
        for node_id, member in members.items()
        if node_id not in {node["id"] for node in evidence}
    ]
    # An interrupted replacement may have removed the member, and left its data.
    outside = [node for node in removed if node["reachable"] and node["id"] not in members]
    replacing = [node["host"] for node in (*lost, *outside) if node["host"] in replaced]
    joining = [node["host"] for node in (*new, *removed) if node["reachable"] and node["host"] not in replacing]
    start = [host for host in start if host not in (*joining, *replacing)]
    warnings = [f"{_missing(node)} and is not changed" for node in unreachable]
    warnings += [f"{node['host']}: an earlier run has replaced it already" for node in whole if not refusals]
    if not running:
        refusals += [f"{_missing(node)} while the whole cluster is stopped; {_remedy(node)}" for node in unreachable]
        refusals += [
            f"{host}: cannot be added while the whole cluster is stopped; start the others first: "
            "ansible-playbook elastickv.cluster.start"
            for host in (*joining, *replacing)
        ]
        return _decision(STOPPED, cluster_id, start=start, refusals=refusals)
    verdict = PARTIAL if start or refusals or joining or replacing else RUNNING
    # So the leadership is transferred only once, and to a node that keeps its vote.
    demote.sort(key=lambda node: node["live"].get("state") == "leader")
    return _decision(
        verdict,
        cluster_id,
        start=start,
        add=joining,
        replace=replacing,
        promote=[node["host"] for node in promote],
        demote=[node["host"] for node in demote],
        refusals=refusals,
        warnings=warnings,
    )


def _too_few_successors(evidence: Sequence[Evidence], members: Collection[str], voters: Collection[str]) -> list[str]:
    """No voter is demoted while one that is to take its place cannot be promoted."""
    wanted = [node for node in evidence if not node.get("learner")]
    missing = [node for node in wanted if not node["reachable"] and node["id"] not in voters]
    return [
        f"{_missing(node)}, so it cannot become a voter, and no voter is demoted; {_remedy(node)}, or set "
        "elastickv_learner for it"
        for node in missing
        if node["id"] in members or missing == wanted
    ]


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


def _missing(node: Evidence) -> str:
    return f"{node['host']}: {'is excluded by --limit' if node.get('excluded') else 'cannot be reached'}"


def _remedy(node: Evidence) -> str:
    return "omit --limit" if node.get("excluded") else "repair the connection"


def _data(node: Evidence) -> str:
    return str(node["data"]["state"])


def _reports_loss(node: Evidence) -> bool:
    """Report whether the node itself says that it has lost data.

    The files do not show this: a node that was started on an empty disk gets its cluster's ID from another member.
    """
    return codes.problem_code(node.get("live", {})) in (codes.AMNESIAC, codes.LOST_LOG)


def _runs(node: Evidence) -> bool:
    return bool(node.get("live", {}).get("reachable")) or (
        bool(node["reachable"]) and node["container"]["state"] == "running"
    )


def _members(evidence: Sequence[Evidence]) -> dict[str, Mapping[str, str]]:
    """Return each member by ID, from the node with the newest configuration."""
    live = [node["live"] for node in evidence if node.get("live", {}).get("members")]
    if not live:
        return {}
    newest = max(live, key=lambda report: int(report["configuration_index"]))
    return {member["id"]: member for member in newest["members"]}


def _cluster_ids(evidence: Sequence[Evidence]) -> dict[str, list[str]]:
    """Return all cluster IDs that exist on the hosts, and where."""
    found: dict[str, list[str]] = {}
    for node in evidence:
        for place in ("data", "marker", "live"):
            cluster_id = node.get(place, {}).get("cluster_id")
            if cluster_id:
                found.setdefault(cluster_id, []).append(f"{node['host']} ({place})")
    return found


def _conflicts(seen: Sequence[Evidence], ids: Mapping[str, Sequence[str]]) -> list[str]:
    texts = []
    if len(ids) > 1:
        where = "; ".join(f"{cluster_id} at {', '.join(places)}" for cluster_id, places in sorted(ids.items()))
        texts.append(
            f"{seen[0]['host']}: the hosts have data of more than one cluster: {where}; "
            "correct the inventory; or, to move the data of some hosts aside and add them to the cluster of the "
            "others: ansible-playbook elastickv.cluster.scale -e elastickv_replace=<hosts>"
        )
    for node in seen:
        if _data(node) == "foreign":
            texts.append(
                f"{node['host']}: {node.get('data_path', 'the data directory')} is not a data directory of Elastickv "
                f"({node['data'].get('why', 'unreadable')}); set another path or move it away"
            )
        for place in ("data", "marker"):
            owner = node.get(place, {}).get("node_id")
            if owner and owner != node["id"]:
                texts.append(
                    f"{node['host']}: its {place} belongs to node {owner}, but the inventory says {node['id']}; "
                    "data can only be used with its node ID, so correct the inventory or move the data away"
                )
        if node.get("marker", {}).get("unreadable"):
            texts.append(
                f"{node['host']}: the marker cannot be read ({node['marker']['unreadable']}); "
                "restore it from another node, or check the data directory and remove the marker"
            )
    return texts


def decide_for(
    nodes: Sequence[Mapping[str, Any]],
    facts: Mapping[str, Any],
    status: Mapping[str, Any],
    scale: bool,
    replace: Any,
    restore_step: str = "",
) -> dict[str, Any]:
    """Decide with the results of elastickv_host (`facts`, by host) and of elastickv_info, and add `lines` to show.

    A host without facts, which --limit excludes, is treated like one that cannot be reached.
    """
    live = {report["id"]: report for report in status["nodes"]}
    evidence = []
    for node in nodes:
        seen = facts.get(node["host"], {})
        container = seen.get("container")
        evidence.append(
            {
                **node,
                "reachable": seen.get("reachable", False),
                "excluded": node["host"] not in facts,
                "data": seen.get("data", {"state": "unknown"}),
                "marker": seen.get("marker", {}),
                "container": {"state": "absent" if not container else "running" if container["running"] else "stopped"},
                "live": live.get(node["id"], {"reachable": False}),
            }
        )
    decision = decide(evidence, scale=scale, replace=replace, former=former_clusters(facts))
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
        return {"elastickv_decide": decide, "elastickv_decide_for": decide_for}
