"""Measures what an open console and scrapes cost the nodes, and whether clients notice them.

python -m tests.bench.bench_monitoring [--rounds 5] [--seconds 20]
"""

from __future__ import annotations

import argparse
import json
import tempfile
import threading
import time
import urllib.request
from collections import defaultdict
from collections.abc import Callable
from pathlib import Path
from statistics import median

from tests.bench.compiled_nodes import BUILD, compile_nodes
from tests.kit.clusters.local_cluster import LocalCluster, Node
from tests.kit.processes import cpu_seconds


def scrape(cluster: LocalCluster) -> None:
    for node in cluster.nodes:
        assert node.http("/metrics")[0] == 200


def refresh_console(node: Node) -> None:
    """Send the request that the page sends every two seconds."""
    url = f"http://{node.metrics_address}/console/api/state"
    request = urllib.request.Request(url, json.dumps({"seconds": 2}).encode(), {"content-type": "application/json"})
    with urllib.request.urlopen(request, timeout=5) as reply:
        assert json.load(reply)["node"] == node.id


def measure(cluster: LocalCluster, seconds: float, every: float, watch: Callable[[], None]) -> tuple[float, float]:
    """Read and write with moderate load, and call `watch` regularly. Return the 99th percentile of the latency in ms
    and the CPU time of all nodes in ms per second."""

    def used() -> float:
        return sum(cpu_seconds(node.pid) for node in cluster.nodes)

    done = threading.Event()

    def watch_regularly() -> None:
        while not done.wait(every):
            watch()

    watcher = threading.Thread(target=watch_regularly)
    leader = cluster.wait_for_leader()
    times: list[float] = []
    watcher.start()
    began, cpu = time.monotonic(), used()
    with leader.redis() as client:
        while time.monotonic() < began + seconds:
            sent = time.perf_counter()
            client.set("key", "value")
            client.get("key")
            times.append(time.perf_counter() - sent)
            time.sleep(0.001)
    cpu = used() - cpu
    done.set()
    watcher.join()
    return sorted(times)[len(times) * 99 // 100] * 1000, cpu * 1000 / seconds


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=20)
    arguments = parser.parse_args()
    program, environment = compile_nodes()
    with tempfile.TemporaryDirectory(dir=BUILD) as root:
        made = LocalCluster(Path(root), nodes=3, base="127.0.88.11", executable=program, environment=environment)
        with made as cluster:
            cluster.wait_until_ready()
            watchers: dict[str, tuple[float, Callable[[], None]]] = {
                "nothing": (5, lambda: None),
                "a scrape of all nodes every 5 s": (5, lambda: scrape(cluster)),
                "an open console": (2, lambda: refresh_console(cluster.nodes[0])),
            }
            found = defaultdict[str, list[tuple[float, float]]](list)
            for _ in range(arguments.rounds):
                for what, (every, watch) in watchers.items():
                    found[what].append(measure(cluster, arguments.seconds, every, watch))
            for what, figures in found.items():
                p99, cpu = (median(column) for column in zip(*figures, strict=True))
                print(f"{what:<35} p99 of SET and GET {p99:.2f} ms, CPU time of all nodes {cpu:.1f} ms per second")


if __name__ == "__main__":
    main()
