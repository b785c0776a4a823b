#!/usr/bin/python
# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
# ruff: noqa: E402 - Ansible wants the documentation before the imports
"""See DOCUMENTATION."""

from __future__ import annotations

DOCUMENTATION = r"""
module: elastickv_info
short_description: Get the status of an Elastickv cluster
description:
  - Runs C(elastickv status) on a host whose node runs. The program queries all nodes and combines the answers.
  - With O(wait), it waits until the cluster is healthy, and fails when that takes too long. In a healthy cluster, every
    node answers, follows the same leader, is a member with the expected address, votes unless it is in O(learners),
    reports no problem, and has applied all entries that were committed when the wait began. The leader and the term
    must not change for O(stable) seconds.
  - It does not wait for a node that is not a member of the cluster. It fails as soon as all other nodes are healthy.
  - It changes nothing, and does the same in check mode.
options:
  program:
    description: Command that runs the program elastickv on this host, such as C([docker, exec, elastickv, /app]).
    type: list
    elements: str
    required: false
  timeout:
    description: Timeout for the answer of each node in seconds.
    type: float
    default: 5
  wait:
    description: How many seconds to wait for a healthy cluster. With V(0), the module does not wait and never fails.
    type: float
    default: 0
  patient:
    description: O(wait) begins again whenever a node that catches up, or the backup for O(archive), makes progress.
    type: bool
    default: false
  archive:
    description: O(wait) is not for a healthy cluster, but for an archive that can be restored up to two minutes ago.
    type: bool
    default: false
  stable:
    description: How many seconds the leader and the term must not change.
    type: float
    default: 2
  absent:
    description: IDs of nodes that are not checked, because they are dead or were stopped on purpose.
    type: list
    elements: str
    default: []
  learners:
    description: IDs of the nodes that must be learners. All others must be voters.
    type: list
    elements: str
    default: []
  container:
    description:
      - The container of a node. Either this or O(program) is required.
      - If it does not run, or the host cannot be reached, the module only sets RV(ask_another) and RV(why).
    type: str
  id:
    description: ID of the node in O(container). If it has a problem, the module sets RV(ask_another).
    type: str
  table:
    description: Also return the status as text for people.
    type: bool
    default: false
extends_documentation_fragment: [elastickv.cluster.program]
author: The Elastickv authors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Get the status
  elastickv.cluster.elastickv_info:
    program: [docker, exec, elastickv, /app]
    nodes:
      n1: 10.0.0.11:50051
      n2: 10.0.0.12:50051
      n3: 10.0.0.13:50051
  run_once: true
  register: cluster

- name: Wait until the cluster is healthy
  elastickv.cluster.elastickv_info:
    program: [docker, exec, elastickv, /app]
    nodes: "{{ my_nodes }}"
    wait: 60
  run_once: true
"""

RETURN = r"""
message: {description: Who is the leader and how many nodes answer., type: str, returned: always}
leader: {description: ID of the leader; empty when there is none., type: str, returned: always}
leader_address: {description: Raft address of the leader., type: str, returned: always}
silent_leader: {description: "ID of the leader when only its followers answer.", type: str, returned: always}
term: {description: The highest term of all nodes., type: int, returned: always}
cluster_id: {description: The cluster's ID; empty when there is none or more than one., type: str, returned: always}
cluster_ids: {description: The cluster IDs of all nodes., type: list, elements: str, returned: always}
members: {description: "The members (id, address, suffrage).", type: list, elements: dict, returned: always}
quorum: {description: The number of voters in a majority., type: int, returned: always}
can_lose: {description: How many more voters may fail., type: int, returned: always}
answering: {description: IDs of the nodes that answered., type: list, elements: str, returned: always}
intact: {description: IDs of the nodes that have their data and keep up., type: list, elements: str, returned: always}
silent: {description: IDs of the nodes that did not answer., type: list, elements: str, returned: always}
problems: {description: Why the cluster is not healthy., type: list, elements: str, returned: always}
program: {description: The command that runs elastickv on this host., type: list, elements: str, returned: always}
lines: {description: The status as text., type: list, elements: str, returned: with O(table)}
ask_another: {description: Whether another node should be asked., type: bool, returned: with O(container)}
why: {description: "Why the node cannot be asked, with the end of its log.", type: str, returned: with O(container)}
nodes:
  description:
    - Status of each node (id, address, reachable, state, leader_id, term, applied_index, lag, problem, ...).
    - problem_code has the code of the problem.
  type: list
  elements: dict
  returned: always
"""

import time
from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_docker as docker
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_progress_file as progress_file
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_patience import Patience
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_program import output_of, run

USAGE_ERROR = 2
ARCHIVE_AGE_SECONDS = 120


