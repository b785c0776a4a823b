"""Random writes and queries on one node have the replies of the naive model in `tests.kit.search`."""

import asyncio
from collections import Counter
from random import Random

import pytest

from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.examples import TURN_ON_MODULES
from tests.kit.clients.resp import decode, words
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.search.databases import Databases
from tests.kit.search.searches import Mismatch
from tests.kit.search.thresholds import small_thresholds
from tests.kit.search.workload import Workload
from tests.kit.soak import in_soak
from tests.kit.thresholds import thresholds

STEPS = 120


class Run:
    def __init__(self, node, seed):
        self.client, self.model, self.rng = DirectClient(node), Databases(), Random(seed)
        self.client.run(*TURN_ON_MODULES)
        self.housekeeping = node.server.housekeeping
        self.protocol = self.rng.choice([2, 3])
        self.now_ms = node.store.clock.wall_ms()
        node.store.clock.wall_ms = lambda: self.now_ms

    def execute(self, *commands):
        for argv in commands:
            self.model.now_ms = self.client.store.view.now_ms = self.now_ms
            reply = self.client.encoded(list(argv), self.protocol)
            try:
                self.model.execute(argv, reply, self.protocol)
            except Mismatch as mismatch:
                indexes = [index.schema.words() for index in self.model.db.indexes.values()]
                keys = "\n".join(f"{name}: {self.model.get(name)}" for name in self.model.db.keys)
                raise Mismatch(f"{mismatch}\n{argv}\n{decode(reply)}\n{indexes}\n{keys}") from None
        return decode(reply)

    def change(self, workload):
        rng, chance = self.rng, self.rng.random()
        if chance < 0.04:
            self.execute(*workload.of_indexes())
        elif chance < 0.045:
            self.execute(*workload.drop("DD"))
        elif chance < 0.08 and (payload := self.execute(words("DUMP", workload.key()))):
            self.execute(words("RESTORE", workload.key(), 0, payload, "REPLACE"))
        else:
            self.execute(workload.write())
        self.now_ms += rng.choice([0, 1, 3])

    async def let_the_leader_work(self):
        for _ in range(self.rng.choice([0, 1, 5, 30])):
            await asyncio.sleep(0)
        if self.rng.random() < 0.1:
            await self.client.state.jobs.wait_for_turn()
            await self.housekeeping.expire(3)
        await self.client.state.jobs.wait_for_turn()


async def compare(seed):
    async with RedisNode() as node:
        run = Run(node, seed)
        workload = Workload(run.rng, lambda: run.now_ms, keys=run.rng.choice([8, 20, 40]))
        run.execute(*map(workload.document, workload.keys), workload.create())
        for _ in range(STEPS):
            run.change(workload)
            await run.let_the_leader_work()
            run.execute(workload.search())
    return run.model.counts


@pytest.mark.parametrize("small", [False, True], ids=["default thresholds", "small thresholds"])
async def test_random_queries_have_the_replies_of_the_model(small):
    counts = Counter()
    for seed in range(small, in_soak(64), 2):
        with thresholds(**small_thresholds(Random(seed)) if small else {}):
            counts += await compare(seed)
    assert counts["FT.SEARCH with results"] > counts["FT.SEARCH without results"] > 20 * counts["too close to judge"]
