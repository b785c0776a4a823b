"""Removes the records of deleted ranges from the file of the state, in the pauses between flushes.

Each commit of a flush removes some, too (`Flusher.commit`), so the work also advances on a node that has no pauses.
"""

from __future__ import annotations

import asyncio
from math import inf
from typing import Final

from elastickv.errors import KvError
from elastickv.marks import reached
from elastickv.runtime.disk.flushing import Flusher
from elastickv.runtime.replica import Replica
from elastickv.storage.engine import WriteBatch

_RETRY_SECONDS: Final = 1.0


class Eraser:
    def __init__(self, replica: Replica, flushing: Flusher) -> None:
        self._replica = replica
        self._flushing = flushing
        self._task: asyncio.Task[None] | None = None
        self._next_at = 0.0

    def tick(self, now: float) -> None:
        """Begin one step. Call this after `Flusher.tick`, so that a flush that is due goes first."""
        if self._replica.engine.deleted.count and now >= self._next_at and self._may_erase():
            self._next_at = inf
            self._task = self._replica.loop.create_task(self._step(), name="erasing")

    def _may_erase(self) -> bool:
        replica = self._replica
        return self._flushing.has_time and not (replica.paused or replica.stopping or replica.awaits_snapshot)

    async def _step(self) -> None:
        replica, flushing, pause = self._replica, self._flushing, 0.0
        try:
            async with flushing.held():
                if self._may_erase():
                    reached("records of a deleted range are removed between flushes")
                    await flushing.commit(WriteBatch(replica.engine.applied()), pause=False)
                    if not replica.engine.deleted.count:
                        await flushing.give_back_space()
        except KvError:  # flushes report a full disk, and the engine reports damage
            pause = _RETRY_SECONDS
        finally:
            self._next_at = replica.clock.monotonic() + pause
