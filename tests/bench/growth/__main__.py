"""Runs the cases and prints a line for each."""

from __future__ import annotations

import argparse
import re
import shlex
import sys
from collections import defaultdict
from collections.abc import Sequence
from contextlib import ExitStack
from dataclasses import replace
from functools import cache
from statistics import median

from elastickv import is_compiled
from tests.bench import growth
from tests.bench.baselines import Baselines
from tests.bench.growth import dynamodb_cases, many_cases, redis_cases
from tests.bench.growth.cases import GROWTH_GOALS, Case, Cost, Refused, missed_goals
from tests.bench.growth.measuring import BASELINES, NOISE, fastest_calibration_seconds, figures_of, measure
from tests.bench.growth.servers import running_node, running_reference
from tests.kit.references.redis_server import Server

HEADING = "  CPU µs at n, 10 n  growth      bytes at n, 10 n  pause ms  reference µs  times  documented"


def all_cases() -> list[Case]:
    return [*redis_cases.cases(), *many_cases.cases(), *dynamodb_cases.cases()]


class Run:
    """Measures cases on servers of its own."""

    def __init__(self, servers: ExitStack, baselines: Baselines, attempts: int) -> None:
        self._baselines, self._attempts = baselines, attempts
        # Each size has its own node, so that cases which only read can share their data.
        self._node = cache(lambda flags, _: servers.enter_context(running_node(*flags)))
        self._reference = cache(lambda server: servers.enter_context(running_reference(server)))

    def costs(self, case: Case, size: int) -> tuple[Cost, Cost]:
        small, large = (measure(case, self._node(case.flags, times), times * size) for times in (1, 10))
        return small, large

    def reference_cost(self, case: Case, size: int) -> Cost | None:
        if not case.compared:
            return None
        try:
            return measure(case, self._reference(Server.VALKEY), 10 * size)
        except Refused:
            return measure(case, self._reference(Server.REDIS_8), 10 * size)

    def check(self, case: Case) -> list[tuple[Cost, Cost]]:
        """Measure a case until it has no loss, or no attempt is left. Return the costs of each attempt."""
        attempts = []
        while len(attempts) < self._attempts:
            attempts.append(self.costs(case, case.size))
            self._baselines.add(case.title, figures_of(case, *attempts[-1]))
            if not self._baselines.losses(case.title):
                break
        return attempts

    def record(self, case: Case) -> list[tuple[Cost, Cost]]:
        """Like `check`, but a case that differs from its baseline gets the median of all attempts. A lucky attempt or a
        slow calibration would make the baseline too low, and later checks would fail without a regression."""

        def attempt() -> tuple[Cost, Cost]:
            fastest = fastest_calibration_seconds()
            small, large = (replace(cost, calibration_seconds=fastest) for cost in self.costs(case, case.size))
            return small, large

        attempts = [attempt()]
        if not self._baselines.agrees(case.title, figures_of(case, *attempts[0])):
            attempts += [attempt() for _ in range(self._attempts - 1)]
        figures = [figures_of(case, *costs) for costs in attempts]
        self._baselines.add(case.title, {name: median(each[name] for each in figures) for name in NOISE})
        self._baselines.record_missing(case.title)
        return attempts


def show(case: Case, title: str, small: Cost, large: Cost, reference: Cost | None) -> list[str]:
    """Print the figures of a case, and return the goals that it misses."""
    missed = missed_goals(case.growth, small, large, reference, case.times_the_reference)
    beside = reference and f"{reference.cpu_seconds * 1e6:13.0f} {large.cpu_seconds / reference.cpu_seconds:6.1f}"
    goals = f"  (above the goal: {' '.join(missed)})" if missed else ""
    print(
        f"{small.cpu_seconds * 1e6:9.0f} {large.cpu_seconds * 1e6:9.0f}"
        f" {large.cpu_seconds / small.cpu_seconds:7.1f} {small.written_bytes:10.0f} {large.written_bytes:10.0f}"
        f" {max(small.pause_seconds, large.pause_seconds) * 1e3:9.0f} {beside or '':20}"
        f"  {case.growth.name.lower():10}  {title}{goals}",
        flush=True,
    )
    return missed


