"""Drops each TEMPORARY index that has been neither searched nor written for its time. `dropping` deletes its documents.

Only the leader searches such an index, and a new leader begins the time again, so no index expires early.
While json-and-search is off, nobody can search, so nothing expires, and the time begins again afterwards.
"""

from __future__ import annotations

from functools import partial
from math import inf
from typing import Final

from elastickv.kv.background.chores import WHEN_WOKEN, Chore, Space
from elastickv.kv.background.steps import Step
from elastickv.kv.views.view import View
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
        self._idle_from: dict[bytes, float] = {}
        """The monotonic time at which each index has been unused for long enough, by its prefix."""
        self._due: Index | None = None
        self._chore = state.scheduler.add(
            Chore("index_expiry", self._step, self._backlog, "documents", space=Space.FREES)
        )

    def notice(self, prefix: bytes) -> None:
        """Call this for each index that is created, changed or dropped."""
        if self._temporary(prefix) is None:
            self._idle_from.pop(prefix, None)
        elif prefix not in self._idle_from:
            self._chore.wake()

    def _temporary(self, prefix: bytes) -> Index | None:
        index = self._state.indexes.by_prefix.get(prefix)
        return index if index is not None and index.definition.max_idle_seconds and not index.is_dropped else None

    def _backlog(self) -> int:
        tally = None if self._due is None else self._state.indexes.tallies.by_prefix.get(self._due.prefix)
        return 0 if tally is None else tally.head.documents

    def _next_due(self) -> Index | None:
        indexes, now = self._state.indexes, self._state.clock.monotonic()
        for prefix in sorted(indexes.used):
            if (index := self._temporary(prefix)) is not None:
                self._idle_from[prefix] = now + index.definition.max_idle_seconds
        indexes.used.clear()
        if not self._state.routes.has_modules or now < min(self._idle_from.values(), default=inf):
            return None
        generations = {db.generation for db in self._state.databases.numbered}
        idle = (indexes.by_prefix[prefix] for prefix, idle_from in self._idle_from.items() if idle_from <= now)
        for index in idle:
            if not self._is_being_searched(index) and index.listing.generation in generations:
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
            return _POLL_SECONDS if self._idle_from else WHEN_WOKEN
        await state.scheduler.execute(self._expire)
        return 0

    def _expire(self, view: View) -> None:
        indexes = self._state.indexes
        index = self._next_due()  # it may have been used while this step has waited
        manifest = None if index is None else Step(view).try_read(partial(read_manifest, view, index.prefix))
        if index is None or manifest is None:
            return
        if manifest.backfill_from is not None:
            indexes.used.add(index.prefix)
        else:
            reached("a temporary index expires")
            indexes.replace(index.listing, index.listing._replace(name=b"", aliases=()))
