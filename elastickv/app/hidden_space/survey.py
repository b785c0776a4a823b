"""One look at the database file, from a worker thread: its records, and estimates of their space."""

from __future__ import annotations

import os
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from random import Random
from typing import Final, TypeVar

from elastickv.clock import SystemClock
from elastickv.errors import Fault, KvError
from elastickv.kv.hybrid_clock import HybridClock
from elastickv.kv.keyspace import prefix_end
from elastickv.kv.views.view import View
from elastickv.process import system_calls
from elastickv.storage.pages.samples import Sample, TreeSamples
from elastickv.storage.state.fixed_state import LmdbFixedState

T = TypeVar("T")

DRAWS: Final = 256
"""How many records, markers or tables are looked at for one estimate."""
_LEAST_DRAWS: Final = 4
_ENOUGH_HITS: Final = 16
"""An estimate from this many records has a standard error of about a quarter."""


class Survey:
    """A flush consists of several commits, so a record may refer to one that is not in the file yet, or no longer."""

    def __init__(self, view: View, tree: TreeSamples, rng: Random) -> None:
        self.view = view
        self.tree = tree
        self._rng = rng

    def record_bytes(self, key: bytes) -> float:
        return self.tree.size_bytes(key, key + b"\0", 1)

    def prefix_bytes(self, prefix: bytes, draws: int = DRAWS) -> float:
        return self.tree.size_bytes(prefix, prefix_end(prefix), draws)

    def sum_of_range(self, start: bytes, end: bytes, size_of: Callable[[Sample, int], float], draws: int) -> float:
        """Estimate the sum of `size_of` over the records of a range. It gets a record and its part of the draws."""
        samples = list(self.tree.draw(start, end, draws))
        return sum(sample.weight * size_of(sample, _part(draws, len(samples))) for sample in samples)

    def sum_of_list(self, items: Sequence[T], size_of: Callable[[T, int], float]) -> float:
        """Like `sum_of_range`, for the entries of a catalog."""
        chosen = self._rng.sample(items, min(len(items), DRAWS))
        return sum(size_of(item, _part(DRAWS, len(chosen))) * len(items) / len(chosen) for item in chosen)

    def marked_bytes(
        self, markers: bytes, size_of: Callable[[Sample, int], float], data: bytes, is_marked: Callable[[bytes], bool]
    ) -> float:
        """Estimate the space of those records with the prefix `data` that a record with the prefix `markers` names.

        Samples of the data also find one large collection among many small ones, but say little if few records are
        marked. Then the markers are followed instead, with `size_of`."""
        if next(self.view.scan(markers, prefix_end(markers)), None) is None:
            return 0
        hits = [sample for sample in self.tree.draw(data, prefix_end(data), DRAWS) if is_marked(sample.key)]
        if len(hits) >= _ENOUGH_HITS:
            return sum(hit.weight * hit.size_bytes for hit in hits)
        return self.sum_of_range(markers, prefix_end(markers), size_of, DRAWS)


def _part(draws: int, among: int) -> int:
    return max(draws // among, _LEAST_DRAWS)


class _SharedState:
    """Implements `kv.views.view.FlushedState` for a worker thread."""

    def __init__(self, state: LmdbFixedState, check_stop: Callable[[], None]) -> None:
        self._state = state
        self._check_stop = check_stop

    def get(self, key: bytes) -> bytes | None:
        self._check_stop()
        with self._state.in_use:
            return self._state.get(key)

    def scan(self, start: bytes, end: bytes, *, reverse: bool = False) -> Iterator[tuple[bytes, bytes]]:
        pairs = self._state.scan(start, end, reverse=reverse)
        while True:
            self._check_stop()
            with self._state.in_use:
                pair = next(pairs, None)
            if pair is None:
                return
            yield pair

    def cold_pages(self) -> None:
        return None


@contextmanager
def surveying(state: LmdbFixedState, now_ms: int, stop: threading.Event, rng: Random) -> Iterator[Survey]:
    """Needs `state.has_file_order`. Reads raise the errors of `TreeSamples`, OSError, and KvError, also after `stop`
    is set."""

    def check_stop() -> None:
        if stop.is_set():
            raise KvError(Fault.OVERLOAD, "the measurement was stopped")

    def read_page(number: int) -> bytes:
        check_stop()
        return os.pread(file.fileno(), tree.page_bytes, number * tree.page_bytes)

    with state.tree_in_file() as tree, tree.file.open("rb", buffering=0) as file:
        if os.fstat(file.fileno()).st_ino != tree.inode:
            raise KvError(Fault.OVERLOAD, "the database is being replaced")
        system_calls.advise(file.fileno(), 0, 0, os.POSIX_FADV_RANDOM)
        view = View(_SharedState(state, check_stop), HybridClock(SystemClock()))
        view.writable, view.now_ms = False, now_ms
        yield Survey(view, TreeSamples(read_page, tree.database, rng), rng)
