"""A member that is catching up is reported as that, with its progress, and gets no advice that would harm it."""

from dataclasses import asdict, replace

import pytest

from elastickv.admin import changes
from elastickv.admin.catching_up import work_lines
from elastickv.admin.client import AdminError
from elastickv.admin.cluster import problems, summary, table
from elastickv.admin.examination import examine
from elastickv.admin.playbooks import PLAIN
from elastickv.long_work import Progress
from elastickv.problems import Code, Problem
from elastickv.tools.backups.client import candidates
from tests.kit.fakes.reports import MEMBERS, report, silent, three

RECEIVING = Progress("receiving_snapshot", "n1", "checking", 10**9, 4 * 10**9, 10**8, 30, 0)
FIGURES = "1 GB of 4 GB (25 %), 100 MB/s, 30 s left"
NO_CLUSTER = "this node does not belong to a cluster yet; add it to one, or start it with --raftBootstrap"


def working(**changes):
    return {"long_work": [asdict(replace(RECEIVING, **changes))]}


def joining(leader=(), **new):
    """n3 replaces a lost voter."""
    members = [*MEMBERS[:2], {**MEMBERS[2], "suffrage": "learner"}]
    new = {"members": [], "applied_index": 0, "lag": 10**6, "not_ready": [NO_CLUSTER], **new}
    return [report("n1", members=members, **dict(leader)), report("n2", members=members), report("n3", **new)]


def advice(reports):
    return examine(reports, {}, 0, PLAIN)


@pytest.mark.parametrize(
    ("reports", "progress"),
    [
        (joining(**working()), f"snapshot from n1, checking: {FIGURES}"),
        (joining(working(kind="sending_snapshot", member="n3")), f"snapshot for n3, checking: {FIGURES}"),
        (joining(working(kind="sending_log", member="n3"), members=MEMBERS[:2]), f"log for n3, checking: {FIGURES}"),
        (joining(leader_id=""), "it has joined the cluster, and waits for the data"),
    ],
)
def test_the_only_advice_for_a_new_member_is_to_wait(reports, progress):
    catching_up, too_few = advice(reports)
    assert (catching_up.level, catching_up.code) == ("problem", Code.CATCHING_UP)
    assert (catching_up.text, too_few.code) == (f"n3 is catching up: {progress}", Code.TOO_FEW_VOTERS)
    assert [(found.remedy[:4], found.command) for found in (catching_up, too_few)] == [("Wait", "")] * 2
    assert table(summary(reports))[3].endswith("catching up")


def test_a_new_member_that_cannot_catch_up_is_not_said_to_do_so():
    reports = joining({"cannot_catch_up": {"n3": Problem(Code.MEMBER_LACKS_SPACE, "it has no space for the snapshot")}})
    assert problems(reports) == ["n3 cannot catch up: it has no space for the snapshot"]
    assert Code.CATCHING_UP not in [found.code for found in advice(reports)]


def test_a_voter_that_gets_a_snapshot_does_not_count_for_the_quorum_and_makes_no_backup(monkeypatch):
    reports = three(n3=report("n3", **working()))
    (found,) = advice(reports)
    assert (found.level, found.text) == ("warning", f"n3 is catching up: snapshot from n1, checking: {FIGURES}")
    assert (summary(reports)["can_lose"], summary(reports)["intact"]) == (0, ["n1", "n2"])
    assert [node["id"] for node in candidates(reports)] == ["n2", "n1", "n3"]
    monkeypatch.setattr(changes, "ask_members", lambda *_: reports)
    with pytest.raises(AdminError, match="would lose its quorum"):
        changes.change_member(["a:1"], "n2", "absent", timeout=None, dry_run=True)


def test_a_member_that_is_far_behind_in_the_log_is_shown_with_its_progress():
    leader = report("n1", **working(kind="sending_log", member="n3", step="sending"))
    (found,) = advice(three(n1=leader, n3=report("n3", lag=20_000)))
    assert (found.level, found.text) == ("warning", f"n3 is catching up: log for n3, sending: {FIGURES}")


@pytest.mark.parametrize(
    ("seconds", "text"),
    [
        (1500, "may stay away for about 25 minutes more; then it needs a snapshot of all data"),
        (0, "needs a snapshot of all data when it returns"),
        (None, "can catch up from the log however long it stays away, at the present rate of writes"),
    ],
)
def test_other_work_and_absences_have_a_line_each(seconds, text):
    leader = report("n1", absence_seconds_left={"n2": 5, "n3": seconds})
    reports = [leader, report("n2", **working(kind="backup", step="reading")), silent("n3")]
    assert work_lines(reports) == [f"n2: backup, reading: {FIGURES}", f"n3 {text}"]
