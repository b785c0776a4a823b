"""What `elastickv status` and the console say that needs attention, with the command that fixes it."""

from typing import Any

import pytest

from elastickv.admin.advice import PROBLEM, WARNING
from elastickv.admin.cluster import problems, summary, table
from elastickv.admin.notices import notices
from elastickv.admin.playbooks import Playbooks
from elastickv.config import WITHOUT_TLS
from elastickv.network.nodes import Cause
from elastickv.problems import Code, Problem
from tests.kit.fakes.reports import report, silent, three

NOW = 1_800_000_000.0
DAY = 86400.0
RENEWAL_IS_DUE = {"certificate_renewal_due": NOW - 2 * DAY}


def texts(**changes: Any) -> list[tuple[str, str]]:
    reports = three(**changes)
    return [(each.text, each.command) for each in notices(reports, problems(reports), NOW)]


def test_a_healthy_cluster_needs_no_attention() -> None:
    assert (
        texts(
            n1=report(
                "n1", backup_verified=NOW - DAY, certificate_expires=NOW + 30 * DAY, certificate_renewal_due=NOW + DAY
            )
        )
        == []
    )


@pytest.mark.parametrize(
    ("reason", "remedy"),
    [
        (
            Problem(Code.LEADER_LACKS_SPACE, "the leader n1 has no space for a snapshot, because its state grows"),
            "The leader's database file grows",
        ),
        (
            Problem(Code.SNAPSHOT_NOT_CREATED, "the leader n1 cannot create a snapshot: Input/output error"),
            "Check the disk of the leader",
        ),
        (
            Problem(Code.MEMBER_LACKS_SPACE, "it has no space for the snapshot: 57 MiB are needed"),
            "The disk of the member is too small",
        ),
        (Problem(Code.NOT_ACKNOWLEDGING, "it has acknowledged no entry for 12 s"), "Read the log of the member"),
    ],
)
def test_a_member_that_cannot_catch_up(reason: str, remedy: str) -> None:
    reports = three(n1=report("n1", cannot_catch_up={"n3": reason}), n3=report("n3", lag=20_000))
    (found,) = notices(reports, problems(reports), NOW)
    assert (found.level, found.text) == (PROBLEM, f"n3 cannot catch up: {reason}")
    assert found.remedy.startswith(remedy)
    facts = summary(reports)
    assert (facts["can_lose"], facts["intact"]) == (0, ["n1", "n2"])
    assert table(facts)[3].endswith("cannot catch up")


def test_an_excluded_node_has_one_remedy() -> None:
    leader = report(
        "n1", cannot_catch_up={"n3": Problem(Code.NOT_ANSWERING, "it has not answered the leader for 12 s")}
    )
    ((text, _),) = texts(n1=leader, n3=report("n3", problem=Problem(Code.AMNESIAC, "amnesiac: its disk is new")))
    assert text.startswith("n3 reports: amnesiac")


def test_a_wrong_cluster_time_is_not_blamed_on_the_clocks_that_agree() -> None:
    differs = {"warnings": [Problem(Code.WRONG_CLOCK, "clock: it differs")]}
    leader = report("n1", time_error_seconds=28_799.9, agreeing_clocks=["n1", "n2"], **differs)
    assert texts(n1=leader, n2=report("n2", **differs), n3=report("n3", **differs)) == [
        ("the cluster time is 8.0 hours ahead of the clocks of n1, n2, which agree", "elastickv correct-time"),
        ("n3: clock: it differs", "timedatectl set-ntp true"),
    ]
    alone = [report("n1", time_error_seconds=-2.5, agreeing_clocks=["n1"])]
    (found,) = notices(alone, [], NOW, Playbooks(container="kv"))
    assert found.text == "the cluster time is 2.5 s behind the clock of n1"
    assert found.command == "docker exec kv /app correct-time"


def test_a_dead_node() -> None:
    (found,) = notices(three(n3=silent("n3")), problems(three(n3=silent("n3"))), NOW)
    assert found.level == PROBLEM
    assert found.text == "n3 at c:1 does not answer: not reachable"
    assert found.command == "ansible-playbook elastickv.cluster.start --limit n3"


@pytest.mark.parametrize(
    ("changes", "text", "command"),
    [
        (
            {**RENEWAL_IS_DUE, "certificate_expires": NOW + 3.5 * DAY},
            "the certificate of n2 expires in 3 days",
            ".certificates",
        ),
        ({**RENEWAL_IS_DUE, "certificate_expires": NOW - DAY}, "the certificate of n2 has expired", ".certificates"),
        (
            {**RENEWAL_IS_DUE, "certificate_expires": NOW + DAY, "certificate_authority": "Root"},
            'the certificate of the CA "Root" in the chain of n2 expires in 1 day',
            "",
        ),
        ({"backup_verified": 0, "applied_index": 12_345}, "no backup was verified yet", ".backup"),
        (
            {"archive_restorable": NOW - 600},
            "the archive cannot restore the last 10 minutes",
            "logs --tail 20 elastickv-archive",
        ),
        (
            {"archive_restorable": 0},
            "the archive cannot restore anything before its first backup is complete",
            "elastickv-archive",
        ),
        ({"backup_verified": NOW - 3 * DAY}, "the newest verified backup is 3 days old", ".backup"),
        (
            {"backup_failures": {"verify": {"time": NOW - 5, "reason": "no space"}}, "applied_index": 10},
            "the last attempt to verify a backup failed 5 s ago: no space",
            "journalctl -u elastickv-backup-verify --since -2d",
        ),
        ({"disk_bytes": 10**11, "disk_free_bytes": 8 * 10**9}, "n2 has 8.0 GB of free disk space, 8 % of the disk", ""),
        ({"lag": 12_345}, "n2 has not applied the last 12,345 entries of the log yet", ""),
        (
            {"warnings": [Problem(Code.WRONG_CLOCK, "clock: it is wrong")]},
            "n2: clock: it is wrong",
            "timedatectl set-ntp true",
        ),
    ],
)
def test_warnings(changes: dict[str, Any], text: str, command: str) -> None:
    (found,) = notices(three(n2=report("n2", **changes)), [], NOW)
    assert (found.level, found.text) == (WARNING, text)
    assert found.command.endswith(command)
    assert bool(found.command) is bool(command)


