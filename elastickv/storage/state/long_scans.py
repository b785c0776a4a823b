"""Reads a state that no node uses, such as a restored backup, which may be larger than the memory."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

from elastickv.long_work import Work
from elastickv.storage.pages.read_ahead import WINDOW_BYTES
from elastickv.storage.state.lmdb_engine import LmdbEngine
from elastickv.thresholds import THRESHOLDS

_GROWTH = 8
"""The factor by which a scan's read-ahead grows. So a short scan reads little that it does not need."""


class LongScans:
    """A `FlushedState` whose scans read ahead in large requests, once they have turned out to be long."""

    def __init__(self, engine: LmdbEngine, work: Work | None = None) -> None:
        """`work` advances by the size of the keys and values that long scans return."""
        self.applied = engine.applied()
        self.fixed_state = engine.fixed_state()
        self.get = self.fixed_state.get
        self._work = work

    def cold_pages(self) -> None:
        """No other work waits while this state is read, so it needs no threads that load its pages."""

    def scan(self, start: bytes, end: bytes, *, reverse: bool = False) -> Iterator[tuple[bytes, bytes]]:
        pairs, window_bytes = self.fixed_state.scan(start, end, reverse=reverse), THRESHOLDS.short_scan_bytes
        if reverse:
            yield from pairs
            return
        size = 0
        while True:
            for pair in pairs:
                key = pair[0]
                if end and key >= end:
                    return
                yield pair
                size += len(key) + len(pair[1])
                if size >= window_bytes:
                    break
            else:
                return
            if self._work is not None:
                self._work.advance(size)
            size = 0
            if window_bytes < WINDOW_BYTES:
                window_bytes = min(_GROWTH * window_bytes, WINDOW_BYTES)
                pairs = self.fixed_state.everything(start=key + b"\0", ahead_bytes=window_bytes)


@contextmanager
def long_scans(directory: Path, work: Work | None = None) -> Iterator[LongScans]:
    with closing(LmdbEngine(directory)) as engine:
        yield LongScans(engine, work)
