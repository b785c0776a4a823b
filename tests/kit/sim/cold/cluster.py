"""The settings and the run of one seed whose data are not cached."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from random import Random

from elastickv.redis_api.search import loading
from elastickv.redis_api.search.rows import catalog
from tests.kit.sim.cold.loads import REDIS_LOADS, LargeRemoval, Queue
from tests.kit.sim.cold.other_apis import OTHER_LOADS
from tests.kit.sim.forwarding import cluster as forwarding
from tests.kit.sim.node import SimNode
from tests.kit.sim.page_cache import SlowDisk
from tests.kit.sim.pressure.clients import Client
from tests.kit.sim.short_run import ShortRun
from tests.kit.sim.violation import expect

LOADS = (*REDIS_LOADS, *OTHER_LOADS)
MAX_PAUSE_SECONDS = 0.25
NOTICE_SECONDS = 1.0
"""Within this time, a node notices that its state is not cached any more."""
THRESHOLDS = {
    "page_loaders": (4, 32, 32),
    "small_fetch_keys": (0, 16, 16),
    "fetched_ahead_keys": (50, 4096, 4096),
    "fetched_ahead_commands": (0, 128, 128),
    "fetched_scan_records": (16, 128, 128),
    "many_arguments": (100, 1024, 1024),
}
"""Only those that the bound on pauses does not depend on."""


class ColdNode(SimNode):
    def settings(self):
        settings = super().settings()
        return replace(settings, raft=replace(settings.raft, max_inflight_bytes=1 << 20))


class ColdCluster(ShortRun):
    def __init__(self, seed):
        rng = Random(f"cold/{seed}")
        profile = replace(
            forwarding.draw(rng),
            voters=3,
            delay_seconds=0.0005,
            disk_seconds=0.0001,
            request_seconds=10.0,
            flush_seconds=0.2,
            max_append_bytes=1 << 20,
            faults=(),
        )
        super().__init__(seed, profile, rng)
        self._node_class = ColdNode
        self.slow_disk = SlowDisk(
            cached_share=rng.choice([0.0, 0.0, 0.2]),
            kept_seconds=rng.choice([2.0, 60.0]),
            latency_seconds=0.001,
            reads_per_second=rng.choice([1000, 3000, 30_000]),
        )
        self.thresholds = {name: rng.choice(choices) for name, choices in THRESHOLDS.items()}
        self.entry_bytes = self.network.largest_entry_bytes = 1 << 20
        self.streams.splitting = 0.0
        self.connects_redis_servers = self.tight_disks = False
        self.load = {48: Queue, 49: LargeRemoval}.get(seed % 50, LOADS[seed % len(LOADS)])(self, rng)
        self._is_loaded = False
        self._terms = 0

    def settings(self):
        return f"{super().settings()}\n{type(self.load).__name__}"

    def disk_of(self, node):
        """Each disk has a speed of its own, within the bounds that a pause allows."""
        factor = Random(f"cold/{self.seed}/{node.id}").choice([1, 1, 3])
        return replace(self.slow_disk, reads_per_second=factor * self.slow_disk.reads_per_second)

    def started(self, node):
        node.loop.call_soon(node.process.grpc.scheduler.start)  # the simulation does not start the gRPC server

    def running_node(self):
        return self.rng.choice(list(self.nodes.values()))

    async def change_leader(self):
        leader = await self.serving()
        successor = self.rng.choice([node for node in self.nodes.values() if node is not leader])
        self._terms += 1
        leader.transfer(successor.id)
        await self.serving(other_than=leader, every_seconds=0.001)

    def _run(self):
        loading.load()  # what earlier seeds have loaded must not change this run
        catalog._DEFINITIONS.clear()
        for id in self.founders:
            self.add_node(id).start()
        self._finish(self._work(), "the load does not end")
        self.counts[f"load: {type(self.load).__name__}"] += 1
        self.counts["reads of page loaders"] = sum(node.page_cache.loads for node in self.nodes.values())
        self.counts["reads of event loops"] = sum(node.page_cache.faults for node in self.nodes.values())
        return self._result()

    async def _work(self):
        await self.serving(every_seconds=0.01)
        self._terms = len(self.invariants.leaders)
        hot_client = Client(self)
        await hot_client.ask(["SET", "hot", 1])
        await self.load.write()
        await self._empty_caches()
        await hot_client.ask(["GET", "hot"])
        self._is_loaded = True
        beside = [self.spawn(self._watch_nodes()), self.spawn(self._read_hot_key(hot_client))]
        await self.load.run()
        await self._flushed()
        self._is_loaded = False
        await asyncio.wait(beside)

    async def _flushed(self):
        while any(node.store.view.unflushed for node in self.nodes.values()):  # noqa: ASYNC110  # there is no event
            await asyncio.sleep(0.05)

    async def _empty_caches(self):
        await self._flushed()
        for node in self.nodes.values():
            node.page_cache.evict()
            node.store.view.empty_cache()
            if fetcher := node.store.view.cold.fetcher:
                fetcher.fetched.clear()
        await asyncio.sleep(NOTICE_SECONDS)

    async def _watch_nodes(self):
        while self._is_loaded:
            await asyncio.sleep(0.05)
            for node in self.nodes.values():
                pause = node.loop.longest_pause
                expect(pause <= MAX_PAUSE_SECONDS, f"the event loop of {node.id} has waited {pause:.3f} s for the disk")
            expect(len(self.invariants.leaders) <= self._terms, "there was an election")

    async def _read_hot_key(self, client):
        while self._is_loaded:
            began = self.world.now
            [reply] = await client.ask(["GET", "hot"])
            seconds = self.world.now - began
            expect(reply == b"1" or (reply is None and self.load.removes_any_key), f"the hot key has become {reply}")
            expect(seconds <= MAX_PAUSE_SECONDS, f"a read of the hot key has taken {seconds:.3f} s")
            await asyncio.sleep(0.05)
