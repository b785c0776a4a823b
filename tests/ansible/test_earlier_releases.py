"""The playbooks refuse a running cluster of an earlier release, and upgrade it after stop.yml.

The nodes are processes, and the earlier releases come from the history of the repository.
tests/formats/test_stop_and_upgrade_with_playbooks.py has containers.
"""

import json
import subprocess
import sys

import pytest

from tests.ansible.inventories import nodes_of
from tests.ansible.plugins import PROJECT, filters, module, run_module
from tests.formats import released
from tests.kit.clients.programs import redis_cli
from tests.kit.clusters.local_cluster import LocalCluster
from tests.kit.eventually import wait_until

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

AS_PROCESSES = ["-e", f"@{PROJECT}/inventories/processes.yml", "--tags", "all,processes", "--skip-tags", "containers"]
process = module("elastickv_process")


class OldCluster:
    def __init__(self, controller):
        self.controller = controller
        self.cluster = LocalCluster(controller.root / "nodes", nodes=3, base=f"{controller.network}1")
        self.nodes = self.cluster.nodes
        self.source = None

    def start(self, version):
        """Start the release of this format version, on the data that the nodes have."""
        self.source = released.check_out(version, self.controller.root / f"release-{version}")
        self.cluster.environment["PYTHONPATH"] = str(self.source)
        for node in self.nodes:
            node.release = self.source
        self.cluster.start()
        self.run("status", "--wait=120s")

    def run(self, *words):
        """Run a subcommand of the earlier release, as soon as its nodes listen."""
        wait_until(lambda: all(node.http("/livez")[0] == 200 for node in self.nodes), "the nodes listen", 120)
        command = [sys.executable, "-m", "elastickv", *words, "--address", self.nodes[0].address]
        subprocess.run(command, cwd=self.source, env=self.cluster.environment, check=True, timeout=150)

    def play(self, playbook, *more, fails=False):
        own = {
            "elastickv_config_path": f"{self.cluster.root}/{{{{ inventory_hostname }}}}",
            "elastickv_gate_stable_seconds": 0,
        }
        words = [*AS_PROCESSES, "-e", json.dumps(own), *more]
        return self.controller.run(self.controller.hosts(3), playbook, *words, fails=fails)

    def pids(self):
        return [process.running(str(node.data_dir)) for node in self.nodes]

    def kill(self):
        self.cluster.kill()
        for node, pid in zip(self.nodes, self.pids(), strict=True):
            if pid:
                process.stop(pid, str(node.data_dir), 10)


@pytest.fixture
def old(controller):
    cluster = OldCluster(controller)
    yield cluster
    cluster.kill()


@pytest.mark.parametrize("version", [2, *(pytest.param(version, marks=pytest.mark.slow) for version in (1, 6))])
def test_a_running_cluster_is_refused_and_a_stopped_one_is_upgraded(old, version):
    old.start(version)
    assert redis_cli(old.nodes[0].ip, 6379, "SET", "kept", "yes") == "OK"
    pids = old.pids()
    output = old.play("site.yml", fails=True)
    assert f"n1, n2, n3: the cluster runs with format version {version}, but this release needs 7" in output
    assert "to 0.7.0 (commit 0dbdce68)" in output
    assert "Nothing was changed" in output
    assert old.pids() == pids

    old.play("playbooks/stop.yml")
    assert old.pids() == [0, 0, 0]
    assert "cannot go back to a release before 0.7.0" in old.play("site.yml")
    assert redis_cli(old.nodes[2].ip, 6379, "GET", "kept") == "yes"
    assert [node.status()["format_version"] for node in old.nodes] == [7, 7, 7]


@pytest.mark.slow
def test_the_previous_release_only_needs_finalize(old):
    old.start(6)
    old.cluster.stop()
    old.start(7)
    pids = old.pids()
    for playbook, *more in (
        ("site.yml", "--check"),
        ("site.yml", "--limit", "n2"),
        ("site.yml", "-e", "elastickv_proof=true"),
        ("playbooks/scale.yml",),
        ("playbooks/scale.yml", "-e", "elastickv_remove=n3"),
    ):
        output = old.play(playbook, *more, fails=True)
        assert "The nodes run 0.7.0 already, so run `elastickv finalize`" in output, (playbook, more)
    assert old.pids() == pids
    assert len(old.nodes[0].status()["members"]) == 3

    old.run("finalize")
    assert "RUNNING: the cluster is running" in old.play("site.yml", "--check")


@pytest.mark.slow
@pytest.mark.parametrize("version", [version for version in released.COMMITS if 0 < version < 7])
def test_the_program_of_an_earlier_release_tells_what_the_playbooks_need(old, version):
    """With containers, the playbooks ask the program that runs there."""
    old.start(version)
    program = ["env", "-C", str(old.source), f"PYTHONPATH={old.source}", sys.executable, "-m", "elastickv"]
    nodes = {node.id: node.address for node in old.nodes}
    status = run_module("elastickv_info", program=program, nodes=nodes, wait=120, stable=0)
    assert status["leader"] in nodes
    assert "only 1 of 3 voters" in filters("elastickv_turns").without(status, ["n1", "n2"])
    [problem] = filters("elastickv_formats").format_problems(nodes_of(3), status)
    assert problem.startswith(f"n1, n2, n3: the cluster runs with format version {version},")
