"""A DynamoDB server over a fake store. Its event loop runs in a thread, so that tests can use blocking clients (boto3,
sockets)."""

from __future__ import annotations

import asyncio
import socket
from collections.abc import AsyncIterator, Callable
from contextlib import AbstractContextManager, asynccontextmanager
from typing import Any, TypeVar

import boto3
import orjson

from elastickv.config import Address, DynamoSettings
from elastickv.dynamodb_api.server import DynamoServer
from elastickv.kv.views.view import View
from tests.kit.clients.dynamo_client import CREDENTIALS, client, parse, post, read_all
from tests.kit.clusters.linked_relay import follower_store, linked_relay
from tests.kit.event_loop import in_thread
from tests.kit.fakes.network import FakeNetwork
from tests.kit.fakes.store import FakeStore

T = TypeVar("T")


class DynamoNode:
    """Tests call these methods from their own thread."""

    def __init__(self, store: FakeStore, server: DynamoServer, network: FakeNetwork) -> None:
        self.loop = asyncio.get_running_loop()
        self.store = store
        self.server = server
        self.network = network

    @property
    def address(self) -> tuple[str, int]:
        return "127.0.0.1", self.server.port

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.server.port}"

    def do(self, work: Callable[[], T]) -> T:
        """Call `work` on the server's event loop."""

        async def on_loop() -> T:
            return work()

        return asyncio.run_coroutine_threadsafe(on_loop(), self.loop).result(10)

    def run(self, body: Callable[[View], T]) -> T:
        """Execute `body` on the store, which commits it at once."""
        return asyncio.run_coroutine_threadsafe(self.store.execute(body), self.loop).result(10)

    def client(self, service: str = "dynamodb", region: str = "us-east-1", **options: Any) -> Any:
        return client(self.url, service, region, **options)

    def resource(self) -> Any:
        return boto3.resource("dynamodb", endpoint_url=self.url, region_name="us-east-1", **CREDENTIALS)

    def connect(self) -> socket.socket:
        return socket.create_connection(self.address, timeout=10)

    def call(self, operation: str, request: Any, *, service: str = "DynamoDB_20120810") -> tuple[int, Any]:
        """Send a request that an SDK might refuse to send. Returns the status and the JSON of the response."""
        with self.connect() as connection:
            body = request if isinstance(request, bytes) else orjson.dumps(request)
            connection.sendall(post(body, target=f"{service}.{operation}", close=True))
            return parse(read_all(connection))


@asynccontextmanager
async def _serving(
    node_id: str, store: FakeStore, settings: DynamoSettings | None = None, request_timeout: float = 30.0
) -> AsyncIterator[DynamoNode]:
    network = FakeNetwork(node_id)
    async with linked_relay(store, network, request_timeout) as relay:
        server = DynamoServer(settings or DynamoSettings(address=Address("127.0.0.1", 0)), store, relay, store.clock)
        server.context.router.unencrypted_members = tuple  # like a node with --encryptedDisk
        await server.start()
        yield DynamoNode(store, server, network)
        await server.stop()


def running_node(
    *, settings: DynamoSettings | None = None, store: FakeStore | None = None
) -> AbstractContextManager[DynamoNode]:
    return in_thread(_serving("n1", store or FakeStore(), settings, request_timeout=2.0))


def running_pair(request_timeout: float = 30.0) -> AbstractContextManager[tuple[DynamoNode, DynamoNode]]:
    """A leader, and a follower that forwards its requests over the relay."""

    @asynccontextmanager
    async def running() -> AsyncIterator[tuple[DynamoNode, DynamoNode]]:
        store = FakeStore()
        async with (
            _serving("n1", store) as leader,
            _serving("n2", follower_store(store, store.known_leader), request_timeout=request_timeout) as follower,
        ):
            follower.network.connect(leader.network)
            yield leader, follower

    return in_thread(running())
