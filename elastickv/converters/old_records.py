"""Gives checksums to the records that a release without checksums has written, in the pauses between flushes."""

from __future__ import annotations

import asyncio
import logging
from contextlib import suppress
from math import inf
from typing import Final

from elastickv.errors import KvError
from elastickv.formats import FileSince
from elastickv.marks import reached
from elastickv.runtime.group import Group
from elastickv.storage.engine import WriteBatch

_log = logging.getLogger(__name__)

_RETRY_SECONDS: Final = 1.0


class OldRecords:
    def __init__(self, group: Group) -> None:
        self._replica = group.replica
        self._flushing = group.flushing
        self._reserve = group.reserve
        self._task: asyncio.Task[None] | None = None
        self._next_at = 0.0

    def tick(self, now: float) -> None:
        replica = self._replica
        if replica.engine.lacks_checksums and now >= self._next_at and self._may_add_checksums():
            self._next_at = inf
            self._task = replica.loop.create_task(self._add_checksums(), name="checksums")

    def _may_add_checksums(self) -> bool:
        replica = self._replica
        if self._reserve.scarce or replica.paused or replica.stopping or replica.awaits_snapshot:
            return False
        return self._flushing.has_time and replica.engine.applied().conf_state.format_version >= FileSince.CHECKSUMS

    async def _add_checksums(self) -> None:
        """Add checksums to some older records. These steps take a quarter of the time until all records have one."""
        replica, pause = self._replica, _RETRY_SECONDS
        async with self._flushing.held():
            began = replica.clock.monotonic()
            if self._may_add_checksums():
                with suppress(KvError):  # flushes report a full disk, and the engine reports damage
                    await self._flushing.commit(WriteBatch(replica.engine.applied(), adds_checksums=True), pause=False)
                    reached("older records get their checksums")
                    pause = 3 * (replica.clock.monotonic() - began)
                if not replica.engine.lacks_checksums:
                    _log.info("all records of the state have checksums now")
        self._next_at = replica.clock.monotonic() + pause
