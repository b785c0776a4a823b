"""Tells nodes that are stopped from faults of the network, with what all nodes report about their links."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final

from elastickv.admin.client import Report
from elastickv.network.nodes import Cause, LinkFault

_REMEDIES: Final = {
    Cause.REFUSED: "Check that no firewall rejects connections to the port of --address, and that the address leads "
    "to this node.",
    Cause.NO_ANSWER: "Check the routes, and that the firewalls admit the port of --address in both directions.",
    Cause.DNS: "Check the name and the name servers on the machine that cannot resolve it. The name of a container "
    "may exist only while it runs.",
    Cause.CERTIFICATE: "Check the certificates, --tlsCaFile, --tls and the clocks of both nodes. A node reads its "
    "files again after SIGHUP.",
    Cause.LARGE_PACKETS: "Lower the MTU of both machines to that of the path between them, or let ICMP pass.",
}


def remedy_for(faults: Iterable[LinkFault]) -> str:
    return " ".join(dict.fromkeys(_REMEDIES[fault.cause] for fault in faults))


class LinkFaults:
    def __init__(self, reports: Sequence[Report]) -> None:
        self.all = list(
            dict.fromkeys(
                LinkFault(fault["source"], fault["target"], Cause(fault["cause"]), fault["detail"])
                for report in reports
                for fault in report.get("link_faults") or ()
                if fault["cause"] in _REMEDIES  # a later release may know more causes
            )
        )
        self.running = {report["id"] for report in reports if report["reachable"]}
        """The nodes that answer the caller or another node."""
        self.running.update(*(report.get("heard_members") or () for report in reports))
        self._with_problem = {report["id"] for report in reports if report.get("problem")}

    def hiding(self, node_id: str) -> list[LinkFault]:
        """Return the faults that explain why a node does not answer, although it may run."""
        return [
            fault
            for fault in self.all
            if node_id in (fault.source, fault.target) and fault.cause not in (Cause.REFUSED, Cause.NO_ANSWER)
        ]

    def seems_stopped(self, node_id: str) -> bool:
        return node_id not in self.running and not self.hiding(node_id)

    def between_running_nodes(self) -> list[LinkFault]:
        """Without the refusals of a node that is excluded, because its own problem says why."""
        return [
            fault
            for fault in self.all
            if (ends := {fault.source, fault.target}) <= self.running
            and not (fault.cause is Cause.REFUSED and ends & self._with_problem)
        ]
