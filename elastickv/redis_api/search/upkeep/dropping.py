"""Deletes the documents of dropped indexes in steps, so that other clients need not wait.

A large FT.DROPINDEX with DD and the expiry of a TEMPORARY index only take the names of the index. So nothing can reach
the index any more, and each leader continues the deletion, whatever becomes of the client. A key that is written
meanwhile leaves the index (`rows.writing`), and so stays.
"""

from __future__ import annotations

import asyncio
from functools import partial
from itertools import islice
from typing import Final, NamedTuple

from elastickv.errors import Fault, KvError
from elastickv.kv.background.chores import WHEN_WOKEN, Chore, Space
from elastickv.kv.background.steps import Step
from elastickv.kv.keyspace import ELEMENT, prefix_end
from elastickv.kv.views.view import BATCH_SIZE_DIVISOR, View
from elastickv.marks import reached
from elastickv.redis_api.execution.state import ServerState
from elastickv.redis_api.messages.pubsub import Event
from elastickv.redis_api.search.rows.catalog import Index
from elastickv.redis_api.search.rows.documents import delete_keys, document_keys, physical_of
from elastickv.redis_api.search.rows.layout import KEY, read_manifest
from elastickv.redis_api.search.rows.writing import key_record
from elastickv.redis_api.values.database import Database
from elastickv.thresholds import THRESHOLDS

_PAUSED_SECONDS: Final = 0.1


class _Progress(NamedTuple):
    positions: dict[bytes, bytes]
    """Where the next step continues in each dropped index, by its prefix. The first index has the next turn."""
    awaited_and_gone: list[bytes]
    events: list[Event]


class IndexDropping:
    def __init__(self, state: ServerState) -> None:
        self._state = state
        self._waiting: dict[bytes, asyncio.Future[KvError | None]] = {}
        """The commands that wait, by the prefixes of their indexes."""
        self._positions: dict[bytes, bytes] = {}
        self._chore = state.scheduler.add(
            Chore("dropping", self._step, self._documents, "documents", space=Space.FREES)
        )
        state.until_documents_are_deleted = self._wait_for

    def notice(self, prefix: bytes) -> None:
        """Call this for each index after a change of the catalog."""
        index = self._state.indexes.by_prefix.get(prefix)
        if index is not None and index.is_dropped:
            self._chore.wake()

    async def _wait_for(self, prefix: bytes) -> None:
        self._waiting[prefix] = end = asyncio.get_running_loop().create_future()
        self._chore.wake()
        try:
            if (error := await end) is not None:
                raise error
        finally:
            del self._waiting[prefix]

    def _end_waits(self, prefixes: list[bytes], error: KvError | None) -> None:
        for prefix in prefixes:
            if (end := self._waiting.get(prefix)) is not None and not end.done():
                end.set_result(error)

    def _dropped(self) -> dict[bytes, Database]:
        """Return the databases by the prefixes of their dropped indexes. Without a database, an index is left to a
        leader with a larger --redisDatabases."""
        dropped = self._state.indexes.dropped.values()
        databases = self._state.databases.numbered
        return {index.prefix: db for index in dropped for db in databases if db.generation == index.listing.generation}

    def _documents(self) -> int:
        tallies = self._state.indexes.tallies.by_prefix
        return sum(tallies[prefix].head.documents for prefix in self._dropped() if prefix in tallies)

    async def _step(self) -> float:
        state = self._state
        if not (self._waiting or self._dropped()):
            return WHEN_WOKEN
        if state.pause.active:
            return _PAUSED_SECONDS
        try:
            progress = await state.scheduler.execute(self._delete_some)
        except Exception as error:
            self._end_waits(list(self._waiting), error if isinstance(error, KvError) else KvError(Fault.INTERNAL))
            raise
        self._positions = progress.positions  # only after the commit, so that a step that fails skips no document
        # Writers add to the backlog only if indexes are dropped faster than they are emptied, and then by their rows.
        self._chore.fed_by = (ELEMENT,) if len(progress.positions) > 1 else ()
        state.pubsub.publish_all(progress.events)
        self._end_waits(progress.awaited_and_gone, None)
        return 0

    def _delete_some(self, view: View) -> _Progress:
        state, dropped = self._state, self._dropped()
        positions = {prefix: self._positions.get(prefix, b"") for prefix in [*self._positions, *dropped]}
        positions = {prefix: after for prefix, after in positions.items() if prefix in dropped}
        prefix = next(iter(positions), None)
        if prefix is not None and Step(view).try_read(partial(read_manifest, view, prefix)) is not None:
            reached("a step deletes documents of an index that is dropped")
            index = state.indexes.by_prefix[prefix]
            deleted, after = delete_for_a_slice(state, dropped[prefix], index, positions.pop(prefix))
            self._chore.report_removed(deleted)
            if after:
                positions[prefix] = after
            else:
                state.indexes.drop([index.listing])
        if gone := [awaited for awaited in self._waiting if awaited not in positions]:
            view.depend_on_all()  # a FLUSHDB may have removed the index, and is not committed yet
        return _Progress(positions, gone, state.take_outgoing())


def delete_for_a_slice(state: ServerState, db: Database, index: Index, after: bytes) -> tuple[int, bytes]:
    """Return the number of deleted documents, and the `after` of the next step, which is b"" at the end."""
    view, prefix, deleted = db.view, index.prefix + KEY, 0
    step, after = Step(view), after or prefix
    pairs = islice(step.scan(after + b"\0", prefix_end(prefix)), THRESHOLDS.cleared_records)
    physical_keys = [physical_of(db, index, record_key) for record_key, _ in pairs]
    end_ns = state.stopwatch_ns() + THRESHOLDS.slice_ns  # finding the keys must not use up the slice
    for physical in step.while_cached(physical_keys, state.indexes.with_records):
        keys = step.try_read(partial(document_keys, db, index, physical))
        if keys is None:
            return deleted, after
        delete_keys(db, keys)
        state.databases.update_indexes()
        deleted, after = deleted + 1, key_record(index, physical)
        if state.stopwatch_ns() >= end_ns or view.forming.size_bytes > view.most_bytes // BATCH_SIZE_DIVISOR:
            return deleted, after
    return deleted, after if step.is_cut_short or deleted == THRESHOLDS.cleared_records else b""
