"""Seals rows into a segment, or merges segments, in steps that are log entries of their own.

The first step notes the new segment in the manifest as incomplete, and the last one replaces its sources by it. No
answer changes in between. After a failed step or with a new leader, the incomplete segment is dropped and begun again.

A step also ends at a record that needs the disk (`kv.background.steps`). The first and the last step cannot be divided,
so they begin only when their records are cached.
"""

from __future__ import annotations

from abc import abstractmethod
from collections.abc import Callable
from functools import partial
from typing import Any, Final

import numpy as np
from greenlet import getcurrent, greenlet

from elastickv.kv.background.steps import Step, StepLimits, limits_of
from elastickv.kv.cold.fetching import PagedState, Span
from elastickv.kv.keyspace import read_u64, u64
from elastickv.kv.views.view import BATCH_SIZE_DIVISOR, Reader, View
from elastickv.marks import reached
from elastickv.redis_api.search.cache import Cache
from elastickv.redis_api.search.rows.catalog import Index
from elastickv.redis_api.search.rows.layout import ROW, Manifest, SegmentEntry, read_manifest
from elastickv.redis_api.search.rows.row import LINK
from elastickv.redis_api.search.schema.definition import VECTOR, Field
from elastickv.redis_api.search.segments.arrays import MAX_DOCUMENTS, Array
from elastickv.redis_api.search.segments.opening import apply_replacements, cached_rows
from elastickv.redis_api.search.segments.segment import Segment
from elastickv.redis_api.search.segments.serializer import SegmentSerializer, with_deleted
from elastickv.redis_api.search.segments.stored import StoredSegment, expect_first_records
from elastickv.redis_api.search.segments.unsealed import Rows, UnsealedSegment
from elastickv.redis_api.values.database import Databases
from elastickv.thresholds import THRESHOLDS

_SPARE_SHARE: Final = 8
"""A step takes disk space in the log and in the state, so on a nearly full disk the steps are small."""


