"""What all client connections share: the event loop, the command routes, and the timers of those that wait.

A client that cannot continue, for example because of CLIENT PAUSE, is in `waiting`. One timer checks all of them every
50 ms.
"""

from __future__ import annotations

import asyncio
from functools import partial
from typing import Final

from elastickv.redis_api.client.beside_job import ReadsBesideJob
from elastickv.redis_api.client.large_values import refusal
from elastickv.redis_api.client.output import Sender
from elastickv.redis_api.client.owner import Waiter
from elastickv.redis_api.execution.blocking import Blocking
from elastickv.redis_api.execution.dispatch import Router
from elastickv.redis_api.execution.follower_reads import FollowerReads
from elastickv.redis_api.execution.session import Clients
from elastickv.redis_api.execution.state import ServerState
from elastickv.relay.client import RelayClient

CHECK_SECONDS: Final = 0.05
"""How often connections in `waiting` are checked."""


class Hub:
    """The shared objects and timers of all client connections of one Redis server."""

    def __init__(self, state: ServerState, router: Router, relay: RelayClient) -> None:
        self.state = state
        self.relay = relay
        self.router = router
        self.clients = Clients(state.facts.id, state.clock.wall_us())
        self.refuse_large = partial(refusal, router, state.view)
        self.loop = asyncio.get_running_loop()
        self.sender = Sender(self.loop)
        self.blocking = Blocking(state, router, self.loop)
        self.follower_reads = FollowerReads(state)
        self.beside_job = ReadsBesideJob(state)
        self._wake = self.wake
        """One object, so that it waits only once for the next turn."""
        self.waiting: dict[Waiter, None] = {}
        """Connections that are checked every CHECK_SECONDS, the one that waits longest first."""
        self._timer: asyncio.TimerHandle | None = None

    def wait(self, connection: Waiter) -> None:
        """Check this connection every CHECK_SECONDS until `forget` is called."""
        self.waiting.setdefault(connection)
        self._start_timer()
        if self.state.turns.is_over:
            self.state.turns.wait(self._wake)

    def forget(self, connection: Waiter) -> None:
        self.waiting.pop(connection, None)

    def wake(self) -> None:
        """Check all connections now, because what they wait for may have changed. If that takes more than a turn of the
        event loop, the others are the first ones in the next turn."""
        now, turns = self.loop.time(), self.state.turns
        for connection in list(self.waiting):
            if turns.is_over:
                turns.wait(self._wake)
                return
            if connection in self.waiting:
                self.waiting[connection] = self.waiting.pop(connection)
            connection.continue_waiting(now)

    def _start_timer(self) -> None:
        if self._timer is None:
            self._timer = self.loop.call_later(CHECK_SECONDS, self._check_waits)

    def _check_waits(self) -> None:
        self._timer = None
        self.wake()
        if self.waiting:
            self._start_timer()

    def stop(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        self.waiting.clear()
