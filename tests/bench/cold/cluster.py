"""Three nodes with little memory, each on a slow disk, and what a load does to them."""

from __future__ import annotations

import os
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from random import Random
from statistics import median

from tests.bench.cold import loads
from tests.bench.cold.loads import Load, Target
from tests.bench.cold.probes import watching
from tests.kit.clusters.local_cluster import LocalCluster, Node
from tests.kit.clusters.machines import DiskSpeed, Machine, machine
from tests.kit.large_data.contents import HOT_KEY
from tests.kit.large_data.states import State, install
from tests.kit.processes import cpu_seconds

MEMORY_BYTES = 512 << 20
_PREAD_THREADS = 32


@dataclass(frozen=True, slots=True)
class Result:
    requests: int
    seconds: float
    disk_reads: int
    """Of the node that has read the most."""
    cpu_seconds: float
    """Of that node."""
    hot_key_median: float
    hot_key_longest: float
    longest_pause: float
    elections: int


class ColdCluster:
    def __init__(self, cluster: LocalCluster, state: State, read_milliseconds: int) -> None:
        self.cluster = cluster
        self.counts = state.counts
        self._state = state
        self._speed = DiskSpeed(read_milliseconds)
        self._machines: dict[Node, Machine] = {}
        self._rng = Random()

    def _flush_and_stop(self) -> None:
        leader = self.cluster.wait_for_leader()
        index = leader.status()["applied_index"]
        for node in self.cluster.nodes:
            self.cluster.wait_until(lambda node=node: node.status()["applied_index"] >= index, "all data", 600)
            with node.redis(socket_timeout=3600) as client:
                client.save()
        self.cluster.stop()

    @contextmanager
    def running(self) -> Iterator[None]:
        """The nodes start with empty caches, and with the data that they had at the end of the last block."""
        with ExitStack() as stack:
            for node in self.cluster.nodes:
                own = stack.enter_context(machine(self.cluster.root / node.id, MEMORY_BYTES, self._speed))
                own.host(node)
                self._machines[node] = own
            if not self.cluster.nodes[0].data_dir.exists():
                install(self._state, self.cluster.nodes)
                for node in self.cluster.nodes:  # a node would read a file that fits into its memory at once
                    with (node.data_dir / "state/data.mdb").open("r+b") as file:
                        os.posix_fallocate(file.fileno(), 0, MEMORY_BYTES)
            stack.enter_context(self.cluster)
            self.cluster.wait_until_ready()
            yield
            self._flush_and_stop()

    def target(self, seconds: float, clients: int = loads.CLIENTS) -> Target:
        leader = self.cluster.wait_for_leader()
        return Target(leader, self.cluster.followers()[0], self.counts, seconds, clients, self._rng)

    def _term(self) -> int:
        return max(node.status()["term"] for node in self.cluster.nodes)

    def measure(self, load: Load, target: Target) -> Result:
        nodes, term = self.cluster.nodes, self._term()
        with target.leader.redis() as client:
            assert client.get(HOT_KEY)
        with watching(target.leader.redis_address, HOT_KEY, [node.dynamo_address for node in nodes]) as waits:
            before = [(self._machines[node].disk_use().reads, cpu_seconds(node.pid)) for node in nodes]
            began = time.monotonic()
            requests = load(target)
            seconds = time.monotonic() - began
            assert self.cluster.running == nodes, "a node has ended"
            after = [(self._machines[node].disk_use().reads, cpu_seconds(node.pid)) for node in nodes]
        reads, cpu = max((new[0] - old[0], new[1] - old[1]) for old, new in zip(before, after, strict=True))
        hot_key = median(waits.hot_key), max(waits.hot_key)
        return Result(requests, seconds, reads, cpu, *hot_key, max(waits.health_checks), self._term() - term)

    def measure_expiry(self, seconds_to_restart: float) -> Result:
        """Giving a key a deadline brings it into the cache, so the nodes restart before the keys expire."""
        with self.running():
            left = loads.set_deadlines(self.target(0), seconds_to_restart)

        def until_expired(target: Target) -> int:
            with target.leader.redis() as client:
                keys = client.dbsize()
                self.cluster.wait_until(lambda: client.dbsize() <= left, "the expiry", seconds_to_restart + 600, 0.2)
            return keys - left

        with self.running():
            return self.measure(until_expired, self.target(0))

    def pread_rate(self, seconds: float) -> float:
        """Return the reads a second that threads get from random pages of the leader's database file."""
        leader = self.cluster.wait_for_leader()
        file, own = leader.data_dir / "state/data.mdb", self._machines[leader]
        pages, descriptor = file.stat().st_size // 4096, os.open(file, os.O_RDONLY)
        os.posix_fadvise(descriptor, 0, 0, os.POSIX_FADV_RANDOM)
        before, began = own.disk_use().reads, time.monotonic()

        def read(_: int) -> None:
            while time.monotonic() < began + seconds:
                os.pread(descriptor, 4096, 4096 * self._rng.randrange(pages))

        with ThreadPoolExecutor(_PREAD_THREADS) as pool:
            list(pool.map(read, range(_PREAD_THREADS)))
        rate = (own.disk_use().reads - before) / (time.monotonic() - began)
        os.posix_fadvise(descriptor, 0, 0, os.POSIX_FADV_DONTNEED)  # these pages do not count against the node's limit
        os.close(descriptor)
        return rate
