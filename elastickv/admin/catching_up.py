"""Finds the members that are receiving what they lack, and describes all long work of a cluster."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from elastickv.admin.client import Member, Report
from elastickv.long_work import Kind, Progress
from elastickv.observability.status import work_of
from elastickv.observability.texts import AWAITS_DATA, age_text, progress_text

_TRANSFERS: Final = (Kind.SENDING_LOG, Kind.SENDING_SNAPSHOT, Kind.RECEIVING_SNAPSHOT)


def transfers(reports: Sequence[Report]) -> dict[str, Progress]:
    """Return the transfer of a snapshot or of the log to each member that gets one.

    The receiver's own view is preferred, because it includes the steps after the last byte."""
    works = [(report["id"], work) for report in reports if not report.get("other_cluster") for work in work_of(report)]
    return {
        **{work.member: work for _, work in works if work.kind == Kind.SENDING_LOG},
        **{work.member: work for _, work in works if work.kind == Kind.SENDING_SNAPSHOT},
        **{node_id: work for node_id, work in works if work.kind == Kind.RECEIVING_SNAPSHOT},
    }


def snapshot_receivers(reports: Sequence[Report]) -> set[str]:
    """Return the members that do not help to commit entries until their snapshot is complete."""
    return {member for member, work in transfers(reports).items() if work.kind != Kind.SENDING_LOG}


def catching_up(reports: Sequence[Report], members: Sequence[Member]) -> dict[str, str]:
    """Describe the progress of each member that is new or far behind. `members` are the leader's."""
    found, running = {}, transfers(reports)
    for report in reports:
        node_id = report["id"]
        if report["reachable"] and (node_id in running or is_joining(report, members)):
            found[node_id] = progress_text(running[node_id]) if node_id in running else AWAITS_DATA
    return found


def is_joining(report: Report, members: Sequence[Member]) -> bool:
    """Whether the node was added and has been contacted, but has not received the entry that has added it yet."""
    is_listed = [report["node_id"] in {member["id"] for member in known} for known in (members, report["members"])]
    is_contacted = bool(report["cluster_id"]) and not report.get("other_cluster")
    return is_listed == [True, False] and is_contacted and not report["problem"]


def absences(reports: Sequence[Report]) -> dict[str, str]:
    """Say for each member that does not answer how much longer it may stay away."""
    leader = max((r for r in reports if r.get("state") == "leader"), key=lambda r: r["term"], default=None)
    seconds_left = leader.get("absence_seconds_left", {}) if leader else {}
    silent = [report["id"] for report in reports if not report["reachable"]]
    return {node_id: _absence_text(seconds_left[node_id]) for node_id in silent if node_id in seconds_left}


def _absence_text(seconds: float | None) -> str:
    if seconds is None:
        return "can catch up from the log however long it stays away, at the present rate of writes"
    if not seconds:
        return "needs a snapshot of all data when it returns"
    return f"may stay away for about {age_text(seconds)} more; then it needs a snapshot of all data"


def work_lines(reports: Sequence[Report]) -> list[str]:
    """Return the lines about long work and absences for a terminal. Transfers are left to the notices."""
    lines = [f"{node_id}: {progress_text(work)}" for node_id, work in long_work(reports) if work.kind not in _TRANSFERS]
    return lines + [f"{node_id} {text}" for node_id, text in absences(reports).items()]


def long_work(reports: Sequence[Report]) -> list[tuple[str, Progress]]:
    """Return all work with the ID of its node. A transfer is listed once, with its receiver."""
    others = [(report["id"], work) for report in reports for work in work_of(report) if work.kind not in _TRANSFERS]
    return [*transfers(reports).items(), *others]
