"""Counts the instructions of builds, and compares their ratio with the baselines."""

from __future__ import annotations

import hashlib
import json
import sys
from collections import defaultdict
from collections.abc import Sequence
from pathlib import Path
from statistics import median

from tests.bench.baselines import Baselines, Noise
from tests.bench.comparing import connections, grpc_calls
from tests.bench.compiled_nodes import digest_of, source_files
from tests.bench.releases.builds import RELEASES, Build
from tests.bench.releases.cases import Case
from tests.bench.releases.rounds import Row, running
from tests.kit.ports import fresh_network

BASELINES = Path(__file__).with_name("baselines.json")
MEASURE = "ratio"
"""The instructions of the working tree, divided by those of the pinned release."""
NOISE = {MEASURE: Noise(1.05)}
ATTEMPTS = 3
COUNTED_KEYS = 800
"""One pipeline of each client. A node is 50 times as slow under callgrind."""


def count(build: Build, cases: Sequence[Case], *, again: bool = False) -> dict[Row, float]:
    """Return the instructions of each row. They are kept until the build or the code of this measurement changes."""
    method = [Path(__file__).with_name(name) for name in ("cases.py", "clients.py", "rounds.py")]
    method += [Path(module.__file__) for module in (connections, grpc_calls)]
    modules = sorted([*build.source.glob("*.so"), *build.source.glob("elastickv/**/*.so")])
    inputs = [digest_of([*source_files(build.source), *modules, *method]), COUNTED_KEYS, [case.name for case in cases]]
    file = RELEASES / f"counts-{hashlib.sha256(json.dumps(inputs).encode()).hexdigest()[:16]}.json"
    if again or not file.exists():
        print(f"Counting the instructions of {build.name}.", file=sys.stderr, flush=True)
        with running(build, f"{fresh_network()}11", counts_instructions=True) as subject:
            counts = subject.round(cases, COUNTED_KEYS)
        RELEASES.mkdir(parents=True, exist_ok=True)
        file.write_text(json.dumps(list(counts.items())))
    return {tuple(row): instructions for row, instructions in json.loads(file.read_text())}


def name_of(kind: str, row: Row) -> str:
    return ", ".join((kind, *row))


def compare(baselines: Baselines, kind: str, builds: tuple[Build, Build], cases: Sequence[Case], record: bool) -> None:
    """Add the ratio of each row to `baselines`. `builds` are the pinned release and the working tree.

    Either count may be disturbed, so a ratio may be too high or too low. Therefore both builds are counted again with
    the cases that seem to have a loss, and with those whose baseline `record` would write."""
    ratios: dict[str, list[float]] = defaultdict(list)

    def figure_of(name: str) -> float:
        """Return the ratio that is nearest to the baseline, or without a baseline the median."""
        if name not in baselines.recorded:
            return median(ratios[name])
        return min(ratios[name], key=lambda ratio: abs(ratio - baselines.recorded[name][MEASURE]))

    def is_doubtful(name: str) -> bool:
        if name not in baselines.recorded:
            return record
        figure, baseline, ceiling = figure_of(name), baselines.recorded[name][MEASURE], NOISE[MEASURE].ceiling
        return figure > ceiling(baseline) or (record and baseline > ceiling(figure))

    for attempt in range(ATTEMPTS):
        theirs, ours = (count(build, cases, again=attempt > 0) for build in builds)
        for row in ours:
            ratios[name_of(kind, row)].append(ours[row] / theirs[row])
        doubtful = {row[0] for row in ours if is_doubtful(name_of(kind, row))}
        if not doubtful:
            break
        cases = [case for case in cases if case.name in doubtful]  # each round also measures the flush
    for name in ratios:
        baselines.add(name, {MEASURE: figure_of(name)})
