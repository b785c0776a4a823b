"""A read-only copy of a view at one point in time, for long reads that yield to other requests in between.

It consists of a snapshot of the engine and shallow copies of the layers above it, which are small.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import Final, Protocol

from elastickv.kv.batch import Batch
from elastickv.kv.layers import Layer
from elastickv.kv.view import Flushed, T, View

_PAIRS_BETWEEN_LOOKS: Final = 64
_BYTES_PER_PAIR: Final = 4096
"""A larger value counts as several pairs."""


class FlushedSnapshot(Flushed, Protocol):
    """A snapshot of the engine (`storage.engine.Snapshot`)."""

    def close(self) -> None: ...


class SnapshotView(View):
    """Calls `look` every few dozen reads, which may yield to other requests. The owner must `close` the view. With
    `committed`, it lacks the writes that are not committed yet."""

    __slots__ = ("_flushed", "_look", "_reads")

    def __init__(self, view: View, flushed: FlushedSnapshot, look: Callable[[], None], committed: bool = False) -> None:
        super().__init__(flushed, view.hybrid_clock)
        self._flushed = flushed
        self._look = look
        self._reads = 0
        view.write_out()
        for batch in [] if committed else [*view.inflight, view.forming]:
            if batch.puts or batch.ranges:
                copy = Batch(batch.sequence)
                copy.copy_from(batch)
                self.inflight.append(copy)
        self.applied = Layer()
        self.applied.copy_from(view.applied)
        self.frozen = view.frozen
        self.buffer = view.buffer.copy(flushed)
        self.now_ms = view.now_ms
        self.hash_seed = view.hash_seed
        self.format_version = view.format_version

    def get(self, key: bytes) -> bytes | None:
        value = super().get(key)
        self._note_read(0 if value is None else len(value))
        return value

    def scan(self, start: bytes, end: bytes, *, reverse: bool = False) -> Iterator[tuple[bytes, bytes]]:
        for pair in self._scan(start, end, reverse, self._look):
            yield pair
            self._note_read(len(pair[1]))

    def _note_read(self, size: int) -> None:
        self._reads += 1 + size // _BYTES_PER_PAIR
        if self._reads >= _PAIRS_BETWEEN_LOOKS:
            self._reads = 0
            self._look()

    def pause(self) -> None:
        self._look()

    def paced(self, items: Iterable[T]) -> Iterator[T]:
        return self._paced(items)

    def close(self) -> None:
        self.buffer.close()
        self._flushed.close()
