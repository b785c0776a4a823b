"""What all client connections share: the event loop, the command routes, and the timers of those that wait.

A connection that cannot continue (no leader, a slow leader, CLIENT PAUSE) is in `waiting`. One timer checks all of them
every 50 ms, and one task waits for the next leader. A connection whose blocking command waits at the leader is in
`waiting_long`: it is checked once a second, and when the leader changes.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable
from functools import partial
from typing import TYPE_CHECKING, Final, Protocol

from elastickv.errors import KvError
from elastickv.redis_api.client.large_values import refusal
from elastickv.redis_api.client.local_reads import RedisReads
from elastickv.redis_api.execution.blocking import Blocking
from elastickv.redis_api.execution.dispatch import Router
from elastickv.redis_api.execution.peers import Peers
from elastickv.redis_api.execution.session import Clients
from elastickv.redis_api.execution.state import ServerState

if TYPE_CHECKING:
    from elastickv.redis_api.client.output import Output

GATHER_NS = 250_000
"""How long replies may wait for those to other clients, so that they are sent together."""
CHECK_SECONDS: Final = 0.05
"""How often connections in `waiting` are checked."""
LONG_WAIT_CHECK_SECONDS: Final = 1.0
"""How often connections in `waiting_long` are checked."""


class Waiting(Protocol):
    def continue_waiting(self, now: float) -> None:
        """Continue if possible, fail commands that waited too long, and call `Hub.forget` when nothing waits."""
        ...


class Hub:
    """The shared objects and timers of all client connections of one Redis server."""

    def __init__(self, state: ServerState, router: Router) -> None:
        self.state = state
        self.router = router
        self.clients = Clients()
        self.refuse_large = partial(refusal, router, state.view)
        self.loop = asyncio.get_running_loop()
        self.blocking = Blocking(state, router, self.loop)
        self.peers = Peers(state)
        self.local_reads = RedisReads(state)
        self.waiting: dict[Waiting, None] = {}
        """Connections that are checked every CHECK_SECONDS, the one that waits longest first."""
        self.waiting_long: dict[Waiting, None] = {}
        self._pushing: list[Output] = []
        self._sending: list[Output] = []
        self._sending_since = 0
        self._timer: asyncio.TimerHandle | None = None
        self._long_wait_timer: asyncio.TimerHandle | None = None
        self._leader_task: asyncio.Task[None] | None = None

    def send_later(self, output: Output, now: int) -> None:
        """Call `output.send_unsent` at the end of the turn, with those of other clients. `now` is in
        `perf_counter_ns()`.

        Replies that are sent one right after the other cost less CPU, because the clients do not fall asleep in
        between: 9.7 instead of 10.7 µs on this node for a GET (docs/decisions/0041). After GATHER_NS they are sent in
        any case, so that none waits for slow commands of other clients.
        """
        sending = self._sending
        if not sending:
            self.loop.call_soon(self.send_all)
            self._sending_since = now
        elif now - self._sending_since > GATHER_NS:
            self.send_all()
            self._sending_since = now
        self._sending.append(output)

    def send_all(self) -> None:
        """Send the replies of all clients for which `send_later` was called."""
        sending, self._sending = self._sending, []
        for output in sending:
            output.send_unsent()

    def push_later(self, output: Output) -> None:
        """Call `output.write_pushes` at the end of this turn of the loop."""
        if not self._pushing:
            self.loop.call_soon(self._write_pushes)
        self._pushing.append(output)

    def _write_pushes(self) -> None:
        pushing, self._pushing = self._pushing, []
        for output in pushing:
            output.write_pushes()

    def wait(self, connection: Waiting) -> None:
        """Check this connection every CHECK_SECONDS until `forget` is called."""
        self.waiting.setdefault(connection)
        self._start_timer()

    def wait_long(self, connection: Waiting) -> None:
        """Check this connection every LONG_WAIT_CHECK_SECONDS only: it waits for a blocking command at the leader."""
        self.waiting.pop(connection, None)
        self.waiting_long.setdefault(connection)
        self._start_long_wait_timer()

    def forget(self, connection: Waiting) -> None:
        self.waiting.pop(connection, None)
        self.waiting_long.pop(connection, None)

    def wait_for_leader(self, connection: Waiting) -> None:
        """Check this connection as `wait` does, and also as soon as a leader is known."""
        self.wait(connection)
        if self._leader_task is None:
            self._leader_task = self.loop.create_task(self._find_leader())

    async def _find_leader(self) -> None:
        try:
            await self.state.store.wait_for_leader()
        except KvError:
            pass  # each connection has a deadline of its own
        finally:
            self._leader_task = None
        self.wake()

    def wake(self) -> None:
        """Check all connections now, because the leader may have changed."""
        self._check(self.waiting | self.waiting_long)

    def _check(self, connections: Iterable[Waiting]) -> None:
        now = self.loop.time()
        for connection in list(connections):
            connection.continue_waiting(now)

    def _start_timer(self) -> None:
        if self._timer is None:
            self._timer = self.loop.call_later(CHECK_SECONDS, self._check_waits)

    def _start_long_wait_timer(self) -> None:
        if self._long_wait_timer is None:
            self._long_wait_timer = self.loop.call_later(LONG_WAIT_CHECK_SECONDS, self._check_long_waits)

    def _check_long_waits(self) -> None:
        self._long_wait_timer = None
        self._check(self.waiting_long)
        if self.waiting_long:
            self._start_long_wait_timer()

    def _check_waits(self) -> None:
        self._timer = None
        self._check(self.waiting)
        if self.waiting:
            self._start_timer()

    def stop(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        if self._long_wait_timer is not None:
            self._long_wait_timer.cancel()
            self._long_wait_timer = None
        if self._leader_task is not None:
            self._leader_task.cancel()
        self.waiting.clear()
        self.waiting_long.clear()
