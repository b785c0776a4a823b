"""The real server on which requests are replayed. Each process starts it once."""

from __future__ import annotations

from contextlib import ExitStack, closing
from functools import cache
from multiprocessing.util import Finalize

from elastickv.redis_api.codecs.errors import WRONG_TYPE
from elastickv.redis_api.codecs.replies import encode
from tests.conformance.differential import Rules
from tests.conformance.words import Words
from tests.kit.clients.resp import OK, decode
from tests.kit.clients.socket_client import BlockingClient
from tests.kit.references.redis_server import Server, running_redis_server
from tests.kit.sim.server import bloom_and_suggestions, documents
from tests.kit.sim.server.commands import SMALL_ENCODINGS, Script, flattened
from tests.kit.sim.server.documents import TURN_ON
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
        if request.argv == TURN_ON:
            return OK
        if request.name == b"HGETALL" and request.argv[-1] in bloom_and_suggestions.FINAL_READS:
            return encode(WRONG_TYPE)  # otherwise the model of search would index the hash that stands in for the value
        before = [[b"SELECT", b"%d" % request.database]]
        if request.name == b"WATCH":
            client = self._watching[request] = self._spare.pop() if self._spare else self._connect()
            before += [[b"UNWATCH"], [b"HELLO", b"%d" % request.protocol]]
        else:
            client = self._watching.get(request.watch) or self._shared[request.protocol]
        if any(map(_needs_model, queue or [request.argv])):
            client.many(before)
            steps = _Steps(client, request)
            return steps.command(request.argv) if queue is None else steps.transaction(queue, self._malformed(queue))
        if corrective := self.rules.correctives.get(request.name):
            before.append(corrective)
        if queue is not None:
            return client.many([*before, [b"MULTI"], *queue, [b"EXEC"]])[-1]
        if request.name in BLOCKING:
            *_, queued, reply = client.many([*before, [b"MULTI"], request.argv, [b"EXEC"]])
            return queued if queued.startswith(b"-") else elements(reply)[0]
        return client.many([*before, request.argv])[-1]

    def _malformed(self, queue: list[Words]) -> list[Words]:
        """Return the commands that the real server knows, but refuses to queue."""
        known = [argv for argv in queue if not is_of_model(argv)]
        _, *replies, _ = self._shared[2].many([[b"MULTI"], *known, [b"DISCARD"]])
        return [argv for argv, reply in zip(known, replies, strict=True) if reply.startswith(b"-")]


def is_of_model(argv: Words) -> bool:
    return documents.is_of_model(argv) or bloom_and_suggestions.is_of_model(argv)


def execute_in_model(client: BlockingClient, argv: Words, protocol: int) -> bytes:
    model = documents if documents.is_of_model(argv) else bloom_and_suggestions
    return model.execute_in_model(client, argv, protocol)


def _needs_model(argv: Words) -> bool:
    return any(map(is_of_model, argv.commands if isinstance(argv, Script) else [argv]))


def _array(replies: list[bytes]) -> bytes:
    return b"*%d\r\n" % len(replies) + b"".join(replies)


class _Steps:
    """Executes the commands of a request one by one, because some are for the model. No other request comes between."""

    def __init__(self, client: BlockingClient, request: Request) -> None:
        self._client, self._protocol = client, request.protocol
        self._select = [b"SELECT", b"%d" % request.database]

    def transaction(self, queue: list[Words], malformed: list[Words]) -> bytes:
        # This transaction does nothing, but fails like the real one: because of WATCH, or of a malformed command.
        outcome = self._client.many([[b"MULTI"], *malformed, [b"EXEC"]])[-1]
        return _array([self.command(argv) for argv in queue]) if outcome == _array([]) else outcome

    def command(self, argv: Words) -> bytes:
        if not _needs_model(argv):
            self._select = argv if argv[0] == b"SELECT" else self._select
            return elements(self._client.many([[b"MULTI"], argv, [b"EXEC"]])[-1])[0]
        if not isinstance(argv, Script):
            return execute_in_model(self._client, argv, self._protocol)
        reply = self._script(argv)
        self._client.one(*self._select)
        return reply

    def _script(self, script: Script) -> bytes:
        without_commands = script[: -len(flattened(script.commands))]
        if (reply := self._client.one(*without_commands)).startswith(b"-"):
            return reply  # it is not loaded
        replies, function = [], without_commands[-1].decode()
        for argv in script.commands:
            if is_of_model(argv):
                reply = execute_in_model(self._client, argv, 2)
                reply = reply.replace(b"$-1\r\n", b"_\r\n") if self._protocol == 3 else reply
            elif argv[0] == b"SELECT":
                reply = self._client.one(*argv)
            else:
                reply = self._client.one(*Script("EVAL", [argv], function))
                reply = reply if reply.startswith(b"-") else elements(reply)[0]
            if reply.startswith(b"-") and function == "call":
                return reply
            replies.append(reply)
        return _array(replies)


reference = cache(Reference)
