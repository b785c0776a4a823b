"""The real relay between nodes with fake stores, over the links of their fake networks."""

from __future__ import annotations

import secrets
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from elastickv.kv.ports import Leader
from elastickv.process.tasks import cancel
from elastickv.relay import Relay
from elastickv.transport.packets import PacketStream
from elastickv.transport.settings import TransportSettings
from tests.kit.fakes.network import FakeNetwork
from tests.kit.fakes.relay import RelayPort
from tests.kit.fakes.store import FakeStore


@asynccontextmanager
async def linked_relay(store: FakeStore, network: FakeNetwork, request_timeout: float) -> AsyncIterator[Relay]:
    async def dial(node_id: str) -> PacketStream:
        stream = PacketStream(TransportSettings())
        network.open(node_id, "relay", stream)
        stream.send(network.id.encode())
        return stream

    relay = Relay(store, store.clock, dial, secrets.token_bytes(8), request_timeout)
    port = RelayPort(relay.server.serve)
    network.listen("relay", lambda _: port())
    try:
        yield relay
    finally:
        relay.server.stop()
        relay.client.stop()
        await cancel(*port.tasks)


def follower_store(leaders_store: FakeStore, leader: Leader | None) -> FakeStore:
    """Return the store of a follower, which applies the receipts of the leader's entries."""
    store = FakeStore()
    store.applied.index = leaders_store.applied.index
    store.change(serving=False, leader=leader)
    leaders_store.followers.append(store)
    return store
