"""A node's Redis server on a free loopback port over a fake store, for tests and measurements."""

from __future__ import annotations

import random
import secrets
from collections.abc import Mapping
from dataclasses import replace
from types import MappingProxyType

from elastickv.config import Address, RedisSettings
from elastickv.kv.hooks import Hooks
from elastickv.process.budget import Budget
from elastickv.process.tasks import cancel
from elastickv.redis_api.execution.state import NodeFacts
from elastickv.redis_api.server import RedisServer
from elastickv.redis_api.values.database import Databases
from elastickv.relay import Relay
from elastickv.transport.packets import PacketStream
from elastickv.transport.settings import TransportSettings
from tests.kit.fakes.control import FakeControl, healthy_status
from tests.kit.fakes.network import FakeNetwork
from tests.kit.fakes.relay import RelayPort
from tests.kit.fakes.store import FakeStore


class RedisNode:
    """A Redis server with fake versions of the other parts of a node."""

    def __init__(
        self,
        *,
        node_id: str = "n1",
        redis_map: Mapping[str, str] | None = None,
        settings: RedisSettings | None = None,
        store: FakeStore | None = None,
        request_timeout: float = 1.0,
        port: int = 0,
    ) -> None:
        self.store = store or FakeStore()
        self.store.hooks = Hooks()  # without those of a former server
        self.store.budget = Budget()
        self.store.request_timeout = request_timeout
        self.control = FakeControl(healthy_status(node_id=node_id, members=()), self.store)
        self.databases = Databases(self.store.view, 16, random.Random(1))
        self.databases.load()
        self.network = self.relay_network = FakeNetwork(node_id)
        self.relay = Relay(self.store, self.store.clock, self._dial, secrets.token_bytes(8), request_timeout)
        self.relay_port = RelayPort(self.relay.server.serve)
        self.network.listen("relay", lambda _: self.relay_port())
        self.control.watch(self.relay.client.check_soon)
        self.server = RedisServer(
            replace(settings or RedisSettings(), address=Address("127.0.0.1", port)),
            NodeFacts(
                id=node_id,
                raft_address="127.0.0.1:50051",
                redis_map=redis_map if redis_map is not None else MappingProxyType({}),
                request_timeout=request_timeout,
                version="0.0.0",
            ),
            self.store,
            self.control,
            self.relay,
            self.network,
            self.databases,
            self.store.clock,
        )
        self.server.housekeeping.idle_seconds = 3600  # tests decide when keys expire

    async def _dial(self, node_id):
        stream = PacketStream(TransportSettings())
        self.relay_network.open(node_id, "relay", stream)
        stream.send(self.network.id.encode())
        return stream

    @property
    def port(self) -> int:
        return self.server.port

    async def __aenter__(self) -> RedisNode:
        await self.server.start()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.stop()

    async def stop(self):
        await self.server.stop()
        self.relay.server.stop()
        self.relay.client.stop()
        await cancel(*self.relay_port.tasks)
