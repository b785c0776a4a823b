"""All clocks are set back by hours, and an operator corrects the cluster time while the faults of the run go on.

Keys that were seen to have expired must not return, timestamps must rise, and in the end all members have the time of
their clocks.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from itertools import count
from random import Random
from typing import TYPE_CHECKING, Any

from elastickv.errors import KvError
from tests.kit.sim.loop import EPOCH_SECONDS
from tests.kit.sim.probes import Connection
from tests.kit.sim.violation import Violation

if TYPE_CHECKING:
    from tests.kit.sim.cluster import Cluster
    from tests.kit.sim.node import SimNode

WRONG_SECONDS = 1800
"""The clocks are set back by at least twice as much. Other faults cause smaller errors, which are not corrected."""


class TimeCorrections:
    def __init__(self, cluster: Cluster, rng: Random) -> None:
        self._cluster = cluster
        self._rng = rng
        self._newest_timestamp = 0
        self._expired: list[str] = []
        """Commands that have found a key or a field to be gone."""
        self._numbers = count()
        self.done = False

    def begin(self) -> None:
        self._cluster.client_loop.create_task(self._run())

    async def _run(self) -> None:
        cluster = self._cluster
        try:
            while not cluster.fault_schedule.over:
                await asyncio.sleep(self._rng.uniform(0.5, 4.0))
                cluster.world.set_back += self._rng.choice([2 * WRONG_SECONDS, 8 * 3600, 1e7])
                cluster.note("", "all clocks are set back", cluster.world.set_back)
                while not await self._attempt():
                    cluster.note("", "the time is not corrected yet", None)
                    await asyncio.sleep(0.2)
            while any(self._is_wrong(cluster.nodes[member]) for member in cluster.members()):
                await self._attempt()
                await asyncio.sleep(0.2)
            self.done = True
        except Exception as error:
            cluster.world.fail(error)

    def _is_wrong(self, node: SimNode) -> bool:
        world = self._cluster.world
        right = EPOCH_SECONDS + world.now - world.set_back
        return not node.up or abs(node.group.replica.clock.wall_ms() / 1000 - right) > WRONG_SECONDS

    async def _attempt(self) -> bool:
        """Return whether the leader has the right time."""
        for node in self._cluster.nodes.values() if self._cluster.fault_schedule.over else ():
            node.clock.wall = 0.0  # after a removal, a wrong clock may be one of two
        leader = self._cluster.leader()
        if leader is None:
            return False
        with suppress(KvError, OSError):
            await self._check_timestamp(leader)
            await self._let_expire(leader)
            planned = await self._on(leader, lambda: leader.control.correct_time(dry_run=True))
            if planned.before_ms - planned.after_ms > 1000 * WRONG_SECONDS:
                self._cluster.note(leader.id, "corrected", await self._on(leader, leader.control.correct_time))
                if self._is_wrong(leader) and leader.up and leader.store.serving:
                    raise Violation(f"{leader.id} has corrected the time, and does not use it")
            await self._check_timestamp(leader)
            await self._check_expired(self._rng.choice(list(self._cluster.nodes.values())))
            return not self._is_wrong(leader)
        return False

    async def _on(self, node: SimNode, call: Callable[[], Awaitable[Any]]) -> Any:
        """Raises TimeoutError when the process ends or is paused meanwhile."""
        result = asyncio.get_running_loop().create_future()

        async def serve() -> None:
            try:
                outcome = await call()
            except KvError as error:
                outcome = error
            self._cluster.client_loop.call_soon(lambda: result.done() or result.set_result(outcome))

        if node.up:
            node.loop.create_task(serve())
        if isinstance(outcome := await asyncio.wait_for(result, 2.0), KvError):
            raise outcome
        return outcome

    async def _check_timestamp(self, node: SimNode) -> None:
        stamp = await self._on(node, lambda: node.store.execute(lambda view: view.timestamp()))
        if stamp <= self._newest_timestamp:
            raise Violation(f"{node.id} has issued the timestamp {stamp} after {self._newest_timestamp}")
        self._newest_timestamp = stamp

    async def _let_expire(self, node: SimNode) -> None:
        """The correction follows at once, so that the key is usually not deleted yet."""
        if not self._cluster.profile.redis:
            return
        key = f"gone{next(self._numbers)}"
        *writes, read = self._rng.choice(
            [
                (f"SET {key} x PX 20", f"GET {key}"),
                (f"HSET {key} stays x", f"HSETEX {key} PX 20 FIELDS 1 goes x", f"HGET {key} goes"),
            ]
        )
        with Connection(self._cluster, node) as connection:
            if any([isinstance(await connection.ask(write), Exception) for write in writes]):
                return
            await asyncio.sleep(0.025)
            if await connection.ask(read) is None:
                self._expired.append(read)

    async def _check_expired(self, node: SimNode) -> None:
        for read in self._expired[-3:]:
            with Connection(self._cluster, node) as connection:
                if await connection.ask(read) == b"x":
                    raise Violation(f"{node.id} answers {read} with a value that had expired")
