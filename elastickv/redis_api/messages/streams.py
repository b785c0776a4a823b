"""The *streams* in which one node sends another its messages and its numbers of subscribers. The commands are RESP:

    N number             first: so many M and S were meant for the receiver before this stream
    I kind name count    the sender has this number of subscribers to the channel or pattern
    M channel message    a message for subscribers to a channel
    S channel message    a message for subscribers to a shard channel
    T key message        a changed key, for clients that track keys
    U digest             the following messages were sent when the sender had these users (`Users.digest`)
    A number             the reply is :number, after all earlier commands were handled

The first A follows the complete list of subscriptions. Nothing is sent twice, so what is in a stream ends with it.
A receiver with other users may not know yet that one of its subscribers has lost a permission. So what follows U then
waits for a confirmation.

Decision: docs/decisions/0031-pubsub.md
"""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from collections.abc import Callable, Iterator
from functools import partial
from itertools import islice, starmap
from typing import Final, cast

from elastickv.formats import Since
from elastickv.kv.views.view import View
from elastickv.marks import reached
from elastickv.network.nodes import MonitoredLink
from elastickv.network.writing import write_or_abort
from elastickv.redis_api.acl.confirmations import Withheld
from elastickv.redis_api.acl.users import Users
from elastickv.redis_api.codecs.resp import INT_MAX, Parser, Words, encode_command
from elastickv.redis_api.messages.pubsub import KINDS, Event, Kind, PubSub, RemoteSubscribers
from elastickv.thresholds import THRESHOLDS

log = logging.getLogger(__name__)

CONGESTED_BYTES: Final = 8 << 20
"""While more bytes than this wait for a node that is not silent, PUBLISH to that node's subscribers waits, too
(`client.pauses`)."""
SILENT_BYTES: Final = 32 << 20
SLOW_BYTES: Final = 128 << 20
"""A stream is aborted when more than SLOW_BYTES wait in it, or more than SILENT_BYTES if the other node is silent. The
largest write does not count."""

_OPS: Final = {Kind.CHANNEL: b"M", Kind.SHARD: b"S", Kind.TRACKING: b"T"}


class Streams:
    """The open streams of this node, by the ID of the node at the other end."""

    def __init__(
        self,
        pubsub: PubSub,
        users: Users,
        view: View,
        withheld: Withheld,
        changed: Callable[[], None],
        lost: Callable[[str], None],
        congested: Callable[[], None],
    ) -> None:
        self.pubsub = pubsub
        self.users = users
        self.view = view
        self.withheld = withheld
        self.changed = changed
        """Called when a stream from another node begins, and when any stream is confirmed or ends."""
        self.lost = lost
        """Called with the ID of a node whose messages were lost."""
        self.congested = congested
        self.outgoing: dict[str, OutgoingStream] = {}
        self.incoming: dict[str, IncomingStream] = {}
        self.arrived: dict[str, int] = {}
        """For each node, the number of its messages (M and S) so far. A higher number in the command N shows a loss."""
        pubsub.links = self.outgoing


class _Stream(asyncio.Protocol):
    def __init__(self, streams: Streams, node: str) -> None:
        self.streams = streams
        self.node = node
        self.transport: asyncio.Transport
        self._link: MonitoredLink | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)  # uvloop's has the methods but not the base class
        self._link = transport.get_extra_info("link")

    @property
    def silent(self) -> bool:
        return self._link is not None and self._link.silent

    def abort(self) -> None:
        self.transport.abort()


