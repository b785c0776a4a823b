# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Judges a host by the result of the module elastickv_host: its problems, and what its Docker engine lacks."""

from __future__ import annotations

import ipaddress
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from ansible.module_utils.parsing.convert_bool import boolean
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_topology import names
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_variables import wants_encryption
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_encryption_state import locked_problem
from jinja2 import pass_context

Node = Mapping[str, Any]


def host_problems(
    node: Node, seen: Mapping[str, Any], limits: Mapping[str, Any], window: Sequence[float] = ()
) -> list[str]:
    """Return the problems of one host, from the result of `elastickv_host`."""
    host = node["host"]
    texts = []
    for api, port in seen["ports"].items():
        endpoint = node[api]
        if port["state"] == "not_local":
            texts.append(
                f"{host}: the host does not have the address {node['address']}; correct ansible_host or "
                "elastickv_address, or configure the address on the host"
            )
        elif port["state"] == "taken":
            texts.append(
                f"{host}: {endpoint} is in use by another program ({port['by']}); "
                f"stop it or choose another elastickv_{api}_port"
            )
    texts += peer_problems({host: seen})
    free, least = int(seen["disk"]["free_bytes"]), int(limits["disk_bytes"])
    if free < least:
        texts.append(
            f"{host}: {free >> 20} MiB are free for {node['data_path']}, {least >> 20} are needed; free some space"
        )
    if seen["disk"].get("unwritable"):
        texts.append(
            f"{host}: {seen['disk']['measured_at']} is not writable ({seen['disk']['unwritable']}); mount it read-write"
        )
    slow = float(seen["disk"].get("fsync_ms") or 0)
    if slow > float(limits["fsync_ms"]):
        texts.append(
            f"{host}: a synchronous write to {seen['disk']['measured_at']} takes {slow:g} ms, "
            f"{limits['fsync_ms']} are allowed; use a faster disk, or increase elastickv_preflight_fsync_ms"
        )
    memory, wanted = int(seen["memory_bytes"]), int(limits["memory_bytes"])
    if memory < wanted:
        texts.append(f"{host}: {memory >> 20} MiB of memory, {wanted >> 20} are needed; give the host more")
    if window:
        begin, end = window
        # The module takes seconds when other nodes do not answer. So only times outside of the window show a
        # difference.
        difference = max(begin - seen["now"], seen["ended"] - end, 0.0)
        if difference > float(limits["clock_seconds"]):
            texts.append(
                f"{host}: its clock differs by {difference:.1f} s from the controller's, {limits['clock_seconds']} are "
                "allowed; synchronize both (systemd-timesyncd or chrony)"
            )
    return list(dict.fromkeys(texts))


def peer_problems(facts: Mapping[str, Any]) -> list[str]:
    """Return the connections between the hosts that fail. `facts` are the results of elastickv_host, by host."""
    # An interrupted run cannot take back rules that separate the members.
    own_rules = (
        ". If the rules of an earlier run are the cause, correct the inventory and load them again: "
        "ansible-playbook elastickv.cluster.site --tags firewall --skip-tags preflight"
    )
    return [
        f"{host}: cannot reach {peer} ({state}); check the routes and firewalls between them"
        + (own_rules if seen.get("files", {}).get("firewall") else "")
        for host, seen in facts.items()
        for peer, state in seen["peers"].items()
        if state not in ("open", "refused", "unresolved")
    ]


@pass_context
def preflight(variables: Any, node: Node, seen: Mapping[str, Any], decision: Mapping[str, Any]) -> list[str]:
    """Return the problems of one host, with the limits in its variables."""
    host = node["host"]
    if not seen["reachable"]:
        remedy = f"repair the connection, or exclude the host with --limit 'elastickv:!{host}'"
        return [f"{host}: cannot be reached ({seen['why']})" + ("" if decision["refusals"] else f"; {remedy}")]
    # The firewalls of the members do not know new machines yet, and that of a machine that returns may not know them.
    joins, others = host in (*decision["add"], *decision["replace"]), decision.get("joining_ids", ())
    seen = {**seen, "peers": {peer: state for peer, state in seen["peers"].items() if not joins and peer not in others}}
    limits = {
        name: variables[f"elastickv_preflight_{name}"]
        for name in ("disk_bytes", "memory_bytes", "fsync_ms", "clock_seconds")
    }
    problems = host_problems(node, seen, limits, seen["controller_clock"])
    if seen.get("missing_cpu_flags") and boolean(variables.get("elastickv_json_and_search") or False, strict=False):
        problems.append(
            f"{host}: its CPU lacks {', '.join(seen['missing_cpu_flags'])}, but search needs x86-64-v2; give the "
            "virtual machine a newer CPU type, such as host, or set elastickv_json_and_search=false"
        )
    if seen.get("account") and "elastickv_user_id" not in variables["hostvars"][host]:
        user_id = variables["elastickv_user_id"]
        problems.append(
            f"{host}: the account {seen['account']} has the ID {user_id}, as which the node runs, so it could read all "
            "data; set elastickv_user_id to an unused number (docs/security.md has the steps for a node with data), or "
            f"to {user_id} if that account may read the data"
        )
    if seen.get("data", {}).get("state") == "locked":  # a recovery would overlook the data of this node
        problems.append(f"{host}: {locked_problem(node['data_path'])}")
    return problems


