"""Runs the cases and prints a line for each."""

from __future__ import annotations

import argparse
import re
import sys
from collections import defaultdict
from collections.abc import Collection
from contextlib import ExitStack
from functools import cache

from elastickv import is_compiled
from tests.bench import growth
from tests.bench.growth import dynamodb_cases, many_cases, redis_cases
from tests.bench.growth.accepted import is_accepted
from tests.bench.growth.cases import GROWTH_MARKS, Case, Cost, Refused, missed_marks
from tests.bench.growth.servers import Node, Target, running_node, running_reference
from tests.kit.references.redis_server import Server

HEADING = "  CPU µs at n, 10 n  growth      bytes at n, 10 n  pause ms  reference µs  times  documented"


def all_cases() -> list[Case]:
    return [*redis_cases.cases(), *many_cases.cases(), *dynamodb_cases.cases()]


def measure(case: Case, target: Target, size: int) -> Cost:
    work = case.prepare(target, size)
    holds, target.holds = target.holds, None
    written = target.counters()[0] if isinstance(target, Node) else 0
    began = target.cpu_seconds()
    requests = work()
    cpu = (target.cpu_seconds() - began) / requests
    if not isinstance(target, Node):
        return Cost(cpu)
    total, pause = target.counters()
    if total == written:
        target.holds = holds
    else:  # what the requests have left for the background must not hold the node either
        pause = max(pause, target.counters(settle=True)[1])
    return Cost(cpu, (total - written) / requests, pause)


class Run:
    def __init__(self, servers: ExitStack, scale: float, attempts: int) -> None:
        self._scale, self._attempts = scale, attempts
        # Each size has its own node, so that cases which only read can share their data.
        self._node = cache(lambda flags, _: servers.enter_context(running_node(*flags)))
        self._reference = cache(lambda server: servers.enter_context(running_reference(server)))

    def _costs(self, case: Case, size: int) -> tuple[Cost, Cost, Cost | None]:
        small, large = (measure(case, self._node(case.flags, times), times * size) for times in (1, 10))
        if not case.compared:
            return small, large, None
        try:
            return small, large, measure(case, self._reference(Server.VALKEY), 10 * size)
        except Refused:
            return small, large, measure(case, self._reference(Server.REDIS_8), 10 * size)

    def check(self, case: Case) -> list[str]:
        """Print the figures of a case, and return the marks that it misses."""
        size = int(case.size * self._scale)
        try:
            missed = self._check_at(case, size, case.title, GROWTH_MARKS if case.beyond_thresholds else ())
            if case.beyond_thresholds and set(missed) & set(GROWTH_MARKS):
                title = f"{case.title}, with {case.beyond_thresholds} n"
                again = self._check_at(case, case.beyond_thresholds * size, title, ())
                missed = sorted({*missed} - {*GROWTH_MARKS} | {*again})
        except Refused as error:
            print(f"{case.title}: refused: {error}", flush=True)
            return ["refused"]
        return missed

    def confirm(self, case: Case, missed: list[str]) -> list[str]:
        """Check a case with a new miss again, later, because a slow moment can outlast all its attempts."""
        if all(is_accepted(case, mark) for mark in missed):
            return missed
        return sorted({*missed} & {*self.check(case)})

    def _check_at(self, case: Case, size: int, title: str, undecided: Collection[str]) -> list[str]:
        small, large, reference = self._costs(case, size)
        for _ in range(self._attempts - 1):  # a busy machine has slow moments
            missed = missed_marks(case.growth, small, large, reference, case.times_the_reference)
            if any(mark not in undecided and not is_accepted(case, mark) for mark in missed):
                again = self._costs(case, size)
                small, large = small.least(again[0]), large.least(again[1])
                reference = reference and reference.least(again[2])
        missed = missed_marks(case.growth, small, large, reference, case.times_the_reference)
        shown = " ".join(f"({mark})" if is_accepted(case, mark) else mark for mark in missed if mark not in undecided)
        beside = reference and f"{reference.cpu_seconds * 1e6:13.0f} {large.cpu_seconds / reference.cpu_seconds:6.1f}"
        print(
            f"{small.cpu_seconds * 1e6:9.0f} {large.cpu_seconds * 1e6:9.0f}"
            f" {large.cpu_seconds / small.cpu_seconds:7.1f} {small.written_bytes:10.0f} {large.written_bytes:10.0f}"
            f" {max(small.pause_seconds, large.pause_seconds) * 1e3:9.0f} {beside or '':20}"
            f"  {case.growth.name.lower():10}  {title}{shown and '  MISSED '}{shown}",
            flush=True,
        )
        return missed


def main() -> int:
    parser = argparse.ArgumentParser(description=growth.__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", nargs="+", metavar="PATTERN", help="commands, or regular expressions for titles")
    parser.add_argument("--part", default="1/1", help="for example 2/3: the second third of the cases")
    parser.add_argument("--scale", type=float, default=1, help="multiplies n")
    parser.add_argument("--attempts", type=int, default=3, help="for a case that misses a mark; the least cost counts")
    options = parser.parse_args()
    wanted = re.compile("|".join(options.only or [".*"]), re.IGNORECASE)
    cases = [case for case in all_cases() if wanted.fullmatch(case.command) or wanted.fullmatch(case.title)]
    part, parts = map(int, options.part.split("/"))
    cases = cases[len(cases) * (part - 1) // parts : len(cases) * part // parts]
    if not cases:
        parser.error("no case has such a command or title")
    print(f"{len(cases)} cases, {'compiled' if is_compiled() else 'not compiled'}\n{HEADING}")
    missed = defaultdict(list)
    with ExitStack() as servers:
        run = Run(servers, options.scale, options.attempts)
        found = [(case, run.check(case)) for case in cases]
        for case, marks in found:
            for mark in run.confirm(case, marks):
                missed[not is_accepted(case, mark), mark].append(case.command)
    for (new, mark), commands in sorted(missed.items()):
        print(f"{'NEW' if new else 'accepted'}, {mark}: {len(commands)} cases of {' '.join(dict.fromkeys(commands))}")
    return int(any(new for new, _ in missed))


if __name__ == "__main__":
    sys.exit(main())
