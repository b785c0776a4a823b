"""The settings and the run of one seed under a lasting load."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from random import Random

from elastickv.redis_api.search import loading
from elastickv.redis_api.search.rows import catalog
from tests.kit.clients.resp import ErrorLine
from tests.kit.sim.cluster import RECOVERY_SECONDS
from tests.kit.sim.forwarding import cluster as forwarding
from tests.kit.sim.pressure.clients import Client
from tests.kit.sim.pressure.combined import Combined
from tests.kit.sim.pressure.loads import LOADS, Import
from tests.kit.sim.pressure.machines import PressureNode
from tests.kit.sim.pressure.other_apis import OTHER_LOADS, RawVersions
from tests.kit.sim.search.leftovers import unfinished_work
from tests.kit.sim.short_run import ShortRun
from tests.kit.sim.violation import expect

THRESHOLDS = {
    "slice_ns": (0, 0, 20_000, 4_000_000),
    "units_between_pauses": (4, 16, 64),
    "cleared_records": (4, 1000, 1000),
    "block_rows": (8, 32, 256, 256),
    "unsealed_blocks": (2, 24),
    "unmerged_segments": (1, 48),
    "merged_segments": (3, 8),
    "large_row_bytes": (1, 4096),
    "open_block_ns": (20_000_000, 10_000_000_000),
    "deleted_data_ns": (100_000_000, 60_000_000_000),
    "first_place_ns": (0, 20_000),
    "many_elements": (16, 4096),
    "filled_documents": (1, 64),
}
"""Only those of background work and jobs. With tiny buffers and pages, values of kilobytes would take minutes."""
MANY_INDEXES = 8
OTHER_KEYS = 150
"""So many keys exist when the indexes are created."""
LONG_READERS = 3
CHECK_SECONDS = 0.001
SINGLE_LOADS = (1, 2, 9)
"""Seeds with these remainders of a division by 11 press against a single limit. The others combine features."""


def draw(rng, voters):
    return replace(
        forwarding.draw(rng),
        voters=rng.choice(voters),
        delay_seconds=0.0005,
        disk_seconds=rng.choice([0.0001, 0.001]),
        max_append_bytes=1 << 20,
        faults=rng.choice([(), (), ("kill",), ("transfer",)]),
    )


class PressureCluster(ShortRun):
    def __init__(self, seed):
        rng = Random(f"pressure/{seed}")
        is_combined = seed % 11 not in SINGLE_LOADS
        super().__init__(seed, draw(rng, [1, 1, 1, 1, 3] if is_combined else [1, 1, 3]), rng)
        self._node_class = PressureNode
        self.thresholds = {name: rng.choice(choices) for name, choices in THRESHOLDS.items()}
        self.entry_bytes = self.network.largest_entry_bytes = 1 << 20
        self.streams.splitting = 0.0
        self.connects_redis_servers = self.tight_disks = False
        self.has_faults = bool(self.profile.faults) and self.profile.voters > 1
        self.indexes = rng.choice([0, 1, MANY_INDEXES])
        self.has_long_reads = rng.random() < 0.15
        self.drops_index = self.indexes > 0 and rng.random() < 0.25
        [kind] = rng.choices(list(LOADS), list(LOADS.values()))
        if is_combined:
            kind = Combined
        elif seed % 5 == 1:
            kind = Import
        elif seed % 5 == 4:
            kind, self.indexes, self.drops_index = OTHER_LOADS[seed // 5 % len(OTHER_LOADS)], 0, False
        self.load = kind(self, rng)
        self._is_loaded = False

    def settings(self):
        load = self.load
        return (
            f"{super().settings()}\n{load}, {self.indexes} indexes, long reads: {self.has_long_reads}, "
            f"writers: {[writer.style for writer in load.writers]}"
        )

    def started(self, node):
        node.process.redis.housekeeping.idle_seconds = 0.1 if self.load.lasts_seconds else 0.005
        node.process.redis.state.indexes.max_atomic_drop = 4
        if isinstance(self.load, OTHER_LOADS):
            purge = node.process.grpc.raw_purge
            purge.step, purge.idle_seconds = (2, 0.002) if isinstance(self.load, RawVersions) else (256, 0.1)
        if self.load.uses_grpc:
            node.loop.call_soon(node.process.grpc.scheduler.start)  # the simulation does not start the gRPC server

    def running_node(self):
        nodes = list(self.nodes.values())
        return self.rng.choice([node for node in nodes if node.running] or nodes)

    async def insist(self, client, *command, harmless=b"\0"):
        """Return the reply to a command that must succeed. It is repeated after the errors of an election."""
        while isinstance(reply := (await client.ask(command))[0], ErrorLine) and harmless not in reply.text:
            expect(not self.load.unexpected([reply.text]), f"{command[0]} fails: {reply}")
        return reply

    async def ask_node(self, node, request):
        """Run a coroutine on the loop of a node, and return its result; None if the process ends meanwhile."""
        loop = node.loop
        task = loop.create_task(request)
        while not task.done() and not loop.is_closed():  # noqa: ASYNC110  # no event reports the end of a process
            await asyncio.sleep(0.005)
        return task.result() if task.done() else None

    def _run(self):
        loading.load()  # what earlier seeds have loaded must not change this run
        catalog._DEFINITIONS.clear()
        for id in self.founders:
            self.add_node(id).formats = self.load.formats
            self.nodes[id].start()
        self._finish(self._work(), "the load does not end")
        self._repair()
        deadline = self.world.now + RECOVERY_SECONDS
        while complaint := self.unfinished_work():
            expect(self.world.now < deadline, f"{RECOVERY_SECONDS} s after the load, {complaint}")
            self.world.run_until(self.world.now + 0.05)
        self.counts[f"load: {type(self.load).__name__}, {self.indexes} indexes"] += 1
        return self._result()

    async def _work(self):
        await self.serving(every_seconds=0.01)
        operator = Client(self)
        await self.load.prepare(operator)
        self._is_loaded = True
        beside = [self._check_load(), *(self._read_long() for _ in range(LONG_READERS * self.has_long_reads))]
        if self.indexes and self.seed % 2 and not self.load.has_small_disks:
            beside.append(self._search())
        tasks = [self.spawn(work) for work in beside]
        if self.has_faults:
            tasks.append(self.spawn(self._cause_fault()))
        await self.load.run(operator)
        self._is_loaded = False
        await asyncio.wait(tasks)
        if self.drops_index and not self.load.has_small_disks:
            await self._drop_index(operator)

    async def enable_modules(self, operator):
        await self.insist(operator, "CONFIG", "SET", "json-and-search", "yes")
        for node in self.nodes.values():
            while not node.process.redis.state.routes.has_modules:  # noqa: ASYNC110  # no event reports this
                await asyncio.sleep(0.001)

    async def create_indexes(self, operator):
        await self.enable_modules(operator)
        schema = ["SCHEMA", "text", "TEXT", "NOSTEM", "n", "NUMERIC"]
        commands = [["FT.CREATE", f"i{n}", "PREFIX", 1, f"t{n}:", *schema] for n in range(self.indexes)]
        others = ["MSET", *(word for number in range(OTHER_KEYS) for word in (f"other{number}", 1))]
        earlier = [["HSET", f"t{number}:earlier", "n", 1] for number in range(0, self.indexes, 4)]
        expect(not await operator.send([others, *earlier, *commands]), "an index cannot be created")
        replies = await operator.ask(*(["FT.SEARCH", f"i{n}", "*", "LIMIT", 0, 0] for n in range(self.indexes)))
        expect(replies == [[int(n % 4 == 0)] for n in range(self.indexes)], f"the new indexes have found {replies}")
        await operator.ask(["DEL", *others[1::2]])

    async def _check_load(self):
        while self._is_loaded:
            if (leader := self.leader()) is not None and leader.store.serving:
                with leader.loop.inside():
                    self.load.check(leader)
            await asyncio.sleep(CHECK_SECONDS * (50 if self.load.lasts_seconds else 1))

    async def _read_long(self):
        client = Client(self)
        while self._is_loaded:
            await client.ask(["KEYS", "*"])
            await asyncio.sleep(0.2 if self.load.lasts_seconds else 0.01)

    async def _search(self):
        client = Client(self)
        while self._is_loaded:
            await client.ask(["FT.SEARCH", "i0", "@n:[0 5]", "NOCONTENT"])
            await asyncio.sleep(0.5 if self.load.lasts_seconds else 0.01)

    async def _cause_fault(self):
        await self.load.moment_of_fault()
        leader = await self.serving()
        self.counts[f"fault: {self.profile.faults[0]}"] += 1
        getattr(self.faults, self.profile.faults[0])(leader, 0.5)

    async def _drop_index(self, operator):
        await self.insist(operator, "CONFIG", "SET", "maxmemory", 0)
        keys = [f"t0:dropped{number}" for number in range(20)]
        for key in keys[::10]:  # some are in a segment by now
            await self.insist(operator, "HSET", key, "n", 0)
        await operator.ask(*(["HSET", key, "n", 1] for key in keys))
        writer = self.spawn(self._write_after_drop(keys[:3]))
        [reply] = await operator.ask(["FT.DROPINDEX", "i0", "DD"])
        is_done = not isinstance(reply, ErrorLine)
        expect(is_done or self.has_faults, f"FT.DROPINDEX fails: {reply}")
        if not is_done:
            await self.insist(operator, "FT.DROPINDEX", "i0", "DD", harmless=b" index")
        staying = await writer
        while (left := set(await self.insist(operator, "KEYS", "t0:*"))) != staying:
            expect(staying <= left, f"FT.DROPINDEX with DD has deleted {sorted(staying - left)}")
            expect(not is_done, f"FT.DROPINDEX with DD has left {len(left - staying)} documents")
            await asyncio.sleep(0.05)

    async def _write_after_drop(self, keys):
        """Write documents again as soon as the index is dropped, and maybe change the leader."""
        client = Client(self)
        await client.ask(*(["SET", f"beside{number}", 1] for number in range(10)))
        while b"i0" in await self.insist(client, "FT._LIST"):  # noqa: ASYNC110  # no event reports this
            await asyncio.sleep(0.001)
        if self.has_faults and self.seed % 2:
            self.faults.transfer(await self.serving(), 0.5)
        for key in keys:
            await self.insist(client, "HSET", key, "n", 1)
        return {key.encode() for key in keys}

    def unfinished_work(self):
        leader = self.leader()
        if leader is None or not leader.store.serving:
            return "no leader serves"
        for chore, backlog in leader.backlogs().items():
            return f"{chore.name} has a backlog of {backlog} {chore.unit}"
        return unfinished_work(leader)
