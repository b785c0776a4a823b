"""Nodes that run at another address than their member: clones of the machines, and machines that have moved."""

from __future__ import annotations

import json
import re
import shlex
import shutil

import pytest
import redis

from tests.e2e.conftest import ClusterFactory
from tests.kit.clusters.local_cluster import LocalCluster, Node
from tests.kit.forks import elastickv
from tests.kit.ports import fresh_network


def move(cluster: LocalCluster, *nodes: Node) -> None:
    """Restart the nodes with other addresses, and with the flags for these."""
    network = fresh_network()
    for node in nodes:
        node.stop()
    for number, node in enumerate(nodes, start=21):
        node.move(f"{network}{number}")
    cluster.members = ",".join(f"{node.id}={node.address}" for node in cluster.nodes)
    cluster.redis_map = ",".join(f"{node.address}={node.redis_address}" for node in cluster.nodes)
    for node in nodes:
        node.start()
    cluster.wait_until(lambda: all(node.http("/livez")[0] == 200 for node in nodes), "the nodes run")


def test_clones_of_all_machines_are_refused_and_harm_nothing(make_cluster: ClusterFactory) -> None:
    cluster, clones = make_cluster(3), make_cluster(3, started=False)
    leader, (follower, _) = cluster.wait_for_leader(), cluster.followers()
    for node in cluster.nodes:
        shutil.copytree(node.data_dir, clones[node.id].data_dir)
    identities = [(node.data_dir / "identity.json").read_text() for node in cluster.nodes]
    with leader.redis() as client, follower.redis() as other, other.pubsub() as subscriber:
        for number in range(20):
            client.set(f"k{number}", number)
        subscriber.subscribe("news")
        assert subscriber.get_message(timeout=30)["type"] == "subscribe"
        clones.start()
        clone = clones[follower.id]
        both = f"node {clone.id} runs at {clone.address}, but the cluster knows it at {follower.address}"
        cluster.wait_until(lambda: both in leader.log_text(), "the leader refuses the clone")
        clones.wait_until(lambda: all("moved: " in node.http("/readyz")[1] for node in clones.nodes), "clones know it")
        with clone.redis(retry=None) as at_clone, pytest.raises(redis.RedisError, match=both):
            at_clone.get("k0")
        asked = elastickv("status", "--address", clone.address, "--timeout", "30s")
        assert (asked.returncode, f"{clone.id}-copy reports: moved: {both}" in asked.stdout) == (1, True), asked.stdout
        asked = elastickv("status", "--address", leader.address, "--timeout", "30s")
        assert (asked.returncode, both in asked.stdout) == (0, True), asked.stdout
        added = elastickv("member", "add", clone.id, clone.address, "--address", leader.address)
        assert (added.returncode, "is a copy; stop one of them" in added.stderr) == (1, True), added.stderr
        clones.kill()
        assert client.publish("news", "still here") == 1
        assert other.set("after", 1)
    assert [(node.data_dir / "identity.json").read_text() for node in cluster.nodes] == identities
    cluster.wait_until_ready()


def test_a_node_that_has_moved_says_so_and_the_remedy_works(make_cluster: ClusterFactory) -> None:
    cluster = make_cluster(3)
    leader, (node, _) = cluster.wait_for_leader(), cluster.followers()
    former, instance = node.address, json.loads((node.data_dir / "identity.json").read_text())["instance"]
    move(cluster, node)
    cluster.wait_until(lambda: node.address in leader.log_text(), "the leader knows of it")
    for asked in (node, leader):
        shown = elastickv("doctor", "--address", asked.address, "--timeout", "30s")
        assert shown.returncode == 1
        assert f"runs at {node.address}, but the cluster knows it at {former}" in shown.stdout
        assert f"elastickv member add {node.id} {node.address}" in shown.stdout
        assert "cluster.start" not in shown.stdout
    added = elastickv("member", "add", node.id, node.address, "--address", leader.address)
    assert added.returncode == 0, added.stderr
    assert elastickv("status", "--wait", "60s", "--address", node.address).returncode == 0
    assert node.status(30)["instance"] == instance


def test_a_learner_that_has_moved_stays_a_learner(make_cluster):
    cluster = make_cluster(2)
    leader, (node,) = cluster.wait_for_leader(), cluster.followers()
    assert elastickv("member", "demote", node.id, "--address", leader.address).returncode == 0
    move(cluster, node)
    cluster.wait_until(lambda: node.address in leader.log_text(), "the leader knows of it")
    without_role = elastickv("member", "add", node.id, node.address, "--address", leader.address, "--dryRun")
    assert without_role.stdout == f"{node.id} would become a learner at {node.address}\n"
    advice = re.search("run `elastickv (.*?)`", leader.log_text())[1]
    for expected in (f"is now a learner at {node.address}", "is a learner"):
        assert elastickv(*shlex.split(advice)).stdout == f"{node.id} {expected}\n"
    node.kill()
    with leader.redis() as client:
        assert client.set("the only voter", "is a quorum")


def test_when_all_nodes_have_moved_they_say_so_and_one_recovers_the_data(make_cluster: ClusterFactory) -> None:
    cluster = make_cluster(3)
    leader = cluster.wait_for_leader()
    cluster_id = leader.status(30)["cluster_id"]
    with leader.redis() as client:
        client.set("k", "kept")
    move(cluster, *cluster.nodes)
    shown = elastickv("status", "--address", leader.address)
    assert (shown.returncode, "elastickv recover" in shown.stdout, "cluster.start" in shown.stdout) == (1, True, False)
    cluster.stop()
    recovered = elastickv("recover", cluster_id, "--raftDataDir", leader.data_dir, "--address", leader.address)
    assert recovered.returncode == 0, recovered.stderr
    leader.start()
    cluster.wait_until_ready()
    with leader.redis() as client:
        assert client.get("k") == b"kept"


def test_the_only_node_of_a_cluster_records_its_new_address(make_cluster: ClusterFactory) -> None:
    cluster = make_cluster(1)
    (node,) = cluster.nodes
    former = node.address
    move(cluster, node)
    cluster.wait_until(lambda: node.ready() and node.status(30)["members"][0]["address"] == node.address, "the record")
    cluster.wait_until(lambda: f"has moved from {former} to {node.address}" in node.log_text(), "the line in the log")
    assert elastickv("status", "--address", node.address, "--timeout", "30s").returncode == 0
