"""After a change of credentials was acknowledged, no node acts on the old ones."""

from contextlib import closing

import pytest

from tests.e2e.conftest import ClusterFactory
from tests.kit.clients.socket_client import BlockingClient
from tests.kit.clusters.local_cluster import LocalCluster, Node
from tests.kit.forks import elastickv

OK = b"+OK\r\n"


@pytest.fixture
def cluster(make_cluster: ClusterFactory) -> LocalCluster:
    """Four nodes, of which the first three are members and run."""
    cluster = make_cluster(4, started=False, steady=False, extra_flags=["--requestTimeout=2s"])
    cluster.redis_map = ""
    cluster.members = ",".join(f"{node.id}={node.address}" for node in cluster.nodes[:3])
    for node in cluster.nodes[:3]:
        node.start()
    cluster.wait_until(lambda: all(node.ready() for node in cluster.nodes[:3]), "three ready nodes")
    return cluster


def connect(node: Node) -> "closing[BlockingClient]":
    return closing(BlockingClient(6379, node.ip))


def is_listening(node: Node) -> bool:
    try:
        with connect(node):
            return True
    except OSError:
        return False


def can_read(client: BlockingClient) -> bool:
    try:
        return not client.one("GET", "a").startswith(b"-")
    except OSError:
        return False


def test_an_old_password_opens_no_session_at_any_node(cluster: LocalCluster) -> None:
    leader = cluster.wait_for_leader()
    follower, other = (node for node in cluster.nodes[:3] if node is not leader)
    added = cluster["n4"]
    with connect(leader) as admin:
        assert admin.one("CONFIG", "SET", "requirepass", "0") == OK
        opened = 0
        for number in range(20):
            with connect(follower) as client:
                client.one("PING")
                assert admin.one("CONFIG", "SET", "requirepass", number + 1) == OK
                client.one("AUTH", number)
                opened += can_read(client)
        assert opened == 0

        follower.kill()
        assert admin.one("CONFIG", "SET", "requirepass", "new") == OK
        follower.start()
        cluster.wait_until(lambda: is_listening(follower), "a listener")
        with connect(follower) as client:
            client.one("AUTH", 20)
            assert not can_read(client)

    added.start()
    cluster.wait_until(lambda: is_listening(added), "a listener")
    with connect(added) as client:
        assert client.one("PING") == b"+PONG\r\n"
        words = "member", "add", "n4", added.address, "--learner", f"--raftDataDir={leader.data_dir}"
        assert elastickv(*words, f"--address={leader.address}", timeout=120).returncode == 0
        cluster.wait_until(added.ready, "a ready learner")
        assert client.one("GET", "a").startswith(b"-NOAUTH")
        assert client.one("AUTH", "new") == OK
        assert can_read(client)

    follower.kill()
    other.kill()
    for node in leader, added:
        with connect(node) as client:
            assert client.one("AUTH", "new") == OK
            assert b"raft_" in client.one("INFO", "everything")
            assert client.one("SLOWLOG", "GET").startswith(b"-CLUSTERDOWN")
