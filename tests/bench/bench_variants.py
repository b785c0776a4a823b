"""Compares two clusters of three nodes, which differ in their flags or their release, by measuring them alternately.

    python -m tests.bench.bench_variants --flags=--raftLeaseReads=false
    python -m tests.bench.bench_variants --release ../other-checkout

The figures are medians of the rounds. The CPU time is that of all three nodes.
"""

from __future__ import annotations

import argparse
import shlex
import tempfile
from pathlib import Path
from statistics import median

from tests.bench import dynamodb_load
from tests.bench.comparison import DYNAMODB, REDIS, cpu_seconds
from tests.kit.clusters.local_cluster import REPOSITORY, LocalCluster

TESTS = ("SET", "SET -P 16", "GET", "GET -P 16", "GET at a follower", "PutItem")


def measure(cluster: LocalCluster, test: str, seconds: float) -> tuple[float, float, float]:
    """Return the requests per second, the median latency in ms, and the CPU time per request in µs."""
    name, follower, _ = test.partition(" at a follower")
    node = cluster.followers()[0] if follower else cluster.wait_for_leader()
    before = cpu_seconds()
    port = cluster.ports.redis if name in REDIS else cluster.ports.dynamo
    figures = (REDIS | DYNAMODB)[name]((node.ip, port), seconds)
    after = cpu_seconds()
    cpu = sum(after[one.pid] - before[one.pid] for one in cluster.nodes)
    return figures.per_second, figures.p50_ms, cpu / figures.requests * 1e6


def main() -> None:
    parser = argparse.ArgumentParser(description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("--flags", default="", help="further flags of the other cluster")
    parser.add_argument("--release", type=Path, default=REPOSITORY, help="the checkout of the other cluster")
    parser.add_argument("--only", nargs="+", choices=TESTS, default=TESTS)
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
                if "PutItem" in arguments.only:
                    dynamodb_load.prepare((cluster.wait_for_leader().ip, cluster.ports.dynamo))
            print(f"{'':18}" + "".join(f"{name:^26}" for name in ("this cluster", "the other one", "other / this")))
            print(f"{'':18}" + f"{'per s':>9}{'p50 ms':>8}{'CPU µs':>9}" * 3)
            for test in arguments.only:
                rows = []
                for number in range(arguments.rounds):
                    order = (this, other) if number % 2 else (other, this)
                    found = {cluster: measure(cluster, test, arguments.seconds) for cluster in order}
                    ratios = (theirs / ours for ours, theirs in zip(found[this], found[other], strict=True))
                    rows.append((*found[this], *found[other], *ratios))
                columns = "{:9,.0f}{:8.2f}{:9.1f}" * 2 + "{:9.2f}{:8.2f}{:9.2f}"
                print(f"{test:18}" + columns.format(*map(median, zip(*rows, strict=True))), flush=True)


if __name__ == "__main__":
    main()
