"""Distinguishes stopped nodes from network faults, using what all nodes report about their links."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence

from elastickv.admin.catalog import LINK_REMEDIES
from elastickv.admin.client import Report
from elastickv.network.nodes import Cause, LinkFault
from elastickv.problems import Code, Problem


def remedy_for(faults: Iterable[LinkFault]) -> str:
    return " ".join(dict.fromkeys(LINK_REMEDIES[fault.cause] for fault in faults))


def _faults(reported: Iterable[Mapping[str, str]] | None) -> Iterator[LinkFault]:
    for fault in reported or ():
        if fault["cause"] in LINK_REMEDIES:  # a later release may know more causes
            yield LinkFault(fault["source"], fault["target"], Cause(fault["cause"]), fault["detail"])


class LinkFaults:
    def __init__(self, reports: Sequence[Report]) -> None:
        self.all = list(dict.fromkeys(fault for report in reports for fault in _faults(report.get("link_faults"))))
        self._not_ready = {report["id"]: list(_faults(report.get("not_ready_faults"))) for report in reports}
        self.running = {report["id"] for report in reports if report["reachable"]}
        """The nodes that answer the caller or another node."""
        self.running.update(*(report.get("heard_members") or () for report in reports))
        self._with_problem = {report["id"] for report in reports if report.get("problem")}

    def named_by(self, problem: Problem) -> list[LinkFault]:
        """Return the faults that explain a problem. Its notice names them."""
        if problem.code is Code.NODE_SILENT:
            return self.hiding(problem.node)
        return self._not_ready[problem.node] if problem.code is Code.NOT_READY else []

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
        """Return the faults between running nodes, except refusals that a node's own problem already explains."""
        return [
            fault
            for fault in self.all
            if (ends := {fault.source, fault.target}) <= self.running
            and not (fault.cause is Cause.REFUSED and ends & self._with_problem)
        ]
