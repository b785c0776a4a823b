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
from collections.abc import Iterator
from itertools import islice
from typing import Final

from elastickv.errors import Fault, KvError
from elastickv.kv.replication.state_machine import merge_entries
from elastickv.kv.views.layers import Layer, Puts
from elastickv.kv.views.merging import Pair, merged
from elastickv.problems import Code
from elastickv.raft.storage import StorageError
from elastickv.runtime.copies.encoded import take_step
from elastickv.runtime.disk.flushing import Flusher
from elastickv.runtime.replica import Replica
from elastickv.runtime.states import Condition
from elastickv.storage.io.bulk import BulkThrottle
from elastickv.storage.log.disk_log import DiskLog
from elastickv.storage.losses import AWAITS_SNAPSHOT
from elastickv.storage.pages.read_ahead import WINDOW_BYTES
from elastickv.thresholds import THRESHOLDS

_POLL_SECONDS: Final = 0.005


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
        self.step_pairs = THRESHOLDS.past_step_pairs
        self.stop = threading.Event()
        """Setting this, on any thread, ends `steps` with KvError(SHUTTING_DOWN)."""
        self.throttle = BulkThrottle(self.stop)
        self.flushed = replica.engine.fixed_state()
        """The state on disk, which lacks the `changes`."""
        self._log = replica.log
        self._buffer = replica.view.buffer.copy(self.flushed)
        self._first = flushing.buffering.end.mark.index + 1
        self._logged: Layer | None = None

    # The methods must be called on a worker thread, after `on_disk`. They raise KvError: COMPACTED, or OVERLOAD when
    # the database was replaced meanwhile.

    def read_log(self) -> Layer:
        """Return the changes that are newer than the write buffer."""
        if self._logged is None:
            self._logged = _changes(self._log, self._first, self.index, BulkThrottle(self.stop))
        return self._logged

    def changes(self) -> Iterator[tuple[Puts, list[tuple[bytes, bytes]]]]:
        """Yield what `flushed` lacks in small parts, the oldest first: written keys, and ranges that were deleted."""
        for block in self._buffer.blocks:
            yield block.puts, []
        logged = self.read_log()
        yield {}, logged.ranges
        puts = iter(logged.puts.items())
        while some := dict(islice(puts, THRESHOLDS.past_step_pairs)):
            yield some, []

    def steps(
        self, *, look_up: bool = False, start: bytes = b"", ahead_bytes: int = WINDOW_BYTES
    ) -> Iterator[list[Pair]]:
        """Yield all pairs from the key `start` on, some at a time, in the order of the keys. For `look_up` and
        `ahead_bytes`, see `LmdbFixedState.everything`."""
        flushed = self.flushed.everything(look_up=look_up, start=start, ahead_bytes=ahead_bytes)
        pairs = merged([self.read_log()], self._buffer.over(flushed, start), start, b"", lambda _: None, reverse=False)
        while True:
            with self.flushed.in_use:
                step = take_step(pairs, self.step_pairs)
            self.throttle.pause()  # also raises if the state was closed before its end
            if not step:
                return
            yield step

    def close(self) -> None:
        with self.flushed.in_use:
            self._buffer.close()
            self.flushed.close()
        self._logged = None


def _changes(log: DiskLog, first: int, last: int, throttle: BulkThrottle) -> Layer:
    """Return the changes of the log entries from `first` to `last`."""
    changes = Layer()
    while first <= last:
        try:
            entries = log.entries(first, last + 1, THRESHOLDS.past_step_bytes)
        except StorageError as error:
            raise KvError(
                Fault.COMPACTED, f"{error}: repeat the request with a newer index", code=Code.INDEX_TOO_OLD
            ) from error
        merge_entries(changes, entries)
        first += len(entries)
        changes.keys()  # sorts the new keys; sorting all of them at the end would block the event loop
        throttle.pause()
    return changes
