"""Writes applied changes from memory to the state on disk, and then lets the log be truncated.

A flush freezes the applied layer. The flusher's thread writes it while new changes go to a new layer. It writes the
keys in order, in chunks of a few thousand, each in its own durable commit. Only the last commit advances the applied
index of the state. After a crash between them some keys are newer than this index, but that is harmless: the log
contains only puts and deletes, so applying it again from the index results in the same state. (ZooKeeper calls this a
fuzzy snapshot.) Small commits keep LMDB's memory and the pages that it cannot reuse yet at a few megabytes. One large
commit over random keys would copy every page of the tree.

When the state is large, a flush adds the frozen layer to the write buffer instead, and writes only the blocks that
`buffering` chooses. The applied index of the state is then the one before the oldest change that stays in the buffer.

The deleted ranges of a layer go first. The state notes them, and their records leave the file with the following
commits (`storage.deleted_ranges`, `erasing`).

A change is written to the state only after the local log has it on disk, and the log is truncated only up to the
applied index of the state. So after a crash at any time, the node applies the rest of the log again.
For the same reason, a node that stops may leave its last flush unfinished.
"""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from math import inf
from operator import attrgetter

from elastickv.errors import Fault, KvError
from elastickv.kv.replication.executor import Executor
from elastickv.kv.views.layers import Layer, Puts
from elastickv.kv.views.write_buffer import Block
from elastickv.marks import reached
from elastickv.observability.durations import Durations
from elastickv.process import allocator
from elastickv.runtime.disk.backlog import Backlog
from elastickv.runtime.disk.buffering import Buffering, Point, chunks_of, commits_of, sorted_pieces
from elastickv.runtime.disk.reserve import Reserve
from elastickv.runtime.disk.space import measure
from elastickv.runtime.disk.truncation import Truncation
from elastickv.runtime.replica import Replica
from elastickv.runtime.states import Condition
from elastickv.storage.codec import DamagedState
from elastickv.storage.deleted_ranges import DeletedRanges, Range
from elastickv.storage.engine import Applied, ErasingStep, WriteBatch
from elastickv.storage.io.threads import Threads, Worker
from elastickv.thresholds import THRESHOLDS

_log = logging.getLogger(__name__)

_SPACE_CHECK_SECONDS = 0.5
_SPACE_CHECK_BYTES = 2 << 20
"""The free space is also checked after at most this much new data, because fast writes can fill the reserve
in half a second."""
_SPARE_SHARE = 16
"""Near the limit, the free space is checked each time new data have taken 1/16 of the room above twice the reserve."""
_INTERVAL_WHEN_SCARCE = 0.5
_KEPT_ALLOWANCES = 3
_RETRY_SECONDS = 1.0
_LONGEST_PAUSE_SECONDS = 0.02
_YIELD_POLL_SECONDS = 0.01
_YIELD_SHARE = 4
"""Flushes wait for long writes for at most 1/4 of the time, and not while the node is behind."""
_ERASING_SHARE = 4
"""A commit of changes removes records of deleted ranges for 1/4 of the time that the last one has taken."""
_LONGEST_ERASING_SECONDS = 0.25
_REPLAYED_BUFFERS = 2
"""At the start, the write buffer takes the changes of the log up to this many times its limit."""
_COMMIT_SECONDS = 0.25
"""On a slow disk, commits get fewer keys, because the log may wait for their pages, and writers for their room."""
_RECENT_COMMITS = 32
_MAX_STEPS = 4
_TRIM_BYTES = 1 << 20
"""After a flush of more than this, free memory is returned to the system."""


class _TimeToStop(Exception):
    """The node stops, and has written to its state for `stop_flush_seconds`."""


