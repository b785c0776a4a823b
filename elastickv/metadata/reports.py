"""Reports of drills and of proofs (docs/proof.md). They are part of the data, so the console of every node shows them.

All of them are in one record, which every node keeps in memory: a report has a few kilobytes.
"""

from __future__ import annotations

import json
import zlib
from datetime import datetime
from typing import Any, Final

from elastickv.errors import Fault, KvError
from elastickv.kv.keyspace import META, read_u32, u32
from elastickv.kv.views.view import View

REPORTS_KEY: Final = META + b"reports"
"""The reports, the newest first. Each is report.json, compressed with zlib, after its length in four bytes."""
MAX_REPORTS: Final = 30
MAX_BYTES: Final = 1 << 20
"""The limit for all reports together, and for the text of each."""


def reports_in(record: bytes | None) -> list[bytes]:
    found, at = [], 0
    while record and at < len(record):
        length = read_u32(record, at)
        found.append(record[at + 4 : at + 4 + length])
        at += 4 + length
    return found


def add_report(view: View, report: bytes) -> None:
    """Store a report, and delete the oldest ones."""
    before = reports_in(view.get(REPORTS_KEY))
    if report in before:
        return
    record = b""
    for compressed in [report, *before][:MAX_REPORTS]:
        if len(record) + 4 + len(compressed) > MAX_BYTES:
            break
        record += u32(len(compressed)) + compressed
    view.put(REPORTS_KEY, record)


def read_report(report: bytes) -> dict[str, Any]:
    """Return the figures of a report. Raises KvError(BAD_REQUEST)."""
    try:
        decompressor = zlib.decompressobj()
        text = decompressor.decompress(report, MAX_BYTES)
        if not decompressor.eof:
            raise ValueError(f"it is incomplete, or has more than {MAX_BYTES >> 20} MB")
        figures: dict[str, Any] = json.loads(text)
        summary_of(figures)
        return figures
    except (zlib.error, ValueError, KeyError, IndexError, TypeError, AttributeError) as error:
        raise KvError(Fault.BAD_REQUEST, f"this is not the report of a drill: {error}") from None


def summary_of(figures: dict[str, Any]) -> dict[str, Any]:
    """Return the figures of a report that the list of reports shows."""
    return {
        "began_ms": int(datetime.fromisoformat(figures["began"]).timestamp() * 1000),
        "title": str(figures["title"]),
        "seconds": float(figures["seconds"]),
        "nodes": len(figures["nodes"]),
        "passed": bool(figures["passed"]),
        "failures": list(map(str, figures["failures"])),
        "requests": {name: int(number) for name, number in figures["requests"].items()},
        "write_interruption": float(figures["writes"]["interruptions"][0]["seconds"]),
    }
