"""Three Redis servers over fake stores with the same data. The test decides which node is the leader."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from elastickv.config import RedisSettings
from elastickv.kv.ports import Leader
from elastickv.observability.status import MemberStatus
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.socket_client import SocketClient, connected
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.eventually import eventually
from tests.kit.fakes.store import FakeStore
from tests.kit.ports import free_port

RAFT = {"n1": "10.0.0.1:50051", "n2": "10.0.0.2:50051", "n3": "10.0.0.3:50051"}
MEMBERS = tuple(MemberStatus(name, address, True, name, name == "n1") for name, address in RAFT.items())


class RedisCluster:
    """At first n1 is the leader."""

    def __init__(self, settings: RedisSettings | None = None, request_timeout: float = 1.0) -> None:
        self._stopped = {}
        self.ports = {name: free_port() for name in RAFT}
        redis_map = {RAFT[name]: f"127.0.0.1:{port}" for name, port in self.ports.items()}
        self.nodes = {
            name: RedisNode(
                node_id=name,
                redis_map=redis_map,
                settings=settings,
                port=port,
                request_timeout=request_timeout,
            )
            for name, port in self.ports.items()
        }
        stores = [node.store for node in self.nodes.values()]
        for store in stores:
            store.engine.data = stores[0].engine.data
            store.view.use_flushed(store.engine)
            store.followers = [other for other in stores if other is not store]
        self.lead("n1")

    def lead(self, name: str | None) -> None:
        """Make this node the leader; with None there is no leader."""
        leader = None if name is None else Leader(name, RAFT[name])
        for one, node in self.nodes.items():
            node.store.change(serving=one == name, leader=leader)
            node.store.applied.term += name is not None
            for hook in node.store.hooks.on_serving if one == name else node.store.hooks.on_not_serving:
                hook()
            node.control.become()

    def store(self, name: str) -> FakeStore:
        return self.nodes[name].store

    async def start(self) -> None:
        for name in self.nodes:
            self._join(name)
        for node in self.nodes.values():
            await node.server.start()
        await self.linked()
        for node in self.nodes.values():
            node.server._sentinel_events.update()  # before a test subscribes to all channels

    def _join(self, name):
        node = self.nodes[name]
        node.control.become(members=MEMBERS)
        for other in self.nodes:
            if other != name and other not in node.network.links:
                self.link("connect", name, other)

    def link(self, action, name, *others, **options):
        """Call this method of `FakeNetwork` for the links of a node with the others; by default with all."""
        for other in others or [one for one in self.nodes if one != name]:
            getattr(self.nodes[name].network, action)(self.nodes[other].network, **options)

    def suspend(self, name, command):
        """Make a command a job on this node. Return two events: it has begun, and it may go on."""
        route = self.nodes[name].server.router.find([command])
        handler, begun, go_on = route.handler, asyncio.Event(), asyncio.Event()

        def work(call):
            self.store(name).clock.step_ns = THRESHOLDS.slice_ns // 8
            call.view.before_change(1_000_000)
            begun.set()
            while not go_on.is_set():
                call.view.pause()
            return handler(call)

        route.handler = work
        return begun, go_on

    async def linked(self):
        """Wait until each node knows the subscriptions of all others."""

        def confirmed(node):
            return sum(link.confirmed for link in node.server.state.pubsub.links.values())

        await eventually(lambda: all(confirmed(node) == len(self.nodes) - 1 for node in self.nodes.values()))

    async def restart(self, name: str, settings: RedisSettings | None = None) -> None:
        """Start a follower again, by default with the same flags."""
        if name in self.nodes:
            await self.stop(name)
        old = self._stopped.pop(name)
        facts = old.server.state.facts
        self.nodes[name] = RedisNode(
            node_id=name,
            redis_map=facts.redis_map,
            settings=settings or old.server.state.settings,
            store=old.store,
            port=self.ports[name],
        )
        self._join(name)
        await self.nodes[name].server.start()

    async def stop(self, *names: str) -> None:
        for name in names or list(self.nodes):
            await self.nodes[name].stop()
            self.link("disconnect", name)
            self._stopped[name] = self.nodes.pop(name)

    @asynccontextmanager
    async def client(self, name: str) -> AsyncIterator[SocketClient]:
        """A client of this node, authenticated if there is a password."""
        async with connected(self.ports[name]) as client:
            password = self.nodes[name].server.state.require_pass.decode()
            if password:
                await client.ask(f"AUTH {password}", "+OK")
            yield client
