"""Measures SET and GET at the leader of three nodes, directly and through the endpoint, in alternating rounds.

    python -m tests.bench.bench_endpoint
    python -m tests.bench.bench_endpoint --build build/bench      # nodes that were compiled before; `.` is not compiled

The figures are medians of the rounds. The last line is what the health checks of one endpoint cost each node.
"""

from __future__ import annotations

import argparse
import os
import tempfile
import time
from pathlib import Path
from statistics import mean, median

from tests.bench.comparing import loads
from tests.bench.comparing.measuring import Meter
from tests.bench.comparing.servers import Server, Target, cpu_seconds
from tests.bench.compiled_nodes import compile_nodes, nodes_of
from tests.kit.clusters.local_cluster import LocalCluster
from tests.kit.clusters.local_endpoint import LocalEndpoint

LOADS = [loads.command(name, clients) for name in ("SET", "GET") for clients in (1, 50)]
IDLE_SECONDS = 10


def server(host: str, pids: list[int]) -> Server:
    return Server(lambda _load, _at_follower: Target(loads.Endpoint((host, 6379)), pids))


def idle_cores(cluster: LocalCluster) -> float:
    before = [cpu_seconds(node.pid) for node in cluster.nodes]
    time.sleep(IDLE_SECONDS)
    return mean(cpu_seconds(node.pid) - one for node, one in zip(cluster.nodes, before, strict=True)) / IDLE_SECONDS


def compare(direct: Server, through: Server, rounds: int, seconds: float) -> None:
    print("| | clients | per second, direct | endpoint | p99 in ms, direct | endpoint | CPU µs of HAProxy |")
    for load in LOADS:
        meters = [Meter(one, load, seconds) for one in (direct, through)]
        figures = []
        for number in range(rounds):
            found = {meter: meter.sample() for meter in meters[:: 1 if number % 2 else -1]}
            one, other = (found[meter] for meter in meters)
            figures.append((one.per_second, other.per_second, one.p99_ms, other.p99_ms, other.cpu_us[0]))
        medians = map(median, zip(*figures, strict=True))
        print(
            "| {} | {} | {:,.0f} | {:,.0f} | {:.2f} | {:.2f} | {:.0f} |".format(load.name, load.clients, *medians),
            flush=True,
        )


def main() -> None:
    parser = argparse.ArgumentParser(description=(__doc__ or "").partition("\n")[0])
    parser.add_argument(
        "--build", type=Path, help="the directory with the package elastickv; by default it is compiled"
    )
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--seconds", type=float, default=2, help="duration of each measurement")
    arguments = parser.parse_args()
    executable, environment = nodes_of(arguments.build) if arguments.build else compile_nodes()
    options = {"base": f"127.78.{os.getpid() % 256}.11", "executable": executable, "environment": environment}
    with tempfile.TemporaryDirectory() as directory, LocalCluster(Path(directory), nodes=3, **options) as cluster:
        cluster.wait_until_ready()
        leader, unchecked = cluster.wait_for_leader(), idle_cores(cluster)
        with LocalEndpoint(cluster, Path(directory)) as endpoint:
            endpoint.wait_for_leader(leader)
            checked = idle_cores(cluster)
            compare(server(leader.ip, []), server(endpoint.ip, endpoint.workers()), arguments.rounds, arguments.seconds)
        if cluster.leader() is not leader:
            raise SystemExit("The leader has changed, so these figures are wrong.")
    print(f"The health checks cost each node {checked - unchecked:.2%} of a core.")


if __name__ == "__main__":
    main()
