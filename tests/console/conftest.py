"""A console over the servers of one node, without sockets and without a cluster."""

from __future__ import annotations

from collections.abc import AsyncIterator, Awaitable, Callable
from http import HTTPStatus
from typing import Any

import orjson
import pytest

from elastickv.admin.client import Report
from elastickv.config import DynamoSettings, RedisSettings
from elastickv.console.links import RedisLink
from elastickv.console.server import PATH, STAMP_HEADER, Console
from elastickv.console.sessions import Sessions
from elastickv.dynamodb_api.server import DynamoServer
from elastickv.observability.http import Answer, Request
from elastickv.pb import console_pb2 as pb
from tests.kit.clusters.redis_node import RedisNode


class FakeCluster:
    """Notes what the console has done."""

    def __init__(self) -> None:
        self.leader = "n1"

    async def state(self, seconds: int, *, events: bool) -> dict[str, Any]:
        return {"notices": ["FLUSHALL"] * events, "figures": {"n1": {"samples": []}}}

    async def observe(self, request: pb.ObserveRequest) -> tuple[list[Report], dict[str, Any]]:
        return [], {"n1": {"slow_log": []}}

    async def transfer_leadership(self, target: str, timeout: float) -> None:
        self.leader = target


class FakeDrills:
    progress: dict[str, Any] = {}  # noqa: RUF012  no drill is started

    async def stop(self) -> None: ...


class Browser:
    """Calls the console, and keeps its cookie."""

    def __init__(self, node: RedisNode, token: str) -> None:
        self.node = node
        self.cluster = FakeCluster()
        self.token = token
        self.dynamo = DynamoServer(DynamoSettings(), node.store, node.relay, node.store.clock)
        self.sessions = Sessions(node.server.hub, node.store.clock, lambda: self.token)
        self.trusts_machine = True
        self.leader_has_credentials = False

        async def has_credentials(timeout):
            return self.leader_has_credentials

        self.console = Console(
            self.sessions,
            self.cluster,
            self.dynamo.context,
            FakeDrills(),
            "n1",
            lambda: self.trusts_machine,
            has_credentials,
        )
        self.headers = {"host": "127.0.0.1:9090", "content-type": "application/json"}
        self.client = "127.0.0.1:4711"
        self.server = "127.0.0.1"
        self.stamp = ""
        """The stamp of the session in the last reply."""

    def move_to_another_machine(self) -> None:
        self.client, self.server, self.headers["host"] = "10.0.0.99:4711", "10.0.0.11", "10.0.0.11:9090"

    async def get(self, path: str, **headers: str) -> Answer:
        return await self.console(Request("GET", path, self.headers | headers, b"", self.client, False, self.server))

    async def post(self, name: str, **parameters: Any) -> tuple[int, Any]:
        body = orjson.dumps(parameters)
        request = Request("POST", f"{PATH}api/{name}", self.headers, body, self.client, False, self.server)
        answer = await self.console(request)
        self.stamp = answer.headers[STAMP_HEADER]
        if "set-cookie" in answer.headers:
            self.headers["cookie"] = answer.headers["set-cookie"].partition(";")[0]
        return answer.status, orjson.loads(answer.body)

    async def log_in(self, user: str = "", password: str = "secret") -> None:
        assert await self.post("login", user=user, password=password) == (HTTPStatus.OK, {})

    async def administer(self, *words: bytes) -> None:
        """Execute a Redis command that the console does not offer."""
        link = RedisLink(self.node.server.hub, self.client)
        *_, reply = await link.run([[b"AUTH", b"secret"], words])
        link.close()
        assert reply == b"OK", reply

    async def redis(self, *words: str | bytes | int) -> Any:
        """Execute one Redis command through the console."""
        words = tuple(word.decode("latin-1") if isinstance(word, bytes) else str(word) for word in words)
        status, answer = await self.post("redis", database="0", commands=[words])
        return answer[0] if status == HTTPStatus.OK else answer["error"]


Open = Callable[..., Awaitable[Browser]]


@pytest.fixture
async def open_console() -> AsyncIterator[Open]:
    """Returns a function that starts a node with this password and this token."""
    opened: list[Browser] = []

    async def start(password: str = "secret", token: str = "") -> Browser:
        node = RedisNode(settings=RedisSettings(require_pass=password))
        await node.server.start()
        opened.append(Browser(node, token))
        return opened[-1]

    yield start
    for browser in opened:
        await browser.console.close()
        await browser.node.server.stop()


@pytest.fixture
async def browser(open_console: Open) -> Browser:
    return await open_console()
