"""The Redis clients of a drill. Each sends one request at a time, records its outcome, and handles failures as good
client libraries do:

- Before it sends a request, it looks whether the server has closed the connection, and connects again.
- If a request certainly had no effect, or only reads, the client repeats it once at another node.
- A node that did not accept a connection is not tried again for some seconds, except by its steady clients.
- A write without a reply is not repeated, because it might be executed twice. Its outcome is unknown.

A *steady* client begins each request at the same node and so measures that node. A *roaming* client stays at the node
that answered last and so measures the cluster. The recorded name of a client contains the node ("s1@n4").

The clients use redis.asyncio's `Connection`, not its `Redis` client, which also repeats writes without a reply.
"""

from __future__ import annotations

import asyncio
import random
from collections import Counter
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any, TypeAlias

from redis.asyncio.connection import Connection, RedisSSLContext, SSLConnection
from redis.asyncio.retry import Retry
from redis.backoff import NoBackoff
from redis.exceptions import AuthenticationError, RedisError

from elastickv.config.kinds import parse_address
from elastickv.drill.figures import READS
from elastickv.drill.history import Pending, Recorder, Value
from elastickv.drill.recording import FINAL, Node

REGISTERS, COUNTERS = 3, 2
NO_PERMISSION = "NOPERM"
CONNECT_SECONDS = 2.0
PAUSE_AFTER_FAILURE = 0.05
AVOID_SECONDS = 5.0
FINAL_SECONDS = 15.0
"""How long each request after the end of the drill is retried, on one node after the other."""

Reply: TypeAlias = Any
"""A string, an int, a list, or None."""


class NotExecuted(Exception):
    """The request certainly had no effect: there was no connection, or the error reply says so."""


class OutcomeUnknown(Exception):
    """The request was sent, but there was no reply or an ambiguous error: it may or may not have taken effect."""


def certainly_had_no_effect(error: str) -> bool:
    """Report whether this error reply guarantees that the command had no effect."""
    return error.startswith(("CLUSTERDOWN", "BUSY", "EXECABORT", "LOADING", "NOAUTH")) or "disk full" in error


@dataclass(slots=True)
class Keys:
    """The keys that all clients use at the same time. They change every few seconds, to keep their histories short."""

    prefix: str
    epoch: int = 0

    def of(self, epoch: int) -> list[tuple[str, str]]:
        """Return the keys of an epoch, each with the kind of its reads."""
        registers = [(f"{self.prefix}:{epoch}:register-{n}", "get") for n in range(REGISTERS)]
        return registers + [(f"{self.prefix}:{epoch}:counter-{n}", "total") for n in range(COUNTERS)]

    @property
    def now(self) -> list[tuple[str, str]]:
        """The keys of the current epoch."""
        return self.of(self.epoch)

    @property
    def all(self) -> list[tuple[str, str]]:
        return [key for epoch in range(self.epoch + 1) for key in self.of(epoch)]

    @property
    def stored(self) -> list[str]:
        """The Redis keys that must be deleted at the end of the drill."""
        return [key for key, _ in self.all]


@dataclass(slots=True)
class SharedState:
    """State that all clients of a drill share."""

    recorder: Recorder
    nodes: Sequence[Node]
    """The nodes that clients use. This changes when nodes join or leave the cluster. Never empty."""
    keys: Keys
    timeout: float
    pause: float
    user: str | None
    """The Redis user; None is the default user."""
    passwords: Sequence[str | None]
    """The passwords that clients try, as applications do while the password is changed. None is no password."""
    tls: Mapping[str, Any]
    """The TLS parameters for redis-py; empty if the clients do not use TLS."""
    stopping: asyncio.Event
    errors: Counter[tuple[str, str]] = field(default_factory=Counter)
    """How often which error occurred, by node and text."""
    avoided: dict[str, float] = field(default_factory=dict)
    """Until when nodes are avoided, in the time of the event loop, because they did not accept a connection."""
    tls_context: RedisSSLContext | None = field(init=False, default=None)
    """The TLS context that all connections share. Creating a context blocks the other clients, which would
    report an interruption."""

    def __post_init__(self) -> None:
        if self.tls:
            self.tls_context = SSLConnection(**self.tls).ssl_context
            self.tls_context.get()


