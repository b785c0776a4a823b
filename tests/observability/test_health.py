"""Liveness and readiness, and the reasons when a node is not ready."""

from collections.abc import Callable
from typing import Any

import pytest

from elastickv.legacy_messages import codes_of
from elastickv.observability.health import HEALTHY, Health, liveness, readiness
from elastickv.observability.status import ClusterStatus
from elastickv.problems import Code, Problem

MakeStatus = Callable[..., ClusterStatus]


def ready(status: ClusterStatus) -> Health:
    return readiness(status, contact_limit_seconds=3.0, pending_limit=1000)


def test_a_follower_with_contact_to_its_leader(status: MakeStatus) -> None:
    assert liveness(status()) == ready(status()) == HEALTHY


def test_a_leader_needs_no_contact_to_itself(status: MakeStatus) -> None:
    assert ready(status(role="leader", leader_id="n2", last_contact_seconds=None)) == HEALTHY


@pytest.mark.parametrize(
    ("changes", "reason"),
    [
        ({"role": "shutdown"}, "has shut down"),
        ({"leader_id": ""}, "no leader is known"),
        ({"last_contact_seconds": 3.1}, 'the last message from the leader "n1" was received 3.1 s ago'),
        ({"last_contact_seconds": None}, 'this node has not received a message from the leader "n1" yet'),
        ({"members": (), "leader_id": ""}, "does not belong to a cluster yet"),
        ({"node_id": "n9"}, "is not a member"),
        ({"problem": Problem(Code.DISK_FULL, "disk full")}, "disk full"),
        ({"pending_entries": 1001}, "1001 committed entries are not applied yet"),
    ],
)
def test_not_ready(status: MakeStatus, changes: dict[str, Any], reason: str) -> None:
    health = ready(status(**changes))
    assert not health.ok
    assert len(health.reasons) == 1
    assert reason in health.reasons[0]
    assert [health.reasons[0].code] == codes_of({"not_ready": health.reasons})["not_ready_codes"], "as for older nodes"


def test_a_node_with_a_problem_that_a_restart_does_not_solve_is_live(status: MakeStatus) -> None:
    assert liveness(status(leader_id="", problem="disk full", members=())).ok
    assert not liveness(status(role="shutdown")).ok
