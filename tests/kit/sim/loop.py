"""Virtual time, and an asyncio loop for each simulated process.

The `World` is a queue of events. The loop of a node runs when there are callbacks, which takes a little virtual time.
When its process is killed, the loop stops. Then pending callbacks and `finally` blocks are not executed, as after
SIGKILL. A process that was paused (SIGSTOP) handles all events of the meantime when it is resumed.
"""

from __future__ import annotations

import asyncio
import socket
from asyncio import events
from collections import deque
from collections.abc import Callable, Coroutine, Generator, Iterator
from contextlib import contextmanager, suppress
from contextvars import Context
from heapq import heappop, heappush
from random import Random
from typing import Any, TypeVar

from tests.kit.sim.streams import Rule, Server, Stream, Streams
from tests.kit.sim.threads import SimThreads
from tests.kit.sim.violation import Violation, internal_error

T = TypeVar("T")

TURN_SECONDS = 0.00005
MANY_STEPS = 100_000
"""From then on turns are short, so that large values in pieces of one byte do not look like a cluster that hangs."""
SLOW_DNS_SECONDS = 5.0
SYN_SECONDS = 1.0
MAX_STEPS = 5_000_000
EPOCH_SECONDS = 1_700_000_000
"""The Unix time at which each run begins."""


class World:
    """Executes callbacks in the order of their time. Those with the same time are executed in the order of the
    calls."""

    def __init__(self) -> None:
        self.now = 0.0
        self.set_back = 0.0
        """The seconds by which all wall clocks were set back."""
        self.steps = 0
        self.turn_seconds = TURN_SECONDS
        """How long a turn of an event loop takes, and so each slice of a job."""
        self.failure: BaseException | None = None
        """The first failure. `run_until` raises it."""
        self._number = 0
        self._queue: list[tuple[float, int, Callable[[], None]]] = []

    def after(self, delay: float, action: Callable[[], None]) -> None:
        self._number += 1
        heappush(self._queue, (self.now + delay, self._number, action))

    def fail(self, error: BaseException) -> None:
        if self.failure is None:
            self.failure = error

    def run_until(self, end: float) -> None:
        queue = self._queue
        while queue and queue[0][0] <= end:
            self.now, _, action = heappop(queue)
            self.steps += 1
            action()
            if self.failure is not None:
                raise self.failure
            if self.steps == MANY_STEPS:
                self.turn_seconds = TURN_SECONDS / 10
            elif self.steps > MAX_STEPS:
                raise Violation(f"the nodes are still busy after {MAX_STEPS} steps")
        self.now = max(self.now, end)


class NodeClock:
    """The `elastickv.clock.Clock` of one machine. Its speed is not exact, and its wall clock can be changed."""

    def __init__(self, world: World, zero: float, pace: float, wall: float) -> None:
        """`wall` is the number of seconds by which the wall clock is fast."""
        self._world = world
        self._at = world.now
        self._shown = zero
        self._pace = pace
        self.wall = wall
        self.stopped = False
        self._worked_ns = 0
        self._blocked_until = 0.0

    def block(self, until: float) -> None:
        """Let the event loop wait for the disk. The stopwatch shows that at once. The other clocks do not, because the
        present turn still ends at this virtual time. The next turn then begins so much later."""
        self._blocked_until = until

    @property
    def unblocked_at(self) -> float:
        return max(self._world.now, self._blocked_until)

    def stopwatch_ns(self) -> int:
        """Work takes no virtual time, so each reading counts as a microsecond of it."""
        self._worked_ns += 1000
        return int(self.unblocked_at * 1e9) + self._worked_ns

    def monotonic(self) -> float:
        return self._shown if self.stopped else self._shown + (self._world.now - self._at) * self._pace

    def wall_us(self) -> int:
        return EPOCH_SECONDS * 1_000_000 + int((self._world.now + self.wall - self._world.set_back) * 1_000_000)

    def wall_ms(self) -> int:
        return self.wall_us() // 1000

    def set_pace(self, pace: float) -> None:
        """Change the speed. The monotonic clock never goes back."""
        self._shown, self._at, self._pace = self.monotonic(), self._world.now, pace

    def stop(self) -> None:
        """Let the monotonic clock stand still. The wall clock continues, as if it were set after the pause."""
        self._shown, self.stopped = self.monotonic(), True

    def go_on(self) -> None:
        if self.stopped:
            self._at, self.stopped = self._world.now, False

    def real(self, seconds: float) -> float:
        """Convert seconds of this clock to virtual time."""
        return seconds / self._pace


