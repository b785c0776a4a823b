"""Returns the free pages of the state to the file system, while the node goes on working.

The state is copied without them to a *draft*. Flushes go on meanwhile, so the draft is then brought up to date from the
log, in rounds. Only the last, short round holds the flushes back, and ends with the rename that replaces the state.
A *rewrite* fills the draft record by record instead of page by page, so it also compresses them and fills the pages.

The draft then has all changes that have left the applied and the frozen layer, also those in the write buffer. It gets
the applied index of the old state, so some keys may be newer than its index, as during a flush (`flushing`). After a
crash, the node finds the old file or the new one, and the log turns both into the same data.
"""

from __future__ import annotations

import asyncio
import logging
import threading
from collections.abc import Callable
from contextlib import closing, suppress
from functools import partial
from itertools import chain, starmap
from math import inf
from typing import Final, TypeVar

from elastickv.errors import Fault, KvError
from elastickv.kv.ports import Defragmented
from elastickv.kv.replication.state_machine import merge_entries
from elastickv.kv.views.layers import Layer
from elastickv.long_work import Kind, Work
from elastickv.marks import reached
from elastickv.process.tasks import on_thread
from elastickv.raft.storage import StorageError
from elastickv.runtime.disk.buffering import chunks_of, sorted_pieces
from elastickv.runtime.disk.flushing import Flusher
from elastickv.runtime.disk.space import measure, unallocated
from elastickv.runtime.replica import Replica
from elastickv.storage.deleted_ranges import Range
from elastickv.storage.engine import Applied, WriteBatch
from elastickv.storage.io.bulk import BulkThrottle
from elastickv.storage.io.durable import disk_faults, remove_tree
from elastickv.storage.state.drafts import DRAFT, begin_draft, write_copy
from elastickv.storage.state.environment import DATA_FILE, MIN_MAP_BYTES
from elastickv.storage.state.lmdb_engine import LmdbEngine
from elastickv.thresholds import THRESHOLDS

_log = logging.getLogger(__name__)

T = TypeVar("T")

_FULL_SHARE: Final = 7 / 8
"""The last round is given up when the backlog is this full. Writes have almost stopped by then."""
_LAST_LAYERS: Final = 2
"""The last round may begin when the draft lacks no more log than this many times the size of a layer."""
_VAIN_ROUNDS: Final = 3
"""The draft is given up after this many rounds that have not brought it closer to the state."""
_KEPT_SHARE: Final = 4
"""Defragmentation is often needed because the disk is full, so it leaves only the log's quarter of the reserve."""
_GUARD_SECONDS: Final = 0.05


async def defragment(
    replica: Replica, flushing: Flusher, min_percent: int, *, dry_run: bool, rewrite: bool = False
) -> Defragmented:
    """See `ClusterControl.defragment`."""
    with suppress(KvError):  # a full disk fails the flush, but needs the defragmentation all the more
        await flushing.flush()
    if not dry_run:
        await _until_erased(replica)
    async with flushing.defragmenting:
        expected = _expected(replica, min_percent, rewrite)
        before = expected.bytes_before
        if dry_run or (expected.bytes_after == before and not rewrite):
            return expected
        with replica.long_work.begin(Kind.DEFRAG) as work:
            await _Defragmentation(replica, flushing, work).run(rewrite=rewrite)
        after = measure(replica).state_bytes
    _log.info("defragmented the state", extra={"bytes_before": before, "bytes_after": after})
    return Defragmented(before, after)


async def _until_erased(replica: Replica) -> None:
    """Wait until the ranges that are deleted now have left the file, so that the copy does not have their records."""
    ranges = replica.engine.deleted.ranges()
    if not ranges:
        return
    with replica.long_work.begin(Kind.DEFRAG) as work:
        work.begin_step("removing deleted records")
        left, advanced_at = ranges, replica.clock.monotonic()
        while any(starmap(replica.engine.deleted.overlaps, ranges)):
            await asyncio.sleep(_GUARD_SECONDS)
            _refuse_if_busy(replica)
            before, left, now = left, replica.engine.deleted.ranges(), replica.clock.monotonic()
            if left != before:
                advanced_at = now
                work.advance(0)
            elif now - advanced_at > replica.settings.slow_disk_seconds:
                return  # the disk may be too full for a commit


