"""Lets one node after the other return the space of deleted data to its file system."""

from __future__ import annotations

import time
from collections.abc import Iterator, Sequence
from typing import TypedDict

from elastickv.admin.changes import ELECTION_SECONDS, QUERY_SECONDS, transfer_leadership, with_leader
from elastickv.admin.client import AdminError, Report
from elastickv.admin.cluster import POLL_SECONDS, ask_members, learners_of, problems, summary
from elastickv.admin.watching import Watcher
from elastickv.formats import Since, needs_finalize
from elastickv.long_work import Kind
from elastickv.pb import raftadmin_pb2 as pb
from elastickv.problems import Code

_LACK_OF_SPACE = (Code.DISK_FULL, Code.LEADER_LACKS_SPACE)
"""Problems that a defragmentation may solve."""


class NodeChange(TypedDict):
    id: str
    changed: bool
    bytes_before: int
    bytes_after: int


def defragment(
    addresses: Sequence[str],
    node_ids: Sequence[str] = (),
    *,
    min_percent: int,
    timeout: float | None,
    secret: str = "",
    force: bool = False,
    dry_run: bool = False,
    watcher: Watcher | None = None,
    rewrite: bool = False,
) -> Iterator[NodeChange]:
    """Defragment these nodes, or all, and yield the result of each. The leader comes last, after it has transferred its
    leadership. Without a timeout, each node may take as long as it makes progress.

    Raises AdminError. This happens before the first node if the cluster is not healthy, or any node has no space.
    Learners that are not among the nodes need not be healthy, because no write waits for them.
    """
    reports = ask_members(addresses, QUERY_SECONDS) if force else _healthy(addresses, node_ids, wait=0)
    facts = summary(reports)
    members: dict[str, str] = {member["id"]: member["address"] for member in facts["members"]}
    for node_id in node_ids:
        if node_id not in members:
            raise AdminError(f"{node_id} is not a member; the members are {', '.join(members)}")
    if rewrite and max(report.get("format_version", 0) for report in reports) < Since.ERASING_REWRITE:
        raise AdminError(needs_finalize("--rewrite", Since.ERASING_REWRITE))

    def call(node_id: str, *, dry_run: bool) -> NodeChange:
        request = pb.DefragmentRequest(dry_run=dry_run, min_percent=min_percent, rewrite=rewrite)
        try:
            with (watcher or Watcher()).client(members[node_id], Kind.DEFRAG, timeout, secret) as client:
                done = client.call(request, pb.DefragmentResponse)
        except AdminError as error:
            raise AdminError(f"{node_id} cannot be defragmented: {error}", code=error.code) from None
        before, after = done.bytes_before, done.bytes_after
        return {"id": node_id, "changed": rewrite or after != before, "bytes_before": before, "bytes_after": after}

    chosen = [report for report in reports if report["id"] in (node_ids or members)]
    for report in chosen:
        if not report["reachable"]:
            raise AdminError(f"{report['id']} does not answer; name the other nodes with --only")
        if not report["state_bytes"]:
            raise AdminError(f"{report['id']} runs release {report['version']}, which is too old: upgrade it")
    chosen.sort(key=lambda report: report["id"] == facts["leader"])
    for expected in [call(report["id"], dry_run=True) for report in chosen]:
        if dry_run or not expected["changed"]:
            yield expected
            continue
        if not force:
            _hand_over(list(members.values()), node_ids, expected["id"], secret)
        yield call(expected["id"], dry_run=False)


def _hand_over(addresses: Sequence[str], node_ids: Sequence[str], node_id: str, secret: str) -> None:
    """Transfer the leadership away from the node if there is another voter, to spare the leader's disk the copying."""
    if summary(_healthy(addresses, node_ids, wait=ELECTION_SECONDS))["quorum"] > 1:
        transfer_leadership(addresses, away_from=node_id, timeout=ELECTION_SECONDS, secret=secret)


def _healthy(addresses: Sequence[str], node_ids: Sequence[str], wait: float) -> list[Report]:
    deadline = time.monotonic() + wait
    while True:
        facts = with_leader(addresses, time.monotonic() + ELECTION_SECONDS)
        reports: list[Report] = facts["nodes"]
        absent = learners_of(facts["members"]).difference(node_ids) if node_ids else ()
        wrong = [problem for problem in problems(reports, absent=absent) if problem.code not in _LACK_OF_SPACE]
        if not wrong:
            return reports
        if time.monotonic() >= deadline:
            raise AdminError(f"the cluster is not healthy: {'; '.join(wrong)}; --force defragments nevertheless")
        time.sleep(POLL_SECONDS)
