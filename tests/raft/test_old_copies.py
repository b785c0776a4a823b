"""Elections in which a voter has an old copy of its disk, or an empty one."""

from dataclasses import replace

from elastickv.raft.memory_storage import MemoryStorage
from elastickv.raft.types import Member, Role
from tests.kit.clusters.raft_cluster import Cluster, conf_state


def cluster_with_an_old_copy() -> Cluster:
    """Nodes 1 and 2 have committed "d", which node 3 does not have. Then node 1 stops, and an old copy of the disk of
    node 2 is restored, which has only "a"."""
    cluster = Cluster("123")
    cluster.elect("1")
    for data in (b"a", b"b", b"c"):
        cluster.propose(data)
    known = cluster["1"].commit
    cluster.crash("3")
    cluster.propose(b"d")
    cluster.crash("1")
    cluster.truncate("2", to=2)
    cluster.restart("3").acknowledged = {"1": known, "2": known}
    return cluster


def test_a_voter_that_has_lost_entries_does_not_count_towards_a_majority() -> None:
    cluster = cluster_with_an_old_copy()
    cluster.run(200)
    assert cluster["3"].role is not Role.LEADER
    assert cluster["3"].doubtful_voters == {"2"}
    assert cluster["3"].term == 1, "pre-votes count alike, so that the term does not rise for nothing"
    cluster.restart("1")
    cluster.run(200)
    assert all(machine.data == [b"a", b"b", b"c", b"d"] for machine in cluster.machines.values())


def test_the_vote_of_a_voter_that_has_lost_entries_counts_when_all_other_voters_agree() -> None:
    """All disks were restored from copies of different times, so no node has the lost entries any more."""
    cluster = cluster_with_an_old_copy()
    cluster.truncate("1", to=3)
    cluster.run(200)
    assert cluster.leader.id == "3"
    assert all(machine.data == [b"a", b"b", b"c"] for machine in cluster.machines.values())


def test_the_vote_of_a_lost_disk_does_not_elect_a_node_that_was_down_when_the_disk_was_recorded() -> None:
    """Node 1 has only the first configuration, without the instance ID of node 3, so it cannot know that node 3 has a
    new disk."""
    cluster = Cluster("123")
    first = conf_state("123")
    cluster.machines["1"].conf_state_at[0] = replace(first, members=(*first.members[:2], Member("3")))
    cluster.crash("1")
    cluster.elect("2")
    cluster.propose(b"a")
    cluster.crash("2")
    cluster.start("3", MemoryStorage())
    cluster.restart("1")
    cluster.run(200)
    assert cluster["1"].role is not Role.LEADER
    assert cluster["1"].doubtful_voters == {"3"}
    cluster.restart("2")
    cluster.run(200)
    assert cluster.machines["1"].data == [b"a"]
