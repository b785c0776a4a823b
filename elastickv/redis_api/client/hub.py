"""What all client connections share: the event loop, the command routes, and the timers of those that wait.

A client that cannot continue, for example because of CLIENT PAUSE, is in `waiting`. One timer checks all of them every
50 ms. In a cluster of format 1, so are clients that wait for the leader, and one task waits for the next one. Those
whose blocking commands wait there are in `waiting_long`: they are checked once a second, and when the leader changes.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable
from functools import partial
from typing import Final

from elastickv.errors import KvError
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
LONG_WAIT_CHECK_SECONDS: Final = 1.0
"""How often connections in `waiting_long` are checked."""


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
        self.waiting: dict[Waiter, None] = {}
        """Connections that are checked every CHECK_SECONDS, the one that waits longest first."""
        self.waiting_long: dict[Waiter, None] = {}
        self._timer: asyncio.TimerHandle | None = None
        self._all_checked_at = 0.0
        self._leader_task: asyncio.Task[None] | None = None

    def wait(self, connection: Waiter) -> None:
        """Check this connection every CHECK_SECONDS until `forget` is called."""
        self.waiting.setdefault(connection)
        self._start_timer()

    def wait_long(self, connection: Waiter) -> None:
        """Check this connection every LONG_WAIT_CHECK_SECONDS only: it waits for a blocking command at the leader."""
        self.waiting.pop(connection, None)
        self.waiting_long.setdefault(connection)
        self._start_timer()

    def forget(self, connection: Waiter) -> None:
        self.waiting.pop(connection, None)
        self.waiting_long.pop(connection, None)

    def wait_for_leader(self, connection: Waiter) -> None:
        """Check this connection as `wait` does, and also as soon as a leader is known."""
        self.wait(connection)
        if self._leader_task is None:
            self._leader_task = self.loop.create_task(self._find_leader())

    async def _find_leader(self) -> None:
        try:
            await self.state.store.wait_for_leader()
        except KvError:
            return  # each connection has a deadline of its own, and would only ask again
        finally:
            self._leader_task = None
        self.wake()

    def wake(self) -> None:
        """Check all connections now, because the leader may have changed."""
        self._all_checked_at = self.loop.time()
        self._check(self.waiting | self.waiting_long)

    def _check(self, connections: Iterable[Waiter]) -> None:
        now = self.loop.time()
        for connection in list(connections):
            connection.continue_waiting(now)

    def _start_timer(self) -> None:
        if self._timer is None:
            self._timer = self.loop.call_later(CHECK_SECONDS, self._check_waits)

    def _check_waits(self) -> None:
        self._timer = None
        if self.loop.time() < self._all_checked_at + LONG_WAIT_CHECK_SECONDS:
            self._check(self.waiting)
        else:
            self.wake()
        if self.waiting or self.waiting_long:
            self._start_timer()

    def stop(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        if self._leader_task is not None:
            self._leader_task.cancel()
        self.waiting.clear()
        self.waiting_long.clear()
