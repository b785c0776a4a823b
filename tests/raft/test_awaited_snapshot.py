"""A follower that has deleted its state waits for a snapshot with a committed entry that it lacks."""

from elastickv.raft.types import SNAPSHOT_REQUEST, Kind, Message, Role, SnapshotMeta
from tests.kit.clusters.raft_cluster import Cluster, conf_state, replies


def three_waits() -> tuple[Cluster, int]:
    """The leader 1 has died. It has committed an entry with 2, which does not know that, and 3 waits for this entry."""
    cluster = Cluster("123")
    cluster.elect("1")
    cluster.propose(b"acknowledged by 3")
    cluster.run(5)
    cluster.partition("12", "3")
    index = cluster["1"].last_index + 1
    cluster.lose = lambda message: message.commit >= index
    cluster.propose(b"committed")
    cluster.run(3)
    assert (cluster["1"].commit, cluster["2"].commit) == (index, index - 1)
    cluster["3"].awaited = index, cluster["1"].term
    cluster.crash("1")
    cluster.heal()
    cluster.lose = lambda message: False
    return cluster, index


def test_the_next_leader_learns_what_is_committed_and_must_send_a_snapshot() -> None:
    cluster, index = three_waits()
    cluster.run(100)
    assert (cluster.leader.id, cluster.leader.commit, cluster.leader.lost_peers) == ("2", index, [])
    assert cluster["3"].last_index == index - 1
    cluster.compact("2")
    cluster.run(10)
    assert cluster["3"].awaited == (0, 0)
    assert cluster["3"].commit == cluster.leader.last_index > index


def test_it_starts_no_election_and_refuses_candidates_that_lack_what_it_has_acknowledged() -> None:
    cluster, index = three_waits()
    cluster.crash("2")
    cluster.run(100)
    assert cluster["3"].role is Role.FOLLOWER
    (reply,) = replies(cluster, Message(Kind.VOTE, "3", "2", 9, log_term=cluster["3"].term, index=index - 2))
    assert reply.reject


def test_a_snapshot_without_the_entry_is_not_taken() -> None:
    cluster, index = three_waits()
    term = cluster["3"].term
    cluster["3"].awaited = index + 1, term
    replies(cluster, Message(Kind.SNAPSHOT, "3", "2", term, snapshot=SnapshotMeta(index, term, conf_state("123"))))
    assert (cluster["3"].last_index, cluster["3"].awaited) == (index - 1, (index + 1, term))


def test_a_delayed_request_is_ignored() -> None:
    cluster = Cluster("123")
    leader = cluster.elect("1")
    index = cluster.propose(b"x")
    cluster.run(5)
    cluster.compact("1")
    request = Message(
        Kind.APPEND_REPLY, "1", "3", leader.term, leader.term, commit=index, reject=True, context=SNAPSHOT_REQUEST
    )
    assert replies(cluster, request) == []
