"""Sends Redis commands to a server in the same process, without a socket."""

from __future__ import annotations

import asyncio
from typing import Any

from elastickv.kv.keyspace import ELEMENT, prefix_end
from elastickv.redis_api.client.connection import Connection
from elastickv.redis_api.codecs.errors import INTERNAL, RedisError
from elastickv.redis_api.codecs.pieces import Pieces
from elastickv.redis_api.codecs.replies import NULL_ARRAY, Raw, Simple, Verbatim, encode
from elastickv.redis_api.codecs.resp import encode_command
from elastickv.redis_api.execution.dispatch import failure
from elastickv.redis_api.execution.jobs import Suspended
from elastickv.redis_api.execution.session import Block
from elastickv.redis_api.execution.transaction import PartialReplies
from tests.kit.clients.resp import Word, decode, pipeline, words
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.eventually import eventually
from tests.kit.fakes.wire import Wire


class DirectClient:
    """A client of a node.

    `send`, `ask` and `receive` go through the connection, and return what the server writes in the same turn of the
    event loop. `reply`, `encoded`, `run` and `error` go straight to the router, and need no event loop.
    """

    def __init__(self, node: RedisNode, *, batch: int = 1) -> None:
        """`batch` is the number of commands that `reply` commits together."""
        self.store, self.databases = node.store, node.databases
        self.state, self.router = node.server.state, node.server.router
        self.wire = Wire()
        self.connection = Connection(node.server.hub)
        # An implicit login counts as confirmed, so that the first command need not wait for a turn of the event loop.
        session = self.connection.session
        is_logged_in, session.authenticated = session.authenticated, False
        self.connection.connection_made(self.wire)
        session.authenticated = is_logged_in
        session.update_mode()
        self.connection.authentication_changed()
        self.call = self.connection.session.call
        self._batch = batch
        self._executed = 0

    @classmethod
    def alone(cls, *, batch: int = 1, **options: Any) -> DirectClient:
        """The only client of a new `RedisNode` with these options, for code without an event loop."""

        async def connect() -> DirectClient:
            return cls(RedisNode(**options), batch=batch)

        with asyncio.Runner(loop_factory=asyncio.new_event_loop) as runner:
            return runner.run(connect())

    def send(self, *commands: str | bytes) -> bytes:
        """Send a pipeline of commands, whose words are separated by spaces."""
        return self.receive(pipeline(*commands))

    def ask(self, *argv: Word) -> bytes:
        """Send one command."""
        return self.receive(encode_command(words(*argv)))

    def receive(self, data: bytes) -> bytes:
        """Let the server receive these bytes."""
        turns, next_turn = self.store.turns, []
        schedule, turns.schedule = turns.schedule, next_turn.append
        self.connection.data_received(data)
        self.connection.hub.sender.send_all()
        while next_turn:  # the event loop may not run before the next call
            next_turn.pop()()
        turns.schedule = schedule
        return self.wire.take()

    async def later(self) -> bytes:
        """Wait until the server writes something, and return it."""
        await eventually(lambda: bool(self.wire.written))
        return self.wire.take()

    def reply(self, argv: list[bytes]) -> object:
        """Return the reply before it is encoded. Errors are returned, and blocking commands time out at once."""
        # As in a transaction, a command that needs no session is no job, so its reply is not encoded yet.
        route = self.router.get(argv)
        self.call.session.in_exec = route is not None and bool(route.attempt) and not route.uses_session
        self.call.session.in_exec &= route is not None and (not route.blocking or route.name.startswith("x"))
        jobs, slices = self.state.jobs, []
        schedule, jobs.schedule = jobs.schedule, slices.append
        reply = self.router.execute(self.call, argv)
        while slices:
            slices.pop()()
        jobs.schedule, self.call.session.in_exec = schedule, False
        if isinstance(reply, Suspended):
            outcome = reply.job.outcome()
            failed = isinstance(outcome, Exception)
            reply = failure(self.state, self.call.session, reply.route, argv, outcome) if failed else outcome
        if isinstance(reply, PartialReplies):
            reply = reply.complete(self.call.session)
        if isinstance(reply, Pieces):
            reply = Raw(encode(reply))
        assert reply is not INTERNAL, f"{argv[0]!r} has raised an exception, which is in the log"
        self._executed += 1
        if not self._executed % self._batch:
            self.store.settle()
        return NULL_ARRAY if isinstance(reply, Block) else reply

    def encoded(self, argv: list[bytes], protocol: int | None = None) -> bytes:
        """Return the encoded reply. `protocol` also holds for later commands."""
        self.call.protocol = protocol or self.call.protocol
        return encode(self.reply(argv), self.call.protocol)

    def run(self, *argv: Word) -> Any:
        """Return the reply as Python values. Errors are raised."""
        reply = self.reply(words(*argv))
        if isinstance(reply, RedisError):
            raise reply
        return _plain(reply)

    def error(self, *argv: Word) -> bytes:
        """Return the text of the error of a command that must fail."""
        reply = self.reply(words(*argv))
        assert isinstance(reply, RedisError), f"no error: {reply!r}"
        return reply.text

    def eval(self, script: str | bytes, *rest: Word) -> Any:
        """Run EVAL without keys."""
        return self.run("EVAL", script, 0, *rest)

    def eval_error(self, script: str | bytes, *rest: Word) -> bytes:
        return self.error("EVAL", script, 0, *rest)

    @property
    def now_ms(self) -> int:
        return self.store.view.now_ms

    def stored_elements(self) -> int:
        """The number of records that split collections have besides their headers."""
        return sum(1 for _ in self.store.view.scan(ELEMENT, prefix_end(ELEMENT)))

    def sleep(self, milliseconds: int) -> None:
        """Move the time of the commands that go straight to the router."""
        self.store.view.now_ms += milliseconds

    def select(self, number: int) -> None:
        self.run("SELECT", number)


def _plain(reply: object) -> object:
    if isinstance(reply, Raw):
        return decode(reply.encoded)
    if isinstance(reply, Simple | Verbatim):
        return reply.text
    if isinstance(reply, memoryview | bytearray):
        return bytes(reply)
    if isinstance(reply, list | tuple):
        return [_plain(one) for one in reply]
    if isinstance(reply, dict):
        return {_plain(key): _plain(value) for key, value in reply.items()}
    return reply
