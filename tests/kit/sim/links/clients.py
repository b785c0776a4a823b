"""A RESP3 connection, and the requests that a ready node must serve."""

from __future__ import annotations

import asyncio
from collections.abc import Callable

from elastickv.redis_api.codecs.resp import encode_command
from tests.kit.sim.node import SimNode
from tests.kit.sim.server.replies import end_of
from tests.kit.sim.streams import MTU_BYTES
from tests.kit.sim.violation import expect

PATIENCE_SECONDS = 2.0
LARGE = "x" * 2 * MTU_BYTES


async def within(seconds: float, condition: Callable[[], object]) -> bool:
    deadline, pause = asyncio.get_running_loop().time() + seconds, 0.005
    while not condition() and asyncio.get_running_loop().time() < deadline:
        await asyncio.sleep(pause)
        pause = min(2 * pause, 0.1)
    return bool(condition())


class Client(asyncio.Protocol):
    def __init__(self, node: SimNode) -> None:
        self.node = node
        self.open = True
        self.received = ""
        """The replies and pushes since the last request."""
        self._input = b""
        self._transport = node.cluster.streams.connect(node.cluster.client_loop, self, node.redis_port)
        self.send("HELLO 3")

    def send(self, command: str) -> None:
        self.node.cluster.note(self.node.id, "is asked", command[:60])
        self.received = ""
        self._transport.write(encode_command(command.encode().split()))

    async def ask(self, command: str, reply: str) -> Client:
        self.send(command)
        await self.gets(reply, f"the reply to {command[:40]}")
        return self

    async def gets(self, text: str, what: str) -> None:
        found = await within(PATIENCE_SECONDS, lambda: text in self.received)
        expect(found, f"{self.node.id} is ready, but its client does not get {what}: {self.received[:200]!r}")
        self.node.cluster.acknowledged += 1

    def data_received(self, data: bytes) -> None:
        self._input += data
        while end := end_of(self._input):
            reply, self._input = self._input[:end], self._input[end:]
            if not reply.startswith(b"%"):  # that to HELLO
                self.node.cluster.note(self.node.id, "answers", reply[:120])
                self.received += reply.decode()

    def connection_lost(self, error: Exception | None) -> None:
        self.open = False


async def caching(node: SimNode, key: str) -> Client:
    """Return a client that has cached that the key does not exist."""
    client = await Client(node).ask("CLIENT TRACKING ON", "+OK")
    return await client.ask(f"GET {key}", "_\r\n")


async def use_everything(node: SimNode, ready: list[SimNode], subscribers: list[Client]) -> None:
    """Send each kind of request to a node. The subscribers are those of all ready nodes."""
    key = f"{node.id}-{node.cluster.next_command()}."
    own, worker, other = Client(node), Client(node), Client(node.cluster.rng.choice(ready))
    worker.send(f"BLPOP list-{key} 0")
    cache = await caching(node, key)
    await other.ask(f"SET {key} new", "+OK")
    await cache.gets("invalidate", "an invalidation")
    await own.ask(f"SET {key} {LARGE}", "+OK")
    await own.ask(f"GET {key}", LARGE)
    await other.ask(f"RPUSH list-{key} element", ":1")
    await worker.gets("element", "the element for which it waits")
    await own.ask(f"PUBLISH news {key}{LARGE}", ":")
    for subscriber in subscribers:
        await subscriber.gets(key, f"a message from {node.id}")
