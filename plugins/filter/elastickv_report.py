# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""The status of the cluster for operators, and what to do after a change of passwords."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping, Sequence
from typing import Any


def status_lines(
    status: Sequence[str], containers: Mapping[str, str], hosts: Sequence[Mapping[str, Any]] = ()
) -> list[str]:
    """Return the output of `elastickv status`, and the containers that do not run.

    When no node runs, `status` is empty. Then the cluster ID comes from `hosts`, the results of `elastickv_host`.
    """
    lines = list(status) or ["No node runs on a host that can be reached", f"cluster {_on_disk(hosts)}"]
    fine = ("running", "running (healthy)", "running (starting)")
    return lines + [f"{node_id}: {state}" for node_id, state in containers.items() if state not in fine]


def container_states(nodes: Sequence[Mapping[str, Any]], facts: Mapping[str, Any]) -> dict[str, str]:
    """Return the state of each container by node ID, from the results of `elastickv_host` by host."""

    def state(seen: Mapping[str, Any]) -> str:
        if not seen["reachable"]:
            return "the host cannot be reached"
        if not (container := seen["container"]):
            return "there is no container"
        return f"{container['status']} ({container['health']})" if container["health"] else str(container["status"])

    return {node["id"]: state(facts[node["host"]]) for node in nodes if node["host"] in facts}


def _on_disk(hosts: Sequence[Mapping[str, Any]]) -> str:
    """Return the cluster ID from the data directories and markers."""
    places = [host.get(place, {}) for host in hosts for place in ("marker", "data")]
    ids = sorted({place["cluster_id"] for place in places if place.get("cluster_id")})
    if ids:
        return " and ".join(ids)
    silent = any(host.get("unreachable") or not host.get("reachable", True) for host in hosts)
    return "unknown: a host cannot be reached" if silent else "not created"


def verify_problem(
    answers: Sequence[Mapping[str, Any]], nodes: Sequence[Mapping[str, Any]], hosts: Sequence[str]
) -> str:
    """Say what is wrong with the results of `elastickv_verify` on these hosts; empty when nothing is."""
    if len(answers) != len(hosts):
        return f"Only {len(answers)} of {len(hosts)} nodes were verified"
    wanted = {node["id"]: node["raft"] for node in nodes if node["host"] in hosts}
    # Hosts that --limit excludes may be members or not.
    excluded = {node["id"] for node in nodes} - set(wanted)
    for answer in answers:
        if {voter: address for voter, address in answer["voters"].items() if voter not in excluded} != wanted:
            return (
                f"The voters are {dict(answer['voters'])}, but the inventory contains {wanted}; "
                "add the missing nodes: ansible-playbook elastickv.cluster.scale"
            )
    leaders = {host: answer["leader"] or "no leader" for host, answer in zip(hosts, answers, strict=True)}
    if len(set(leaders.values())) > 1 or answers[0]["leader"] not in [node["raft"] for node in nodes]:
        return f"The nodes have different leaders: {leaders}; see why: ansible-playbook elastickv.cluster.status"
    return ""


def valid_credentials(keys: Sequence[str], has_password: bool, previous: int, excluded: Sequence[str]) -> list[str]:
    """Say which credentials are valid and what to do next. `previous` is the number of previous Redis passwords, and
    `excluded` are the hosts that were not changed."""
    valid = ["the current Redis password"] if has_password else []
    valid += [f"{previous} previous Redis password{'s' if previous > 1 else ''}"] if previous else []
    valid += [f"the access key {key}" for key in sorted(keys)]
    lines = [f"Valid are {', '.join(valid)}, and no others"]
    if previous:
        lines.append(
            "Next, change the clients to elastickv_redis_password. When none of them uses a previous password, remove "
            "elastickv_redis_previous_passwords from the inventory and run this playbook again"
        )
    if len(keys) > 1:
        lines.append(
            "When no client uses an access key any more, remove it from elastickv_dynamo_credentials and run this "
            "playbook again"
        )
    if excluded:
        lines.append(f"Not changed: {', '.join(excluded)}. Run this playbook again when these nodes are running")
    return lines


def survivors(hosts: Sequence[str], hostvars: Mapping[str, Any], inspected: str, checked: str) -> dict[str, Any]:
    """Choose the node with the newest data, or say in `refusal` why the cluster must not be recovered.

    `inspected` and `checked` are the variables with the results of `elastickv inspect --json` and of `elastickv_host`.
    As in an election, the highest term of the last log entry decides, and then its index.
    """
    usable, texts, unknown = {}, {}, []
    clusters: dict[str, list[str]] = {}
    for host in hosts:
        result = hostvars[host][inspected]
        if result.get("rc") != 0:
            error = result.get("stderr") or result.get("msg", "")
            damaged = result.get("rc") == 1 and "damaged" in error
            if hostvars[host][checked]["data"]["state"] == "member" and not damaged:
                unknown.append(host)
            texts[host] = f"{'the data cannot be inspected' if host in unknown else 'no usable data'}: {error}"
            continue
        data = json.loads(result["stdout"])
        # A node that was started on an empty disk may have received the ID of the cluster, but nothing else.
        if not data["cluster_id"] or not data["last_index"]:
            texts[host] = "no usable data: the log is empty"
            continue
        clusters.setdefault(data["cluster_id"], []).append(host)
        texts[host] = f"cluster {data['cluster_id']} up to log entry {data['last_index']} of term {data['last_term']}"
        if data["lost"]:
            texts[host] += f", but a part is lost: {data['lost']}"
        else:
            usable[host] = data
    best = max(usable, key=lambda host: (usable[host]["last_term"], usable[host]["last_index"]), default="")
    refusal = ""
    if unknown:
        refusal = (
            f"The data on {', '.join(unknown)} cannot be inspected, and it may be the newest. Correct the error above, "
            "for example by loading the image there, and run the same command again. To give this data up, exclude "
            f"these hosts with --limit, too: 'elastickv:!{':!'.join(unknown)}'"
        )
    elif len(clusters) > 1:
        where = "; ".join(f"{cluster} on {', '.join(names)}" for cluster, names in clusters.items())
        refusal = (
            f"The hosts have data of more than one cluster: {where}. Exclude the hosts of the clusters that you do not "
            "want to continue with --limit, and run the command again"
        )
    elif not best:
        refusal = "No host has usable data; restore a backup (docs/disasters.md)"
    elif len(usable) > len(usable[best]["members"]) // 2 > 0:
        refusal = "Most nodes have their data, so nothing is lost. Start them: ansible-playbook elastickv.cluster.start"
    if refusal:
        best = ""
    chosen = usable.get(best, {"cluster_id": "", "last_index": 0})
    return {
        "host": best,
        "cluster_id": chosen["cluster_id"],
        "last_index": chosen["last_index"],
        "refusal": refusal,
        "table": [f"{host}: {text}{' (the newest data)' if host == best else ''}" for host, text in texts.items()],
    }


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {
            "elastickv_container_states": container_states,
            "elastickv_status_lines": status_lines,
            "elastickv_verify_problem": verify_problem,
            "elastickv_survivors": survivors,
            "elastickv_valid_credentials": valid_credentials,
        }
