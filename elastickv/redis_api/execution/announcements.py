"""Publishes the messages of commands after the changes that were made with them are committed.

A command (PUBLISH, or one that changes a key for which there are notifications) appends its message to
`ServerState.outgoing`. `Blocking.conclude` calls `settle()` and then `after(ticket)`: without a ticket
the messages are published at once, otherwise when the ticket is released. If it fails they are dropped; commands that
are retried create them again. The messages of one client always stay in order.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable

from elastickv.errors import Fault, KvError
from elastickv.kv.ports import Ticket
from elastickv.redis_api.execution.state import ServerState
from elastickv.redis_api.messages.pubsub import Event, Kind
from elastickv.redis_api.messages.tracking import with_origin


class _Held:
    """Messages that wait for one ticket. They are published even if the client has disconnected."""

    __slots__ = ("events", "owner", "ready")

    def __init__(self, owner: Announcements, events: list[Event], *, ready: bool) -> None:
        self.owner = owner
        self.events = events
        self.ready = ready

    def release(self, ticket: Ticket) -> None:
        self.ready = True
        self.owner.flush()

    def fail(self, ticket: Ticket, fault: Exception) -> None:
        unknown = isinstance(fault, KvError) and fault.fault is Fault.OUTCOME_UNKNOWN  # then keys may have changed
        self.events = [event for event in self.events if unknown and event[0] is Kind.TRACKING]
        self.release(ticket)


class Announcements:
    """The messages of one client that are not published yet, in order."""

    __slots__ = ("_held", "_origin", "_state")

    def __init__(self, state: ServerState, origin: Callable[[], bytes] = bytes) -> None:
        self._state = state
        self._origin = origin
        """Returns the cluster-wide name of the client."""
        self._held: deque[_Held] = deque()

    def after(self, ticket: Ticket | None) -> None:
        """Publish the messages in `outgoing` when the ticket is released; at once if it is None."""
        state = self._state
        events = state.take_outgoing()
        if state.pubsub.tracked:
            events = with_origin(events, self._origin())
        if ticket is None and not self._held:
            state.pubsub.publish_all(events)
            return
        held = _Held(self, events, ready=ticket is None)
        self._held.append(held)
        if ticket is not None:
            ticket.wait(held)

    def flush(self) -> None:
        held = self._held
        while held and held[0].ready:
            self._state.pubsub.publish_all(held.popleft().events)
