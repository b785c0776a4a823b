"""Every vote that a node refuses or ignores, and every election that it does not start, has a reason."""

import pytest

from elastickv.raft.types import Kind, Message
from elastickv.raft.voter import TRANSFER
from tests.kit.clusters.raft_cluster import Cluster


@pytest.mark.parametrize(
    ("asked", "reason"),
    [
        (Message(Kind.PRE_VOTE, "2", "3", 2, 1, 9), "ignored the pre-vote request of 3 for term 2: 1 is the leader"),
        (Message(Kind.VOTE, "2", "3", 0), "ignored the vote request of 3 for term 0: this node is in term 1 already"),
        (Message(Kind.PRE_VOTE, "2", "3", 0), "refused the pre-vote request of 3 for term 0: this node is in term 1"),
        (Message(Kind.VOTE, "2", "3", 1, 1, 9, context=TRANSFER), "for term 1: this node has voted for 1"),
        (Message(Kind.VOTE, "2", "3", 2, context=TRANSFER), "its log ends at index 0 of term 0, but that of this node"),
    ],
)
def test_a_declined_vote_has_a_reason(asked: Message, reason: str) -> None:
    cluster = Cluster("123")
    cluster.elect("1")
    voter = cluster["2"]
    assert voter.take_declined() == {}
    voter.step(asked)
    assert reason in voter.take_declined()["3"]
    assert voter.take_declined() == {}


def test_a_node_that_has_lost_data_says_why_it_takes_no_part() -> None:
    node = Cluster("123")["2"]
    node.abstaining = True
    node.step(Message(Kind.PRE_VOTE, "2", "3", 2, 1, 9))
    node.campaign()
    assert {who: "lost data" in reason for who, reason in node.take_declined().items()} == {"2": True, "3": True}
