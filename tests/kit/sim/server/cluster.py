"""The settings and the run of one seed that tests the whole server."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from random import Random
from zlib import crc32

from tests.kit.references.redis_server import Server
from tests.kit.sim.cluster import Result
from tests.kit.sim.forwarding import cluster as forwarding
from tests.kit.sim.node import SimNode
from tests.kit.sim.profile import Profile
from tests.kit.sim.search.judge import SearchJudge
from tests.kit.sim.search.searches import Searches
from tests.kit.sim.server import bloom_and_suggestions, large_ranges
from tests.kit.sim.server.administration import Administrator
from tests.kit.sim.server.caching import CachingClient
from tests.kit.sim.server.clients import READ_OF, WAITS, Client
from tests.kit.sim.server.commands import ROOMY_BYTES, Commands
from tests.kit.sim.server.documents import HOT_KEY, DocumentCommands
from tests.kit.sim.server.faults import FAULTS, AimedFaults
from tests.kit.sim.server.history import History
from tests.kit.sim.server.journals import DynamoDB, Journals, TransactionalKV, check_journals
from tests.kit.sim.server.judge import Judge
from tests.kit.sim.server.raw_batches import RawBatches
from tests.kit.sim.server.reference import reference
from tests.kit.sim.server.replies import succeeded
from tests.kit.sim.server.users import UserChanges
from tests.kit.sim.short_run import ShortRun
from tests.kit.sim.upgrades import OLD
from tests.kit.sim.violation import expect

FEATURES = {
    "scripts": 0.4,
    "functions": 0.08,
    "watch": 0.4,
    "large": 0.2,
    "databases": 0.4,
    "flushes": 0.5,
    "blocking": 0.25,
    "tracking": 0.25,
    "messages": 0.12,
    "encodings": 0.3,
    "disconnects": 0.35,
    "modes": 0.2,
    "previous format": 0.08,
    "dynamodb": 0.12,
    "grpc": 0.12,
}
"""What clients may do, with the share of the seeds in which they do it."""
DOCUMENT_SEEDS = range(1_000_000, 2_000_000)
"""All of these have JSON documents, and each tenth of the others."""
EXCHANGES = 24
"""How often the clients of a run send something, all together."""
QUIET_SECONDS = 8.0
"""After this time without faults, the nodes have noticed every broken connection."""


def draw(rng: Random) -> Profile:
    delay = rng.choice([0.0005, 0.002])
    return replace(
        forwarding.draw(rng),
        voters=3,
        delay_seconds=delay,
        think_seconds=2 * delay,
        disk_seconds=rng.choice([0.0001, 0.0001, 0.003]),
        flush_seconds=rng.choice([0.02, 4.0, 4.0]),
        faults=tuple(rng.choices(list(FAULTS), list(FAULTS.values()), k=rng.choice([0, 1, 1, 2, 3]))),
    )


class ServerCluster(ShortRun):
    only_search = False
    """Whether all clients are those of `tests.kit.sim.search`, so that no real server is needed."""

    def __init__(self, seed: int) -> None:
        rng = Random(f"server/{seed}")
        ranges = None if self.only_search else large_ranges.of_seed(seed)
        super().__init__(seed, replace(draw(rng), faults=ranges.faults) if ranges else draw(rng), rng)
        self.features = [name for name, share in FEATURES.items() if rng.random() < share]
        documents = DocumentCommands(seed) if seed % 10 == 4 or seed in DOCUMENT_SEEDS else None
        if seed in bloom_and_suggestions.SEEDS:
            documents = bloom_and_suggestions.BloomAndSuggestionCommands(seed)
        documents = None if ranges else documents
        modules = ["documents"] * bool(documents) + ["search"] * (self.only_search or seed % 25 == 24)
        modules += ["ranges"] * bool(ranges)
        if modules:  # they need the newest format
            self.features = [*(name for name in self.features if name != "previous format"), *modules]
        if self.only_search:
            self.features = [name for name in self.features if name in ("disconnects", "search")]
            documents = None
        if seed % 10 == 7 and not self.only_search:  # not drawn, so that a new example does not change the other seeds
            self.features.append("examples")
        self.features += ["administration"] * (seed % 10 == 3) + ["users"] * (seed % 10 == 8 and not self.only_search)
        self.world.turn_seconds = rng.choice([0.0001, 0.0003])
        if rng.random() < 0.4:  # short jobs are only suspended if both are tiny
            self.thresholds |= {"slice_ns": 0, "units_between_pauses": rng.choice([1, 2, 4])}
        elif "large" in self.features:  # large requests only share an entry if they share a turn
            self.thresholds.pop("slice_ns", None)
        if "large" not in self.features and rng.random() < 0.6:
            self.entry_bytes = ROOMY_BYTES
        self.thresholds |= ranges.thresholds if ranges else {}
        self.entry_bytes = max(self.entry_bytes, large_ranges.ENTRY_BYTES if ranges else 0)
        self.search = Searches(self) if "search" in self.features else None
        self.network.largest_entry_bytes = max(self.network.largest_entry_bytes, 4 * self.entry_bytes)
        self.large_bytes = int(self.entry_bytes * rng.uniform(0.2, 0.9))
        self.connects_redis_servers = any(one in self.features for one in ("tracking", "messages"))
        self.server = Server.REDIS_8 if rng.random() < 0.08 else Server.VALKEY
        """The reference. Some commands are only in Redis."""
        self.commands = Commands(rng, self.server, self.entry_bytes, documents, ranges)
        self.hot_keys = rng.sample([name for name in READ_OF if name != HOT_KEY], rng.randint(1, 3))
        if documents:
            self.hot_keys[0] = HOT_KEY
        if self.only_search:
            self.hot_keys = [b"to"]  # the model of search knows no other command of `Client`
        self.wait = rng.choice(WAITS)
        self.history = History()
        self.aimed_faults = AimedFaults(self)
        self._journals: list[Journals] = [DynamoDB(self)] * ("dynamodb" in self.features)
        self._older = rng.sample(self.founders, rng.randint(1, 2)) if rng.random() < 0.1 and not modules else []
        """These nodes run the previous release."""
        if "grpc" in self.features and self.entry_bytes >= TransactionalKV.LEAST_ENTRY_BYTES:
            self._journals.append(RawBatches(self) if seed % 2 and not self._older else TransactionalKV(self))
        self._clients: list[Client] = []
        self._exchanges_left = EXCHANGES

    def settings(self) -> str:
        return (
            f"{super().settings()}\nfeatures: {self.features}, older: {self._older}, compared with {self.server.value}"
        )

    def started(self, node: SimNode) -> None:
        self.history.listen_to(node)
        if self.commands.ranges:
            self.commands.ranges.started(self, node)

    # -- clients ------------------------------------------------------------------------------------------------------

    def running_node(self) -> SimNode:
        nodes = list(self.nodes.values())
        return self.rng.choice([node for node in nodes if node.running] or nodes)

    async def next_request(self, counted: bool = True) -> bool:
        """Let a client think, and return whether it may send another request."""
        await asyncio.sleep(self.rng.random() * self.profile.think_seconds)
        self._exchanges_left -= counted
        return self._exchanges_left >= 0

    def _start_client(self, node: SimNode, kinds: list[str], kind: type[Client] = Client) -> asyncio.Task[None]:
        self._clients.append(kind(self, node))
        return self.spawn(self._clients[-1].work(kinds))

    async def _work(self) -> None:
        leader = await self.serving(every_seconds=0.01)
        if self.search:
            await Client(self, leader).turn_on_modules()
        tasks = [] if self.only_search else await self._start_clients(leader)
        await asyncio.wait(tasks + (await self.search.start_clients() if self.search else []))

    async def _start_clients(self, leader: SimNode) -> list[asyncio.Task[None]]:
        await Client(self, leader).prepare()
        for journals in self._journals:
            await journals.prepare(leader)
        kinds = ["command", "change", "pipeline", "pipeline", "multi", "multi"]
        kinds += [
            kind
            for kind in ("scripts", "scripts", "functions", "watch", "watch", "large", "large", "modes", "examples")
            if kind in self.features
        ]
        tasks = [self._start_client(node, kinds) for node in (leader, *self.nodes.values())]
        tasks += [self.spawn(journals.work()) for journals in self._journals * 2]
        if self.search:
            tasks.append(self.search.start_in_other_keys())
        for feature, client in (("administration", Administrator), ("users", UserChanges)):
            if feature in self.features:
                tasks.append(self.spawn(client(self).work()))
        for node in (leader, self.running_node()):
            if "tracking" in self.features:
                tasks.append(self._start_client(node, ["cached_read"], CachingClient))
            if "messages" in self.features:
                self._clients.append(Client(self, node))
                tasks.append(self.spawn(self._clients[-1].subscribe()))
            if "blocking" in self.features:
                self._start_client(node, ["wait"])  # it may wait for ever
        return tasks

    # -- the run ------------------------------------------------------------------------------------------------------

    def _run(self) -> Result:
        server = None if self.only_search else reference(self.server)
        judge = (SearchJudge if self.search else Judge)(server, self.invariants.committed)
        if self.search:
            self.search.reset_process()
        for id in self.founders:
            node = self.add_node(id)
            if self.search:  # its clients choose deadlines by their own clock
                node.clock.wall = 0.0
            if "previous format" in self.features or (self.search and self.search.upgrades) or id in self._older:
                node.formats = OLD
            node.start()
        self._elect_early()
        self._finish(self._work(), "a client gets no reply")
        self._repair()
        if self.search:
            self.search.wait_for_upkeep()
        if self._judge(judge):
            self.counts["waited until the cluster was quiet"] += 1
            self.world.run_until(self.world.now + QUIET_SECONDS)
            overdue = self._judge(judge)
            expect(not overdue, overdue)
        self._compare_nodes()
        self.counts.update(judge.counts)
        requests = self.history.requests
        self.counts["Redis: outcome unknown"] = sum(one.unknown for one in requests)
        self.counts["Redis: nothing was done"] = sum(one.refused for one in requests)
        self.counts["requests with too many arguments"] = sum(b"too many arg" in (one.reply or b"") for one in requests)
        self.counts["scripts that lacked memory"] = sum(b"ScriptMemory" in (one.reply or b"") for one in requests)
        return replace(
            self._result(),
            operations=len(requests),
            digest=crc32(repr([one.reply for one in requests]).encode()),
            decided=True,
            commands=tuple(sorted({name for one in requests for name in succeeded(one.argv, one.reply, one.queue)})),
        )

    def _elect_early(self) -> None:
        """Waiting for the first election would be a tenth of the run. In a new cluster, nobody has a lease."""
        first, *others = self.nodes.values()
        self._wait(lambda: all(first.transport.connected(one.id) for one in others), 5.0, "no links", step=0.005)
        raw = first.group.replica.node
        raw._core.ticks_since_leader = raw._core.config.election_ticks
        first.loop.call_soon(raw.campaign)

    def _judge(self, judge: Judge) -> str:
        """Check the history and the data. Return what must still happen before the cluster is quiet."""
        self._finish(self._read_everything(), "the data cannot be read")
        for journals in self._journals:
            check_journals(journals.writes, journals.reads)
        judge.check(self.history.requests)
        for client in self._clients:
            judge.check_messages(client.connection.messages)
            self.counts["messages"] += len(client.connection.messages)
        connections = [client.connection for client in self._clients if client.connection.open]
        cached = [request for one in connections for request in (one.cache or {}).values()]
        self.counts["cached replies at the end"] = len(cached)
        return judge.overdue(cached, [request for one in connections for request in one.unanswered])

    async def _read_everything(self) -> None:
        reads = [] if self.only_search else [lambda node: Client(self, node).read_everything()]
        reads += [one.read for one in (*self._journals, self.search) if one]
        while reads:
            if await reads[-1](await self.serving()):
                reads.pop()

    def _compare_nodes(self) -> None:
        """Check that the nodes which have applied the same entries have the same data."""
        seen = {}
        for node in self.nodes.values():
            replica = node.group.replica
            if node.running and not (
                replica.view.forming or replica.view.inflight or replica.paused or replica.awaits_snapshot
            ):
                index, contents = replica.machine.index, self._contents(node)
                expect(seen.setdefault(index, contents) == contents, f"{node.id} has other data after {index} entries")
