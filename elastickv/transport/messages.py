"""Carries the messages of Raft on links.

There are usually two links with a node. Appends and their acknowledgements use the link that was opened
by the node whose ID sorts first, so both sides choose the same one. All other messages use the other link: if
heartbeats waited until megabytes of log entries have been sent, followers would start an election although their leader
works. When only one link works, it carries everything. So a node can answer a caller before it knows any address,
and when it can be called but cannot call.

The queues belong to the peer and not to the links: when a link breaks, the other one sends what is still queued.

Messages that are queued while the link is not writable are sent together as one packet. So a slow connection has larger
packets, not more of them.
"""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from functools import partial

from elastickv.raft.types import Kind, Message, NodeId
from elastickv.transport.base import Inbox, Refusal
from elastickv.transport.link import Link
from elastickv.transport.settings import TransportSettings
from elastickv.transport.wire import message_bytes, pieces_of, read_messages

logger = logging.getLogger(__name__)


class _Queue:
    """Messages to one node, and the link that sends them."""

    __slots__ = ("link", "messages", "size_bytes")

    def __init__(self) -> None:
        self.messages: deque[tuple[Message, int]] = deque()
        self.size_bytes = 0
        self.link: Link | None = None
        """None when the node has no link."""

    def take(self, limit: int) -> list[Message]:
        """Remove and return the oldest messages: up to `limit` bytes, but at least one message."""
        waiting = self.messages
        message, total = waiting.popleft()
        taken = [message]
        while waiting and total + waiting[0][1] <= limit:
            message, size = waiting.popleft()
            taken.append(message)
            total += size
        self.size_bytes -= total
        return taken


class _Peer:
    """The queued messages to one node."""

    def __init__(self, own_id: NodeId, node_id: NodeId) -> None:
        self.log = _Queue()
        """Appends and their acknowledgements."""
        self.control = _Queue()
        """Heartbeats, votes and all other messages. They are small and must not be delayed by appends."""
        self._own_id_sorts_first = own_id < node_id

    def choose(self, links: list[Link]) -> None:
        """Assign a link to each queue: the intended one if it works, otherwise any."""
        links = [link for link in links if not link.silent] or links
        for queue, opened_by_us in ((self.log, self._own_id_sorts_first), (self.control, not self._own_id_sorts_first)):
            queue.link = next(
                (link for link in links if link.opened_by_us == opened_by_us), links[0] if links else None
            )
            if queue.link is None:
                queue.messages.clear()
                queue.size_bytes = 0


class Messages:
    """Implements `links.Carrier`."""

    def __init__(self, own_id: NodeId, inbox: Inbox, settings: TransportSettings) -> None:
        self._own_id = own_id
        self._inbox = inbox
        self._settings = settings
        self._peers: dict[NodeId, _Peer] = {}
        self._unused: set[Link] = set()
        """The links on which no message has arrived yet."""
        self._lost: set[NodeId] = set()
        self._loop = asyncio.get_running_loop()
        self._is_closed = False
        self.dropped = 0
        """How many messages were dropped because a queue was full."""

    def post(self, message: Message) -> None:
        peer = self._peers.get(message.to)
        if peer is None or peer.log.link is None:
            self.report_lost(message.to)
            return
        kind = message.kind
        queue = peer.log if kind is Kind.APPEND or kind is Kind.APPEND_REPLY else peer.control
        waiting = queue.messages
        size = message_bytes(message)
        if waiting and (
            len(waiting) >= self._settings.max_queued_messages
            or queue.size_bytes + size > self._settings.max_queued_bytes
        ):
            self.dropped += 1
            self.report_lost(message.to)
            return
        waiting.append((message, size))
        queue.size_bytes += size
        self._send(peer)

    def report_lost(self, node_id: NodeId) -> None:
        """Report a lost message to the inbox, once per node and turn.

        This happens later, because the inbox must not be called while it is calling `post`.
        """
        if not self._lost:
            self._loop.call_soon(self._report_all_lost)
        self._lost.add(node_id)

    def _report_all_lost(self) -> None:
        lost, self._lost = self._lost, set()
        if self._is_closed:
            return
        for node_id in sorted(lost):
            self._inbox.unreachable(node_id)

    def close(self) -> None:
        """Report nothing more to the inbox."""
        self._is_closed = True

    def _peer(self, node_id: NodeId) -> _Peer:
        return self._peers.setdefault(node_id, _Peer(self._own_id, node_id))

    def opened(self, link: Link) -> None:
        self._unused.add(link)
        link.receive(partial(self._deliver, link), partial(self._send, self._peer(link.hello.node_id)))

    def choose(self, node_id: NodeId, links: list[Link]) -> None:
        peer = self._peer(node_id)
        peer.choose(links)
        self._send(peer)

    def closed(self, link: Link) -> None:
        node_id = link.hello.node_id
        self._unused.discard(link)
        if self._peer(node_id).log.link is None and link.stream.closed_by_peer and not self._is_closed:
            self._inbox.disconnected(node_id)
        self.report_lost(node_id)

    def _send(self, peer: _Peer) -> None:
        """Send the queued messages as far as the links are writable."""
        for queue in (peer.control, peer.log):
            while queue.messages and queue.link is not None and queue.link.stream.is_writable:
                queue.link.stream.send_pieces(pieces_of(queue.take(self._settings.max_packet_bytes)))

    def _deliver(self, link: Link, packet: bytes) -> None:
        node_id = link.hello.node_id
        received = read_messages(packet, node_id, self._own_id)
        if isinstance(received, Refusal):
            self._inbox.peer_refused_us(node_id, received)
            link.stream.close()
            return
        if self._unused and link in self._unused:
            # Log this after the first message, because a peer may refuse this node in its first packet, each time.
            self._unused.remove(link)
            opener = "this node" if link.opened_by_us else "the peer"
            logger.info("connected with %s (the connection was opened by %s)", node_id, opener)
        for message in received:
            self._inbox.deliver(message)