def _expected(replica: Replica, min_percent: int, rewrite: bool) -> Defragmented:
    """Return the current size of the state and the expected size of its copy, which does not foresee what a rewrite
    saves. Raises KvError if no copy can be made."""
    _refuse_if_busy(replica)
    with disk_faults("to tell its free space"):
        space, room = measure(replica), unallocated(replica)
    least_bytes = max(space.state_bytes * min_percent // 100, THRESHOLDS.least_reclaimed_bytes)
    if space.reclaimable_bytes < least_bytes and not rewrite:
        return Defragmented(space.state_bytes, space.state_bytes)
    growth = replica.engine.saved_bytes if rewrite and not replica.settings.compresses else 0
    needed = replica.engine.used_bytes() + growth + room.reserve // _KEPT_SHARE
    if needed > room.free:
        raise KvError(
            Fault.DISK_FULL,
            f"no space for a copy of the data: {needed / 2**20:.0f} MiB are needed in {room.path}, and "
            f"{room.free >> 20} MiB are free; delete data, enlarge the disk, or replace the member",
        )
    return Defragmented(space.state_bytes, space.state_bytes - space.reclaimable_bytes + growth)


def _refuse_if_busy(replica: Replica) -> None:
    if replica.stopping:
        raise KvError(Fault.SHUTTING_DOWN)
    if replica.damage:
        raise KvError(Fault.CONFLICT, "the state of this node is damaged; `elastickv status` says what to do")
    if replica.paused or replica.awaits_snapshot:
        raise KvError(Fault.CONFLICT, "a snapshot is replacing the state of this node")


class _Defragmentation:
    def __init__(self, replica: Replica, flushing: Flusher, work: Work) -> None:
        self._replica = replica
        self._flushing = flushing
        self._work = work
        self._directory = replica.data_dir.state_dir / DRAFT
        self._draft: LmdbEngine | None = None
        self._index = 0
        """The draft has the changes of all log entries up to this one."""
        self._logged_bytes = flushing.buffering.end.logged_bytes
        """`Point.logged_bytes` at the end of the last round."""
        self._waits_for_flush = self._holds_flushes = False
        self._stop = threading.Event()
        self._failure: KvError | None = None

    async def run(self, *, rewrite: bool) -> None:
        replica = self._replica
        guard = replica.loop.create_task(self._guard(), name="defragmentation guard")
        try:
            await self._on_thread(lambda: begin_draft(self._directory))
            self._check()
            # A commit may be in progress, so the copy is at least as new as the index that is read before it.
            self._reach(replica.engine.applied().index)
            await (self._rewrite() if rewrite else self._copy())
            for attempts_left in reversed(range(_VAIN_ROUNDS)):
                await self._catch_up()
                if await self._replace(may_postpone=attempts_left > 0):
                    break
                await asyncio.sleep(2 * replica.settings.tick_interval)  # until the next flush has begun
        except KvError as error:
            raise self._failure or error from None
        finally:
            guard.cancel()
            replica.log.kept_for_draft = None
            await on_thread(self._stop, self._discard)

    async def _copy(self) -> None:
        replica, file = self._replica, self._directory / DATA_FILE
        self._work.begin_step("copying", replica.engine.used_bytes())
        copy = replica.engine.copy()
        try:
            await self._on_thread(lambda: write_copy(copy, file, self._stop, self._work.advance))
        finally:
            await on_thread(self._stop, copy.close)
        await self._on_thread(lambda: self._open_draft(file.stat().st_size))

    async def _rewrite(self) -> None:
        """Each step reads the newest state, so the file need not grow. The log later corrects the earlier steps."""
        engine, throttle, start = self._replica.engine, BulkThrottle(self._stop), b""
        await self._check_state()
        await self._on_thread(lambda: self._open_draft(0))
        await self._write(WriteBatch(Applied()))
        draft = self._draft
        assert draft is not None
        with closing(engine.fixed_state()) as state:
            self._work.begin_step("rewriting", state.estimate_record_bytes())
        while True:
            with closing(engine.fixed_state()) as state:
                pairs = await self._on_thread(partial(state.next_records, start, THRESHOLDS.commit_bytes, throttle))
            if not pairs:
                return
            reached("a defragmentation rewrites records")
            await self._on_thread(partial(draft.append, pairs))
            draft.refresh()
            self._work.advance(sum(map(len, chain.from_iterable(pairs))))
            start = pairs[-1][0] + b"\0"

    async def _check_state(self) -> None:
        """Only the stored count of records shows that some have vanished, and a rewritten file has a new count."""
        engine = self._replica.engine
        copy = engine.copy()
        try:
            if copy.is_in_file_order:
                await self._on_thread(lambda: copy.check(self._stop, self._work, self._directory))
            else:
                with closing(engine.fixed_state()) as state:
                    await self._on_thread(lambda: state.check(self._stop, self._work))
        finally:
            await on_thread(self._stop, copy.close)

    def _open_draft(self, size_bytes: int) -> None:
        # A small map, which grows as needed, leaves the address space to the state.
        map_bytes, compresses = max(2 * size_bytes, MIN_MAP_BYTES), self._replica.settings.compresses
        self._draft = LmdbEngine(self._directory, first_map_bytes=map_bytes, compresses=compresses)

    async def _catch_up(self) -> None:
        """Apply the log to the draft until little is left."""
        least_bytes, vain_rounds = inf, 0
        while True:
            await self._round()
            lacking_bytes = self._lacking_bytes()
            if lacking_bytes <= _LAST_LAYERS * self._flushing.buffering.layer_bytes:
                return
            vain_rounds += lacking_bytes >= least_bytes
            least_bytes = min(least_bytes, lacking_bytes)
            if vain_rounds >= _VAIN_ROUNDS:
                raise KvError(
                    Fault.OVERLOAD,
                    f"clients write faster than the copy of the data can follow: it is {lacking_bytes / 2**20:.0f} MiB "
                    "behind; repeat this when clients write less",
                )

    async def _replace(self, *, may_postpone: bool) -> bool:
        """Do the last round. Return False instead if much has piled up behind the flush that was in progress."""
        engine, flushing = self._replica.engine, self._flushing
        self._waits_for_flush = True
        async with flushing.held(by_defragmentation=True):
            self._waits_for_flush = False
            piled_up_bytes = max(self._lacking_bytes(), self._replica.view.unflushed_bytes)
            if may_postpone and piled_up_bytes > _LAST_LAYERS * flushing.buffering.layer_bytes:
                return False
            self._holds_flushes = True
            await self._round()
            await self._write(WriteBatch(engine.applied()))
            self._work.begin_step("replacing the file")
            await self._on_thread(self._close_draft)
            self._check()
            try:
                await on_thread(self._stop, engine.use_draft, self._directory)
            finally:
                engine.refresh()
        return True

    def _lacking_bytes(self) -> int:
        return self._flushing.buffering.end.logged_bytes - self._logged_bytes

    async def _round(self) -> None:
        """Apply the entries that the state or its write buffer have now. These are committed, and on the disk."""
        end = self._flushing.buffering.end
        last = max(end.mark.index, self._replica.engine.applied().index)  # a flush may fail after its last commit
        self._work.begin_step("catching up", self._lacking_bytes())
        while self._index < last:
            reached("a defragmentation catches up with the log")
            batches, index, size_bytes = await self._on_thread(lambda: self._read_log(last))
            for batch in batches:
                await self._write(batch)
                self._work.advance(size_bytes // len(batches))
            self._reach(index)
        self._logged_bytes = end.logged_bytes

    def _read_log(self, last: int) -> tuple[list[WriteBatch], int, int]:
        """Return the commits for the next entries, the index of the last of these entries, and their size."""
        assert self._draft is not None
        changes, index, size_bytes = Layer(), self._index, 0
        while index < last and size_bytes < THRESHOLDS.commit_bytes:
            try:
                entries = self._replica.log.entries(index + 1, last + 1, THRESHOLDS.past_step_bytes)
            except StorageError as error:
                raise KvError(Fault.COMPACTED, f"the copy of the data cannot be brought up to date: {error}") from error
            merge_entries(changes, entries)
            index += len(entries)
            size_bytes += sum(len(entry.data) for entry in entries)
        mark, keys = self._draft.applied(), self._replica.settings.flush_chunk_keys
        batches = [WriteBatch(mark, ranges=changes.ranges)] if changes.ranges else []
        chunks = chunks_of(changes.puts, list(sorted_pieces(changes.puts, keys)), keys)
        return batches + [WriteBatch(mark, chunk) for chunk in chunks], index, size_bytes

    async def _write(self, batch: WriteBatch) -> None:
        draft = self._draft
        assert draft is not None
        ranges = await self._commit(batch)
        while ranges or draft.must_erase:
            self._work.advance(0)
            ranges = await self._commit(WriteBatch(draft.applied(), ranges=ranges))

    async def _commit(self, batch: WriteBatch) -> list[Range]:
        draft, view = self._draft, self._replica.view
        assert draft is not None
        if view.cold.is_active and batch.puts:
            await view.cold.wait_for(draft, list(batch.puts), is_own=True)
        batch.format_version = view.format_version
        batch.erasing = self._flushing.erasing_step() if batch.ranges or not batch.puts else None
        unnoted = await self._on_thread(lambda: draft.write(batch))
        draft.refresh()
        return unnoted

    def _reach(self, index: int) -> None:
        self._index = self._replica.log.kept_for_draft = index

    def _close_draft(self) -> None:
        if self._draft is not None:
            self._draft.close()

    def _discard(self) -> None:
        self._close_draft()
        with disk_faults("to remove the copy of the data"):
            remove_tree(self._directory)

    async def _on_thread(self, step: Callable[[], T]) -> T:
        self._check()
        with disk_faults("to compact the database"):
            return await on_thread(self._stop, step)

    # reasons to give up

    async def _guard(self) -> None:
        """Interrupt the step in progress, which may be the whole copy, when there is a reason."""
        try:
            while True:
                self._check()
                commits = self._flushing.commits
                await asyncio.sleep(_GUARD_SECONDS)
                if self._waits_for_flush and self._flushing.commits > commits:
                    self._work.advance(0)  # a flush may take minutes
        except KvError as error:
            self._failure = error
            self._stop.set()

    def _check(self) -> None:
        replica = self._replica
        if self._failure is not None:
            raise self._failure
        _refuse_if_busy(replica)
        backlog = self._flushing.backlog
        if self._holds_flushes and backlog.size_bytes > _FULL_SHARE * backlog.full_bytes:
            raise KvError(
                Fault.OVERLOAD,
                "too many changes wait in memory for the copy of the data; repeat this when clients write less, or "
                "raise --storageMemtableBytes",
            )
        with disk_faults("to tell its free space"):
            room = unallocated(replica)
        if room.free < room.reserve // _KEPT_SHARE:
            raise KvError(
                Fault.DISK_FULL,
                f"the copy of the data and the writes meanwhile need more space than there is: {room}; delete data, "
                "enlarge the disk, or repeat this when clients write less",
            )
