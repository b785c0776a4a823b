"""Makes snapshots, backups and digests of the state, and defragments it."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator

from elastickv.errors import Fault, KvError
from elastickv.kv.ports import Defragmented, Digest
from elastickv.runtime.copies.backups import backup, entries_after
from elastickv.runtime.copies.digests import digest_at
from elastickv.runtime.disk.defragmentation import defragment
from elastickv.runtime.disk.old_log import remove_old_log
from elastickv.runtime.operations.base import Operations


class Copies(Operations):
    async def snapshot(self, *, timeout: float | None = None) -> int:
        group = self._group
        if not self._replica.machine.index:
            raise KvError(Fault.CONFLICT, "there is no data to snapshot yet")
        index = await self._bounded("the snapshot", group.snapshots.save(), 60.0 if timeout is None else timeout)
        group.truncation.truncate_now(group.flushing.flushed_index)
        return index

    async def defragment(self, *, min_percent: int = 0, dry_run: bool = False, rewrite: bool = False) -> Defragmented:
        group = self._group
        with group.standing.occupied():
            done = await defragment(self._replica, group.flushing, min_percent, dry_run=dry_run, rewrite=rewrite)
        if rewrite and not dry_run:
            await remove_old_log(self._replica, group.flushing, group.truncation)
        return done

    async def digest(self, index: int = 0, *, timeout: float | None = None) -> Digest:
        group, replica = self._group, self._replica
        wanted = index or replica.machine.index
        try:
            async with asyncio.timeout(replica.settings.request_timeout if timeout is None else timeout):
                if replica.machine.index < wanted:
                    # A node that receives no entries must say so soon, however long the digest itself may take.
                    async with asyncio.timeout(replica.settings.request_timeout):
                        await group.waiting.reaches(wanted)
                return await digest_at(replica, group.flushing, group.reserve, wanted)
        except TimeoutError:
            raise KvError(
                Fault.OVERLOAD,
                f"the digest at index {wanted} was not ready in time; this node has applied {replica.machine.index}",
            ) from None

    def backup(self) -> AsyncGenerator[bytes, None]:
        return backup(self._replica, self._group.flushing, self._group.reserve)

    def steady_ms(self) -> int:
        return self._replica.clock.steady_ms()

    async def entries(self, after: int) -> tuple[bytes, int]:
        return await entries_after(self._replica, after)