def run_case(run: Run, case: Case, *, baselines_only: bool, record: bool) -> list[str]:
    """Measure and print a case, and return the goals that it misses."""
    attempts = run.record(case) if record else run.check(case)
    small, large = map(Cost.least, zip(*attempts, strict=True))
    if baselines_only:
        return show(case, case.title, small, large, None)
    missed = show(case, case.title, small, large, run.reference_cost(case, case.size))
    if case.beyond_thresholds and set(missed) & set(GROWTH_GOALS):
        size, title = case.beyond_thresholds * case.size, f"{case.title}, with {case.beyond_thresholds} n"
        again = show(case, title, *run.costs(case, size), run.reference_cost(case, size))
        return sorted({*missed} - {*GROWTH_GOALS} | {*again})
    return missed


def run_cases(cases: Sequence[Case], baselines: Baselines, options: argparse.Namespace) -> tuple[list[Case], int]:
    """Return the cases with a loss, and the number of those that were refused."""
    above_goals, suspects, refused = defaultdict(list), [], 0
    with ExitStack() as servers:
        run = Run(servers, baselines, options.attempts)
        for case in cases:
            try:
                for goal in run_case(run, case, baselines_only=options.baselines_only, record=options.record):
                    above_goals[goal].append(case.command)
            except Refused as error:
                print(f"REFUSED: {case.title}: {error}", flush=True)
                refused += 1
                continue
            if baselines.losses(case.title):
                suspects.append(case)
    for goal, commands in sorted(above_goals.items()):
        print(f"Above the goal {goal}: {len(commands)} cases of {' '.join(dict.fromkeys(commands))}")
    return suspects, refused


def main() -> int:
    parser = argparse.ArgumentParser(description=growth.__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", nargs="+", metavar="PATTERN", help="commands, or regular expressions for titles")
    parser.add_argument("--part", default="1/1", help="for example 2/3: the second third of the cases")
    parser.add_argument("--new", action="store_true", help="only the cases without a baseline")
    parser.add_argument("--record", action="store_true", help="write the baselines of new cases, losses and gains")
    parser.add_argument("--baselines-only", action="store_true", help="leave out Valkey, Redis and 5 n, to save time")
    parser.add_argument("--attempts", type=int, choices=range(1, 10), default=3, metavar="N", help="per case, at most")
    options = parser.parse_args()
    if options.record and is_compiled():
        parser.error("the baselines are for Python source, but the modules are compiled")
    baselines, every_case = Baselines(BASELINES, NOISE), all_cases()
    wanted = re.compile("|".join(options.only or [".*"]), re.IGNORECASE)
    cases = [case for case in every_case if wanted.fullmatch(case.command) or wanted.fullmatch(case.title)]
    part, parts = map(int, options.part.split("/"))
    cases = cases[len(cases) * (part - 1) // parts : len(cases) * part // parts]
    if not cases:
        parser.error("no case has such a command or title")
    if options.new:
        cases = [case for case in cases if case.title not in baselines.recorded]
    if options.record:
        baselines.forget_all_but({case.title for case in every_case})
    print(f"{len(cases)} cases, {'compiled' if is_compiled() else 'not compiled'}\n{HEADING}")
    suspects, refused = run_cases(cases, baselines, options)
    if suspects:
        # A slow moment can outlast all attempts, and earlier cases may have left work or a large heap.
        print("These cases seem to have a loss, so they run again on new nodes:")
        refused += run_cases(suspects, baselines, argparse.Namespace(**vars(options) | {"baselines_only": True}))[1]
    command = shlex.join(["python", "-m", growth.__name__, *sys.argv[1:], "--record"])
    failed = baselines.conclude(command, record=options.record)
    if refused:
        print(f"Cases that were refused: {refused}.")
    return int(bool(failed or refused))


if __name__ == "__main__":
    sys.exit(main())
