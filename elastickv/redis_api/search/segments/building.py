"""Seals rows into a segment, or merges segments, in steps that are log entries of their own.

The first step notes the new segment in the manifest as incomplete, and the last one replaces its sources by it. No
answer changes in between. After a failed step or with a new leader, the incomplete segment is dropped and begun again.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable
from typing import Any

import numpy as np
from greenlet import getcurrent, greenlet

from elastickv.kv.keyspace import read_u64, u64
from elastickv.kv.view import SHARED, View
from elastickv.marks import reached
from elastickv.redis_api.search.cache import Cache
from elastickv.redis_api.search.rows.catalog import Index
from elastickv.redis_api.search.rows.layout import ROW, Manifest, SegmentEntry, read_manifest
from elastickv.redis_api.search.segments.arrays import MOST_POSITIONS, Array
from elastickv.redis_api.search.segments.opening import apply_replacements
from elastickv.redis_api.search.segments.segment import Segment
from elastickv.redis_api.search.segments.stored import StoredSegment
from elastickv.redis_api.search.segments.unsealed import Rows, UnsealedSegment, read_rows
from elastickv.redis_api.search.segments.writing import SegmentWriter, with_deleted
from elastickv.redis_api.values.database import Databases
from elastickv.thresholds import THRESHOLDS


class Building(ABC):
    seals = False

    def __init__(self, databases: Databases, cache: Cache, index: Index, stopwatch_ns: Callable[[], int]) -> None:
        self._databases = databases
        self._view = databases.view
        self._cache = cache
        self.index = index
        self._stopwatch_ns = stopwatch_ns
        self.incarnation = 0
        self.written_bytes = 0
        self._step_end_ns = self._step_end_bytes = 0
        self._worker: Any = greenlet(self._write)
        self._entry: SegmentEntry | None = None
        self._kept: list[Array] = []

    @abstractmethod
    def _sources(self) -> list[Segment]: ...

    @abstractmethod
    def _switch(self, manifest: Manifest, **changes: Any) -> None:
        """Store the manifest with the new segment, which is None if no document was left."""

    def step(self, view: View) -> bool:
        """Work for one slice. Returns whether the segment is complete. The index must still exist."""
        prefix = self.index.prefix
        if not self.incarnation:
            self.incarnation = read_u64(self._databases.new_incarnation())
            manifest = read_manifest(view, prefix)
            manifest.store(view, prefix, building=(*manifest.building, self.incarnation))
        self._step_end_ns = self._stopwatch_ns() + THRESHOLDS.slice_ns
        self._step_end_bytes = self.written_bytes + min(THRESHOLDS.step_bytes, view.most_bytes // SHARED)
        self._worker.parent = getcurrent()
        view.pause_with(self._pause)
        try:
            self._worker.switch()
        finally:
            view.pause_with(None)
        if not self._worker.dead:
            reached("a segment is written in several steps")
            return False
        manifest = read_manifest(view, prefix)
        self._switch(manifest, building=tuple([one for one in manifest.building if one != self.incarnation]))
        return True

    def close(self) -> None:
        """Free the memory of a segment that is not going to be completed."""
        if self._worker:
            reached("an incomplete segment is given up")
            self._worker.parent = getcurrent()
            self._worker.throw()

    def _write(self) -> None:
        writer = SegmentWriter(self._view, self.index.definition, self._sources(), self.incarnation, self._wrote)
        assert writer.size <= MOST_POSITIONS
        self._kept = writer.kept
        self._entry = writer.write() if writer.size else None

    def _pause(self) -> None:
        if self._stopwatch_ns() >= self._step_end_ns:
            self._worker.parent.switch()

    def _wrote(self, size: int) -> None:
        self.written_bytes += size
        if self.written_bytes >= self._step_end_bytes:
            self._worker.parent.switch()


class Sealing(Building):
    """Of the oldest closed blocks."""

    seals = True
    _blocks: list[Rows]
    _end: int

    def _sources(self) -> list[Segment]:
        view, index = self._view, self.index
        manifest = read_manifest(view, index.prefix)
        self._blocks, self._end = [], manifest.first_unsealed
        for rows in _sealed_together(manifest, view.most_bytes):
            self._blocks.append(read_rows(view, index, self._end, self._end + rows))
            self._end += rows
        sources: list[Segment] = [UnsealedSegment(view, index.definition, one) for one in self._blocks if one.rows]
        apply_replacements(view, sources, self._blocks)
        return sources

    def _switch(self, manifest: Manifest, **changes: Any) -> None:
        view, prefix = self._view, self.index.prefix
        older = [StoredSegment(view, self._cache, entry) for entry in manifest.segments]
        for segment in older:
            segment.read_deleted()
        apply_replacements(view, [*older], self._blocks)
        entries = [with_deleted(view, segment.entry, segment.dead) for segment in older]
        entries += [] if self._entry is None else [self._entry]
        for number in range(manifest.first_unsealed, self._end):
            view.delete(prefix + ROW + u64(number))
        blocks = manifest.blocks[len(self._blocks) :]
        manifest.store(view, prefix, segments=entries, first_unsealed=self._end, blocks=blocks, **changes)


def _sealed_together(manifest: Manifest, most_bytes: int) -> list[int]:
    """The numbers of rows in the blocks that become one segment. That saves a merge when writes are many."""
    counts: list[int] = []
    size_bytes = 0
    for rows, block_bytes in manifest.blocks[: THRESHOLDS.merged_segments]:
        size_bytes += block_bytes
        too_many = sum(counts) + rows > min(THRESHOLDS.segment_documents, most_bytes // 256)
        if counts and (too_many or size_bytes > THRESHOLDS.merged_page_bytes):
            break
        counts.append(rows)
    return counts


class Merging(Building):
    def __init__(
        self,
        databases: Databases,
        cache: Cache,
        index: Index,
        stopwatch_ns: Callable[[], int],
        entries: tuple[SegmentEntry, ...],
    ) -> None:
        """`entries` are the segments that become one."""
        super().__init__(databases, cache, index, stopwatch_ns)
        self._entries = entries

    def _sources(self) -> list[Segment]:
        merged = {entry.incarnation for entry in self._entries}
        present = read_manifest(self._view, self.index.prefix).segments
        sources = [StoredSegment(self._view, None, entry) for entry in present if entry.incarnation in merged]
        for source in sources:
            source.read_deleted()
        return [*sources]

    def _switch(self, manifest: Manifest, **changes: Any) -> None:
        view, entries = self._view, list(manifest.segments)
        start = [entry.incarnation for entry in entries].index(self._entries[0].incarnation)
        dead = []
        for entry, kept in zip(entries[start:], self._kept, strict=False):
            source = StoredSegment(view, self._cache, entry)
            source.read_deleted()
            dead.append(np.zeros(len(kept), bool) if source.dead is None else source.dead[kept])
            self._databases.clearing.drop(u64(entry.incarnation))
        merged = [] if self._entry is None else [with_deleted(view, self._entry, np.concatenate(dead))]
        if merged and merged[0].deleted:
            reached("documents are deleted while their segment is merged")
        entries[start : start + len(dead)] = merged
        manifest.store(view, self.index.prefix, segments=entries, **changes)
