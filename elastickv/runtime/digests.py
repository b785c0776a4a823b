"""Calculates a digest of all keys and values, which proves that nodes have the same data (compare etcd's HashKV).

Digests are comparable when they belong to the same log index.
"""

from __future__ import annotations

import asyncio

import xxhash

from elastickv.kv.ports import Digest
from elastickv.process.tasks import on_thread
from elastickv.runtime.flushing import Flushing
from elastickv.runtime.past_state import PastState, on_disk
from elastickv.runtime.replica import Replica
from elastickv.storage.backup_file import encode_lengths


async def digest_at(replica: Replica, flushing: Flushing, index: int) -> Digest:
    """Calculate the digest of the state after the log entry `index`. Raises the errors of `PastState`."""
    state = PastState(replica, flushing, index)

    def calculate() -> Digest:
        total = xxhash.xxh3_128()
        keys = 0
        for step in state.steps():
            keys += len(step)
            for key, value in step:
                total.update(encode_lengths(key, value) + key)
                total.update(value)
        return Digest(index, total.hexdigest(), keys)

    try:
        await on_disk(replica, index)
        return await on_thread(state.stop, calculate)
    finally:
        await asyncio.to_thread(state.close)
