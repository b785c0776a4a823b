"""Liveness and readiness, and the reasons when a node is not ready."""

from collections.abc import Callable
from dataclasses import asdict
from typing import Any

import pytest

from elastickv.long_work import Progress
from elastickv.observability.health import HEALTHY, Health, liveness, readiness
from elastickv.observability.status import ClusterStatus, work_of
from elastickv.problems import Code, Problem

MakeStatus = Callable[..., ClusterStatus]
UNLED = {"leader_id": "", "last_contact_seconds": None}


def ready(status: ClusterStatus) -> Health:
    return readiness(status, work_of(status.facts), contact_limit_seconds=3.0, pending_limit=1000)


def test_a_follower_with_contact_to_its_leader(status: MakeStatus) -> None:
    assert liveness(status()) == ready(status()) == HEALTHY


def test_a_leader_needs_no_contact_to_itself(status: MakeStatus) -> None:
    assert ready(status(role="leader", leader_id="n2", last_contact_seconds=None)) == HEALTHY


@pytest.mark.parametrize(
    ("changes", "reason", "code"),
    [
        ({"role": "shutdown"}, "has shut down", Code.STOPPING),
        ({"leader_id": ""}, "no leader is known", Code.NO_MAJORITY),
        (
            {"last_contact_seconds": 3.1},
            'the last message from the leader "n1" was received 3.1 s ago',
            Code.NO_LINK_TO_LEADER,
        ),
        (
            {"last_contact_seconds": None},
            'this node has not received a message from the leader "n1" yet',
            Code.NO_LINK_TO_LEADER,
        ),
        ({"members": (), "cluster_id": "", **UNLED}, "does not belong to a cluster yet", Code.NO_CLUSTER),
        ({"members": (), **UNLED}, "no leader is known", Code.NO_MAJORITY),
        ({"problem": Problem(Code.DISK_FULL, "disk full")}, "disk full", Code.DISK_FULL),
        ({"pending_entries": 1001}, "1001 committed entries are not applied yet", Code.APPLYING_LOG),
    ],
)
def test_not_ready(status: MakeStatus, changes: dict[str, Any], reason: str, code: Code) -> None:
    health = ready(status(**changes))
    assert not health.ok
    assert len(health.reasons) == 1
    assert reason in health.reasons[0]
    assert health.reasons[0].code is code


@pytest.mark.parametrize("changes", [{"members": ()}, {"node_id": "n9"}], ids=["snapshot", "log"])
def test_a_new_member_is_catching_up_until_the_data_says_that_it_is_a_member(status, changes):
    (reason,) = ready(status(**changes)).reasons
    assert reason.code is Code.CATCHING_UP
    work = Progress("receiving_snapshot", "n1", "checking", 10, 40, 5, 6, 0)
    assert ready(status(**changes, facts={"long_work": [asdict(work)]})).reasons == (
        "this node is catching up: snapshot from n1, checking: 10 B of 40 B (25 %), 5 B/s, 6 s left",
    )


def test_a_node_to_which_no_leader_sends_is_not_a_member(status):
    reasons = ready(status(node_id="n9", **UNLED)).reasons
    assert [reason.code for reason in reasons] == [Code.NOT_MEMBER, Code.NO_MAJORITY]


def test_a_node_with_a_problem_that_a_restart_does_not_solve_is_live(status: MakeStatus) -> None:
    assert liveness(status(leader_id="", problem="disk full", members=())).ok
    assert not liveness(status(role="shutdown")).ok
