"""python -m tests.kit.sim: run the simulation for a number of seeds or for some time, and report the results.

python -m tests.kit.sim --seeds 10000 --start 0 --minutes 30     many seeds
python -m tests.kit.sim --start 4711 --seeds 1 --show            one seed, with all its events
python -m tests.kit.sim --forwarding --seeds 20000               short runs that test forwarding
python -m tests.kit.sim --server --seeds 20000                   short runs of all commands, compared with Valkey
python -m tests.kit.sim --server --start 1000000                 the same, and each seed has JSON documents
python -m tests.kit.sim --server --start 2000000                 the same with Bloom filters and suggestions
python -m tests.kit.sim --links --seeds 1000                     lasting faults of the network; ready nodes must serve
python -m tests.kit.sim --founding --seeds 1000                  several nodes have --raftBootstrap
python -m tests.kit.sim --raising --seeds 1000                   the data have a format that is too old
python -m tests.kit.sim --damage --seeds 1000                    like --server, and one state must be repaired
python -m tests.kit.sim --failing --seeds 20000                  like --server, and one operation of one node fails
python -m tests.kit.sim --search --seeds 10000                   indexes; the faults of --server, --damage, --failing
python -m tests.kit.sim --pressure --seeds 2000                  a lasting load; limits hold, and work gets done
python -m tests.kit.sim --cold --seeds 1000                      data that are not cached; no election, no long pause
"""

from __future__ import annotations

import argparse
import sys
import time
from collections import Counter
from collections.abc import Sequence

from tests.kit.compiled import IS_COMPILED
from tests.kit.sim import coverage
from tests.kit.sim.runner import Failure, build, run_seeds

PROGRESS_SECONDS = 10.0


def main(argv: Sequence[str] | None = None) -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.kit.sim", description="Run simulated clusters from seeds.")
    parser.add_argument("--seeds", type=int, default=1000, metavar="N", help="how many seeds (default: 1000)")
    parser.add_argument("--start", type=int, default=0, metavar="N", help="the first seed (default: 0)")
    parser.add_argument("--minutes", type=float, default=None, metavar="M", help="stop after this time")
    parser.add_argument("--processes", type=int, default=2, metavar="N", help="how many at once (default: 2)")
    parser.add_argument("--failures", type=int, default=1, metavar="N", help="stop after this many (default: 1)")
    parser.add_argument("--show", action="store_true", help="print each event; for one seed")
    parser.add_argument("--quiet", action="store_true", help="print only failures and one line at the end")
    kinds = parser.add_mutually_exclusive_group()
    kinds.add_argument("--forwarding", dest="kind", action="store_const", const="forwarding", help="test forwarding")
    kinds.add_argument("--server", dest="kind", action="store_const", const="server", help="test the whole server")
    kinds.add_argument("--links", dest="kind", action="store_const", const="links", help="test links and readiness")
    kinds.add_argument("--founding", dest="kind", action="store_const", const="founding", help="test --raftBootstrap")
    kinds.add_argument("--raising", dest="kind", action="store_const", const="raising", help="begin with older data")
    kinds.add_argument("--damage", dest="kind", action="store_const", const="damage", help="test damaged states")
    kinds.add_argument("--failing", dest="kind", action="store_const", const="failing", help="test error paths")
    kinds.add_argument("--search", dest="kind", action="store_const", const="search", help="test search indexes")
    kinds.add_argument("--pressure", dest="kind", action="store_const", const="pressure", help="test lasting loads")
    kinds.add_argument("--cold", dest="kind", action="store_const", const="cold", help="test a slow disk")
    kinds.add_argument("--majority", dest="kind", action="store_const", const="majority", help="test unequal disks")
    parser.set_defaults(kind="")
    options = parser.parse_args(argv)
    if IS_COMPILED and options.kind in ("failing", "search"):
        parser.error(
            f"--{options.kind} replaces functions, which compiled code does not call; run it without .ci/compiled"
        )
    if options.show:
        return _show(options.start, options.kind)
    return _soak(options)


def _show(seed: int, kind: str) -> int:
    cluster = build(seed, kind)
    print(cluster.settings())
    cluster.show = print
    print(cluster.run())
    return 0


def _soak(options: argparse.Namespace) -> int:
    started = said = time.monotonic()
    done = failed = steps = acknowledged = 0
    counts: Counter[str] = Counter()
    marks = coverage.marks()
    commands = coverage.data_commands()
    limit = None if options.minutes is None else options.minutes * 60
    seeds = range(options.start, options.start + options.seeds)
    for outcome in run_seeds(seeds, processes=options.processes, time_limit_seconds=limit, kind=options.kind):
        done += 1
        if isinstance(outcome, Failure):
            failed += 1
            print(outcome, flush=True)
            if failed >= options.failures:
                break
        else:
            steps += outcome.steps
            acknowledged += outcome.acknowledged
            counts.update(outcome.counts)
            marks.difference_update(outcome.marks)
            commands.difference_update(outcome.commands)
        if not options.quiet and time.monotonic() - said >= PROGRESS_SECONDS:
            said = time.monotonic()
            print(f"{done} of {options.seeds} seeds, {failed} failed, {said - started:.0f} s", flush=True)
    print(
        f"{done} seeds from {options.start} on: {failed} failed, {steps} steps, {acknowledged} answers,"
        f" {time.monotonic() - started:.0f} s"
    )
    if not options.quiet:
        for name, count in sorted(counts.items()):
            print(f"{count:10} {name}")
        print("marks that no seed has reached:", *sorted(marks) or ["none"], sep="\n    ")
        if options.kind == "server":
            print("commands that have succeeded in no seed:", *sorted(commands) or ["none"])
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
