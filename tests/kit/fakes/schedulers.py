"""What executes the events of the in-memory transport.

`ManualScheduler` has virtual time and does not use asyncio: the test executes one event after the other, and the same
seed always results in the same run. `LoopScheduler` uses the time of an asyncio loop.
"""

from __future__ import annotations

import asyncio
import heapq
from collections.abc import Callable, Coroutine
from typing import Any, Protocol, TypeVar

from tests.kit.fakes.clock import ManualClock

T = TypeVar("T")


def run_now(coroutine: Coroutine[Any, Any, T]) -> T:
    """Execute a coroutine that never suspends, without an event loop."""
    try:
        coroutine.send(None)
    except StopIteration as stop:
        result: T = stop.value
        return result
    coroutine.close()
    raise RuntimeError("the coroutine waits for something")


class Scheduler(Protocol):
    def now(self) -> float: ...

    def call_at(self, at: float, callback: Callable[[], None]) -> None:
        """Schedule a callback. It is never called immediately, and callbacks for the same time keep their order."""
        ...


class ManualScheduler:
    """Executes events in the order of their virtual time."""

    def __init__(self, clock: ManualClock | None = None) -> None:
        self.clock = clock or ManualClock()
        self._events: list[tuple[float, int, Callable[[], None]]] = []
        self._count = 0

    def now(self) -> float:
        return self.clock.monotonic()

    def call_at(self, at: float, callback: Callable[[], None]) -> None:
        self._count += 1
        heapq.heappush(self._events, (at, self._count, callback))

    def step(self) -> bool:
        """Execute the next event. Returns False if there is none."""
        if not self._events:
            return False
        at, _, callback = heapq.heappop(self._events)
        if at > self.now():
            self.clock.advance(at - self.now())
        callback()
        return True

    def run_for(self, seconds: float) -> None:
        """Execute all events of the next `seconds`."""
        end = self.now() + seconds
        while self._events and self._events[0][0] <= end:
            self.step()
        if end > self.now():
            self.clock.advance(end - self.now())


class LoopScheduler:
    """Uses the time of the running asyncio loop."""

    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        # asyncio does not keep the order of callbacks with the same time. So each timer executes the earliest
        # event, which need not be the one it was created for.
        self._events: list[tuple[float, int, Callable[[], None]]] = []
        self._count = 0

    def now(self) -> float:
        return self._loop.time()

    def call_at(self, at: float, callback: Callable[[], None]) -> None:
        self._count += 1
        heapq.heappush(self._events, (at, self._count, callback))
        if at <= self.now():
            self._loop.call_soon(self._next)
        else:
            self._loop.call_at(at, self._next)

    def _next(self) -> None:
        heapq.heappop(self._events)[2]()