class SegmentWriter(Reader):
    seals = False
    slice_divisor = 1
    """See `Scheduler.slice_divisor`."""

    def __init__(self, databases: Databases, cache: Cache, index: Index, stopwatch_ns: Callable[[], int]) -> None:
        super().__init__(suspends=True)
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
        self._limits: StepLimits | None = None

    def _begin(self, manifest: Manifest) -> None:  # a merge needs nothing
        """Read what other work may delete before the next step. This may be interrupted and repeated."""

    @abstractmethod
    def _sources(self) -> list[Segment]: ...

    @abstractmethod
    def _affected(self, manifest: Manifest) -> list[StoredSegment]:
        """Return the segments that `_switch` needs, with their deleted documents. This changes nothing."""

    @abstractmethod
    def _switch(self, manifest: Manifest, affected: list[StoredSegment], **changes: Any) -> None:
        """Store the manifest with the new segment, which is None if no document was left. This reads nothing."""

    def step(self, view: View) -> bool:
        """Work for one slice. Returns whether the segment is complete. The index must still exist."""
        prefix, step = self.index.prefix, Step(view)
        if not self.incarnation:
            manifest = step.try_read(self._read_for_beginning)
            if manifest is None:
                return False
            self.incarnation = read_u64(self._databases.new_incarnation())
            manifest.store(view, prefix, building=(*manifest.building, self.incarnation))
        if not self._worker.dead:
            self._write_for_a_slice(view)
        if not self._worker.dead:
            reached("a segment is written in several steps")
            return False
        manifest = step.try_read(partial(read_manifest, view, prefix))
        affected = None if manifest is None else step.try_read(partial(self._affected, manifest))
        if manifest is None or affected is None:
            return False
        building = tuple([other for other in manifest.building if other != self.incarnation])
        self._switch(manifest, affected, building=building)
        return True

    def _read_for_beginning(self) -> Manifest:
        manifest = read_manifest(self._view, self.index.prefix)
        self._begin(manifest)
        return manifest

    def _write_for_a_slice(self, view: View) -> None:
        self._step_end_ns = self._stopwatch_ns() + THRESHOLDS.slice_ns // self.slice_divisor
        step_bytes = min(THRESHOLDS.step_bytes, view.most_bytes // BATCH_SIZE_DIVISOR, view.spare_bytes // _SPARE_SHARE)
        self._step_end_bytes = self.written_bytes + step_bytes
        self._worker.parent = getcurrent()
        self._limits = limits_of(view)
        self.sleeps = self._limits is not None
        former = view.read_as(self)
        try:
            self._worker.switch()
        finally:
            view.reader = former

    def wait_for(self, state: PagedState, wanted: list[bytes | Span]) -> None:
        """End the step. The scheduler fetches these records before the next one."""
        reached("the writer of a segment waits for the disk")
        limits = self._limits
        assert limits is not None
        limits.waits.wanted += wanted
        limits.is_cut_short = True
        self._worker.parent.switch()

    def _opened(self, entries: list[SegmentEntry], cache: Cache | None) -> list[StoredSegment]:
        segments = [StoredSegment(self._view, cache, entry) for entry in entries]
        expect_first_records(self._view, segments)
        for segment in segments:
            segment.read_deleted()
        return segments

    def close(self) -> None:
        """Free the memory of a segment that is not going to be completed."""
        if self._worker:
            reached("an incomplete segment is given up")
            self._worker.parent = getcurrent()
            self._worker.throw()

    def _write(self) -> None:
        serializer = SegmentSerializer(
            self._view, self.index.definition, self._sources(), self.incarnation, self._put_chunk
        )
        assert serializer.size <= MAX_DOCUMENTS
        self._kept = serializer.kept
        self._entry = serializer.write() if serializer.size else None

    def pause(self) -> None:
        if self._stopwatch_ns() >= self._step_end_ns:
            self._worker.parent.switch()

    def _put_chunk(self, key: bytes, chunk: bytes) -> None:
        self.written_bytes += len(chunk)  # first, because the step may end in `put`, and eviction must excuse the chunk
        self._view.put(key, chunk)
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
        self._blocks, self._end = [], manifest.first_unsealed
        sources: list[Segment] = []
        for count in _sealed_together(manifest, view.most_bytes, self.max_bytes or THRESHOLDS.merged_page_bytes):
            first, self._end = self._end, self._end + count
            # Searches share these rows, so that their words are split only once.
            self._blocks.append(rows := cached_rows(view, self._cache, index, first, first, self._end))
            if rows.rows:
                is_small = first // THRESHOLDS.centre_rows == self._end // THRESHOLDS.centre_rows
                sources.append(UnsealedSegment(view, index.definition, rows, self._last_centres if is_small else None))
        apply_replacements(view, sources, self._blocks)
        return sources

    def _affected(self, manifest: Manifest) -> list[StoredSegment]:
        older = self._opened(list(manifest.segments), self._cache)
        apply_replacements(self._view, [*older], self._blocks)
        return older

    def _switch(self, manifest: Manifest, affected: list[StoredSegment], **changes: Any) -> None:
        view, prefix = self._view, self.index.prefix
        entries = [with_deleted(view, segment.entry, segment.deleted_mask) for segment in affected]
        entries += [] if self._entry is None else [self._entry]
        first = manifest.first_unsealed
        for rows, block_bytes in manifest.blocks[: len(self._blocks)]:
            for at in range(rows):
                view.delete(key := prefix + ROW + u64(first + at))
                view.note_removed(key, LINK.size + (block_bytes + at) // rows)  # the shares add up to the block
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
        return [*self._opened(self._present_entries(read_manifest(self._view, self.index.prefix)), None)]

    def _present_entries(self, manifest: Manifest) -> list[SegmentEntry]:
        merged = {entry.incarnation for entry in self._entries}
        return [entry for entry in manifest.segments if entry.incarnation in merged]

    def _affected(self, manifest: Manifest) -> list[StoredSegment]:
        return self._opened(self._present_entries(manifest), self._cache)

    def _switch(self, manifest: Manifest, affected: list[StoredSegment], **changes: Any) -> None:
        view, entries = self._view, list(manifest.segments)
        start = [entry.incarnation for entry in entries].index(self._entries[0].incarnation)
        deleted_mask = []
        for source, kept in zip(affected, self._kept, strict=True):
            deleted_mask.append(np.zeros(len(kept), bool) if source.deleted_mask is None else source.deleted_mask[kept])
            self._databases.clearing.drop(u64(source.entry.incarnation))
        merged = [] if self._entry is None else [with_deleted(view, self._entry, np.concatenate(deleted_mask))]
        if merged and merged[0].deleted:
            reached("documents are deleted while their segment is merged")
        entries[start : start + len(deleted_mask)] = merged
        manifest.store(view, self.index.prefix, segments=entries, **changes)
