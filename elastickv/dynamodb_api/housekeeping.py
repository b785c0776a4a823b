"""The background work of the DynamoDB server: it deletes the data of dropped tables and indexes, fills new indexes and
restored tables, and deletes expired items and backups, and old records of streams and versions of items.

Each kind of work is a chore of `kv.background.scheduler`. The steps are short, because other requests wait during a
step, and end at records that are not in the page cache (`kv.background.steps`).
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from itertools import islice
from time import thread_time
from typing import Final

from elastickv.dynamodb_api.items.backfill import Backfill
from elastickv.dynamodb_api.items.expiry import Expiry
from elastickv.dynamodb_api.items.versions import Trim
from elastickv.dynamodb_api.tables import streams, tables
from elastickv.dynamodb_api.tables.tables import Purge
from elastickv.kv.background.chores import WHEN_WOKEN, Chore, NoRoom, Space
from elastickv.kv.background.scheduler import Scheduler, is_temporary
from elastickv.kv.background.steps import attempt, limits_of
from elastickv.kv.keyspace import prefix_end
from elastickv.kv.ports import Store
from elastickv.kv.views.view import View
from elastickv.thresholds import THRESHOLDS

IDLE_SECONDS: Final = 0.25
TRIM_SECONDS: Final = 60.0
"""The time between two checks for old stream records, versions of items, and backups."""
EXPIRY_SECONDS: Final = 2.0
"""The time between two searches for expired items."""
EXPIRY_SECONDS_PER_TABLE: Final = 0.0005
"""With thousands of tables, the time is longer, so that an idle node stays idle."""
SCAN_SHARE: Final = 0.005
"""The share of a core that a scan for expired items may use while it finds few."""
_MAX_COUNTED_DROPS: Final = 1000
_SHORT_PAUSE_DIVISOR: Final = 16
"""A search that finds nothing to do pauses for this fraction of the idle time after a step that was cut short."""


class Housekeeping:
    def __init__(self, store: Store, scheduler: Scheduler, *, idle_seconds: float = IDLE_SECONDS) -> None:
        self._store = store
        self._scheduler = scheduler
        self._idle_seconds = idle_seconds
        self._purge = Purge()
        self._backfill = Backfill(store.long_work)
        store.hooks.on_not_serving.append(self._backfill.reset)
        self._versions = Trim()
        self.expiry = Expiry()
        self._purged_version = -1
        """The version of the catalog for which there is nothing left to purge."""
        self._next_stream = b""
        self._add("dynamodb_purge", self._purge_some, self._dropped_tables, "tables")
        filling = self._add(
            "dynamodb_backfill", self._fill_some, lambda: self._backfill.unfinished, "indexes", Space.FILLS
        )
        filling.passes_reached_maxmemory = True
        self._claim_room: Callable[[], int] = partial(scheduler.claim, filling)
        self._streams: Chore = self._add(
            "dynamodb_streams", self._trim_streams, lambda: self._streams.busy_seconds, "seconds"
        )
        self._trim: Chore = self._add(
            "dynamodb_versions", self._trim_versions, lambda: self._trim.busy_seconds, "seconds"
        )
        self._expiry = self._add("dynamodb_expiry", self._expire, lambda: self.expiry.overdue_seconds, "seconds")
        self._streams.fed_by = (streams.RECORDS,)

    def _add(
        self,
        name: str,
        step: Callable[[View], float],
        backlog: Callable[[], float],
        unit: str,
        space: Space = Space.FREES,
    ) -> Chore:
        """Register a chore with the scheduler. `step` returns the seconds until the next step."""
        return self._scheduler.add(Chore(name, partial(self._execute, step), backlog, unit, space=space))

    async def _execute(self, step: Callable[[View], float]) -> float:
        if not self._store.serving:
            return WHEN_WOKEN
        try:
            return await self._scheduler.execute(partial(attempt, work=step)) or 0
        except NoRoom:
            return THRESHOLDS.room_retry_ns / 1e9
        except Exception as error:
            if not is_temporary(error):
                self._forget_progress()  # the writes of the step were undone
            raise

    def reset(self) -> None:
        """Start from the beginning, because this node begins to serve, or executed writes were dropped."""
        self._forget_progress()
        for chore in self._scheduler.chores:
            chore.wake()

    def _forget_progress(self) -> None:
        self._purge.reset()
        self._backfill.reset()
        self._versions.reset()
        self.expiry.reset()
        self._purged_version, self._next_stream = -1, b""

    # tables and indexes

    def _purge_some(self, view: View) -> float:
        version = tables.version(view)
        if version != self._purged_version and self._purge.step(view, THRESHOLDS.housekeeping_records):
            return 0
        self._purged_version = version
        return self._idle_seconds

    def _dropped_tables(self) -> int:
        return sum(1 for _ in islice(self._store.view.scan(tables.PURGE, prefix_end(tables.PURGE)), _MAX_COUNTED_DROPS))

    def _fill_some(self, view: View) -> float:
        return 0 if self._backfill.step(view, self._claim_room) else self._idle_seconds

    # old records

    def _trim_streams(self, view: View) -> float:
        deleted, self._next_stream = streams.trim(view, THRESHOLDS.housekeeping_records, self._next_stream)
        self._streams.report_removed(deleted)
        return TRIM_SECONDS if not self._next_stream else 0 if deleted else self._pause_between_tables(view)

    def _trim_versions(self, view: View) -> float:
        is_finished, deleted = self._versions.step(view, THRESHOLDS.housekeeping_records)
        self._trim.report_removed(deleted)
        self._trim.fed_by = self._versions.feeders.prefixes
        return TRIM_SECONDS if is_finished else 0 if deleted else self._pause_of_search(view)

    def _expire(self, view: View) -> float:
        began, expired = thread_time(), self.expiry.expired
        finished = self.expiry.step(view, THRESHOLDS.housekeeping_records)
        self._expiry.report_removed(self.expiry.expired - expired)
        self._expiry.fed_by = self.expiry.feeders.prefixes
        wait = 0.0
        if self.expiry.searching:
            wait = max(self._pause_of_search(view), (thread_time() - began) / SCAN_SHARE)
        elif not finished and self.expiry.expired == expired:
            wait = self._pause_between_tables(view)
        return max(wait, EXPIRY_SECONDS, EXPIRY_SECONDS_PER_TABLE * self.expiry.table_count) if finished else wait

    def _pause_between_tables(self, view: View) -> float:
        return min(self._pause_of_search(view), self._idle_seconds / _SHORT_PAUSE_DIVISOR)

    def _pause_of_search(self, view: View) -> float:
        """Return the pause after a step that has found little to do. Even if the step was cut short, the scheduler must
        not hurry: the search would use up the disk, and writers would run up a debt that no deletion repays."""
        limits = limits_of(view)
        if limits is None or not limits.is_cut_short:
            return self._idle_seconds
        limits.is_cut_short = False
        if limits.waits.wanted:
            limits.waits.start(lambda: None)
        return self._idle_seconds / _SHORT_PAUSE_DIVISOR
