"""How the answers of the nodes become the status of the cluster."""

import socket
from typing import Any

import pytest

from elastickv.admin import cluster
from elastickv.admin.client import AdminError, Member, Report
from elastickv.admin.cluster import ask, problems, quorum_of, summary, wait_until_healthy
from elastickv.problems import Code, Problem
from tests.kit.fakes.reports import MEMBERS, NODES, report, silent, three


def test_a_healthy_cluster_has_no_problems() -> None:
    assert problems(three(), NODES, commit=9) == []


@pytest.mark.parametrize(
    ("node", "words"),
    [
        (silent("n2"), "n2 at b:1 does not answer: not reachable"),
        (report("n2", cluster_id="d"), "more than one cluster: c, d"),
        (report("n2", cluster_id=""), "n2 does not belong to a cluster yet"),
        (report("n2", problem="disk full"), "n2 reports: disk full"),
        (report("n2", leader_id=""), "n2 follows no leader, not n1"),
        (report("n2", leader_id="n3"), "n2 follows n3, not n1"),
        (report("n2", applied_index=8), "n2 has applied 8 of 9 entries"),
        (report("n2", node_id="n9"), "b:1 is n9, not n2"),
    ],
)
def test_problems_of_a_cluster(node: dict[str, Any], words: str) -> None:
    assert words in problems(three(n2=node), NODES, commit=9)


@pytest.mark.parametrize(
    ("members", "words"),
    [
        (MEMBERS[:2], "n3 is not a member"),
        ([*MEMBERS[:2], MEMBERS[2] | {"suffrage": "learner"}], "n3 does not vote: it is a learner"),
        ([*MEMBERS[:2], MEMBERS[2] | {"address": "z:1"}], "n3 is a member with the address z:1, not c:1"),
        ([*MEMBERS, {"id": "n4", "address": "d:1", "suffrage": "voter"}], "n4 is a member, but not expected"),
    ],
)
def test_differences_from_the_expected_members(members: list[dict[str, str]], words: str) -> None:
    assert words in problems(three(n1=report("n1", members=members)), NODES, commit=9)


def test_a_cluster_without_a_leader_is_not_healthy() -> None:
    reports = three(n1=report("n1", state="candidate", leader_id=""))
    assert "there is no leader" in problems(reports, NODES)


def test_a_leader_that_does_not_answer_is_a_leader() -> None:
    """The other nodes follow it, so the status must not say that reads and writes fail."""
    reports = three(n1=silent("n1"))
    assert "the leader n1 does not answer" in problems(reports, NODES)
    assert summary(reports)["message"] == "The leader n1 does not answer; 2 of 3 nodes answer"


def test_a_former_leader_is_not_the_leader() -> None:
    reports = three(n2=report("n2", state="leader", term=4, leader_id="n2"))
    assert summary(reports)["leader"] == "n2"


@pytest.mark.parametrize(("answering", "can_lose"), [(5, 2), (4, 1), (3, 0), (2, 0)])
def test_how_many_more_nodes_may_fail(answering: int, can_lose: int) -> None:
    names = [f"n{i}" for i in range(1, 6)]
    members = [{"id": n, "address": "x:1", "suffrage": "voter"} for n in names]
    reports = [report(n, members=members) for n in names[:answering]]
    reports += [{"id": n, "address": "x:1", "reachable": False, "error": ""} for n in names[answering:]]
    assert summary(reports)["can_lose"] == can_lose


@pytest.mark.parametrize(
    ("changes", "counts"),
    [
        ({"problem": Problem(Code.DISK_FULL, "disk full")}, True),
        ({"members": []}, False),
        ({"problem": Problem(Code.AMNESIAC, "amnesiac: the log is missing")}, False),
    ],
)
def test_only_nodes_with_their_data_count_for_the_quorum(changes: dict[str, Any], counts: bool) -> None:
    facts = summary(three(n2=report("n2", **changes)))
    assert (facts["intact"], facts["can_lose"]) == ((["n1", "n2", "n3"], 1) if counts else (["n1", "n3"], 0))


@pytest.mark.parametrize(("voters", "quorum"), [(3, 2), (4, 3), (5, 3)])
def test_learners_do_not_count_for_the_quorum(voters: int, quorum: int) -> None:
    members: list[Member] = [{"id": str(i), "address": "", "suffrage": "voter"} for i in range(voters)]
    assert quorum_of([*members, {"id": "x", "address": "", "suffrage": "learner"}]) == quorum


def test_a_node_that_was_named_as_absent_is_not_checked() -> None:
    reports = three(n3=silent("n3"))
    assert problems(reports, NODES) == ["n3 at c:1 does not answer: not reachable"]
    assert problems(reports, NODES, absent=["n3"]) == []
    assert problems(reports, {"n1": "a:1", "n2": "b:1"}, absent=["n3"]) == []
    broken = report("n3", problem="disk full")
    assert problems(three(n3=broken), NODES, absent=["n3"]) == []


@pytest.fixture
def looks(monkeypatch: pytest.MonkeyPatch) -> list[list[Report]]:
    """What the next queries of the cluster return. An empty list means that no node answers."""
    monkeypatch.setattr(cluster, "POLL_SECONDS", 0)
    return []


def wait(looks: list[list[Report]]) -> list[str]:
    def look() -> list[Report]:
        reports = looks.pop(0)
        if not reports:
            raise AdminError("not reachable")
        return reports

    return wait_until_healthy(look, NODES, wait=1e9, stable=0)[1]


def test_waiting_ends_when_all_nodes_have_the_entries_of_the_beginning(looks: list[list[Report]]) -> None:
    behind = report("n2", applied_index=8)
    further = report("n1", commit_index=12, applied_index=12)
    looks += [[], three(n2=behind), three(n1=further, n2=behind), three(n1=further)]
    assert wait(looks) == []
    assert not looks


def test_nobody_waits_for_a_removed_node(looks: list[list[Report]]) -> None:
    """Waiting does not make it a member again. But the other nodes are waited for."""
    two = {"members": MEMBERS[:2]}
    removed = report("n3", problem="removed from the cluster", leader_id="", members=[])
    looks += [
        three(n1=report("n1", **two), n2=silent("n2"), n3=removed),
        three(n1=report("n1", **two), n2=report("n2", **two), n3=removed),
    ]
    wrong = wait(looks)
    assert "n3 is not a member" in wrong
    assert all(text.startswith("n3 ") for text in wrong)
    assert not looks


def test_there_is_a_report_for_a_node_that_does_not_answer() -> None:
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{unused.getsockname()[1]}"
        [answer] = ask({"n1": address}, 30)
    assert (answer["reachable"], answer["error"]) == (False, "not reachable")
