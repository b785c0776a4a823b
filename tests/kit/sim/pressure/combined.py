"""A load that combines the features of its seed (`features`). It has these phases:

| phase | what happens | what must hold |
|---|---|---|
| First data | Clients write without a limit. Then the nodes may get the new release. | |
| Little room | The limits are set just above the data, and background work becomes due. | No refusal, no eviction. |
| Full cache | With a policy that evicts, one client writes one value at a time. | No more is evicted than needed. |
| Filling | The limits rise by `ROOM_BYTES`, and all clients write beyond them. | No OOM while the data fit. |
| Relief | Data expire or are deleted, and the other program comes and goes. | The cluster becomes writable. |
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from dataclasses import replace
from math import inf

from elastickv.errors import KvError
from elastickv.formats import SUPPORTED
from elastickv.redis_api.values.eviction import NO_EVICTION
from tests.kit.clients.resp import ErrorLine
from tests.kit.sim.pressure.features import draw_features
from tests.kit.sim.pressure.loads import Load
from tests.kit.sim.pressure.machines import RESERVE_BYTES
from tests.kit.sim.pressure.other_apis import DynamoClient
from tests.kit.sim.pressure.writers import DIMENSIONS, LARGE_KINDS, RAW_KEYS, TTL_SECONDS, Writer, careful_writer
from tests.kit.sim.upgrades import OLD
from tests.kit.sim.violation import expect

QUICK_RETRY_NS = 100_000_000
"""With this `room_retry_ns`, work that waits for room is reported after a second."""
THRESHOLDS = {
    "block_rows": (4, 8, 8, 20),
    "string_bytes": (8192,),
    "expired_bytes": (RESERVE_BYTES // 128,),  # the ratio of the defaults
    "room_retry_ns": (QUICK_RETRY_NS, 1_000_000_000),
    "least_history_ns": (100_000_000, 5_000_000_000),
    "debt_records": (0, 1000),
    "debt_wait_ns": (0, 100_000_000),
    "longest_wait_ns": (10_000_000, 1_000_000_000),
}
FIRST_DOCUMENTS = 24
FIRST_OTHER_KEYS = 8
FIRST_ITEMS = 10
CACHED_WRITES = 6
ROOM_BYTES = RESERVE_BYTES
FITTING_BYTES = 2 * ROOM_BYTES // 5
"""So much live data certainly fit. A full disk needs a quarter of the reserve more to recover, and the log a little."""
PAGE_ERROR_BYTES = 32 << 10
"""Without eviction, memory is counted in pages, whose number varies even if the data stay the same."""
PROBE_SECONDS = 0.1
SPACE_CHECK_SECONDS = 0.75
"""After this time, a node has noticed that its disk has less space."""
WARNING_SECONDS = 15.0
"""The backlog of rewriting only ends when the last new rows are sealed, which may take `open_block_ns`."""
WRITABLE_SECONDS = 20.0
SCHEMA = ("SCHEMA", "text", "TEXT", "n", "NUMERIC", "v", "VECTOR", "FLAT", 6)
SCHEMA += ("TYPE", "FLOAT32", "DIM", DIMENSIONS, "DISTANCE_METRIC", "L2")


def _silent_chores(leader):
    """Return the names of the chores that have a backlog, and of which no warning speaks."""
    with leader.loop.inside():
        warnings = str([str(warning) for scheduler in leader.process.schedulers for warning in scheduler.warnings()])
    return [chore.name for chore in leader.backlogs() if chore.name not in warnings]


class Combined(Load):
    lasts_seconds = uses_grpc = True
    raw_retention_seconds = 1800.0

    def __init__(self, cluster, rng):
        super().__init__(cluster, rng)
        features = self.features = draw_features(rng)
        self.has_small_disks = features.small_disk or features.other_program
        self.formats = OLD if features.upgrade else SUPPORTED
        self.stream_view = rng.choice(["KEYS_ONLY", "NEW_IMAGE", "NEW_AND_OLD_IMAGES"])
        cluster.indexes, cluster.drops_index = features.indexes, False
        cluster.entry_bytes = RESERVE_BYTES // 2  # the ratio of the defaults
        cluster.profile = replace(cluster.profile, flush_seconds=1.0)
        cluster.thresholds |= {name: rng.choice(choices) for name, choices in THRESHOLDS.items()}
        self._phase_of_fault = rng.choice([self._leave_little_room, self._fill, self._relieve])
        self._fault_is_due = asyncio.Event()
        self._first_data = []
        self._data = []
        """What was written after the limits were set."""
        self._first_memory_bytes = self._disk_room_bytes = 0

    def __str__(self):
        return f"{self.features}, {self.stream_view}"

    async def prepare(self, operator):
        cluster, features = self.cluster, self.features
        await cluster.enable_modules(operator)
        await cluster.insist(operator, "CONFIG", "SET", "maxmemory-policy", features.policy or NO_EVICTION)
        for number in range(features.indexes):
            await cluster.insist(operator, "FT.CREATE", f"i{number}", "PREFIX", 1, f"t{number}:", *SCHEMA)
        if features.streams:
            stream = {"StreamEnabled": True, "StreamViewType": self.stream_view}
            await DynamoClient(cluster).prepare(StreamSpecification=stream)
        await self._write_first_data(operator)
        await self._settle()
        if features.upgrade:
            await self._install_new_release()
        await self._measure_first_data()

    async def moment_of_fault(self):
        await self._fault_is_due.wait()
        await self.cluster.wait_for_replies(self.rng.randint(1, 10), 0.5)

    async def run(self, operator):
        for phase in (self._leave_little_room, self._write_to_full_cache, self._fill, self._relieve):
            self.cluster.note("", "phase", phase.__name__)
            if phase == self._phase_of_fault:
                self._fault_is_due.set()
            await phase(operator)
        # Work that needs space may keep its backlog until now.
        await self.cluster.insist(operator, "CONFIG", "SET", "maxmemory", 0)
        for node in self.cluster.nodes.values():
            node.disk_bytes = inf

    # first data

    def _other_kinds(self):
        kinds = LARGE_KINDS if self.features.large_values else [Writer.string]
        return kinds + [Writer.stream] * self.features.streams

    async def _write_first_data(self, operator):
        features = self.features
        others = self.rng.choices(self._other_kinds(), k=FIRST_OTHER_KEYS)
        kinds = [Writer.document] * (FIRST_DOCUMENTS if features.indexes else 2) + others
        kinds += [Writer.raw_version] * (RAW_KEYS * features.history) + [Writer.lasting_item] * (
            FIRST_ITEMS * features.streams
        )
        self._first_data = await asyncio.gather(*(kind(careful_writer(self)) for kind in kinds))
        expect(not any(datum.refusal for datum in self._first_data), "a write is refused without a limit")
        await self.cluster.insist(operator, "SET", "probe", 0)

    async def _settle(self):
        while self.cluster.unfinished_work():  # noqa: ASYNC110  # no event reports this
            await asyncio.sleep(0.05)

    async def _install_new_release(self):
        def restart_all():
            for node in self.cluster.nodes.values():
                node.crash()
                node.formats = SUPPORTED
            for node in self.cluster.nodes.values():
                node.start()

        self.cluster.world.after(0, restart_all)
        await asyncio.sleep(0.001)
        await self.cluster.serving()

    # little room

    async def _set_limits(self, operator, memory_room_bytes, disk_room_bytes):
        """Leave so much room beside the first data."""
        if self.features.small_disk:
            for node in self.cluster.nodes.values():
                if node.disk_bytes == inf:
                    node.shrink_disk(disk_room_bytes)
                else:
                    node.disk_bytes += disk_room_bytes - self._disk_room_bytes
            self._disk_room_bytes = disk_room_bytes
            self._equalize_disks()
        if self.features.policy:
            maxmemory = self._first_memory_bytes + memory_room_bytes
            await self.cluster.insist(operator, "CONFIG", "SET", "maxmemory", maxmemory)

    def _equalize_disks(self):
        """A node may still have had old log files. A leader with a much larger disk would fill those of the others."""
        sizes = [node.disk_bytes for node in self.cluster.nodes.values()]
        if max(sizes) - min(sizes) > RESERVE_BYTES // 4:
            for node in self.cluster.nodes.values():
                node.disk_bytes = max(sizes)

    async def _measure_first_data(self):
        nodes = self.cluster.nodes.values()
        for node in nodes:
            await self.cluster.ask_node(node, node.control.snapshot())  # it flushes, and truncates the log
        leader = await self.cluster.serving()
        with leader.loop.inside():
            self._first_memory_bytes = leader.process.redis.state.memory.used()
        if not self.features.evicts:
            self._first_memory_bytes = max(node.store.used_bytes() for node in nodes) + PAGE_ERROR_BYTES

    async def _leave_little_room(self, operator):
        cluster, features, rng = self.cluster, self.features, self.rng
        share = rng.choice([0.04, 0.04, 0.1, 0.3, 1.0])
        await self._set_limits(operator, int(share * self._first_memory_bytes), int((0.25 + share / 2) * RESERVE_BYTES))
        await asyncio.sleep(SPACE_CHECK_SECONDS * features.small_disk)
        keys = set(await cluster.insist(operator, "KEYS", "*"))
        if features.upgrade:
            await self._finalize()
        if features.indexes and rng.random() < 0.3:  # their segments are written again
            deleted = [datum.key for datum in self._first_data[:FIRST_DOCUMENTS:8]]
            await cluster.insist(operator, "DEL", *deleted)
            keys.difference_update(key.encode() for key in deleted)
        # A new index is a client's order, and may evict.
        fills_index = not features.evicts and rng.random() < 0.25
        fills_table = not features.evicts and features.streams and not cluster.has_faults and rng.random() < 0.5
        if fills_index:
            await cluster.insist(operator, "FT.CREATE", "late", "PREFIX", 1, "t", *SCHEMA, harmless=b"exists")
        if fills_table:
            await DynamoClient(cluster).create_index()
        await self._probe(operator, 15 if features.indexes or fills_index or fills_table else 2)
        evicted = keys.difference(await cluster.insist(operator, "KEYS", "*"))
        expect(not evicted, f"background work alone has evicted {len(evicted)} keys")
        if cluster.thresholds["room_retry_ns"] == QUICK_RETRY_NS:
            await self._expect_end_or_warning()
        if fills_index:
            await cluster.insist(operator, "FT.DROPINDEX", "late", harmless=b" index")
        if fills_table:
            await DynamoClient(cluster).delete_index()

    async def _probe(self, operator, count):
        """Send writes that add no data."""
        for number in range(count):
            errors = self.unexpected(await operator.send([["SET", "probe", number]]))
            expect(not errors, f"background work alone has made the cluster refuse a write: {errors[:1]}")
            await asyncio.sleep(PROBE_SECONDS)

    async def _expect_end_or_warning(self):
        deadline = self.cluster.world.now + WARNING_SECONDS
        while names := _silent_chores(await self.cluster.serving()):
            expect(self.cluster.world.now < deadline, f"{names} neither end nor give a warning")
            await asyncio.sleep(PROBE_SECONDS)

    async def _finalize(self):
        while (leader := await self.cluster.serving()).group.replica.view.format_version < SUPPORTED.newest:
            with suppress(KvError):  # the leader has not heard from all members yet
                await self.cluster.ask_node(leader, leader.control.finalize_upgrade())
            await asyncio.sleep(0.05)

    # a full cache

    async def _write_to_full_cache(self, operator):
        """Of the keys that a write evicts, all but the largest must be too small to make room for it."""
        cluster, features = self.cluster, self.features
        if not features.evicts or (features.policy.startswith("volatile") and not features.key_ttls):
            return
        await self._set_limits(operator, self._first_memory_bytes // 25, ROOM_BYTES)
        writer, kinds = careful_writer(self), self._other_kinds()
        keys = await self._keys_after_eviction(operator)
        for kind in self.rng.choices(kinds, k=CACHED_WRITES):
            excused_bytes = await self._garbage_of_indexes()
            self._data.append(written := await kind(writer))
            expect(b"OOM" not in written.refusal, f"a cache with keys to evict answers {written.refusal}")
            before, keys = {*keys, written.key}, await self._keys_after_eviction(operator)
            evicted = before - keys
            sizes = sorted(datum.least_bytes for datum in (*self._first_data, *self._data) if datum.key in evicted)
            cluster.counts["writes that have evicted"] += bool(sizes)
            expect(
                sum(sizes[:-1]) <= written.most_bytes + excused_bytes // 2,
                f"one write of at most {written.most_bytes} bytes has evicted keys with {sizes} bytes",
            )

    async def _garbage_of_indexes(self):
        """Until they are sealed, removals count up to twice (`tallies`), so eviction may have to catch up by half."""
        leader = await self.cluster.serving()
        with leader.loop.inside():
            return leader.process.redis.state.indexes.reclaimable_bytes()

    async def _keys_after_eviction(self, operator):
        is_due = True
        while is_due:
            await asyncio.sleep(0.02)
            leader = await self.cluster.serving()
            redis = leader.process.redis
            is_due = redis.housekeeping.eviction in leader.backlogs() and redis.state.memory.eviction.possible
        return {key.decode() for key in await self.cluster.insist(operator, "KEYS", "*")}

    # filling

    def _draw_mix(self):
        """Return kinds of writes, each with the TTL of its key, and their weights. Often one of them dominates."""
        features, rng = self.features, self.rng
        groups = [[Writer.document if features.indexes else Writer.string], self._other_kinds()]
        mix = [(group, 0) for group in groups] + [(group, TTL_SECONDS) for group in groups if features.key_ttls]
        if features.field_ttls:
            kinds = [Writer.expiring_hash, Writer.expiring_document, Writer.document_with_expiring_field]
            mix += [([kind], 0) for kind in kinds]
        mix += [([Writer.expiring_item, Writer.expiring_item, Writer.lasting_item], 0)] * features.streams
        mix += [([Writer.raw_key], 0), ([Writer.raw_version], 0)] * features.history
        skew = rng.choice([1, 16, 64])
        return mix, [rng.random() ** skew for _ in mix]

    async def _fill(self, operator):
        features, rng = self.features, self.rng
        await self._set_limits(operator, rng.choice([1, 1, 2]) * ROOM_BYTES, ROOM_BYTES)
        mix, weights = self._draw_mix()
        is_refused_at_last = features.small_disk or (features.policy and not features.evicts)
        most_writes = 150 if is_refused_at_last else 75 if features.policy else 15

        async def write(writer):
            while self.written < most_writes:
                self.written += 1
                [(kinds, writer.ttl_seconds)] = rng.choices(mix, weights)
                self._data.append(written := await rng.choice(kinds)(writer))
                if self.unexpected([written.refusal] if written.refusal else []):
                    self._check_refusal(written.refusal)
                    return
                if features.policy == NO_EVICTION:  # the limit is only checked ten times a second
                    await asyncio.sleep(0.02)

        await asyncio.gather(*(write(Writer(self, client)) for client in self.writers))

    def _check_refusal(self, refusal):
        features = self.features
        self.cluster.counts["writers that were refused"] += 1
        if b"OOM" in refusal:
            has_only_keys = not features.streams and not features.history
            expect(not (features.policy.startswith("allkeys") and has_only_keys), f"a cache answers {refusal}")
            written_bytes = self.written * max(datum.most_bytes for datum in self._data)
            expect(features.history or written_bytes > FITTING_BYTES, f"{refusal} after {written_bytes} bytes")

    # relief

    async def _relieve(self, operator):
        cluster = self.cluster
        expired_at = cluster.world.now + TTL_SECONDS * any(datum.bytes_after_ttl is not None for datum in self._data)
        if self.features.other_program:
            await self._take_space()
            deletes_at_once = self.rng.random() < 0.5
            await (self._delete_until_data_fit() if deletes_at_once else asyncio.sleep(0.5))
            for node in cluster.nodes.values():
                node.left_by_other_program = inf
        await self._delete_until_data_fit()
        live_bytes = sum(datum.live_bytes for datum in self._data)
        if live_bytes > FITTING_BYTES:
            cluster.counts["runs whose stream records may not fit"] += 1
            return
        await asyncio.sleep(expired_at - cluster.world.now)
        await self._expect_lasting_recovery(operator, live_bytes)

    async def _take_space(self):
        """The program takes space no faster than the nodes notice it."""
        for reserves in (0.95, 0.6) if self.features.small_disk else (4, 0.95, 0.6):
            for node in self.cluster.nodes.values():
                node.take_space(int(reserves * RESERVE_BYTES))
            await asyncio.sleep(SPACE_CHECK_SECONDS)

    async def _delete_until_data_fit(self):
        """Delete as little as possible, so that the space of expired data and of history is needed, too."""
        excess = sum(datum.live_bytes for datum in self._data) - FITTING_BYTES
        for datum in self.rng.sample(self._data, len(self._data)):
            if excess > 0 and datum.live_bytes > datum.lasting_bytes:
                await datum.delete()
                excess -= datum.live_bytes - datum.lasting_bytes
                datum.most_bytes, datum.bytes_after_ttl = datum.lasting_bytes, None

    async def _expect_lasting_recovery(self, operator, live_bytes):
        deadline, accepted = self.cluster.world.now + WRITABLE_SECONDS, 0
        while accepted < 3:
            [reply] = await operator.ask(["SET", "probe", 0])
            accepted = 0 if isinstance(reply, ErrorLine) else accepted + 1
            expect(
                accepted or self.cluster.world.now < deadline,
                f"the cluster still refuses writes, although at most {live_bytes} new bytes are live: {reply}",
            )
            await asyncio.sleep(2 * PROBE_SECONDS)
