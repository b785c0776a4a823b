"""A read-only copy of a view at one point in time, for jobs that only read.

It consists of a fixed state of the engine and shallow copies of the layers above it, which are small.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Protocol

from elastickv.kv.views.batch import Batch
from elastickv.kv.views.layers import Layer
from elastickv.kv.views.view import FlushedState, Reader, View


class FixedFlushedState(FlushedState, Protocol):
    """A fixed state of the engine (`storage.engine.FixedState`)."""

    def close(self) -> None: ...


class FixedView(View):
    """Calls `pause` every few dozen units. The owner must `close` the view. With
    `committed`, it lacks the writes that are not committed yet."""

    __slots__ = ("_flushed",)

    def __init__(
        self, view: View, flushed: FixedFlushedState, pause: Callable[[], None], committed: bool = False
    ) -> None:
        super().__init__(flushed, view.hybrid_clock, view.cold)
        self._flushed = flushed
        self.read_as(Reader(pause))
        view.write_out()
        for batch in [] if committed else [*view.inflight, view.forming]:
            if batch.puts or batch.ranges:
                copy = Batch(batch.sequence)
                copy.copy_from(batch)
                self.inflight.append(copy)
        self.applied = Layer()
        self.applied.copy_from(view.applied)
        self.frozen = view.frozen
        self.buffer = view.buffer.copy(flushed, self._scan_engine)
        self.now_ms = view.now_ms
        self.expiry_suspended_for = view.expiry_suspended_for
        self.corrections = view.corrections
        self.hash_seed = view.hash_seed
        self.format_version = view.format_version

    def without_uncommitted(self, read: Callable[[], None]) -> None:
        """Call `read` while this view shows only what was committed when it was taken."""
        inflight, self.inflight = self.inflight, []
        try:
            read()
        finally:
            self.inflight = inflight

    def close(self) -> None:
        self.buffer.close()
        self._flushed.close()
        # Objects that refer to each other keep this view until the garbage collector runs.
        self.reader = Reader()
        self.inflight, self.applied, self.frozen = [], Layer(), None
