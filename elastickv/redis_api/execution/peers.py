"""Connections between the Redis servers of the nodes, which carry messages for the clients of other nodes.

Each node opens a connection to the Redis listener of every other member and sends these commands over it
(docs/decisions/0031-pubsub.md):

    ELASTICKV.PEER node secret         authenticates the node; the reply is the ID of the other one. Then `PeerReceiver`
                                       handles the following commands.
    I kind name count                  the sender has this number of subscribers to the channel or pattern
    M channel message                  a message for subscribers to a channel
    S channel message                  a message for subscribers to a shard channel
    T key message                      a changed key, for clients that track keys
    A number                           the reply is :number, after all earlier commands were handled

No command waits for another node. A connection with more than MAX_QUEUED_BYTES to write, or with an A that is
unanswered for DEAD_SECONDS, is closed, and its messages are lost: they are delivered at most once. A new connection
begins with the complete list of subscriptions.

SUBSCRIBE is confirmed when all reachable nodes know the subscription, so that the client gets every message that is
published on any node after the confirmation. Nodes that take longer than CONFIRM_SECONDS count as unreachable.
"""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from collections.abc import Callable
from enum import Enum
from typing import Final, cast

import hiredis

from elastickv.config import parse_address
from elastickv.network.tls import options_for_nodes
from elastickv.redis_api.codecs.resp import Words, encode_command
from elastickv.redis_api.execution.session import Clients, Session
from elastickv.redis_api.execution.state import ServerState
from elastickv.redis_api.messages.pubsub import KINDS, Event, Kind, PubSub, RemoteSubscribers

log = logging.getLogger(__name__)

MAX_QUEUED_BYTES: Final = 32 << 20
CONNECT_SECONDS: Final = 1.0
CONFIRM_SECONDS: Final = 0.5
DEAD_SECONDS: Final = 5.0
RETRY_SECONDS: Final = (0.05, 0.1, 0.2, 0.5)
"""Pauses between attempts to connect; the last one is repeated."""


_OPS: Final = {Kind.CHANNEL: b"M", Kind.SHARD: b"S", Kind.TRACKING: b"T"}


class Progress(Enum):
    TRYING = "trying"
    UP = "up"
    DOWN = "down"


class _Stream(asyncio.Protocol):
    """One connection to another node."""

    def __init__(self, link: PeerLink) -> None:
        self.link = link
        loop = asyncio.get_running_loop()
        self.accepted: asyncio.Future[str] = loop.create_future()
        """The ID of the node at the other end."""
        self.closed: asyncio.Future[None] = loop.create_future()
        self._loop = loop
        self._transport: asyncio.Transport | None = None
        self._reader = hiredis.Reader()
        self._out: list[bytes] = []
        self._out_bytes = 0
        self._last_ping = 0
        self._pings: deque[tuple[int, float, asyncio.Future[None]]] = deque()
        """For each A without a reply: its number, when it was sent, and the future that waits for the reply."""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)  # uvloop's has the methods but not the base class

    def connection_lost(self, error: Exception | None) -> None:
        if not self.accepted.done():
            self.accepted.set_exception(ConnectionResetError("closed before it answered"))
            self.accepted.exception()  # marks it as retrieved, in case that nobody waits for it any more
        if not self.closed.done():
            self.closed.set_result(None)
        for _, _, waiter in self._pings:
            if not waiter.done():
                waiter.set_result(None)
        self._pings.clear()

    def data_received(self, data: bytes) -> None:
        reader = self._reader
        try:
            reader.feed(data)
            while (reply := reader.gets()) is not False:
                self._take(reply)
        except hiredis.HiredisError:
            log.error("the node at %s sent a malformed reply", self.link.address)
            self.abort()

    def _take(self, reply: object) -> None:
        if not self.accepted.done():
            if isinstance(reply, Exception):
                self.accepted.set_exception(ConnectionRefusedError(str(reply)))
            else:
                self.accepted.set_result(reply.decode("utf-8", "replace") if isinstance(reply, bytes) else "?")
            return
        while self._pings and isinstance(reply, int) and self._pings[0][0] <= reply:
            _, _, waiter = self._pings.popleft()
            if not waiter.done():
                waiter.set_result(None)

    def write(self, data: bytes) -> None:
        """Send data at the end of this turn of the event loop, together with other data."""
        if not self._out:
            self._loop.call_soon(self._flush)
        self._out.append(data)
        self._out_bytes += len(data)
        if self._out_bytes > MAX_QUEUED_BYTES:
            self._flush()

    def _flush(self) -> None:
        out, self._out = self._out, []
        self._out_bytes = 0
        transport = self._transport
        if not out or transport is None or transport.is_closing():
            return
        transport.write(b"".join(out))
        if transport.get_write_buffer_size() > MAX_QUEUED_BYTES:
            log.warning("the node at %s does not read its messages: they are dropped", self.link.address)
            self.abort()

    def ping(self) -> asyncio.Future[None]:
        """Send an A. The future is done when the other node has handled everything before it, or the connection is
        lost."""
        waiter: asyncio.Future[None] = self._loop.create_future()
        self._last_ping += 1
        self._pings.append((self._last_ping, self._loop.time(), waiter))
        self.write(encode_command([b"A", b"%d" % self._last_ping]))
        return waiter

    def check(self) -> None:
        """Test once a second whether the other node answers."""
        if self._pings and self._loop.time() - self._pings[0][1] > DEAD_SECONDS:
            log.warning("the node at %s does not answer", self.link.address)
            self.abort()
        elif not self._pings:
            self.ping()

    def abort(self) -> None:
        if self._transport is not None:
            self._transport.abort()


