"""Which peers are accepted, and what a refusal means for this node."""

from dataclasses import replace

import pytest

from elastickv.raft.types import ConfChangeKind, ConfChangeStep, ConfState, Member
from elastickv.runtime.identity.peers import Peers
from elastickv.transport.base import AMNESIAC, MOVED, NEW_DISK, REMOVED, WRONG_CLUSTER, Hello, Refusal

OWN = Hello("c", "n1", "i1", "a1", "1", fresh=False, configuration_index=10)
PEER = Hello("c", "n2", "i2", "a2", "1", fresh=False, configuration_index=10)


class Node:
    def __init__(self) -> None:
        self.own = OWN
        self.peers = Peers("n1", lambda: self.own)
        self.know("i2")

    def know(self, instance: str) -> None:
        """Apply a configuration that has n2 with this instance ID."""
        members = (Member("n1", "a1", "i1"), Member("n2", "a2", instance), Member("n3", "a3", "i3"))
        self.peers.configure(ConfState(voters=("n1", "n2", "n3"), members=members))


@pytest.fixture
def node() -> Node:
    return Node()


def test_a_known_peer_is_accepted(node: Node) -> None:
    assert node.peers.check(PEER) is None


def test_a_peer_of_another_cluster_is_refused(node: Node) -> None:
    refusal = node.peers.check(replace(PEER, cluster_id="other"))
    assert refusal is not None
    assert refusal.code == WRONG_CLUSTER
    assert node.peers.problem == "", "one stranger is the stranger's problem"
    node.peers.check(replace(PEER, node_id="n3", cluster_id="other"))
    assert node.peers.problem.startswith(WRONG_CLUSTER), "a majority of them is ours"


def test_a_voter_that_lost_its_disk_is_refused(node: Node) -> None:
    refusal = node.peers.check(replace(PEER, instance="new", configuration_index=0))
    assert refusal is not None
    assert refusal.code == AMNESIAC
    assert "remove the member" in refusal.reason
    assert node.peers.refused["n2"].code == AMNESIAC


def test_a_replaced_disk_is_refused_when_it_returns(node: Node) -> None:
    node.know("new")
    refusal = node.peers.check(replace(PEER, configuration_index=9))
    assert refusal is not None
    assert refusal.code == AMNESIAC


def test_a_replaced_member_is_accepted_by_a_node_with_an_older_configuration(node: Node) -> None:
    """Otherwise a node that lags behind would always refuse its new leader."""
    assert node.peers.check(replace(PEER, instance="new", configuration_index=11)) is None


def test_a_refusal_ends_when_the_configuration_contains_the_instance(node: Node) -> None:
    node.peers.check(replace(PEER, instance="new", configuration_index=0))
    node.know("")
    assert node.peers.refused == {}


def test_a_refusal_because_of_a_lost_disk_is_a_problem_until_the_node_is_replaced(node: Node) -> None:
    node.peers.refused_us("n2", Refusal(AMNESIAC, "your disk is new", 11))
    assert node.peers.problem == f"{AMNESIAC}: your disk is new"
    assert node.peers.problem.code == "amnesiac"
    node.own = replace(OWN, configuration_index=12)
    node.know("i2")
    assert node.peers.problem == ""


def recorded(instance: str, redis: str = "", dynamo: str = "") -> tuple[ConfChangeStep, ...]:
    """Return the change that records the instance ID and the addresses of n2."""
    step = ConfChangeStep(ConfChangeKind.UPDATE, "n2", instance=instance, redis_address=redis, dynamo_address=dynamo)
    return (step,)


def test_a_new_member_is_recorded(node: Node) -> None:
    node.know("")
    assert node.peers.updates() == ()
    node.peers.check(PEER)
    assert node.peers.updates() == recorded("i2")


def test_changed_client_addresses_of_a_member_are_recorded(node: Node) -> None:
    node.peers.check(PEER)
    assert node.peers.updates() == ()
    node.peers.check(replace(PEER, redis_address="r", dynamo_address="d"))
    assert node.peers.updates() == recorded("i2", "r", "d")
    state = ConfState(voters=("n1", "n2"), members=(Member("n1", "a1", "i1"), Member("n2", "a2", "i2", "r", "d")))
    node.peers.configure(state)
    assert node.peers.updates() == ()
    node.peers.check(PEER)
    assert node.peers.updates() == recorded("i2"), "and so is one whose listeners cannot be reached any more"


def test_a_leader_records_its_own_client_addresses(node: Node) -> None:
    node.own = replace(OWN, redis_address="r")
    (step,) = node.peers.updates()
    assert (step.node, step.redis_address, step.dynamo_address) == ("n1", "r", "")


def removed(node: Node) -> None:
    """Apply a configuration without n2."""
    members = (Member("n1", "a1", "i1"), Member("n3", "a3", "i3"))
    node.peers.configure(ConfState(voters=("n1", "n3"), members=members))


def test_a_removed_node_is_refused_until_it_is_added_again(node: Node) -> None:
    removed(node)
    refusal = node.peers.check(PEER)
    assert refusal is not None
    assert (refusal.code, refusal.configuration_index) == (REMOVED, 10)
    assert node.peers.refused == {}, "who is not a member takes no space"
    node.know("")
    assert node.peers.check(PEER) is None


