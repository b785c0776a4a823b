"""A gRPC server with a fake store and a fake cluster, and a client for all its methods."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from unittest.mock import patch

import grpc.aio
import pytest
from google.protobuf import descriptor_pool
from google.protobuf.message import Message
from google.protobuf.message_factory import GetMessageClass

from elastickv.config import GrpcSettings
from elastickv.config.kinds import Address
from elastickv.grpc_api.admin import AdminLimits
from elastickv.grpc_api.server import GrpcServer
from elastickv.kv.ports import Leader
from elastickv.observability.health import readiness
from elastickv.relay import Relay
from tests.kit.clusters.linked_relay import follower_store, linked_relay
from tests.kit.eventually import eventually
from tests.kit.fakes.control import FakeControl
from tests.kit.fakes.network import FakeNetwork
from tests.kit.fakes.store import FakeStore


@dataclass
class Node:
    server: GrpcServer
    store: FakeStore
    control: FakeControl
    network: FakeNetwork
    relay: Relay
    port: int
    channel: grpc.aio.Channel
    finished: list[tuple[str, str]]
    measured: list[str]
    """The methods of the finished calls whose duration counts at this node."""

    @property
    def address(self) -> str:
        return f"127.0.0.1:{self.port}"

    @property
    def as_leader(self) -> Leader:
        return Leader(self.network.id, self.address)

    async def call(self, path: str, *, timeout: float | None = 10, metadata: Any = None, **fields: Any) -> Any:
        """Call `Service/Method` with the request's fields."""
        request, response = message_types(path)
        stub = self.channel.unary_unary(f"/{path}", lambda message: message.SerializeToString(), response.FromString)
        return await stub(request(**fields), timeout=timeout, metadata=metadata)

    async def awaiting(self, token: str) -> asyncio.Task[Any]:
        """Return a call of Await that has arrived."""
        with patch.object(self.server._futures, "wait", wraps=self.server._futures.wait) as wait:
            call = asyncio.create_task(self.call("RaftAdmin/Await", operation_token=token))
            await eventually(lambda: wait.await_count)
        return call

    def stream(self, path: str, *, timeout: float | None = 10, metadata: Any = None, **fields: Any) -> Any:
        request, response = message_types(path)
        stub = self.channel.unary_stream(f"/{path}", lambda message: message.SerializeToString(), response.FromString)
        return stub(request(**fields), timeout=timeout, metadata=metadata)


def message_types(path: str) -> tuple[type[Message], type[Message]]:
    service, name = path.split("/")
    method = descriptor_pool.Default().FindServiceByName(service).methods_by_name[name]
    return GetMessageClass(method.input_type), GetMessageClass(method.output_type)


@asynccontextmanager
async def grpc_node(
    *,
    store: FakeStore | None = None,
    control: FakeControl | None = None,
    request_timeout: float = 2.0,
    max_concurrent_requests: int = 64,
    raw_max_value_bytes: int = 1 << 20,
    max_message_bytes: int = 4 << 20,
    shutdown_linger: float = 0.2,
    trust_members: bool = True,
    tokens_file: Path | None = None,
    settings: GrpcSettings | None = None,
    node_id: str = "n2",
    **options: Any,
) -> AsyncIterator[Node]:
    if store is None:
        store = FakeStore()
        store.applied.index = 90
    control = control or FakeControl()
    finished: list[tuple[str, str]] = []
    measured: list[str] = []

    def count(method: str, code: str, ns: int | None) -> None:
        finished.append((method, code))
        if ns is not None:
            measured.append(method)

    options.setdefault("secret", lambda: b"secret")
    options.setdefault("ready", lambda: readiness(control.status(), contact_limit_seconds=5))
    network = FakeNetwork(node_id)
    async with linked_relay(store, network, request_timeout) as relay:
        server = GrpcServer(
            settings
            or GrpcSettings(
                address=Address("127.0.0.1", 0),
                max_concurrent_requests=max_concurrent_requests,
                raw_max_value_bytes=raw_max_value_bytes,
                max_message_bytes=max_message_bytes,
                trust_members=trust_members,
                tokens_file=tokens_file,
            ),
            store,
            control,
            relay,
            network,
            request_timeout=request_timeout,
            admin_limits=AdminLimits(shutdown_linger=shutdown_linger),
            finished=count,
            **options,
        )
        port = await server.start()
        channel = grpc.aio.insecure_channel(
            f"127.0.0.1:{port}", options=(("grpc.max_receive_message_length", -1), ("grpc.max_send_message_length", -1))
        )
        try:
            yield Node(server, store, control, network, relay, port, channel, finished, measured)
        finally:
            await channel.close(None)
            await server.stop(0.2)


@asynccontextmanager
async def follower_of(leader: Node, **options: Any) -> AsyncIterator[Node]:
    """A node that takes this one for the leader, and has a link to it. `options` are those of `grpc_node`."""
    async with grpc_node(store=follower_store(leader.store, leader.as_leader), node_id="n1", **options) as follower:
        follower.network.connect(leader.network)
        yield follower


def leaderless_store() -> FakeStore:
    store = FakeStore()
    store.change(serving=False, leader=None)
    return store


async def refused(call: Any) -> grpc.aio.AioRpcError:
    with pytest.raises(grpc.aio.AioRpcError) as caught:
        await call
    return caught.value
