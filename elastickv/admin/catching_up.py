"""Finds the members that are receiving what they lack, and describes all long work of a cluster."""

from __future__ import annotations

from collections.abc import Sequence

from elastickv.admin.client import Report
from elastickv.long_work import Kind, Progress
from elastickv.observability.status import work_of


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


def long_work(reports: Sequence[Report]) -> list[tuple[str, Progress]]:
    """Return all work with the ID of its node. A transfer is listed once, with its receiver."""
    of_transfers = (Kind.SENDING_LOG, Kind.SENDING_SNAPSHOT, Kind.RECEIVING_SNAPSHOT)
    others = [(report["id"], work) for report in reports for work in work_of(report) if work.kind not in of_transfers]
    return [*transfers(reports).items(), *others]
