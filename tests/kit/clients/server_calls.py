"""Executes Redis commands with the router, the dispatcher and one client, but without sockets."""

from __future__ import annotations

from typing import Any

from elastickv.config import RedisSettings
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.codecs.replies import encode
from elastickv.redis_api.commands import COMMANDS, INTERNAL
from elastickv.redis_api.execution.dispatch import Router
from elastickv.redis_api.scripting.scripts import Scripts
from tests.kit.clients.raw_redis import decode
from tests.kit.clients.redis_calls import Word, make_session, make_state, plain, words
from tests.kit.clusters.redis_node import make_databases
from tests.kit.fakes.store import FakeStore


class ServerCalls:
    def __init__(self, settings: RedisSettings | None = None) -> None:
        self.store = FakeStore()
        self.databases = make_databases(self.store)
        self.state = make_state(self.store, self.databases, settings)
        self.router = Router(COMMANDS, INTERNAL)
        self.state.commands = self.router.stats
        self.state.scripts = Scripts(self.state, self.router)
        self.session = make_session(self.state, self.router.perform)
        self.call = self.session.call

    def reply(self, argv: list[bytes]) -> object:
        """Execute a command and return the reply. Errors are returned, not raised."""
        try:
            return self.router.execute(self.call, argv)
        finally:
            self.databases.save_sizes()
            self.store.settle()

    def wire(self, argv: list[bytes]) -> bytes:
        return encode(self.reply(argv), self.call.protocol)

    def run(self, *argv: Word) -> Any:
        """Execute a command and return the reply as Python values. Errors are raised."""
        reply = self.reply(words(*argv))
        if isinstance(reply, RedisError):
            raise reply
        decoded = decode(encode(reply, self.call.protocol))
        return plain(decoded)

    def error(self, *argv: Word) -> bytes:
        reply = self.reply(words(*argv))
        assert isinstance(reply, RedisError), f"no error: {reply!r}"
        return reply.text

    def eval(self, script: str | bytes, *rest: Word) -> Any:
        """Execute EVAL without keys."""
        return self.run("EVAL", script, 0, *rest)

    def eval_error(self, script: str | bytes, *rest: Word) -> bytes:
        return self.error("EVAL", script, 0, *rest)