class Client:
    """A roaming client, which begins at `node`."""

    def __init__(self, shared: SharedState, name: str, node: Node) -> None:
        self._shared = shared
        self._name = name
        self._node = node
        self._rng = random.Random(name)
        self._connection: Connection | None = None
        self._count = 0

    async def run(self) -> None:
        try:
            while not self._shared.stopping.is_set() and await self._choose_node():
                succeeded = await self._send_random_request()
                pause = self._shared.pause if succeeded else PAUSE_AFTER_FAILURE
                await asyncio.sleep(self._rng.uniform(0.5, 1.5) * pause)
        finally:
            await self.close()

    async def close(self) -> None:
        connection, self._connection = self._connection, None
        if connection is not None:
            await connection.disconnect(nowait=True)

    async def _choose_node(self) -> bool:
        """Choose the node for the next request. Return False when this client has nothing to do any more."""
        if self._node not in self._shared.nodes:
            await self._use_another_node()
        return True

    async def _use_another_node(self) -> None:
        await self.close()
        nodes = self._shared.nodes
        position = nodes.index(self._node) + 1 if self._node in nodes else self._rng.randrange(len(nodes))
        others = [*nodes[position:], *nodes[:position]]
        now = asyncio.get_running_loop().time()
        self._node = next((node for node in others if self._shared.avoided.get(node.id, 0.0) <= now), others[0])

    # ---- requests ---------------------------------------------------------------------------------------------------

    async def _connect(self) -> Connection:
        """Return the connection to the node, or a new one if the server has closed it. Raises NotExecuted."""
        if self._connection is not None and not await _is_closed(self._connection):
            return self._connection
        await self.close()
        refusal = "no password"
        for password in self._shared.passwords:
            try:
                self._connection = await self._open(password)
                self._shared.avoided.pop(self._node.id, None)
                return self._connection
            except AuthenticationError as error:
                refusal = _error_text(error)
            except NotExecuted:
                self._shared.avoided[self._node.id] = asyncio.get_running_loop().time() + AVOID_SECONDS
                raise
        raise NotExecuted(refusal)

    async def _open(self, password: str | None) -> Connection:
        """Open a connection to the node. Raises AuthenticationError or NotExecuted."""
        address = parse_address(self._node.redis)
        connection = (SSLConnection if self._shared.tls else Connection)(
            host=address.host,
            port=address.port,
            username=self._shared.user,
            password=password,
            socket_connect_timeout=CONNECT_SECONDS,
            socket_timeout=None,
            retry=Retry(NoBackoff(), 0),
            protocol=2,
            decode_responses=True,
        )
        if isinstance(connection, SSLConnection) and self._shared.tls_context:
            connection.ssl_context = self._shared.tls_context
        try:
            async with asyncio.timeout(CONNECT_SECONDS):
                await connection.connect()  # type: ignore[no-untyped-call]  # not annotated in redis-py
                return connection
        except AuthenticationError:
            await connection.disconnect(nowait=True)
            raise
        except TimeoutError:
            await connection.disconnect(nowait=True)
            raise NotExecuted("no connection in time") from None
        except (OSError, RedisError) as error:
            await connection.disconnect(nowait=True)
            raise NotExecuted(_error_text(error)) from None

    async def _send(self, connection: Connection, *arguments: str) -> Reply:
        """Send a command and return its reply. Raises NotExecuted or OutcomeUnknown."""
        if await _is_closed(connection):
            raise NotExecuted("the node closed the connection before the request")
        try:
            async with asyncio.timeout(self._shared.timeout):
                await connection.send_command(*arguments)
                reply = await connection.read_response()
        except TimeoutError:
            raise OutcomeUnknown(f"no answer within {self._shared.timeout:g} s") from None
        except (OSError, RedisError) as error:
            reply = error
        if isinstance(reply, list) and (errors := [item for item in reply if isinstance(item, RedisError)]):
            if len(reply) > 1:
                raise OutcomeUnknown(_error_text(errors[0]))  # the other commands may have been executed
            reply = errors[0]
        if isinstance(reply, Exception):
            text = _error_text(reply)
            raise NotExecuted(text) if certainly_had_no_effect(text) else OutcomeUnknown(text)
        return reply

    async def _prepare(self, connection: Connection, *arguments: str) -> Reply:
        """Send a command of a transaction before EXEC, when nothing is executed yet. Raises NotExecuted."""
        try:
            return await self._send(connection, *arguments)
        except OutcomeUnknown as error:
            raise NotExecuted(str(error)) from None

    async def _execute(self, connection: Connection, commands: Sequence[Sequence[str]]) -> Reply:
        """Send a transaction and return the reply of EXEC. Raises NotExecuted or OutcomeUnknown."""
        for command in (("MULTI",), *commands):
            await self._prepare(connection, *command)
        return await self._send(connection, "EXEC")

    async def call(self, *arguments: str) -> Reply:
        """Send a command over the connection of this client. Raises NotExecuted or OutcomeUnknown."""
        return await self._send(await self._connect(), *arguments)

    async def request(self, kind: str, key: str, argument: Value, send: Callable[[Pending], Awaitable[Value]]) -> bool:
        """Call `send`, if necessary a second time, and record the request. Return whether the first call succeeded."""
        pending = self._shared.recorder.invoke(self._name, kind, key, argument)
        for _ in range(2):
            node = self._node.id
            pending.client = f"{self._name}@{node}"
            try:
                pending.ok(await send(pending))
                return not pending.failed_nodes
            except (NotExecuted, OutcomeUnknown) as error:
                self._shared.errors[node, str(error)] += 1
                await self._use_another_node()
                if isinstance(error, OutcomeUnknown) and kind not in READS:
                    pending.unknown()
                    return False
                pending.failed_nodes += (node,)
        pending.fail()
        return False

    # ---- workload ---------------------------------------------------------------------------------------------------

    async def _send_random_request(self) -> bool:
        key, kind = self._rng.choice(self._shared.keys.now)
        chance = self._rng.random()
        if chance < 0.5:
            return await self.request(kind, key, None, lambda _: self.read(kind, key))
        if kind == "total":
            return await self.request("add", key, 1, lambda _: self.call("INCR", key))
        value = self._unique()
        if chance < 0.9:
            return await self.request("set", key, value, lambda _: self._set(key, value))
        return await self.request("cas", key, (None, value), lambda pending: self.compare_and_set(pending, key, value))

    def _unique(self) -> str:
        self._count += 1
        return f"{self._name}.{self._count}"

    async def read(self, kind: str, key: str) -> Value:
        reply = await self.call("GET", key)
        return int(reply or 0) if kind == "total" else reply

    async def _set(self, key: str, value: str) -> None:
        await self.call("SET", key, value)

    async def compare_and_set(self, pending: Pending, key: str, value: str) -> Value:
        """Change the value in a transaction, unless another client changes it at the same time."""
        connection = await self._connect()
        await self._prepare(connection, "WATCH", key)
        pending.argument = (await self._prepare(connection, "GET", key), value)
        if await self._execute(connection, [("SET", key, value)]) is None:
            pending.withdraw()
        return True


