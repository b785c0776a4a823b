"""Limits the time that the clients of all APIs together take in one turn of the event loop.

Each client gets at most a slice, but a thousand slices in a row would hold up Raft's timers and messages for seconds.
So when a turn has taken `THRESHOLDS.turn_ns`, it `is_over`: further clients wait until the event loop has run its
timers and read its sockets, and then continue in the order of their arrival.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from functools import partial

from elastickv.marks import reached
from elastickv.thresholds import THRESHOLDS


def _wake(turn: asyncio.Future[None]) -> None:
    if not turn.done():
        turn.set_result(None)


class Turns:
    """Must be used on the event loop."""

    def __init__(self, stopwatch_ns: Callable[[], int], schedule: Callable[[Callable[[], None]], object]) -> None:
        """`schedule` has a function called in the next turn."""
        self.is_over = False
        self.on_over: list[Callable[[], object]] = []
        self._stopwatch_ns = stopwatch_ns
        self.schedule = schedule
        self._check_at_ns = 0
        self._is_watched = False
        """`_next_turn` is scheduled, so the turn that was running then has not ended."""
        self._waiting: dict[Callable[[], None], None] = {}

    def worked_until(self, now_ns: int) -> None:
        """Call this after the work for a client, with the time of the stopwatch.

        The event loop does not tell when a turn begins, and asking it in each turn would slow down every request. So
        a turn is watched only once in `turn_ns`, and may take twice as long before it is over.
        """
        if now_ns <= self._check_at_ns or self.is_over:
            return
        if not self._is_watched:
            self._watch(now_ns)
            return
        reached("clients wait for the next turn of the event loop")
        self.is_over = True
        for hook in self.on_over:
            hook()

    def wait(self, proceed: Callable[[], None]) -> None:
        """Call `proceed` in a later turn. Only while the turn `is_over`."""
        self._waiting[proceed] = None

    async def take(self) -> None:
        """Wait until a client's request may be executed."""
        while self.is_over:  # all waiting tasks wake up together, and the first ones may use up the turn
            turn: asyncio.Future[None] = asyncio.get_running_loop().create_future()
            self.wait(partial(_wake, turn))
            await turn

    def _watch(self, now_ns: int) -> None:
        self._is_watched, self._check_at_ns = True, now_ns + THRESHOLDS.turn_ns
        self.schedule(self._next_turn)

    def _next_turn(self) -> None:
        self._is_watched = self.is_over = False
        if self._waiting:
            self._watch(self._stopwatch_ns())
            self._serve_waiting()

    def _serve_waiting(self) -> None:
        while self._waiting and not self.is_over:
            proceed = next(iter(self._waiting))
            del self._waiting[proceed]
            proceed()