def ask_format_0(module: AnsibleModule, nodes: dict[str, str]) -> dict[str, Any]:
    """Get as much of the status from a release of format 0 as is needed to stop its nodes. It has no flag --nodes."""
    for address in nodes.values():
        if members := run(module, ["status", "--address", address])[1].get("members"):
            break
    else:
        return {}
    answering = [member["id"] for member in members if "state" in member]
    leaders = [member for member in members if member.get("state") == "leader"]
    leader: dict[str, Any] = max(leaders, key=lambda member: member["term"], default={})
    voters = {member["id"] for member in members if member["suffrage"] == "voter"}
    problem = "the nodes run a release of format 0; docs/upgrades.md says how to migrate them"
    return {
        "message": problem,
        "problems": [problem],
        "leader": leader.get("id", ""),
        "leader_address": leader.get("address", ""),
        "term": leader.get("term", 0),
        "members": members,
        "quorum": len(voters) // 2 + 1,
        "can_lose": max(0, len(voters.intersection(answering)) - len(voters) // 2 - 1),
        "answering": answering,
        "intact": answering,
        "silent": [node_id for node_id in nodes if node_id not in answering],
        "silent_leader": "",
        "cluster_id": "",
        "cluster_ids": [],
        "nodes": [],
    }


def status_of(nodes: dict[str, str], learners: list[str]) -> list[str]:
    words = ["status", "--nodes=" + ",".join(f"{node_id}={address}" for node_id, address in nodes.items())]
    # stop.yml also asks releases that do not know this flag.
    expected = [node_id for node_id in nodes if node_id in learners]
    return [*words, "--learners=" + ",".join(expected)] if expected else words


def end_unless_running(module: AnsibleModule, container: str, error: str = "") -> None:
    """`error` is that of a program that has just failed in the container, which may have restarted meanwhile."""
    state = docker.container(container)
    if state.get("running") and not error:
        return
    why = "there is no container"
    if state:
        _code, output, log = module.run_command(["docker", "logs", "--tail", "3", container])
        why = f"{error or 'the container is ' + state['status']}; the end of its log: {(output + log).strip()}"
    module.exit_json(changed=False, ask_another=True, why=why)


def ask(module: AnsibleModule, wait: float) -> tuple[int, dict[str, Any], str]:
    p = module.params | {"wait": wait}
    words = [
        *status_of(p["nodes"], p["learners"]),
        "--absent=" + ",".join(p["absent"]),
        *(f"--{name}={p[name]:f}s" for name in ("timeout", "wait", "stable")),
    ]
    code, result, error = run(module, words)
    # Release 0.7.0 repeats a part of `nodes` here. Playbooks compare the members, so they must be the same each time.
    for member in result.get("members", ()):
        for key in set(member) - {"id", "address", "suffrage"}:
            del member[key]
    return code, result, error


def wait_until_healthy(module: AnsibleModule, patience: Patience) -> tuple[int, dict[str, Any], str]:
    while True:
        seconds, began = patience.next_round(module.params["stable"]), time.monotonic()
        code, result, error = ask(module, seconds)
        # The program ends early if waiting cannot help.
        if not result or not result["problems"] or time.monotonic() < began + seconds:
            return code, result, error
        patience.note_catching_up(result)
        if patience.seconds_left <= 0:
            return code, result, error


def wait_for_archive(module: AnsibleModule, patience: Patience) -> tuple[int, dict[str, Any], str]:
    while True:
        code, result, error = ask(module, 0)
        times = [node["archive_restorable"] or 0 for node in result.get("nodes", ()) if "archive_restorable" in node]
        if not times or max(times) > time.time() - ARCHIVE_AGE_SECONDS:
            return code, result, error
        awaited = "the archive is not up to date" if max(times) else "the archive has no backup yet"
        patience.note_backups(result, awaited)
        if patience.seconds_left <= 0:
            cause = f"{awaited}; see the log of the archiver's container"
            module.fail_json(msg=patience.failure("The archive cannot be restored", cause), **result)
        time.sleep(2)


def status(module: AnsibleModule, patience: Patience) -> tuple[int, dict[str, Any], str]:
    p = module.params
    if p["wait"] <= 0:
        return ask(module, 0)
    with progress_file.opened():
        return (wait_for_archive if p["archive"] else wait_until_healthy)(module, patience)


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "program": {"type": "list", "elements": "str", "required": False},
            "nodes": {"type": "dict", "required": True},
            "timeout": {"type": "float", "default": 5},
            "wait": {"type": "float", "default": 0},
            "patient": {"type": "bool", "default": False},
            "archive": {"type": "bool", "default": False},
            "stable": {"type": "float", "default": 2},
            "absent": {"type": "list", "elements": "str", "default": []},
            "learners": {"type": "list", "elements": "str", "default": []},
            "container": {"type": "str"},
            "id": {"type": "str"},
            "table": {"type": "bool", "default": False},
        },
        mutually_exclusive=[("program", "container")],
        required_one_of=[("program", "container")],
        supports_check_mode=True,
    )
    p = module.params
    if p["container"]:
        end_unless_running(module, p["container"])
        p["program"] = ["docker", "exec", p["container"], "/app"]
    patience = Patience(p["wait"], p["patient"])
    code, result, error = status(module, patience)
    if code == USAGE_ERROR and "--nodes" in error and not p["wait"]:
        result = ask_format_0(module, p["nodes"])
    if not result:
        if p["container"] and code != USAGE_ERROR:
            end_unless_running(module, p["container"], error)
        module.fail_json(msg=error, rc=code)
    if result["problems"] and p["wait"] > 0 and not p["archive"]:
        module.fail_json(msg=patience.failure("The cluster is not healthy", "; ".join(result["problems"])), **result)
    if p["container"] and not p["wait"]:
        # A node that has lost its data, or was removed, may not be allowed to change the cluster.
        result["ask_another"] = any(node["id"] == p["id"] and node.get("problem") for node in result["nodes"])
    if p["table"]:
        result["lines"] = output_of(module, status_of(p["nodes"], p["learners"]))[1].splitlines() or [result["message"]]
    module.exit_json(changed=False, program=p["program"], **result)


if __name__ == "__main__":
    main()
