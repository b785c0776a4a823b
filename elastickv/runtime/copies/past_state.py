"""Reads all keys and values as they were after one log entry, while clients go on writing.

Nodes flush their state at different indexes, and new entries arrive all the time. So the state at the wanted index is
put together from the state on disk, its write buffer, and the log entries that follow. While a flush is in progress,
some keys on disk are newer than its index, but this is harmless: the following entries contain them, too (see
`flushing`). Only an index before the newest change on disk is not possible. The caller then tries a newer index.

The work is done on a thread, in steps of less than a millisecond with pauses between them, so clients hardly notice it.
"""

from __future__ import annotations

import asyncio
import threading
import time
from collections.abc import Iterator
from contextlib import AbstractContextManager
from typing import Final

from elastickv.errors import Fault, KvError
from elastickv.kv.layers import Layer
from elastickv.kv.merging import Pair, merged
from elastickv.kv.state_machine import merge_entries
from elastickv.long_work import Work
from elastickv.problems import Code
from elastickv.raft.storage import StorageError
from elastickv.runtime.disk.flushing import Flusher
from elastickv.runtime.replica import Replica
from elastickv.runtime.states import Condition
from elastickv.storage.disk_log import DiskLog
from elastickv.storage.lmdb_read_ahead import WINDOW_BYTES
from elastickv.storage.lmdb_whole_state import WholeState
from elastickv.storage.losses import AWAITS_SNAPSHOT
from elastickv.thresholds import THRESHOLDS

_POLL_SECONDS: Final = 0.005
USUAL_PAUSES: Final = 2


async def on_disk(replica: Replica, index: int) -> None:
    """Wait until the log on the disk of this node has the entry `index`, which may be applied already."""
    while replica.node.durable_index < index:
        if replica.stopping:
            raise KvError(Fault.SHUTTING_DOWN)
        await asyncio.sleep(_POLL_SECONDS)


class PastState:
    """The state after the log entry `index`, which this node has applied. Must be closed, which may wait for a
    snapshot that is being created."""

    def __init__(self, replica: Replica, flushing: Flusher, index: int) -> None:
        """Raises KvError(COMPACTED) when the state on disk is newer. Call this on the event loop's thread."""
        if replica.data_dir.lost:
            # The lost entries may have been needed to complete a flush.
            raise KvError(Fault.COMPACTED, "this node has lost data, so its state may not be that of any index")
        if replica.condition is Condition.UNCERTAIN:
            raise KvError(Fault.SHUTTING_DOWN)
        if replica.awaits_snapshot:
            raise KvError(Fault.COMPACTED, replica.damage or AWAITS_SNAPSHOT)
        if replica.paused or index < max(flushing.written_index, replica.replaced_at):
            raise KvError(
                Fault.COMPACTED,
                f"this node no longer has the state at index {index}: repeat the request with a newer index",
                code=Code.INDEX_TOO_OLD,
            )
        self.index = index
        self.pauses = USUAL_PAUSES
        """The length of a pause, as a multiple of the time for reading a step. The caller needs about as long to
        process a step as it took to read."""
        self.step_pairs = THRESHOLDS.past_step_pairs
        self.stop = threading.Event()
        """Setting this, on any thread, ends `steps` with KvError(SHUTTING_DOWN)."""
        self._flushed = replica.engine.snapshot()
        self._log = replica.log
        self._buffer = replica.view.buffer.copy(self._flushed)
        self._first = flushing.buffering.end.mark.index + 1
        self._directory = replica.data_dir.state_dir
        self._whole: WholeState | None = None
        self._may_sort = False
        self._reading: AbstractContextManager[object] = self._flushed.in_use

    def read_as_a_whole(self, work: Work, step: str, *, may_sort: bool) -> WholeState:
        """Let `steps`, which must then be called without arguments, read through a `WholeState`."""
        self._whole = WholeState(self._flushed, self._directory, self.stop, work, step)
        self._may_sort = may_sort
        self._reading = threading.Lock()  # a step may take hours, and `WholeState` takes `in_use` when it needs it
        self.pauses = 0  # it has its own
        return self._whole

    def steps(
        self, *, look_up: bool = False, start: bytes = b"", ahead_bytes: int = WINDOW_BYTES
    ) -> Iterator[list[Pair]]:
        """Yield all pairs from the key `start` on, some at a time, in the order of the keys. Call this on a worker
        thread, after `on_disk`.

        For `look_up` and `ahead_bytes`, see `LmdbSnapshot.everything`.
        Raises KvError: COMPACTED, or OVERLOAD when the database was replaced meanwhile.
        """
        newer = _changes(self._log, self._first, self.index, self.stop)
        if self._whole is None:
            flushed = self._flushed.everything(look_up=look_up, start=start, ahead_bytes=ahead_bytes)
        else:
            with self._reading:
                flushed = self._whole.pairs(may_sort=self._may_sort)
        pairs = merged([newer], self._buffer.over(flushed, start), start, b"", lambda _: None, reverse=False)
        while True:
            # Only the processor's time counts: clients lose nothing while the disk or the receiver is awaited.
            began = time.thread_time()
            step = self._next(pairs)
            used = time.thread_time() - began
            if not step:
                break
            yield step
            if self.stop.wait(self.pauses * used):
                raise KvError(Fault.SHUTTING_DOWN)
        if self.stop.is_set():  # the state may have been closed before its end
            raise KvError(Fault.SHUTTING_DOWN)

    def _next(self, pairs: Iterator[Pair]) -> list[Pair]:
        step: list[Pair] = []
        size = 0
        with self._reading:
            for pair in pairs:
                step.append(pair)
                size += len(pair[1])
                if len(step) >= self.step_pairs or size >= THRESHOLDS.past_step_bytes:
                    break
        return step

    def close(self) -> None:
        if self._whole is not None:
            self.stop.set()
            with self._reading:
                self._whole.close()
        with self._flushed.in_use:
            self._buffer.close()
            self._flushed.close()


def _changes(log: DiskLog, first: int, last: int, stop: threading.Event) -> Layer:
    """Return the changes of the log entries from `first` to `last`."""
    changes = Layer()
    while first <= last:
        began = time.perf_counter()
        try:
            entries = log.entries(first, last + 1, THRESHOLDS.past_step_bytes)
        except StorageError as error:
            raise KvError(
                Fault.COMPACTED, f"{error}: repeat the request with a newer index", code=Code.INDEX_TOO_OLD
            ) from error
        merge_entries(changes, entries)
        first += len(entries)
        changes.keys()  # sorts the new keys; sorting all of them at the end would block the event loop
        if stop.wait(time.perf_counter() - began):
            raise KvError(Fault.SHUTTING_DOWN)
    return changes
