"""Keeps long requests from blocking the event loop.

A request begins like any other. If it has taken long when it reaches a `checkpoint`, it is undone and starts again in
slices (`http.long_requests`), between which the event loop continues.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextvars import ContextVar
from time import thread_time
from typing import Final, TypeVar

from mypy_extensions import mypyc_attr

from elastickv.process.buffers import Builder

T = TypeVar("T")

AT_ONCE_SECONDS = 0.005
"""The CPU time after its first checkpoint from which on a request is long."""
LARGE_BYTES: Final = 16 << 10
"""Smaller items need no checkpoints of their own."""
MANY: Final = 32
"""The same for the number of elements of a list or map."""
STEP_BYTES: Final = 1 << 20
"""So many bytes are copied in one step."""
_BETWEEN_CHECKPOINTS: Final = 256


class Postponed(Exception):
    """The request must be executed in slices. It has changed nothing."""


@mypyc_attr(allow_interpreted_subclasses=True)
class Pace:
    """The pace of requests that are executed at once."""

    def __init__(self) -> None:
        self.cpu_end = 0.0
        """When the present request becomes long; 0 before its first checkpoint."""
        self.others_cpu = 0.0
        """The CPU time that has passed while it was suspended."""
        self.in_slices = False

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


def is_in_slices() -> bool:
    """Whether `pause` can suspend the present request."""
    pace = PACE.get()
    return pace is not None and pace.in_slices


def paced(elements: Iterable[T]) -> Iterator[T]:
    """Iterate with checkpoints."""
    for number, element in enumerate(elements):
        if not number % _BETWEEN_CHECKPOINTS:
            checkpoint()
        yield element


def pause_at(size: int) -> int:
    """Pause in a loop that has added up this size of an item. Return the size at which it should do so again."""
    pause()
    return size + LARGE_BYTES


def join(pieces: list[bytes]) -> bytes:
    """Like `b"".join`, with pauses."""
    builder = Builder(sum([len(piece) for piece in pieces]))
    for piece in pieces:
        for start in range(0, len(piece), STEP_BYTES):
            builder.add(memoryview(piece)[start : start + STEP_BYTES])
            pause()
    return builder.finish()


def cpu_seconds() -> float:
    """A clock for the CPU time of the present request."""
    pace = PACE.get()
    return thread_time() - (pace.others_cpu if pace is not None else 0.0)
