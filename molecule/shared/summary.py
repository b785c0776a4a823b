"""Summarizes the results of a scenario's drills as a table and in summary.json.

    python molecule/shared/summary.py build/molecule/failover-5 lose-one lose-two ...
    python molecule/shared/summary.py --show build/molecule/failover-5 build/molecule/failover-4

The exit code is 1 when an expected drill has no result, because Molecule skips missing files without an error, and when
there is a result of an unexpected drill.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

Result = Mapping[str, Any]


def load(directory: Path) -> dict[str, Result]:
    return {
        path.stem: json.loads(path.read_text(encoding="utf-8")) for path in sorted(directory.glob("results/*.json"))
    }


def problems(expected: Sequence[str], results: Mapping[str, Result]) -> list[str]:
    return [f"{name} has not run" for name in expected if name not in results] + [
        f"{name} was not expected" for name in results if name not in expected
    ]


def alert(marks: Sequence[Mapping[str, Any]]) -> str:
    """The alert of a drill: how long after the fault it was raised, and how long after the repair it was cleared."""
    times = {mark["text"]: mark["at"] for mark in marks} | {mark["kind"]: mark["at"] for mark in marks}
    for text, raised in times.items():
        name, _, state = text.partition(" ")
        if state == "raised":
            cleared = times[f"{name} cleared"] - times["repair"]
            return f"{name} after {raised - times['fault']:.0f} s, cleared after {cleared:.0f} s"
    return "-"


def transactions(found: Result | None) -> str:
    if found is None or found["unchecked"]:
        return "-"
    return f"{found['committed']}, {found['half']} half, {found['lost_updates']} lost"


def table(results: Sequence[Result]) -> list[str]:
    """One line per drill; the gaps are the longest times without a successful request."""
    rows = [("DRILL", "FAULT", "NO WRITES FOR", "NO READS FOR", "OPERATIONS", "TRANSACTIONS", "VERDICT", "ALERT")]
    for result in results:
        gaps = [f"{result[gap]:.2f} s" if gap in result else "-" for gap in ("write_gap_seconds", "read_gap_seconds")]
        counts = str(result.get("operations", "-")), transactions(result.get("transactions"))
        rows.append(
            (result["drill"], result["fault"], *gaps, *counts, result["verdict"], alert(result.get("marks", [])))
        )
    widths = [max(len(row[column]) for row in rows) for column in range(len(rows[0]))]
    return ["  ".join(cell.ljust(width) for cell, width in zip(row, widths, strict=True)).rstrip() for row in rows]


def show(directories: Sequence[str]) -> int:
    """Writes the tables of earlier runs."""
    for directory in map(Path, directories):
        summary = json.loads((directory / "summary.json").read_text(encoding="utf-8"))
        end = "" if summary["complete"] else ", incomplete"
        sys.stdout.write("\n".join(["", f"{summary['scenario']}{end}", *table(summary["drills"])]) + "\n")
    return 0


def main(arguments: Sequence[str]) -> int:
    if arguments[:1] == ["--show"]:
        return show(arguments[1:])
    directory, expected = Path(arguments[0]), list(arguments[1:])
    results = load(directory)
    lines = [f"problem: {text}" for text in problems(expected, results)]
    found = [results[name] for name in expected if name in results]
    sys.stdout.write("\n".join([*table(found), *lines]) + "\n")
    (directory / "summary.json").write_text(
        json.dumps({"scenario": directory.name, "complete": not lines, "drills": found}, indent=2) + "\n",
        encoding="utf-8",
    )
    return 1 if lines else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
