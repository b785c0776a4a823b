"""Decides when rows are sealed and segments are merged, and runs the segment writers in steps.

| work | when it is due |
|---|---|
| sealing | A block is full or old, or the index must give memory back. |
| merging | The merge policy says so, deleted documents are old, the index must give memory back, or space is short. |
| cleaning | A former leader or a failed step has left an incomplete segment. |
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection
from contextlib import suppress
from functools import partial
from math import inf
from typing import TYPE_CHECKING, Final

from elastickv.errors import Fault, KvError
from elastickv.kv.background.steps import Step
from elastickv.kv.keyspace import u64
from elastickv.kv.views.view import View
from elastickv.marks import reached
from elastickv.redis_api.execution.state import ServerState
from elastickv.redis_api.search import loading
from elastickv.redis_api.search.rows.catalog import Index
from elastickv.redis_api.search.rows.layout import Head, Manifest, SegmentEntry, read_head, read_manifest
from elastickv.redis_api.search.rows.tallies import Tally
from elastickv.redis_api.search.rows.writing import close_open_block
from elastickv.redis_api.search.upkeep.merge_policy import (
    count_small,
    frees_much,
    merge_when_idle,
    next_merge,
    seconds_until_rewrite,
    to_free,
)
from elastickv.redis_api.search.upkeep.visits import TIMER_ERROR_SECONDS, Ages, Visits
from elastickv.thresholds import THRESHOLDS

if TYPE_CHECKING:
    from elastickv.redis_api.search.segments.writer import SegmentWriter

_GONE: Final = "the index was dropped or changed"
_INDEXES_PER_LIFETIME: Final = 100
"""No more blocks are closed by age in `open_block_ns`, because each costs milliseconds however small it is."""
_ASKED_RETRIES: Final = 3
"""A request for room holds for the time of so many attempts."""
_ROOM_PER_BYTE: Final = 6
"""The most that a byte of rows or of deleted documents takes from the room of a backfill."""
_UNMERGED_FACTOR: Final = 2
"""Writes wait during a merge in an index that has this many times `unmerged_segments` small segments."""


def own_prefixes(state: ServerState) -> Collection[bytes]:
    """Return the prefixes of the indexes for which this node is responsible: all on the leader, and none elsewhere."""
    return state.indexes.by_prefix if state.store.serving else ()


class Compaction:
    def __init__(self, state: ServerState) -> None:
        self._state = state
        self._tallies = state.indexes.tallies
        self.sealing = Visits("sealing", self.seal, state.clock)
        self.cleaning = Visits("cleaning", self.drop_incomplete, state.clock)
        self.merging = Visits("merging", self.merge, state.clock)
        self._writers: list[SegmentWriter] = []
        self._running_merge: tuple[bytes, int] = (b"", 0)
        """The prefix of the index in which a merge is running, and the number of its segments at the beginning."""
        self._open_blocks = Ages()
        self._last_sealings = Ages()
        self._room_asked_at: dict[bytes, float] = {}
        self._reclaiming: dict[bytes, int] = {}
        """The indexes that must give memory back, with the number of the first row that need not be sealed for it."""
        state.indexes.unreclaimable = self.unreclaimable
        state.memory.reclaim_soon = self.reclaim
        state.view.room.on_shorter.append(self._visit_those_with_garbage)

    def forget(self, prefix: bytes) -> None:
        """The index was dropped."""
        self._open_blocks.forget(prefix)
        self._last_sealings.forget(prefix)
        self._room_asked_at.pop(prefix, None)
        self.stop_reclaiming(prefix)

    def stop_reclaiming(self, prefix: bytes) -> None:
        self._reclaiming.pop(prefix, None)

    def _head(self, prefix: bytes) -> Head:
        return self._state.view.peek(lambda view: read_head(view, prefix))

    # memory pressure

    def unreclaimable(self) -> set[bytes]:
        prefixes = own_prefixes(self._state)
        return {*self.sealing.failures.among(prefixes), *self.merging.failures.among(prefixes)}

    def reclaim(self) -> None:
        """Let the indexes with more than the average garbage seal their rows and rewrite their worst segment."""
        if self._reclaiming:
            return
        failing = self.unreclaimable()
        tallies = {prefix: tally for prefix, tally in self._tallies.by_prefix.items() if prefix not in failing}
        total_bytes = sum([tally.garbage_bytes for tally in tallies.values()])
        for prefix, tally in tallies.items():
            if tally.garbage_bytes and tally.garbage_bytes * len(tallies) >= total_bytes:
                reached("an index must give memory back")
                self._reclaiming[prefix] = tally.head.next_number
                self.sealing.add(prefix)
                self.merging.add(prefix)

    def _needs_space(self, prefix: bytes) -> bool:
        view, asked_at = self._state.view, self._room_asked_at.get(prefix, -inf)
        is_asked = (asyncio.get_running_loop().time() - asked_at) * 1e9 < _ASKED_RETRIES * THRESHOLDS.room_retry_ns
        return bool(view.full or view.room.shortage) or is_asked

    def make_room(self, prefix: bytes, missing_bytes: int) -> None:
        """Seal the rows of an index whose work waits for room soon, and remove its deleted documents, if that may be
        enough. Otherwise an index would be rewritten again and again for as long as the work waits."""
        tally = self._tallies.by_prefix.get(prefix)
        if tally is None or _ROOM_PER_BYTE * (tally.garbage_bytes + tally.unsealed_bytes) < missing_bytes:
            return
        self._room_asked_at[prefix] = asyncio.get_running_loop().time()
        self.sealing.add(prefix)
        self.merging.add(prefix)

    def _visit_those_with_garbage(self) -> None:
        with suppress(KvError):  # whoever has measured the space must go on if the state cannot be read
            for prefix, tally in self._tallies.by_prefix.items():
                if tally.garbage_bytes:
                    self.merging.add(prefix)

    def _must_seal_to_reclaim(self, prefix: bytes, manifest: Manifest) -> bool:
        """The head counts, too, because the rows that existed at `reclaim` may have been dropped with their batch."""
        return manifest.first_unsealed < min(self._reclaiming.get(prefix, 0), self._head(prefix).next_number)

    # sealing

    async def seal(self, index: Index, manifest: Manifest) -> bool:
        state = self._state
        self.report_unsealed()
        merged_index, segments_before = self._running_merge
        if merged_index == index.prefix and len(manifest.segments) >= segments_before + THRESHOLDS.unmerged_segments:
            return False
        if not manifest.blocks and not self._is_open_block_due(index, manifest):
            return False
        loading.load()
        from elastickv.redis_api.search.segments.writer import SealingWriter

        sealing = SealingWriter(state.databases, state.search_cache, index, state.stopwatch_ns)
        sealing.max_bytes = min(state.indexes.max_sealed_bytes or state.view.spare_bytes, state.view.spare_bytes)
        first_bytes = manifest.blocks[0][1] if manifest.blocks else self._head(index.prefix).open_bytes
        await self._build(sealing, first_bytes, None if manifest.blocks else lambda view: close_open_block(view, index))
        return True

    def _is_open_block_due(self, index: Index, manifest: Manifest) -> bool:
        """Whether to seal the open block of an index without closed blocks. If it is too early, schedule a visit."""
        prefix = index.prefix
        if not self._head(prefix).open_rows:
            return False
        if self._must_seal_to_reclaim(prefix, manifest):
            return True
        index_count = len(self._state.indexes.by_prefix)
        lifetime = THRESHOLDS.open_block_ns / 1e9 * max(1.0, index_count / _INDEXES_PER_LIFETIME)
        if self._needs_space(prefix):
            lifetime = min(lifetime, lifetime * THRESHOLDS.room_retry_ns / max(THRESHOLDS.open_block_ns, 1))
        seconds_left = lifetime - self._open_blocks.seconds(prefix, manifest.first_unsealed)
        if seconds_left > 0:
            self.sealing.add_later(prefix, seconds_left)
            return False
        reached("a block is closed because of its age")
        return True

    def report_unsealed(self) -> None:
        """Writes wait if one index has too many closed blocks, or all together have so many more than one each.

        A backfill makes many blocks on purpose. Indexes that fail do not count, so that writes get their own errors."""
        with_blocks = self._tallies.with_blocks
        failing = self.sealing.failures.among(with_blocks)
        manifests = [manifest for prefix, manifest in with_blocks.items() if prefix not in failing]
        most = max([len(manifest.blocks) for manifest in manifests], default=0)
        complete = [manifest for manifest in manifests if manifest.backfill_from is None]
        further = sum([len(manifest.blocks) - 1 for manifest in complete])
        self.sealing.chore.report_behind(max(most, further) > THRESHOLDS.unsealed_blocks)

    # merging

    def count_unmerged(self, tally: Tally) -> int:
        segments, max_bytes = tally.manifest.segments, self._state.memory.max_segment_bytes
        return count_small(segments, max_bytes) if next_merge(segments, max_bytes) else 0

    async def merge(self, index: Index, manifest: Manifest) -> bool:
        state = self._state
        entries = self._segments_to_merge(index.prefix, manifest)
        if not entries:
            return False
        live_bytes = sum([entry.size_bytes - entry.garbage_bytes for entry in entries])
        if not (len(entries) == 1 and frees_much(entries[0])):  # only such a merge may use the reserve
            state.scheduler.claim(self.merging.chore, live_bytes)
        loading.load()
        from elastickv.redis_api.search.segments.writer import MergingWriter

        small = count_small(manifest.segments, state.memory.max_segment_bytes)
        self.merging.chore.report_behind(len(entries) > 1 and small > _UNMERGED_FACTOR * THRESHOLDS.unmerged_segments)
        self._running_merge = (index.prefix, len(manifest.segments))
        try:
            merging = MergingWriter(state.databases, state.search_cache, index, state.stopwatch_ns, entries)
            await self._build(merging, live_bytes, sources=entries)
        finally:
            self._running_merge = (b"", 0)
            self.merging.chore.report_behind(False)
            self._state.indexes.on_work(index.prefix)  # sealing may have waited
        return True

    def _segments_to_merge(self, prefix: bytes, manifest: Manifest) -> tuple[SegmentEntry, ...]:
        """Return the merge that is due. If there is none, look again when there may be one."""
        view, segments, max_bytes = self._state.view, manifest.segments, self._state.memory.max_segment_bytes
        with_garbage = [entry for entry in segments if entry.deleted]
        if self._needs_space(prefix) and (entries := to_free(segments, view.spare_bytes)):
            reached("a segment is rewritten because space is short")
            return entries
        if prefix in self._reclaiming and not self._must_seal_to_reclaim(prefix, manifest):
            del self._reclaiming[prefix]
            if with_garbage:
                return (max(with_garbage, key=lambda entry: entry.garbage_bytes),)
        if entries := next_merge(segments, max_bytes):
            return entries
        later: list[tuple[float, tuple[SegmentEntry, ...]]] = []
        if entries := merge_when_idle(segments, max_bytes):
            idle_seconds = self._last_sealings.seconds(prefix, manifest.first_unsealed)
            later.append((THRESHOLDS.idle_index_ns / 1e9 - idle_seconds, entries))
        steady_ms = self._state.clock.wall_ms() + view.corrections.lead_ms
        erase_delay = self._state.indexes.erase_delay
        later += [(seconds_until_rewrite(entry, steady_ms, erase_delay), (entry,)) for entry in with_garbage]
        if not later:
            return ()
        seconds, entries = min(later)
        if seconds > 0:
            self.merging.add_later(prefix, seconds + TIMER_ERROR_SECONDS)
            return ()
        if len(entries) > 1:
            reached("an idle index is merged further")
        else:
            reached("a segment is rewritten because of the age of its deleted documents")
        return entries

    # segments that are being written

    async def _build(
        self,
        writer: SegmentWriter,
        size_bytes: int,
        prepare: Callable[[View], None] | None = None,
        sources: tuple[SegmentEntry, ...] = (),
    ) -> None:
        """`size_bytes` is the expected size of the segment, `prepare` a part of the first step, and `sources` are the
        segments that it replaces."""
        state, index = self._state, writer.index

        def step(view: View) -> bool:
            nonlocal prepare
            if state.indexes.by_prefix.get(index.prefix) is not index:
                raise KvError(Fault.OVERLOAD, _GONE)
            if size_bytes - writer.written_bytes > view.spare_bytes:
                raise KvError(Fault.DISK_FULL, view.full or "the disk has no space for a further segment")
            if not Step(view).try_read(partial(self._tallies.read_ahead, index.prefix)):
                return False
            if prepare is not None:
                prepare(view)
                prepare = None
            if writer.seals:
                self.report_unsealed()
            writer.slice_divisor = state.scheduler.slice_divisor
            done = writer.step(view)
            state.indexes.note_change(index.prefix)
            state.indexes.building_bytes = sum([other.written_bytes for other in self._writers])
            return done

        self._writers.append(writer)
        try:
            while not await state.scheduler.execute(step):  # noqa: ASYNC110  # other work runs between the steps
                await asyncio.sleep(0)
            state.memory.note_segment(writer.written_bytes, max([0, *[entry.incarnation for entry in sources]]))
        except Exception:
            self._state.indexes.on_work(index.prefix)  # the incomplete segment must be dropped
            raise
        finally:
            self._writers.remove(writer)
            state.indexes.building_bytes = sum([other.written_bytes for other in self._writers])
            writer.close()

    def count_incomplete(self, tally: Tally) -> int:
        return len(set(tally.manifest.building).difference([writer.incarnation for writer in self._writers]))

    async def drop_incomplete(self, index: Index, manifest: Manifest) -> bool:
        """Drop the segments that a former leader or a failed step has left."""
        running = {writer.incarnation for writer in self._writers}
        left = [incarnation for incarnation in manifest.building if incarnation not in running]

        def drop(view: View) -> None:
            for incarnation in left:
                reached("an incomplete segment is dropped")
                self._state.databases.clearing.drop(u64(incarnation))
            present = read_manifest(view, index.prefix)
            present.store(view, index.prefix, building=[kept for kept in present.building if kept not in left])

        if left:
            await self._state.scheduler.execute(drop)
        return bool(left)
