"""Backfills, rewriting, sealing, cleaning and merging are chores of `scheduler`. Each visits the indexes in turn."""

from __future__ import annotations

import logging
from collections.abc import Callable
from contextlib import suppress
from functools import partial

from elastickv.errors import Fault, KvError
from elastickv.kv.background.chores import WHEN_WOKEN, Chore, NoRoom, Space
from elastickv.kv.disk_waits import DiskWaits
from elastickv.kv.interruptions import Cold
from elastickv.problems import Code, Problem
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.execution.route import Route
from elastickv.redis_api.execution.state import ServerState
from elastickv.redis_api.search import loading
from elastickv.redis_api.search.rows.backfill import needs_check
from elastickv.redis_api.search.rows.catalog import CATALOG_KEY, Index
from elastickv.redis_api.search.rows.layout import Manifest, read_manifest
from elastickv.redis_api.search.rows.tallies import Tally
from elastickv.redis_api.search.upkeep.backfill_job import Rehearsed, Rewriting, RowSteps, backfill
from elastickv.redis_api.search.upkeep.compaction import Compaction, own_prefixes
from elastickv.redis_api.search.upkeep.dropping import IndexDropping
from elastickv.redis_api.search.upkeep.progress import BackfillProgress
from elastickv.redis_api.search.upkeep.temporary import TemporaryIndexes
from elastickv.redis_api.search.upkeep.visits import Visits, Work
from elastickv.thresholds import THRESHOLDS

log = logging.getLogger(__name__)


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


def _is_being_filled(tally: Tally) -> bool:
    return tally.manifest.backfill_from is not None


class IndexUpkeep:
    def __init__(self, state: ServerState) -> None:
        self._state = state
        self._compaction = compaction = Compaction(state)
        # The statistics of the commands also have the writes that followers forward, and those of scripts.
        writes = [route for route in state.commands.values() if isinstance(route, Route) and route.write]
        state.scheduler.count_writes = lambda: sum([route.ns for route in writes])
        self._tasks: list[Visits] = []
        self._rewriting = rewriting = Rewriting(state)
        fill = partial(backfill, state, RowSteps(state))
        backfills: Visits = Visits("backfill", lambda *visited: fill(backfills.chore, *visited), state.clock)
        rewrites: Visits = Visits("rewriting", lambda *visited: rewriting.step(rewrites.chore, *visited), state.clock)
        self._add_chore(backfills, Space.FILLS, self._needs_scan, "indexes")
        self._backfill = backfills.chore
        self._add_chore(rewrites, Space.NEEDS, rewriting.count_documents, "documents")
        self._add_chore(compaction.sealing, Space.FREES, lambda tally: len(tally.manifest.blocks), "blocks")
        self._add_chore(compaction.cleaning, Space.FREES, compaction.count_incomplete, "segments")
        self._add_chore(compaction.merging, Space.BORROWS, compaction.count_unmerged, "segments")
        self._format_version = state.view.format_version
        self._temporary = TemporaryIndexes(state)
        self._dropping = IndexDropping(state)
        self._progress = BackfillProgress(state)
        state.indexes.on_work = self._wake
        state.store.observe(CATALOG_KEY, lambda record: loading.load_in_background() if record else None)

    def _add_chore(self, task: Visits, space: Space, backlog_of: Callable[[Tally], int], unit: str) -> None:
        def backlog() -> int:
            return sum(map(backlog_of, self._state.indexes.tallies.by_prefix.values()))

        chore = Chore(task.name, partial(self._visit_next, task), backlog, unit, space=space)
        task.chore = self._state.scheduler.add(chore)
        self._tasks.append(task)

    def _needs_scan(self, tally: Tally) -> bool:
        return _is_being_filled(tally) or needs_check(self._state.view, tally)

    def wake_all(self) -> None:
        for prefix in self._state.indexes.by_prefix:
            self._wake(prefix)

    def notice_new_format(self) -> None:
        """Call this regularly, so that segments are replaced and indexes checked after `elastickv finalize`."""
        if self._format_version != self._state.view.format_version:
            self._format_version = self._state.view.format_version
            self.wake_all()

    def stop(self) -> None:
        for task in self._tasks:
            task.stop()

    def failing_indexes(self) -> int:
        """How many indexes could not be backfilled, sealed, cleaned or merged at the last attempt."""
        prefixes = own_prefixes(self._state)
        failing = {prefix for task in self._tasks for prefix in task.failures.among(prefixes)}
        if self._backfill.is_lacking:
            tallies = self._state.indexes.tallies.by_prefix
            failing.update(
                [prefix for prefix, tally in tallies.items() if _is_being_filled(tally) and prefix in prefixes]
            )
        return len(failing)

    def warnings(self) -> list[Problem]:
        found = [warning for task in self._tasks if (warning := task.failures.warning(own_prefixes(self._state)))]
        if self._state.routes.has_modules and (reason := loading.obstacle()):
            found.append(Problem(Code.SEARCH_UNAVAILABLE, f"this node cannot search: {reason}"))
        return found

    def _wake(self, prefix: bytes) -> None:
        self._temporary.notice(prefix)
        self._dropping.notice(prefix)
        for task in self._tasks:
            task.add(prefix)

    async def _visit_next(self, task: Visits) -> float:
        prefix = task.take()
        if prefix is None:
            return WHEN_WOKEN
        try:
            await self._work_on(prefix, task.work)
            task.failures.forget(prefix)
        except NoRoom as lack:
            task.failures.forget(prefix)
            task.add_later(prefix, THRESHOLDS.room_retry_ns / 1e9)
            if task is not self._compaction.merging:
                self._compaction.make_room(prefix, lack.missing_bytes)
        except Exception as error:
            self._note_failure(task, prefix, *_reason_and_pause(error))
        self._state.indexes.note_change(prefix)
        if task is self._compaction.sealing:
            self._compaction.report_unsealed()
        return 0

    async def _work_on(self, prefix: bytes, work: Work) -> None:
        while True:  # the turns of other indexes could push the records of a rehearsal out of the cache
            with suppress(Rehearsed):
                return await self._attempt(prefix, work)

    async def _attempt(self, prefix: bytes, work: Work) -> None:
        await self._turn_with_sizes(prefix)
        index = self._state.indexes.by_prefix.get(prefix)
        if index is None:
            self._compaction.forget(prefix)
            self._rewriting.forget(prefix)
            self._progress.forget(prefix)
            return
        manifest = self._manifest(index)
        self._progress.note(index, manifest)
        if await work(index, manifest):
            self._wake(prefix)

    async def _turn_with_sizes(self, prefix: bytes) -> None:
        """Wait for a turn in which the heads and the manifests are cached from which a visit decides what to do."""
        waits = DiskWaits(self._state.view, is_own=True)
        while True:
            await self._state.scheduler.turn()
            try:
                waits.attempt(partial(self._state.indexes.tallies.read_ahead, prefix))
            except Cold:
                await waits.wait()
            else:
                return

    def _note_failure(self, task: Visits, prefix: bytes, reason: str, pause_ns: int) -> None:
        self._compaction.stop_reclaiming(prefix)
        if prefix not in own_prefixes(self._state):
            task.failures.forget(prefix)
            return
        task.failures.note(prefix, self._state.indexes.by_prefix[prefix].listing.name, reason)
        task.postpone(prefix, pause_ns / 1e9)

    def _manifest(self, index: Index) -> Manifest:
        return self._state.view.peek(lambda view: read_manifest(view, index.prefix))
