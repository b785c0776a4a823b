"""Entries that are sent at once only to the followers that the last commit needed."""

from elastickv.raft.types import Kind
from tests.kit.clusters.raft_cluster import Cluster


def five_nodes(slow):
    """The followers in `slow` have acknowledged the last entry after its commit."""
    cluster = Cluster("12345")
    cluster.elect("1")
    cluster.run(2)
    cluster["1"].propose(b"first")
    cluster.settle(*(id for id in "12345" if id not in slow))
    cluster.settle()
    return cluster


def having(cluster, index):
    return "".join(id for id in "12345" if cluster[id].last_index >= index)


def test_the_fastest_majority_commits_and_the_others_receive_one_append():
    cluster = five_nodes(slow="24")
    for data in (b"a", b"b", b"c"):
        index = cluster["1"].propose(data, majority_only=True)
        cluster.settle()
        assert (cluster["1"].commit, having(cluster, index)) == (index, "135")
    cluster["1"].send_delayed()
    cluster.drain("1")
    assert [(message.to, len(message.entries)) for message in cluster.wire] == [("2", 3), ("4", 3)]


def test_a_late_acknowledgement_does_not_end_the_delay():
    cluster = five_nodes(slow="45")
    cluster["1"].propose(b"to all")
    cluster.settle("1", "2", "3")
    index = cluster["1"].propose(b"delayed", majority_only=True)
    cluster.settle()
    assert (having(cluster, index - 1), having(cluster, index)) == ("12345", "123")


def test_another_follower_takes_the_place_of_a_failed_one():
    cluster = five_nodes(slow="45")
    cluster.crash("2")
    index = cluster["1"].propose(b"a", majority_only=True)
    cluster.settle()
    assert cluster["1"].commit == index - 1
    cluster["1"].send_delayed()
    cluster.settle()
    assert cluster["1"].commit == index
    cluster["1"].propose(b"b", majority_only=True)
    cluster.settle()
    assert cluster["1"].commit == index + 1


def test_a_committed_entry_survives_the_loss_of_two_of_its_three_nodes():
    cluster = five_nodes(slow="23")
    cluster["1"].propose(b"acknowledged", majority_only=True)
    cluster.settle()
    cluster.crash("1")
    cluster.crash("4")
    cluster.run(60)
    assert [cluster.machines[id].data for id in "235"] == [[b"first", b"acknowledged"]] * 3


def test_the_commit_index_is_sent_alone_only_when_no_more_entries_follow():
    cluster = five_nodes(slow="")
    cluster["1"].tick(cluster.now, proposing=True)
    cluster.drain("1")
    assert Kind.APPEND not in [message.kind for message in cluster.wire]
    cluster["1"].tick(cluster.now)
    cluster.settle()
    assert {cluster[id].commit for id in "12345"} == {cluster["1"].last_index}