@pass_context
def missing_key_problems(variables: Any, host: str, seen: Mapping[str, Any]) -> list[str]:
    """Without the key, the playbooks would send the temporary copies of an encrypted node to a plain directory."""
    if not seen.get("files", {}).get("encrypted") or wants_encryption(variables):
        return []
    return [f"{host}: the node is encrypted, but the inventory has no key; set elastickv_encryption_key again"]


def name_problems(nodes: Sequence[Node], facts: Mapping[str, Any]) -> list[str]:
    """Return the addresses that are names, and with which the nodes could not reach each other."""
    resolved = {host: seen["resolved"] for host, seen in facts.items() if seen.get("reachable")}
    several = len({node["machine"] for node in nodes}) > 1
    texts = []
    for node in nodes:
        host, name = node["host"], node["address"]
        answers = {where: found[name] for where, found in resolved.items() if name in found}
        local = {where: found[0] for where, found in answers.items() if several and found and _is_loopback(found[0])}
        usable = [found[0] for found in answers.values() if found and not _is_loopback(found[0])]
        remedy = "set elastickv_address" + (f"={usable[0]} for this host" if usable else " to its address")
        if missing := [where for where, found in answers.items() if not found]:
            texts.append(f'{host}: address "{name}" does not resolve on {", ".join(missing)}; correct it, or {remedy}')
        texts += [
            f"{host}: {name} resolves to {address} on {'this machine' if where == host else where}, which other "
            f"machines cannot reach; {remedy}, or remove the name from that line of /etc/hosts"
            for where, address in local.items()
        ]
    return texts


def _is_loopback(address: str) -> bool:
    return ipaddress.ip_address(address).is_loopback


@pass_context
def engine_plan(variables: Any, seen: Mapping[str, Any], compared: Mapping[str, Any] | None = None) -> dict[str, Any]:
    """Return the `packages` to install, whether daemon.json needs new `options`, and whether to `start` Docker.

    `compared` is the result of elastickv_docker_options in check mode.
    """
    programs, packages = seen["programs"], []
    if not seen["docker_socket"] and not seen["docker_installed"]:
        packages += names(variables["elastickv_docker_engine_packages"])
    if seen["debian"] >= 13 and ("docker.io" in packages or (seen["docker_installed"] and not programs["docker"])):
        packages += ["docker-cli"]  # docker.io only recommends it
    if "docker.io" in packages and seen["apparmor"] and not programs["apparmor_parser"]:
        packages += ["apparmor"]  # the same; without it, Docker starts no container
    if not seen["docker_modules"]:
        packages += names(variables["elastickv_docker_engine_python_packages"])
    wanted, file = variables["elastickv_docker_engine_options"], compared or {}
    start = not seen["docker_socket"] or (seen["systemd"] and seen["docker_installed"] and not seen["docker_enabled"])
    plan = {"packages": list(dict.fromkeys(packages)), "options": bool(file.get("differs")), "start": start}
    plan["exposed"] = bool(file.get("exposed"))
    plan["outdated"] = bool(wanted and seen["docker_outdated"])
    return plan | {"needed": any(plan.values())}


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {
            "_elastickv_peer_problems": peer_problems,
            "_elastickv_preflight": preflight,
            "_elastickv_name_problems": name_problems,
            "_elastickv_engine_plan": engine_plan,
            "_elastickv_missing_key_problems": missing_key_problems,
        }
