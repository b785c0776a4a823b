"""Which changes of members are made, and which are refused."""

import socket
import time
from contextlib import nullcontext
from unittest.mock import MagicMock

import pytest

from elastickv.admin import changes
from elastickv.admin.changes import TargetSuffrage, change_member, choose_transferee, plan, refusal_reason, with_leader
from elastickv.admin.client import AdminError, Member, Report
from elastickv.admin.cluster import ask_members
from elastickv.problems import Code, Problem
from tests.kit.fakes.reports import MEMBERS, report, silent, three

LEARNER: Member = {"id": "n4", "address": "d:1", "suffrage": "learner"}
VOTER: Member = {"id": "n4", "address": "d:1", "suffrage": "voter"}


@pytest.mark.parametrize(
    ("before", "state", "steps"),
    [
        (None, "voter", ["AddVoter"]),
        (None, "learner", ["AddNonvoter"]),
        (None, "absent", []),
        (LEARNER, "voter", ["AddVoter"]),
        (LEARNER, "learner", []),
        (LEARNER, "absent", ["RemoveServer"]),
        (VOTER, "voter", []),
        (VOTER, "learner", ["DemoteVoter"]),
        (VOTER, "absent", ["RemoveServer"]),
        ({"id": "n4", "address": "old:1", "suffrage": "voter"}, "voter", ["RemoveServer", "AddVoter"]),
    ],
)
def test_member_changes(before: Member | None, state: TargetSuffrage, steps: list[str]) -> None:
    assert plan(before, state, "d:1") == steps


@pytest.mark.parametrize(
    ("leaving", "answering", "refused"),
    [
        ("n3", ["n1", "n2", "n3"], False),
        ("n3", ["n1", "n2"], False),
        ("n3", ["n1", "n3"], True),
        ("n2", ["n2"], True),
    ],
)
def test_a_removal_that_costs_the_quorum_is_refused(leaving: str, answering: list[str], refused: bool) -> None:
    assert bool(refusal_reason(leaving, ["RemoveServer"], MEMBERS, answering)) == refused


def test_the_last_voter_cannot_be_removed() -> None:
    assert "only voter" in refusal_reason("n1", ["RemoveServer"], MEMBERS[:1], ["n1"])


def test_the_next_leader_is_the_most_up_to_date_voter() -> None:
    assert choose_transferee(three(n3=report("n3", last_log_index=12)), "n1") == "n3"
    assert choose_transferee(three(n3=silent("n3")), "n1") == "n2"
    assert choose_transferee(three(n2=silent("n2"), n3=silent("n3")), "n1") == ""


def test_a_query_that_times_out_does_not_end_the_wait_for_a_leader(monkeypatch: pytest.MonkeyPatch) -> None:
    with socket.create_server(("127.0.0.1", 0)) as paused:
        slow = [f"127.0.0.1:{paused.getsockname()[1]}"]

        def late_at_first(*_: object) -> list[Report]:
            return ask_members([slow.pop()], 0.05) if slow else three()

        monkeypatch.setattr(changes, "ask_members", late_at_first)
        assert with_leader(["a:1"], time.monotonic() + 60)["leader"] == "n1"
    assert not slow


def test_a_member_that_cannot_catch_up_does_not_count_for_the_remaining_quorum(monkeypatch: pytest.MonkeyPatch) -> None:
    reports = three(
        n1=report("n1", cannot_catch_up={"n3": Problem(Code.MEMBER_LACKS_SPACE, "it has no space for the snapshot")})
    )
    monkeypatch.setattr(changes, "ask_members", lambda *_: reports)
    with pytest.raises(AdminError, match="would lose its quorum"):
        change_member(["a:1"], "n2", "absent", timeout=5, dry_run=True)
    assert change_member(["a:1"], "n3", "absent", timeout=5, dry_run=True)["changed"]


def test_a_failed_transfer_keeps_the_code_of_its_cause(monkeypatch):
    client = MagicMock()
    client.call.side_effect = AdminError("reworded", code=Code.NOT_LEADER)
    monkeypatch.setattr(changes, "ask_members", lambda *_: three())
    monkeypatch.setattr(changes, "AdminClient", lambda *_: nullcontext(client))
    with pytest.raises(AdminError, match="did not transfer") as caught:
        changes.transfer_leadership(["a:1"], to="n2", max_lag=0, timeout=5)
    assert caught.value.code is Code.NOT_LEADER


def test_a_leader_that_does_not_hand_over_is_demoted_with_a_warning(monkeypatch):
    client = MagicMock()
    client.call.side_effect = AdminError("n3 lags behind")
    monkeypatch.setattr(changes, "ask_members", lambda *_: three())
    monkeypatch.setattr(changes, "AdminClient", lambda *_: nullcontext(client))
    assert "warning" not in change_member(["a:1"], "n2", "learner", timeout=5)
    assert change_member(["a:1"], "n1", "learner", timeout=5)["warning"] == (
        "clients may have waited for an election, because n1 did not transfer the leadership: n3 lags behind"
    )
    assert [call.args[0].id for call in client.change.call_args_list] == ["n2", "n1"]


@pytest.fixture
def leaders(monkeypatch):
    """Adds n4 while the cluster reports these states in turn, and returns the address and the timeout of each call."""

    def add(states, failures, timeout=None):
        calls, client = [], MagicMock()
        client.change.side_effect = [*failures, 7]
        monkeypatch.setattr(changes, "ask_members", lambda *_: states[min(len(calls), len(states) - 1)])
        monkeypatch.setattr(changes, "AdminClient", lambda *given: calls.append(given[:2]) or nullcontext(client))
        change_member(["a:1"], "n4", "voter", "d:1", timeout=timeout)
        return calls

    return add


def test_a_voter_is_added_without_a_deadline_unless_the_operator_sets_one(leaders):
    assert leaders([three()], []) == [("a:1", None)]
    ((_, timeout),) = leaders([three()], [], timeout=1000)
    assert 500 < timeout <= 1000


def test_adding_a_voter_continues_with_the_next_leader_but_not_after_another_failure(leaders):
    members = [*MEMBERS, LEARNER]
    elected = [silent("n1"), report("n2", state="leader", term=4, members=members)]
    assert leaders([three(), elected], [AdminError("not reachable")]) == [("a:1", None), ("b:1", None)]
    with pytest.raises(AdminError, match="no space"):
        leaders([three(), [report("n1", members=members)]], [AdminError("no space")])
