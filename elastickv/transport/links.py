"""Sends and receives messages on the connections between nodes.

A *link* is a connection after its handshake; then it does not matter which node has opened it. Both nodes of a pair
connect to each other, so there are usually two links. Appends and their acknowledgements use the link that was opened
by the node whose ID sorts first, so both sides choose the same one. All other messages use the other link: if
heartbeats waited until megabytes of log entries have been sent, followers would start an election although their leader
works. When there is only one link, it carries everything. So a node can answer a caller before it knows any address,
and when it can be called but cannot call.

The queues belong to the peer and not to the links: when a link breaks, the other one sends what is still queued.

Messages that are queued while the link is not writable are sent together as one packet. So a slow connection has larger
packets, not more of them.
"""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from collections.abc import Mapping
from functools import partial

from elastickv.raft.types import Kind, Member, Message, NodeId
from elastickv.transport.base import Hello, Inbox, Refusal
from elastickv.transport.packets import STREAM_ERRORS, PacketStream
from elastickv.transport.settings import TransportSettings
from elastickv.transport.wire import message_bytes, pieces_of, read_messages

logger = logging.getLogger(__name__)


class Link:
    def __init__(self, stream: PacketStream, hello: Hello, opened_by_us: bool) -> None:
        self.stream = stream
        self.hello = hello
        """The identity of the other node."""
        self.opened_by_us = opened_by_us
        self.was_used = False
        """Whether a message has arrived."""
        self.closed: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        stream.closed.add_done_callback(lambda _: self.close())

    def close(self) -> None:
        if not self.closed.done():
            self.closed.set_result(None)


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
    """The links with one node, and its queued messages."""

    def __init__(self, own_id: NodeId, node_id: NodeId) -> None:
        self.links: list[Link] = []
        self.log = _Queue()
        """Appends and their acknowledgements."""
        self.control = _Queue()
        """Heartbeats, votes and all other messages. They are small and must not be delayed by appends."""
        self._we_go_first = own_id < node_id

    def choose(self) -> None:
        """Assign a link to each queue: the intended one if it is up, otherwise any."""
        links = self.links
        for queue, opened_by_us in ((self.log, self._we_go_first), (self.control, not self._we_go_first)):
            queue.link = next(
                (link for link in links if link.opened_by_us == opened_by_us), links[0] if links else None
            )
            if queue.link is None:
                queue.messages.clear()
                queue.size_bytes = 0


class Links:
    """All links of this node."""

    def __init__(self, own_id: NodeId, inbox: Inbox, settings: TransportSettings) -> None:
        self._own_id = own_id
        self._inbox = inbox
        self._settings = settings
        self._peers: dict[NodeId, _Peer] = {}
        self._lost: set[NodeId] = set()
        self._loop = asyncio.get_running_loop()
        self._is_closed = False
        self.dropped = 0
        """How many messages were dropped because a queue was full."""

    def connected(self, node_id: NodeId) -> bool:
        return node_id in self._peers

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

    def close_misfits(self, before: Mapping[NodeId, Member], now: Mapping[NodeId, Member]) -> None:
        """Close the links with removed members, and with members whose instance ID has changed.

        Links with nodes that were never members stay open, because a new node does not know any members yet.
        """
        for node_id, peer in self._peers.items():
            member = now.get(node_id)
            for link in peer.links:
                if (member is None and node_id in before) or (
                    member is not None and member.instance not in ("", link.hello.instance)
                ):
                    link.close()

    def close(self) -> None:
        """Close all links. Then all calls of `carry` return."""
        self._is_closed = True
        for peer in self._peers.values():
            for link in peer.links:
                link.close()

    async def carry(self, stream: PacketStream, hello: Hello, *, opened_by_us: bool) -> None:
        """Send and receive messages on a connection after the handshake, until it ends or is closed."""
        if self._is_closed:
            return
        node_id = hello.node_id
        peer = self._peers.setdefault(node_id, _Peer(self._own_id, node_id))
        link = Link(stream, hello, opened_by_us)
        for older in peer.links:
            # A node connects a second time only when the first connection is broken, even if this node has not noticed.
            if older.opened_by_us == opened_by_us:
                older.close()
        peer.links.insert(0, link)
        peer.choose()
        try:
            stream.receive(partial(self._deliver, link), partial(self._send, peer))
            self._send(peer)
            await link.closed
        finally:
            peer.links.remove(link)
            peer.choose()
            self._send(peer)
            if not peer.links and self._peers.get(node_id) is peer:
                del self._peers[node_id]
                if stream.closed_by_peer:
                    self._inbox.disconnected(node_id)
            self.report_lost(node_id)
            stream.close()
        error = stream.closed.result() if stream.closed.done() else None
        if isinstance(error, STREAM_ERRORS):
            logger.info("the connection with %s broke: %s", node_id, error)
        elif error is not None:
            logger.error("the connection with %s failed", node_id, exc_info=error)

    def _send(self, peer: _Peer) -> None:
        """Send the queued messages as far as the links are writable."""
        for queue in (peer.control, peer.log):
            while queue.messages and queue.link is not None and queue.link.stream.is_writable:
                queue.link.stream.send_pieces(pieces_of(queue.take(self._settings.max_packet_bytes)))

    def _deliver(self, link: Link, packet: bytes) -> None:
        if link.closed.done():
            return
        node_id = link.hello.node_id
        received = read_messages(packet, node_id, self._own_id)
        if isinstance(received, Refusal):
            self._inbox.peer_refused_us(node_id, received)
            link.close()
            return
        if not link.was_used:
            # Log this after the first message, because a peer may refuse this node in its first packet, each time.
            link.was_used = True
            opener = "this node" if link.opened_by_us else "the peer"
            logger.info("connected with %s (the connection was opened by %s)", node_id, opener)
        for message in received:
            self._inbox.deliver(message)
