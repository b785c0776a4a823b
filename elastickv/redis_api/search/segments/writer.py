"""Seals rows into a segment, or merges segments, in steps that are log entries of their own.

The first step notes the new segment in the manifest as incomplete, and the last one replaces its sources by it. No
answer changes in between. After a failed step or with a new leader, the incomplete segment is dropped and begun again.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable
from typing import Any, Final

import numpy as np
from greenlet import getcurrent, greenlet

from elastickv.kv.keyspace import read_u64, u64
from elastickv.kv.view import BATCH_SIZE_DIVISOR, View
from elastickv.marks import reached
from elastickv.redis_api.search.cache import Cache
from elastickv.redis_api.search.rows.catalog import Index
from elastickv.redis_api.search.rows.layout import ROW, Manifest, SegmentEntry, read_manifest, segment_version
from elastickv.redis_api.search.schema.definition import VECTOR, Field
from elastickv.redis_api.search.segments.arrays import MAX_DOCUMENTS, Array
from elastickv.redis_api.search.segments.opening import apply_replacements, cached_rows
from elastickv.redis_api.search.segments.segment import Segment
from elastickv.redis_api.search.segments.serializer import SegmentSerializer, with_deleted
from elastickv.redis_api.search.segments.stored import StoredSegment
from elastickv.redis_api.search.segments.unsealed import Rows, UnsealedSegment
from elastickv.redis_api.values.database import Databases
from elastickv.thresholds import THRESHOLDS

_SPARE_SHARE: Final = 8
"""A step takes disk space in the log and in the state, so on a nearly full disk the steps are small."""


class SegmentWriter(ABC):
    seals = False
    slice_divisor = 1
    """See `Scheduler.slice_divisor`."""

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

    def _begin(self, manifest: Manifest) -> None:  # noqa: B027  # a merge needs nothing
        """Read what other work may delete before the next step."""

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
            self._begin(manifest)
        self._step_end_ns = self._stopwatch_ns() + THRESHOLDS.slice_ns // self.slice_divisor
        step_bytes = min(THRESHOLDS.step_bytes, view.most_bytes // BATCH_SIZE_DIVISOR, view.spare_bytes // _SPARE_SHARE)
        self._step_end_bytes = self.written_bytes + step_bytes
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
        self._switch(manifest, building=tuple([other for other in manifest.building if other != self.incarnation]))
        return True

    def close(self) -> None:
        """Free the memory of a segment that is not going to be completed."""
        if self._worker:
            reached("an incomplete segment is given up")
            self._worker.parent = getcurrent()
            self._worker.throw()

    def _write(self) -> None:
        serializer = SegmentSerializer(
            self._view, self.index.definition, self._sources(), self.incarnation, self._wrote
        )
        assert serializer.size <= MAX_DOCUMENTS
        self._kept = serializer.kept
        self._entry = serializer.write() if serializer.size else None

    def _pause(self) -> None:
        if self._stopwatch_ns() >= self._step_end_ns:
            self._worker.parent.switch()

    def _wrote(self, size: int) -> None:
        self.written_bytes += size
        if self.written_bytes >= self._step_end_bytes:
            self._worker.parent.switch()


class SealingWriter(SegmentWriter):
    """Turns the oldest closed blocks into a segment."""

    seals = True
    max_bytes = 0
    """A further limit for the rows that are sealed together, unless it is 0."""
    _blocks: list[Rows]
    _end: int
    _last_centres: dict[Field, Array] | None = None
    """Small blocks use the centres of the previous segment. Otherwise slow writes would store one for each vector."""

    def _begin(self, manifest: Manifest) -> None:
        if manifest.segments and manifest.segments[-1].version:
            last = StoredSegment(self._view, self._cache, manifest.segments[-1])
            vector_fields = [field for field in self.index.definition.fields if field.type == VECTOR]
            self._last_centres = {field: last.centres(field)[-1:] for field in vector_fields}

    def _sources(self) -> list[Segment]:
        view, index = self._view, self.index
        manifest = read_manifest(view, index.prefix)
        self._blocks, self._end, version = [], manifest.first_unsealed, segment_version(view)
        sources: list[Segment] = []
        for count in _sealed_together(manifest, view.most_bytes, self.max_bytes or THRESHOLDS.merged_page_bytes):
            first, self._end = self._end, self._end + count
            # Searches share these rows, so that their words are split only once.
            self._blocks.append(rows := cached_rows(view, self._cache, index, first, first, self._end, version))
            if rows.rows:
                is_small = first // THRESHOLDS.centre_rows == self._end // THRESHOLDS.centre_rows
                sources.append(UnsealedSegment(view, index.definition, rows, self._last_centres if is_small else None))
        apply_replacements(view, sources, self._blocks)
        return sources

    def _switch(self, manifest: Manifest, **changes: Any) -> None:
        view, prefix = self._view, self.index.prefix
        older = [StoredSegment(view, self._cache, entry) for entry in manifest.segments]
        for segment in older:
            segment.read_deleted()
        apply_replacements(view, [*older], self._blocks)
        entries = [with_deleted(view, segment.entry, segment.deleted_mask) for segment in older]
        entries += [] if self._entry is None else [self._entry]
        for number in range(manifest.first_unsealed, self._end):
            view.delete(prefix + ROW + u64(number))
        first = manifest.first_unsealed
        for rows, _ in manifest.blocks[: len(self._blocks)]:
            self._cache.discard((prefix, first))
            first += rows
        blocks = manifest.blocks[len(self._blocks) :]
        manifest.store(view, prefix, segments=entries, first_unsealed=self._end, blocks=blocks, **changes)


def _sealed_together(manifest: Manifest, most_bytes: int, max_row_bytes: int) -> list[int]:
    """The numbers of rows in the blocks that become one segment. That saves a merge when writes are many."""
    counts: list[int] = []
    size_bytes = 0
    for rows, block_bytes in manifest.blocks[: THRESHOLDS.merged_segments]:
        size_bytes += block_bytes
        too_many = sum(counts) + rows > min(THRESHOLDS.segment_documents, most_bytes // 256)
        if counts and (too_many or size_bytes > min(max_row_bytes, THRESHOLDS.merged_page_bytes)):
            break
        counts.append(rows)
    return counts


class MergingWriter(SegmentWriter):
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
        deleted_mask = []
        for entry, kept in zip(entries[start:], self._kept, strict=False):
            source = StoredSegment(view, self._cache, entry)
            source.read_deleted()
            deleted_mask.append(np.zeros(len(kept), bool) if source.deleted_mask is None else source.deleted_mask[kept])
            self._databases.clearing.drop(u64(entry.incarnation))
        merged = [] if self._entry is None else [with_deleted(view, self._entry, np.concatenate(deleted_mask))]
        if merged and merged[0].deleted:
            reached("documents are deleted while their segment is merged")
        entries[start : start + len(deleted_mask)] = merged
        manifest.store(view, self.index.prefix, segments=entries, **changes)