class PeerLink:
    """Keeps a connection to one other node open (`pubsub.NodeLink`)."""

    def __init__(self, state: ServerState, address: str) -> None:
        self._state = state
        self.address = address
        self.progress = Progress.TRYING
        self.is_self = False
        """The address has turned out to be that of this node."""
        self.failed = False
        """The last attempt to connect has failed."""
        self._stream: _Stream | None = None
        self._waiting: list[asyncio.Future[None]] = []
        """Futures of `informed` that wait for the current attempt to connect."""
        self._wake = asyncio.Event()
        self._refused = ""
        """The last error with which the other node has refused this one; each is logged once."""

    def send_count(self, kind: Kind, name: bytes, count: int) -> None:
        assert self._stream is not None
        self._stream.write(encode_command([b"I", kind.value, name, b"%d" % count]))

    def send(self, event: Event) -> None:
        assert self._stream is not None
        kind, channel, message = event
        self._stream.write(encode_command([_OPS[kind], channel, message]))

    def informed(self) -> asyncio.Future[None]:
        """Return a future that is done when the other node knows all subscriptions of this one, or is unreachable."""
        if self._stream is not None:
            return self._stream.ping()
        waiter: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._waiting.append(waiter)
        return waiter

    def wake(self) -> None:
        """Try to connect now, because the node may be reachable again."""
        self._wake.set()

    def check(self) -> None:
        if self._stream is not None:
            self._stream.check()

    def drop(self) -> None:
        if self._stream is not None:
            self._stream.abort()

    async def run(self) -> None:
        """Connect again and again until cancelled, or until the address turns out to be that of this node."""
        failures = 0
        while True:
            stream = _Stream(self)
            try:
                node = await self._open(stream)
            except (OSError, TimeoutError, ValueError) as error:
                log.debug("the Redis listener at %s cannot be reached: %s", self.address, error)
                stream.abort()
                self._settle(Progress.DOWN)
                if self.is_self:
                    return
                pause = RETRY_SECONDS[min(failures, len(RETRY_SECONDS) - 1)]
                failures += 1
                self._wake.clear()
                try:
                    async with asyncio.timeout(pause):
                        await self._wake.wait()
                    self.progress = Progress.TRYING
                except TimeoutError:
                    pass
                continue
            except BaseException:
                stream.abort()
                raise
            failures = 0
            pubsub = self._state.pubsub
            try:
                self._stream = stream
                pubsub.links[node] = self
                for kind, name, count in pubsub.own():
                    self.send_count(kind, name, count)
                self._settle(Progress.UP)
                log.info("connected to the Redis listener at %s for messages", self.address)
                await stream.closed
            finally:
                self._stream = None
                pubsub.links.pop(node, None)
                stream.abort()
            self.progress = Progress.TRYING

    async def _open(self, stream: _Stream) -> str:
        address = parse_address(self.address)
        state = self._state
        if not state.node_secret:
            raise ConnectionRefusedError("this node belongs to no cluster yet")
        words = [b"ELASTICKV.PEER", state.facts.id.encode() or b"?", state.node_secret]
        async with asyncio.timeout(CONNECT_SECONDS):
            await asyncio.get_running_loop().create_connection(
                lambda: stream, address.host, address.port, **options_for_nodes(state.facts.tls)
            )
            stream.write(encode_command(words))
            try:
                return await stream.accepted
            except ConnectionRefusedError as error:
                self.is_self = str(error).startswith("SELF")
                # NOTREADY: the other node has not joined its cluster yet, and will accept this one afterwards.
                waits = str(error).startswith("NOTREADY")
                if not self.is_self and not waits and str(error) != self._refused:
                    self._refused = str(error)
                    log.warning("the node at %s refuses messages of this one: %s", self.address, error)
                raise

    def _settle(self, progress: Progress) -> None:
        self.progress = progress
        self.failed = progress is Progress.DOWN
        waiting, self._waiting = self._waiting, []
        for waiter in waiting:
            if progress is Progress.DOWN or self._stream is None:
                _finish(waiter)
            else:
                self._stream.ping().add_done_callback(lambda _, waiter=waiter: _finish(waiter))  # type: ignore[misc]


