"""Random writes and queries on one node have the replies of the naive model in `tests.kit.search`."""

import asyncio
from collections import Counter
from random import Random

import pytest

from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.examples import TURN_ON_MODULES
from tests.kit.clients.resp import decode, words
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.documents.replies import encode
from tests.kit.search.conditions import Word
from tests.kit.search.databases import Create
from tests.kit.search.extended.databases import ExtendedDatabases
from tests.kit.search.extended.workload import ExtendedWorkload
from tests.kit.search.schemas import Field, Schema
from tests.kit.search.searches import Mismatch, Page, Query, Search
from tests.kit.search.thresholds import small_thresholds
from tests.kit.search.workload import Workload
from tests.kit.soak import in_soak
from tests.kit.thresholds import thresholds


class Run:
    def __init__(self, node, seed):
        self.client, self.model, self.rng = DirectClient(node), ExtendedDatabases(), Random(seed)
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
        elif chance > 0.96 and isinstance(workload, ExtendedWorkload):
            self.execute(workload.set_default_dialect())
        else:
            self.execute(workload.write())
        self.now_ms += rng.choice([0, 1, 3])

    async def let_the_leader_work(self):
        for _ in range(self.rng.choice([0, 1, 5, 30])):
            await asyncio.sleep(0)
        if self.rng.random() < 0.1:
            await self.housekeeping.expire(3)
        await self.client.state.scheduler.turn()


async def compare(seed, keys, steps, workload_type=Workload):
    async with RedisNode() as node:
        run = Run(node, seed)
        workload = workload_type(run.rng, lambda: run.now_ms, keys=keys)
        run.execute(*map(workload.document, workload.keys), workload.create())
        for _ in range(steps):
            run.change(workload)
            await run.let_the_leader_work()
            run.execute(workload.search())
    return run.model.counts


def assert_most_were_judged(counts):
    assert counts["FT.SEARCH with results"] > counts["FT.SEARCH without results"], counts
    assert counts["FT.SEARCH with results"] > 10 * counts["too close to judge"], counts


async def test_random_queries_with_small_thresholds():
    counts = Counter()
    for seed in range(in_soak(32)):
        with thresholds(**small_thresholds(Random(seed))):
            counts += await compare(seed, keys=[8, 20, 40][seed % 3], steps=100)
    assert_most_were_judged(counts)
    assert counts["FT.AGGREGATE with results"]


async def test_random_queries_with_the_default_thresholds():
    counts = Counter()
    for seed in range(in_soak(8)):
        counts += await compare(seed, keys=2 * THRESHOLDS.block_rows, steps=50)
    assert_most_were_judged(counts)


async def test_random_queries_with_the_extended_features():
    counts = Counter()
    for seed in range(in_soak(10)):
        with thresholds(**small_thresholds(Random(seed)) if seed % 5 else {}):
            counts += await compare(seed, keys=[8, 20][seed % 2], steps=80, workload_type=ExtendedWorkload)
    for command in ("SEARCH", "PROFILE", "HYBRID", "TAGVALS", "SPELLCHECK"):
        assert counts[f"FT.{command} with results"] > counts[f"FT.{command} without results"], counts


async def test_with_skipinitialscan_only_the_keys_that_were_written_since_are_found():
    async with RedisNode() as node:
        run = Run(node, 0)
        workload = Workload(run.rng, lambda: run.now_ms, keys=20)
        run.execute(*map(workload.document, workload.keys), workload.create(b"first", "SKIPINITIALSCAN"))
        for key in workload.keys:
            run.execute(workload.queries.everything(b"first"), workload.document(key), workload.search())
    assert_most_were_judged(run.model.counts)


@pytest.mark.parametrize(
    ("change", "complaint"),
    [
        (lambda total, first, second: [total + 1, *first, *second], "the total"),
        (lambda total, first, second: [total, *first], "another length"),
        (lambda total, first, second: [total, *first, *first], "twice"),
        (lambda total, first, second: [total, *second, *first], "order"),
        (lambda total, first, second: [total, b"c", *first[1:], *second], "not among"),
        (lambda total, first, second: [total, first[0], b"0.2", first[2], *second], "the score"),
        (lambda total, first, second: [total, *first[:2], second[2], *second], "the values"),
    ],
)
async def test_the_model_objects_to_a_wrong_reply(node, change, complaint):
    run, search = Run(node, 0), Search("index", Query(Word("run")), Page(with_scores=True))
    run.protocol = 2
    run.execute(Create("index", Schema(False, (Field("text", "TEXT", "text"),))))
    reply = run.execute(words("HSET", "a", "text", "runs"), words("HSET", "b", "text", "run home"), search)
    with pytest.raises(Mismatch, match=complaint):
        run.model.execute(search, encode(change(reply[0], reply[1:4], reply[4:]), 2))
