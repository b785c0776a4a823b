"""The reports of the cluster's archives (`elastickv archive`). They are replicated, so every node knows them.

A cluster may have several archives, such as one on the disk of each machine.
"""

from __future__ import annotations

from dataclasses import asdict, dataclass, fields, replace
from typing import Final

import orjson

from elastickv.kv.keyspace import META
from elastickv.kv.views.view import View
from elastickv.observability.status import ArchiverReport

ARCHIVES_KEY: Final = META + b"archives"
"""A JSON object with the last `Report` of each archive, by its ID."""
_SILENT_MS: Final = 3_600_000
"""An archive is forgotten when it has been silent for this time while another one reports."""


@dataclass(frozen=True, slots=True)
class Report:
    cluster_id: str
    """The cluster that is archived. A restored cluster has a new ID, but still has the reports of the
    former cluster."""
    restorable_ms: int
    """The newest steady time that can be restored; 0 when there is none."""
    needs_from: int
    """The first log entry that the archive still needs; 0 when it needs none."""
    reported_ms: int
    machine: str = ""
    process: str = ""
    problem: str = ""
    """Why this process cannot archive."""
    unprotected: str = ""
    """Why Object Lock does not protect the archive."""


class Archives:
    """The reports that this node has applied."""

    def __init__(self) -> None:
        self._reports: dict[str, Report] = {}

    def use(self, record: bytes | None) -> None:
        self._reports = _reports_in(record)

    def restorable_ms(self, cluster_id: str) -> int | None:
        """Return the newest time of this cluster that any archive can restore; None when it has no archive.

        If only the former cluster has reports, this is 0: an archive is expected, and has nothing yet.
        """
        times = [report.restorable_ms if report.cluster_id == cluster_id else 0 for report in self._reports.values()]
        return max(times, default=None)

    def archivers(self, cluster_id: str, steady_ms: int) -> dict[str, ArchiverReport]:
        """Return the last report of each archive of this cluster, by the archive's ID."""
        return {
            name: {
                "machine": report.machine,
                "process": report.process,
                "problem": report.problem,
                "unprotected": report.unprotected,
                "age_seconds": (steady_ms - report.reported_ms) / 1000,
            }
            for name, report in self._reports.items()
            if report.cluster_id == cluster_id
        }

    def needed(self, cluster_id: str) -> list[int]:
        """Return the first log entry that each archive needs."""
        return [
            report.needs_from
            for report in self._reports.values()
            if report.needs_from and report.cluster_id == cluster_id
        ]


def note(view: View, archive_id: str, report: Report) -> None:
    """Store the report of an archive, and forget the archives that have long been silent."""
    known = _reports_in(view.get(ARCHIVES_KEY))
    if report.problem and (before := known.get(archive_id)) is not None and before.cluster_id == report.cluster_id:
        report = replace(report, restorable_ms=before.restorable_ms, needs_from=before.needs_from)
    recent = {
        name: previous for name, previous in known.items() if previous.reported_ms > report.reported_ms - _SILENT_MS
    }
    records = {name: asdict(last) for name, last in (recent | {archive_id: report}).items()}
    view.put(ARCHIVES_KEY, orjson.dumps(records))


def forget(view: View) -> None:
    view.delete(ARCHIVES_KEY)


def _reports_in(record: bytes | None) -> dict[str, Report]:
    found = orjson.loads(record) if record else {}
    known = {field.name for field in fields(Report)}
    return {name: Report(**{key: stored[key] for key in known & stored.keys()}) for name, stored in found.items()}