def _finish(waiter: asyncio.Future[None]) -> None:
    if not waiter.done():
        waiter.set_result(None)


class Peers:
    """The links of this node to all others (`pubsub.Nodes`)."""

    def __init__(self, state: ServerState, clients: Clients) -> None:
        self._state = state
        self._clients = clients
        self._links: dict[PeerLink, asyncio.Task[None]] = {}
        self._ending: set[asyncio.Task[None]] = set()
        """Tasks of links that were removed and have not ended yet."""
        self._stop_watching: Callable[[], None] = lambda: None

    def start(self) -> None:
        facts = self._state.facts
        # Until this node knows the members of its cluster, use the addresses of --raftRedisMap.
        self._keep({address for raft, address in facts.redis_map.items() if raft != facts.raft_address})
        self._stop_watching = self._state.control.watch(self._follow_members)
        self._follow_members()
        self._state.pubsub.nodes = self

    def _follow_members(self) -> None:
        """Adapt the links to the members and their addresses."""
        state = self._state
        members = state.control.status().members
        if state.store.exclusion:
            self._keep(set())
        elif members:
            self._keep({state.redis_address(member) for member in members if member.id != state.facts.id} - {""})

    def _keep(self, addresses: set[str]) -> None:
        """Open links to these addresses where there are none, and close all others."""
        for link in [link for link in self._links if link.address not in addresses]:
            self._end(self._links.pop(link))
        for address in sorted(addresses - {link.address for link in self._links}):
            link = PeerLink(self._state, address)
            self._links[link] = asyncio.create_task(link.run(), name=f"messages to {address}")

    def _end(self, task: asyncio.Task[None]) -> None:
        task.cancel()
        self._ending.add(task)
        task.add_done_callback(self._ending.discard)

    async def stop(self) -> None:
        self._stop_watching()
        for task in self._links.values():
            self._end(task)
        await asyncio.gather(*self._ending, return_exceptions=True)
        for session in list(self._clients.peers):
            session.link.abort()

    @property
    def reachable(self) -> bool:
        """Whether there are nodes that must know a subscription before it is confirmed."""
        return any(link.progress is not Progress.DOWN for link in self._links)

    @property
    def unreachable(self) -> frozenset[str]:
        """The addresses of the nodes to which the last attempt to connect has failed."""
        return frozenset(link.address for link in self._links if link.failed and not link.is_self)

    async def informed(self) -> None:
        """Wait until all reachable nodes know the subscriptions of this one, for at most CONFIRM_SECONDS."""
        waiters = {link.informed(): link for link in self._links if link.progress is not Progress.DOWN}
        if not waiters:
            return
        _, late = await asyncio.wait(waiters, timeout=CONFIRM_SECONDS)
        for waiter in late:
            waiters[waiter].drop()

    def node_connected(self) -> None:
        """Another node has connected: try to reach the unreachable ones now."""
        for link in self._links:
            link.wake()

    def check(self) -> None:
        """Close connections in both directions whose other end does not answer; called once a second."""
        for link in self._links:
            link.check()
        for session in list(self._clients.peers):
            if session.link.stats().idle_seconds > DEAD_SECONDS:
                session.link.abort()


class PeerReceiver:
    """Handles the commands that another node sends over a connection that it has opened."""

    def __init__(self, session: Session, pubsub: PubSub, node: str) -> None:
        self.session = session
        self.node = node
        self._pubsub = pubsub
        self._subscribers = RemoteSubscribers()
        pubsub.remote_subscribers[node] = self._subscribers
        session.clients.peers.append(session)
        session.clients.pop(session.id, None)  # CLIENT LIST and CLIENT KILL must not see it
        if pubsub.nodes is not None:
            pubsub.nodes.node_connected()
        pubsub.peer_connection_changed()

    def handle(self, commands: list[Words]) -> None:
        pubsub = self._pubsub
        for argv in commands:
            match argv:
                case [b"M", channel, message]:
                    pubsub.deliver((Kind.CHANNEL, channel, message))
                case [b"S", channel, message]:
                    pubsub.deliver((Kind.SHARD, channel, message))
                case [b"T", key, message]:
                    pubsub.deliver((Kind.TRACKING, key, message))
                case [b"I", kind, name, count]:
                    self._subscribers.note(KINDS[kind], name, int(count))
                    if kind == Kind.TRACKING.value:
                        pubsub.tracked_changed()
                case [b"A", number]:
                    self.session.link.push_out(b":%b\r\n" % number)
                case _:
                    log.error("node %s has sent the unknown command %r", self.node, argv[0][:32])
        pubsub.settle()

    def close(self) -> None:
        self.session.clients.peers.remove(self.session)
        if self._pubsub.remote_subscribers.get(self.node) is self._subscribers:
            del self._pubsub.remote_subscribers[self.node]
            self._pubsub.peer_connection_changed()
