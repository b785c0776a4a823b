"""Adds rows for documents that exist already: in a backfill (`rows.backfill`), and for `segments.outdated`."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from functools import partial
from typing import Final, Generic, TypeVar

from elastickv.errors import Fault, KvError
from elastickv.kv.background.chores import Chore
from elastickv.kv.long_requests.jobs import Job
from elastickv.kv.views.view import View
from elastickv.redis_api.execution.jobs import enter_databases, leave_databases
from elastickv.redis_api.execution.state import ServerState
from elastickv.redis_api.search import loading
from elastickv.redis_api.search.rows.backfill import backfill_step, scan_group
from elastickv.redis_api.search.rows.catalog import Index
from elastickv.redis_api.search.rows.layout import Manifest, SegmentEntry, segment_version
from elastickv.redis_api.search.rows.tallies import Tally
from elastickv.redis_api.values.database import Database
from elastickv.thresholds import THRESHOLDS

log = logging.getLogger(__name__)

T = TypeVar("T")

_SEALED_GROWTH: Final = 2
"""With the overhead that `kv.free_space` adds, a segment may be four times as large as its rows, as for rare words."""
_UNREAD: Final = -1
"""Instead of the next document of a segment of which it is not known yet whether its content changes."""


async def backfill(state: ServerState, chore: Chore, index: Index, manifest: Manifest) -> bool:
    """Execute one step. Return False if the index needs none, or must wait for sealing."""
    if manifest.backfill_from is None or not _may_add_rows(state, index, manifest):
        return False
    first, followers = scan_group(state.indexes, index)
    most_bytes = _claim_rows(state, chore)
    step = partial(backfill_step, state.indexes, index=first, followers=followers, most_bytes=most_bytes)
    await _RowsJob(state, index, step).run_and_commit()
    return True


class Rewriting:
    """A new leader begins each outdated segment again, and passes the documents that have a newer row."""

    def __init__(self, state: ServerState) -> None:
        self._state = state
        self._next_docs: dict[bytes, dict[int, int]] = {}
        """Where the work continues, by the prefix of the index and the incarnation of the segment."""

    def count_documents(self, tally: Tally) -> int:
        return sum([entry.live for entry in self._outdated(tally.manifest)])

    def _outdated(self, manifest: Manifest) -> list[SegmentEntry]:
        version = segment_version(self._state.view)
        return [entry for entry in manifest.segments if entry.version < version and entry.live]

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
            job = _RowsJob(state, index, lambda db: keep_if_unchanged(indexes, db.view, cache, index, entry))
            next_docs[entry.incarnation] = entry.size if await job.run_and_commit() else 0
            return True
        # A segment is only begun if it fits, because half a copy would take room from the clients for nothing.
        most_bytes = _claim_rows(state, chore, 0 if first_doc else entry.size_bytes - entry.garbage_bytes)
        next_docs[entry.incarnation] = await _RowsJob(
            state, index, lambda db: rewrite_step(indexes, db, cache, index, entry, first_doc, most_bytes)
        ).run_and_commit()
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


class _RowsJob(Job, Generic[T]):
    """A job, because one document may be large. Like a client's job, it has the databases to itself."""

    _step_result: T

    def __init__(self, state: ServerState, index: Index, step: Callable[[Database], T]) -> None:
        super().__init__(state.jobs, True)
        self._state = state
        self._index = index
        self._step = step
        self.end: asyncio.Future[None] = asyncio.get_running_loop().create_future()

    async def run_and_commit(self) -> T:
        state = self._state
        state.view.now_ms = state.clock.wall_ms()
        state.jobs.start(self)
        if not self.done:
            await self.end
        if self.fault is not None:
            raise self.fault
        await state.store.execute(View.depend_on_all)
        return self._step_result

    def work(self, view: View) -> None:
        db = next(db for db in self._state.databases.numbered if db.generation == self._index.listing.generation)
        try:
            self._step_result = self._step(db)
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
        if not self.end.done():
            self.end.set_result(None)
