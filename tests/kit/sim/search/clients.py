"""The clients of search. Each kind of request is a method."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

from tests.conformance.words import Words
from tests.kit.clients.resp import decode, words
from tests.kit.sim.node import SimNode
from tests.kit.sim.search import other_keys
from tests.kit.sim.server.commands import Script
from tests.kit.sim.server.connection import Connection
from tests.kit.sim.server.history import Request

if TYPE_CHECKING:
    from tests.kit.sim.server.cluster import ServerCluster

KINDS = {
    "searches": 9,
    "pipeline": 5,
    "multi": 3,
    "script": 2,
    "indexes": 2,
    "elsewhere": 1,
    "restore": 0.7,
    "drop_all": 0.3,
}
"""With their weights."""


class SearchClient:
    kinds = KINDS

    def __init__(self, cluster: ServerCluster, node: SimNode) -> None:
        self._cluster = cluster
        self._rng = cluster.search.rng
        self._workload = cluster.search.workload
        self._connection = Connection(cluster, node)

    async def work(self) -> None:
        cluster, rng = self._cluster, self._rng
        await self.select(self._workload.databases[0])
        while await cluster.search.next_request():
            if not self._connection.open:
                self._connection = Connection(cluster, cluster.running_node())
                await self.select(self._workload.databases[rng.random() < 0.1])
            [kind] = rng.choices(list(self.kinds), list(self.kinds.values()))
            cluster.counts[f"request of search: {kind}"] += 1
            await getattr(self, kind)()

    async def select(self, database: int, may_use_resp3: bool = True) -> bool:
        greeting = [words("SELECT", database), *[words("HELLO", 3)] * (may_use_resp3 and self._rng.random() < 0.3)]
        if not await self._connection.send(*map(Request, greeting)):
            self._connection.close()
        return self._connection.open

    def close(self) -> None:
        self._connection.close()

    async def search_other_keys(self) -> None:
        """Go on for as long as the other clients do."""
        cluster = self._cluster
        while await cluster.next_request(counted=False):
            if not self._connection.open:
                self._connection = Connection(cluster, cluster.running_node())
            await self.search_other_keys_once()

    async def search_other_keys_once(self) -> None:
        requests = await self.send(*[other_keys.search(self._rng, name) for name in other_keys.SCHEMAS])
        if any(other_keys.has_no_index(one.reply) for one in requests):
            await self.send(*other_keys.creations())
        await asyncio.sleep(0 if requests else 0.05)

    async def send(self, *commands: Words | Request, invites_faults: bool = False) -> list[Request]:
        """Return the requests if all were executed."""
        requests = [one if isinstance(one, Request) else Request(one, of_search=True) for one in commands]
        # The reports of the nodes could not tell equal requests apart.
        requests = list({tuple(one.argv): one for one in requests}.values())
        leader = self._cluster.leader()
        for request in requests if leader and leader.store.serving else ():
            request.leaders_time = leader.group.replica.node.term, leader.group.replica.clock.wall_ms()
        if not self._cluster.fault_schedule.over:
            self._cluster.aimed_faults.aim_at(self._connection, invites_faults)
        return requests if await self._connection.send(*requests) else []

    def _commands(self, most: int) -> list[Words]:
        workload, rng = self._workload, self._rng
        return [workload.write() if rng.random() < 0.7 else workload.search() for _ in range(rng.randint(1, most))]

    def _body(self) -> list[Words]:
        """The commands of a transaction or a script."""
        workload, rng, body = self._workload, self._rng, self._commands(6)
        if rng.random() < 0.15:
            at = rng.randrange(len(body))
            body[at:at] = workload.of_indexes()
        if rng.random() < 0.1:
            body = [words("SELECT", workload.databases[1]), *body, words("SELECT", workload.databases[0])]
        return [*body, workload.search()]

    def _script(self) -> Script:
        return Script("EVAL", self._body(), "pcall")

    # -- kinds of requests --------------------------------------------------------------------------------------------

    async def searches(self) -> None:
        """A follower answers these itself."""
        searches = [self._workload.search() for _ in range(self._rng.randint(1, 2))]
        await self.send(*searches, invites_faults=self._rng.random() < 0.2)

    async def pipeline(self) -> None:
        await self.send(*self._commands(6), invites_faults=self._rng.random() < 0.5)

    async def multi(self) -> None:
        queue = [self._script()] if self._rng.random() < 0.1 else []
        await self.send(Request([b"EXEC"], queue + self._body(), of_search=True), invites_faults=True)

    async def script(self) -> None:
        await self.send(self._script(), invites_faults=True)

    async def indexes(self) -> None:
        await self.send(*self._workload.of_indexes(), self._workload.search(), invites_faults=True)

    async def elsewhere(self) -> None:
        """Write, and search at once on a follower that hears of the write late."""
        cluster, workload, leader = self._cluster, self._workload, self._cluster.leader()
        follower = self._rng.choice([node for node in cluster.nodes.values() if node is not leader])
        other = SearchClient(cluster, follower)
        if await other.select(self._connection.database):
            if leader and follower is not self._connection.node:
                cluster.world.after(0.03, cluster.network.cut_links([(leader.id, follower.id)]))
            await self.send(workload.document(workload.key()))
            await other.send(workload.queries.everything(b"first"))
        other.close()

    async def restore(self) -> None:
        dumped = await self.send(words("DUMP", self._workload.key()))
        if dumped and isinstance(payload := decode(dumped[0].reply), bytes):
            await self.send(words("RESTORE", self._workload.key(), 0, payload, "REPLACE"))

    async def drop_all(self) -> None:
        """DD fails while the index is being filled, which the model learns from the reply. So it is in no transaction:
        without a reply, the judge can then try both outcomes."""
        commands = self._workload.drop("DD")
        if self._cluster.only_search and self._rng.random() < 0.3:
            commands = [words("FLUSHALL"), self._workload.create()]
        await self.send(*commands, invites_faults=True)


class ExtendedSearchClient(SearchClient):
    kinds = KINDS | {"default_dialect": 1.5}

    async def default_dialect(self) -> None:
        await self.send(self._workload.set_default_dialect(), self._workload.search(), invites_faults=True)

    async def drop_all(self) -> None:
        """FLUSHALL would also drop the index of `temporary`."""
        await self.send(*self._workload.drop("DD"), invites_faults=True)
