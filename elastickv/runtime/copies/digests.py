"""Digests of the state. Equal digests prove equal data, as with etcd's HashKV."""

from __future__ import annotations

from collections.abc import Iterable

import xxhash

from elastickv.kv.keyspace import AFTER_META, SIZE_PREFIX, read_u64
from elastickv.kv.ports import Digest
from elastickv.long_work import Kind
from elastickv.process.tasks import on_thread
from elastickv.runtime.copies.past_state import PastState, on_disk
from elastickv.runtime.copies.whole_state import reading_all
from elastickv.runtime.disk.flushing import Flusher
from elastickv.runtime.disk.reserve import Reserve
from elastickv.runtime.replica import Replica
from elastickv.storage.backup_file import encode_pairs


async def digest_at(replica: Replica, flushing: Flusher, reserve: Reserve, index: int) -> Digest:
    """Calculate the digest of the state after the log entry `index`. Raises the errors of `PastState`, and
    KvError(DISK_FULL)."""
    state = PastState(replica, flushing, index)
    async with reading_all(replica, reserve, state, Kind.DIGEST):
        await on_disk(replica, index)
        return await on_thread(state.stop, digest_of_pairs, index, state.steps())


def digest_of_pairs(index: int, steps: Iterable[list[tuple[bytes, bytes]]]) -> Digest:
    total = xxhash.xxh3_128()
    keys = redis_keys = 0
    for step in steps:
        keys += len(step)
        total.update(encode_pairs(step))
        if step and step[0][0] < AFTER_META and step[-1][0] >= SIZE_PREFIX:
            redis_keys += sum(read_u64(value) for key, value in step if key.startswith(SIZE_PREFIX))
    return Digest(index, total.hexdigest(), keys, redis_keys)
