"""The background work of the DynamoDB server: it deletes the data of dropped tables and indexes, fills new indexes and
restored tables, and deletes expired items and backups, and old records of streams and versions of items.

It works on the leader only, in small steps with pauses, because other requests wait during a step.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from time import thread_time
from typing import Final, TypeVar

from elastickv.dynamodb_api.http.long_requests import LongRequests
from elastickv.dynamodb_api.items.backfill import Backfill
from elastickv.dynamodb_api.items.expiry import Expiry
from elastickv.dynamodb_api.items.versions import Trim
from elastickv.dynamodb_api.tables import streams, tables
from elastickv.dynamodb_api.tables.tables import Purge
from elastickv.errors import Fault, KvError
from elastickv.kv.ports import Store
from elastickv.kv.view import View
from elastickv.thresholds import THRESHOLDS

log = logging.getLogger(__name__)

T = TypeVar("T")

IDLE_SECONDS: Final = 0.25
TRIM_SECONDS: Final = 60.0
"""The time between two checks for old stream records, versions of items, and backups."""
EXPIRY_SECONDS: Final = 2.0
"""The time between two searches for expired items."""
SCAN_SHARE: Final = 0.005
"""The share of a core that a scan for expired items may use while it finds few."""

_EXPECTED: Final = frozenset(
    {Fault.NOT_LEADER, Fault.NO_QUORUM, Fault.OUTCOME_UNKNOWN, Fault.OVERLOAD, Fault.DISK_FULL, Fault.SHUTTING_DOWN}
)
"""Temporary failures, which are not logged. The work is tried again later."""


class Housekeeping:
    def __init__(
        self, store: Store, long_requests: LongRequests | None = None, *, idle_seconds: float = IDLE_SECONDS
    ) -> None:
        self._store = store
        self._long_requests = long_requests
        self._idle_seconds = idle_seconds
        self._purge = Purge()
        self._backfill = Backfill()
        self._versions = Trim()
        self.expiry = Expiry()
        self._trim_at = 0.0
        self._trim_versions_at = 0.0
        self._expire_at = 0.0
        self._finished_version = (-1, 0)
        """The versions of the catalog and of the format for which there is nothing left to purge and to fill."""

    def reset(self) -> None:
        """Start from the beginning, because this node begins to serve, or executed writes were dropped."""
        self._purge.reset()
        self._backfill.reset()
        self._versions.reset()
        self.expiry.reset()
        self._trim_at = self._trim_versions_at = self._expire_at = 0.0
        self._finished_version = (-1, 0)

    async def run(self) -> None:
        """Work until the task is cancelled."""
        while True:
            busy = False
            if self._store.serving:
                try:
                    busy = await self.round()
                except KvError as error:
                    if error.fault not in _EXPECTED:
                        log.exception("DynamoDB housekeeping failed", extra={"reason": error.message})
                        self.reset()  # the writes of the step were undone
                except Exception:
                    log.exception("DynamoDB housekeeping failed")
                    self.reset()
            await asyncio.sleep(0 if busy else self._idle_seconds)

    async def round(self) -> bool:
        """Do one step of all work that is due. Returns whether the next step should follow at once."""
        more = await self._step(self._purge_and_fill) > 0
        now = asyncio.get_running_loop().time()
        if now >= self._trim_at:
            if (
                await self._step(lambda view: streams.trim(view, THRESHOLDS.housekeeping_records))
                < THRESHOLDS.housekeeping_records
            ):
                self._trim_at = now + TRIM_SECONDS
            else:
                more = True
        if now >= self._trim_versions_at:
            finished, deleted = await self._step(
                lambda view: self._versions.step(view, THRESHOLDS.housekeeping_records)
            )
            if finished:
                self._trim_versions_at = now + TRIM_SECONDS
            more = more or deleted > 0
        if now >= self._expire_at:
            wait = await self._step(self._expire)
            self._expire_at = now + wait
            more = more or not wait
        return more

    def _expire(self, view: View) -> float:
        """Delete expired items. Returns the seconds until the next step."""
        began = thread_time()
        finished = self.expiry.step(view, THRESHOLDS.housekeeping_records)
        wait = max(self._idle_seconds, (thread_time() - began) / SCAN_SHARE) if self.expiry.searching else 0.0
        return max(wait, EXPIRY_SECONDS) if finished else wait

    def _purge_and_fill(self, view: View) -> int:
        """Delete data of dropped tables and indexes, and fill new indexes and tables. Returns 0 when nothing can be
        done."""
        version = (tables.version(view), view.format_version)
        if version == self._finished_version:
            return 0
        done = self._purge.step(view, THRESHOLDS.housekeeping_records) + self._backfill.step(view)
        if not done and not view.full:
            self._finished_version = version
        return done

    async def _step(self, work: Callable[[View], T]) -> T:
        if self._long_requests is not None:
            await self._long_requests.jobs.wait_for_turn()
        return await self._store.execute(work)