class Flusher:
    def __init__(
        self, replica: Replica, executor: Executor, reserve: Reserve, truncation: Truncation, threads: Threads
    ) -> None:
        self._replica = replica
        self._executor = executor
        self._reserve = reserve
        self._truncation = truncation
        self._thread = Worker("flusher", replica.loop, threads)
        self.flushed_index = replica.engine.applied().index
        self.written_index = replica.log.last_index()
        """The state on disk may contain changes up to this index. After a crash, the end of the log is the
        only known bound."""
        self.buffering = Buffering(replica)
        self.backlog = Backlog(replica)
        self.durations = Durations()
        """How long the flushes took."""
        self.commits = 0
        self.busy = False
        self.writing_since: float | None = None
        """When the commit in progress began, in monotonic time; None between commits."""
        self.writing_keys = 0
        self._commit_seconds = 0.0
        self._most_keys, self._aimed_seconds = inf, _COMMIT_SECONDS
        self._recent_seconds: deque[float] = deque(maxlen=_RECENT_COMMITS)
        self._began_at = 0.0
        self._unflushed_since: float | None = None
        self._space_checked_at = 0.0
        self._retry_at = 0.0
        self._next_yield_at = 0.0
        self._idle: list[asyncio.Future[None]] = []
        self._callers = 0
        """How many calls of `flush` wait for a state that has no newer changes than its index."""
        self._starting = True
        self._stopped = False
        self._stop_at = inf
        self._holding = asyncio.Lock()
        self.defragmenting = asyncio.Lock()
        """Locked while a defragmentation uses the engine, the log and the draft of a new file."""
        self._task: asyncio.Task[None] | None = None
        self._space_checked_bytes = 0
        self._space_check_bytes = 0

    @property
    def flushes(self) -> int:
        return self.durations.count

    @property
    def has_time(self) -> bool:
        """Whether no flush is running or due. A due flush may wait for the log, and must then find the state free."""
        return not (self.busy or self._callers) and self._replica.view.applied.size_bytes < self.buffering.layer_bytes

    async def stop(self) -> None:
        """Flush what is applied, unless the disk is full or that takes too long, and end the thread."""
        async with self.held():
            pass
        if not self._reserve.problem and self._begin():
            await self._when_idle()
        self._stopped = True
        await asyncio.to_thread(self._thread.stop)

    def tick(self, now: float) -> None:
        """Start a flush when one is due, and check the free space regularly."""
        self._starting = False
        replica = self._replica
        if now - self._space_checked_at >= _SPACE_CHECK_SECONDS:
            self._space_checked_at = now
            self.check_space()
            self._truncate_log_if_idle()
        replica.view.buffer.free_some()
        self.backlog.tick(now)
        self._begin_if_due(now)

    def _begin_if_due(self, now: float) -> None:
        replica = self._replica
        applied = replica.view.applied
        if not applied and self.flushed_index == replica.machine.index:
            self._unflushed_since = None
            return
        if self._unflushed_since is None:
            self._unflushed_since = now
        if self.busy or now < self._retry_at:
            return
        settings = replica.settings
        needs_space = self._reserve.scarce or replica.view.room.shortage > 0  # deleted data count until their flush
        interval = min(settings.flush_interval, _INTERVAL_WHEN_SCARCE) if needs_space else settings.flush_interval
        since, allowance = self._unflushed_since, self._reserve.allowance
        if (
            applied.size_bytes >= self.buffering.layer_bytes
            or self.backlog.is_behind
            or (allowance is not None and (2 * applied.size_bytes >= allowance or replica.view.overloaded))
            or now - since >= interval
            or self.buffering.expired(now, since)
        ):
            self._begin()

    def _begin(self) -> bool:
        """Freeze the applied layer and start to write it. Return False when there is nothing to write yet."""
        replica = self._replica
        if self.busy or replica.paused or replica.damage or self._stopped or self._holding.locked():
            return False
        if replica.condition is Condition.UNCERTAIN:
            return False
        if replica.machine.index == self.flushed_index or replica.machine.index > replica.node.durable_index:
            return False
        self.busy = True
        self._began_at = replica.clock.monotonic()
        since = self._began_at if self._unflushed_since is None else self._unflushed_since
        self._unflushed_since = None
        idle = replica.machine.index == self.buffering.end.mark.index
        completely = idle or self._callers or replica.stopping or self.buffering.expired(self._began_at, since)
        buffered_since = since if self.buffering.limit and not completely else None
        view = replica.view
        if view.frozen is None:
            view.frozen = view.applied
        else:
            # The last flush failed, so its changes are written together with the newer ones. Long reads share the
            # frozen layer (`FixedView`), so it must not change.
            merged = Layer()
            merged.copy_from(view.frozen)
            merged.merge(view.applied)
            merged.size_bytes += view.applied.size_bytes
            merged.held_bytes = view.frozen.held_bytes + view.applied.held_bytes
            view.frozen = merged
        view.applied = Layer()
        view.applied.gaps = view.frozen.gaps.copy()
        # A flush that a crash has interrupted may have gone further, but not beyond the end of the log.
        self.written_index = max(replica.machine.index, min(self.written_index, replica.log.last_index()))
        end = Point(replica.applied_mark(), self._truncation.logged_bytes)
        self._task = replica.loop.create_task(self._flush(end, buffered_since), name="flush")
        return True

    async def _flush(self, end: Point, buffered_since: float | None) -> None:
        error: Exception | None = None
        view = self._replica.view
        large = buffered_since is None and view.unflushed_bytes + view.buffer.size_bytes > _TRIM_BYTES
        try:
            try:
                await (self._write(end.mark) if buffered_since is None else self._buffer(end, buffered_since))
            except _TimeToStop as reason:
                error, self._stopped, self._stop_at = reason, True, inf
                if (mark := self.buffering.complete_mark()).index > self._replica.engine.applied().index:
                    await self.commit(WriteBatch(mark))
        except Exception as caught:
            error = caught
        self._done(end, error)
        if large:
            self._thread.run(allocator.trim)

    async def _buffer(self, end: Point, began_at: float) -> None:
        """Add the frozen layer to the write buffer, and write the blocks that are due."""
        replica = self._replica
        engine, buffer, frozen = replica.engine, replica.view.buffer, replica.view.frozen
        assert frozen is not None
        before = engine.applied()
        await self._delete(frozen.ranges)
        since = self.buffering.begin_layer(began_at)
        steps = 0
        for _ in buffer.add(frozen.puts, since, replica.settings.flush_chunk_keys):
            steps += 1
            # When the clients write more in a turn of the event loop than a step adds, take several steps.
            if steps >= min(2 * replica.view.applied.size_bytes // self.buffering.layer_bytes, _MAX_STEPS):
                steps = 0
                await asyncio.sleep(0)
        buffer.join_empty()
        due, mark = self.buffering.due(end)
        self.backlog.expect(sum(block.size_bytes for block in due), sum(len(block.puts) for block in due))
        await self._write_blocks(due)
        if mark.index > before.index:
            await self.commit(WriteBatch(mark), pause=False)

    async def _delete(self, ranges: list[Range]) -> None:
        """Delete the ranges of the frozen layer from the state and from the buffer, which both have older changes."""
        await self._note_deleted(ranges)
        for _ in self._replica.view.buffer.discard(DeletedRanges(ranges)):
            await asyncio.sleep(0)

    async def _note_deleted(self, ranges: list[Range]) -> None:
        """Remove records until the state can list all deleted ranges that are left."""
        engine = self._replica.engine
        while ranges or engine.must_erase:
            ranges = await self.commit(WriteBatch(engine.applied(), ranges=ranges))
            if ranges or engine.must_erase:
                reached("a flush waits until the records of deleted ranges are removed")

    async def _write_blocks(self, blocks: list[Block]) -> None:
        """Move blocks from the buffer to the state. The list is emptied, so that they are freed one by one."""
        replica = self._replica
        commits = deque(commits_of(blocks, self._reserve.commit_keys))
        blocks.clear()
        while commits:
            batch = WriteBatch(replica.engine.applied())
            for block in commits[0]:
                batch.puts.update(block.puts)
            await self._write_puts(batch, pause=not self._callers)
            for block in commits.popleft():
                replica.view.buffer.remove(block)

    async def _write_puts(self, batch: WriteBatch, *, pause: bool) -> None:
        """Like `commit`, but in several parts if the disk is slow."""
        await self._note_deleted([])
        if len(batch.puts) > self._most_keys:
            reached("a slow disk gets smaller commits")
            puts, keys = batch.puts, sorted(batch.puts)
            while len(keys) > self._most_keys:
                part, keys = keys[: int(self._most_keys)], keys[int(self._most_keys) :]
                await self.commit(WriteBatch(self._replica.engine.applied(), {key: puts[key] for key in part}))
            batch = WriteBatch(batch.applied, {key: puts[key] for key in keys})
        await self.commit(batch, pause=pause)

    def _adapt_commits(self, keys: int, seconds: float) -> None:
        self._recent_seconds.append(seconds)
        if keys <= THRESHOLDS.least_commit_keys:  # the shortest time is that of the syncs, which no commit can save
            self._aimed_seconds = max(_COMMIT_SECONDS, 2 * min(self._recent_seconds))
        if seconds > 2 * self._aimed_seconds:
            self._most_keys = max(keys * self._aimed_seconds / seconds, THRESHOLDS.least_commit_keys)
        elif seconds < self._aimed_seconds:
            self._most_keys = max(self._most_keys, 2 * keys)

    async def commit(self, batch: WriteBatch, *, pause: bool = True) -> list[Range]:
        """Write one batch to the state, and remove some records of deleted ranges. For the result, see `Engine.write`.

        Callers in other classes need exclusive access (`held`)."""
        replica = self._replica
        engine = replica.engine  # Installing a snapshot replaces the engine, but only after this flush has ended.
        await self._yield_to_long_write()
        fetching_since = replica.clock.monotonic()
        self.backlog.begin_commit()
        await self._fetch_pages(batch)
        began = replica.clock.monotonic()
        if replica.stopping:
            if began > self._stop_at:
                raise _TimeToStop
            self._stop_at = min(self._stop_at, began + replica.settings.stop_flush_seconds)
        if replica.damage:
            raise DamagedState(replica.damage)
        batch.format_version = replica.view.format_version
        batch.erasing = self.erasing_step(self._commit_seconds / _ERASING_SHARE if batch.puts else None)
        self.writing_since, self.writing_keys = began, len(batch.puts)
        try:
            unnoted = await self._thread.run(lambda: engine.write(batch))
        finally:
            self.writing_since = None
            self.backlog.end_commit(len(batch.puts))
        if batch.puts:
            self._commit_seconds = replica.clock.monotonic() - fetching_since
            since = fetching_since if self.backlog.is_behind else began
            self._adapt_commits(len(batch.puts), replica.clock.monotonic() - since)
        # Readers switch to the new commit, so that the next one can reuse the old pages.
        engine.refresh()
        self.commits += 1
        self._reserve.after_commit()
        if pause:
            await self._pause(began)
        return unnoted

    def erasing_step(self, seconds: float | None = None) -> ErasingStep:
        """Return the limits for a commit that begins now."""
        monotonic = self._replica.clock.monotonic
        until = monotonic() + (
            THRESHOLDS.erasing_ns / 1e9 if seconds is None else min(seconds, _LONGEST_ERASING_SECONDS)
        )
        return ErasingStep(THRESHOLDS.erased_records, lambda: monotonic() > until)

    async def _fetch_pages(self, batch: WriteBatch) -> None:
        """Load the pages that the batch changes many at a time. The flusher's thread would read them one by one."""
        view = self._replica.view
        if view.cold.is_active and batch.puts:
            await view.cold.wait_for(view.flushed, list(batch.puts), is_own=True)

    async def _yield_to_long_write(self) -> None:
        """Beside a commit, a long write takes three times as long: both give up the interpreter lock for each key."""
        replica, monotonic = self._replica, self._replica.clock.monotonic

        def should_yield() -> bool:
            is_urgent = self.backlog.is_behind or self._callers or replica.stopping or self._reserve.scarce
            return not is_urgent and any(has_long_write() for has_long_write in self._executor.hooks.has_long_write)

        began = monotonic()
        if began < self._next_yield_at or not should_yield():
            return
        reached("a flush waits for a long write")
        while should_yield() and (monotonic() - began) * 1e9 < THRESHOLDS.flush_yield_ns:  # noqa: ASYNC110  # no event
            await asyncio.sleep(_YIELD_POLL_SECONDS)
        self._next_yield_at = began + _YIELD_SHARE * (monotonic() - began)

    async def _pause(self, began: float) -> None:
        """Leave the clients as much time as a step has taken, unless the next flush is due already."""
        replica = self._replica
        hurry = replica.stopping or replica.view.applied.size_bytes >= self.buffering.layer_bytes
        hurry = hurry or self._reserve.scarce or self.backlog.is_behind  # writers wait for this flush
        await asyncio.sleep(0 if hurry else min(replica.clock.monotonic() - began, _LONGEST_PAUSE_SECONDS))

    async def _write(self, mark: Applied) -> None:
        """Write the whole buffer and the frozen layer."""
        replica = self._replica
        buffer, frozen = replica.view.buffer, replica.view.frozen
        assert frozen is not None
        await self._delete(frozen.ranges)
        self.backlog.expect(buffer.size_bytes + frozen.held_bytes, buffer.key_count + len(frozen.puts))
        # The oldest blocks first, so that the next start reads less of the log if a stop interrupts the flush.
        await self._write_blocks(sorted(buffer.overlapping([(b"", b"")]), key=attrgetter("since")))
        buffer.join_empty()
        chunks = await self._write_frozen(mark)
        await self.give_back_space()
        # The chunks keep the keys and values, because freeing all of them at once would take long.
        replica.view.frozen = None
        while chunks:
            chunks.pop()
            await asyncio.sleep(0)

    async def _write_frozen(self, mark: Applied) -> list[Puts]:
        """Write the frozen layer to the state, and return the chunks that were written.

        The keys are sorted in short steps on the event loop. A thread that sorts keeps the interpreter lock, for which
        the event loop would wait 5 ms after each of its system calls."""
        replica = self._replica
        frozen, before, size = replica.view.frozen, replica.engine.applied(), self._reserve.commit_keys
        assert frozen is not None
        if frozen.held_bytes > THRESHOLDS.commit_bytes:
            size = min(size, len(frozen.puts) * THRESHOLDS.commit_bytes // frozen.held_bytes + 1)
        pieces: list[list[bytes]] = []
        began = replica.clock.monotonic()
        for piece in sorted_pieces(frozen.puts, replica.settings.flush_chunk_keys):
            pieces.append(piece)
            await self._pause(began)
            began = replica.clock.monotonic()
        chunks: list[Puts] = []
        left = len(frozen.puts)
        for chunk in chunks_of(frozen.puts, pieces, size) if left else [{}]:
            left -= len(chunk)
            await self._write_puts(WriteBatch(before if left else mark, chunk), pause=left > 0)
            chunks.append(chunk)
        return chunks

    async def give_back_space(self) -> None:
        """If space is scarce, make the pages usable that the last commits have freed. Needs exclusive access."""
        if self._reserve.scarce:
            # LMDB reuses freed pages only when no reader uses the commit that freed them. An empty commit makes all
            # readers switch to a newer one.
            await self.commit(WriteBatch(self._replica.engine.applied()), pause=False)
            await self._compact()

    async def _compact(self) -> None:
        """Return the space of deleted data to the file system, if the state cannot use it or the log needs it."""
        engine = self._replica.engine
        try:
            if not self.defragmenting.locked() and measure(self._replica).worth_compacting:
                async with self.defragmenting:
                    await self._thread.run(engine.compact)
                engine.refresh()
        except (OSError, KvError) as error:
            _log.warning("the state could not be compacted: %s", error)

    def _done(self, end: Point, error: Exception | None) -> None:
        self.busy = False
        self.backlog.expect(0, 0)
        try:
            self._handle_result(end, error)
            self._executor.check_load()
        finally:
            # The flush has ended, even if an error occurred.
            idle, self._idle = self._idle, []
            for future in idle:
                if not future.done():
                    future.set_result(None)

    def _handle_result(self, end: Point, error: Exception | None) -> None:
        replica = self._replica
        if error is None:
            self._reserve.state_written()
            replica.view.frozen = None
            replica.view.applied.gaps.clear()  # known gaps slow each write a little, and most deleted keys are gone now
            # While space is scarce, flushes are so frequent that a follower may still lack the entries of the last one.
            allowance, logged_bytes = self._reserve.allowance or 0, end.logged_bytes - self.buffering.end.logged_bytes
            keeps_entries, flushed_before = logged_bytes < _KEPT_ALLOWANCES * allowance, self.flushed_index
            self.flushed_index = replica.engine.applied().index
            self.buffering.reached(end, self.flushed_index)
            self.durations.observe(int((replica.clock.monotonic() - self._began_at) * 1e9))
            self._truncation.truncate_if_due(flushed_before if keeps_entries else self.flushed_index)
        elif isinstance(error, _TimeToStop):
            _log.info(
                "the state is not written completely, to stop in time; the next start reads the rest from the log"
            )
        elif isinstance(error, KvError) and error.fault is Fault.DISK_FULL:
            self._retry_at = replica.clock.monotonic() + _RETRY_SECONDS
            self._reserve.state_refused(error)
        elif not isinstance(error, DamagedState):  # a snapshot replaces a damaged state
            _log.critical("the state cannot be written", exc_info=error)
            replica.fatal(f"the state cannot be written: {error}")

    async def _when_idle(self) -> None:
        future: asyncio.Future[None] = self._replica.loop.create_future()
        self._idle.append(future)
        await future

    async def flush(self) -> None:
        """Write everything that is applied now to the state on disk. Raises KvError(DISK_FULL or SHUTTING_DOWN)."""
        replica = self._replica
        target = replica.machine.index
        while self.flushed_index < target:
            if replica.stopping:
                raise KvError(Fault.SHUTTING_DOWN)
            if replica.damage:
                raise DamagedState(replica.damage)
            self._callers += 1
            try:
                if not self.busy and not self._begin():
                    await asyncio.sleep(replica.settings.tick_interval)
                    continue
                await self._when_idle()
            finally:
                self._callers -= 1
            if self._reserve.problem:
                raise KvError(Fault.DISK_FULL, self._reserve.problem)

    @asynccontextmanager
    async def held(self, *, by_defragmentation: bool = False) -> AsyncIterator[None]:
        """Get exclusive access to the state on disk: wait for the flush in progress, and begin no other flush.

        If the state is about to be closed or replaced, a defragmentation gives up. This waits for that, too."""
        replica = self._replica
        if (replica.stopping or replica.paused or replica.awaits_snapshot) and not by_defragmentation:
            async with self.defragmenting:
                pass
        async with self._holding:
            while self.busy:
                await self._when_idle()
            yield

    def restored(self, index: int) -> None:
        """Note that a snapshot replaced the state."""
        self.flushed_index = self.written_index = index
        self._unflushed_since = None
        self._reserve.state_written()
        self._truncation.restored(index)
        self.buffering.reached(Point(self._replica.engine.applied(), self._truncation.logged_bytes), index)

    # the log

    def note_applied(self, index: int, size_bytes: int) -> None:
        """Note that entries of this size were applied, up to `index`."""
        self._truncation.note_applied(index, size_bytes)
        if self._starting:
            self._take_replayed()
        if self._truncation.logged_bytes - self._space_checked_bytes >= self._space_check_bytes:
            self.check_space()

    def _take_replayed(self) -> None:
        replica = self._replica
        if replica.view.applied.size_bytes < self.buffering.layer_bytes or self.busy:
            return
        self.check_space()
        has_room = replica.view.buffer.size_bytes < _REPLAYED_BUFFERS * self.buffering.limit
        if has_room and replica.view.frozen is None and replica.machine.index <= replica.node.durable_index:
            self.written_index = max(self.written_index, replica.machine.index)
            end = Point(replica.applied_mark(), self._truncation.logged_bytes)
            self._starting = self.buffering.take_replayed(end, self.erasing_step())

    def _truncate_log_if_idle(self) -> None:
        """Truncate the log of an idle node. Without writes no flush follows, but since the last flush a snapshot
        transfer may have ended, or the disk may have filled up.

        Before the first flush, it is not certain that the state on disk is synced."""
        replica = self._replica
        idle = self.flushed_index == replica.machine.index and not (self.busy or replica.paused or replica.damage)
        if idle and self.flushes and self._truncation.truncate_if_due(self.flushed_index):
            reached("the log is truncated without a flush")

    # the disk

    def check_space(self) -> None:
        """Adapt to the free space, and repeat a flush that has failed if it may succeed now."""
        self._space_checked_bytes = self._truncation.logged_bytes
        reserve, space = self._reserve, self._reserve.check()
        if space is None:
            return
        self.buffering.adapt(space)
        self._truncation.adapt(space)
        spare = min(room.free - 2 * room.reserve for room in space.rooms)
        self._space_check_bytes = min(_SPACE_CHECK_BYTES, max(space.allowance, spare // _SPARE_SHARE))
        has_room = reserve.broken or space.tightest.free >= space.tightest.reserve
        if reserve.problem and has_room and not self.busy and self._replica.view.frozen is not None:
            self._retry_at = 0.0
            self._begin()
