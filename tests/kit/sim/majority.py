"""Checks that no deletion and no slow disk takes down more than one node.

All nodes hold a long stream, a large hash and many keys, none of them cached. Clients write as fast as they may. The
seeds take the `SCENES` in turn, and draw the disk and the cache of each node. There is no other fault.

- No node holds more unflushed changes than its limit allows.
- A majority is ready all the time, and the leader stays until it is stopped.
- No write fails, or waits for longer than `MAX_WAIT_SECONDS`, unless the disk of the leader is the slow one. Once the
  majority needs the follower with the slow disk, a write may wait three times as long.
- A follower with a slow disk knows a new member and a new password at once.
- In the end, the deleted records have left the files.
"""

from __future__ import annotations

import asyncio
from dataclasses import replace
from itertools import count
from math import inf
from operator import attrgetter
from random import Random
from types import SimpleNamespace

from elastickv.runtime.disk.backlog import most_unflushed_bytes
from tests.kit.sim.forwarding import cluster as forwarding
from tests.kit.sim.node import SimNode
from tests.kit.sim.page_cache import SlowDisk
from tests.kit.sim.pressure.clients import Client
from tests.kit.sim.short_run import ShortRun
from tests.kit.sim.violation import expect

RECORDS = 2000
"""At 200 reads a second, removing them in one commit takes longer than a commit may."""
MEMTABLE_BYTES = 32 << 10
VALUE = bytes(1000)
WRITERS = 4
LOAD_SECONDS = 12.0
MAX_WAIT_SECONDS = 2.0
SCENES = ("XTRIM", "DEL", "FLUSHDB", "slow follower", "slow leader")


class MajorityNode(SimNode):
    def settings(self):
        settings = super().settings()
        raft = replace(settings.raft, max_inflight_bytes=1 << 20)
        return replace(
            settings, raft=raft, storage=replace(settings.storage, memtable_bytes=self.cluster.memtable_bytes)
        )


