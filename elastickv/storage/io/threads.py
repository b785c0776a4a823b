"""Threads that wait for the disk, so that the event loop does not have to.

Classes that need a thread receive a `Threads`. The simulation passes one that runs the same code in virtual time.
"""

from __future__ import annotations

import asyncio
import logging
import threading
from collections.abc import Callable
from queue import SimpleQueue
from typing import Any, Protocol, TypeVar

logger = logging.getLogger(__name__)

T = TypeVar("T")


class Joinable(Protocol):
    def join(self) -> None:
        """Wait until the thread has ended."""
        ...


class Queue(Protocol[T]):
    """The part of `queue.SimpleQueue` that is used here."""

    def put(self, item: T) -> None: ...

    def get(self, *, timeout: float | None = None) -> T: ...

    def get_nowait(self) -> T: ...

    def empty(self) -> bool: ...


class Event(Protocol):
    """The part of `threading.Event` that is used here."""

    def set(self) -> None: ...

    def is_set(self) -> bool: ...

    def wait(self, timeout: float) -> bool: ...


class Threads(Protocol):
    """Creates threads, queues and events."""

    def start(self, name: str, run: Callable[[], None]) -> Joinable: ...

    def queue(self) -> Queue[Any]: ...

    def event(self) -> Event: ...


class SystemThreads:
    """Creates real threads. They do not prevent the process from ending."""

    def start(self, name: str, run: Callable[[], None]) -> threading.Thread:
        thread = threading.Thread(target=run, name=name, daemon=True)
        thread.start()
        return thread

    def queue(self) -> SimpleQueue[Any]:
        return SimpleQueue()

    def event(self) -> threading.Event:
        return threading.Event()


SYSTEM_THREADS = SystemThreads()


def post(loop: asyncio.AbstractEventLoop, callback: Callable[..., object], *arguments: Any) -> None:
    """Call a function on the event loop's thread. Do nothing when the loop is closed."""
    try:
        loop.call_soon_threadsafe(callback, *arguments)
    except RuntimeError:
        logger.debug("the event loop is closed; %r is not called", callback)


class Worker:
    """A thread that executes jobs one after another. May only be used on the event loop's thread."""

    def __init__(self, name: str, loop: asyncio.AbstractEventLoop, threads: Threads = SYSTEM_THREADS) -> None:
        self._name = name
        self._loop = loop
        self._jobs: Queue[tuple[Callable[[], Any], asyncio.Future[Any]] | None] = threads.queue()
        self._stopping = False
        self._thread = threads.start(name, self._run)

    def run(self, job: Callable[[], T]) -> asyncio.Future[T]:
        """Execute a job and return a future for its result. Raises RuntimeError after `stop`."""
        if self._stopping:
            raise RuntimeError(f"{self._name} is stopping")
        future: asyncio.Future[T] = self._loop.create_future()
        self._jobs.put((job, future))
        return future

    def stop(self) -> None:
        """Wait until all jobs are done and the thread has ended. May be called on any thread, and repeatedly."""
        if not self._stopping:
            self._stopping = True
            self._jobs.put(None)
        self._thread.join()

    def _run(self) -> None:
        while self._do_next():
            pass

    def _do_next(self) -> bool:
        """Execute the next job. Its data is freed when this function returns, not when the following job arrives."""
        item = self._jobs.get()
        if item is None:
            return False
        job, future = item
        try:
            result = job()
        except Exception as error:
            post(self._loop, future.set_exception, error)
        else:
            post(self._loop, future.set_result, result)
        return True