def test_a_new_member_is_accepted_by_a_node_with_an_older_configuration(node: Node) -> None:
    removed(node)
    assert node.peers.check(replace(PEER, configuration_index=11)) is None


def test_the_newest_configuration_decides_whether_this_node_is_excluded(node: Node) -> None:
    peers = node.peers
    peers.refused_us("n2", Refusal(REMOVED, "old news", 9))
    assert peers.exclusion is None, "what it has applied itself is newer"
    peers.refused_us("n2", Refusal(REMOVED, "gone", 20))
    assert peers.problem == f"{REMOVED}: gone"
    peers.check(replace(PEER, configuration_index=19))
    assert peers.problem, "n2 calls because it has not heard of the removal"
    peers.check(replace(PEER, configuration_index=21))
    assert peers.problem == "", "n2 calls because this node was added again"
    peers.refused_us("n3", Refusal(REMOVED, "gone", 20))
    assert peers.problem == "", "n3 lags behind"


def test_a_node_that_applies_its_own_removal_is_excluded(node: Node) -> None:
    node.peers.configure(ConfState(voters=("n2", "n3"), members=(Member("n2", "a2", "i2"), Member("n3", "a3", "i3"))))
    assert node.peers.problem == f"{REMOVED}: node n1 was removed from the cluster"


def test_a_node_with_a_configuration_from_before_it_was_added_is_not_excluded(node: Node) -> None:
    node.own = replace(OWN, configuration_index=0, fresh=True)
    node.peers = Peers("n1", lambda: node.own)
    assert node.peers.check(PEER) is None
    for index, members in enumerate(((Member("n1", "a1", "old"), Member("n2", "a2")), (Member("n2", "a2"),)), 1):
        node.own = replace(OWN, configuration_index=index)
        node.peers.configure(ConfState(voters=tuple(member.id for member in members), members=members))
        assert node.peers.exclusion is None


def test_a_learner_may_have_a_new_disk(node: Node) -> None:
    members = (Member("n1", "a1", "i1"), Member("n2", "a2", "i2"))
    node.peers.configure(ConfState(voters=("n1",), learners=("n2",), members=members))
    assert node.peers.check(PEER) is None
    new = replace(PEER, instance="new", configuration_index=0, fresh=True)
    elsewhere = node.peers.check(replace(new, address="a9"))
    assert elsewhere is not None
    assert elsewhere.code == MOVED, "two processes with one ID must not take turns"
    refusal = node.peers.check(new)
    assert refusal is not None
    assert refusal.code == NEW_DISK, "first the configuration has to know it"
    assert node.peers.updates() == recorded("new")
    node.peers.configure(ConfState(voters=("n1",), learners=("n2",), members=(members[0], Member("n2", "a2", "new"))))
    assert node.peers.check(new) is None
    assert node.peers.updates() == ()


@pytest.mark.parametrize("removal_was_seen", [True, False])
def test_a_member_that_was_removed_and_added_again_is_not_recorded_with_its_former_disk(
    node: Node, removal_was_seen: bool
) -> None:
    """Otherwise the new disk would always be refused. After a snapshot, this node may not have seen the removal."""
    node.peers.check(PEER)
    if removal_was_seen:
        removed(node)
    node.know("")
    assert node.peers.updates() == ()
    assert node.peers.check(replace(PEER, instance="new", configuration_index=0, fresh=True)) is None
    assert node.peers.updates() == recorded("new")


def test_the_disk_of_a_removed_member_that_still_runs_is_not_recorded_when_the_id_is_added_again(node: Node) -> None:
    """The removed node may still connect. If its disk were recorded, the new node would always be refused."""
    removed(node)
    node.peers.check(PEER)
    node.know("")
    assert node.peers.updates() == ()
    assert node.peers.check(replace(PEER, instance="new", configuration_index=0, fresh=True)) is None
    assert node.peers.updates() == recorded("new")


def test_a_new_disk_that_connected_before_this_node_knew_of_the_replacement_is_recorded(node: Node) -> None:
    """A node that was down applies the removal and the new addition of a member only after the member has connected."""
    new = replace(PEER, instance="new", configuration_index=12)
    assert node.peers.check(new) is None
    members = (Member("n1", "a1", "i1"), Member("n3", "a3", "i3"))
    node.peers.configure(ConfState(voters=("n1", "n3"), members=members))
    node.peers.configure(ConfState(voters=("n1", "n3"), learners=("n2",), members=(*members, Member("n2", "a2"))))
    assert [(step.node, step.instance) for step in node.peers.updates() if step.node == "n2"] == [("n2", "new")]


def test_a_node_without_data_cannot_claim_a_newer_configuration(node: Node) -> None:
    """It proves nothing, and would get the cluster secret."""
    refusal = node.peers.check(replace(PEER, cluster_id="", fresh=True, instance="new", configuration_index=11))
    assert refusal is not None
    assert refusal.code == AMNESIAC