class _Cleared(BaseException):
    """Ends a coroutine after the run."""


class NodeLoop(asyncio.AbstractEventLoop):
    """An event loop with only the methods that asyncio and the node use."""

    def __init__(
        self, name: str, world: World, clock: NodeClock, rng: Random, threads: SimThreads, streams: Streams
    ) -> None:
        self.name = name
        self._world = world
        self._streams = streams
        self._clock = clock
        self._rng = rng
        self.threads = threads
        self._ready: deque[asyncio.Handle] = deque()
        self._turn_due = False
        self.is_in_turn = False
        self.longest_pause = 0.0
        """The most seconds for which one turn has waited for the disk."""
        self._dead = False
        self._paused = False
        self._overdue: list[asyncio.Handle] = []
        """Timers that expired while the process was paused."""
        self._handler = NodeLoop.default_exception_handler
        self.tasks: list[asyncio.Task[Any]] = []

    # -- process ------------------------------------------------------------------------------------------------------

    def kill(self) -> None:
        self._dead = True

    def pause(self) -> None:
        self._paused = True

    def resume(self) -> None:
        """Resume the process. Messages are handled before or after timers, because event loops differ in this."""
        self._paused = False
        overdue, self._overdue = self._overdue, []
        if self._rng.random() < 0.5:
            self._ready.extend(overdue)
        else:
            self._ready.extendleft(reversed(overdue))
        if self._ready:
            self._plan_turn()

    def clear_away(self) -> None:
        """Close the remaining coroutines of killed processes after the run, so that Python does not report them."""
        for task in self.tasks:
            if not task.done():
                task._log_destroy_pending = False
                # `close` would leave an asynchronous generator suspended at an `await` in its `finally`.
                with suppress(_Cleared, Exception, asyncio.CancelledError):
                    for _ in range(100):
                        task.get_coro().throw(_Cleared())
        self.tasks.clear()
        self._ready.clear()

    @contextmanager
    def inside(self) -> Iterator[None]:
        """Execute code as if a callback of this loop called it."""
        outer = events._get_running_loop()
        events._set_running_loop(self)
        try:
            yield
        finally:
            events._set_running_loop(outer)

    # -- iterations ---------------------------------------------------------------------------------------------------

    def _plan_turn(self) -> None:
        if not self._turn_due:
            self._turn_due = True
            self._world.after(self._world.turn_seconds, self._turn)

    def _turn(self) -> None:
        self._turn_due = False
        if self._dead or self._paused:
            return
        if (blocked_seconds := self._clock.unblocked_at - self._world.now) > 0:
            self._turn_due = True
            self._world.after(blocked_seconds + self._world.turn_seconds, self._turn)
            return
        ready = self._ready
        events._set_running_loop(self)
        self.is_in_turn = True
        try:
            for _ in range(len(ready)):
                handle = ready.popleft()
                if not handle.cancelled():
                    handle._run()
                    if self.is_closed():
                        return
        finally:
            self.is_in_turn = False
            events._set_running_loop(None)
        self.longest_pause = max(self.longest_pause, self._clock.unblocked_at - self._world.now)
        if ready:
            self._plan_turn()

    def call_soon(self, callback: Callable[..., object], *args: Any, context: Context | None = None) -> asyncio.Handle:
        handle = asyncio.Handle(callback, args, self, context)
        self._ready.append(handle)
        if not self._turn_due and not self._paused:
            self._plan_turn()
        return handle

    def call_if_idle(self, callback: Callable[[], None]) -> bool:
        """Let a process that has nothing else to do take a turn at once, which saves a step of the world."""
        if self._turn_due or self._paused:
            return False
        self._ready.append(asyncio.Handle(callback, (), self))
        self._turn()
        return True

    call_soon_threadsafe = call_soon

    def call_later(
        self, delay: float, callback: Callable[..., object], *args: Any, context: Context | None = None
    ) -> asyncio.TimerHandle:
        handle = asyncio.TimerHandle(self.time() + delay, callback, args, self, context)
        # Timers may be late, but never early.
        late = self._rng.random() * 0.001

        def due() -> None:
            if handle.cancelled() or self._dead:
                return
            left = handle.when() - self.time()
            if left > 0.001:  # the clock has stood still, or has become slower
                self._world.after(max(self._clock.real(left), 0.02 * self._clock.stopped), due)
            elif self._paused:
                self._overdue.append(handle)
            else:
                self._ready.append(handle)
                if not self._turn_due:
                    self._turn()

        self._world.after(self._clock.real(max(delay, 0.0)) + late, due)
        return handle

    def call_at(
        self, when: float, callback: Callable[..., object], *args: Any, context: Context | None = None
    ) -> asyncio.TimerHandle:
        return self.call_later(when - self.time(), callback, *args, context=context)

    def _timer_handle_cancelled(self, handle: asyncio.TimerHandle) -> None:
        """Cancelled timers are skipped when their time comes."""

    def time(self) -> float:
        return self._clock.monotonic()

    # -- futures, tasks, threads --------------------------------------------------------------------------------------

    def create_future(self) -> asyncio.Future[Any]:
        return asyncio.Future(loop=self)

    def create_task(
        self, coro: Generator[Any, None, T] | Coroutine[Any, Any, T], *, name: str | None = None, context: Any = None
    ) -> asyncio.Task[T]:
        task: asyncio.Task[T] = asyncio.Task(coro, loop=self, name=name, context=context)
        self.tasks.append(task)
        if len(self.tasks) > 100:
            self.tasks = [one for one in self.tasks if not one.done()]
        return task

    def run_in_executor(self, executor: Any, func: Callable[..., T], *args: Any) -> asyncio.Future[T]:
        future: asyncio.Future[T] = self.create_future()

        def finish(result: T | None, error: Exception | None) -> None:
            if future.done():
                return
            if error is not None:
                future.set_exception(error)
            else:
                future.set_result(result)

        def run() -> None:
            try:
                result = func(*args)
            except Exception as error:
                self.call_soon(finish, None, error)
            else:
                self.call_soon(finish, result, None)

        self.threads.start("executor", run)
        return future

    # -- connections --------------------------------------------------------------------------------------------------

    async def create_server(
        self, factory: Callable[[], asyncio.Protocol], host: Any, port: int, **options: Any
    ) -> Server:
        return self._streams.listen(self, factory, port)

    async def getaddrinfo(self, host: str, port: int | None, **options: Any) -> list[tuple[Any, ...]]:
        network = self._streams.network
        if (Rule.DNS_IS_SLOW, self.name, host) in network.rules:
            await asyncio.sleep(SLOW_DNS_SECONDS)
        if (Rule.DNS_FAILS, self.name, host) in network.rules:
            raise socket.gaierror(socket.EAI_AGAIN, "Temporary failure in name resolution")
        return [(socket.AF_INET, socket.SOCK_STREAM, 0, "", (self._streams.ip_of(host), port))]

    async def create_connection(
        self, factory: Callable[[], asyncio.Protocol], host: str, port: int
    ) -> tuple[Stream, asyncio.Protocol]:
        arrived: asyncio.Future[None] = self.create_future()

        def arrive() -> None:
            self.call_soon(_arrive, arrived)

        self._streams.later(arrive)
        await arrived
        while self._streams.drops_call(self.name, host, port):  # noqa: ASYNC110
            await asyncio.sleep(SYN_SECONDS)
        protocol = factory()
        stream = self._streams.connect(self, protocol, port, host)
        if stream is None:
            raise ConnectionRefusedError(port)
        return stream, protocol

    # -- other methods of asyncio -------------------------------------------------------------------------------------

    def get_debug(self) -> bool:
        return False

    def is_closed(self) -> bool:
        """Whether the process was killed."""
        return self._dead

    def set_exception_handler(self, handler: Callable[[NodeLoop, dict[str, Any]], None]) -> None:
        self._handler = handler

    def call_exception_handler(self, context: dict[str, Any]) -> None:
        if not self._dead:
            self._handler(self, context)

    def default_exception_handler(self, context: dict[str, Any]) -> None:
        """Let the run fail, because every unhandled exception is a bug."""
        self._world.fail(internal_error(f"{self.name} has not handled an error", context.get("exception")))


def _arrive(future: asyncio.Future[None]) -> None:
    if not future.done():
        future.set_result(None)
