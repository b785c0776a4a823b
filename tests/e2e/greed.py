"""Lets greedy clients loose on three nodes with 512 MB each, while ordinary clients must see no error.

    python -m tests.e2e.greed --mixes 20

Each kind runs at the leader and at a follower, and then several at once. It needs root, for the cgroups.
"""

from __future__ import annotations

import argparse
import shlex
import sys
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from itertools import count
from pathlib import Path
from random import Random
from threading import Event

import grpc
from redis.backoff import NoBackoff
from redis.retry import Retry

from elastickv.pb import rawkv_pb2
from tests.e2e import dynamodb
from tests.kit.clients.greedy import GREEDY, MB, prepare
from tests.kit.clusters.cgroups import limited_memory
from tests.kit.clusters.local_cluster import LocalCluster, Node
from tests.kit.ports import fresh_network
from tests.kit.processes import own_memory_mb

MEMORY_BYTES = 512 * MB


class Greed:
    def __init__(self, cluster: LocalCluster) -> None:
        self.cluster = cluster
        self.errors: list[str] = []
        """Those of the ordinary clients."""
        self.requests = 0
        self.longest_seconds = 0.0
        self.peaks = dict.fromkeys(cluster.nodes, 0)
        """The most memory of each process in the last `attack`, in MB."""
        self.stopped = Event()

    def serve(self, node: Node, pause: float) -> None:
        """Be an ordinary client of all three APIs, which repeats nothing."""
        tables = dynamodb.client(node)
        item = {"id": {"S": node.id}}
        put = rawkv_pb2.RawPutRequest(key=b"z" + node.id.encode(), value=b"1").SerializeToString()
        options = [("grpc.use_local_subchannel_pool", 1)]
        with (
            node.redis(socket_timeout=60, retry=Retry(NoBackoff(), 0)) as client,
            grpc.insecure_channel(node.address, options) as channel,
        ):
            for number in count(1):
                began = time.monotonic()
                try:
                    client.set(node.id, number)
                    assert client.get(node.id) == b"%d" % number
                    tables.put_item(TableName="items", Item=item)
                    channel.unary_unary("/RawKV/RawPut")(put, timeout=60)
                except Exception as error:
                    self.errors.append(f"{node.id}: {error!r}"[:300])
                self.requests += 4
                self.longest_seconds = max(self.longest_seconds, time.monotonic() - began)
                if self.stopped.wait(pause):
                    return

    def watch(self, pause: float) -> None:
        while not self.stopped.wait(pause):
            for node in self.cluster.running:
                self.peaks[node] = max(self.peaks[node], own_memory_mb(node.pid))

    def attack(self, *clients: tuple[str, Node]) -> None:
        self.peaks = {node: own_memory_mb(node.pid) for node in self.cluster.nodes}
        with ThreadPoolExecutor(len(clients)) as pool:
            ended = [pool.submit(GREEDY[name], node) for name, node in clients]
        for node in self.cluster.nodes:
            assert node.running, f"{node.id} has ended with {node.process.returncode}\n{node.log_tail()}"
            assert "Traceback" not in node.log_text(), node.log_tail(60)
        for client in ended:
            client.result()


@contextmanager
def greed(cluster: LocalCluster, pause: float = 0.1) -> Iterator[Greed]:
    """Start the cluster with its limits, and ordinary clients of each node, which pause between their turns."""
    with limited_memory(cluster, MEMORY_BYTES), ThreadPoolExecutor(4) as pool:
        cluster.start()
        cluster.wait_until_ready()
        prepare(cluster.wait_for_leader())
        run = Greed(cluster)
        threads = [pool.submit(run.watch, pause / 10), *[pool.submit(run.serve, node, pause) for node in cluster.nodes]]
        try:
            yield run
        finally:
            run.stopped.set()
        for thread in threads:
            thread.result()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", nargs="*", choices=GREEDY, default=list(GREEDY))
    parser.add_argument("--mixes", type=int, default=10, help="how often four random kinds run at once")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--flags", type=shlex.split, default=[], help="further flags of the nodes")
    options = parser.parse_args()
    rng = Random(options.seed)
    with tempfile.TemporaryDirectory() as root:
        cluster = LocalCluster(Path(root), nodes=3, base=f"{fresh_network()}11", extra_flags=options.flags)
        with greed(cluster) as run:

            def attack(what: str, *clients: tuple[str, Node]) -> None:
                errors = len(run.errors)
                run.attack(*clients)
                longest, run.longest_seconds = run.longest_seconds, 0.0
                peaks = " ".join(f"{size:4}" for size in run.peaks.values())
                print(f"{peaks} MB {longest:5.1f} s  {what}", *run.errors[errors:][:3], flush=True)

            print("The most memory of each node, and the longest time for four ordinary requests:")
            for name in options.only:
                attack(f"{name} at the leader", (name, cluster.wait_for_leader()))
                attack(f"{name} at a follower", (name, cluster.followers()[0]))
            for _ in range(options.mixes):
                mix = [(rng.choice(list(GREEDY)), rng.choice(cluster.nodes)) for _ in range(4)]
                attack(", ".join(f"{name} at {node.id}" for name, node in mix), *mix)
            shed = sum(node.metric("elastickv_clients_shed_total") for node in cluster.nodes)
            terms = cluster.wait_for_leader().status()["term"]
    print(f"{shed:.0f} clients were shed, and the term is {terms}.")
    print(f"{len(run.errors)} of {run.requests} ordinary requests failed.")
    return 1 if run.errors else 0


if __name__ == "__main__":
    sys.exit(main())
