"""The files in a drill's directory. They can be read while the drill runs and after it was killed.

    run.json            the nodes of the cluster, the options, and when the drill began and ended
    history.jsonl       the requests of the clients and their replies (`history`)
    transactions.jsonl  the same for the transactions (`transaction_checker`)
    samples.jsonl       the status that each node reported, several times a second
    events.jsonl        faults, repairs and notes, appended by `elastickv drill mark`

Times are seconds since the drill began, except in events.jsonl: other processes write it, so it has wall-clock times,
which are converted when the file is read. Standard library only, so that a report can be made on any machine.
"""

from __future__ import annotations

import json
import time
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any

from elastickv.drill import history
from elastickv.drill.history import Operation
from elastickv.files import writing

RUN, HISTORY, SAMPLES, EVENTS = "run.json", "history.jsonl", "samples.jsonl", "events.jsonl"
TRANSACTIONS = "transactions.jsonl"
REPORT_JSON, REPORT_HTML = "report.json", "report.html"

NOT_RECORDED = "the web console does not show this report"
"""The beginning of a drill's last line of output if the report could not be stored in the cluster."""

FAULT, REPAIR, NOTE, END = "fault", "repair", "note", "end"
"""Kinds of events. `END` asks the drill to finish."""

REMOVED = "removed"
"""The state of a node in its last sample, when it left the cluster."""

ENDPOINT = "the endpoint"
"""Takes the place of a node's ID if the clients use --redisEndpoint. No ID has a space."""

FINAL = "final"
"""The client that reads every key once more after the other clients have finished."""


@dataclass(frozen=True, slots=True)
class Node:
    """A node that was a member of the cluster during the drill."""

    id: str
    address: str
    redis: str
    suffrage: str


@dataclass(frozen=True, slots=True)
class Sample:
    """The status that a node reported. When `error` is set there was no answer, and the fields after it are empty."""

    at: float
    node: str
    error: str = ""
    state: str = ""
    leader: str = ""
    term: int = 0
    commit: int = 0
    applied: int = 0


@dataclass(frozen=True, slots=True)
class Mark:
    """An event of events.jsonl: something that was done to the cluster."""

    at: float
    text: str
    kind: str = FAULT


@dataclass(slots=True)
class Run:
    """The content of run.json."""

    title: str
    began: float
    """Seconds since 1970."""
    nodes: list[Node]
    options: dict[str, str]
    ended_at: float | None = None
    """When the clients finished; None while they run, or when the drill was killed."""
    errors: list[tuple[str, str, int]] = field(default_factory=list)
    """(node ID, error text, count) for each error that the clients have received."""
    transaction_errors: list[tuple[str, str, int]] = field(default_factory=list)
    transactions_unchecked: str = ""
    """Why the drill does not check transactions; empty if it does."""


@dataclass(slots=True)
class Recording:
    run: Run
    operations: list[Operation]
    samples: list[Sample]
    marks: list[Mark]
    transactions: list[Operation] = field(default_factory=list)

    @property
    def seconds(self) -> float:
        """How long the clients ran."""
        if self.run.ended_at is not None:
            return self.run.ended_at
        ends = [operation.invoked_at for operation in self.operations] + [sample.at for sample in self.samples]
        return max(ends, default=0.0)


def save_run(directory: Path, run: Run) -> None:
    replace_file(directory / RUN, json.dumps(asdict(run), indent=2, ensure_ascii=False) + "\n")


def replace_file(path: Path, text: str) -> None:
    """Replace the file atomically, so that a reader never sees a part of it. A sync would delay the clients."""
    with writing(path, 0o666, sync=False) as file:
        file.write(text.encode())


def append_event(directory: Path, text: str, kind: str) -> None:
    """Append an event with a single write, so that several processes can append at the same time."""
    line = json.dumps({"time": time.time(), "kind": kind, "text": text}, ensure_ascii=False)
    with (directory / EVENTS).open("a", encoding="utf-8") as file:
        file.write(line + "\n")


def sample_line(sample: Sample) -> str:
    return json.dumps(asdict(sample), ensure_ascii=False) + "\n"


def marks_of(lines: Sequence[str], began: float) -> list[Mark]:
    """Parse events and sort them by time. A line that cannot be parsed becomes a note, so that the report shows it."""
    marks = []
    for line in filter(None, map(str.strip, lines)):
        try:
            event: Any = json.loads(line)
            mark = Mark(float(event["time"]) - began, str(event["text"]), str(event.get("kind", FAULT)))
        except (ValueError, KeyError, TypeError, AttributeError):
            mark = Mark(0.0, f"not an event: {line[:200]}", NOTE)
        marks.append(mark)
    return sorted(marks, key=lambda mark: mark.at)


def load(directory: Path) -> Recording:
    """Load a drill from its directory. Raises OSError, ValueError or KeyError when there is none."""
    fields = json.loads((directory / RUN).read_text(encoding="utf-8"))
    run = Run(
        title=fields["title"],
        began=fields["began"],
        nodes=[Node(**node_fields) for node_fields in fields["nodes"]],
        options=fields["options"],
        ended_at=fields["ended_at"],
        errors=[(node, text, count) for node, text, count in fields["errors"]],
        transaction_errors=[(node, text, count) for node, text, count in fields.get("transaction_errors", ())],
        transactions_unchecked=fields.get("transactions_unchecked", "an earlier release has recorded this drill"),
    )
    operations, transactions = (history.load(_lines(directory / name)) for name in (HISTORY, TRANSACTIONS))
    samples = [Sample(**json.loads(line)) for line in _lines(directory / SAMPLES)]
    return Recording(run, operations, samples, marks_of(list(_lines(directory / EVENTS)), run.began), transactions)


def _lines(path: Path) -> Iterator[str]:
    """Yield the complete lines. The last line of a drill that was killed may be truncated."""
    if not path.exists():
        return
    with path.open(encoding="utf-8") as file:
        for line in file:
            if line.endswith("\n") and line.strip():
                yield line
