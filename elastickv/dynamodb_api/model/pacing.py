"""Keeps long requests from blocking the event loop.

A request begins like any other. If it has taken long when it reaches a `checkpoint`, it is undone and starts again in
slices (`http.long_requests`), between which the event loop continues.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextvars import ContextVar
from time import thread_time
from typing import Final, TypeVar

T = TypeVar("T")

AT_ONCE_SECONDS = 0.005
"""The CPU time after its first checkpoint from which on a request is long."""
LARGE_BYTES: Final = 16 << 10
"""Smaller items need no checkpoints of their own."""
MANY: Final = 32
"""The same for the number of elements of a list or map."""
_BETWEEN_CHECKPOINTS: Final = 256


class Postponed(Exception):
    """The request must be executed in slices. It has changed nothing."""


class Pace:
    """The pace of requests that are executed at once."""

    def __init__(self) -> None:
        self.cpu_end = 0.0
        """When the present request becomes long; 0 before its first checkpoint."""
        self.others_cpu = 0.0
        """The CPU time that has passed while it was suspended."""

    def checkpoint(self, *, long: bool = False) -> None:
        now = thread_time()
        if not self.cpu_end:
            self.cpu_end = now + AT_ONCE_SECONDS
        if long or now > self.cpu_end:
            raise Postponed

    def pause(self) -> None:
        """Only requests in slices can be suspended."""


PACE: Final[ContextVar[Pace | None]] = ContextVar("pace", default=None)
"""That of the present request. Work in the background has none, because it limits its steps itself."""


def checkpoint(*, long: bool = False) -> None:
    """Like `pause`, but may raise Postponed. So all writes of the request up to here must be in a layer that an
    exception undoes. `long` says that the next step alone makes the request long."""
    pace = PACE.get()
    if pace is not None:
        pace.checkpoint(long=long)


def pause() -> None:
    """Suspend a request that is executed in slices, if its slice is over."""
    pace = PACE.get()
    if pace is not None:
        pace.pause()


def paced(elements: Iterable[T]) -> Iterator[T]:
    """Iterate with checkpoints."""
    for number, element in enumerate(elements):
        if not number % _BETWEEN_CHECKPOINTS:
            checkpoint()
        yield element


def cpu_seconds() -> float:
    """A clock for the CPU time of the present request."""
    pace = PACE.get()
    return thread_time() - (pace.others_cpu if pace is not None else 0.0)
