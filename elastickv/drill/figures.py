"""Computes the figures of a drill from its recording, as one tree of plain values: report.json, which the page shows.

A request is *acknowledged* when the client received a successful reply, at the first attempt or at the second, which is
at another node. It has *failed* when both attempts certainly had no effect. Otherwise its outcome is *unknown*. An
*interruption* of writes is a time in which no client got a write acknowledged, however many tried. The start and the
end of the drill count as acknowledgements, so for a cluster that never answers the whole drill is one interruption. A
*phase* lasts from one event to the next. A node's *availability* is the part of the status queries that it answered.

Pure functions of a `Recording`, standard library only.
"""

from __future__ import annotations

import itertools
import math
from bisect import bisect_left
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any

from elastickv.drill.checker import Report, Verdict
from elastickv.drill.history import Operation, Outcome
from elastickv.drill.recording import END, ENDPOINT, FINAL, REMOVED, Mark, Recording, Sample
from elastickv.drill.transaction_checker import transaction_failures, transaction_figures

FORMAT = 2
READS = frozenset({"get", "total", "list"})
UNREACHABLE = "unreachable"
MAX_COLUMNS = 240
"""Columns of the timeline; more would be narrower than a pixel on a phone."""
SHOWN_INTERRUPTIONS = 5
SHOWN_VIOLATIONS = 10


@dataclass(frozen=True, slots=True)
class Limit:
    """A limit that the operator set. The drill fails when it is exceeded."""

    name: str
    """The path of the figure in report.json."""
    words: str
    """The name of the figure in messages."""
    most: float
    unit: str = "s"


def figures(recording: Recording, report: Report, limits: Sequence[Limit] = ()) -> dict[str, Any]:
    """Return all figures of the report as values that JSON can represent."""
    seconds = recording.seconds
    requests = [op for op in recording.operations if op.client != FINAL and op.invoked_at < seconds]
    reads = [op for op in requests if op.kind in READS]
    writes = [op for op in requests if op.kind not in READS]
    marks = [mark for mark in recording.marks if mark.kind != END]
    summary: dict[str, Any] = {
        "format": FORMAT,
        "title": recording.run.title,
        "began": datetime.fromtimestamp(recording.run.began, UTC).isoformat(timespec="seconds"),
        "seconds": _round(seconds),
        "complete": recording.run.ended_at is not None,
        "options": recording.run.options,
        "verdict": _verdict(report),
        "transactions": transaction_figures(recording),
        "requests": {
            "first_attempt": sum(op.outcome is Outcome.OK and not op.failed_nodes for op in requests),
            "second_attempt": sum(op.outcome is Outcome.OK and bool(op.failed_nodes) for op in requests),
            "failed": sum(op.outcome is Outcome.FAIL for op in requests),
            "unknown": sum(op.outcome is Outcome.UNKNOWN for op in requests),
        },
        "reads": _traffic(reads, 0.0, seconds),
        "writes": _traffic(writes, 0.0, seconds),
        "marks": [{"at": _round(mark.at), "kind": mark.kind, "text": mark.text} for mark in marks],
        "phases": list(_phases(reads, writes, marks, seconds)),
        "leaders": list(_leaders(recording.samples, seconds)),
        "nodes": list(_nodes(recording, requests, seconds)),
        "endpoint_errors": [
            {"text": text, "count": count} for id, text, count in recording.run.errors if id == ENDPOINT
        ],
        "timeline": _timeline(reads, writes, seconds),
    }
    held = [_held(limit, summary) for limit in limits]
    served = summary["reads"]["acknowledged"] > 0 and summary["writes"]["acknowledged"] > 0
    summary["limits"] = held
    summary["failures"] = [
        *(
            []
            if report.verdict is Verdict.LINEARIZABLE
            else [f"the history was not shown to be linearizable: {report.verdict.value}"]
        ),
        *transaction_failures(summary["transactions"]),
        *([] if served else ["no read or no write was acknowledged, so the drill proves nothing"]),
        *(
            f"{limit.words}: {_amount(figure['measured'], limit)}, allowed {_amount(limit.most, limit)}"
            for limit, figure in zip(limits, held, strict=True)
            if not figure["held"]
        ),
    ]
    summary["passed"] = not summary["failures"]
    return summary


