"""Nodes are added and removed. The flags of each node contain no client addresses except its own."""

import signal
from concurrent.futures import ThreadPoolExecutor

import pytest

from elastickv.transport.base import REMOVED
from tests.e2e import dynamodb
from tests.e2e.conftest import ClusterFactory
from tests.kit.clients.programs import operate, redis_cli
from tests.kit.clusters.local_cluster import LocalCluster, Node
from tests.kit.forks import Running, elastickv


def say(node: Node, *words: str) -> str:
    return redis_cli(node.ip, 6379, *words)


def members(node: Node) -> dict[str, str]:
    """Return the suffrage of each member."""
    return {member["id"]: member["suffrage"] for member in node.status()["members"]}


def change(cluster: LocalCluster, method: str, node: Node) -> None:
    address = {"address": node.address} if method == "AddVoter" else {}
    leader = cluster.wait_for_leader()
    follower = next(one for one in cluster.nodes[:3] if one not in (leader, node))  # any member will do
    answer = operate(follower.address, method, id=node.id, **address)
    assert "error" not in answer, f"{method}: {answer}"


@pytest.fixture
def cluster(make_cluster: ClusterFactory) -> LocalCluster:
    """Four nodes, of which the first three are members and run."""
    cluster = make_cluster(4, started=False)
    cluster.redis_map = ""
    cluster.members = ",".join(f"{node.id}={node.address}" for node in cluster.nodes[:3])
    for node in cluster.nodes[:3]:
        node.start()
    cluster.wait_until_ready()
    return cluster


def test_every_node_serves_clients_when_an_added_node_is_the_leader(cluster: LocalCluster) -> None:
    added = cluster["n4"]
    assert say(cluster.nodes[0], "SET", "key", "value") == "OK"
    added.start()
    change(cluster, "AddVoter", added)
    cluster.wait_until(added.ready, "n4 is ready")
    change(cluster, "LeadershipTransferToServer", added)
    cluster.wait_until(lambda: cluster.leader() is added, "n4 leads")
    for node in cluster.nodes:
        cluster.wait_until(lambda node=node: say(node, "GET", "key") == "value", f"{node.id} serves Redis")
        assert dynamodb.client(node).list_tables()["TableNames"] == []
    with cluster.nodes[0].redis() as client, client.pubsub() as subscriber:
        subscriber.subscribe("channel")
        cluster.wait_until(lambda: say(added, "PUBLISH", "channel", "x") == "1", "messages from n4 reach n1's clients")


def test_a_running_node_that_was_removed_can_be_added_again(cluster: LocalCluster) -> None:
    """It is added with and without its old data, and starts before or after that."""
    node = cluster["n3"]
    others = [cluster["n1"], cluster["n2"]]
    for turn in range(3):
        assert say(others[0], "SET", "turn", str(turn)) == "OK"
        change(cluster, "RemoveServer", node)
        cluster.wait_until(lambda: node.status()["problem"].startswith(REMOVED), "the node knows that it was removed")
        assert node.status()["state"] == "follower"
        ready, why = node.http("/readyz")
        assert ready == 503
        assert "removed" in why
        reply = say(node, "GET", "turn")
        assert reply.startswith("CLUSTERDOWN this node is excluded from its cluster: removed: "), reply
        match turn:
            case 0:
                change(cluster, "AddVoter", node)
            case 1:
                node.kill()
                node.wipe()
                node.start()
                cluster.wait_until(lambda: node.http("/livez")[0] == 200, "the node is up")
                change(cluster, "AddVoter", node)
            case _:
                node.kill()
                node.wipe()
                with ThreadPoolExecutor(1) as pool:
                    adding = pool.submit(change, cluster, "AddVoter", node)
                    cluster.wait_until(lambda: node.id in members(others[0]), "the node is a learner")
                    node.start()
                    adding.result()
        cluster.wait_until(node.ready, "the node is back")
        cluster.wait_until(lambda: members(others[0]).get(node.id) == "voter", "n1 knows that it votes")
        assert say(node, "GET", "turn") == str(turn)
    assert len(node.log_text().splitlines()) < 400


def administer(cluster: LocalCluster, *words: str, code: int = 0) -> str:
    """Run `elastickv` with these words on any member, and return the output."""
    addresses = ",".join(node.address for node in cluster.nodes)
    done = elastickv(*words, f"--address={addresses}", timeout=240)
    assert done.returncode == code, done.stdout + done.stderr
    return (done.stdout + done.stderr).strip()


def test_operators_change_members_on_the_command_line(cluster: LocalCluster) -> None:
    added = cluster["n4"]
    added.start()
    assert administer(cluster, "member", "add", "n4", added.address, "--learner") == "n4 is now a learner"
    assert administer(cluster, "member", "promote", "n4") == "n4 is now a voter"
    assert administer(cluster, "member", "add", "n4", added.address) == "n4 is a voter"
    assert administer(cluster, "member", "demote", "n4") == "n4 is now a learner"
    assert administer(cluster, "member", "promote", "n4") == "n4 is now a voter"
    administer(cluster, "status", "--wait=60s", "--stable=0s")
    assert administer(cluster, "leader", "--to", "n4") == "n4 is now the leader"
    assert administer(cluster, "leader", "--from", "n4").endswith(" is now the leader")
    leader = cluster.wait_for_leader()
    leader.kill()
    # The other nodes elect a leader meanwhile.
    assert administer(cluster, "member", "remove", leader.id) == f"{leader.id} is no longer a member"
    third = next(node for node in cluster.nodes[:3] if node.running and not node.leads())
    third.kill()
    refused = administer(cluster, "member", "demote", "n4", code=1)
    assert "without n4, 2 voters remain, of which 1 answer; 2 are needed" in refused


def test_an_interrupted_add_is_finished_by_the_next_one_even_if_the_leader_changes(cluster: LocalCluster) -> None:
    leader, added = cluster.wait_for_leader(), cluster["n4"]
    words = ("member", "add", "n4", added.address, f"--address={leader.address}")

    with Running(*words) as first:
        cluster.wait_until(lambda: "n4" in members(leader), "n4 is a learner")
        first.send_signal(signal.SIGINT)
        assert "interrupted" in first.ends(1)
    with Running(*words) as second:
        cluster.wait_until(lambda: leader.log_text().count('"AddVoter"') == 2, "the leader has both requests")
        administer(cluster, "leader", "--from", leader.id)
        added.start()
        assert second.ends(0).endswith("n4 is now a voter\n")


def test_the_command_line_needs_the_cluster_secret_if_the_nodes_do_not_trust_machines(
    make_cluster: ClusterFactory,
) -> None:
    cluster = make_cluster(1, extra_flags=["--grpcTrustMembers=false"])
    assert "identity.json" in administer(cluster, "member", "add", "n2", "127.0.0.1:1", "--learner", code=1)
    secret = f"--raftDataDir={cluster.nodes[0].data_dir}"
    assert administer(cluster, "member", "add", "n2", "127.0.0.1:1", "--learner", secret) == "n2 is now a learner"