class MajorityCluster(ShortRun):
    judges_readiness = True
    memtable_bytes = MEMTABLE_BYTES

    def __init__(self, seed):
        rng = Random(f"majority/{seed}")
        profile = replace(
            forwarding.draw(rng),
            voters=rng.choice([3, 3, 3, 5]),
            delay_seconds=0.002,
            disk_seconds=0.0001,
            request_seconds=1.0,
            flush_seconds=0.5,
            flush_chunk_keys=8,
            log_retain=100_000,
            max_append_bytes=16 << 10,
            faults=(),
        )
        super().__init__(seed, profile, rng)
        self._node_class = MajorityNode
        self.scene = SCENES[seed % len(SCENES)]
        self.slow_disk = SlowDisk(cached_share=0.0, kept_seconds=60.0, latency_seconds=0.001, reads_per_second=inf)
        self.thresholds = {"erased_records": rng.choice([10, 30]), "trimmed_singly": 100, "cleared_bytes": 8 << 10}
        self.entry_bytes = self.network.largest_entry_bytes = 1 << 20
        self.streams.splitting = 0.0
        self.connects_redis_servers = self.tight_disks = False
        self._is_loaded = False
        self._stays: SimNode | None = None
        """The node that must be the leader now."""
        self._lagging: set[SimNode] = set()
        """The nodes that are behind when the leader changes, so that they do not learn the outcomes of writes."""
        self._is_stopped = False
        self._numbers = count()

    def settings(self):
        return f"{super().settings()}\n{self.scene}"

    def disk_of(self, node):
        """The disks are fast until the data are written."""
        return self.slow_disk

    def running_node(self):
        return self.rng.choice(list(self.nodes.values()))

    def _run(self):
        for id in self.founders:
            self.add_node(id).start()
        self._finish(self._work(), "the load does not end")
        return self._result()

    async def _work(self):
        leader = self._stays = self._first_leader = await self.serving(every_seconds=0.01)
        await self._write_data()
        slow = self._slow_down(leader)
        self._is_loaded = True
        beside = [self.spawn(self._watch()), *(self.spawn(self._write()) for _ in range(WRITERS))]
        await self._play(leader, slow)
        self._is_loaded = False
        await asyncio.wait(beside)
        running = [node for node in self.nodes.values() if node.running]
        for node in running:
            node.page_cache._disk = self.slow_disk
        await self._until(lambda: all(self._is_done(node) for node in running))

    async def _write_data(self):
        client = Client(self)
        for first in range(0, RECORDS if self.scene in SCENES[:3] else 0, 100):
            numbers = range(first, first + 100)
            if self.scene == "FLUSHDB":
                await client.ask(["SELECT", 1], ["MSET", *(word for number in numbers for word in (number, "v"))])
            else:
                await client.ask(*(["XADD", "stream", f"1-{number}", "field", "value"] for number in numbers))
        await self._until(lambda: not any(node.store.view.unflushed for node in self.nodes.values()))

    def _slow_down(self, leader):
        """Give each node its disk and an empty cache. Return the node whose disk is far slower, if there is one."""
        rng, followers = self.rng, [node for node in self.nodes.values() if node is not leader]
        slow = {"slow follower": rng.choice(followers), "slow leader": leader}.get(self.scene)
        for node in self.nodes.values():
            is_purging = node is leader and self.scene in ("DEL", "FLUSHDB")
            node.page_cache.evict()
            node.page_cache._disk = replace(
                self.slow_disk,
                reads_per_second=rng.choice([3000, 30_000] if is_purging else [150, 200]),
                writes_per_second=rng.choice([4, 6] if node is slow else [200, 300] if node is leader else [100, 150]),
                cache_pages=rng.choice([inf, 300]),
            )
        return slow

    async def _play(self, leader, slow):
        commands = {
            "XTRIM": [["XTRIM", "stream", "MAXLEN", 3]],
            "DEL": [["DEL", "stream"]],
            "FLUSHDB": [["SELECT", 1], ["FLUSHDB"]],
        }.get(self.scene)
        await asyncio.sleep(1.0)  # the nodes notice that their caches are empty
        if commands:
            errors = await Client(self).send(commands)
            expect(not errors, f"{self.scene} fails: {errors}")
        if slow is leader:
            self._stays, self._lagging = None, {leader}
            self._stays = await self.serving(other_than=leader)
        await asyncio.sleep(LOAD_SECONDS if commands else LOAD_SECONDS / 4)
        if self.scene == "slow follower":
            await self._change_users_and_members(leader, slow)
            self._stays = None
            with leader.loop.inside():
                caught_up = {leader, *map(self.nodes.get, leader.group.fitness.caught_up())}
            self._lagging = {slow} | set(self.nodes.values()) - caught_up
            await asyncio.wait([leader.loop.create_task(leader.process._transfer_leadership(2.0))])
            self._stays = await self.serving(other_than=leader)
            expect(self._stays is not slow, "the follower with the slow disk has got the leadership")
            self._is_stopped = True
            await asyncio.sleep(0.2)
            leader.crash()
            await asyncio.sleep(LOAD_SECONDS / 4)

    async def _change_users_and_members(self, leader, slow):
        for password in ("old", "new"):
            await self._client_of(leader).ask(["ACL", "SETUSER", "app", "on", "resetpass", f">{password}"])
        await asyncio.wait([leader.loop.create_task(leader.process.control.add_learner("new", "new:1", 0))])
        await asyncio.sleep(0.5)
        expect("new" in slow.group.replica.peers.members, "the slow follower does not know the members")
        errors = [await self._client_of(slow).send([["AUTH", "app", password]]) for password in ("old", "new")]
        expect(errors[0] and not errors[1], "the slow follower does not know the password")

    def _client_of(self, node):
        way = {"streams": self.streams, "client_loop": self.client_loop, "replied": self.replied}
        return Client(SimpleNamespace(**way, running_node=lambda: node))

    async def _write(self):
        home = self.running_node()
        client = self._client_of(home)
        while self._is_loaded and not (self._is_stopped and home is self._first_leader):
            began = self.world.now
            errors = await client.send([["SET", f"key{next(self._numbers)}", VALUE]])
            seconds = self.world.now - began
            expect(not errors or home in self._lagging, f"a write fails: {errors}")
            bearable = MAX_WAIT_SECONDS * (3 if self._is_stopped else 1)
            expect(seconds <= bearable or self.scene == "slow leader", f"a write has waited {seconds:.1f} s")

    async def _watch(self):
        limit = most_unflushed_bytes(self.memtable_bytes)
        while self._is_loaded:
            await asyncio.sleep(0.05)
            ready = 0
            for node in filter(attrgetter("running"), self.nodes.values()):
                size = node.store.view.unflushed_bytes
                expect(size <= limit, f"{node.id} holds {size / limit:.2f} times its limit of unflushed changes")
                with node.loop.inside():
                    ready += node.process.readiness.judge().ok
            if self._stays is not None:
                expect(2 * ready > len(self.nodes), "no majority is ready")
                expect(self.leader() is self._stays, "there was an election")

    @staticmethod
    def _is_done(node):
        return not (node.store.view.unflushed or node.group.replica.engine.deleted.count)

    @staticmethod
    async def _until(is_done):
        while not is_done():  # noqa: ASYNC110  # there is no event
            await asyncio.sleep(0.05)