def test_a_warning_of_several_nodes_is_shown_once() -> None:
    same = {"warnings": [Problem(Code.DOUBTFUL_SETTING, "the setting is wrong")]}
    assert texts(n1=report("n1", **same), n3=report("n3", **same)) == [("n1, n3: the setting is wrong", "")]


def test_an_upgrade_that_can_be_finalized() -> None:
    leader = report("n1", format_version=7, next_format_version=8, upgrade_obstacle="")
    assert texts(n1=leader) == [("the upgrade to 8 can be finalized with `elastickv finalize`", "elastickv finalize")]


def test_nodes_without_tls_cause_one_warning_with_the_first_step_to_tls() -> None:
    reports = three(**{name: report(name, warnings=[WITHOUT_TLS]) for name in ("n2", "n3")})
    (found,) = notices(reports, [], NOW)
    assert "`elastickv_tls: true` in the inventory" in found.remedy
    assert found.command.endswith("elastickv.cluster.site -e elastickv_tls_required=false")


def missing_n3(node_id, cause, **changes):
    return report(
        node_id, link_faults=[{"source": node_id, "target": "n3", "cause": cause, "detail": "why"}], **changes
    )


@pytest.mark.parametrize("cause", Cause)
def test_a_node_that_nobody_reaches_is_one_message(cause):
    ((text, command),) = texts(n1=missing_n3("n1", cause), n2=missing_n3("n2", cause), n3=silent("n3"))
    stopped = cause in (Cause.REFUSED, Cause.NO_ANSWER)
    assert ("start" in command) is stopped
    assert text.endswith("not reachable" if stopped else "n1 cannot reach n3: why; n2 cannot reach n3: why")


def test_a_node_that_another_one_hears_need_not_be_started():
    found = texts(n1=report("n1", heard_members=["n3"]), n2=missing_n3("n2", "refused"), n3=silent("n3"))
    assert found == [("n3 at c:1 does not answer: not reachable", ""), ("n2 cannot reach n3: why", "")]


def test_a_node_that_is_cut_off_has_failed_already():
    reports = three(n1=report("n1", heard_members=["n2"]), n3=report("n3", leader_id=""))
    assert (summary(three())["can_lose"], summary(reports)["can_lose"]) == (1, 0)


def test_running_nodes_without_a_leader_need_not_be_started():
    lost = {"state": "follower", "leader_id": "", "not_ready": ["no leader is known"]}
    found = texts(n1=missing_n3("n1", "no_answer", **lost), n2=report("n2", **lost), n3=report("n3", **lost))
    assert found == [("there is no leader", ""), ("n1 cannot reach n3: why", "")]


@pytest.mark.parametrize(
    ("reasons", "level", "start"),
    [([], WARNING, ""), (["no messages", "n2 cannot reach n3: why"], PROBLEM, "n2 is not ready: no messages; ")],
)
def test_a_link_fault_is_a_problem_if_the_node_is_not_ready(reasons, level, start):
    node = missing_n3("n2", "large_packets", not_ready=reasons)
    reports = three(n2=node | {"not_ready_faults": node["link_faults"] if reasons else []})
    (found,) = notices(reports, problems(reports), NOW)
    assert (found.level, found.text) == (level, f"{start}n2 cannot reach n3: why")
    assert "MTU" in found.remedy
    assert table(summary(reports))[2].endswith("not ready") is bool(reasons)


def test_the_problem_of_an_excluded_node_is_not_repeated():
    excluded = report("n3", problem=Problem(Code.REMOVED, "removed: by n1"), not_ready=["removed: by n1"])
    ((text, _),) = texts(n2=missing_n3("n2", "refused"), n3=excluded)
    assert text == "n3 reports: removed: by n1"


@pytest.mark.parametrize(
    ("problem", "remedy", "otherwise"),
    [
        (
            Problem(Code.DAMAGED, "damaged: a zeroed page"),
            "The node repairs itself",
            "`elastickv recover --discardDamaged`.",
        ),
        (
            Problem(Code.DISK_BROKEN, "disk broken: the disk refused a write: Input/output error"),
            "Check the disk",
            "replace the node afterwards.",
        ),
    ],
)
def test_a_node_with_a_bad_disk_is_not_intact(problem: str, remedy: str, otherwise: str) -> None:
    reports = three(n3=report("n3", problem=problem))
    (found,) = notices(reports, problems(reports), NOW)
    assert found.remedy.startswith(remedy)
    assert found.alternatives[0].remedy.endswith(otherwise)
    assert summary(reports)["intact"] == ["n1", "n2"]
