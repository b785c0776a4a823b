"""A follower without space takes no entries, and asks for a snapshot that is newer than its log."""

from elastickv.raft.types import REPAIR_REQUEST, Kind, Message
from tests.kit.clusters.raft_cluster import Cluster


def idle_cluster() -> Cluster:
    cluster = Cluster("123")
    cluster.elect("1")
    cluster.propose(b"x")
    cluster.run(5)
    return cluster


def test_an_idle_leader_commits_one_entry_that_the_follower_lacks() -> None:
    cluster = idle_cluster()
    last = cluster["3"].last_index
    cluster["3"].cramped = True
    cluster.run(30)
    assert (cluster["1"].commit, cluster["1"].last_index, cluster["3"].last_index) == (last + 1, last + 1, last)
    assert cluster["3"].is_left_behind
    cluster.compact("1")
    cluster.run(10)
    assert (cluster["3"].cramped, cluster["3"].commit) == (False, last + 1)


def test_a_majority_without_space_gets_no_snapshot() -> None:
    cluster = idle_cluster()
    last = cluster["1"].last_index
    cluster.compact("1")
    cluster["2"].cramped = cluster["3"].cramped = True
    kinds = set()
    cluster.lose = lambda message: bool(kinds.add(message.kind))
    cluster.run(50)
    assert (cluster.leader.commit, cluster.leader.last_index) == (last, last + 1)
    assert Kind.SNAPSHOT not in kinds
    assert not any(cluster[one].is_left_behind for one in "23")


def test_the_request_does_not_wait_for_the_log() -> None:
    cluster = idle_cluster()
    node = cluster["3"]
    node.cramped = True
    node.step(Message(Kind.HEARTBEAT, "3", "2", node.term + 1))
    assert [message.context for message in node.ready().messages] == [REPAIR_REQUEST]
