"""After a change of credentials was acknowledged, no node acts on the old ones."""

import signal
from contextlib import closing
from pathlib import Path

import grpc
import pytest
from botocore.exceptions import ClientError

from elastickv.pb import rawkv_pb2
from tests.e2e import dynamodb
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


def permitted(node: Node, name: str) -> set[str]:
    """Return what the access key and the token of this name can do at a node."""
    done = set()
    try:
        dynamodb.client(node, aws_access_key_id=name, aws_secret_access_key=f"{name}-secret").list_tables()
        done.add("ListTables")
    except ClientError:
        pass
    with grpc.insecure_channel(node.address, options=[("grpc.enable_http_proxy", 0)]) as channel:
        key = rawkv_pb2.RawGetRequest(key=b"a").SerializeToString()
        for path, request in ("RawKV/RawGet", key), ("RawKV/RawPut", key), ("RaftAdmin/Snapshot", b""):
            try:
                channel.unary_unary(f"/{path}")(request, timeout=30, metadata=[("authorization", f"Bearer {name}")])
                done.add(path)
            except grpc.RpcError:
                pass
    return done


def test_a_node_with_old_files_accepts_no_revoked_key_or_token(make_cluster: ClusterFactory, tmp_path: Path) -> None:
    everything = {"ListTables", "RawKV/RawGet", "RawKV/RawPut", "RaftAdmin/Snapshot"}
    cluster = make_cluster(3, started=False)

    def write(node: Node, *names: str) -> None:
        keys, tokens = tmp_path / f"{node.id}.keys", tmp_path / f"{node.id}.tokens"
        keys.write_text("".join(f"{name} {name}-secret\n" for name in names))
        tokens.write_text("".join(f"{name} admin\n" for name in names))
        node.own_flags = [f"--dynamoCredentialsFile={keys}", f"--grpcTokensFile={tokens}"]
        if node.running:
            assert node.process is not None
            node.process.send_signal(signal.SIGHUP)

    for node in cluster.nodes:
        write(node, "old", "kept")
    cluster.start()
    cluster.wait_until_ready()
    leader, (follower, stale) = cluster.wait_for_leader(), cluster.followers()
    assert permitted(stale, "old") == everything
    stale.kill()
    write(follower, "kept")
    cluster.wait_until(lambda: not permitted(leader, "old"), "the leader refuses what its own files have", timeout=20)

    stale.start()
    cluster.wait_until(lambda: is_listening(stale), "a listener")
    assert not permitted(stale, "old")
    cluster.wait_until(lambda: permitted(stale, "kept") == everything, "the other key and token work")
    cluster.wait_until(lambda: "is revoked" in stale.log_text(), "a warning")
    assert not permitted(stale, "old")

    write(follower, "old", "kept")
    cluster.wait_until(lambda: all(permitted(node, "old") == everything for node in cluster.nodes), "the undoing")
