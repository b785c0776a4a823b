"""Three nodes on limited machines with their clients, and what happens to them for some time."""

from __future__ import annotations

import json
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field
from functools import partial
from itertools import pairwise
from math import inf
from pathlib import Path
from statistics import median

from elastickv.admin.changes import transfer_leadership
from elastickv.admin.client import AdminError
from elastickv.app.memory import MemoryShares
from elastickv.runtime.disk.backlog import most_unflushed_bytes
from elastickv.runtime.settings import MEMTABLE_BYTES
from tests.bench.large.scene import Setup
from tests.bench.large.writers import Writes, writing
from tests.kit import small_disk
from tests.kit.clusters.local_cluster import LocalCluster, Node
from tests.kit.clusters.machines import DiskSpeed, machine
from tests.kit.large_data import states
from tests.kit.large_data.contents import HOT_KEY, random_overwrite

_LOOK_SECONDS = 0.5


def documented_limit(memory_bytes: int) -> int:
    """Return how many bytes a node may hold that are not in its database file, according to docs/sizing.md."""
    shares = MemoryShares(memory_bytes)
    return most_unflushed_bytes(shares.memtable) + (shares.write_buffer if shares.write_buffer > MEMTABLE_BYTES else 0)


@dataclass
class Observed:
    writes_per_second: float = 0.0
    longest_write: float = 0.0
    """Of the 50 clients, in seconds."""
    longest_other_write: float = 0.0
    median_other_write: float = 0.0
    longest_pause: float = 0.0
    """The longest time in which no write was acknowledged."""
    errors: list[str] = field(default_factory=list)
    elections: int = 0
    unready: set[str] = field(default_factory=set)
    """The nodes that were not ready at some time, or have ended."""
    unflushed_bytes: dict[str, float] = field(default_factory=dict)
    """The most of each node."""


class Scene:
    def __init__(self, cluster: LocalCluster, writes: Writes, other_writes: Writes) -> None:
        self.cluster = cluster
        self._writes, self._other_writes = writes, other_writes

    def observe(
        self, seconds: float, action: Callable[[], object] = lambda: None, is_done: Callable[[], bool] = lambda: False
    ) -> Observed:
        """Watch the nodes and the clients from the beginning of an action on."""
        observed, clients, term = Observed(), (self._writes, self._other_writes), self._term()
        firsts = [(len(writes.waits), len(writes.errors)) for writes in clients]
        began = time.monotonic()
        action()
        while time.monotonic() - began < seconds and not is_done():
            time.sleep(_LOOK_SECONDS)
            for node in self.cluster.nodes:
                self._look_at(node, observed)
        waits = []
        for writes, (first_wait, first_error) in zip(clients, firsts, strict=True):
            waits.append([*writes.waits[first_wait:], writes.longest_open_wait()])
            observed.errors += writes.errors[first_error:]
        observed.writes_per_second = len(waits[0]) / (time.monotonic() - began)
        observed.longest_write, observed.longest_other_write = map(max, waits)
        observed.median_other_write = median(waits[1])
        times = [began, *sorted(at for writes in clients for at in writes.replied_at if at > began), time.monotonic()]
        observed.longest_pause = max(later - earlier for earlier, later in pairwise(times))
        observed.elections = self._term() - term
        return observed

    def _look_at(self, node: Node, observed: Observed) -> None:
        if not node.ready():
            observed.unready.add(node.id)
        with suppress(AssertionError):
            size = node.metric("elastickv_storage_memtable_bytes")
            observed.unflushed_bytes[node.id] = max(observed.unflushed_bytes.get(node.id, 0), size)

    def _term(self) -> int:
        terms = [0]
        for node in self.cluster.running:
            with suppress(AdminError):
                terms.append(node.status()["term"])
        return max(terms)


@contextmanager
def scene(
    setup: Setup, state: states.State, memory_bytes: int, disks: list[DiskSpeed], entry: int = 0, rate: float = inf
) -> Iterator[Scene]:
    """The first node leads, and the clients use the node with the number `entry`. `rate` is that of the 50 clients."""
    with ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(dir=setup.root)))
        cluster = setup.cluster(directory, len(disks), ["--storageCompareInterval=0"])
        for node, speed in zip(cluster.nodes, disks, strict=True):
            if speed.writes_per_second:  # in the journal of a shared file system, all nodes would wait for this one
                stack.enter_context(small_disk.mounted(directory / node.id, 2 * state.used_bytes >> 20, "ext4"))
            stack.enter_context(machine(directory / node.id, memory_bytes, speed)).host(node)
        states.install(state, cluster.nodes)
        stack.enter_context(cluster)
        stack.callback(_print_warnings, cluster)
        cluster.wait_until_ready()
        first, address = cluster.nodes[0], cluster.nodes[entry].redis_address
        secret = json.loads((first.data_dir / "identity.json").read_bytes())["cluster_secret"]
        transfer_leadership([first.address], to=first.id, max_lag=1000, timeout=30, secret=secret)
        writes = stack.enter_context(writing(address, partial(random_overwrite, state.counts), rate))
        other_writes = stack.enter_context(
            writing(address, lambda _: (HOT_KEY.encode(), b"x"), inf, connections=1, pause=0.01)
        )
        yield Scene(cluster, writes, other_writes)


def _print_warnings(cluster: LocalCluster) -> None:
    for node in cluster.nodes:
        lines = [line for line in node.log_text().splitlines() if '"info"' not in line]
        for line in lines[:10]:
            print(f"  {node.id}: {line[:220]}")
