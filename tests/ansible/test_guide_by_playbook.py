"""Follows the guide with the playbooks, on five containers on this machine, or in CI on three.

The Molecule scenario `default` does the same on five separate machines, over SSH.
"""

import json
import re

import pytest

from tests.ansible.local_containers import (
    NODES,
    PLAYBOOK,
    assert_nothing_is_left,
    containers,
    copy_inventory,
    docker_with_image,
    ip,
    run,
    says,
)
from tests.kit.clients.programs import redis_cli
from tests.kit.soak import thorough

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1800)]

HOSTS = thorough(NODES, otherwise=NODES[:3])


@pytest.fixture
def play(tmp_path):
    inventory = copy_inventory(tmp_path, HOSTS)
    with docker_with_image():
        yield lambda playbook, **variables: run(PLAYBOOK, "-i", str(inventory), playbook, "-e", json.dumps(variables))


def starts():
    return {node: (one["Id"], one["State"]["StartedAt"]) for node, one in containers(HOSTS).items()}


def test_deploy_verify_lose_a_minority_and_clean_up(play, tmp_path):
    status = tmp_path / "status.json"
    first_output = play("site.yml", elastickv_report_file=str(status))
    assert says(first_output, f"{len(HOSTS)} nodes answer, the members match the inventory")
    assert "--raftBootstrap" not in containers(HOSTS)["n1"]["Args"]
    assert redis_cli(ip("n1"), 6379, "SET", "health", "ok") == "OK"

    # A second run changes nothing, and restarts no node.
    first_starts = starts()
    output = play("site.yml")
    assert re.findall(r"\bchanged=(\d+)", output) == ["0"] * len(HOSTS)
    assert starts() == first_starts
    # The facts have shown this, so the two tasks were skipped, which hides their names.
    for task in ("Create the directories for the data", "Create, start or update the container"):
        assert (task in first_output, task in output) == (True, False)

    # The drill stops as many nodes as the cluster tolerates while clients work, and starts them again.
    play("playbooks/drill.yml", elastickv_drill_report_path=str(tmp_path / "drills"), elastickv_drill_before_seconds=1)
    (report,) = (json.loads(file.read_text()) for file in tmp_path.glob("drills/*/report.json"))
    assert (report["passed"], report["verdict"]["verdict"]) == (True, "linearizable")
    assert len(starts().items() - first_starts.items()) == len(HOSTS) // 2
    assert [redis_cli(ip(node), 6379, "GET", "health") for node in HOSTS] == ["ok"] * len(HOSTS)

    cluster_id = json.loads(status.read_text())["cluster_id"]
    play("playbooks/stop.yml")
    play("playbooks/cleanup.yml", elastickv_cleanup_data=True, elastickv_cleanup_cluster_id=cluster_id)
    assert_nothing_is_left(tmp_path, HOSTS)