def _round(seconds: float) -> float:
    return round(seconds, 4)


def _verdict(report: Report) -> dict[str, Any]:
    return {
        "verdict": report.verdict.value,
        "operations": report.operations,
        "keys": report.keys,
        "violations": [str(violation) for violation in report.violations[:SHOWN_VIOLATIONS]],
        "undecided": list(report.undecided),
    }


def _held(limit: Limit, summary: dict[str, Any]) -> dict[str, Any]:
    """Return the entry of a limit in report.json: the measured value, and whether the limit has held."""
    kind, _, figure = limit.name.partition(".")
    value = summary[kind]["interruptions"][0]["seconds"] if figure == "interruption" else summary[kind][figure]
    return {
        "name": limit.name,
        "words": limit.words,
        "limit": limit.most,
        "measured": value,
        "unit": limit.unit,
        "held": value is not None and value <= limit.most,
    }


def _amount(value: float | None, limit: Limit) -> str:
    return "none" if value is None else f"{round(value, 3):g} {limit.unit}".strip()


# ---- requests -------------------------------------------------------------------------------------------------------


def _traffic(operations: Sequence[Operation], begin: float, end: float) -> dict[str, Any]:
    """Figures of the requests that were answered in this interval, or sent if they were not answered."""
    counted = [
        op for op in operations if begin <= (op.invoked_at if op.outcome is Outcome.UNKNOWN else op.returned_at) < end
    ]
    done = [op for op in counted if op.outcome is Outcome.OK]
    latencies = sorted(op.returned_at - op.invoked_at for op in done)
    answered = sorted(op.returned_at for op in operations if op.outcome is Outcome.OK)
    return {
        "acknowledged": len(done),
        "failed": sum(op.outcome is Outcome.FAIL for op in counted),
        "unknown": sum(op.outcome is Outcome.UNKNOWN for op in counted),
        "per_second": round(len(done) / (end - begin), 1) if end > begin else 0.0,
        "p50": _quantile(latencies, 0.5),
        "p99": _quantile(latencies, 0.99),
        "max": _quantile(latencies, 1.0),
        "interruptions": interruptions(answered, begin, end)[:SHOWN_INTERRUPTIONS],
    }


def interruptions(answered: Sequence[float], begin: float, end: float) -> list[dict[str, float]]:
    """Return the intervals without an acknowledgement, longest first, at least one. `answered` is sorted."""
    inside = answered[bisect_left(answered, begin) : bisect_left(answered, end)]
    edges = [begin, *inside, end]
    gaps = sorted(itertools.pairwise(edges), key=lambda gap: gap[0] - gap[1])
    return [
        {"seconds": _round(after - before), "from": _round(before), "to": _round(after)}
        for before, after in gaps[:SHOWN_INTERRUPTIONS]
    ]


def _quantile(ordered: Sequence[float], part: float) -> float | None:
    """Return a quantile by the nearest-rank method; None when there are no values."""
    if not ordered:
        return None
    return round(ordered[max(0, math.ceil(part * len(ordered)) - 1)], 5)


def _phases(
    reads: Sequence[Operation], writes: Sequence[Operation], marks: Sequence[Mark], seconds: float
) -> Iterator[dict[str, Any]]:
    inside = [mark for mark in marks if 0 <= mark.at < seconds]
    edges = [0.0, *(mark.at for mark in inside), seconds]
    for (begin, end), text in zip(itertools.pairwise(edges), ["begin", *(m.text for m in inside)], strict=True):
        yield {
            "after": text,
            "from": _round(begin),
            "to": _round(end),
            "reads": _traffic(reads, begin, end),
            "writes": _traffic(writes, begin, end),
        }


