"""Elections after the leader has closed its connections, which usually means that its process has ended."""

import pytest

from elastickv.raft.types import NO_NODE, Kind, Message, Role
from tests.kit.clusters.raft_cluster import Cluster


def cluster_with_leader(ids: str) -> Cluster:
    cluster = Cluster(ids)
    cluster.elect("1")
    cluster.run(2)
    return cluster


@pytest.mark.parametrize("ids", ["123", "12345"])
def test_the_followers_elect_a_leader_when_the_lease_has_ended(ids: str) -> None:
    cluster = cluster_with_leader(ids)
    lease_until = cluster["1"].lease_until
    cluster.crash("1")
    for id in ids[1:]:
        cluster[id].report_disconnected("1")
        assert cluster[id].leader == NO_NODE
    ticks = 0
    while cluster["2"].role is not Role.LEADER:
        cluster.run(1)
        ticks += 1
    assert cluster.now > lease_until
    assert ticks < cluster.settings["election_ticks"]
    assert cluster["2"].term == 2  # the first election succeeded, because the others had not become candidates


def test_a_follower_that_lost_its_connection_does_not_replace_the_leader() -> None:
    """The others still have a leader, so they ignore its pre-votes. Then it connects again."""
    cluster = cluster_with_leader("123")
    cluster.cut = {("1", "3"), ("3", "1")}
    cluster["3"].report_disconnected("1")
    cluster.run(30)
    assert cluster["3"].role is Role.PRE_CANDIDATE
    cluster.heal()
    cluster.run(3)
    assert {cluster[id].leader for id in "123"} == {"1"}
    assert {cluster[id].term for id in "123"} == {1}


def test_no_vote_while_the_leader_may_have_a_lease() -> None:
    """The connections may have failed although the leader still works."""
    cluster = cluster_with_leader("123")
    cluster.partition("1", "23")
    for id in "23":
        cluster[id].report_disconnected("1")
    request = Message(Kind.VOTE, "2", "3", term=2, index=9, log_term=1)
    while cluster["1"].lease_until > cluster.now:
        cluster["2"].step(request)
        cluster.drain("2")
        assert (cluster["2"].term, cluster["2"].role) == (1, Role.FOLLOWER)
        cluster.run(1)


def test_the_election_timeout_applies_again_after_a_reconnection() -> None:
    cluster = cluster_with_leader("123")
    cluster["2"].report_disconnected("1")
    cluster.run(4)
    assert cluster["2"].leader == "1"
    cluster.tick("2", times=int(cluster.settings["election_ticks"]) - 1)
    assert cluster["2"].role is Role.FOLLOWER


def test_only_the_connection_with_the_leader_matters() -> None:
    cluster = cluster_with_leader("123")
    cluster["2"].report_disconnected("3")
    cluster["1"].report_disconnected("2")
    assert (cluster["2"].leader, cluster["1"].role) == ("1", Role.LEADER)


def test_two_nodes_that_ask_each_other_do_not_split_the_votes() -> None:
    """They would both vote for themselves, and the next election would start only after the election timeout."""
    cluster = cluster_with_leader("123")
    cluster.crash("1")
    for id in "23":
        cluster[id].report_disconnected("1")
        cluster.tick(id, times=9)
    assert {cluster[id].role for id in "23"} == {Role.PRE_CANDIDATE}
    cluster.settle()
    assert (cluster["2"].role, cluster["2"].term) == (Role.LEADER, 2)


def test_a_voter_gives_way_to_a_candidate_for_a_short_time_only() -> None:
    """The candidate may fail, for example because it does not receive the votes."""
    cluster = cluster_with_leader("123")
    cluster.crash("1")
    cluster["3"].report_disconnected("1")
    cluster.tick("3", times=8)
    cluster["3"].step(Message(Kind.PRE_VOTE, "3", "2", term=2, index=9, log_term=1))
    roles = []
    for _ in range(2):
        cluster.tick("3")
        roles.append(cluster["3"].role)
    assert roles == [Role.FOLLOWER, Role.PRE_CANDIDATE]
