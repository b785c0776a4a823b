"""Measures the memory of three nodes under load, without mapped files.

python -m tests.bench.bench_memory --seconds 30
"""

from __future__ import annotations

import argparse
import subprocess
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

from tests.kit.clients.socket_client import BlockingClient
from tests.kit.clusters.local_cluster import LocalCluster
from tests.kit.ports import fresh_network
from tests.kit.processes import own_memory_mb

CONNECTIONS = 5000


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=30)
    seconds = parser.parse_args().seconds
    with (
        tempfile.TemporaryDirectory() as root,
        LocalCluster(Path(root), nodes=3, base=f"{fresh_network()}11") as cluster,
    ):
        cluster.wait_until_ready()
        nodes = [cluster.wait_for_leader(), *cluster.followers()]
        print(f"{'':50} leader and followers, in MB")
        print(f"{'idle':50}", *[own_memory_mb(node.pid) for node in nodes])
        with ExitStack() as stack:
            for _ in range(CONNECTIONS):
                client = BlockingClient(cluster.ports.redis, nodes[0].ip)
                stack.callback(client.close)
                client.one("PING")
            print(f"{f'{CONNECTIONS} idle clients':50}", *[own_memory_mb(node.pid) for node in nodes])
        for pipeline in (1, 16):
            options = f"-h {nodes[0].ip} -c 50 -P {pipeline} -t set -d 100 -r 1000000 -n 1000000000"
            peaks, end = [0] * len(nodes), time.monotonic() + seconds
            with subprocess.Popen(["redis-benchmark", *options.split()], stdout=subprocess.DEVNULL) as load:
                while time.monotonic() < end:
                    peaks = [max(peak, own_memory_mb(node.pid)) for peak, node in zip(peaks, nodes, strict=True)]
                    time.sleep(0.05)
                assert load.poll() is None, "redis-benchmark has ended early"
                load.kill()
            print(f"{f'SET of a million keys, 50 clients, -P {pipeline}':50}", *peaks)


if __name__ == "__main__":
    main()
