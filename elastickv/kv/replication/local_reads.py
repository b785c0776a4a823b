"""Answers reads on a follower, from its own copy of the data.

The leader tells the follower how much of the log it must have applied (ReadIndex). Then the copy contains every write
that was acknowledged before the requests arrived, so the replies are as new as the leader's. All clients of an API
share one ReadIndex request: reads that arrive while it is in flight wait for the next request, which is sent after the
answer unless the leader is far away (`kv.replication.entry_spacing`).

Decision: docs/decisions/0137-local-reads.md
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Final

from elastickv.clock import Clock
from elastickv.errors import NotServing
from elastickv.kv.ports import Store
from elastickv.kv.replication.entry_spacing import MinRoundTrip, Spacing
from elastickv.marks import reached

FORWARD_SECONDS: Final = 1.0
"""For how long reads are forwarded after a ReadIndex request that was not confirmed in time."""

Read = Callable[[bool], None]
"""Called with True when the requests of a client may be executed here, and with False when they must be forwarded."""


def _later(seconds: float, callback: Callable[[], None]) -> None:
    asyncio.get_running_loop().call_later(seconds, callback)


class LocalReads:
    def __init__(self, store: Store, clock: Clock) -> None:
        self._store = store
        self._clock = clock
        self._waiting: list[Read] = []
        self._asked_at: list[float] = []
        """When each unanswered ReadIndex request was sent, oldest first."""
        self._distance = MinRoundTrip()
        self._spacing = Spacing(self._distance, _later, self._ask)
        self._forward_until = 0.0

    @property
    def allowed(self) -> bool:
        """Whether this follower may answer reads now. If not, they must be forwarded."""
        return not self._forward_until or self._clock.monotonic() >= self._forward_until

    def prepare(self) -> None:
        """Called before requests are executed."""

    def join(self, read: Read) -> None:
        """Call `read` when this node has everything that was acknowledged before this call."""
        self._waiting.append(read)
        if not self._asked_at or self._distance.far:
            self._ask()

    def _ask(self) -> None:
        """Send a ReadIndex request for the waiting reads, unless an earlier request must be answered first."""
        if not self._waiting:
            return
        now = self._clock.monotonic()
        if self._asked_at:
            if not self._spacing.allows(now - self._asked_at[0]):
                return
            reached("a question follows those in flight to a distant leader")
        self._asked_at.append(now)
        self._spacing.pause()
        waiting, self._waiting = self._waiting, []
        self._store.read_locally(lambda confirmed: self._answered(waiting, now, confirmed))

    def _answered(self, waiting: list[Read], asked_at: float, confirmed: bool) -> None:
        now = self._clock.monotonic()
        self._asked_at.remove(asked_at)
        if confirmed:
            self._distance.observe(now - asked_at, now)
        else:
            # This node may have to catch up, so clients should not wait for it each time.
            self._forward_until = now + FORWARD_SECONDS
            reached("a follower forwards reads that it could not confirm")
            waiting += self._waiting
            self._waiting = []
        self._ask()
        confirmed = confirmed and self.allowed  # this may have changed meanwhile
        if confirmed:
            try:
                self.prepare()
            except NotServing:  # the state is damaged
                confirmed = False
        turns = self._store.turns
        for position, read in enumerate(waiting):
            if confirmed and position and turns.is_over:
                reached("the reads of a follower wait for the next ReadIndex request")
                self._waiting[:0] = waiting[position:]
                self._ask()
                return
            read(confirmed)
