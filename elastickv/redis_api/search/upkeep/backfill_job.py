"""Adds rows for documents that exist already: in a backfill (`rows.backfill`), and for `segments.outdated`.

Other writers wait while a step runs, so a step does not wait for the disk: it ends at a cold record. If it has not got
on until then, it is *rehearsed* by a job that only reads, which fetches all its records, and then it begins again.
While clients write, the scheduler also makes the steps short, and gives them rests.
"""

from __future__ import annotations

import logging
from collections.abc import Callable
from random import Random
from typing import Final, Generic, TypeVar

from elastickv.errors import Fault, KvError
from elastickv.kv.background.chores import Chore
from elastickv.kv.cold.fetching import PagedState, Span
from elastickv.kv.interruptions import Cold
from elastickv.kv.long_requests.jobs import Job
from elastickv.kv.views.view import View
from elastickv.marks import reached
from elastickv.redis_api.execution.jobs import enter_databases, leave_databases
from elastickv.redis_api.execution.state import ServerState
from elastickv.redis_api.search import loading
from elastickv.redis_api.search.rows.backfill import backfill_step, check_step, needs_check, scan_group
from elastickv.redis_api.search.rows.catalog import Index
from elastickv.redis_api.search.rows.layout import SEGMENT_VERSION, Manifest, SegmentEntry
from elastickv.redis_api.search.rows.tallies import Tally
from elastickv.redis_api.values.database import Database, Databases
from elastickv.thresholds import THRESHOLDS

log = logging.getLogger(__name__)

T = TypeVar("T")

_SEALED_GROWTH: Final = 2
"""With the overhead that `kv.free_space` adds, a segment may be four times as large as its rows, as for rare words."""
_UNREAD: Final = -1
"""Instead of the next document of a segment of which it is not known yet whether its content changes."""
_MAX_REHEARSALS: Final = 3
"""Then the records of the step do not stay in the cache, and it waits for the disk itself."""

_Step = Callable[[Database, int | None], T]
"""Gets the nanoseconds after which it should end, or None for no limit."""


class Rehearsed(Exception):
    """The step has done nothing, and its records are cached now. It must be planned again, because time has passed."""


class RowSteps:
    """Executes the steps of one chore."""

    def __init__(self, state: ServerState) -> None:
        self._state = state
        self._rehearsals = 0
        self._spent_ns = 0
        """The time of the event loop that the present step and its rehearsals have taken."""
        self._newest_index, self._hurries_until_ns = b"", 0

    def _hurries(self, index: Index) -> bool:
        """A program that has just created an index often searches it at once, and that search waits only briefly."""
        now_ns = self._state.stopwatch_ns()
        if index.prefix > self._newest_index:
            self._newest_index, self._hurries_until_ns = index.prefix, now_ns + THRESHOLDS.filling_hurry_ns
        return now_ns < self._hurries_until_ns

    async def execute(self, chore: Chore, index: Index, step: _Step[T]) -> T:
        """Return the result of the step when its writes are committed. Raises Rehearsed."""
        rehearsals, self._rehearsals = self._rehearsals, 0
        state = self._state
        most_ns = state.scheduler.short_step_ns(chore)
        if self._hurries(index):
            most_ns = None
        state.view.now_ms = state.clock.wall_ms()
        job = _RowsJob(state, index, step, most_ns, rehearsals >= min(_MAX_REHEARSALS, THRESHOLDS.disk_waits))
        await job.run()
        self._spent_ns += job.spent_ns
        if job.is_cold:
            reached("a step that adds rows is rehearsed")
            rehearsal = _Rehearsal(state, index, step)
            await rehearsal.run()
            self._spent_ns += rehearsal.spent_ns
            self._rehearsals = rehearsals + 1
            raise Rehearsed
        if job.fault is not None:
            raise job.fault
        spent_ns, self._spent_ns = self._spent_ns, 0
        await state.scheduler.commit_and_rest(chore, 0 if most_ns is None else spent_ns)
        return job.step_result


async def backfill(state: ServerState, steps: RowSteps, chore: Chore, index: Index, manifest: Manifest) -> bool:
    """Execute a step of the backfill, or else of the check. Return False if the index needs none, or must wait for
    sealing."""
    indexes, is_filled = state.indexes, manifest.backfill_from is None
    if is_filled and (index.is_dropped or not needs_check(state.view, indexes.tallies.by_prefix[index.prefix])):
        return False
    if not _may_add_rows(state, index, manifest):
        return False
    most_bytes = _claim_rows(state, chore)
    if is_filled:
        await steps.execute(chore, index, lambda db, ns: check_step(indexes, db, index, most_bytes, ns))
    else:
        first, followers = scan_group(indexes, index)
        await steps.execute(chore, index, lambda db, ns: backfill_step(indexes, db, first, followers, most_bytes, ns))
    return True


