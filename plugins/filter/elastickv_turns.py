# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Chooses which host is asked about the cluster or acts for its machine, and in which order nodes may be stopped."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from ansible_collections.elastickv.cluster.plugins.filter.elastickv_topology import learner_ids
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_codes as codes

Node = Mapping[str, Any]
Status = Mapping[str, Any]

_OF_THE_TASK = ("item", "invocation", "ansible_loop_var", "ansible_index_var", "ansible_facts", "ask_another", "why")


def candidates(nodes: Sequence[Node], last: str, avoid: Sequence[str], facts: Mapping[str, Any]) -> list[Node]:
    """Return the nodes to ask: first the host that has answered last, and at the end the IDs in `avoid`. Nodes that do
    not run according to `facts`, the results of elastickv_host by host, are left out."""
    possible = [n for n in nodes if n["host"] not in facts or facts[n["host"]].get("container", {}).get("running")]
    return sorted(possible, key=lambda node: (node["id"] in avoid, node["host"] != last))


def answer(results: Sequence[Mapping[str, Any]], nodes: Sequence[Node]) -> dict[str, Any]:
    """Return the `status` and who was `asked`, from a loop of elastickv_info."""
    answers = sorted(
        (result for result in results if "problems" in result), key=lambda result: bool(result.get("ask_another"))
    )
    if answers:
        status = {key: value for key, value in answers[0].items() if key not in _OF_THE_TASK and key[0] != "_"}
        asked = {"host": answers[0]["item"]["host"], "program": status.pop("program")}
        return {"status": status, "asked": asked}
    status = {
        "message": "No node runs on a host that can be reached",
        "problems": ["no node runs"],
        "silent": [node["id"] for node in nodes],
        **dict.fromkeys(("leader", "leader_address", "silent_leader", "cluster_id"), ""),
        **dict.fromkeys(("term", "quorum", "can_lose"), 0),
        **{name: [] for name in ("cluster_ids", "members", "answering", "intact", "nodes", "lines")},
    }
    return {"status": status, "asked": {}}


def broken(status: Status) -> list[str]:
    """Return the IDs of the nodes that do not answer or have a problem."""
    return [*status["silent"], *(node["id"] for node in status["nodes"] if node.get("problem"))]


def otherwise_healthy(status: Status) -> bool:
    """Return whether all problems of the cluster, if it has any, are about nodes that do not answer."""
    return set(codes.nodes_of_problems(status)) <= set(status["silent"])


def turns(nodes: Sequence[Node], status: Status) -> list[Node]:
    """Sort nodes that are to be changed: broken ones first, and the leader last."""
    return sorted(nodes, key=lambda node: (node["id"] not in broken(status), node["id"] == status["leader"]))


def without(status: Status, stopped: Sequence[str]) -> str:
    """Say why the cluster has no quorum without the nodes with these IDs; empty when it has one, or for learners."""
    voters = [member["id"] for member in status["members"] if member["suffrage"] == "voter"]
    left = [voter for voter in voters if voter in status["intact"] and voter not in stopped]
    if len(left) >= status["quorum"] or set(stopped) <= set(learner_ids(status)):
        return ""
    return (
        f"Without {', '.join(stopped)} only {len(left)} of {len(voters)} voters would answer, "
        f"and {status['quorum']} are needed"
    )


def drill_problem(
    stopped: Sequence[str],
    hosts: Sequence[str],
    chosen: Sequence[str],
    beyond_quorum: bool,
    learners: Sequence[str] = (),
) -> str:
    """Say why a drill cannot stop these hosts; empty when it can. `chosen` are the hosts of the play."""
    tolerated = (len(hosts) - len(learners) - 1) // 2
    if len(chosen) != len(hosts):
        return "a drill needs all hosts, so omit --limit"
    if not stopped:
        return "this cluster tolerates no failure"
    if set(stopped) - set(hosts):
        return "use hosts of the inventory"
    if len(set(stopped) - set(learners)) > tolerated and not beyond_quorum:
        return f"the cluster tolerates only {tolerated}; set elastickv_drill_beyond_quorum to test it without a quorum"
    return ""


def one_per_machine(hosts: Sequence[str], hostvars: Mapping[str, Any]) -> list[str]:
    """Return the first host of each machine among those that have answered elastickv_host in this run."""
    first: dict[str, str] = {}
    for host in hosts:
        own = hostvars[host]
        if own.get("_elastickv_host", {}).get("reachable"):
            first.setdefault(str(own.get("elastickv_machine") or host), host)
    return list(first.values())


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {
            "_elastickv_candidates": candidates,
            "_elastickv_answer": answer,
            "_elastickv_broken": broken,
            "_elastickv_otherwise_healthy": otherwise_healthy,
            "_elastickv_turns": turns,
            "_elastickv_without": without,
            "_elastickv_drill_problem": drill_problem,
            "_elastickv_one_per_machine": one_per_machine,
        }
