"""The judgement whether a node is ready."""

from dataclasses import asdict
from types import SimpleNamespace

import pytest

from elastickv.app.readiness import Readiness
from elastickv.long_work import Progress
from elastickv.network.nodes import Cause, LinkFault
from elastickv.observability.status import MemberStatus
from tests.kit.fakes.control import FakeControl
from tests.kit.fakes.network import FakeNetwork


class Judged:
    """n1, which follows n2."""

    def __init__(self):
        self.control, self.network, self.obstacles = FakeControl(), FakeNetwork(), []
        self.relay = SimpleNamespace(works=True, is_leader=False)
        members = tuple(MemberStatus(name, f"{name}:1", True, "", False) for name in ("n1", "n2", "n3"))
        self.control.become(role="follower", leader_id="n2", last_contact_seconds=0.1, members=members)
        for other in ("n2", "n3"):
            self.network.connect(FakeNetwork(other))
        self.readiness = Readiness(self.control, self.network, self.relay, lambda: self.obstacles, 1.0)

    def reasons(self, ticks=0):
        for _ in range(ticks):
            self.readiness.tick()
        return list(self.readiness.judge().reasons)

    def lose(self, other):
        del self.network.links[other]
        self.network.link_faults.append(LinkFault("n1", other, Cause.DNS, "no DNS"))

    def lead(self, serving=True):
        self.control.become(role="leader", leader_id="n1")
        self.relay.is_leader, self.relay.works = serving, False


@pytest.fixture
async def node():
    node = Judged()
    assert node.reasons() == []
    return node


@pytest.mark.parametrize(
    ("hinder", "reason"),
    [
        (lambda node: setattr(node.relay, "works", False), 'this node cannot forward requests to the leader "n2"'),
        (lambda node: node.obstacles.append("no messages"), "no messages"),
        (lambda node: node.lead(serving=False), "this node is the leader, but does not execute requests yet"),
    ],
)
async def test_an_obstacle_counts_when_it_lasts_or_the_node_was_never_ready(node, hinder, reason):
    node.lose("n3")  # as in a rolling restart
    assert node.reasons(10) == []
    hinder(node)
    assert node.reasons(2) == []
    assert node.reasons(2) == [reason]
    started = Judged()
    hinder(started)
    assert started.reasons() == [reason]


async def test_a_lost_leader_counts_at_once_and_the_next_one_gets_its_time(node):
    node.lose("n2")
    node.relay.works = False
    expected = ['this node has no working link with the leader "n2"', "n1 cannot reach n2: no DNS"]
    assert node.reasons() == node.reasons(10) == expected
    node.control.become(leader_id="n3")
    assert node.reasons() == []


async def test_one_failed_direction_is_no_obstacle(node):
    node.network.link_faults.append(LinkFault("n1", "n2", Cause.REFUSED, "refused"))
    assert node.reasons(10) == []


async def test_a_follower_that_misses_a_running_member(node):
    node.lose("n3")
    node.network.missed = ["n3"]
    assert node.reasons() == ["messages that are published here do not reach n3", "n1 cannot reach n3: no DNS"]
    assert [reason.code for reason in node.reasons()] == ["followers_apart", "link_fault"]
    assert node.readiness.judge().faults == tuple(node.network.link_faults)


async def test_a_leader_needs_a_majority(node):
    node.lead()
    node.lose("n2")
    assert node.reasons(10) == []
    node.lose("n3")
    faults = ["n1 cannot reach n2: no DNS", "n1 cannot reach n3: no DNS"]
    assert node.reasons() == ["this node is the leader, but hears no majority of the voters", *faults]
    node.control.become(role="follower", leader_id="")
    assert node.reasons()[1:] == faults


async def test_a_node_that_stops(node):
    node.readiness.stop()
    assert node.reasons() == ["this node is stopping"]


async def test_only_a_node_that_is_no_member_yet_builds_the_status_for_operators(node):
    assert node.control.reports == 0
    work = Progress("receiving_snapshot", "n2", "checking", 10, 40, 5, 6, 0)
    node.control.become(members=(), facts={"long_work": [asdict(work)]})
    assert "snapshot from n2, checking" in node.reasons()[0]
