"""What `status` and `doctor` show about comparisons of the data, checksums and repairs."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from elastickv.admin.client import Report
from elastickv.observability.texts import age_text


def integrity_summary(reports: Sequence[Report]) -> dict[str, object]:
    """Return the keys for --json."""
    return {
        "data_agreed": _agreed(reports),
        "lacking_checksums": _lacking_checksums(reports),
        "repairs": [{"id": report["id"], **repair} for report in reports for repair in report.get("repairs", ())],
    }


def integrity_lines(reports: Sequence[Report], now: float) -> Iterator[str]:
    if agreed := _agreed(reports):
        yield f"data: all members agreed {age_text(now - agreed)} ago"
    elif agreed is not None:
        yield "data: no regular comparison has succeeded yet (normal in a new cluster)"
    if lacking := _lacking_checksums(reports):
        yield f"data: records still lack checksums on {', '.join(lacking)}"
    for report in reports:
        for repair in report["repairs"][-report["recent_repairs"] :] if report.get("recent_repairs") else ():
            yield f"data: {report['id']} was repaired {age_text(now - repair['time'])} ago: {repair['reason']}"


def _agreed(reports: Sequence[Report]) -> float | None:
    return max((agreed for report in reports if (agreed := report.get("data_agreed")) is not None), default=None)


def _lacking_checksums(reports: Sequence[Report]) -> list[str]:
    return [report["id"] for report in reports if report.get("lacks_checksums")]
