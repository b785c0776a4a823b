# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Warns about names of earlier releases, and keeps the filters that the roles no longer use (docs/compatibility.md)."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

from ansible.utils.display import Display
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_tls import tls_client, tls_plan

Node = Mapping[str, Any]


def old_names(used: Iterable[str], advice: Mapping[str, str]) -> list[str]:
    """Return the old names among the used ones, and warn about each. Every callback plugin shows such a warning."""
    found = sorted(set(used) & set(advice))
    for name in found:
        Display().warning(f"{name} is an old name; {advice[name]}")
    return found


def status_table(info: Mapping[str, Any], containers: Mapping[str, str] | None = None) -> list[str]:
    """Format the result of the module elastickv_info. `containers` has the state of each container by node ID."""
    Display().warning("elastickv_status_table is an old name; use `elastickv status` and elastickv_status_lines")
    suffrages = {member["id"]: member["suffrage"] for member in info["members"]}
    rows = [["NODE", "ADDRESS", "CONTAINER", "ROLE", "TERM", "APPLIED", "LAG", "REMARK"]]
    for node in info["nodes"]:
        row = [node["id"], node["address"], (containers or {}).get(node["id"], "-")]
        if node["reachable"]:
            suffrage = suffrages.get(node["id"], "no member")
            row += [node["state"] if suffrage == "voter" else suffrage, node["term"], node["applied_index"]]
            row += ["-" if node.get("lag") is None else node["lag"], node["problem"]]
        else:
            row += ["-", "-", "-", "-", node["error"]]
        rows.append(list(map(str, row)))
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    answer = f"{len(info['answering'])} of {len(info['nodes'])} nodes answer"
    return [
        *("  ".join(map(str.ljust, row, widths)).rstrip() for row in rows),
        f"{info['leader']} leads in term {info['term']}; {answer}; {info['can_lose']} more may fail"
        if info["leader"]
        else f"No node leads: writes and reads are refused; {answer}",
        f"cluster {' and '.join(info['cluster_ids']) or 'not founded'}",
        *(f"problem: {text}" for text in info["problems"]),
    ]


def running(
    nodes: Iterable[Node],
    hostvars: Mapping[str, Any],
    excluded: Sequence[Mapping[str, Any]] = (),
    *,
    healthy: bool = False,
) -> list[dict[str, Any]]:
    """Return the hosts whose nodes run, with the command that runs elastickv there. Healthy nodes come first, and with
    `healthy` there are no others.

    `__elastickv_own` has the result of docker_container_info, for hosts that --limit excludes in `excluded`.
    """
    nodes = list(nodes)
    results = {node["host"]: hostvars[node["host"]].get("__elastickv_own") for node in nodes}
    others = {result["item"]["host"]: result for result in excluded}
    results |= others

    def container(node: Node) -> Mapping[str, Any]:
        return (results[node["host"]] or {}).get("container") or {}

    def readiness(node: Node) -> int:
        state = container(node).get("State") or {}
        return 1 + ((state.get("Health") or {}).get("Status") == "healthy") if state.get("Running") else 0

    def program(node: Node) -> list[str]:
        image = hostvars[node["host"]].get("_elastickv_image_id")
        if not image or image == container(node).get("Image"):
            return ["docker", "exec", node["container"], "/app"]
        # During an upgrade, the program in the container may be older than this collection, and not know all flags.
        volumes = f"{node['container']}:ro"
        tls = tls_client(node) if "--tls=require" in (container(node).get("Args") or ()) else []
        return ["docker", "run", "--rm", "--network", "host", "--volumes-from", volumes, *tls, image, "/app"]

    ready = [node for node in nodes if readiness(node) > healthy]
    # The states of excluded hosts may be from an earlier search.
    ready.sort(key=lambda node: (-readiness(node), node["host"] in others))
    return [{"host": node["host"], "program": program(node)} for node in ready]


def evidence_of(
    hosts: Sequence[str], hostvars: Mapping[str, Any], reports: Sequence[Mapping[str, Any]], visited: Sequence[str]
) -> list[Any]:
    """Combine the state of the hosts, which is in `_elastickv_evidence`, with the nodes' reports.

    A host that --limit excludes is treated like one that cannot be reached.
    """
    by_id = {report["id"]: dict(report) for report in reports}
    joined = []
    for host in hosts:
        if host in visited:
            node = dict(hostvars[host]["_elastickv_evidence"])
        else:
            node = {"host": host, "id": str(hostvars[host].get("elastickv_id") or host), "reachable": False,
                    "data": {"state": "unknown"}, "marker": {}, "container": {"state": "unknown"}}  # fmt: skip
        node["live"] = by_id.get(node["id"], {"reachable": False})
        joined.append(node)
    return joined


def tls_steps(hosts: Sequence[str], hostvars: Mapping[str, Any], wanted: str) -> list[dict[str, str]]:
    """Return elastickv_tls_plan for the results of docker_container_info in `__elastickv_container`."""
    found = {host: (hostvars[host].get("__elastickv_container") or {}).get("container") for host in hosts}
    facts = {
        host: {"container": {"arguments": container.get("Args") or ()}}
        for host, container in found.items()
        if container
    }
    return list(tls_plan(hosts, facts, wanted))


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {
            "elastickv_old_names": old_names,
            "elastickv_status_table": status_table,
            "elastickv_running": running,
            "elastickv_evidence": evidence_of,
            "elastickv_tls_steps": tls_steps,
        }
