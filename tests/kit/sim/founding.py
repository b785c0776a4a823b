"""Runs in which any of the nodes have --raftBootstrap. All must end up in one cluster.

A cluster is created within a few round trips, so the faults are aimed at nodes that have just given a promise.
"""

from __future__ import annotations

import asyncio
from dataclasses import replace
from itertools import combinations
from random import Random
from unittest.mock import patch

from tests.kit.sim.cluster import RECOVERY_SECONDS, Result
from tests.kit.sim.forwarding.cluster import draw
from tests.kit.sim.node import SimNode
from tests.kit.sim.short_run import ShortRun
from tests.kit.sim.upgrades import OLD

FAULT_SECONDS = 2.5


class FoundingCluster(ShortRun):
    def __init__(self, seed: int) -> None:
        rng = Random(f"founding/{seed}")
        voters = rng.choice([2, 3, 3, 3, 3, 4, 5])
        super().__init__(seed, replace(draw(rng), voters=voters, delay_seconds=rng.choice([0.002, 0.02, 0.1])), rng)
        self.thresholds, self.connects_redis_servers = {}, False
        present = rng.sample(self.founders, rng.choice([voters, voters, voters // 2 + 1]))
        self._absent = [id for id in self.founders if id not in present]
        """They are started when the others have a leader."""
        self.bootstrapping = [*present, *self._absent][: rng.choice([1, 2, voters, voters, voters])]
        # An older node cannot join a cluster that was created without it, so the majority must need it.
        self._older = present[1 : rng.randint(1, voters)] if len(self.bootstrapping) == 1 and self._absent else []

    def settings(self) -> str:
        return f"{super().settings()}\nwith the flag: {self.bootstrapping}, late: {self._absent}, older: {self._older}"

    def started(self, node: SimNode) -> None:
        data_dir = node.group.replica.data_dir
        store = data_dir.set_promised_to

        def promised(founder: str) -> None:
            store(founder)
            self.note(node.id, "promises", founder)
            if self.rng.random() < 0.4:
                victim = self.rng.choice([node, self.nodes[founder]])
                self.world.after(self.rng.random() * 3 * self.profile.delay_seconds, lambda: self._disturb(victim))

        data_dir.set_promised_to = promised

    def _disturb(self, node: SimNode) -> None:
        if not self.fault_schedule.over:
            kind = self.rng.choice(["kill", "power_loss", "pause", "isolate"])
            self.counts[f"fault: {kind}"] += 1
            getattr(self.faults, kind)(node, self.rng.choice([0.05, FAULT_SECONDS]) * self.rng.random())

    def run(self) -> Result:
        with patch("elastickv.redis_api.server.COMMANDS", {}):
            return super().run()

    def _run(self) -> Result:
        self._finish(self._create(), "no cluster is created")
        for id in self._absent:
            self.nodes[id].start()
        self._wait(self._all_members_agree, self.world.now + RECOVERY_SECONDS, "not all nodes join", step=0.05)
        return self._result()

    async def _create(self) -> None:
        rng = self.rng
        spread, cuts = rng.choice([0.0, 0.0, 0.1, 1.0]), rng.choice([0.0, 0.3, 0.5])
        for id in self.founders:
            self.add_node(id)
        present = [node for node in self.nodes.values() if node.id not in self._absent]
        for node in present:
            self.world.after(rng.random() * spread, node.start)
        for id in self._older:
            self.nodes[id].formats = OLD
        for pair in combinations(self.founders, 2):
            if rng.random() < cuts:
                self.note("", "cut", pair)
                self.world.after(rng.uniform(0.3, 1) * FAULT_SECONDS, self.network.cut_links([pair, pair[::-1]]))
        await asyncio.sleep(FAULT_SECONDS)
        self.fault_schedule.over = True
        for node in present:
            if not node.running:
                self.world.after(0.0, node.start)
        await self.serving()
