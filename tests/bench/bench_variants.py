"""Compares two clusters of three nodes, which differ in their flags or their release, by measuring them alternately.

    python -m tests.bench.bench_variants --flags=--raftLeaseReads=false
    python -m tests.bench.bench_variants --release ../other-checkout
    python -m tests.bench.bench_variants --release ../other-checkout --only SET "XADD -P 16" "SET at a follower"

The figures are medians of the rounds. The CPU time per request is that of all three nodes, of the leader, and of one
follower: in the rows "at a follower", the one to which the clients are connected.
"""

from __future__ import annotations

import argparse
import math
import os
import shlex
import tempfile
from contextlib import ExitStack
from pathlib import Path
from statistics import median

from tests.bench.comparing import loads
from tests.bench.comparing.measuring import Meter
from tests.bench.comparing.rows import NEAR_ROWS
from tests.bench.comparing.servers import running_cluster
from tests.bench.compiled_nodes import nodes_of
from tests.kit.clusters.local_cluster import REPOSITORY

FOLLOWER = " at a follower"
LOADS = {
    load.name: load
    for load in (
        *(row.load for row in NEAR_ROWS if row.load not in (loads.SINGLE_SET, loads.SINGLE_GET)),
        *(loads.command(name, pipeline=n) for name in ("INCR", "LPUSH", "HSET", "ZADD", "XADD") for n in (1, 16)),
        loads.operation("Query"),
    )
}
TESTS = (
    *("SET", "SET at a follower", "SET -P 16", "SET -P 16 at a follower"),
    *("GET", "GET -P 16", "GET at a follower"),
    *("PutItem", "PutItem at a follower"),
)
HEADINGS = f"{'per s':>9}{'p50 ms':>8}{'CPU µs':>9}{'leader':>8}{'follower':>9}"
FIGURES, RATIOS = "{:9,.0f}{:8.2f}{:9.1f}{:8.1f}{:9.1f}", "{:9.2f}{:8.2f}{:9.2f}{:8.2f}{:9.2f}"


def measure(meter: Meter) -> tuple[float, ...]:
    """Return the figures under HEADINGS."""
    sample = meter.sample()
    return sample.per_second, sample.median_ms or math.nan, sum(sample.cpu_us), *sample.cpu_us[:2]


def main() -> None:
    parser = argparse.ArgumentParser(description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("--flags", default="", help="further flags of the other cluster")
    parser.add_argument("--release", type=Path, default=REPOSITORY, help="the checkout of the other cluster")
    rows = [name + suffix for name in LOADS for suffix in ("", FOLLOWER)]
    parser.add_argument("--only", nargs="+", choices=rows, default=TESTS, metavar="ROW", help=", ".join(LOADS))
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--seconds", type=float, default=1, help="duration of each measurement")
    arguments = parser.parse_args()
    print(f"{'':32}" + "".join(f"{name:^43}" for name in ("this cluster", "the other one", "other / this")))
    print(f"{'':32}" + HEADINGS * 3)
    for secured in (False, True):
        if tests := [test for test in arguments.only if LOADS[test.removesuffix(FOLLOWER)].secured == secured]:
            compare(tests, arguments, secured=secured)


def compare(tests: list[str], arguments: argparse.Namespace, *, secured: bool) -> None:
    with ExitStack() as stack:
        clusters = []
        for first, release, flags in ((11, REPOSITORY, ""), (21, arguments.release, arguments.flags)):
            executable, environment = nodes_of(release)
            cluster = running_cluster(
                Path(stack.enter_context(tempfile.TemporaryDirectory())),
                secured=secured,
                flags=shlex.split(flags),
                nodes=3,
                base=f"127.78.{os.getpid() % 256}.{first}",
                executable=executable,
                environment=environment,
            )
            clusters.append(stack.enter_context(cluster))
        for test in tests:
            load, at_follower = LOADS[test.removesuffix(FOLLOWER)], test.endswith(FOLLOWER)
            this, other = (Meter(cluster, load, arguments.seconds, at_follower=at_follower) for cluster in clusters)
            rounds = []
            for number in range(arguments.rounds):
                found = {meter: measure(meter) for meter in ((this, other) if number % 2 else (other, this))}
                ratios = (theirs / ours for ours, theirs in zip(found[this], found[other], strict=True))
                rounds.append((*found[this], *found[other], *ratios))
            print(f"{test:32}" + (FIGURES * 2 + RATIOS).format(*map(median, zip(*rounds, strict=True))), flush=True)


if __name__ == "__main__":
    main()
