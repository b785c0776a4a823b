#!/usr/bin/python
# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
# ruff: noqa: E402 - Ansible wants the documentation before the imports
"""See DOCUMENTATION."""

from __future__ import annotations

DOCUMENTATION = r"""
module: elastickv_clusters
short_description: Look after the nodes of several clusters on one machine
description:
  - Asks each cluster through the container of its node, so it needs neither the inventory nor the secrets of a cluster.
  - Containers that do not run are left out, and are never started unless they are in O(left).
options:
  step:
    description:
      - V(look) describes the nodes. It leaves out those that cannot be asked, and changes nothing.
      - V(check) fails if a node would stay locked after a reboot, or is down without having been stopped on purpose,
        because it is locked or still in O(record). It changes nothing.
      - V(leave) prepares the machine for an outage. It waits until each cluster has a quorum without the machine, and
        otherwise fails before it changes anything. Then it transfers the leaderships to other machines.
      - V(return) starts the containers in O(left), and waits until their nodes have caught up.
    type: str
    choices: [look, check, leave, return]
    default: look
  containers: {description: Names of the nodes' containers., type: list, elements: str, default: []}
  left: {description: "For V(return), the RV(nodes) of V(leave).", type: list, elements: dict, default: []}
  record:
    description:
      - A file in which V(leave) notes the containers that run, until V(return) has brought them back.
      - With it, V(check) and V(leave) fail while a node is down that an interrupted run has left.
    type: path
  wait: {description: How many seconds to wait for each cluster., type: float, default: 90}
  patient:
    description: O(wait) begins again whenever a node that catches up after V(return) makes progress.
    type: bool
    default: false
author: The Elastickv authors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Check that two clusters can do without this machine, and move their leaders away
  elastickv.cluster.elastickv_clusters:
    step: leave
    containers: [elastickv-shop, elastickv-jobs]
  register: before

- name: Reboot
  ansible.builtin.reboot:

- name: Wait until both nodes have caught up
  elastickv.cluster.elastickv_clusters:
    step: return
    left: "{{ before.nodes }}"
"""

RETURN = r"""
nodes:
  description:
    - For each node its container, id and cluster_id, the addresses of all members, whether it leads, whether it
      may_lead, and the IDs of the members that were broken.
  type: list
  elements: dict
  returned: after V(look) and V(leave)
"""

import json
import os
import time
from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_docker as docker
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_encryption_state as encryption
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_paths as paths
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_progress_file as progress_file
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_unlock_service as boot
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_neighbors import flag
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_patience import Patience

START = "with the inventory of its cluster: ansible-playbook elastickv.cluster.start"


class Failed(Exception):
    """The message names the container and the cause."""


def encryption_states(container: str) -> set[str]:
    return {encryption.state_of(volume.partition(":")[0]) for volume in docker.container(container).get("volumes", ())}


def locked_problem(container: str) -> str:
    if encryption.LOCKED not in encryption_states(container):
        return ""
    why = f", and `journalctl -u {boot.name_of(container)}` says why" if boot.is_enabled(container) else ""
    return f"the node in the container {container} is locked{why}; unlock it {START}"


def program(module: AnsibleModule, container: str, *words: str) -> dict[str, Any]:
    """Run a subcommand in the container, where it knows the address and the certificate of the node."""
    _code, output, error = module.run_command(["docker", "exec", container, "/app", *words, "--json"])
    try:
        return dict(json.loads(output))
    except ValueError:
        failure = f"`elastickv {words[0]}` has failed in the container {container}: {error.strip()}"
        raise Failed(locked_problem(container) or failure) from None


def describe(container: str, node_id: str, status: dict[str, Any]) -> dict[str, Any]:
    reports = {report["id"]: report for report in status["nodes"]}
    broken = [node_id for node_id, report in reports.items() if not report["reachable"] or report.get("problem")]
    fit = [node_id for node_id in voters(status) if node_id in status["intact"] and node_id not in broken]

    def rank(node_id: str) -> int:
        """The cluster itself would take the leadership back from a zone that it prefers less."""
        zones = reports[node_id].get("leader_zones") or []
        return zones.index(reports[node_id]["zone"]) if reports[node_id].get("zone") in zones else len(zones)

    return {
        "container": container,
        "id": node_id,
        "cluster_id": status["cluster_id"],
        "addresses": {member["id"]: member["address"] for member in status["members"]},
        "leads": status["leader"] == node_id,
        "may_lead": node_id in fit and rank(node_id) == min(map(rank, fit)),
        "broken": broken,
    }


def voters(status: dict[str, Any]) -> list[str]:
    return [member["id"] for member in status["members"] if member["suffrage"] == "voter"]


def running_nodes(containers: list[str]) -> dict[str, str]:
    """Return the node ID of each container that runs."""
    states = {name: docker.container(name) for name in containers}
    return {name: flag(state["arguments"], "raftId") or "" for name, state in states.items() if state.get("running")}


def look(module: AnsibleModule) -> dict[str, Any]:
    found = []
    for container, node_id in running_nodes(module.params["containers"]).items():
        try:
            status = program(module, container, "status")
        except Failed as error:
            module.warn(str(error))
            continue
        if status.get("cluster_id"):  # not in a release of format 0, or in a cluster that is being created
            found.append(describe(container, node_id, status))
    return {"changed": False, "nodes": found}


