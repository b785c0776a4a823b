"""A view for tests of the code that reads and writes it, without a store."""

from __future__ import annotations

from collections.abc import Callable
from typing import TypeVar

from elastickv.clock import Clock
from elastickv.formats import SUPPORTED
from elastickv.kv.hybrid_clock import HybridClock
from elastickv.kv.views.batch import Batch
from elastickv.kv.views.view import View
from tests.kit.fakes.clock import ManualClock
from tests.kit.fakes.engine import DictEngine

T = TypeVar("T")


def atomically(view: View, body: Callable[[View], T], now_ms: int) -> T:
    """Call `body`, and undo its writes if it raises."""
    view.now_ms = now_ms
    view.begin()
    try:
        result = body(view)
    except BaseException:
        view.undo()
        raise
    view.keep()
    return result


class FakeView(View):
    """A view whose writes can be committed by a call."""

    __slots__ = ("clock",)

    def __init__(self, clock: Clock | None = None) -> None:
        self.clock = clock or ManualClock()
        super().__init__(DictEngine(), HybridClock(self.clock))
        self.format_version = SUPPORTED.newest
        self.now_ms = self.clock.wall_ms()

    def run(self, body: Callable[[View], T]) -> T:
        """Call `body` and commit its writes, or undo them if it raises."""
        result = atomically(self, body, self.clock.wall_ms())
        self.applied.merge(self.forming)
        self.forming = Batch(self.forming.sequence + 1)
        self.dependency = None
        return result

    def dump(self) -> dict[bytes, bytes]:
        return dict(self.scan(b"", b""))
