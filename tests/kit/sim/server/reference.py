"""The real server on which requests are replayed. Each process starts it once."""

from __future__ import annotations

from contextlib import ExitStack, closing
from functools import cache
from multiprocessing.util import Finalize

from tests.conformance.differential import Rules
from tests.conformance.words import Words
from tests.kit.clients.resp import decode
from tests.kit.clients.socket_client import BlockingClient
from tests.kit.references.redis_server import Server, running_redis_server
from tests.kit.sim.server.commands import SMALL_ENCODINGS
from tests.kit.sim.server.history import BLOCKING, Request
from tests.kit.sim.server.replies import elements


class Reference:
    def __init__(self, server: Server) -> None:
        self.rules = Rules(server)
        self._stack = ExitStack()
        Finalize(None, self._stack.close, exitpriority=0)  # unlike atexit, this also works in the processes of a pool
        self._port = self._stack.enter_context(running_redis_server(server=server)).port
        self._shared = {protocol: self._connect() for protocol in (2, 3)}
        self._shared[3].one("HELLO", 3)
        self._defaults = decode(self._shared[2].one("CONFIG", "GET", *SMALL_ENCODINGS))
        self._watching: dict[Request, BlockingClient] = {}
        """A connection for each WATCH."""
        self._spare: list[BlockingClient] = []

    def _connect(self) -> BlockingClient:
        return self._stack.enter_context(closing(BlockingClient(self._port)))

    def clear(self) -> None:
        self._shared[2].many(
            [[b"FLUSHALL"], [b"FUNCTION", b"FLUSH"], [b"SCRIPT", b"FLUSH"], [b"CONFIG", b"SET", *self._defaults]]
        )
        self._spare += self._watching.values()
        self._watching.clear()

    def execute(self, request: Request, queue: list[Words] | None = None) -> bytes:
        """Return the reply to a command, or to a transaction with this queue. Blocking commands do not wait."""
        before = [[b"SELECT", b"%d" % request.database]]
        if request.name == b"WATCH":
            client = self._watching[request] = self._spare.pop() if self._spare else self._connect()
            before += [[b"UNWATCH"], [b"HELLO", b"%d" % request.protocol]]
        else:
            client = self._watching.get(request.watch) or self._shared[request.protocol]
        if corrective := self.rules.correctives.get(request.name):
            before.append(corrective)
        if queue is not None:
            return client.many([*before, [b"MULTI"], *queue, [b"EXEC"]])[-1]
        if request.name in BLOCKING:
            *_, queued, reply = client.many([*before, [b"MULTI"], request.argv, [b"EXEC"]])
            return queued if queued.startswith(b"-") else elements(reply)[0]
        return client.many([*before, request.argv])[-1]


reference = cache(Reference)
