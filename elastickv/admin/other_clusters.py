"""Notices about nodes of another cluster: machines that were lost before a restore or a recovery, and have returned.

No node knows which of two clusters its owner wants: a rehearsal makes a newer one, too. So the operator chooses.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from elastickv.admin.advice import PROBLEM, WARNING, Notice, complete, notice
from elastickv.admin.catalog import KEEP_BY_REPLACING, KEEP_BY_STARTING, KEEP_BY_STOPPING
from elastickv.admin.client import Report
from elastickv.admin.cluster import clusters, own_answers, summary
from elastickv.admin.playbooks import Playbooks
from elastickv.observability.status import Stranger
from elastickv.problems import Code, Problem


def two_clusters(problem: Problem, reports: Sequence[Report], playbooks: Playbooks) -> Notice:
    """Offer a way to keep each of the clusters that answer."""
    found = clusters(reports)
    leading = {report["cluster_id"] for report in reports if report.get("state") == "leader"}
    addresses = {report["address"] for report in reports}
    ways = []
    for cluster_id, nodes in found.items():
        others = [report["id"] for other, theirs in found.items() if other != cluster_id for report in theirs]
        if addresses.intersection(others):  # `ask_members` names them so if a member has their ID
            way = KEEP_BY_STOPPING
        else:
            way = KEEP_BY_REPLACING if cluster_id in leading else KEEP_BY_STARTING
        cluster = f"{cluster_id} ({', '.join(report['id'] for report in nodes)})"
        ways.append(complete(way, playbooks, replaced=others, cluster=cluster, others=", ".join(others)))
    danger = "Each cluster accepts writes, which the other cluster does not get. " if len(leading) > 1 else ""
    usual = notice(PROBLEM, problem)
    return replace(usual, remedy=danger + usual.remedy, alternatives=tuple(ways))


def strangers(reports: Sequence[Report], playbooks: Playbooks) -> Iterator[Notice]:
    """Yield the other clusters that only show by their attempts to connect."""
    answering = clusters(reports)
    found: dict[str, dict[str, Stranger]] = {}
    for report in own_answers(reports):
        for stranger in report.get("strangers", ()):
            if stranger["cluster_id"] not in answering:
                found.setdefault(stranger["cluster_id"], {})[stranger["id"]] = stranger
    members = {member["id"] for member in summary(reports)["members"]}
    for cluster_id, nodes in found.items():
        names = ", ".join(f"{stranger['id']} at {stranger['address']}" for stranger in nodes.values())
        problem = Problem(Code.OTHER_CLUSTER_CALLS, f"nodes of another cluster, {cluster_id}, try to connect: {names}")
        # With the name of a member, the command would be about that member.
        usual = notice(WARNING, problem, playbooks, replaced=[node_id for node_id in nodes if node_id not in members])
        yield replace(usual, alternatives=tuple(way for way in usual.alternatives if way.command))
