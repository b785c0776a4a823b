# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""The status of the cluster for operators, and what to do after a change of passwords."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from ansible_collections.elastickv.cluster.plugins.filter.elastickv_flags import extra_flags
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_restore import unfinished_lines
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_topology import bracketed, mapping, voters
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_encryption_state import locked_problem
from jinja2 import pass_context


def status_lines(
    status: Sequence[str],
    containers: Mapping[str, str],
    hosts: Sequence[Mapping[str, Any]] = (),
    facts: Mapping[str, Any] | None = None,
) -> list[str]:
    """Return the output of `elastickv status`, and the containers that do not run.

    When no node runs, `status` is empty. Then the cluster ID comes from `hosts`, the results of `elastickv_host`.
    `facts` has them by host.
    """
    lines = list(status) or ["No node runs on a host that can be reached", f"cluster {_on_disk(hosts)}"]
    fine = ("running", "running (healthy)", "running (starting)")
    lines += [f"{node_id}: {state}" for node_id, state in containers.items() if state not in fine]
    return [*lines, *unfinished_lines(facts or {})]


def container_states(nodes: Sequence[Mapping[str, Any]], facts: Mapping[str, Any]) -> dict[str, str]:
    """Return the state of each container by node ID, from the results of `elastickv_host` by host."""

    def state(node: Mapping[str, Any], seen: Mapping[str, Any]) -> str:
        if not seen["reachable"]:
            return "the host cannot be reached"
        if seen.get("data", {}).get("state") == "locked":
            return str(locked_problem(node["data_path"]))
        if not (container := seen["container"]):
            return "there is no container"
        return f"{container['status']} ({container['health']})" if container["health"] else str(container["status"])

    return {node["id"]: state(node, facts[node["host"]]) for node in nodes if node["host"] in facts}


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
    wanted = {node["id"]: node["raft"] for node in voters(nodes) if node["host"] in hosts}
    # Hosts that --limit excludes may be members or not.
    excluded = {node["id"] for node in nodes if node["host"] not in hosts}
    for answer in answers:
        if {voter: address for voter, address in answer["voters"].items() if voter not in excluded} != wanted:
            return (
                f"The voters are {dict(answer['voters'])}, but the inventory contains {wanted}; "
                "add the missing nodes: ansible-playbook elastickv.cluster.scale"
            )
    leaders = {host: answer["leader"] or "no leader" for host, answer in zip(hosts, answers, strict=True)}
    found = set(leaders.values())
    # The leadership returns to a preferred zone by itself, perhaps between two of these answers.
    if preferred := found & {node["raft"] for node in nodes if node.get("zone") in node.get("leader_zones", ())}:
        found = found - preferred - {"no leader"} or {min(preferred)}
    if len(found) > 1 or not found <= {node["raft"] for node in nodes}:
        return f"The nodes have different leaders: {leaders}; see why: ansible-playbook elastickv.cluster.status"
    return ""


@pass_context
def console_lines(variables: Any, node: Mapping[str, Any], tls: str) -> list[str]:
    """Say how to open the web console of this node, unless it is off."""
    environment = mapping(variables, "elastickv_node_environment")
    on = extra_flags(variables).get("console", environment.get("ELASTICKV_CONSOLE", True))
    listener = variables.get("elastickv_metrics_address") or environment.get(
        "ELASTICKV_METRICS_ADDRESS", "localhost:9090"
    )
    if not listener or str(on).lower() in ("0", "f", "false", "n", "no", "off"):
        return []
    host, _colon, port = str(listener).rpartition(":")
    if host in ("", "0.0.0.0", "[::]"):
        host = bracketed(node["address"])
    lines = ["Open the web console:"]
    # Without a Redis password, the console shows data only to clients on the machine of the node.
    needs_tunnel = host in ("localhost", "127.0.0.1", "[::1]") or not variables.get("elastickv_redis_password")
    if needs_tunnel and variables.get("ansible_connection") != "local":
        lines.append(f"  ssh -L {port}:{host}:{port} {variables.get('ansible_host') or node['host']}")
        host = "localhost"
    return [*lines, f"  {'http' if tls == 'off' else 'https'}://{host}:{port}"]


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


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {
            "_elastickv_container_states": container_states,
            "_elastickv_console_lines": console_lines,
            "elastickv_status_lines": status_lines,
            "_elastickv_verify_problem": verify_problem,
            "_elastickv_valid_credentials": valid_credentials,
        }
