"""Calls the handlers of Redis commands on a real view over a dict, without sockets and sessions."""

from __future__ import annotations

from collections.abc import Callable
from types import MappingProxyType, SimpleNamespace
from typing import Any, cast

from elastickv.config import RedisSettings
from elastickv.errors import KvError
from elastickv.redis_api.codecs.errors import RedisError, from_fault, unknown_command, unknown_subcommand, wrong_arity
from elastickv.redis_api.codecs.replies import NULL_ARRAY, Simple, encode
from elastickv.redis_api.commands import COMMANDS
from elastickv.redis_api.execution.policy import Policy
from elastickv.redis_api.execution.session import Block, Call, Clients, ConnectionStats, Link, Session
from elastickv.redis_api.execution.state import NodeFacts, ScriptHost, ServerState
from elastickv.redis_api.table.registry import Command
from elastickv.redis_api.values.databases import Databases
from tests.kit.clusters.redis_node import make_databases
from tests.kit.fakes.store import FakeStore

Word = bytes | str | int


class _Link:
    """A connection that discards its output."""

    def stats(self) -> ConnectionStats:
        return ConnectionStats(*(0,) * 6, [])

    def __getattr__(self, name: str) -> Any:
        return lambda *_: None


def make_state(store: FakeStore, databases: Databases, settings: RedisSettings | None = None) -> ServerState:
    """The state of a server without scripts and without a cluster."""
    facts = NodeFacts(
        id="n1",
        raft_address="127.0.0.1:50051",
        redis_map=MappingProxyType({}),
        request_timeout=1.0,
        version="0.0.0",
        node_secret=lambda: b"between-nodes",
    )
    control = cast(Any, None)  # commands that use the cluster are tested with `RedisNode`
    return ServerState(settings or RedisSettings(), facts, store, control, databases, store.clock)


def make_session(state: ServerState, perform: Callable[[Call, list[bytes], Policy], object]) -> Session:
    return Session(state, Clients(), cast(Link, _Link()), perform)


def words(*argv: Word) -> list[bytes]:
    return [one if isinstance(one, bytes) else str(one).encode() for one in argv]


class RedisCalls:
    """One client of an empty server. Blocking commands time out immediately."""

    def __init__(self, *, seed: int = 1, max_bulk_bytes: int = 512 << 20, batch: int = 1) -> None:
        """`batch` is the number of commands that are committed together."""
        self._batch = batch
        self._unsettled = 0
        self.store = FakeStore()
        self.databases = make_databases(self.store, seed=seed)
        state = make_state(self.store, self.databases)
        state.max_bulk_bytes = max_bulk_bytes
        state.scripts = cast(ScriptHost, SimpleNamespace(running=False))
        self.call = make_session(state, cast(Any, None)).call

    @property
    def now_ms(self) -> int:
        return self.store.view.now_ms

    def sleep(self, milliseconds: int) -> None:
        self.store.view.now_ms += milliseconds

    def select(self, number: int) -> None:
        self.call.db = self.databases.numbered[number]

    def reply(self, argv: list[bytes]) -> object:
        """Execute a command and return the reply. Errors are returned, not raised."""
        try:
            command = self._find(argv)
            if not command.accepts(len(argv)):
                raise wrong_arity(command.name)
            self.call.argv = argv
            reply = command.handler(self.call)
            # No other client could end the wait.
            return NULL_ARRAY if isinstance(reply, Block) else reply
        except RedisError as error:
            error.__traceback__ = error.__context__ = None
            return error
        except KvError as fault:
            return from_fault(fault)
        finally:
            self._unsettled += 1
            if self._unsettled >= self._batch:
                self._unsettled = 0
                self.databases.save_sizes()
                self.store.settle()

    def _find(self, argv: list[bytes]) -> Command:
        command = COMMANDS.get(argv[0].lower().decode("latin-1"))
        if command is None:
            raise unknown_command(argv)
        if command.subcommands and len(argv) > 1:
            sub = command.subcommands.get(argv[1].lower().decode("latin-1"))
            if sub is None:
                raise unknown_subcommand(argv[0], argv[1])
            return sub
        return command

    def wire(self, argv: list[bytes], protocol: int) -> bytes:
        """Execute a command and return the encoded reply."""
        self.call.protocol = protocol
        return encode(self.reply(argv), protocol)

    def run(self, *argv: Word) -> object:
        """Execute a command and return the reply as Python values. Errors are raised."""
        reply = self.reply(words(*argv))
        if isinstance(reply, RedisError):
            raise reply
        return plain(reply)

    def error(self, *argv: Word) -> bytes:
        """Execute a command that must fail, and return the text of the error."""
        reply = self.reply(words(*argv))
        assert isinstance(reply, RedisError), f"no error: {reply!r}"
        return reply.text


def plain(reply: object) -> object:
    if isinstance(reply, Simple):
        return reply.text
    if isinstance(reply, memoryview | bytearray):
        return bytes(reply)
    if isinstance(reply, list | tuple):
        return [plain(one) for one in reply]
    if isinstance(reply, dict):
        return {plain(key): plain(value) for key, value in reply.items()}
    return reply
