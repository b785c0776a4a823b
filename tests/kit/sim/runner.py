"""Runs many seeds, optionally in several processes, and reports failures.

The seed determines the whole run: the number of nodes (three for even seeds, five for odd ones; learners may add to
them or be among them), the settings and all faults. So one command repeats a failure. With a `kind`, the seeds are
those of the package with that name.
"""

from __future__ import annotations

import os
import time
import traceback
from collections.abc import Iterable, Iterator
from concurrent.futures import FIRST_COMPLETED, ProcessPoolExecutor, wait
from dataclasses import dataclass, replace
from itertools import islice
from multiprocessing import get_context

from tests.kit.sim.cluster import Cluster, Result, without_collections
from tests.kit.sim.cold.cluster import ColdCluster
from tests.kit.sim.damage import DamageCluster
from tests.kit.sim.failing.cluster import FailingCluster
from tests.kit.sim.forwarding.cluster import ForwardingCluster
from tests.kit.sim.founding import FoundingCluster
from tests.kit.sim.links.cluster import LinksCluster
from tests.kit.sim.majority import MajorityCluster
from tests.kit.sim.page_cache import draw_slow_disk
from tests.kit.sim.pressure.cluster import PressureCluster
from tests.kit.sim.raising import RaisingCluster
from tests.kit.sim.search.clusters import search_cluster
from tests.kit.sim.server.cluster import ServerCluster
from tests.kit.sim.violation import Violation
from tests.kit.sim.zones import draw_zones

MISFITS = (TypeError, AttributeError, NameError, ImportError)
KINDS = {
    "forwarding": ForwardingCluster,
    "server": ServerCluster,
    "links": LinksCluster,
    "founding": FoundingCluster,
    "raising": RaisingCluster,
    "damage": DamageCluster,
    "failing": FailingCluster,
    "search": search_cluster,
    "pressure": PressureCluster,
    "cold": ColdCluster,
    "majority": MajorityCluster,
}
SECONDS = 10.0
"""Virtual seconds with faults in one run."""
BATCH = 5
"""Number of seeds that a process receives at once."""
BATCHES_PER_PROCESS = 50


@dataclass(frozen=True, slots=True)
class Failure:
    seed: int
    text: str

    def __str__(self) -> str:
        return self.text


def founders(seed: int) -> int:
    return 3 if seed % 2 == 0 else 5


def build(seed: int, kind: str = "") -> Cluster:
    zones = draw_zones(seed, founders(seed))
    if not kind:
        voters = max(3, founders(seed) - zones.learners)
        cluster = Cluster(seed, voters=voters, seconds=SECONDS, upgrades=seed % 3 == 0, zones=zones)
    else:
        cluster = KINDS[kind](seed)
        if kind not in ("links", "cold", "majority"):  # their checks need a leader that stays
            cluster.zones = replace(zones, learners=0)
    cluster.slow_disk = cluster.slow_disk or draw_slow_disk(seed)
    return cluster


@without_collections()
def run_seed(seed: int, kind: str = "") -> Result | Failure:
    cluster = build(seed, kind)
    try:
        return cluster.run()
    except Exception:
        # Report every exception with the last events and the command that repeats the run.
        return Failure(
            seed,
            f"seed {seed}, {len(cluster.founders)} founders,"
            f" after {cluster.world.now:.4f} s and {cluster.world.steps} steps\n"
            f"{cluster.settings()}\n"
            f"--- the last events\n{cluster.story()}\n"
            f"--- {traceback.format_exc()}"
            f"--- replay: python -m tests.kit.sim{kind and ' --' + kind} --start {seed} --seeds 1 --show",
        )


def first_violation(clusters: Iterable[Cluster]) -> tuple[int, str] | None:
    """Return the seed of the first run that finds an injected bug, and what it has found.

    An injection that no longer fits the code raises other exceptions, or makes a node raise one of MISFITS."""
    for cluster in clusters:
        try:
            cluster.run()
        except Violation as violation:
            if isinstance(violation.__cause__, MISFITS):
                raise violation.__cause__ from None
            return cluster.seed, str(violation).partition("\n")[0]
    return None


def run_seeds(
    seeds: Iterable[int], *, processes: int = 1, time_limit_seconds: float | None = None, kind: str = ""
) -> Iterator[Result | Failure]:
    """Yield the results as soon as they are available, until all seeds are done or the time is over."""
    deadline = None if time_limit_seconds is None else time.monotonic() + time_limit_seconds
    if processes <= 1:
        for seed in seeds:
            yield run_seed(seed, kind)
            if deadline is not None and time.monotonic() >= deadline:
                return
        return
    # Start new interpreters, because a fork of a process with threads is not safe. Each is replaced after some batches,
    # because the garbage collector cannot free the suspended coroutines of Lua scripts.
    with ProcessPoolExecutor(
        processes,
        mp_context=get_context("spawn"),
        initializer=os.nice,
        initargs=(5,),
        max_tasks_per_child=BATCHES_PER_PROCESS,
    ) as pool:
        # Submit only a few batches at a time, because a long run has more seeds than it can execute.
        batches = _batches(seeds)
        running = {pool.submit(_run_batch, batch, kind) for batch in islice(batches, 2 * processes)}
        try:
            while running:
                done, running = wait(running, return_when=FIRST_COMPLETED)
                running |= {pool.submit(_run_batch, batch, kind) for batch in islice(batches, len(done))}
                for future in done:
                    yield from future.result()
                if deadline is not None and time.monotonic() >= deadline:
                    return
        finally:
            pool.shutdown(wait=True, cancel_futures=True)


def _batches(seeds: Iterable[int]) -> Iterator[list[int]]:
    batch: list[int] = []
    for seed in seeds:
        batch.append(seed)
        if len(batch) == BATCH:
            yield batch
            batch = []
    if batch:
        yield batch


def _run_batch(seeds: list[int], kind: str) -> list[Result | Failure]:
    return [run_seed(seed, kind) for seed in seeds]
