"""Notices about nodes of another cluster: machines that were lost before a restore or a recovery, and have returned.

No node knows which of two clusters its owner wants: a rehearsal makes a newer one, too. So the operator chooses.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from elastickv.admin.advice import PROBLEM, WARNING, Alternative, Notice
from elastickv.admin.client import Report
from elastickv.admin.cluster import clusters, own_answers, summary
from elastickv.admin.playbooks import Playbooks
from elastickv.observability.status import Stranger


def two_clusters(text: str, reports: Sequence[Report], playbooks: Playbooks) -> Notice:
    """Offer a way to keep each of the clusters that answer."""
    found = clusters(reports)
    leading = {report["cluster_id"] for report in reports if report.get("state") == "leader"}
    addresses = {report["address"] for report in reports}
    ways = []
    for cluster_id, nodes in found.items():
        others = [report["id"] for other, theirs in found.items() if other != cluster_id for report in theirs]
        keep = f"To keep cluster {cluster_id} ({', '.join(report['id'] for report in nodes)})"
        if addresses.intersection(others):  # `ask_members` names them so if a member has their ID
            ways.append(Alternative(f"{keep}, stop {', '.join(others)}.", ""))
        elif cluster_id in leading:
            remedy = f"{keep}, take {', '.join(others)} back. Their data are moved aside."
            ways.append(Alternative(remedy, playbooks.replace(others)))
        else:
            ways.append(Alternative(f"{keep}, stop {', '.join(others)}, and start its missing nodes.", ""))
    danger = "Each of them accepts writes, which the other does not get. " if len(leading) > 1 else ""
    remedy = (
        f"{danger}After a restore or a recovery, keep the cluster that it has made, and keep clients from the other."
    )
    return Notice(PROBLEM, text, remedy, "", tuple(ways))


def strangers(reports: Sequence[Report], playbooks: Playbooks) -> Iterator[Notice]:
    """Yield the other clusters that only show by their attempts to connect."""
    answering = clusters(reports)
    found: dict[str, dict[str, Stranger]] = {}
    for report in own_answers(reports):
        for each in report.get("strangers", ()):
            if each["cluster_id"] not in answering:
                found.setdefault(each["cluster_id"], {})[each["id"]] = each
    members = {member["id"] for member in summary(reports)["members"]}
    for cluster_id, nodes in found.items():
        names = ", ".join(f"{each['id']} at {each['address']}" for each in nodes.values())
        # With the name of a member, the command would be about that member.
        take_back = playbooks.replace([node_id for node_id in nodes if node_id not in members])
        way = "To take them back, list them in the inventory and run this. Their data are moved aside."
        yield Notice(
            WARNING,
            f"nodes of another cluster, {cluster_id}, try to connect: {names}",
            "If they were lost before a restore or a recovery, they may accept writes that this cluster does not get. "
            "Stop them, and keep clients from them.",
            alternatives=(Alternative(way, take_back),) if take_back else (),
        )
