"""Compares the total rate of scripts on two clusters with that on one, when each node has the same share of a core.

    python -m tests.bench.bench_two_clusters [--cores 0.25] [--rounds 5] [--seconds 5] [--build DIRECTORY]

A leader executes scripts on one core, so on machines with several cores a second cluster adds its own rate. The share
stands for that core, and lets six nodes and their clients fit on a small machine. It needs root, for cgroups.
"""

from __future__ import annotations

import argparse
import os
import tempfile
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path
from statistics import median

from tests.bench.comparing.loads import CLIENTS, Endpoint, redis_benchmark
from tests.bench.compiled_nodes import compile_nodes, nodes_of
from tests.bench.releases.cases import JOB, SCRIPT
from tests.kit.clusters.cgroups import limited_cpu
from tests.kit.clusters.local_cluster import LocalCluster


def total_rate(clusters: Sequence[LocalCluster], requests: int) -> float:
    """Send this many scripts to each cluster at the same time. The slowest cluster decides."""
    leaders = [Endpoint((cluster.wait_for_leader().ip, cluster.ports.redis)) for cluster in clusters]
    for leader in leaders:
        with leader.redis() as client:
            sha1 = client.script_load(SCRIPT)
    options = ["-c", str(CLIENTS), "-r", "10000", "EVALSHA", sha1, "1", "job:__rand_int__", JOB]
    with ThreadPoolExecutor() as pool:
        began = time.perf_counter()
        list(pool.map(lambda leader: redis_benchmark(options, leader, requests), leaders))
        return requests * len(clusters) / (time.perf_counter() - began)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--cores", type=float, default=0.25, help="the share of each node")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=5, help="duration of each measurement")
    parser.add_argument("--build", type=Path, help="take the package elastickv from this directory; compile nothing")
    arguments = parser.parse_args()
    executable, environment = nodes_of(arguments.build) if arguments.build else compile_nodes()
    with ExitStack() as stack:
        clusters = []
        for first in (11, 21):
            root, base = Path(stack.enter_context(tempfile.TemporaryDirectory())), f"127.80.{os.getpid() % 256}.{first}"
            cluster = LocalCluster(
                root, nodes=3, base=base, executable=executable, environment=environment, steady=True
            )
            stack.enter_context(limited_cpu(cluster, arguments.cores))
            clusters.append(stack.enter_context(cluster))
        for cluster in clusters:
            cluster.wait_until_ready()
        requests = round(total_rate(clusters, 10_000) / len(clusters) * arguments.seconds)
        rounds = [
            (total_rate([clusters[number % 2]], requests), total_rate(clusters, requests))
            for number in range(arguments.rounds)
        ]
    for name, form, values in (
        ("scripts per second, one cluster", ",.0f", [one for one, _ in rounds]),
        ("scripts per second, two clusters", ",.0f", [two for _, two in rounds]),
        ("ratio", ".2f", [two / one for one, two in rounds]),
    ):
        print(f"{name}: {median(values):{form}} ({min(values):{form}} to {max(values):{form}})")


if __name__ == "__main__":
    main()
