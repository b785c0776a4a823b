"""Keeps long requests from blocking the event loop.

A request begins like any other. If it has taken long when it reaches a `checkpoint`, it is undone and starts again as
a job (`http.long_requests`).
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from contextvars import ContextVar
from time import thread_time
from typing import Final, TypeVar

from elastickv.kv.interruptions import TooLong
from elastickv.kv.long_requests.jobs import Job
from elastickv.process.buffers import Builder
from elastickv.thresholds import THRESHOLDS

T = TypeVar("T")


class Pace:
    def __init__(self, stopwatch_ns: Callable[[], int]) -> None:
        self._stopwatch_ns = stopwatch_ns
        self.job: Job | None = None
        """The job that executes the request; None for a request that is executed at once."""
        self.end_ns = 0
        """The stopwatch time at which a request that is executed at once becomes long; 0 before its first
        checkpoint."""
        self.others_cpu = 0.0
        """The CPU time that has passed outside of the slices of the job."""

    def checkpoint(self, *, long: bool = False) -> None:
        if self.job is not None:
            self.job.pause()
            return
        now = self._stopwatch_ns()
        self.end_ns = self.end_ns or now + THRESHOLDS.slice_ns
        if long or now >= self.end_ns:
            raise TooLong


PACE: Final[ContextVar[Pace | None]] = ContextVar("pace", default=None)
"""The `Pace` of the present request. Background work has none, because it limits its steps itself."""


def checkpoint(*, long: bool = False) -> None:
    """Like `pause`, but may raise TooLong. So all writes of the request up to here must be in a layer that an
    exception undoes. `long` says that the next step alone makes the request long."""
    pace = PACE.get()
    if pace is not None:
        pace.checkpoint(long=long)


def pause() -> None:
    """Suspend a job whose slice is over."""
    pace = PACE.get()
    if pace is not None and pace.job is not None:
        pace.job.pause()


def is_in_slices() -> bool:
    """Whether `pause` can suspend the present request."""
    pace = PACE.get()
    return pace is not None and pace.job is not None


def paced(elements: Iterable[T]) -> Iterator[T]:
    """Iterate with checkpoints."""
    for number, element in enumerate(elements):
        if not number % THRESHOLDS.checkpoint_values:
            checkpoint()
        yield element


def pause_at(size: int) -> int:
    """Pause in a loop that adds up the size of an item and has reached `size`. Returns the size for the next pause."""
    pause()
    return size + THRESHOLDS.large_item_bytes


def join(pieces: list[bytes]) -> bytes:
    """Like `b"".join`, with pauses."""
    builder = Builder(sum([len(piece) for piece in pieces]))
    for piece in pieces:
        for start in range(0, len(piece), THRESHOLDS.copied_bytes):
            builder.add(memoryview(piece)[start : start + THRESHOLDS.copied_bytes])
            pause()
    return builder.finish()


def cpu_seconds() -> float:
    """A clock for the CPU time of the present request."""
    pace = PACE.get()
    return thread_time() - (pace.others_cpu if pace is not None else 0.0)
