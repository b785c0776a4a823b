"""Calculates a member's digest of one range, and leaves most of the processor and of the disk to the clients.

While the state of a range is open, LMDB cannot use freed pages again. So a range is read briskly, and the pause comes
after it.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Iterator
from contextlib import closing
from typing import Final

from elastickv.kv.views.merging import Pair
from elastickv.process.tasks import on_thread
from elastickv.runtime.comparing.records import Range, Reading
from elastickv.runtime.copies.digests import digest_of_pairs
from elastickv.runtime.copies.past_state import PastState, on_disk
from elastickv.runtime.replica import Replica
from elastickv.storage.io.bulk import BulkThrottle

_CORE_SHARE: Final = 0.1
_DISK_SHARE: Final = 0.5
_SHORTER_STEPS: Final = 8
"""The factor by which a comparison shortens the steps of `PastState`. A request that arrives during a step must wait,
because the step holds the interpreter lock."""
_AHEAD_BYTES: Final = 256 << 10
"""A client's read may have to wait for these pages: 20 ms on a disk with 3,000 reads a second."""


async def read_range(replica: Replica, state: PastState, wanted: Range) -> Reading:
    """Calculate the digest, and close the state. Raises the errors of `PastState`."""
    state.step_pairs = 1 + state.step_pairs // _SHORTER_STEPS
    reader = _Reader(state, wanted)
    try:
        await on_disk(replica, state.index)
        return await on_thread(state.stop, reader.read_and_rest)
    finally:
        if not reader.has_begun:
            await asyncio.to_thread(state.close)


class _Reader:
    def __init__(self, state: PastState, wanted: Range) -> None:
        self.has_begun = False
        self._state = state
        self._wanted = wanted
        self._size_bytes = 0
        self._next_key = b""

    def read_and_rest(self) -> Reading:
        self.has_begun = True
        state, began = self._state, time.perf_counter()
        # The leader begins the next range when it has all digests, so the slowest member sets the speed.
        overall = BulkThrottle(state.stop, _CORE_SHARE, _DISK_SHARE)
        state.throttle = BulkThrottle(state.stop)
        with closing(state):
            digest = digest_of_pairs(state.index, self._steps()).value
        if self._next_key:
            overall.used_disk(began)
            overall.pause()
        return Reading(self._wanted.name, digest, self._size_bytes, self._next_key)

    def _steps(self) -> Iterator[list[Pair]]:
        """Yield the pairs of the range. Where it ends depends only on the data, and not on the size of the steps."""
        limit = self._wanted.size_bytes
        for step in self._state.steps(look_up=True, start=self._wanted.start, ahead_bytes=_AHEAD_BYTES):
            for count, (key, value) in enumerate(step, 1):
                self._size_bytes += len(key) + len(value)
                if limit <= self._size_bytes:
                    self._next_key = key + b"\0"
                    del step[count:]
                    break
            yield step
            if self._next_key:
                return