def is_started(container: str) -> bool:
    """Docker starts a locked node again and again, unless somebody has stopped it."""
    return docker.container(container).get("status") in ("running", "restarting")


def down_by_accident(module: AnsibleModule) -> list[str]:
    containers, record = module.params["containers"], module.params["record"]
    away = (paths.read(record) or "").split() if record else []
    problems = []
    for container in containers:
        if is_started(container) and (locked := locked_problem(container)):
            problems.append(locked)
        elif container in away and not running_nodes([container]):
            problems.append(
                f"the node in the container {container} has not come back after an earlier run (delete {record} if it "
                f"should stay down); start it {START}"
            )
    return problems


def check(module: AnsibleModule) -> dict[str, Any]:
    problems = down_by_accident(module) + [
        f"the node in the container {container} is encrypted, and would stay locked after a reboot; give its cluster "
        "elastickv_encryption_key_command, or stop that node now with stop.yml, and start it afterwards with start.yml"
        for container in filter(is_started, module.params["containers"])
        if encryption.ENCRYPTED in encryption_states(container) and not boot.is_enabled(container)
    ]
    if problems:
        raise Failed(". ".join(problems))
    return {"changed": False}


def obstacle(container: str, status: dict[str, Any], here: set[str]) -> str:
    """Say why a cluster cannot do without the nodes with these IDs; empty if it can."""
    if "intact" not in status:
        return f"the release in the container {container} is too old to say whether its cluster has a quorum"
    left = [node_id for node_id in voters(status) if node_id in status["intact"] and node_id not in here]
    # As in the turns of the inventory's own cluster: one or two voters never tolerate the loss of a node.
    if len(left) >= status["quorum"] or len(voters(status)) <= 2 or not here.intersection(voters(status)):
        return ""
    return (
        f"the cluster of the container {container} needs this machine. Without {', '.join(sorted(here))} only "
        f"{len(left)} of its {len(voters(status))} voters would answer, and {status['quorum']} are needed; with "
        "that cluster's inventory, start or replace its missing nodes, or stop the whole cluster"
    )


def leave(module: AnsibleModule) -> dict[str, Any]:
    if problems := down_by_accident(module):
        raise Failed(". ".join(problems))
    ids = running_nodes(module.params["containers"])
    end = time.monotonic() + module.params["wait"]
    while True:
        statuses = {container: program(module, container, "status") for container in ids}
        obstacles: list[str] = []
        for container, status in statuses.items():
            here = {ids[other] for other in ids if statuses[other].get("cluster_id") == status.get("cluster_id")}
            obstacles += filter(None, [obstacle(container, status, here)])
        if not obstacles:
            break
        if time.monotonic() > end:
            raise Failed(". ".join(obstacles))
        time.sleep(2)
    found = [describe(container, ids[container], status) for container, status in statuses.items()]
    leaders = [node for node in found if node["leads"] and statuses[node["container"]]["can_lose"]]
    for leader in () if module.check_mode else leaders:
        program(module, leader["container"], "leader", "--from", leader["id"])
    if (record := module.params["record"]) and not module.check_mode:
        os.makedirs(os.path.dirname(record), exist_ok=True)
        paths.write(module, record, "".join(f"{container}\n" for container in ids))
    return {"changed": bool(leaders), "nodes": found}


def catch_up(module: AnsibleModule, node: dict[str, Any]) -> None:
    """Members that were broken before the machine left need not be healthy now."""
    patience, absent = Patience(module.params["wait"], module.params["patient"]), f"--absent={','.join(node['broken'])}"
    while True:
        try:
            status = program(
                module, node["container"], "status", f"--wait={max(patience.next_round(), 5):.0f}s", absent
            )
        except Failed as error:  # the node may not listen yet, or its service may not have unlocked it yet
            if not boot.is_enabled(node["container"]) and locked_problem(node["container"]):
                raise
            status = {"problems": [str(error)]}
        if not status["problems"]:
            return
        patience.note_catching_up(status)
        if patience.seconds_left <= 0:
            what = f"the cluster of the container {node['container']} is not healthy"
            raise Failed(patience.failure(what, "; ".join(status["problems"])))
        time.sleep(1)


def come_back(module: AnsibleModule) -> dict[str, Any]:
    left = module.params["left"]
    containers = [node["container"] for node in left]
    stopped = sorted(set(containers) - set(running_nodes(containers)))
    if not module.check_mode:
        if stopped:
            module.run_command(["docker", "start", *stopped], check_rc=True)
        for node in left:
            catch_up(module, node)
        if module.params["record"]:
            paths.remove(module, module.params["record"])
    return {"changed": bool(stopped)}


STEPS = {"look": look, "check": check, "leave": leave, "return": come_back}


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "step": {"type": "str", "choices": list(STEPS), "default": "look"},
            "containers": {"type": "list", "elements": "str", "default": []},
            "left": {"type": "list", "elements": "dict", "default": []},
            "record": {"type": "path"},
            "wait": {"type": "float", "default": 90},
            "patient": {"type": "bool", "default": False},
        },
        supports_check_mode=True,
    )
    try:
        with progress_file.opened():
            result = STEPS[module.params["step"]](module)
    except (Failed, OSError) as error:
        start = "The machine was not changed: " if module.params["step"] in ("check", "leave") else ""
        module.fail_json(msg=f"{start}{error}")
    module.exit_json(**result)


if __name__ == "__main__":
    main()
