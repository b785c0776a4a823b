"""Threads in virtual time: `elastickv.storage.io.threads.Threads` on greenlets.

Only one thread runs at a time. It yields where a real thread would wait: for its queue, an event or the disk. So the
log writer and the flusher run their production code, and the seed determines the order of the threads.

A thread waits for the disk before each job from a queue and at each sync (see `slow_disk`). The process may be killed
while it waits. Then the disk contains what the job has written so far, but its last write may be incomplete.
"""

from __future__ import annotations

import asyncio
import fcntl
import os
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from queue import Empty
from random import Random
from typing import TYPE_CHECKING, Any

from greenlet import GreenletExit, getcurrent, greenlet

from tests.kit.sim.violation import Violation

if TYPE_CHECKING:
    from tests.kit.sim.loop import World


SECTOR_BYTES = 512
"""A disk writes a sector completely or not at all."""


class SimThread(greenlet):
    def __init__(self, owner: SimThreads, run: Callable[[], None]) -> None:
        super().__init__(run, owner.hub)
        self.owner = owner
        self.waits = 0
        """Number of waits so far, so that a late wake-up for an earlier wait is ignored."""

    def join(self) -> None:
        me = current()
        while not self.dead:
            me.owner.sleep(0.001)


def current() -> SimThread:
    thread = getcurrent()
    assert isinstance(thread, SimThread), "the loop must not wait"
    return thread


