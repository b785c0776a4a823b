"""Nodes that start with an empty disk, without their log, or with the disk of another cluster."""

import shutil

import pytest

from elastickv.admin.client import AdminError
from elastickv.transport.base import AMNESIAC, WRONG_CLUSTER
from tests.e2e.conftest import ClusterFactory
from tests.e2e.failover import transfer
from tests.kit.clients.programs import operate, redis_cli
from tests.kit.clusters.local_cluster import LocalCluster, Node


def say(node: Node, *words: str) -> str:
    return redis_cli(node.ip, 6379, *words)


def write(node: Node, key: str, value: str) -> None:
    assert say(node, "SET", key, value) == "OK"


def cluster_ids(nodes: list[Node]) -> set[str]:
    return {node.status()["cluster_id"] for node in nodes}


def problem(node: Node) -> str:
    """Return the problem that the node reports, or the error if it does not answer."""
    try:
        return node.status()["problem"]
    except AdminError as error:
        return str(error)


def wait_until_excluded(cluster: LocalCluster, node: Node, code: str) -> None:
    """Wait until the node reports why it is excluded from the cluster. /readyz must have the same reason."""
    cluster.wait_until(lambda: code in problem(node), f"{node.id} reports {code}")
    status, why = node.http("/readyz")
    assert status == 503
    assert code in why


def replace(cluster: LocalCluster, node: Node) -> None:
    """Remove the node and add it again, as operators do after the loss of a disk."""
    leader = cluster.wait_for_leader()
    for method in ("RemoveServer", "AddNonvoter", "AddVoter"):
        address = {} if method == "RemoveServer" else {"address": node.address}
        answer = operate(leader.address, method, id=node.id, **address)
        assert "error" not in answer, f"{method}: {answer}"
        assert int(answer["index"]) > 0


@pytest.mark.parametrize("lost", ["n1", "n2"])
def test_a_node_that_lost_its_disk_neither_votes_nor_creates_a_cluster(make_cluster: ClusterFactory, lost: str) -> None:
    cluster = make_cluster(3)
    node = cluster[lost]
    others = [one for one in cluster.nodes if one is not node]
    write(cluster.nodes[0], "before", "the loss")
    (cluster_id,) = cluster_ids(cluster.nodes)

    node.kill()
    node.wipe()
    node.start()
    wait_until_excluded(cluster, node, AMNESIAC)
    assert cluster_ids(others) == {cluster_id}
    assert cluster_ids([node]) <= {cluster_id, ""}
    write(others[0], "during", "the loss")

    # If the node voted or acknowledged entries, two of three nodes would be a majority.
    others[1].kill()
    for words in (("SET", "lonely", "1"), ("GET", "before")):
        reply = say(others[0], *words)
        assert reply.startswith("CLUSTERDOWN ") or "outcome unknown" in reply, reply
    assert not node.leads()
    assert not others[0].leads()
    others[1].start()
    cluster.wait_until(lambda: say(others[0], "GET", "during") == "the loss", "the other two serve again", 30)

    replace(cluster, node)
    cluster.wait_until(node.ready, f"{lost} is back")
    assert problem(node) == ""
    assert cluster_ids(cluster.nodes) == {cluster_id}
    others[0].kill()
    cluster.wait_until(lambda: say(node, "GET", "before") == "the loss", f"{lost} is one of a majority", 30)
    write(node, "after", "the loss")


def test_a_lost_log_is_like_a_lost_disk(make_cluster: ClusterFactory) -> None:
    """The node must not vote, because it could help to elect a leader that lacks acknowledged writes."""
    cluster = make_cluster(3)
    n1, n2, n3 = cluster.nodes
    while cluster.wait_for_leader() is n3:
        transfer(n3)
    n3.kill()
    cluster.wait_until(lambda: say(n1, "SET", "acknowledged", "without n3") == "OK", "two of three serve")

    n1.kill()
    n2.kill()
    shutil.rmtree(n2.data_dir / "log")
    n2.start()
    n3.start()
    wait_until_excluded(cluster, n2, AMNESIAC)
    cluster.wait_until(lambda: say(n3, "PING") == "PONG", "n3 listens")
    assert say(n3, "SET", "lonely", "1").startswith("CLUSTERDOWN ")
    assert not n2.leads()
    assert not n3.leads()

    n1.start()
    cluster.wait_until(lambda: say(n3, "GET", "acknowledged") == "without n3", "n1 and n3 serve")
    replace(cluster, n2)
    cluster.wait_until(n2.ready, "n2 is back")
    n1.kill()
    cluster.wait_until(lambda: say(n2, "GET", "acknowledged") == "without n3", "n2 is one of a majority", 30)


def test_a_bootstrap_node_that_lost_its_disk_waits_for_the_others(make_cluster: ClusterFactory) -> None:
    """All nodes are down. The bootstrap node has lost its disk and is started first, with its bootstrap flags."""
    cluster = make_cluster(3)
    first, *others = cluster.nodes
    write(first, "before", "the loss")
    (cluster_id,) = cluster_ids(cluster.nodes)
    cluster.kill()

    first.wipe()
    first.start()
    cluster.wait_until(lambda: "waiting for a majority" in problem(first), "n1 waits")
    assert say(first, "SET", "second", "cluster").startswith("CLUSTERDOWN ")
    for node in others:
        node.start()
    cluster.wait_until(lambda: cluster.leader() in others, "the others elect one of themselves")
    wait_until_excluded(cluster, first, AMNESIAC)
    assert cluster_ids(others) == {cluster_id}
    assert say(others[0], "GET", "before") == "the loss"


def test_two_clusters_never_mix(make_cluster: ClusterFactory) -> None:
    """n3 is started, at its own address, on the disk of another cluster's n3."""
    cluster, strangers = make_cluster(3), make_cluster(3)
    write(cluster.nodes[0], "whose", "ours")
    write(strangers.nodes[0], "whose", "theirs")
    (ours,), (theirs,) = cluster_ids(cluster.nodes), cluster_ids(strangers.nodes)
    assert ours != theirs
    strangers.stop()
    node, others = cluster["n3"], [cluster["n1"], cluster["n2"]]
    node.stop()
    own_disk = node.data_dir.rename(node.data_dir.with_name("own"))
    shutil.copytree(strangers["n3"].data_dir, node.data_dir)

    node.start()
    wait_until_excluded(cluster, node, WRONG_CLUSTER)
    assert cluster_ids([node]) == {theirs}
    assert cluster_ids(others) == {ours}
    write(others[0], "still", "served")
    assert say(others[1], "GET", "whose") == "ours"
    assert say(node, "GET", "whose").startswith("CLUSTERDOWN ")

    node.stop()
    node.wipe()
    own_disk.rename(node.data_dir)
    node.start()
    cluster.wait_until(node.ready, "n3 is back")
    assert say(node, "GET", "still") == "served"
    assert cluster_ids(cluster.nodes) == {ours}
