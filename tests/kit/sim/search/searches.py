"""The part of a run that concerns search: its settings, its clients and evictions, and the last reads."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from random import Random
from typing import TYPE_CHECKING

from elastickv.errors import KvError
from elastickv.redis_api.search import loading
from elastickv.redis_api.search.rows import catalog
from tests.kit.clients.resp import decode, words
from tests.kit.search.extended.workload import ExtendedWorkload
from tests.kit.search.thresholds import NAMES, small_thresholds
from tests.kit.search.workload import Workload
from tests.kit.sim.cluster import RECOVERY_SECONDS
from tests.kit.sim.node import SimNode
from tests.kit.sim.search.clients import ExtendedSearchClient, SearchClient
from tests.kit.sim.search.leftovers import unfinished_work
from tests.kit.sim.search.temporary import TemporaryIndexClient
from tests.kit.sim.search.upgrade import upgrade
from tests.kit.sim.server.history import Request
from tests.kit.sim.violation import InjectedMemoryError, expect

if TYPE_CHECKING:
    from tests.kit.sim.server.cluster import ServerCluster

DATABASES = (10, 11)
EXTENDED_SEEDS = range(2_000_000, 3_000_000)
"""All of these use the features of `search.extended`, and so does each third larger seed, as `make soak` draws them."""
ENTRY_BYTES = (16 << 10, 64 << 10, 1 << 20)
"""The manifest of an index must fit into an entry, and so must the rows of a document."""
SLICES = {(0, 2): 1, (0, 16): 2, (8000, 4): 6, (30_000, 4): 10, (4_000_000, 64): 14}
"""`slice_ns` and `units_between_pauses`, with their weights. With the least, a segment takes very many entries."""
_OF_DOCUMENTS = ("many_elements", "bytes_per_unit", "inline_bytes", "document_", "sorted_at_once")


def _cheaper(thresholds: dict[str, int], seed: int, rng: Random) -> dict[str, int]:
    """Most thresholds of other parts get their defaults. Replies are large, and tiny pieces of them take long."""
    kept = {
        name: value
        for name, value in thresholds.items()
        # With a generator for each name, a new threshold does not change the requests of every seed.
        if name.startswith(_OF_DOCUMENTS) or Random(f"kept {name}/{seed}").random() < 0.15
    }
    [(slice_ns, steps)] = rng.choices(list(SLICES), list(SLICES.values()))
    return kept | {"slice_ns": slice_ns, "units_between_pauses": steps}


class Searches:
    def __init__(self, cluster: ServerCluster) -> None:
        self._cluster = cluster
        self.rng = rng = Random(f"search/{cluster.seed}")
        now_ms = cluster.client_loop._clock.wall_ms
        seed = cluster.seed
        self._is_extended = cluster.only_search and (
            seed in EXTENDED_SEEDS or (seed > EXTENDED_SEEDS[-1] and seed % 3 == 0)
        )
        self.workload = (ExtendedWorkload if self._is_extended else Workload)(
            rng,
            now_ms,
            keys=rng.choice([5, 10, 10, 16]),
            most_fields=6,
            databases=DATABASES,
        )
        if cluster.only_search:
            cluster.thresholds = _cheaper(cluster.thresholds, cluster.seed, rng)
            cluster.entry_bytes = rng.choice(ENTRY_BYTES)
        if rng.random() < 0.9:
            others = {name: value for name, value in cluster.thresholds.items() if name not in NAMES}
            cluster.thresholds = others | small_thresholds(rng)
        cluster.entry_bytes = max(cluster.entry_bytes, ENTRY_BYTES[0])
        self.upgrades = cluster.only_search and cluster.seed % 5 == 3
        """Whether the nodes begin with the previous format."""
        self._evicts = rng.random() < 0.2
        self._exchanges_left = 12
        """If there are other clients, too."""

    def reset_process(self) -> None:
        """What earlier seeds have loaded must not change this run."""
        loading.load()
        catalog._DEFINITIONS.clear()

    # -- clients ------------------------------------------------------------------------------------------------------

    async def start_clients(self) -> list[asyncio.Task[None]]:
        cluster, workload = self._cluster, self.workload
        commands = [workload.document(key) for key in workload.keys]
        commands.insert(self.rng.choice([0, len(commands), len(commands)]), workload.create())
        while True:
            client = SearchClient(cluster, leader := await cluster.serving())
            if await client.select(DATABASES[0]) and await client.send(*commands, invites_faults=True):
                break
            commands = [workload.create()]
            await asyncio.sleep(0.05)
        client_type = ExtendedSearchClient if self._is_extended else SearchClient
        tasks = [cluster.spawn(client_type(cluster, node).work()) for node in (leader, *cluster.nodes.values())]
        if self._is_extended and cluster.seed % 2:
            tasks.append(cluster.spawn(TemporaryIndexClient(cluster).work()))
        return [*tasks, cluster.spawn(upgrade(cluster, self.rng))] if self.upgrades else tasks

    def start_in_other_keys(self) -> asyncio.Task[None]:
        return self._cluster.spawn(SearchClient(self._cluster, self._cluster.running_node()).search_other_keys())

    async def next_request(self) -> bool:
        cluster, leader = self._cluster, self._cluster.leader()
        if self._evicts and leader and self.rng.random() < 0.25:
            leader.loop.create_task(self._evict(leader, self.workload.key()))
        if cluster.only_search:
            return await cluster.next_request()
        await asyncio.sleep(self.rng.random() * cluster.profile.think_seconds)
        self._exchanges_left -= 1
        return self._exchanges_left >= 0

    async def _evict(self, node: SimNode, key: bytes) -> None:
        """Like a step of eviction, which would choose by the size of the real files."""
        state = node.process.redis.state

        def step(_: object) -> None:
            database = state.databases.numbered[DATABASES[0]]
            if database.evict(database.physical(key), volatile=False):
                request = Request([b"DEL", key], of_search=True, client="eviction", database=DATABASES[0])
                self._cluster.history.executed_by[node](request)
                self._cluster.counts["evicted documents"] += 1

        with suppress(KvError, InjectedMemoryError):
            await state.scheduler.execute(step)

    # -- the end ------------------------------------------------------------------------------------------------------

    def wait_for_upkeep(self) -> None:
        cluster, world = self._cluster, self._cluster.world
        deadline = world.now + RECOVERY_SECONDS
        while complaint := unfinished_work(cluster.leader()):
            expect(world.now < deadline, f"after {RECOVERY_SECONDS} s without faults, {complaint}")
            world.run_until(world.now + 0.1)

    async def read(self, leader: SimNode) -> bool:
        """Search all indexes. Return False if a node could not answer."""
        queries = self.workload.queries
        client = SearchClient(self._cluster, self.rng.choice([leader, self._cluster.running_node()]))
        if not self._cluster.only_search:
            await client.search_other_keys_once()
        for database in DATABASES:
            if not (await client.select(database) and (listed := await client.send(words("FT._LIST")))):
                return False
            for name in sorted(decode(listed[0].reply)):
                if not (requests := await client.send(queries.everything(name), queries.search(name))):
                    return False
                expect(not requests[0].reply.startswith(b"-"), f"at the end, a search gets {requests[0].reply}")
        return True
