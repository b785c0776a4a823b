"""Digests of the state. Equal digests prove equal data, as with etcd's HashKV."""

from __future__ import annotations

from collections.abc import Iterable

import xxhash

from elastickv.kv.ports import Digest
from elastickv.long_work import Kind
from elastickv.process.tasks import on_thread
from elastickv.runtime.copies.encoded import Encoded, encode
from elastickv.runtime.copies.guard import reading_all
from elastickv.runtime.copies.past_state import PastState, on_disk
from elastickv.runtime.disk.flushing import Flusher
from elastickv.runtime.disk.reserve import Reserve
from elastickv.runtime.replica import Replica


async def digest_at(replica: Replica, flushing: Flusher, reserve: Reserve, index: int) -> Digest:
    """Calculate the digest of the state after the log entry `index`. Raises the errors of `PastState`, and
    KvError(DISK_FULL)."""
    state = PastState(replica, flushing, index)
    async with reading_all(replica, reserve, state, Kind.DIGEST) as whole:
        await on_disk(replica, index)
        return await on_thread(state.stop, _digest_of, index, whole.steps())


def digest_of_pairs(index: int, steps: Iterable[list[tuple[bytes, bytes]]]) -> Digest:
    return _digest_of(index, map(encode, steps))


def _digest_of(index: int, steps: Iterable[Encoded]) -> Digest:
    total = xxhash.xxh3_128()
    keys = redis_keys = 0
    for step in steps:
        total.update(step.data)
        keys += step.keys
        redis_keys += step.redis_keys
    return Digest(index, total.hexdigest(), keys, redis_keys)
