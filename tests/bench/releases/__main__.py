from __future__ import annotations

import argparse
import json
import os
import sys
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path

from tests.bench import releases
from tests.bench.compiled_nodes import digest_of, source_files
from tests.bench.releases import report
from tests.bench.releases.accepted import ACCEPTED
from tests.bench.releases.builds import RELEASES, Build, builds_of
from tests.bench.releases.cases import CASES, Case
from tests.bench.releases.rounds import running
from tests.formats.released import COMMITS

COUNTED_KEYS = 800
"""One pipeline of each client. A node is 50 times as slow under callgrind."""


def _address(number: int) -> str:
    return f"127.79.{os.getpid() % 256}.{11 + number}"


def count_instructions(builds: Sequence[Build], cases: Sequence[Case]) -> report.Costs:
    """The counts of a build are kept until its code or that of this measurement changes."""
    costs = {}
    for build in builds:
        method = [Path(__file__).with_name(name) for name in ("cases.py", "clients.py", "rounds.py")]
        inputs = [digest_of([*source_files(build.source), *method]), COUNTED_KEYS, [case.name for case in cases]]
        file = RELEASES / f"counts-{build.source.name}.json"
        kept = json.loads(file.read_text()) if file.exists() else {}
        if kept.get("inputs") != inputs:
            print(f"Counting the instructions of {build.name}.", file=sys.stderr, flush=True)
            with running(build, _address(0), counts_instructions=True) as subject:
                kept = {"inputs": inputs, "counts": list(subject.round(cases, COUNTED_KEYS).items())}
            file.write_text(json.dumps(kept))
        costs[build.name] = [{tuple(row): count for row, count in kept["counts"]}]
    return costs


def measure_cpu_time(builds: Sequence[Build], cases: Sequence[Case], keys: int, rounds: int) -> report.Costs:
    with ExitStack() as stack:
        subjects = [
            stack.enter_context(running(build, _address(number), counts_instructions=False))
            for number, build in enumerate(builds)
        ]
        costs = {build.name: [] for build in builds}
        for _ in range(rounds):
            subjects.reverse()
            for subject in subjects:
                costs[subject.build.name].append(subject.round(cases, keys))
    return costs


def main() -> int:
    parser = argparse.ArgumentParser(description=releases.__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    kinds, measures, names = ("uncompiled", "compiled"), ("instructions", "time"), [case.name for case in CASES]
    parser.add_argument("--kinds", nargs="+", choices=kinds, default=kinds)
    parser.add_argument("--measures", nargs="+", choices=measures, default=measures)
    parser.add_argument("--formats", nargs="+", type=int, choices=COMMITS, default=COMMITS, help="of the releases")
    parser.add_argument("--only", nargs="+", choices=names, default=names, metavar="CASE", help=", ".join(names))
    parser.add_argument("--keys", type=int, default=4000, help="of each case, for the CPU time")
    parser.add_argument("--rounds", type=int, default=5, help="for the CPU time")
    arguments = parser.parse_args()
    cases = [case for case in CASES if case.name in arguments.only]
    losses = []
    for kind in arguments.kinds:
        builds = builds_of(arguments.formats, compiled=kind == "compiled")
        instructions = count_instructions(builds, cases) if "instructions" in arguments.measures else {}
        times = (
            measure_cpu_time(builds, cases, arguments.keys, arguments.rounds) if "time" in arguments.measures else {}
        )
        print(f"\nThe working tree beside {', '.join(build.name for build in builds[:-1])}, {kind}:\n")
        print("\n".join(report.table(instructions, times)), flush=True)
        if instructions:
            losses += [f"{kind}, {loss}" for loss in report.losses(instructions, ACCEPTED[kind])]
    if losses:
        print("\nThese requests have become more expensive:", *losses, sep="\n")
    return int(bool(losses))


sys.exit(main())
