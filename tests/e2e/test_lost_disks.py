"""Nodes that start with an empty disk, without their log, or with the disk of another cluster."""

import shutil

import pytest

from elastickv.admin.client import AdminError
from elastickv.transport.base import AMNESIAC, WRONG_CLUSTER
from tests.e2e.conftest import ClusterFactory
from tests.kit.clients.programs import redis_cli
from tests.kit.clusters.local_cluster import LocalCluster, Node
from tests.kit.eventually import wait_until
from tests.kit.forks import elastickv


@pytest.fixture(scope="module")
def cluster(make_shared_cluster: ClusterFactory) -> LocalCluster:
    """Each test leaves it healthy. The timeout is short because the tests wait for refusals."""
    return make_shared_cluster(3, steady=False, extra_flags=["--requestTimeout=1s"])


def say(node: Node, *words: str) -> str:
    return redis_cli(node.ip, 6379, *words)


def is_refusal(reply: str) -> bool:
    return reply.startswith("CLUSTERDOWN ") or "outcome unknown" in reply


def served(node: Node, *words: str) -> str:
    """Return the first reply that is no refusal."""
    replies = []
    wait_until(lambda: replies.append(say(node, *words)) or not is_refusal(replies[-1]), f"{node.id} serves")
    return replies[-1]


def write(node: Node, key: str, value: str) -> None:
    assert served(node, "SET", key, value) == "OK"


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


def start(node: Node) -> None:
    node.start()
    wait_until(lambda: node.http("/livez")[0] == 200 and say(node, "PING") == "PONG", f"{node.id} listens")


def replace(cluster: LocalCluster, node: Node) -> None:
    """Remove the node and add it again, as operators do after the loss of a disk."""
    others = ",".join(one.address for one in cluster.nodes if one is not node)

    def succeeds(*words: str) -> bool:
        """An election makes the command fail, and a stall of either voter causes one."""
        done = elastickv("member", *words, f"--address={others}")
        print(done.stderr)  # noqa: T201  # pytest shows the refusals if the test fails
        return done.returncode == 0

    cluster.wait_until(lambda: succeeds("remove", node.id), f"{node.id} is removed")
    cluster.wait_until(lambda: succeeds("add", node.id, node.address), f"{node.id} is added")
    cluster.wait_until(node.ready, f"{node.id} is back")


def lose_disk(node: Node) -> None:
    node.kill()
    node.wipe()
    start(node)


@pytest.mark.parametrize("lost", ["n1", "n2"])
def test_a_node_that_lost_its_disk_neither_votes_nor_creates_a_cluster(cluster: LocalCluster, lost: str) -> None:
    node = cluster[lost]
    others = [one for one in cluster.nodes if one is not node]
    write(cluster.nodes[0], "before", lost)
    (cluster_id,) = cluster_ids(cluster.nodes)

    lose_disk(node)
    wait_until_excluded(cluster, node, AMNESIAC)
    if lost == "n1":  # it has the bootstrap flags, so it is also started first while all nodes are down
        cluster.kill()
        lose_disk(node)
        cluster.wait_until(lambda: "waiting for a majority" in problem(node), "n1 waits")
        assert say(node, "SET", "second", "cluster").startswith("CLUSTERDOWN ")
        for one in others:
            start(one)
        wait_until_excluded(cluster, node, AMNESIAC)
    write(others[0], "during", lost)
    assert cluster_ids(others) == {cluster_id}
    assert cluster_ids([node]) <= {cluster_id, ""}

    # If the node voted or acknowledged entries, two of three nodes would be a majority.
    others[1].kill()
    for words in (("SET", "lonely", "1"), ("GET", "before")):
        assert is_refusal(say(others[0], *words))
    cluster.wait_until(lambda: cluster.leader() is None, "no node leads", pause=0.3)
    start(others[1])
    assert served(others[0], "GET", "during") == lost

    replace(cluster, node)
    assert problem(node) == ""
    assert cluster_ids(cluster.nodes) == {cluster_id}
    others[0].kill()
    assert served(node, "GET", "before") == lost
    write(node, "after", lost)
    start(others[0])


def test_a_lost_log_is_like_a_lost_disk(cluster: LocalCluster) -> None:
    """The node must not vote, because it could help to elect a leader that lacks acknowledged writes."""
    n1, n2, n3 = cluster.nodes
    n3.kill()
    write(n1, "acknowledged", "without n3")

    cluster.kill()
    shutil.rmtree(n2.data_dir / "log")
    start(n2)
    start(n3)
    wait_until_excluded(cluster, n2, AMNESIAC)
    assert say(n3, "SET", "lonely", "1").startswith("CLUSTERDOWN ")
    assert cluster.leader() is None

    start(n1)
    assert served(n3, "GET", "acknowledged") == "without n3"
    replace(cluster, n2)
    n1.kill()
    assert served(n2, "GET", "acknowledged") == "without n3"
    start(n1)


def test_two_clusters_never_mix(cluster: LocalCluster, make_cluster: ClusterFactory) -> None:
    """n3 is started, at its own address, on the disk of another cluster's n3."""
    strangers = make_cluster(3)
    write(cluster.nodes[0], "whose", "ours")
    write(strangers.nodes[0], "whose", "theirs")
    (ours,), (theirs,) = cluster_ids(cluster.nodes), cluster_ids(strangers.nodes)
    assert ours != theirs
    strangers.stop()
    node, others = cluster["n3"], [cluster["n1"], cluster["n2"]]
    node.stop()
    own_disk = node.data_dir.rename(node.data_dir.with_name("own"))
    shutil.copytree(strangers["n3"].data_dir, node.data_dir)

    start(node)
    wait_until_excluded(cluster, node, WRONG_CLUSTER)
    assert cluster_ids([node]) == {theirs}
    assert cluster_ids(others) == {ours}
    write(others[0], "still", "served")
    assert served(others[1], "GET", "whose") == "ours"
    assert say(node, "GET", "whose").startswith("CLUSTERDOWN ")

    node.stop()
    node.wipe()
    own_disk.rename(node.data_dir)
    node.start()
    cluster.wait_until(node.ready, "n3 is back")
    assert served(node, "GET", "still") == "served"
    assert cluster_ids(cluster.nodes) == {ours}
