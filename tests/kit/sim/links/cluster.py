"""The settings and the run of one seed that tests links and readiness."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from random import Random

from tests.kit.sim.cluster import Result
from tests.kit.sim.forwarding.cluster import draw
from tests.kit.sim.links.clients import PATIENCE_SECONDS, Client, caching, use_everything, within
from tests.kit.sim.links.faults import FAULTS, HIDDEN, PARTIAL, PASSING, SILENCING
from tests.kit.sim.node import SimNode
from tests.kit.sim.profile import ELECTION_SECONDS
from tests.kit.sim.short_run import ShortRun
from tests.kit.sim.violation import expect

NOTICE_SECONDS = 2.5
"""So long after a fault, a node may still be wrong about being ready."""
LARGE_PACKETS_SECONDS = 7.0
"""The same in addition, because large pings are rare."""
STEADY_SECONDS = 1.0
"""A node that has been ready for so long, in the same term, must serve."""
RETURN_SECONDS = 8.0


class LinksCluster(ShortRun):
    judges_readiness = True

    def __init__(self, seed: int, faults: tuple[str, ...] = (), at_leader: bool | None = None) -> None:
        """`faults` and `at_leader` replace what the seed would choose."""
        rng = Random(f"links/{seed}")
        drawn = [*rng.sample(list(HIDDEN), rng.randint(0, 1)), rng.choice([*SILENCING, *PASSING, *PARTIAL, *PARTIAL])]
        profile = replace(
            draw(rng), voters=rng.choice([3] * 8 + [4, 5]), request_seconds=3.0, faults=faults or tuple(drawn)
        )
        super().__init__(seed, profile, rng)
        self.thresholds, self.entry_bytes = {}, 16 << 10
        self._at_leader = rng.random() < 0.4 if at_leader is None else at_leader
        self._subscribers: dict[SimNode, Client] = {}

    def _run(self) -> Result:
        for id in self.founders:
            self.add_node(id).start()
        self._finish(self._work(), "no node stays ready")
        return self._result()

    async def _work(self) -> None:
        nodes, last = list(self.nodes.values()), self.profile.faults[-1]
        await self._become_ready(nodes)
        await self._subscribe(nodes)
        caches = [await caching(node, "cached") for node in nodes]
        leader = await self.serving()
        victim = leader if self._at_leader else self.rng.choice([node for node in nodes if node is not leader])
        worker = Client(victim)
        worker.send("BLPOP jobs 0")
        await asyncio.sleep(0.5 + self.rng.random() / 2)
        for kind in self.profile.faults:
            self.note(victim.id, "fault", kind)
            self.counts[f"fault: {kind}"] += 1
            FAULTS[kind](self, victim)

        await asyncio.sleep(ELECTION_SECONDS)
        pushed = last in SILENCING and victim is not leader
        if pushed:
            producer = await Client(leader).ask("RPUSH jobs job", ":1")
            await producer.ask("LLEN jobs", ":")
            expect(":1" in producer.received, f"an element went to a client of the silent node {victim.id}")
        await asyncio.sleep(NOTICE_SECONDS - ELECTION_SECONDS + LARGE_PACKETS_SECONDS * (last == "large_packets"))
        if last not in PARTIAL:
            await self._become_ready([node for node in nodes if last in PASSING or node is not victim])
        await self._check_caches(await self._use_ready_nodes(), caches)

        self._repair()
        if not victim.running:
            victim.start()
        await self._become_ready(nodes)
        await self._use_ready_nodes()
        if pushed and last != "power_loss":
            await worker.gets("job\r\n", "the element that was pushed while the node was silent")

    def _is_ready(self, node: SimNode) -> bool:
        return node.up and node.process.readiness.judge().ok

    async def _become_ready(self, nodes: list[SimNode]) -> None:
        ready = await within(RETURN_SECONDS, lambda: all(map(self._is_ready, nodes)))
        expect(
            ready, f"nodes do not become ready: { {one.id: one.process.readiness.judge().reasons for one in nodes} }"
        )

    async def _steady_nodes(self) -> list[SimNode]:
        """Wait until some nodes have been ready for STEADY_SECONDS, and return them."""
        while True:
            nodes, terms = list(self.nodes.values()), len(self.invariants.leaders)
            for _ in range(5):
                await asyncio.sleep(STEADY_SECONDS / 5)
                nodes = list(filter(self._is_ready, nodes))
            if nodes and terms == len(self.invariants.leaders):
                return nodes

    async def _subscribe(self, nodes: list[SimNode]) -> list[Client]:
        """A subscriber stays as long as its node keeps the connection."""
        for node in nodes:
            if node not in self._subscribers or not self._subscribers[node].open:
                self._subscribers[node] = await Client(node).ask("SUBSCRIBE news", "subscribe")
        return [self._subscribers[node] for node in nodes]

    async def _use_ready_nodes(self) -> list[SimNode]:
        ready = await self._steady_nodes()
        self.note("", "ready nodes", [node.id for node in ready])
        self.counts["nodes that were ready"] += len(ready)
        self.counts["nodes that were not ready"] += len(self.nodes) - len(ready)
        subscribers = await self._subscribe(ready)
        await asyncio.gather(*(use_everything(node, ready, subscribers) for node in ready))
        return ready

    async def _check_caches(self, ready: list[SimNode], caches: list[Client]) -> None:
        def stale() -> list[str]:
            return [one.node.id for one in caches if one.open and one.node.up and "invalidate" not in one.received]

        await Client(ready[0]).ask("SET cached new", "+OK")
        expect(await within(PATIENCE_SECONDS, lambda: not stale()), f"clients of {stale()} keep an old value")
