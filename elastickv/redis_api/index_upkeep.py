"""The leader's work on search indexes: it fills new ones, seals rows and merges segments.

Each of the three has a task, which sleeps while there is nothing to do. A step is a request like any other: it waits
for a job that writes, and for its own commit.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Final

from elastickv.errors import Fault, KvError
from elastickv.kv.jobs import Job
from elastickv.kv.keyspace import u64
from elastickv.kv.view import View
from elastickv.marks import reached
from elastickv.process.tasks import cancel
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.execution.jobs import enter_databases, leave_databases
from elastickv.redis_api.execution.state import ServerState
from elastickv.redis_api.search import loading
from elastickv.redis_api.search.rows.catalog import CATALOG_KEY, Index
from elastickv.redis_api.search.rows.filling import fill_some
from elastickv.redis_api.search.rows.layout import Manifest, SegmentEntry, read_manifest
from elastickv.redis_api.search.rows.merging import is_half_deleted, merge_when_idle, next_merge
from elastickv.thresholds import THRESHOLDS

if TYPE_CHECKING:
    from elastickv.redis_api.search.segments.building import Building

log = logging.getLogger(__name__)

RETRY_SECONDS: Final = 0.2
RETRY_AFTER_FAULT_SECONDS: Final = 10.0
_GONE: Final = "the index was dropped or changed"

Work = Callable[[Index, Manifest], Awaitable[bool]]
"""Returns whether it has done something."""


class _Queue:
    """The prefixes of the indexes that one task must look at, each at most once."""

    def __init__(self) -> None:
        self._prefixes: dict[bytes, None] = {}
        self._has_some = asyncio.Event()

    def add(self, prefix: bytes) -> None:
        self._prefixes[prefix] = None
        self._has_some.set()

    async def take(self) -> bytes:
        while not self._prefixes:
            self._has_some.clear()
            await self._has_some.wait()
        prefix = next(iter(self._prefixes))
        del self._prefixes[prefix]
        return prefix


class IndexUpkeep:
    def __init__(self, state: ServerState, on_behind: Callable[[], None]) -> None:
        """`on_behind` is called when `ServerState.sealing_is_behind` has changed."""
        self._state = state
        self._on_behind = on_behind
        self._queues: list[_Queue] = []
        self._tasks: list[asyncio.Task[None]] = []
        self._buildings: list[Building] = []
        self._merging: tuple[bytes, int] = (b"", 0)
        """The prefix of the index in which a merge is running, and the number of its segments at the beginning."""
        self._behind: set[bytes] = set()
        """The prefixes of the indexes for whose sealing writes must wait."""
        self._idle_timers: dict[bytes, tuple[int, asyncio.TimerHandle | None]] = {}
        """The first unsealed row of each index that waits for `merge_when_idle`. Once it is idle, it has no timer."""
        self._load_changed = asyncio.Event()
        state.store.hooks.on_overload.append(self._load_changed.set)
        state.indexes.on_work = self._wake
        state.store.observe(CATALOG_KEY, lambda record: loading.load_in_background() if record else None)

    def start(self) -> None:
        for name, work in (("filling", self._fill), ("sealing", self._seal), ("merging", self._merge)):
            self._queues.append(_Queue())
            task = self._run(self._queues[-1], work)
            self._tasks.append(asyncio.get_running_loop().create_task(task, name=f"{name} search indexes"))
        for prefix in self._state.indexes.by_prefix:
            self._wake(prefix)

    async def stop(self) -> None:
        for task in self._tasks:
            await cancel(task)
        self._behind.clear()
        self._update_behind()

    def _wake(self, prefix: bytes) -> None:
        for queue in self._queues:
            queue.add(prefix)

    async def _run(self, queue: _Queue, work: Work) -> None:
        while True:
            prefix = await queue.take()
            pause = await self._work_on(prefix, work)
            self._update_behind()
            if pause is not None and self._state.store.serving:
                queue.add(prefix)
            await asyncio.sleep(pause or 0)

    async def _work_on(self, prefix: bytes, work: Work) -> float | None:
        """Return after how many seconds a failed attempt is repeated."""
        state = self._state
        try:
            await self._wait_for_turn()
            index = state.indexes.by_prefix.get(prefix)
            if index is not None and await work(index, self._manifest(index)):
                self._wake(prefix)
            return None
        except KvError as error:
            log.debug("work on a search index was interrupted: %s", error)
            return RETRY_SECONDS
        except RedisError:  # `loading` has logged the reason
            return RETRY_AFTER_FAULT_SECONDS
        except Exception:
            log.exception("work on a search index failed")
            return RETRY_AFTER_FAULT_SECONDS

    async def _wait_for_turn(self) -> None:
        """Like the writes of clients, a step waits while too many bytes are not committed or not flushed."""
        state = self._state
        while state.view.overloaded:
            self._load_changed.clear()
            await self._load_changed.wait()
        await state.jobs.wait_for_turn()

    def _manifest(self, index: Index) -> Manifest:
        return self._state.view.peek(lambda view: read_manifest(view, index.prefix))

    # sealing and merging

    async def _seal(self, index: Index, manifest: Manifest) -> bool:
        try:
            self._note_behind(index.prefix, len(manifest.blocks) > THRESHOLDS.unsealed_blocks)
            waits = self._merging[0] == index.prefix and (
                len(manifest.segments) >= self._merging[1] + THRESHOLDS.unmerged_segments
            )
            if waits or not manifest.blocks:
                return False
            loading.load()
            from elastickv.redis_api.search.segments.building import Sealing

            state = self._state
            await self._build(Sealing(state.databases, state.search_cache, index, state.stopwatch_ns))
            return True
        except Exception:
            self._note_behind(index.prefix, False)  # so that writes get their own errors
            raise

    async def _merge(self, index: Index, manifest: Manifest) -> bool:
        if await self._drop_incomplete(index, manifest):
            return True
        entries = next_merge(manifest.segments) or self._merge_if_idle(index.prefix, manifest)
        if not entries:
            return False
        if self._state.view.full:  # only a merge that frees much may use the reserve
            entries = tuple(filter(is_half_deleted, manifest.segments))[:1]
            if not entries:
                self._state.view.check_space()
        loading.load()
        from elastickv.redis_api.search.segments.building import Merging

        state = self._state
        self._merging = (index.prefix, len(manifest.segments))
        try:
            await self._build(Merging(state.databases, state.search_cache, index, state.stopwatch_ns, entries))
        finally:
            self._merging = (b"", 0)
            self._wake(index.prefix)  # sealing may have waited
        return True

    def _merge_if_idle(self, prefix: bytes, manifest: Manifest) -> tuple[SegmentEntry, ...]:
        """Return a merge if nothing has been sealed for a while. If that is too early to say, look again later."""
        entries = merge_when_idle(manifest.segments)
        first_unsealed, timer = self._idle_timers.get(prefix, (0, None))
        if entries and first_unsealed == manifest.first_unsealed:
            return entries if timer is None else ()
        if timer is not None:
            timer.cancel()
        self._idle_timers.pop(prefix, None)
        if entries:
            timer = asyncio.get_running_loop().call_later(THRESHOLDS.idle_index_ns / 1e9, self._became_idle, prefix)
            self._idle_timers[prefix] = (manifest.first_unsealed, timer)
        return ()

    def _became_idle(self, prefix: bytes) -> None:
        first_unsealed, _ = self._idle_timers.pop(prefix)
        if prefix in self._state.indexes.by_prefix:
            reached("an idle index is merged further")
            self._idle_timers[prefix] = (first_unsealed, None)
            self._wake(prefix)

    async def _build(self, building: Building) -> None:
        state, index = self._state, building.index

        def step(view: View) -> bool:
            if state.indexes.by_prefix.get(index.prefix) is not index:
                raise KvError(Fault.OVERLOAD, _GONE)
            if building.seals and len(self._manifest(index).blocks) > THRESHOLDS.unsealed_blocks:
                self._note_behind(index.prefix, True)
            done = building.step(view)
            state.indexes.building_bytes = sum([one.written_bytes for one in self._buildings])
            return done

        self._buildings.append(building)
        try:
            while True:
                await self._wait_for_turn()
                if await state.store.execute(step):
                    return
                await asyncio.sleep(0)
        finally:
            self._buildings.remove(building)
            state.indexes.building_bytes = sum([one.written_bytes for one in self._buildings])
            building.close()

    async def _drop_incomplete(self, index: Index, manifest: Manifest) -> bool:
        """Drop the segments that a former leader or a failed step has left."""
        running = {one.incarnation for one in self._buildings}
        left = [incarnation for incarnation in manifest.building if incarnation not in running]

        def drop(view: View) -> None:
            for incarnation in left:
                reached("an incomplete segment is dropped")
                self._state.databases.clearing.drop(u64(incarnation))
            manifest.store(view, index.prefix, building=[one for one in manifest.building if one in running])

        if left:
            await self._state.store.execute(drop)
        return bool(left)

    def _note_behind(self, prefix: bytes, is_behind: bool) -> None:
        if is_behind:
            reached("writes wait for sealing")
            self._behind.add(prefix)
        else:
            self._behind.discard(prefix)
        self._update_behind()

    def _update_behind(self) -> None:
        self._behind = {prefix for prefix in self._behind if prefix in self._state.indexes.by_prefix}
        if bool(self._behind) != self._state.sealing_is_behind:
            self._state.sealing_is_behind = bool(self._behind)
            self._on_behind()

    # filling

    async def _fill(self, index: Index, manifest: Manifest) -> bool:
        state = self._state
        if manifest.fill_from is None or len(manifest.blocks) >= THRESHOLDS.unsealed_blocks:
            return False
        # Without a database, the index is left to a leader with a larger --redisDatabases.
        if all(db.generation != index.listing.generation for db in state.databases.numbered):
            return False
        if state.routes.growth_refused is not None:
            raise KvError(Fault.OVERLOAD, "the disk is full, or maxmemory is exceeded")
        job = _Filling(state, index)
        state.view.now_ms = state.clock.wall_ms()
        state.jobs.start(job)
        if not job.done:
            await job.end
        if job.fault is not None:
            raise job.fault
        await state.store.execute(View.depend_on_all)
        return True


class _Filling(Job):
    """A job, because one document may be large. Like a client's job, it has the databases to itself."""

    def __init__(self, state: ServerState, index: Index) -> None:
        super().__init__(state.jobs, True)
        self._state = state
        self._index = index
        self.end: asyncio.Future[None] = asyncio.get_running_loop().create_future()

    def work(self, view: View) -> None:
        db = next(db for db in self._state.databases.numbered if db.generation == self._index.listing.generation)
        try:
            fill_some(self._state.indexes, db, self._index)
        except KvError as error:
            self.abort(error)
        except Exception:
            log.exception("a search index could not be filled")
            self.abort(KvError(Fault.INTERNAL))

    def enter(self) -> None:
        enter_databases(self._state)

    def leave(self) -> None:
        leave_databases(self._state, self)

    def ended(self) -> None:
        self._state.on_job_ended()
        if not self.end.done():
            self.end.set_result(None)
