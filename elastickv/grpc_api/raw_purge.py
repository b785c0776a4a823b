"""Removes RawKV versions that are older than the retention window, and the records of old transactions. Runs on every
node, but only works on the leader.

It removes up to 256 of each at a time, because other requests wait meanwhile. When there are more, the next step
follows after 20 ms. This makes 12,800 versions a second, which is more than clients can write one by one.
"""

from __future__ import annotations

import asyncio
import logging
from typing import Final

from elastickv.errors import KvError
from elastickv.kv import raw, transactions
from elastickv.kv.hybrid_clock import earliest
from elastickv.kv.ports import Store
from elastickv.kv.scheduler import is_temporary
from elastickv.kv.view import View

log = logging.getLogger(__name__)

STEP: Final = 256
"""The largest number of versions that are removed at a time."""
IDLE_SECONDS: Final = 10.0
BUSY_SECONDS: Final = 0.02


class RawPurge:
    def __init__(
        self,
        store: Store,
        *,
        retention_seconds: float = 1800.0,
        step: int = STEP,
        idle_seconds: float = IDLE_SECONDS,
        busy_seconds: float = BUSY_SECONDS,
    ) -> None:
        self._store = store
        self._retention_ms = round(retention_seconds * 1000)
        self._step = step
        self._idle_seconds = idle_seconds
        self._busy_seconds = busy_seconds

    async def run(self) -> None:
        """Purge until the task is cancelled."""
        while True:
            full = False
            if self._store.serving:
                try:
                    full = await self._store.execute(self._purge) >= self._step
                except KvError as error:
                    if not is_temporary(error):
                        log.exception("purge of old RawKV versions failed", extra={"reason": error.message})
                except Exception:
                    log.exception("purge of old RawKV versions failed")
            await asyncio.sleep(self._busy_seconds if full else self._idle_seconds)

    def _purge(self, view: View) -> int:
        # A deletion only adds a version, so deleted values must go at once when the disk has no other space.
        retention_ms = 0 if view.reserve_is_low else self._retention_ms
        versions = raw.purge(view, earliest(view.steady_ms - retention_ms), self._step)
        return max(versions, transactions.purge(view, self._retention_ms, self._step))
