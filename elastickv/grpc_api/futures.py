"""Operations that continue after the call that started them.

An administration call of the first generation returns a token at once. The client calls Await with the token, and then
Forget. An operation ends by itself, at its deadline or when it makes no progress, or when the node stops, but not when
the client disconnects. Results are kept for some time, so that a client that lost its connection can ask again.
"""

from __future__ import annotations

import asyncio
import logging
import secrets
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from typing import Final

from elastickv.clock import Clock
from elastickv.errors import Fault, KvError

log = logging.getLogger(__name__)

Operation = Callable[[], Awaitable[int | None]]
"""Called once in a new task. Returns the log index of the change, if there is one."""

TOKEN_BYTES: Final = 20


def new_token() -> str:
    """Create a token of 40 hexadecimal characters. It must not be guessable, because it gives access to the result."""
    return secrets.token_hex(TOKEN_BYTES)


@dataclass(slots=True)
class _Future:
    task: asyncio.Task[int]
    finished_at: float | None = None
    """When the operation ended, in monotonic time; None while it runs."""
    forgotten: asyncio.Event = field(default_factory=asyncio.Event)


class Futures:
    """The running operations, and the results of finished ones.

    A result is kept for `max_age_seconds`. There can be `max_count` tokens: a new operation replaces the oldest
    finished one, and is refused (OVERLOAD) when all are still running.
    """

    def __init__(
        self,
        clock: Clock,
        *,
        max_count: int = 1024,
        max_age_seconds: float = 600.0,
        token: Callable[[], str] = new_token,
    ) -> None:
        self._clock = clock
        self._max_count = max_count
        self._max_age_seconds = max_age_seconds
        self._token = token
        self._futures: dict[str, _Future] = {}
        """The operations by token, oldest first."""
        self._tasks: set[asyncio.Task[int]] = set()
        """All running operations, including those whose token is forgotten."""
        self._closed = False

    def __len__(self) -> int:
        return len(self._futures)

    def start(self, operation: Operation) -> str:
        """Run `operation` in the background and return its token."""
        self._expire()
        self._make_room()
        future = _Future(self.spawn(operation))
        token = self._token()
        self._futures[token] = future
        future.task.add_done_callback(lambda _: self._on_done(future))
        return token

    def spawn(self, operation: Operation) -> asyncio.Task[int]:
        """Run `operation` in the background, without a token."""
        if self._closed:
            raise KvError(Fault.SHUTTING_DOWN, "this node is stopping; nothing was done")
        task = asyncio.get_running_loop().create_task(_run(operation))
        self._tasks.add(task)
        task.add_done_callback(self._on_end)
        return task

    async def run(self, operation: Operation) -> int:
        """Run `operation` and wait for its result. The operation continues when the waiting task is cancelled, because
        a change of the members must not be left half done when a client disconnects."""
        return await self._result(self.spawn(operation))

    async def wait(self, token: str) -> int:
        """Wait for the result of an operation, or raise its exception. Raises UnknownToken when there is no such
        token."""
        self._expire()
        future = self._futures.get(token)
        if future is None:
            raise UnknownToken(token)
        return await self._result(future.task)

    def forget(self, token: str) -> None:
        """Delete the token and its result, if it exists. The operation itself continues."""
        future = self._futures.pop(token, None)
        if future is not None:
            future.forgotten.set()

    async def collected(self, token: str, timeout: float) -> None:
        """Wait until the token is forgotten, for at most `timeout` seconds."""
        future = self._futures.get(token)
        if future is not None:
            try:
                async with asyncio.timeout(timeout):
                    await future.forgotten.wait()
            except TimeoutError:
                pass

    async def close(self) -> None:
        """Cancel all operations. Calls that wait for them fail with SHUTTING_DOWN."""
        self._closed = True
        tasks = list(self._tasks)
        for task in tasks:
            task.cancel()
        if tasks:
            await asyncio.wait(tasks)

    async def _result(self, task: asyncio.Task[int]) -> int:
        # `asyncio.wait` does not cancel the operation when the waiting task is cancelled.
        await asyncio.wait([task])
        if task.cancelled():
            raise KvError(Fault.SHUTTING_DOWN, "this node is stopping; the outcome of the operation is unknown")
        return task.result()

    def _on_end(self, task: asyncio.Task[int]) -> None:
        self._tasks.discard(task)
        if not task.cancelled():
            task.exception()  # otherwise asyncio logs an exception that no client has asked for

    def _on_done(self, future: _Future) -> None:
        future.finished_at = self._clock.monotonic()

    def _expire(self) -> None:
        limit = self._clock.monotonic() - self._max_age_seconds
        for token, future in list(self._futures.items()):
            if future.finished_at is not None and future.finished_at <= limit:
                self.forget(token)

    def _make_room(self) -> None:
        if len(self._futures) < self._max_count:
            return
        for token, future in self._futures.items():
            if future.task.done():
                self.forget(token)
                return
        raise KvError(Fault.OVERLOAD, f"{self._max_count} operations are in progress; nothing was done")


async def _run(operation: Operation) -> int:
    try:
        return await operation() or 0
    except KvError:
        raise
    except Exception as error:
        request = secrets.token_hex(8)
        log.exception("operation failed unexpectedly", extra={"request": request})
        raise KvError(Fault.INTERNAL, f"internal error; request {request}") from error


class UnknownToken(KvError):
    """The token does not exist, was forgotten, or has expired. This is a class of its own, because an operation can
    fail with NOT_FOUND too, which Await returns as a result."""

    def __init__(self, token: str) -> None:
        super().__init__(Fault.NOT_FOUND, f"operation {token!r} is unknown: never started here, forgotten or expired")