class SteadyClient(Client):
    """Begins each request at the same node, and ends when this node leaves the cluster."""

    def __init__(self, shared: SharedState, name: str, node: Node) -> None:
        super().__init__(shared, name, node)
        self._home = node

    async def _choose_node(self) -> bool:
        if self._node != self._home:
            await self.close()
            self._node = self._home
        return self._home in self._shared.nodes


class Closer(Client):
    """Runs after the other clients: reads every key once more, then deletes the drill's keys."""

    async def read_all(self) -> bool:
        """Read every key from any node that answers. Return False when none did in time."""
        for key, kind in self._shared.keys.all:
            if not await self._repeat(partial(self._final_read, kind, key)):
                return False
        return True

    async def delete_all(self) -> bool:
        keys = self._shared.keys.stored
        for start in range(0, len(keys), 500):
            if not await self._repeat(partial(self.call, "DEL", *keys[start : start + 500])):
                return False
        return True

    async def _final_read(self, kind: str, key: str) -> None:
        pending = self._shared.recorder.invoke(FINAL, kind, key)
        try:
            pending.ok(await self.read(kind, key))
        finally:
            pending.fail()  # has no effect after a reply

    async def _repeat(self, send: Callable[[], Awaitable[object]]) -> bool:
        """Try one node after the other until one answers. Return False when none did in time."""
        deadline = asyncio.get_running_loop().time() + max(FINAL_SECONDS, self._shared.timeout)
        while asyncio.get_running_loop().time() < deadline:
            try:
                await send()
                return True
            except (NotExecuted, OutcomeUnknown) as error:
                if str(error).startswith(NO_PERMISSION):
                    self._shared.errors[self._node.id, str(error)] += 1
                    return False
                await self._use_another_node()
                await asyncio.sleep(PAUSE_AFTER_FAILURE)
        return False


async def _is_closed(connection: Connection) -> bool:
    """Report whether the server has closed an idle connection, as redis-py does before it reuses a connection."""
    try:
        return bool(await connection.can_read())
    except (OSError, RedisError):
        return True


def _error_text(error: Exception) -> str:
    """Return the text of an error for the report, shortened to a length that fits a table."""
    # redis-py removes the error code from the beginning of an error reply if it knows that code.
    code = getattr(error, "status_code", None)
    text = " ".join(filter(None, (code, str(error).strip()))) or type(error).__name__
    return text if len(text) <= 160 else text[:157] + "..."
