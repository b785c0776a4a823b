"""Compares the costs of the working tree with those of the best release for each row."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from statistics import median

from tests.bench.releases.builds import WORKING_TREE
from tests.bench.releases.rounds import Row

Costs = Mapping[str, Sequence[Mapping[Row, float]]]
"""The rounds of each build."""


def _median(costs: Costs, build: str, row: Row) -> float:
    return median(counted[row] for counted in costs[build])


def best_release(costs: Costs, row: Row) -> str | None:
    """Return the release with the lowest cost. None if no release has this row."""
    releases = [build for build in costs if build != WORKING_TREE and row in costs[build][0]]
    return min(releases, key=lambda build: _median(costs, build, row), default=None)


def _ratios(costs: Costs, release: str, row: Row) -> list[float]:
    return [ours[row] / theirs[row] for ours, theirs in zip(costs[WORKING_TREE], costs[release], strict=True)]


def table(instructions: Costs, times: Costs) -> list[str]:
    """Return the lines of a table in Markdown. One of the two measurements may be empty."""
    names = ["request", "keys", "best release"]
    names += ["instructions", "ratio"] * bool(instructions) + ["CPU µs", "ratio", "range"] * bool(times)
    lines = [f"| {' | '.join(names)} |", "|---" * len(names) + "|"]
    deciding = instructions or times
    rows = list(deciding[WORKING_TREE][0])
    cases = [case for case, _ in rows]
    for row in sorted(rows, key=lambda row: cases.index(row[0])):
        best = best_release(deciding, row)
        if best is None:
            continue
        cells = [*row, best]
        if instructions:
            cells += [
                f"{_median(instructions, WORKING_TREE, row):,.0f}",
                f"{median(_ratios(instructions, best, row)):.2f}",
            ]
        if times:
            ratios = _ratios(times, best, row)
            cells += [f"{_median(times, WORKING_TREE, row):.1f}", f"{median(ratios):.2f}"]
            cells.append(f"{min(ratios):.2f} to {max(ratios):.2f}")
        lines.append(f"| {' | '.join(cells)} |")
    return lines
