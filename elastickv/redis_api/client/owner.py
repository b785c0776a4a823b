"""A client's connection, as its parts see it. They do not import `connection`, which builds them."""

from __future__ import annotations

from collections import deque
from typing import Protocol

from elastickv.redis_api.client.pending import Entry
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.execution.link import Link
from elastickv.redis_api.execution.session import Session


class Forwarded(Protocol):
    """What the other parts need of `Forwarder`."""

    @property
    def unanswered(self) -> bool: ...

    def refuse(self, place: int, error: RedisError) -> None: ...


class Waiter(Protocol):
    """A client whose commands may have to wait: one of this node, or of a follower."""

    session: Session

    def continue_waiting(self, now: float) -> None:
        """Continue if possible, fail commands that waited too long, and call `Hub.forget` when nothing waits."""


class Owner(Link, Waiter, Protocol):
    backlog: deque[Entry]

    @property
    def forwarder(self) -> Forwarded: ...

    def advance(self) -> None:
        """Execute or forward the commands of the backlog, as far as that is possible now."""

    def has_left(self) -> bool:
        """Whether the client has left during an outage of this node (`kv.clients.outages`)."""

    def outbox_changed(self) -> None:
        """Continue with what had to wait for the replies in the outbox."""

    def resume(self) -> None:
        """Continue after a request that has waited. Executes nothing before the next turn of the event loop."""

    def began_to_block(self) -> None:
        """The client waits for keys now."""

    def end_without_reply(self) -> None:
        """End the connection of a client that waits in a blocking command, as when a Redis server shuts down."""

    def close(self) -> None:
        """Close the connection after all output has been sent."""
