"""The memory of nodes under load, and the disk space of each kind of record."""

from __future__ import annotations

import os
import subprocess
import time
from collections.abc import Sequence
from contextlib import ExitStack, closing
from pathlib import Path
from random import Random

from tests.bench.comparing.report import number
from tests.bench.comparing.servers import STATE_FILE
from tests.bench.page.large_nodes import load_items
from tests.bench.page.parts import Run, Tables
from tests.bench.search.measuring import leader_client
from tests.kit.clients.socket_client import BlockingClient
from tests.kit.clusters.local_cluster import Node
from tests.kit.processes import own_memory_mb
from tests.kit.tools import program


def _fields() -> list[str | bytes]:
    return [word for field in range(10) for word in (f"field{field}", os.urandom(20))]


# The values are random, because equal ones would compress to almost nothing.
COMMANDS = {
    "A string of 100 bytes": lambda key: ("SET", key, os.urandom(100)),
    "The same with a TTL": lambda key: ("SET", key, os.urandom(100), "EX", 86400),
    "A hash with ten values of 20 bytes": lambda key: ("HSET", key, *_fields()),
    "A member of a large sorted set": lambda key: ("ZADD", "scores", int.from_bytes(os.urandom(4)), key),
}


def disk_bytes(path: Path) -> int:
    """Return the space that a file or a directory occupies."""
    return 512 * sum(file.stat().st_blocks for file in (path, *path.rglob("*")))


def peak_memory_under_writes(nodes: Sequence[Node], keys: int, pipeline: int, seconds: float) -> list[int]:
    """Write random keys through the first node, and return the most MiB that each node has used."""
    options = f"-h {nodes[0].ip} -c 50 -P {pipeline} -t set -d 100 -r {keys} -n 1000000000"
    peaks, end = [0] * len(nodes), time.monotonic() + seconds
    with subprocess.Popen([program("redis-benchmark"), *options.split()], stdout=subprocess.DEVNULL) as load:
        try:
            while time.monotonic() < end:
                peaks = [max(peak, own_memory_mb(node.pid)) for peak, node in zip(peaks, nodes, strict=True)]
                time.sleep(0.05)
            assert load.poll() is None, "redis-benchmark has ended early"
        finally:
            load.kill()
    return peaks


def memory(run: Run) -> Tables:
    with run.cluster(3) as cluster:
        cluster.wait_until_ready()
        nodes, clients = [cluster.wait_for_leader(), cluster.followers()[0]], run.count(5000)
        peaks = {"None": [own_memory_mb(node.pid) for node in nodes]}
        with ExitStack() as stack:
            for _ in range(clients):
                stack.enter_context(closing(BlockingClient(cluster.ports.redis, nodes[0].ip))).one("PING")
            peaks[f"{clients:,} idle clients of the leader"] = [own_memory_mb(node.pid) for node in nodes]
        for name, pipeline in (("50 clients write random keys of 100 bytes", 1), ("The same, 16 at a time", 16)):
            peaks[name] = peak_memory_under_writes(nodes, 1_000_000, pipeline, run.seconds(10))
    rows = [[name, *(f"{size} MiB" for size in sizes)] for name, sizes in peaks.items()]
    return {"memory": [["load", "leader", "follower"], *rows]}


def disk(run: Run) -> Tables:
    count = run.count(50_000)
    keys = [f"key:{index:012}" for index in Random(1).sample(range(count), count)]
    table = [[f"one of {count:,} records", "bytes in the database file"]]
    for name in (*COMMANDS, "A DynamoDB item with a value of 100 bytes"):
        with run.cluster(1) as cluster:
            client, (node,) = leader_client(cluster), cluster.nodes
            if name in COMMANDS:
                client.write_all(map(COMMANDS[name], keys))
            else:
                load_items(node, cluster.ports.dynamo, count)
            client.ask("SAVE")
            table.append([name, number(disk_bytes(node.data_dir / STATE_FILE) / count)])
    return {"disk": table}