class OutgoingStream(_Stream):
    """The stream to another node. Implements `pubsub.NodeLink` and `process.budget.Holder`."""

    def __init__(self, streams: Streams, node: str) -> None:
        super().__init__(streams, node)
        self.loop = asyncio.get_running_loop()
        self.asked = self.answered = 0
        """The numbers of the last command A that was sent and answered. The next two attributes are such
        numbers, too."""
        self._confirming = self._tracking_from = 0
        self._tracks = streams.pubsub.tracking_clients > 0
        self._waiters: deque[tuple[int, asyncio.Future[None]]] = deque()
        self._list: Iterator[bytes] = iter(())
        """The unsent commands I for the subscriptions that existed when the stream began."""
        self._counts: deque[bytes] = deque()
        """The commands I and A that are sent after that initial list."""
        self._count_bytes = self._largest_write = 0
        self._invalidations: deque[bytes] = deque()
        self._messages: deque[bytes] = deque()
        """The commands M and S. They wait here and not in the transport, so that invalidations can overtake them."""
        self._held_bytes = self._new_bytes = 0
        """The bytes of `_invalidations` and `_messages`, and how many of these bytes were added since the last
        `_write`."""
        self._input = b""
        self._paused = self._scheduled = False
        self._told_users = b""
        """The digest in the last command U."""

    def begin(self) -> None:
        write_or_abort(self.transport, encode_command([b"N", b"%d" % self.streams.pubsub.meant[self.node]]))
        self.streams.outgoing[self.node] = self
        self._list = starmap(_count, self.streams.pubsub.own())
        self.confirm_again()

    def connection_lost(self, error: Exception | None) -> None:
        self.release(self.asked)
        if self.streams.outgoing.get(self.node) is self:
            del self.streams.outgoing[self.node]
            if self.answered or error:  # otherwise the stream was refused, and the next would be, too
                self.streams.changed()

    # what the other node knows

    @property
    def confirmed(self) -> bool:
        """Whether the other node has the list of subscriptions, and has answered since it was last silent."""
        return self.answered >= self._confirming

    @property
    def knows_of_tracking(self) -> bool:
        return self.answered >= self._tracking_from

    @property
    def awaited(self) -> bool:
        """Whether clients wait for the other node."""
        return not self.silent

    def confirm_again(self) -> None:
        if self.confirmed:
            self._confirming = self.ask()

    def ask(self) -> int:
        self.asked += 1
        self._add(encode_command([b"A", b"%d" % self.asked]))
        return self.asked

    def informed(self) -> asyncio.Future[None]:
        """Return a future that is done when the other node knows all subscriptions so far, or is no longer awaited."""
        waiter: asyncio.Future[None] = self.loop.create_future()
        self._waiters.append((self.ask(), waiter))
        return waiter

    def release(self, number: int) -> None:
        while self._waiters and self._waiters[0][0] <= number:
            self._waiters.popleft()[1].set_result(None)

    def data_received(self, data: bytes) -> None:
        *lines, self._input = (self._input + data).split(b"\r\n")
        for line in lines:
            self.answered = int(line[1:])
            self.release(self.answered)
            if self.answered == self._confirming:
                self.streams.changed()

    # sending

    @property
    def waiting_bytes(self) -> int:
        return self._held_bytes + self.transport.get_write_buffer_size()

    @property
    def congested(self) -> bool:
        return self.awaited and self.waiting_bytes > CONGESTED_BYTES

    def held_bytes(self) -> int:
        return 0 if self.transport.is_closing() else self.waiting_bytes + self._count_bytes

    def is_protected(self) -> bool:
        return False

    def shed(self) -> str:
        self.abort()
        return f"the messages that waited for node {self.node} were dropped"

    def send(self, event: Event) -> None:
        kind, channel, message = event
        digest = self.streams.users.digest
        if digest != self._told_users and self.streams.view.format_version >= Since.USERS_IN_STREAMS:
            self._told_users = digest
            self._queue(self._invalidations, encode_command([b"U", digest]))  # so that nothing overtakes it
        command = encode_command([_OPS[kind], channel, message])
        self._queue(self._invalidations if kind is Kind.TRACKING else self._messages, command)

    def _queue(self, queue: deque[bytes], command: bytes) -> None:
        queue.append(command)
        self._held_bytes += len(command)
        self._new_bytes += len(command)
        self._write_soon()

    def send_count(self, kind: Kind, name: bytes, count: int) -> None:
        self._add(_count(kind, name, count))
        if kind is Kind.TRACKING:
            if not self._tracks:
                self._tracking_from = self.ask()
            self._tracks = count > 0

    def _add(self, command: bytes) -> None:
        self._counts.append(command)
        self._count_bytes += len(command)
        self._write_soon()

    def pause_writing(self) -> None:
        self._paused = True

    def resume_writing(self) -> None:
        self._paused = False
        self._write_soon()

    def _write_soon(self) -> None:
        if not self._scheduled:
            self._scheduled = True
            self.loop.call_soon(self._write)

    def _write(self) -> None:
        """Write the invalidations of this turn, and one step of the messages and of the subscriptions."""
        parts, self._scheduled = list(self._invalidations), False
        self._invalidations.clear()
        transport = self.transport
        if transport.is_closing():
            return
        earlier, self._new_bytes = self.waiting_bytes - self._new_bytes, 0
        size = sum(map(len, parts))
        end = 0 if self._paused else size + THRESHOLDS.channel_piece_bytes
        while self._messages and size < end:
            parts.append(self._messages.popleft())
            size += len(parts[-1])
        self._held_bytes -= size
        # Invalidations that keep the transport paused must not starve the counts.
        if self._counts and (parts or not self._paused):
            parts += self._next_counts()
        write_or_abort(transport, b"".join(parts))
        self._largest_write = max(self.waiting_bytes - earlier, min(self._largest_write, earlier))
        waiting = self.waiting_bytes - self._largest_write
        if waiting > (SLOW_BYTES if self.awaited else SILENT_BYTES - self._count_bytes):
            log.warning("node %s does not read its messages fast enough: they are dropped", self.node)
            self.abort()
        elif self.congested:
            self.streams.congested()
        if (self._counts or self._messages) and not self._paused:
            reached("messages or subscriptions are sent in several steps")
            self._write_soon()

    def _next_counts(self) -> list[bytes]:
        step = list(islice(self._list, THRESHOLDS.step_subscriptions))
        while self._counts and len(step) < THRESHOLDS.step_subscriptions:
            step.append(self._counts.popleft())
            self._count_bytes -= len(step[-1])
        return step