def _timeline(reads: Sequence[Operation], writes: Sequence[Operation], seconds: float) -> dict[str, Any]:
    width = next(w for w in (0.1, 0.25, 0.5, 1, 2, 5, 10, 30, 60, 300, math.inf) if seconds <= w * MAX_COLUMNS)
    # A last column of less than 30 % of the width is merged into the one before it.
    columns = max(1, int(seconds / width + 0.7)) if width < math.inf else 1

    def column(at: float) -> int:
        return min(columns - 1, max(0, int(at / width)))

    def rows(operations: Sequence[Operation]) -> dict[str, Any]:
        latencies: list[list[float]] = [[] for _ in range(columns)]
        failed, unknown = [0] * columns, [0] * columns
        for op in operations:
            match op.outcome:
                case Outcome.OK:
                    # A request counts at the time of its reply, so one that waited for an election counts at its end.
                    latencies[column(op.returned_at)].append(op.returned_at - op.invoked_at)
                case Outcome.FAIL:
                    failed[column(op.returned_at)] += 1
                case Outcome.UNKNOWN:
                    unknown[column(op.invoked_at)] += 1
        for times in latencies:
            times.sort()
        return {
            "acknowledged": [len(times) for times in latencies],
            "failed": failed,
            "refused": failed,
            "unknown": unknown,
            "p50": [_quantile(times, 0.5) for times in latencies],
            "p99": [_quantile(times, 0.99) for times in latencies],
        }

    return {"width": width if width < math.inf else seconds, "reads": rows(reads), "writes": rows(writes)}


# ---- nodes ----------------------------------------------------------------------------------------------------------


def _nodes(recording: Recording, operations: Sequence[Operation], seconds: float) -> Iterator[dict[str, Any]]:
    acknowledged = Counter(_node(op) for op in operations if op.outcome is Outcome.OK)
    # When the outcome is FAIL, `failed_nodes` contains the last node, too.
    attempts = acknowledged + Counter(_node(op) for op in operations if op.outcome is Outcome.UNKNOWN)
    attempts.update(id for op in operations for id in op.failed_nodes)
    for node in recording.run.nodes:
        samples = [sample for sample in recording.samples if sample.node == node.id and sample.at <= seconds]
        asked = [sample for sample in samples if sample.state != REMOVED]
        spans = list(_spans(samples, seconds))
        unreachable = [span["to"] - span["from"] for span in spans if span["state"] == UNREACHABLE]
        errors = [(text, count) for id, text, count in recording.run.errors if id == node.id]
        yield {
            "id": node.id,
            "address": node.address,
            "redis": node.redis,
            "suffrage": node.suffrage,
            "availability": _part(sum(not sample.error for sample in asked), len(asked)),
            "longest_silence": _round(max(unreachable, default=0.0)),
            "attempts": attempts[node.id],
            "acknowledged": acknowledged[node.id],
            "states": spans,
            "errors": [{"text": text, "count": count} for text, count in errors],
        }


def _node(operation: Operation) -> str:
    return operation.client.rpartition("@")[2]


def _part(count: int, total: int) -> float | None:
    return round(count / total, 4) if total else None


def _spans(samples: Sequence[Sample], seconds: float) -> Iterator[dict[str, Any]]:
    """Merge consecutive samples with the same state. A state lasts until the first sample with another one."""
    rows = [(sample.at, UNREACHABLE if sample.error else sample.state, sample.term) for sample in samples]
    yield from _runs(rows, seconds, lambda row: {"state": row[1], "term": row[2]})


def _leaders(samples: Iterable[Sample], seconds: float) -> Iterator[dict[str, Any]]:
    """Find which node was the leader at which time. When two report leadership, the one with the higher term has it."""
    newest = (0, "")
    rows: list[tuple[float, str, int]] = []
    last_seen = 0.0
    for sample in sorted(samples, key=lambda sample: sample.at):
        if sample.at > seconds:
            break
        if sample.state == "leader" and sample.term >= newest[0]:
            newest = (sample.term, sample.node)
            rows.append((sample.at, sample.node, sample.term))
            last_seen = sample.at
        elif sample.node == newest[1] and rows and rows[-1][1] and sample.at > last_seen:
            rows.append((sample.at, "", newest[0]))  # unreachable, or no longer the leader
    yield from _runs(rows, seconds, lambda row: {"id": row[1], "term": row[2]})


def _runs(rows: Sequence[tuple[float, str, int]], seconds: float, name: Any) -> Iterator[dict[str, Any]]:
    """Merge consecutive rows that differ only in their time. `name` returns the other fields of each interval."""
    groups = [list(group) for _, group in itertools.groupby(rows, key=lambda row: row[1:])]
    for group, after in itertools.zip_longest(groups, groups[1:]):
        begin, end = group[0][0], after[0][0] if after else seconds
        yield {"from": _round(begin), "to": _round(max(begin, end)), **name(group[0])}
