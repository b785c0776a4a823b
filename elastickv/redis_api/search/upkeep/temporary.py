"""Drops each TEMPORARY index that has been neither searched nor written for its time. `dropping` deletes its documents.

Only the leader searches such an index, and a new leader begins the time again, so no index expires early.
"""

from __future__ import annotations

from functools import partial
from typing import Final

from elastickv.kv.scheduler import WHEN_WOKEN, Chore
from elastickv.kv.steps import Step
from elastickv.kv.view import View
from elastickv.marks import reached
from elastickv.redis_api.execution.jobs import RequestJob
from elastickv.redis_api.execution.state import ServerState
from elastickv.redis_api.search.rows.catalog import Index
from elastickv.redis_api.search.rows.layout import read_manifest
from elastickv.redis_api.table.registry import Flag

_POLL_SECONDS: Final = 0.25


class TemporaryIndexes:
    def __init__(self, state: ServerState) -> None:
        self._state = state
        self._used_at: dict[bytes, float] = {}
        """The monotonic time of the last use of each index, by its prefix."""
        self._due: Index | None = None
        self._chore = state.scheduler.add(Chore("index_expiry", self._step, self._backlog, "documents"))

    def notice(self, prefix: bytes) -> None:
        """Call this for each index after a change of the catalog."""
        if prefix in self._state.indexes.used and prefix not in self._used_at:
            self._chore.wake()

    def _backlog(self) -> int:
        tally = None if self._due is None else self._state.indexes.tallies.by_prefix.get(self._due.prefix)
        return 0 if tally is None else tally.head.documents

    def _next_due(self) -> Index | None:
        indexes, now = self._state.indexes, self._state.clock.monotonic()
        generations = {db.generation for db in self._state.databases.numbered}
        temporary = [index for index in indexes.all if index.definition.max_idle_seconds and not index.is_dropped]
        self._used_at = {
            index.prefix: now if index.prefix in indexes.used else self._used_at.get(index.prefix, now)
            for index in temporary
        }
        indexes.used.clear()
        for index in temporary:
            is_idle = now - self._used_at[index.prefix] >= index.definition.max_idle_seconds
            if is_idle and not self._is_being_searched(index) and index.listing.generation in generations:
                return index
        return None

    def _is_being_searched(self, index: Index) -> bool:
        """A search reports its use only when its query is parsed, and its job may be suspended before that."""
        listing = index.listing
        names = (listing.name, *listing.aliases)
        return any(
            Flag.USES_INDEX in route.command.flags and call.argv[1] in names
            for call in [job.call for job in self._state.jobs.running if isinstance(job, RequestJob)]
            if len(call.argv) > 1
            and call.db.generation == listing.generation
            and (route := self._state.routes.get(call.argv))
        )

    async def _step(self) -> float:
        state, self._due = self._state, self._next_due()
        if self._due is None or state.pause.active:
            return _POLL_SECONDS if self._used_at else WHEN_WOKEN
        await state.scheduler.execute(self._expire)
        return 0

    def _expire(self, view: View) -> None:
        indexes, index = (
            self._state.indexes,
            self._next_due(),
        )  # it may have been used while this step has waited
        manifest = None if index is None else Step(view).try_read(partial(read_manifest, view, index.prefix))
        if index is None or manifest is None:
            return
        if manifest.backfill_from is not None:
            indexes.used.add(index.prefix)
        else:
            reached("a temporary index expires")
            indexes.replace(index.listing, index.listing._replace(name=b"", aliases=()))
