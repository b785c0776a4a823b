"""Pub/Sub: the subscriptions of all nodes, and the delivery of messages to them.

Each node knows how many subscribers every other node has for each channel, pattern and shard channel
(`RemoteSubscribers`): nodes send each other these numbers when they change (`streams`). So a message is sent
only to nodes with subscribers for it, and PUBLISH can return the number of receivers in the whole cluster at once.

Messages are published after the writes that were executed with them are committed (`execution.announcements`). They are
not in the log. They are delivered at most once, to the subscribers that are reachable, in the order in which their
publisher has sent them.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping
from enum import Enum
from functools import partial
from typing import Final, Protocol

from elastickv.marks import reached
from elastickv.redis_api.codecs.patterns import Patterns
from elastickv.redis_api.messages.waiting_messages import WaitingMessages
from elastickv.thresholds import THRESHOLDS


class Kind(Enum):
    """A kind of subscription. Nodes use the values in their messages to each other."""

    CHANNEL = b"c"
    PATTERN = b"p"
    SHARD = b"s"
    TRACKING = b"t"
    """Changes of keys, for clients that track them (`tracking`). The name of the subscription is always empty."""


KINDS: Final = {kind.value: kind for kind in Kind}

Event = tuple[Kind, bytes, bytes]
"""A message: its kind, the channel and the payload. For TRACKING: a key, and what has happened to it."""

Counts = dict[Kind, dict[bytes, int]]
"""The number of subscribers by kind and name, without zeros."""


class NodeLink(Protocol):
    """The connection to another node."""

    def send_count(self, kind: Kind, name: bytes, count: int) -> None:
        """Send the number of subscribers that this node has."""
        ...

    def send(self, event: Event) -> None: ...

    @property
    def congested(self) -> bool: ...


class Nodes(Protocol):
    """The other nodes (`cluster.peers.Peers`)."""

    @property
    def reachable(self) -> bool:
        """Whether there are nodes that must know a subscription before it is confirmed."""

    async def informed(self) -> None:
        """Wait until each other node knows all subscriptions of this node or is silent, for at most the request
        timeout."""

    @property
    def unreachable(self) -> frozenset[str]:
        """The IDs of the members that this node does not hear."""

    @property
    def leader_knows_of_tracking(self) -> bool:
        """False from the first CLIENT TRACKING ON until the leader has confirmed it."""

    @property
    def refusal(self) -> str:
        """Why clients cannot subscribe or publish here; empty when they can."""


class Tracker(Protocol):
    """Sends changes of keys to clients (`tracking.Tracking`)."""

    def handle(self, event: Event) -> None: ...

    def flush(self) -> None: ...


class RemoteSubscribers:
    """The numbers of subscribers on another node."""

    __slots__ = ("counts", "patterns")

    def __init__(self) -> None:
        self.counts: Counts = {kind: {} for kind in Kind}
        self.patterns = Patterns()

    def note(self, kind: Kind, name: bytes, count: int) -> None:
        if count:
            self.counts[kind][name] = count
            if kind is Kind.PATTERN:
                self.patterns.add(name)
        else:
            self.counts[kind].pop(name, None)
            if kind is Kind.PATTERN:
                self.patterns.discard(name)

    def receivers(self, kind: Kind, channel: bytes) -> int:
        counts = self.counts
        total = counts[kind].get(channel, 0)
        if kind is Kind.CHANNEL:
            for pattern in self.patterns.matching(channel):
                total += counts[Kind.PATTERN][pattern]
        return total


class Subscriptions:
    """The subscriptions of one client, in order."""

    __slots__ = ("names", "size")

    def __init__(self) -> None:
        self.names: dict[Kind, dict[bytes, None]] = {kind: {} for kind in Kind}
        self.size = 0
        """The memory that the subscriptions take on one node."""

    def __bool__(self) -> bool:
        return any(self.names.values())

    def count(self, kind: Kind) -> int:
        """Return the number in the confirmation of a subscription: shard channels are counted separately."""
        names = self.names
        if kind is Kind.SHARD:
            return len(names[Kind.SHARD])
        return len(names[Kind.CHANNEL]) + len(names[Kind.PATTERN])


class Link(Protocol):
    """The connection to a client, as messages need it."""

    def push_out(self, data: bytes) -> None: ...

    def push_unheld(self, data: bytes) -> None: ...

    @property
    def waits_at_leader(self) -> bool: ...

    def authentication_changed(self) -> None: ...


class ReplyFormat(Protocol):
    @property
    def protocol(self) -> int:
        """RESP version."""
        ...


class Subscriber(Protocol):
    """The session of a client that gets messages."""

    @property
    def subscriptions(self) -> Subscriptions: ...

    @property
    def link(self) -> Link: ...

    @property
    def call(self) -> ReplyFormat: ...


class PubSub:
    """The subscriptions and messages of one node."""

    def __init__(self) -> None:
        self.listeners: dict[Kind, dict[bytes, dict[Subscriber, None]]] = {kind: {} for kind in Kind}
        self._patterns = Patterns()
        self.remote_subscribers: dict[str, RemoteSubscribers] = {}
        """The subscribers of the other nodes, by node ID."""
        self.recipients: dict[str, RemoteSubscribers] = {}
        """Like `remote_subscribers`, but a node's list stays after its stream ends, until the next stream has sent a
        complete list."""
        self.meant: Counter[str] = Counter()
        """How many messages were for the subscribers of each node, whether they could be sent or not."""
        self.links: Mapping[str, NodeLink] = {}
        """Open streams to other nodes, by node ID."""
        self.nodes: Nodes
        self.published = 0
        self.waiting = WaitingMessages()
        self.tracking: Tracker | None = None
        self.tracked_changed: Callable[[], None] = lambda: None
        """Called when `tracked` may have changed."""
        self.tracking_clients = 0

    # subscribing

    def subscribe(self, session: Subscriber, kind: Kind, name: bytes) -> bool:
        """Add a subscription; return False if the client has it already."""
        names = session.subscriptions.names[kind]
        if name in names:
            return False
        names[name] = None
        session.subscriptions.size += _size(kind, name)
        listeners = self.listeners[kind].setdefault(name, {})
        listeners[session] = None
        if kind is Kind.PATTERN:
            self._patterns.add(name)
        self._send_count(kind, name, len(listeners))
        return True

    def unsubscribe(self, session: Subscriber, kind: Kind, name: bytes) -> bool:
        names = session.subscriptions.names[kind]
        if name not in names:
            return False
        del names[name]
        self._remove(session, kind, name)
        return True

    def _remove(self, session: Subscriber, kind: Kind, name: bytes) -> None:
        session.subscriptions.size -= _size(kind, name)
        listeners = self.listeners[kind][name]
        del listeners[session]
        if not listeners:
            del self.listeners[kind][name]
            if kind is Kind.PATTERN:
                self._patterns.discard(name)
        self._send_count(kind, name, len(listeners))

    def forget(self, session: Subscriber) -> None:
        """Remove all subscriptions, because the client has disconnected or sent RESET."""
        for kind, names in session.subscriptions.names.items():
            for name in list(names):
                self.unsubscribe(session, kind, name)

    def forget_in_steps(self, session: Subscriber) -> None:
        """Like `forget`, but a client that has disconnected may keep some subscriptions for a few turns."""
        left = THRESHOLDS.step_subscriptions
        for kind, names in session.subscriptions.names.items():
            while names and left:
                name, _ = names.popitem()  # unlike a new iterator, this need not skip removed slots
                self._remove(session, kind, name)
                left -= 1
        if session.subscriptions:
            reached("the subscriptions of a closed connection are removed in steps")
            asyncio.get_running_loop().call_soon(self.forget_in_steps, session)

    def held_bytes(self, session: Subscriber) -> int:
        """Return the memory of a client's subscriptions, counted once for each node.

        All nodes know each subscription. Counting it for each node keeps every node within its own budget.
        """
        return session.subscriptions.size * (1 + len(self.links))

    def bytes_for(self, kind: Kind, names: Iterable[bytes]) -> int:
        """Return what these subscriptions would add to `held_bytes`."""
        return sum(_size(kind, name) for name in names) * (1 + len(self.links))

    def _send_count(self, kind: Kind, name: bytes, count: int) -> None:
        for link in self.links.values():
            link.send_count(kind, name, count)

    # publishing

    def receivers(self, kind: Kind, channel: bytes) -> int:
        """Return how many subscribers in the cluster a message would reach. As in Redis, a client with several matching
        subscriptions is counted for each of them."""
        total = len(self.listeners[kind].get(channel, ()))
        if kind is Kind.CHANNEL:
            total += sum(len(clients) for _, clients in self._matching(channel))
        for node in self.links:
            subscribers = self.remote_subscribers.get(node)
            if subscribers is not None:
                total += subscribers.receivers(kind, channel)
        return total

    def congested(self) -> list[RemoteSubscribers]:
        """Return the subscribers of the nodes that take messages more slowly than they are published."""
        return [
            subscribers
            for node, subscribers in self.recipients.items()
            if node in self.links and self.links[node].congested
        ]

    def publish_all(self, events: Iterable[Event]) -> None:
        """Publish messages that belong together."""
        for event in events:
            self.publish(event)
        self.settle()

    def settle(self) -> None:
        """End a group of messages that belong together, for clients that track keys in broadcasting mode."""
        if self.tracking is not None:
            self.tracking.flush()
        self.waiting.go_on()

    def publish(self, event: Event) -> None:
        """Deliver a message on this node, and send it to the nodes that have subscribers for it."""
        self.published += 1
        self._send_or_queue(self._publish, event)

    def deliver(self, event: Event) -> None:
        """Send a message to the subscribers on this node: first by channel, then by pattern, as in Redis."""
        self._send_or_queue(self._deliver, event)

    def _send_or_queue(self, send: Callable[[Event], None], event: Event) -> None:
        kind, channel, message = event
        if kind is not Kind.TRACKING and self.waiting.must_wait:
            self.waiting.add(partial(send, event), len(channel) + len(message))
        else:
            send(event)

    def _publish(self, event: Event) -> None:
        self._deliver(event)
        kind, channel, _ = event
        if kind is Kind.TRACKING:
            channel = b""
        for node, subscribers in self.recipients.items():
            if subscribers.receivers(kind, channel):
                self.meant[node] += kind is not Kind.TRACKING
                if link := self.links.get(node):
                    link.send(event)
            self.waiting.work += subscribers.patterns.tried

    def _deliver(self, event: Event) -> None:
        kind, channel, message = event
        if kind is Kind.TRACKING:
            if self.tracking is not None:
                self.tracking.handle(event)
            return
        clients = self.listeners[kind].get(channel)
        if clients:
            self.waiting.work += len(clients)
            push_all(clients, (b"smessage" if kind is Kind.SHARD else b"message", channel, message))
        if kind is Kind.CHANNEL and self.listeners[Kind.PATTERN]:
            for pattern, clients in self._matching(channel):
                self.waiting.work += len(clients)
                push_all(clients, (b"pmessage", pattern, channel, message))
            self.waiting.work += self._patterns.tried

    def _matching(self, channel: bytes) -> Iterator[tuple[bytes, dict[Subscriber, None]]]:
        for pattern in self._patterns.matching(channel):
            yield pattern, self.listeners[Kind.PATTERN][pattern]

    # numbers of subscribers

    def counts(self, kind: Kind) -> dict[bytes, int]:
        """Return the number of subscribers in the cluster by name."""
        totals = {name: len(clients) for name, clients in self.listeners[kind].items()}
        for subscribers in self.remote_subscribers.values():
            for name, count in subscribers.counts[kind].items():
                totals[name] = totals.get(name, 0) + count
        return totals

    def pattern_count(self) -> int:
        """Return the number of different patterns in the cluster."""
        own = self.listeners[Kind.PATTERN]
        others = set[bytes]().union(*(node.counts[Kind.PATTERN] for node in self.remote_subscribers.values()))
        return len(own) + len(others.difference(own))

    def count(self, kind: Kind, name: bytes) -> int:
        total = len(self.listeners[kind].get(name, ()))
        return total + sum(subscribers.counts[kind].get(name, 0) for subscribers in self.remote_subscribers.values())

    def own(self) -> Iterator[tuple[Kind, bytes, int]]:
        """Yield the numbers of subscribers on this node, for a new stream. Clients may subscribe meanwhile."""
        for kind, names in self.listeners.items():
            for name in list(names):
                yield kind, name, len(names.get(name, ()))
        if self.tracking_clients:
            yield Kind.TRACKING, b"", self.tracking_clients

    # changes of keys

    def set_tracking_clients(self, clients: int) -> None:
        """Set how many clients of this node track keys."""
        if clients != self.tracking_clients:
            self.tracking_clients = clients
            self._send_count(Kind.TRACKING, b"", clients)
            self.tracked_changed()

    @property
    def tracked(self) -> bool:
        """Whether any client in the cluster tracks keys."""
        return bool(self.tracking_clients) or any(
            node.counts[Kind.TRACKING] for node in self.remote_subscribers.values()
        )


def _size(kind: Kind, name: bytes) -> int:
    return 3 * len(name) + 1024 if kind is Kind.PATTERN else len(name) + 384


def push_all(clients: Iterable[Subscriber], words: tuple[bytes, ...]) -> None:
    """Send the same push to many clients. It is encoded once: RESP2 and RESP3 differ only in the first byte."""
    body = b"%d\r\n%b" % (len(words), b"".join([b"$%d\r\n%b\r\n" % (len(word), word) for word in words]))
    arrays, pushes = b"*" + body, b">" + body
    for session in clients:
        session.link.push_out(pushes if session.call.protocol == 3 else arrays)
