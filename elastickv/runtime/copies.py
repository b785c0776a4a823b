"""Snapshots, backups and digests of the state. Equal digests prove equal data, as with etcd's HashKV."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Iterable

import xxhash

from elastickv.errors import Fault, KvError
from elastickv.kv.keyspace import AFTER_META, SIZE_PREFIX, read_u64
from elastickv.kv.ports import Defragmented, Digest
from elastickv.process.tasks import on_thread
from elastickv.runtime.backups import backup, entries_after
from elastickv.runtime.defragmentation import defragment
from elastickv.runtime.flushing import Flushing
from elastickv.runtime.operations import Operations
from elastickv.runtime.past_state import PastState, on_disk
from elastickv.runtime.replica import Replica
from elastickv.storage.backup_file import encode_lengths


class Copies(Operations):
    async def snapshot(self, *, timeout: float | None = None) -> int:
        group = self._group
        if not self._replica.machine.index:
            raise KvError(Fault.CONFLICT, "there is no data to snapshot yet")
        return await self._bounded("the snapshot", group.snapshots.save(), 60.0 if timeout is None else timeout)

    async def defragment(self, *, min_percent: int = 0, dry_run: bool = False) -> Defragmented:
        with self._group.standing.occupied():
            return await defragment(self._replica, self._group.flushing, min_percent, dry_run=dry_run)

    async def digest(self, index: int = 0, *, timeout: float | None = None) -> Digest:
        group, replica = self._group, self._replica
        wanted = index or replica.machine.index
        try:
            async with asyncio.timeout(replica.settings.request_timeout if timeout is None else timeout):
                if replica.machine.index < wanted:
                    # A node that receives no entries must say so soon, however long the digest itself may take.
                    async with asyncio.timeout(replica.settings.request_timeout):
                        await group.waiting.reaches(wanted)
                return await digest_at(replica, group.flushing, wanted)
        except TimeoutError:
            raise KvError(
                Fault.OVERLOAD,
                f"the digest at index {wanted} was not ready in time; this node has applied {replica.machine.index}",
            ) from None

    def backup(self) -> AsyncGenerator[bytes, None]:
        return backup(self._replica, self._group.flushing)

    def steady_ms(self) -> int:
        return self._replica.clock.steady_ms()

    async def entries(self, after: int) -> tuple[bytes, int]:
        return await entries_after(self._replica, after)


async def digest_at(replica: Replica, flushing: Flushing, index: int) -> Digest:
    """Calculate the digest of the state after the log entry `index`. Raises the errors of `PastState`."""
    return await digest_of(replica, PastState(replica, flushing, index))


async def digest_of(replica: Replica, state: PastState) -> Digest:
    """Calculate the digest of this state, and close it."""
    try:
        await on_disk(replica, state.index)
        return await on_thread(state.stop, digest_of_pairs, state.index, state.steps(look_up=True))
    finally:
        await asyncio.to_thread(state.close)


def digest_of_pairs(index: int, steps: Iterable[list[tuple[bytes, bytes]]]) -> Digest:
    total = xxhash.xxh3_128()
    keys = redis_keys = 0
    for step in steps:
        keys += len(step)
        for key, value in step:
            total.update(encode_lengths(key, value) + key)
            total.update(value)
        if step and step[0][0] < AFTER_META and step[-1][0] >= SIZE_PREFIX:
            redis_keys += sum(read_u64(value) for key, value in step if key.startswith(SIZE_PREFIX))
    return Digest(index, total.hexdigest(), keys, redis_keys)