def _count(kind: Kind, name: bytes, count: int) -> bytes:
    return encode_command([b"I", kind.value, name, b"%d" % count])


class IncomingStream(_Stream):
    def __init__(self, streams: Streams, node: str) -> None:
        super().__init__(streams, node)
        self.subscribers = RemoteSubscribers()
        self._parser = Parser(INT_MAX)

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        super().connection_made(transport)
        streams = self.streams
        if earlier := streams.incoming.get(self.node):
            earlier.abort()
        streams.incoming[self.node] = self
        streams.pubsub.remote_subscribers[self.node] = self.subscribers
        streams.pubsub.recipients.setdefault(self.node, self.subscribers)
        streams.pubsub.tracked_changed()
        streams.changed()

    def connection_lost(self, error: Exception | None) -> None:
        streams = self.streams
        if streams.incoming.get(self.node) is self:
            del streams.incoming[self.node], streams.pubsub.remote_subscribers[self.node]
            streams.pubsub.tracked_changed()
            streams.changed()

    def data_received(self, data: bytes) -> None:
        self.handle(self._parser.feed(data))

    def handle(self, commands: list[Words]) -> None:
        pubsub, arrived, node, users = self.streams.pubsub, self.streams.arrived, self.node, self.streams.users
        events: list[Event] = []
        confirm = False
        for argv in commands:
            match argv:
                case [b"M" | b"S" as op, channel, message]:
                    arrived[node] = arrived.get(node, 0) + 1
                    events.append((Kind.CHANNEL if op == b"M" else Kind.SHARD, channel, message))
                case [b"T", key, message]:
                    events.append((Kind.TRACKING, key, message))
                case [b"U", digest]:
                    confirm = confirm or digest != users.digest or users.is_behind
                case [b"I", kind, name, count]:
                    self.subscribers.note(KINDS[kind], name, int(count))
                    if kind == Kind.TRACKING.value:
                        pubsub.tracked_changed()
                case [b"A", number]:
                    pubsub.recipients[node] = self.subscribers
                    write_or_abort(self.transport, b":%b\r\n" % number)
                case [b"N", number]:
                    if node in arrived and arrived[node] < int(number):
                        reached("messages were lost with a stream")
                        self.streams.lost(node)
                    arrived[node] = int(number)
                case _:
                    log.error("node %s has sent the unknown command %r", node, argv[0][:32])
        if events or confirm:
            size = sum(len(channel) + len(message) for _, channel, message in events)
            self.streams.withheld.add(partial(self._deliver, events), size, confirm=confirm)

    def _deliver(self, events: list[Event]) -> None:
        for event in events:
            self.streams.pubsub.deliver(event)
        self.streams.pubsub.settle()
