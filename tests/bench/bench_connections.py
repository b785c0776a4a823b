"""Time and CPU time of a new connection, and of PUBLISH: python -m tests.bench.bench_connections [CHECKOUT ...]

Three nodes run from each checkout, by default from this one. The clusters take turns, and the table has the medians.
A connection sends AUTH if there is a password, sends one GET, and closes. The CPU time is that of all three nodes.
"""

from __future__ import annotations

import sys
import tempfile
from collections import defaultdict
from collections.abc import Callable
from contextlib import ExitStack, closing
from functools import partial
from pathlib import Path
from statistics import median
from time import perf_counter

from tests.bench.compiled_nodes import nodes_of
from tests.kit.clients.socket_client import BlockingClient
from tests.kit.clusters.local_cluster import REPOSITORY, LocalCluster, Node
from tests.kit.ports import fresh_network
from tests.kit.processes import cpu_seconds

ROUNDS = 3
SECONDS = 0.7


def connect_and_read(node: Node, password: str) -> None:
    with closing(BlockingClient(6379, node.ip)) as client:
        assert not password or client.one("AUTH", password) == b"+OK\r\n"
        assert client.one("GET", "key") == b"$-1\r\n"


def measure(cluster: LocalCluster, work: Callable[[], object]) -> tuple[float, float]:
    """Return the median duration and the mean CPU time of `work`, in microseconds."""
    before = sum(cpu_seconds(node.pid) for node in cluster.nodes)
    durations = []
    end = perf_counter() + SECONDS
    while (start := perf_counter()) < end:
        work()
        durations.append(perf_counter() - start)
    used = sum(cpu_seconds(node.pid) for node in cluster.nodes) - before
    return median(durations) * 1e6, used / len(durations) * 1e6


def one_round(cluster: LocalCluster) -> dict[str, tuple[float, float]]:
    figures = {}
    for role, node in ("follower", cluster.followers()[0]), ("leader", cluster.wait_for_leader()):
        with closing(BlockingClient(6379, node.ip)) as client:
            for command in ("GET", "key"), ("PUBLISH", "channel", "message"):
                figures[f"{role}: {command[0]} on an open connection"] = measure(cluster, partial(client.one, *command))
            for password in "secret", "":
                assert client.one("CONFIG", "SET", "requirepass", password) == b"+OK\r\n"
                name = f"{role}: connect, {'AUTH, ' if password else ''}GET"
                figures[name] = measure(cluster, partial(connect_and_read, node, password))
    return figures


def main() -> None:
    checkouts = [Path(word) for word in sys.argv[1:]] or [REPOSITORY]
    samples = defaultdict(lambda: defaultdict(list))
    with ExitStack() as stack:
        clusters = []
        for checkout in checkouts:
            executable, environment = nodes_of(checkout)
            root = Path(stack.enter_context(tempfile.TemporaryDirectory()))
            base = f"{fresh_network()}11"
            cluster = LocalCluster(root, nodes=3, base=base, executable=executable, environment=environment)
            clusters.append(stack.enter_context(cluster))
            cluster.wait_until_ready()
        for _ in range(ROUNDS):
            for checkout, cluster in zip(checkouts, clusters, strict=True):
                for name, figures in one_round(cluster).items():
                    samples[name][checkout].append(figures)
    print(f"{'duration / CPU time in µs':<42}" + "".join(f"{checkout.name:>18}" for checkout in checkouts))
    for name, by_checkout in samples.items():
        cells = ["{:.0f} / {:.0f}".format(*map(median, zip(*rounds, strict=True))) for rounds in by_checkout.values()]
        print(f"{name:<42}" + "".join(f"{cell:>18}" for cell in cells))


if __name__ == "__main__":
    main()
