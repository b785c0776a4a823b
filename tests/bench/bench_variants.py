"""Compares two clusters of three nodes, which differ in their flags or their release, by measuring them alternately.

    python -m tests.bench.bench_variants --flags=--raftLeaseReads=false
    python -m tests.bench.bench_variants --release ../other-checkout
    python -m tests.bench.bench_variants --release ../other-checkout --only SET "SET at a follower"

The figures are medians of the rounds. The CPU time per request is that of all three nodes, of the leader, and of one
follower: in the rows "at a follower", the one to which the clients are connected.
"""

from __future__ import annotations

import argparse
import ctypes
import shlex
import tempfile
import time
from pathlib import Path
from statistics import median

from tests.bench import dynamodb_load
from tests.bench.comparison import DYNAMODB, REDIS
from tests.kit.clusters.local_cluster import REPOSITORY, LocalCluster, Node

TESTS = (
    *("SET", "SET at a follower", "SET -P 16", "SET -P 16 at a follower"),
    *("GET", "GET -P 16", "GET at a follower"),
    *("PutItem", "PutItem at a follower"),
)
HEADINGS = f"{'per s':>9}{'p50 ms':>8}{'CPU µs':>9}{'leader':>8}{'follower':>9}"
FIGURES, RATIOS = "{:9,.0f}{:8.2f}{:9.1f}{:8.1f}{:9.1f}", "{:9.2f}{:8.2f}{:9.2f}{:8.2f}{:9.2f}"


def cpu_seconds(node: Node) -> float:
    """Of all threads. The process's clock is much finer than the figures in /proc."""
    clock = ctypes.c_int()
    if error := ctypes.CDLL(None).clock_getcpuclockid(node.pid, ctypes.byref(clock)):
        raise OSError(error, f"{node!r} has no CPU clock")
    return time.clock_gettime(clock.value)


def measure(cluster: LocalCluster, test: str, seconds: float) -> tuple[float, ...]:
    """Return the figures under HEADINGS."""
    name, at_follower, _ = test.partition(" at a follower")
    leader, follower = cluster.wait_for_leader(), cluster.followers()[0]
    before = {node: cpu_seconds(node) for node in cluster.nodes}
    port = cluster.ports.redis if name in REDIS else cluster.ports.dynamo
    figures = (REDIS | DYNAMODB)[name](((follower if at_follower else leader).ip, port), seconds)
    cpu = {node: (cpu_seconds(node) - before[node]) / figures.requests * 1e6 for node in cluster.nodes}
    return figures.per_second, figures.p50_ms, sum(cpu.values()), cpu[leader], cpu[follower]


def main() -> None:
    parser = argparse.ArgumentParser(description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("--flags", default="", help="further flags of the other cluster")
    parser.add_argument("--release", type=Path, default=REPOSITORY, help="the checkout of the other cluster")
    parser.add_argument("--only", nargs="+", choices=TESTS, default=TESTS, metavar="ROW", help=", ".join(TESTS))
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--seconds", type=float, default=2, help="duration of each measurement")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory:
        this = LocalCluster(Path(directory, "this"), nodes=3, base="127.0.78.1")
        other = LocalCluster(
            Path(directory, "other"), nodes=3, base="127.0.79.1", extra_flags=shlex.split(arguments.flags)
        )
        for node in other.nodes:
            node.release = arguments.release.resolve()
        with this, other:
            for cluster in (this, other):
                cluster.wait_until_ready()
                if any(test.startswith("PutItem") for test in arguments.only):
                    dynamodb_load.prepare((cluster.wait_for_leader().ip, cluster.ports.dynamo))
            print(f"{'':24}" + "".join(f"{name:^43}" for name in ("this cluster", "the other one", "other / this")))
            print(f"{'':24}" + HEADINGS * 3)
            for test in arguments.only:
                rows = []
                for number in range(arguments.rounds):
                    order = (this, other) if number % 2 else (other, this)
                    found = {cluster: measure(cluster, test, arguments.seconds) for cluster in order}
                    ratios = (theirs / ours for ours, theirs in zip(found[this], found[other], strict=True))
                    rows.append((*found[this], *found[other], *ratios))
                print(f"{test:24}" + (FIGURES * 2 + RATIOS).format(*map(median, zip(*rows, strict=True))), flush=True)


if __name__ == "__main__":
    main()
