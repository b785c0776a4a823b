"""Runs playbooks and modules against nodes that are processes of the test."""

import json
import sys
from pathlib import Path

import pytest

from tests.kit.noise import incompressible

pytestmark = pytest.mark.e2e

PROCESSES = {"_elastickv_processes": True, "elastickv_gate_stable_seconds": 0}

MOVE_LEADER = """
- hosts: n1
  gather_facts: false
  roles: [elastickv.cluster.elastickv]
  tasks:
    - elastickv.cluster.elastickv_leader: &move
        program: ["{{ ansible_playbook_python }}", -m, elastickv]
        nodes: "{{ _elastickv_addresses }}"
        away_from: "{{ leader }}"
      environment: {ELASTICKV_RAFT_DATA_DIR: /nowhere}
      register: refused
      failed_when: "'authorization: Bearer' not in refused.msg"
    - elastickv.cluster.elastickv_leader: *move
      environment: {ELASTICKV_RAFT_DATA_DIR: "{{ hostvars[leader].elastickv_data_path }}"}
"""


def identity(node):
    return json.loads((node.data_dir / "identity.json").read_bytes())


def test_a_node_that_trusts_no_machine_accepts_changes_from_its_container(controller):
    """The container has the data directory, which contains the cluster secret."""
    with controller.cluster(3, "--grpcTrustMembers=false") as cluster:
        cluster.wait_until_ready()
        leader, playbook = cluster.wait_for_leader(), controller.write("move.yml", MOVE_LEADER)
        output = controller.run(controller.hosts_of(cluster), playbook, "-e", f"leader={leader.id}", "-vvv")
        assert identity(leader)["cluster_secret"] not in output
        cluster.wait_for_leader(unlike=leader)


def test_verification_does_not_show_the_password(controller):
    def verify(password, *more, **options):
        variables = PROCESSES | {
            "elastickv_verify_host": "localhost",
            "elastickv_verify_grpcurl": str(Path(sys.executable).with_name("grpcurl")),
            "elastickv_redis_password": password,
        }
        file = controller.write("extra.json", json.dumps(variables))
        return controller.run(controller.hosts_of(cluster), "playbooks/verify.yml", "-e", f"@{file}", *more, **options)

    with controller.cluster(3, "--redisRequirePass=planted-password") as cluster:
        cluster.wait_until_ready()
        assert "planted-password" not in verify("planted-password", "-vvv")
        assert "AUTH failed" in verify("another-password", "--limit", "n1", fails=True)


def test_defragmentation_of_the_chosen_node(controller):
    with controller.cluster(1, "--storageFlushInterval=100ms") as cluster:
        cluster.wait_until_ready()
        node = cluster["n1"]
        with node.redis() as client:
            client.mset({f"k{number}": incompressible(50_000, number) for number in range(80)})
            client.save()
            client.delete(*client.keys())
        cluster.wait_until(lambda: node.status()["reclaimable_bytes"] > 3 << 20, "the pages are free")
        output = controller.run(controller.hosts_of(cluster), "playbooks/defrag.yml", "-e", json.dumps(PROCESSES))
        assert "the state of n1 has shrunk from " in output
        assert (node.data_dir / "state" / "data.mdb").stat().st_size < 1 << 20
        variables = json.dumps(PROCESSES | {"elastickv_node_defrag_rewrite": "true"})
        output = controller.run(controller.hosts_of(cluster), "playbooks/defrag.yml", "-e", variables)
        assert "the state of n1 was rewritten from " in output


def test_a_restore_refuses_to_leave_excluded_nodes_running(controller):
    with controller.cluster(3) as cluster:
        cluster.wait_until_ready()
        cluster_id = identity(cluster["n1"])["cluster_id"]
        variables = PROCESSES | {"elastickv_restore_file": "backup", "elastickv_restore_cluster_id": cluster_id}
        restore = [controller.role("elastickv_restore"), "--check", "--limit", "n1", "-e", json.dumps(variables)]
        output = controller.run(controller.hosts_of(cluster), *restore, fails=True)
        assert "These excluded nodes still answer: n2, n3" in output
        cluster["n2"].kill()
        cluster["n3"].kill()
        controller.run(controller.hosts_of(cluster), *restore)
