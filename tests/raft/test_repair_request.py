"""A follower with a damaged state asks for a snapshot, and loses nothing that it has acknowledged."""

import pytest

from elastickv.raft.types import REPAIR_REQUEST, Kind, Message, Role, SnapshotMeta
from tests.kit.clusters.raft_cluster import Cluster, conf_state, replies


def three_is_damaged() -> tuple[Cluster, int]:
    """All nodes have committed the last entry."""
    cluster = Cluster("123")
    cluster.elect("1")
    index = cluster.propose(b"on all nodes")
    cluster.run(5)
    cluster["3"].damaged = True
    return cluster, index


def offer(cluster: Cluster, index: int) -> None:
    term = cluster["3"].term
    replies(cluster, Message(Kind.SNAPSHOT, "3", "1", term, snapshot=SnapshotMeta(index, term, conf_state("123"))))


def request(cluster: Cluster, last_index: int) -> Message:
    term = cluster["1"].term
    return Message(Kind.APPEND_REPLY, "1", "3", term, term, reject=True, reject_hint=last_index, context=REPAIR_REQUEST)


def test_it_answers_a_heartbeat_with_the_end_of_its_log() -> None:
    cluster, index = three_is_damaged()
    answers = replies(cluster, Message(Kind.HEARTBEAT, "3", "1", cluster["1"].term))
    assert [answer.kind for answer in answers] == [Kind.HEARTBEAT_REPLY, Kind.APPEND_REPLY]
    assert answers[1] == request(cluster, index)


@pytest.mark.parametrize("later_entries", [0, 2])
def test_it_takes_no_entries_until_a_snapshot_has_repaired_it(later_entries: int) -> None:
    cluster, index = three_is_damaged()
    for _ in range(later_entries):
        cluster.propose(b"later")
    assert cluster["3"].last_index == index
    cluster.compact("1")
    cluster.run(10)
    assert not cluster["3"].damaged
    cluster.leader.report_snapshot("3", True)
    cluster.run(3)
    assert cluster.propose(b"after the repair") == cluster["3"].last_index == index + later_entries + 1
    assert cluster.leader.lost_peers == []


@pytest.mark.parametrize("behind", [1, 2])
def test_a_snapshot_that_is_older_than_its_log_is_not_taken(behind: int) -> None:
    cluster, index = three_is_damaged()
    cluster["3"].damaged = False
    cluster.partition("13", "2")
    cluster.lose = lambda message: message.sender == "3"
    cluster.propose(b"acknowledged, and perhaps committed")
    cluster.propose(b"the same")
    cluster["3"].damaged = True
    offer(cluster, index + 2 - behind)
    assert (cluster["3"].damaged, cluster["3"].last_index) == (True, index + 2)
    offer(cluster, index + 2)
    assert (cluster["3"].damaged, cluster["3"].last_index) == (False, index + 2)


def test_the_leader_sends_one_snapshot_and_only_if_it_has_applied_the_end_of_that_log() -> None:
    cluster, index = three_is_damaged()
    cluster.compact("1")
    assert replies(cluster, request(cluster, index - 1)) == [], "it is delayed"
    assert replies(cluster, request(cluster, index + 2)) == []
    # A follower without space names the next entry, which the leader must first append.
    assert {message.kind for message in replies(cluster, request(cluster, index + 1))} == {Kind.APPEND}
    assert [message.kind for message in replies(cluster, request(cluster, index))] == [Kind.SNAPSHOT]
    assert replies(cluster, request(cluster, index)) == []


def test_it_starts_no_election_but_votes() -> None:
    cluster, _ = three_is_damaged()
    cluster.crash("1")
    cluster.partition("2", "3")
    cluster.run(100)
    assert cluster["3"].role is Role.FOLLOWER
    cluster.heal()
    cluster.run(100)
    assert cluster.leader.id == "2"