class Rewriting:
    """A new leader begins each outdated segment again, and passes the documents that have a newer row."""

    def __init__(self, state: ServerState) -> None:
        self._state = state
        self._steps = RowSteps(state)
        self._next_docs: dict[bytes, dict[int, int]] = {}
        """Where the work continues, by the prefix of the index and the incarnation of the segment."""

    def count_documents(self, tally: Tally) -> int:
        return sum([entry.live for entry in self._outdated(tally.manifest)])

    def _outdated(self, manifest: Manifest) -> list[SegmentEntry]:
        return [entry for entry in manifest.segments if entry.version < SEGMENT_VERSION and entry.live]

    def forget(self, prefix: bytes) -> None:
        self._next_docs.pop(prefix, None)

    async def step(self, chore: Chore, index: Index, manifest: Manifest) -> bool:
        state, outdated, known = self._state, self._outdated(manifest), self._next_docs.pop(index.prefix, {})
        if not outdated or index.is_dropped:  # a new row would count as a write, which saves the key
            return False
        self._next_docs[index.prefix] = next_docs = {
            entry.incarnation: known.get(entry.incarnation, _UNREAD) for entry in outdated
        }
        entry = next((entry for entry in outdated if next_docs[entry.incarnation] < entry.size), None)
        if entry is None or manifest.backfill_from is not None or not _may_add_rows(state, index, manifest):
            return False
        loading.load()
        from elastickv.redis_api.search.segments.outdated import keep_if_unchanged, rewrite_step

        indexes, cache, first_doc = state.indexes, state.search_cache, next_docs[entry.incarnation]
        if first_doc == _UNREAD:
            is_kept = await self._steps.execute(
                chore, index, lambda db, _: keep_if_unchanged(indexes, db.view, cache, index, entry)
            )
            next_docs[entry.incarnation] = entry.size if is_kept else 0
            return True
        # A segment is only begun if it fits, because half a copy would take room from the clients for nothing.
        most_bytes = _claim_rows(state, chore, 0 if first_doc else entry.size_bytes - entry.garbage_bytes)
        next_docs[entry.incarnation] = await self._steps.execute(
            chore, index, lambda db, ns: rewrite_step(indexes, db, cache, index, entry, first_doc, most_bytes, ns)
        )
        return True


def _claim_rows(state: ServerState, chore: Chore, further_bytes: int = 0) -> int:
    """Return how many bytes of rows a step may add. Sealing asks for no room, so the rows ask for their segments."""
    unsealed_bytes = sum([tally.unsealed_bytes for tally in state.indexes.tallies.by_prefix.values()])
    return state.scheduler.claim(chore, further_bytes + _SEALED_GROWTH * unsealed_bytes) // (1 + _SEALED_GROWTH)


def _may_add_rows(state: ServerState, index: Index, manifest: Manifest) -> bool:
    if len(manifest.blocks) >= THRESHOLDS.unsealed_blocks:
        return False
    # Without a database, the index is left to a leader with a larger --redisDatabases.
    return any(db.generation == index.listing.generation for db in state.databases.numbered)


class _StepJob(Job, Generic[T]):
    def __init__(self, state: ServerState, index: Index, step: _Step[T], writes: bool) -> None:
        super().__init__(state.jobs, writes)
        self._state = state
        self._generation = index.listing.generation
        self._step = step

    def _database_in(self, databases: Databases) -> Database:
        return next(db for db in databases.numbered if db.generation == self._generation)


class _Rehearsal(_StepJob[T]):
    """Executes a step on a fixed view, which is thrown away. Errors are left to the step itself."""

    def __init__(self, state: ServerState, index: Index, step: _Step[T]) -> None:
        super().__init__(state, index, step, False)
        self.restartable = True

    def work(self, view: View) -> None:
        databases = Databases(view, len(self._state.databases.numbered), Random(0))
        databases.load()
        view.most_bytes = self._state.view.most_bytes
        self._step(self._database_in(databases), None)


class _RowsJob(_StepJob[T]):
    """A job, because one document may be large. Like a client's job, it has the databases to itself."""

    step_result: T

    def __init__(self, state: ServerState, index: Index, step: _Step[T], most_ns: int | None, may_sleep: bool) -> None:
        super().__init__(state, index, step, True)
        self._most_ns = most_ns
        self._may_sleep = may_sleep
        self.is_cold = False
        """The step has met a cold record before it got on, and was discarded."""

    def wait_for(self, state: PagedState, wanted: list[bytes | Span]) -> None:
        if not self._may_sleep:
            raise Cold(wanted)
        reached("a step that adds rows waits for the disk, because its pages do not stay in the cache")
        super().wait_for(state, wanted)

    def work(self, view: View) -> None:
        try:
            self.step_result = self._step(self._database_in(self._state.databases), self._most_ns)
        except Cold:
            self.is_cold = True
            self.abort(KvError(Fault.OVERLOAD, "the records of the step are not cached"))
        except KvError as error:
            self.abort(error)
        except Exception:
            log.exception("rows could not be added to a search index")
            self.abort(KvError(Fault.INTERNAL))

    def enter(self) -> None:
        enter_databases(self._state)

    def leave(self) -> None:
        leave_databases(self._state, self)

    def ended(self) -> None:
        self._state.on_job_ended()
        super().ended()
