"""Large ranges are removed, written and read, while faults interrupt their purge."""

from __future__ import annotations

import asyncio
from random import Random
from typing import TYPE_CHECKING

from elastickv.kv.keyspace import prefix_end
from elastickv.redis_api.values.removals import REMOVAL_PREFIX
from tests.conformance.large_ranges import KINDS, THRESHOLDS, RangeCommands
from tests.conformance.words import Words
from tests.kit.sim.node import SimNode

if TYPE_CHECKING:
    from tests.kit.sim.server.cluster import ServerCluster

SEEDS = range(3_000_000, 4_000_000)
"""All of these remove large ranges, and each 50th of the others."""
ENTRY_BYTES = 32 << 10
"""The preparation fits into this."""
FAULTS = ("transfer", "transfer", "kill", "power_loss", "forget", "leave_behind", "leave_behind")


def of_seed(seed: int) -> RangeRemovals | None:
    return RangeRemovals(seed) if seed in SEEDS or seed % 50 == 46 else None


class RangeRemovals:
    def __init__(self, seed: int) -> None:
        rng = Random(f"ranges/{seed}")
        self._commands = RangeCommands(rng, [KINDS[seed % len(KINDS)]])
        self.thresholds = THRESHOLDS | {"disk_waits": rng.choice([1, 16])}
        self.faults = tuple(rng.choices(FAULTS, k=rng.randint(1, 3)))
        self._delay_seconds = rng.choice([0, 0, 1, 3])
        self._next: list[Words] = []

    def preparation(self) -> list[Words]:
        return self._commands.preparation()

    def draw(self) -> Words:
        """Deletions follow XTRIM, so that other clients send them while the stream's entries are counted."""
        if self._next:
            return self._next.pop()
        command = self._commands.draw()
        if command[0] == b"XTRIM":
            self._next = self._commands.deletions(command[1])
        return command

    def started(self, cluster: ServerCluster, node: SimNode) -> None:
        """A real purge takes minutes. This one would be over in a moment, so in some seeds it begins late."""
        purge, begins = node.process.redis.housekeeping.purge, cluster.world.now + self._delay_seconds
        step = purge.step

        async def late_step() -> float:
            return max(begins - cluster.world.now, 0.0) or await step()

        purge.step = late_step
        node.loop.create_task(_count_events(cluster, node))


async def _count_events(cluster: ServerCluster, node: SimNode) -> None:
    """Count what happens to a node whose state has an unfinished removal."""
    seen = None
    while True:
        now = {
            "a request": len(cluster.history.requests),
            "a new leader": node.store.serving and node.group.replica.node.term,
            "a snapshot": node.group.snapshots.installed,
        }
        events = ["a restart"] if seen is None else [name for name in now if now[name] and now[name] != seen[name]]
        if events and node.store.view.peek(lambda view: any(view.scan(REMOVAL_PREFIX, prefix_end(REMOVAL_PREFIX)))):
            cluster.counts.update(f"during a purge: {event}" for event in events)
        seen = now
        await asyncio.sleep(0.01)