class SimThreads:
    """The threads of one process."""

    def __init__(self, world: World, rng: Random, disk_seconds: float) -> None:
        self.hub = getcurrent()
        self._world = world
        self._rng = rng
        self._disk_seconds = disk_seconds
        self.slow_until = 0.0
        """Until this time, each disk operation takes up to a second."""
        self.hung = False
        """Whether syncs do not end."""
        self.woken: SimThread | None = None
        """The thread that has waited for the item which was put last."""
        self._hurried = False
        self.unsynced: tuple[int, int, bytes] | None = None
        """The last write that is not synced: its file descriptor, its offset and what was there before."""
        self._threads: list[SimThread] = []
        self._dead = False
        self._paused = False
        self._held: list[Callable[[], None]] = []

    # -- process ------------------------------------------------------------------------------------------------------

    def kill(self) -> None:
        self._dead = True
        if self.unsynced is not None:
            descriptor, offset, before = self.unsynced
            for sector in range(offset // SECTOR_BYTES, (offset + len(before)) // SECTOR_BYTES + 1):
                begin = max(sector * SECTOR_BYTES - offset, 0)
                if self._rng.random() < 0.5:
                    os.pwrite(descriptor, before[begin : (sector + 1) * SECTOR_BYTES - offset], offset + begin)

    def pause(self) -> None:
        self._paused = True

    def resume(self) -> None:
        self._paused = False
        held, self._held = self._held, []
        for wake in held:
            wake()

    def clear_away(self) -> None:
        """End the remaining threads after the run."""
        for thread in self._threads:
            if not thread.dead:
                thread.throw(GreenletExit)
        self._threads.clear()

    # -- Threads ------------------------------------------------------------------------------------------------------

    def start(self, name: str, run: Callable[[], None]) -> SimThread:
        thread = SimThread(self, run)
        self._threads = [one for one in self._threads if not one.dead]
        self._threads.append(thread)
        self.wake(thread, self._rng.random() * 0.0001)
        return thread

    def queue(self) -> SimQueue:
        return SimQueue(self)

    def event(self) -> SimEvent:
        return SimEvent(self)

    # -- waiting ------------------------------------------------------------------------------------------------------

    def wake(self, thread: SimThread, delay: float) -> None:
        """Continue a thread after `delay`, unless it has already continued."""
        waits = thread.waits

        def go() -> None:
            if self._dead or thread.waits != waits or thread.dead:
                return
            if self._paused:
                self._held.append(go)
                return
            thread.waits += 1
            thread.switch()

        self._world.after(delay, go)

    def wait(self) -> None:
        """Suspend the current thread until `wake` is called."""
        self.hub.switch()

    def sleep(self, seconds: float) -> None:
        self.wake(current(), seconds)
        self.wait()

    def disk(self) -> None:
        """Let the current thread wait for the disk."""
        if self._hurried:
            return
        delay = self._rng.expovariate(1.0) * self._disk_seconds
        if self._world.now < self.slow_until:
            delay += self._rng.random()
        self.sleep(delay)

    def wait_while_hung(self) -> None:
        while self.hung and isinstance(getcurrent(), SimThread):
            self.sleep(0.25)

    def run_at_once(self, seconds: float) -> None:
        """Let the loop wait for the thread that it has just woken, if the disk is fast enough. This takes no time."""
        thread = self.woken
        if thread is None or self.hung or self._world.now < self.slow_until:
            return
        if self._rng.expovariate(1.0) * self._disk_seconds < seconds:
            self._hurried = True
            thread.waits += 1
            thread.switch()
            self._hurried = False


class SimQueue:
    def __init__(self, threads: SimThreads) -> None:
        self._threads = threads
        self._items: deque[Any] = deque()
        self._waiting: SimThread | None = None

    def put(self, item: Any) -> None:
        self._items.append(item)
        waiting, self._waiting = self._waiting, None
        self._threads.woken = waiting
        if waiting is not None:
            self._threads.wake(waiting, 0.0)

    def get(self, *, timeout: float | None = None) -> Any:
        if getcurrent() is self._threads.hub:
            assert timeout is not None, "the loop must not wait for long"
            self._threads.run_at_once(timeout)
            return self.get_nowait()
        if not self._items:
            self._waiting = current()
            if timeout is not None:
                self._threads.wake(self._waiting, timeout)
            self._threads.wait()
            self._waiting = None
            if not self._items:
                raise Empty
        self._threads.disk()
        return self._items.popleft()

    def get_nowait(self) -> Any:
        if not self._items:
            raise Empty
        return self._items.popleft()

    def empty(self) -> bool:
        return not self._items


class SimEvent:
    def __init__(self, threads: SimThreads) -> None:
        self._threads = threads
        self._set = False
        self._waiting: SimThread | None = None

    def set(self) -> None:
        self._set = True
        if self._waiting is not None:
            self._threads.wake(self._waiting, 0.0)

    def is_set(self) -> bool:
        return self._set

    def wait(self, timeout: float) -> bool:
        if not self._set:
            self._waiting = current()
            self._threads.wake(self._waiting, timeout)
            self._threads.wait()
            self._waiting = None
        return self._set


@contextmanager
def slow_disk() -> Iterator[None]:
    """Let `os.fsync` and `os.fdatasync` take virtual time on simulated threads. The process may be killed during this
    time. Then sectors that it has written with `os.pwrite` may have their old content again, as after a power cut."""
    real = os.fsync, os.fdatasync, os.pwrite

    def sync(descriptor: int) -> None:
        thread = getcurrent()
        if isinstance(thread, SimThread):
            thread.owner.disk()
            thread.owner.wait_while_hung()
            thread.owner.unsynced = None

    def sync_data(descriptor: int) -> None:
        threads = getattr(asyncio._get_running_loop(), "threads", None)
        if not isinstance(getcurrent(), SimThread) and threads is not None and threads.hung:
            raise Violation("the event loop waits for a sync that hangs")
        sync(descriptor)

    def pwrite(descriptor: int, data: bytes | bytearray | memoryview, offset: int) -> int:
        thread = getcurrent()
        # Incoming snapshots cannot be read here. A start does not trust their unsynced ends anyway.
        if isinstance(thread, SimThread) and not fcntl.fcntl(descriptor, fcntl.F_GETFL) & os.O_WRONLY:
            size = len(data)
            thread.owner.unsynced = descriptor, offset, os.pread(descriptor, size, offset).ljust(size, b"\0")
        return real[2](descriptor, data, offset)

    os.fsync, os.fdatasync = sync, sync_data
    os.pwrite = pwrite
    try:
        yield
    finally:
        os.fsync, os.fdatasync, os.pwrite = real
