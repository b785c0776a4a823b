"""The leader's work on search indexes: it fills new ones, seals rows and merges segments.

Each of the three has a task, which sleeps while there is nothing to do, and a fourth task drops incomplete segments.
A step is a request like any other: it waits for a job that writes, and for its own commit.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Collection
from typing import TYPE_CHECKING, Final

from elastickv.clock import Clock
from elastickv.errors import Fault, KvError
from elastickv.kv.jobs import Job
from elastickv.kv.keyspace import u64
from elastickv.kv.view import View
from elastickv.marks import reached
from elastickv.problems import Problem
from elastickv.process.tasks import cancel
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.execution.jobs import enter_databases, leave_databases
from elastickv.redis_api.execution.state import ServerState
from elastickv.redis_api.search import loading
from elastickv.redis_api.search.rows.catalog import CATALOG_KEY, Index
from elastickv.redis_api.search.rows.filling import fill_some
from elastickv.redis_api.search.rows.layout import Manifest, SegmentEntry, read_manifest
from elastickv.redis_api.search.rows.merging import is_half_deleted, merge_when_idle, next_merge
from elastickv.redis_api.search.upkeep_failures import UpkeepFailures
from elastickv.thresholds import THRESHOLDS

if TYPE_CHECKING:
    from elastickv.redis_api.search.segments.building import Building

log = logging.getLogger(__name__)

_LONGEST_PAUSE_SECONDS: Final = 60.0
_GONE: Final = "the index was dropped or changed"

Work = Callable[[Index, Manifest], Awaitable[bool]]
"""Returns whether it has done something."""


class _Task:
    """One kind of work, with the prefixes of the indexes that it must look at, each at most once."""

    def __init__(self, name: str, work: Work, clock: Clock) -> None:
        self.name = name
        self.work = work
        self.failures = UpkeepFailures(name, clock)
        self._prefixes: dict[bytes, None] = {}
        self._postponed: set[bytes] = set()
        self._has_some = asyncio.Event()

    def add(self, prefix: bytes) -> None:
        if prefix not in self._postponed:
            self._prefixes[prefix] = None
            self._has_some.set()

    def postpone(self, prefix: bytes, seconds: float) -> None:
        """Leave a failed index alone for a while, and go on with the others. If many fail, each waits longer."""
        self._prefixes.pop(prefix, None)
        self._postponed.add(prefix)
        seconds = min(seconds * len(self._postponed), _LONGEST_PAUSE_SECONDS)
        asyncio.get_running_loop().call_later(seconds, self._resume, prefix)

    def _resume(self, prefix: bytes) -> None:
        self._postponed.remove(prefix)
        self.add(prefix)

    async def take(self) -> bytes:
        while not self._prefixes:
            self._has_some.clear()
            await self._has_some.wait()
        prefix = next(iter(self._prefixes))
        del self._prefixes[prefix]
        return prefix


def _reason_and_pause(error: Exception) -> tuple[str, int]:
    """Log why an attempt has failed. Return that for `status`, with the nanoseconds until the next attempt."""
    if isinstance(error, RedisError):  # `loading` has logged the reason
        return error.text.removeprefix(b"ERR ").decode(errors="replace"), THRESHOLDS.upkeep_fault_retry_ns
    if not isinstance(error, KvError):
        log.error("work on a search index failed", exc_info=error)
    elif error.fault is not Fault.INTERNAL:
        log.debug("work on a search index was interrupted: %s", error)
        return error.message, THRESHOLDS.upkeep_retry_ns
    return "an internal error, which is in the log", THRESHOLDS.upkeep_fault_retry_ns


class IndexUpkeep:
    def __init__(self, state: ServerState, on_behind: Callable[[], None]) -> None:
        """`on_behind` is called when `ServerState.sealing_is_behind` has changed."""
        self._state = state
        self._on_behind = on_behind
        self._tasks = [
            _Task("filling", self._fill, state.clock),
            _Task("sealing", self._seal, state.clock),
            _Task("cleaning", self._drop_incomplete, state.clock),
            _Task("merging", self._merge, state.clock),
        ]
        self._running: list[asyncio.Task[None]] = []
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
        loop = asyncio.get_running_loop()
        self._running = [loop.create_task(self._run(task), name=f"{task.name} search indexes") for task in self._tasks]
        for prefix in self._state.indexes.by_prefix:
            self._wake(prefix)

    async def stop(self) -> None:
        for running in self._running:
            await cancel(running)
        self._behind.clear()
        self._update_behind()

    def failing_indexes(self) -> int:
        """How many indexes could not be filled, sealed, cleaned or merged at the last attempt."""
        return len({prefix for task in self._tasks for prefix in task.failures.among(self._own_prefixes())})

    def warnings(self) -> list[Problem]:
        return [warning for task in self._tasks if (warning := task.failures.warning(self._own_prefixes()))]

    def _own_prefixes(self) -> Collection[bytes]:
        return self._state.indexes.by_prefix if self._state.store.serving else ()

    def _wake(self, prefix: bytes) -> None:
        for task in self._tasks:
            task.add(prefix)

    async def _run(self, task: _Task) -> None:
        while True:
            prefix = await task.take()
            try:
                await self._work_on(prefix, task.work)
                task.failures.forget(prefix)
            except Exception as error:
                self._note_failure(task, prefix, *_reason_and_pause(error))
            self._update_behind()
            await asyncio.sleep(0)

    async def _work_on(self, prefix: bytes, work: Work) -> None:
        await self._wait_for_turn()
        index = self._state.indexes.by_prefix.get(prefix)
        if index is not None and await work(index, self._manifest(index)):
            self._wake(prefix)

    def _note_failure(self, task: _Task, prefix: bytes, reason: str, pause_ns: int) -> None:
        if prefix not in self._own_prefixes():
            task.failures.forget(prefix)
            return
        task.failures.note(prefix, self._state.indexes.by_prefix[prefix].listing.name, reason)
        task.postpone(prefix, pause_ns / 1e9)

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
        except Exception:
            self._wake(index.prefix)  # the incomplete segment must be dropped
            raise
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
            present = read_manifest(view, index.prefix)
            present.store(view, index.prefix, building=[one for one in present.building if one not in left])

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
