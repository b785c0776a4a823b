"""A Redis connection that records its requests in the history. Once it is closed, it stays closed."""

from __future__ import annotations

import asyncio
from collections import deque
from contextlib import suppress
from typing import TYPE_CHECKING

from elastickv.redis_api.codecs.resp import encode_command
from tests.kit.clients.resp import OK, QUEUED, decode
from tests.kit.sim.node import SimNode
from tests.kit.sim.server.history import Request
from tests.kit.sim.server.replies import NILS, ReplyEnd, elements, is_refusal, is_unknown
from tests.kit.sim.violation import expect

if TYPE_CHECKING:
    from tests.kit.sim.server.cluster import ServerCluster


class Connection(asyncio.Protocol):
    def __init__(self, cluster: ServerCluster, node: SimNode) -> None:
        self.node = node
        self.protocol = 2
        self.database = 0
        self.cache: dict[bytes, Request] | None = None
        """With CLIENT TRACKING: the last read of each key that was not invalidated since its reply."""
        self.hears_own_writes = False
        """Whether the invalidations of its own writes come over this connection, before its next replies."""
        self._outdated: dict[bytes, Request] = {}
        """The keys that were cached when the client changed them, until their invalidation."""
        self.receiver: Connection | None = None
        self.redirected_from: Connection | None = None
        """With REDIRECT, each of the two connections has the other, and they end together."""
        self.messages: list[bytes] = []
        self._cluster = cluster
        self._invalidated = asyncio.Event()
        self._input = b""
        self._reply_end = ReplyEnd()
        self._expected: deque[tuple[Request, bytes | None]] = deque()
        """For each command that has no reply yet: its request, and the usual reply if it is not the last one of it."""
        self._refusal = b""
        """The reply to a command of the open transaction that the cluster could not queue."""
        self._done: asyncio.Future[None] | None = None
        self._transport = cluster.streams.connect(cluster.client_loop, self, node.redis_port)
        self.open = self._transport is not None
        self.name = f"127.0.0.1:{self._transport.own_port}" if self.open else ""
        """Its address, as the nodes report it."""

    @property
    def unanswered(self) -> list[Request]:
        return [request for request, usual in self._expected if usual is None and self.open]

    async def send(self, *requests: Request) -> bool:
        """Send a pipeline of different requests, and return whether all were executed. A transaction with SELECT must
        be the last one, and a silent request must not."""
        if not self.open:
            return False
        cluster, commands = self._cluster, []
        for request in requests:
            request.client, request.protocol, request.database = self.name, self.protocol, self.database
            cluster.history.add(request)
            cluster.note(self.node.id, "is asked", request)
            if request.silent:
                commands += [[b"CLIENT", b"REPLY", b"SKIP"], request.argv]
                continue
            if request.queue is not None:
                commands += [[b"MULTI"], *request.queue]
                self._expected += [(request, OK), *[(request, QUEUED)] * len(request.queue)]
            commands.append(request.argv)
            self._expected.append((request, None))
        self._done = cluster.client_loop.create_future()
        self._transport.write(b"".join(map(encode_command, commands)))
        await self._done
        for request in requests:
            request.protocol, request.database = self.protocol, self.database
            self._follow_session(request)
        if any(request.unknown for request in requests):
            self.close()  # the state of its session is unknown, too
        executed = sum(not (request.unknown or request.refused) for request in requests)
        cluster.replied(executed)
        return executed == len(requests)

    def _follow_session(self, request: Request) -> None:
        if not request.refused and (request.queue is None or request.unknown or elements(request.reply)):
            for argv in request.queue or [request.argv]:
                if argv[0] == b"SELECT":
                    self.database = int(argv[1])
                elif argv[0] == b"HELLO":
                    self.protocol = int(argv[1])

    def data_received(self, data: bytes) -> None:
        self._input += data
        while self.open and (end := self._reply_end.find_in(self._input)):
            reply, self._input = self._input[:end], self._input[end:]
            is_push = reply.startswith(b">") or (self.redirected_from is not None and not self._expected)
            push = decode(reply) if is_push else [b""]
            if push[0] == b"invalidate" or push[:2] == [b"message", b"__redis__:invalidate"]:
                (self.redirected_from or self)._invalidate(push[-1])
            elif push[0] == b"tracking-redir-broken":
                self.close()
            elif push[0] == b"message":
                self.messages.append(push[2])
            else:
                self._take(reply)

    async def wait_for_invalidation(self, seconds: float) -> None:
        self._invalidated.clear()
        with suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                await self._invalidated.wait()

    def _invalidate(self, keys: list[bytes] | None) -> None:
        self._cluster.note(self.node.id, "invalidates", keys)
        self._invalidated.set()
        for key in list(self.cache) if keys is None else keys:
            self.cache.pop(key, None)
        for key in list(self._outdated) if keys is None else keys:
            self._outdated.pop(key, None)
        if self.receiver is not None:  # two connections have no common order, so a reply on its way may be outdated
            for request in self.unanswered:
                if keys is None or request.cached_as in keys:
                    request.cached_as = b""

    def _take(self, reply: bytes) -> None:
        expect(self._expected, f"{self.node.id} has sent a reply to no request: {reply[:200]}")
        request, usual = self._expected.popleft()
        for key, write in self._outdated.items():
            expect(request.sent < write.ended, f"{key} is still cached at a reply after the own write {write}")
        if reply == usual:
            return
        self._cluster.note(self.node.id, f"answers #{request.sent}", reply[:200])
        if usual is not None:
            expect(reply.startswith(b"-"), f"a command of a transaction got {reply[:200]}: {request}")
            if is_refusal(reply) or is_unknown(reply):
                self._refusal = reply if is_refusal(reply) else b"-CLUSTERDOWN\r\n"
            return
        request.reply = self._refusal if self._refusal and reply.startswith(b"-EXECABORT") else reply
        request.ended, self._refusal = self._cluster.history.moment(), b""
        if request.changes and self.cache.pop(request.changes, None) and self.hears_own_writes:
            has_failed = reply in NILS or reply.startswith(b"-") or b"\r\n-" in reply
            self._outdated |= {} if has_failed else {request.changes: request}
        if request.cached_as and not reply.startswith(b"-"):
            self.cache[request.cached_as] = request.last_read()
        if not self._expected:
            self._done.set_result(None)

    def close(self) -> None:
        """Disconnect. What is on its way to the node may or may not arrive."""
        if self.open:
            self._cluster.note(self.node.id, "loses the client", self.name)
            self._cluster.rng.choice([self._transport.close, self._transport.abort])()
            self.connection_lost(None)

    def connection_lost(self, error: Exception | None) -> None:
        self.open = False
        if other := self.receiver or self.redirected_from:
            other.close()
        if self._done is not None and not self._done.done():
            self._done.set_result(None)
