"""The chore (`kv.scheduler`) that removes RawKV versions and transactions which are older than the retention window."""

from __future__ import annotations

from functools import partial
from typing import Final

from elastickv.kv import atomic_steps, raw, transactions
from elastickv.kv.chores import Chore, Space
from elastickv.kv.hybrid_clock import earliest
from elastickv.kv.ports import Store
from elastickv.kv.scheduler import Scheduler
from elastickv.kv.view import View
from elastickv.marks import reached
from elastickv.thresholds import THRESHOLDS

STEP: Final = 256
"""The largest number of versions that are removed at a time, because other requests wait meanwhile."""
IDLE_SECONDS: Final = 10.0


class RawPurge:
    def __init__(
        self,
        store: Store,
        scheduler: Scheduler,
        *,
        retention_seconds: float = 1800.0,
        step: int = STEP,
        idle_seconds: float = IDLE_SECONDS,
    ) -> None:
        self._store = store
        self._scheduler = scheduler
        self._retention_ms = round(retention_seconds * 1000)
        self.step = step
        self.idle_seconds = idle_seconds
        self._chore: Chore = scheduler.add(
            Chore("grpc_versions", self._purge_some, lambda: self._chore.busy_seconds, "seconds", space=Space.FREES)
        )
        self._chore.fed_by = (raw.PURGE, transactions.RECORD)

    def _history_ms(self, view: View) -> int:
        """A deletion only adds a version, so history must go when space is short. The oldest goes first."""
        if not view.room.shortage:
            return self._retention_ms
        reached("history is given up for space")
        return min(self._retention_ms, round((1 - view.room.shortage) * THRESHOLDS.least_history_ns / 1e6))

    async def _purge_some(self) -> float:
        return await self._scheduler.execute(self._purge) if self._store.serving else self.idle_seconds

    def _purge(self, view: View) -> float:
        purges = (
            partial(raw.purge, before_ts=earliest(view.steady_ms - self._history_ms(view)), limit=self.step),
            partial(transactions.purge, retention_ms=self._retention_ms, limit=self.step),
        )
        removed = sum(atomic_steps.attempt(view, purge) or 0 for purge in purges)
        self._chore.report_removed(removed)
        return 0 if removed >= self.step else self.idle_seconds  # after a step that was cut short, there is no pause
