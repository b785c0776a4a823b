"""A run with a few faults, whose clients are coroutines. `forwarding` and `server` are such runs."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Awaitable
from dataclasses import replace
from random import Random
from typing import Any

from elastickv.raft.types import NodeId
from elastickv.redis_api.client.output import PAUSE_SECONDS
from tests.kit.sim.cluster import RECOVERY_SECONDS, Cluster, Result
from tests.kit.sim.forwarding.connections import Trouble
from tests.kit.sim.forwarding.faults import Faults
from tests.kit.sim.node import SimNode
from tests.kit.sim.profile import Profile

MAX_PAUSES = 250_000
"""Lets a run fail in which a reply never ends."""


class ShortRun(Cluster):
    operations_fail = False
    """Whether requests may be refused because of a disk, or with an internal error."""

    def __init__(self, seed: int, profile: Profile, rng: Random) -> None:
        super().__init__(seed, profile=profile)
        self.faults = Faults(self, rng)
        self.troubles: list[tuple[NodeId, Trouble]] = []
        """What clients got instead of normal replies, with their nodes."""
        self.counts: Counter[str] = Counter()
        self._awaited: tuple[int, asyncio.Future[None]] | None = None
        self._exchanges = 0

    def started(self, node: SimNode) -> None:
        """No probes are sent."""

    def count(self, node: SimNode) -> None:
        super().count(node)
        client = node.relay.client
        self.counts["answered from the log"] += client.recovered
        self.counts["sent again"] += client.repeated
        self.counts.update({f"unknown: {reason}": count for reason, count in client.unknown.items()})

    def spawn(self, work: Awaitable[Any]) -> asyncio.Task[Any]:
        """Run a coroutine on the machine of the clients. If it fails, the run fails."""

        def ended(task: asyncio.Task[Any]) -> None:
            if not task.cancelled() and (error := task.exception()) is not None:
                self.world.fail(error)

        task = self.client_loop.create_task(work)
        task.add_done_callback(ended)
        return task

    def replied(self, count: int) -> None:
        """Note that a client has got this many normal replies."""
        self.acknowledged += count
        self._exchanges += count > 0
        if self._awaited is not None and self._exchanges >= self._awaited[0] and not self._awaited[1].done():
            self._awaited[1].set_result(None)

    async def wait_for_replies(self, count: int, most_seconds: float) -> None:
        """The replies to a pipeline count as one."""
        self._awaited = self._exchanges + count, self.client_loop.create_future()
        await asyncio.wait([self._awaited[1]], timeout=most_seconds)

    def _finish(self, work: Awaitable[None], complaint: str) -> None:
        """Run `work`, which must end within RECOVERY_SECONDS.

        A node pauses for PAUSE_SECONDS when it has filled the buffer of a client's socket. These pauses do not count:
        with buffers of one byte, the clients of a sound cluster need minutes to read its data."""
        task = self.spawn(work)
        started, full_before = self.world.now, self.streams.full_client_buffers
        while not task.done():
            pauses = min(self.streams.full_client_buffers - full_before, MAX_PAUSES)
            if self.world.now - started - pauses * PAUSE_SECONDS >= RECOVERY_SECONDS:
                raise self._no_recovery(RECOVERY_SECONDS, complaint)
            self.world.run_until(self.world.now + 0.01)
        task.result()

    async def serving(self, other_than: SimNode | None = None, every_seconds: float = 0.05) -> SimNode:
        """Wait until the newest leader serves, and return it."""
        while True:
            leader = self.leader()
            if leader is not None and leader is not other_than and leader.store.serving:
                return leader
            await asyncio.sleep(every_seconds)

    def _repair(self) -> None:
        """Killed nodes are only started if the others need them, because that takes long."""
        self.note("", "heal", None)
        self.fault_schedule.over = True
        self.network.heal()
        for node in self.nodes.values():
            node.resume(node.life)
            if not node.running and 2 * sum(one.running for one in self.nodes.values()) <= len(self.nodes):
                node.start()

    def _result(self) -> Result:
        result = super()._result()
        self.counts["broken streams"] = self.streams.breaks
        self.counts["snapshots"] = self.snapshots
        self.counts.update(f"client got: {trouble.value}" for _, trouble in self.troubles)
        return replace(result, counts=dict(self.counts))
