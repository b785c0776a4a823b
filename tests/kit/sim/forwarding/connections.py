"""Connections of clients that never repeat a request by themselves."""

from __future__ import annotations

import asyncio
from abc import ABC, abstractmethod
from enum import Enum
from typing import TYPE_CHECKING, Any

import hiredis
import orjson

from elastickv.drill.clients import certainly_had_no_effect
from elastickv.redis_api.codecs.resp import encode_command
from tests.kit.sim.node import SimNode
from tests.kit.sim.streams import Stream
from tests.kit.sim.violation import Violation

if TYPE_CHECKING:
    from tests.kit.sim.short_run import ShortRun

DYNAMO_PORT_OFFSET = 1000


class Trouble(Enum):
    """What a client gets instead of a normal reply."""

    REFUSED = "definite error"
    UNKNOWN = "outcome unknown"
    CLOSED = "closed connection"


class Connection(asyncio.Protocol, ABC):
    """It is opened by the first request, and again by the first one after it was closed."""

    port_offset = 0

    def __init__(self, cluster: ShortRun, node: SimNode) -> None:
        self.node = node
        self._cluster = cluster
        self._transport: asyncio.Transport | None = None
        self._life = 0
        self._replies: list[Any] = []
        self._wanted = 0
        self._done: asyncio.Future[None] | None = None

    def open(self, *, far_class: type[Stream] = Stream) -> bool:
        """Connect if necessary. Return False if the node does not listen. `far_class` is the node's side."""
        if self._transport is None:
            cluster = self._cluster
            self._life = self.node.life
            self._forget_input()
            port = self.node.redis_port + self.port_offset
            self._transport = cluster.streams.connect(cluster.client_loop, self, port, far_class=far_class)
        return self._transport is not None

    def send_and_leave(self, data: bytes) -> None:
        self._transport.write(data)
        self.leave()

    def leave(self) -> None:
        """Close the connection, and ignore what still arrives."""
        if self._transport is not None:
            self._transport.set_protocol(asyncio.Protocol())
            self._transport.close()

    @abstractmethod
    def _forget_input(self) -> None: ...

    async def _exchange(self, data: bytes, count: int) -> list[Any]:
        """Send requests over the open connection, and return a reply or a `Trouble` for each."""
        if self._transport is None:
            return [Trouble.CLOSED] * count
        cluster, node = self._cluster, self.node
        led, before = node.leading, self._excuses()
        self._replies, self._wanted = [], count
        self._done = cluster.client_loop.create_future()
        cluster.note(node.id, "is asked", data[:200])
        self._transport.write(data)
        await self._done
        replies = self._replies + [Trouble.CLOSED] * (count - len(self._replies))
        cluster.note(node.id, "answers", replies)
        if len(replies) > count:
            raise Violation(f"{node.id} has sent {len(replies)} replies to {count} requests")
        troubles = [reply for reply in replies if type(reply) is Trouble]
        cluster.troubles += [(node.id, trouble) for trouble in troubles]
        cluster.replied(count - len(troubles))
        uncertain = Trouble.UNKNOWN in troubles or Trouble.CLOSED in troubles
        if uncertain and not led and node.running and node.life == self._life and self._excuses() == before:
            raise Violation(f"the follower {node.id} has counted no unknown outcome, but {data[:200]!r} got {troubles}")
        return replies

    def _excuses(self) -> tuple[int, int]:
        """Return in how many terms the node has led, and how many unknown outcomes and shed clients it has counted.
        A write to the client that the simulation has let fail counts, too."""
        terms = list(self._cluster.invariants.leaders.values()).count(self.node.id)
        counted = sum(self.node.relay.client.unknown.values()) + self.node.process.budget.shed_count
        return terms, counted + self._cluster.counts["failed writes to the network"]

    def _take(self, reply: object) -> None:
        if self._done is None:
            raise Violation(f"{self.node.id} has sent a reply to no request: {reply!r}")
        self._replies.append(reply)
        if len(self._replies) >= self._wanted:
            self._wake()

    def _wake(self) -> None:
        done, self._done = self._done, None
        if done is not None and not done.cancelled():
            done.set_result(None)

    def connection_lost(self, error: Exception | None) -> None:
        self._transport = None
        self._wake()


class RedisConnection(Connection):
    def _forget_input(self) -> None:
        self._reader = hiredis.Reader(encoding="ascii")

    async def ask(self, *commands: str | list[str]) -> list[Any]:
        """Send the commands with one write."""
        words = [command.split() if isinstance(command, str) else command for command in commands]
        data = b"".join([encode_command([word.encode() for word in command]) for command in words])
        return await self._exchange(data, len(commands))

    def data_received(self, data: bytes) -> None:
        self._reader.feed(data)
        try:
            while (reply := self._reader.gets()) is not False:
                self._take(self._trouble(str(reply)) if isinstance(reply, hiredis.ReplyError) else reply)
        except hiredis.ProtocolError as error:
            raise Violation(f"{self.node.id} has sent a damaged reply: {error}") from error

    def _trouble(self, error: str) -> Trouble:
        self._cluster.note(self.node.id, "error", error)
        if "outcome unknown" in error:
            return Trouble.UNKNOWN
        if certainly_had_no_effect(error):
            return Trouble.REFUSED
        raise Violation(f"{self.node.id} has answered with an error that no fault explains: {error}")


class DynamoConnection(Connection):
    port_offset = DYNAMO_PORT_OFFSET

    def _forget_input(self) -> None:
        self._input = b""

    async def ask(self, operation: str, **request: object) -> Any:
        body = orjson.dumps(request)
        head = (
            "POST / HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/x-amz-json-1.0\r\n"
            f"X-Amz-Target: DynamoDB_20120810.{operation}\r\nContent-Length: {len(body)}\r\n\r\n"
        )
        return (await self._exchange(head.encode() + body, 1))[0]

    def data_received(self, data: bytes) -> None:
        self._input += data
        head, complete, body = self._input.partition(b"\r\n\r\n")
        if complete and len(body) >= int(head.lower().partition(b"content-length:")[2].split()[0]):
            self._input = b""
            status = int(head.split()[1])
            self._take(orjson.loads(body) if status == 200 else self._trouble(status, body.decode()))

    def _trouble(self, status: int, error: str) -> Trouble:
        self._cluster.note(self.node.id, "error", error)
        if "outcome unknown" in error:
            return Trouble.UNKNOWN
        if status >= 500 and "unknown error" not in error:
            return Trouble.REFUSED
        if self._cluster.operations_fail and "ProvisionedThroughputExceededException" in error:
            return Trouble.REFUSED  # another request has spoiled the batch
        raise Violation(f"{self.node.id} has answered with an error that no fault explains: {status} {error}")
