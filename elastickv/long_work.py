"""The progress of work that reads or copies all data, and so may take hours.

    with long_work.begin(Kind.BACKUP) as work:
        work.begin_step("reading", total_bytes)
        work.advance(len(block))

Any thread may call these methods. Whoever waits for such work looks at its `Progress`, and not at a deadline.
"""

from __future__ import annotations

import threading
import time
from collections import deque
from collections.abc import Callable, Container
from dataclasses import dataclass
from enum import StrEnum
from typing import Final, Generic, Self, TypeVar

K = TypeVar("K")

STALL_SECONDS: Final = 120.0
"""Whoever waits for work gives up when it has made no progress for this long. A machine can reboot in this time."""
NO_DEADLINE_SECONDS: Final = 366 * 86400.0
"""The timeout of a call that must have one, although only the progress of its work should count."""

_RATE_SECONDS: Final = 30
"""The rate is the average of this time, so that the remaining time follows a disk or a network that becomes slower."""


class Kind(StrEnum):
    SENDING_SNAPSHOT = "sending_snapshot"
    RECEIVING_SNAPSHOT = "receiving_snapshot"
    SENDING_LOG = "sending_log"
    BACKUP = "backup"
    EXPORT = "export"
    DIGEST = "digest"
    COMPARISON = "comparison"
    DEFRAG = "defrag"
    FILLING = "filling"
    RESTORE = "restore"
    VERIFY = "verify"


@dataclass(frozen=True, slots=True)
class Progress:
    kind: str
    member: str
    """The other node of a transfer; otherwise empty."""
    step: str
    """What is being done, for people, such as "sending". The following figures are those of this step."""
    done_bytes: int
    total_bytes: int
    """0 if the size is unknown."""
    bytes_per_second: float
    seconds_left: float | None
    """None if the size is unknown, or nothing has been done lately."""
    idle_seconds: float
    """For how long the work has made no progress."""


class Work:
    def __init__(self, kind: Kind, member: str = "", monotonic: Callable[[], float] = time.monotonic) -> None:
        self.kind = kind
        self.member = member
        self.has_ended = False
        self._monotonic = monotonic
        self._lock = threading.Lock()
        self._marks: deque[tuple[float, int]] = deque()
        """A time and the bytes that were done then, about one for each second."""
        self.begin_step("preparing")

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.end()

    def begin_step(self, step: str, total_bytes: int = 0, done_bytes: int = 0) -> None:
        """`done_bytes` were done earlier, for example before an interruption, and do not count for the rate."""
        with self._lock:
            self._step, self._total_bytes, self._done_bytes = step, total_bytes, done_bytes
            self._advanced_at = self._monotonic()
            self._marks = deque([(self._advanced_at, done_bytes)])

    def advance(self, size_bytes: int) -> None:
        with self._lock:
            self._done_bytes += size_bytes
            now = self._advanced_at = self._monotonic()
            marks = self._marks
            if now - marks[-1][0] >= 1:
                marks.append((now, self._done_bytes))
                while len(marks) > 2 and now - marks[1][0] >= _RATE_SECONDS:
                    marks.popleft()

    def extend(self, size_bytes: int) -> None:
        """Note that the present step has grown by this much."""
        with self._lock:
            self._total_bytes += size_bytes

    def move_to(self, done_bytes: int, total_bytes: int) -> None:
        """Set both figures of the present step. Only a change of `done_bytes` is progress."""
        with self._lock:
            self._total_bytes, more_bytes = total_bytes, done_bytes - self._done_bytes
        if more_bytes:
            self.advance(more_bytes)

    def extrapolate(self, done_items: int, total_items: int) -> None:
        """Estimate the total of this step, if only the number of its items is known, and they come in random order."""
        with self._lock:
            self._total_bytes = self._done_bytes * total_items // done_items if done_items else 0

    def end(self) -> None:
        self.has_ended = True

    def progress(self) -> Progress:
        with self._lock:
            now, done = self._monotonic(), self._done_bytes
            since, done_then = self._marks[0]
            idle_seconds = now - self._advanced_at
            rate = (done - done_then) / (now - since) if now > since and idle_seconds < _RATE_SECONDS else 0.0
            total = self._total_bytes and max(self._total_bytes, done)  # the total may be an estimate
            left = round((total - done) / rate, 1) if total and rate else None
            return Progress(
                self.kind.value, self.member, self._step, done, total, round(rate), left, round(idle_seconds, 3)
            )


class LongWork:
    """All long work of a node."""

    def __init__(self, monotonic: Callable[[], float] = time.monotonic) -> None:
        self._monotonic = monotonic
        self._lock = threading.Lock()
        self._running: list[Work] = []

    def begin(self, kind: Kind, member: str = "") -> Work:
        work = Work(kind, member, self._monotonic)
        with self._lock:
            self._running = [*(other for other in self._running if not other.has_ended), work]
        return work

    def progress(self) -> list[Progress]:
        return [work.progress() for work in self._running if not work.has_ended]


class Fillings(Generic[K]):
    """The indexes and tables that a chore of the leader fills, by any key. Must be used on the event loop."""

    def __init__(self, long_work: LongWork) -> None:
        self._long_work = long_work
        self._works: dict[K, Work] = {}

    def show(self, key: K, name: str, done_bytes: int, total_bytes: int) -> None:
        if key in self._works:
            self._works[key].move_to(done_bytes, total_bytes)
        else:
            self._works[key] = work = self._long_work.begin(Kind.FILLING)
            work.begin_step(name, total_bytes, done_bytes)

    def end(self, key: K) -> None:
        if key in self._works:
            self._works.pop(key).end()

    def keep_only(self, keys: Container[K]) -> None:
        for key in [key for key in self._works if key not in keys]:
            self.end(key)
