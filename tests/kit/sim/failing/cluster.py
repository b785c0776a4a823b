"""The settings and the run of one seed with a failing operation."""

from __future__ import annotations

import asyncio
from contextlib import ExitStack, suppress
from dataclasses import replace
from random import Random
from unittest.mock import patch

from elastickv.errors import KvError
from tests.kit.sim.cluster import RECOVERY_SECONDS, Result
from tests.kit.sim.failing.administration import Administration
from tests.kit.sim.failing.copies import Copies
from tests.kit.sim.failing.operations import Failure, Way
from tests.kit.sim.node import SimNode
from tests.kit.sim.server.clients import Client
from tests.kit.sim.server.cluster import ServerCluster
from tests.kit.sim.violation import Violation, expect

LASTING_SECONDS = 13.0
"""After this time, a leader has named the members that cannot catch up."""
MAX_LAG_SECONDS = 0.5
LIMITS = {
    "elastickv.redis_api.execution.dispatch.MAX_WORDS": range(8, 40),
    "elastickv.redis_api.execution.footprint.MAX_AT_ONCE": [1],
}
"""Limits without a flag, and values that the clients reach: the words of a transaction, and the keys that a client
watches or waits for."""


class FailingCluster(ServerCluster):
    operations_fail = True

    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        self._own_rng = rng = Random(f"failing/{seed}")
        self.failure = Failure(self, rng)
        self.copies_of_data = Copies(self, rng)
        from_the_log = self.failure.name.startswith("log: read")
        self.profile = replace(
            self.profile,
            faults=self.profile.faults[: rng.choice([0, 0, 1])],
            flush_seconds=rng.choice([0.02, 0.02, 4.0]),
            think_seconds=rng.choice([self.profile.think_seconds, 0.1, 0.4]),
            log_cache_bytes=0 if from_the_log else rng.choice([0, 1 << 20]),
            log_retain=1000 if from_the_log else 0,
        )
        if from_the_log:  # the state has the members, but not yet the record that fails
            self.profile = replace(self.profile, flush_seconds=0.3, think_seconds=0.4)
        if self.failure.name == "state: write":  # clients go on writing while flushes are repeated
            self.profile = replace(self.profile, flush_seconds=0.02, think_seconds=0.8)
        self.aimed_faults.left = list(self.profile.faults)
        self.features = [name for name in self.features if name not in ("previous format", "examples")]
        self._older = []
        self.script_bytes = rng.choice([None, rng.randint(16 << 20, 17 << 20)])
        self._fails_at = rng.randint(8, 22)
        self.administration = Administration(self, rng)
        self._demotes = rng.random() < 0.15
        self._limits = {name: rng.choice(values) for name, values in LIMITS.items() if rng.random() < 0.15}
        if self.failure.damages_the_log:
            self.tight_disks = False  # a node keeps its state until a snapshot has repaired it, so both must fit

    def settings(self) -> str:
        return f"{super().settings()}\n{self.failure}\n{self._limits}"

    def started(self, node: SimNode) -> None:
        super().started(node)
        self.copies_of_data.started(node)

    def _run(self) -> Result:
        with self.failure.installed(), ExitStack() as limits:
            for name, value in self._limits.items():
                limits.enter_context(patch(name, value))
            return super()._run()

    async def _work(self) -> None:
        await self.serving(every_seconds=0.01)
        self.spawn(self.copies_of_data.work())
        await super()._work()

    # -- the failure --------------------------------------------------------------------------------------------------

    async def next_request(self, counted: bool = True) -> bool:
        if self._exchanges_left <= self._fails_at:
            self._fails_at = -1000
            self.spawn(self._fail())
        return await super().next_request(counted)

    async def _fail(self) -> None:
        rng, operation, leader = self._own_rng, self.failure.operation, await self.serving()
        follower = rng.choice([node for node in self.nodes.values() if node is not leader])
        of_leader = rng.random() < 0.6 if operation.of_leader is None else operation.of_leader
        if operation.catches_up:
            await self._leave_behind(follower, leader, truncate=operation.catches_up == "with a snapshot")
        self.failure.begin(leader if of_leader else follower)
        if self._demotes:
            await self.administration.demote_and_promote(self.failure.node)

    async def _leave_behind(self, follower: SimNode, leader: SimNode, *, truncate: bool) -> None:
        """Stop the follower while the leader commits some entries. It starts again when this returns."""
        follower.crash()
        await self.wait_for_replies(self._own_rng.randint(2, 5), MAX_LAG_SECONDS)

        async def make_snapshot() -> None:
            with suppress(KvError):
                await leader.control.snapshot()

        if truncate and leader.up:
            await asyncio.wait([self._on(leader, make_snapshot())], timeout=MAX_LAG_SECONDS)
        self.world.after(0.0, lambda: follower.running or follower.start())
        await asyncio.sleep(0.0001)

    def _on(self, node: SimNode, work) -> asyncio.Future[None]:
        done = self.client_loop.create_future()
        node.loop.create_task(work).add_done_callback(lambda _: done.set_result(None))
        return done

    def operation_failed(self) -> None:
        """Sometimes the process is killed while it handles its first failure."""
        node, rng = self.failure.node, self._own_rng
        self.note(node.id, "fails", self.failure)
        self.counts["failed writes to the network"] += self.failure.name == "network: write"
        if self.failure.count == 1 and rng.random() < (0.5 if node.log_is_damaged else 0.1):
            self.world.after(rng.random() * 0.05, lambda: self._restart(node, node.life))

    def _restart(self, node: SimNode, life: int) -> None:
        if node.running and node.life == life:
            node.crash()
            self.world.after(0.2, lambda: node.running or node.start())

    def error_logged(self, violation: Violation) -> None:
        """Requests that follow a failed one in its batch may meet its halves. They are dropped with the batch."""
        pinned = None if self.failure.node is None else self.failure.node.store.view.pinned
        if pinned is None or not pinned.spoiled:
            super().error_logged(violation)

    def node_stopped(self, node: SimNode, reason: str) -> None:
        """The node stops in order, and its supervisor starts it again."""
        if node is not self.failure.node or not self.failure.count:
            super().node_stopped(node, reason)
        if node.process.failed:
            return
        self.note(node.id, "stops", reason)
        self.counts["nodes that stopped by themselves"] += 1
        node.process.failed, life = reason, node.life

        def stopped(task: asyncio.Task[None]) -> None:
            if (error := task.exception()) is not None and not isinstance(error, MemoryError):
                self.world.fail(error)
            self.world.after(0.0, lambda: self._restart(node, life))

        node.loop.create_task(node.process.stop()).add_done_callback(stopped)

    # -- the end ------------------------------------------------------------------------------------------------------

    def _repair(self) -> None:
        super()._repair()
        for node in self.nodes.values():
            if not node.running:
                node.start()
        if self.failure.operation.catches_up:
            self.world.run_until(self.world.now + 1.0)
        if self.failure.goes_on:
            self._judge_lasting_failure()
        self.failure.ended = True
        self.counts[f"{self.failure.name}: failed"] = int(self.failure.count > 0)
        deadline = self.world.now + RECOVERY_SECONDS
        self._wait(self._all_are_sound, deadline, "a node does not recover without an operator", step=0.1)
        for node in self.nodes.values():
            self.copies_of_data.check(node.id, node.group.replica.machine.index, self._contents(node))
        self.administration.check()

    def _judge_lasting_failure(self) -> None:
        self.world.run_until(self.world.now + LASTING_SECONDS)
        if not self.failure.goes_on:
            return  # the node has stopped
        self.counts["lasting failures"] += 1
        failing = self.failure.node
        for node in [one for one in self.nodes.values() if one is not failing]:
            with node.loop.inside():
                problem = node.control.status().problem
            expect(not problem or failing.leading, f"{failing.id} fails, but {node.id} has the problem: {problem}")
        leader = self.leader()
        for member in leader.control.status().members if leader else ():
            admitted = leader is failing and "the leader" in member.stuck
            blamed = member.stuck and member.id != failing.id and not admitted
            expect(not blamed, f"{failing.id} fails, but status blames {member.id}: {member.stuck}")
        self._finish(self._write_through(*[one for one in self.nodes.values() if one is not failing]), "errors last")

    async def _write_through(self, *nodes: SimNode) -> None:
        """A node without memory may refuse single requests. But it serves those that it can, or stops."""
        for node in nodes:
            while True:
                if await Client(self, node).change_once() or self.failure.way is Way.NO_MEMORY:
                    break
                await asyncio.sleep(0.5)

    def _all_are_sound(self) -> bool:
        nodes = self.nodes.values()
        if not all(node.running and not node.control.status().problem for node in nodes):
            return False
        return not any(node.group.replica.log.unreadable for node in nodes) and self._all_members_agree()
