"""Writes the Raft log on a thread of its own. Appends that arrive during a sync are written together by the next one.

The thread takes appends from its queue, in order, until the queue is empty or the batch is large, and commits them
together. So a slow disk makes the batches larger, not the queue longer.

When the disk is full, the thread repeats the commit with growing pauses until it succeeds; nothing is lost or
reordered. After any other error the thread ends, because the node cannot run without its log.
"""

from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from queue import Empty

from elastickv.errors import Fault, KvError
from elastickv.observability.durations import Durations
from elastickv.process.retrying import Backoff
from elastickv.raft.types import Entry, HardState, SnapshotMeta
from elastickv.storage.io.threads import SYSTEM_THREADS, Queue, Threads, post
from elastickv.storage.log.disk_log import DiskLog
from elastickv.thresholds import THRESHOLDS

logger = logging.getLogger(__name__)

FIRST_PAUSE_SECONDS = 0.05
MAX_PAUSE_SECONDS = 2.0
WAIT_SECONDS = 0.005
"""How long `append_and_wait` blocks the event loop at most."""
SLOW_PAUSE_SECONDS = 1.0
"""For how long `append_and_wait` stops waiting after a slow write."""


@dataclass(slots=True)
class _Append:
    number: int
    hard_state: HardState | None
    entries: Sequence[Entry]
    snapshot: SnapshotMeta | None


@dataclass(frozen=True, slots=True)
class _Compact:
    to_index: int
    discards_unreadable: bool = False


@dataclass(frozen=True, slots=True)
class _Stop:
    pass


_Item = _Append | _Compact | _Stop


@dataclass(slots=True)
class _Batch:
    """Several appends that are written together."""

    number: int = 0
    items: int = 0
    hard_state: HardState | None = None
    entries: list[Entry] = field(default_factory=list)
    snapshot: SnapshotMeta | None = None
    size_bytes: int = 0

    def takes(self, item: _Append) -> bool:
        """Report whether the item can join this batch. A snapshot can only be the first item of a batch."""
        return self.number == 0 or (item.snapshot is None and self.size_bytes < THRESHOLDS.log_batch_bytes)

    def add(self, item: _Append) -> None:
        self.number = item.number
        self.items += 1
        if item.snapshot is not None:
            self.snapshot = item.snapshot
        if item.hard_state is not None:
            self.hard_state = item.hard_state
        if item.entries:
            if self.entries:
                # The new entries replace entries of this batch that were never written.
                del self.entries[max(item.entries[0].index - self.entries[0].index, 0) :]
            self.entries.extend(item.entries)
            self.size_bytes += sum([len(entry.data) for entry in item.entries])


class LogWriter:
    """Writes a `DiskLog`. The methods and callbacks are called on the event loop's thread.

    `on_persisted(number)` reports that everything up to this number is on disk. `on_error` is called with
    KvError(DISK_FULL) when the disk is full, and later `on_recovered()` when it is not full any more. After any other
    error the writer has ended.
    """

    def __init__(
        self,
        log: DiskLog,
        loop: asyncio.AbstractEventLoop,
        *,
        on_persisted: Callable[[int], None],
        on_error: Callable[[Exception], None],
        on_recovered: Callable[[], None],
        name: str = "log-writer",
        threads: Threads = SYSTEM_THREADS,
        monotonic: Callable[[], float] = time.monotonic,
    ) -> None:
        self._log = log
        self._loop = loop
        self._on_persisted = on_persisted
        self._on_error = on_error
        self._on_recovered = on_recovered
        self._monotonic = monotonic
        self._queue: Queue[_Item] = threads.queue()
        self._deferred: _Item | None = None
        """An item that waits until the current batch is written. Only used on the writer's thread."""
        self._may_compact_to = 0
        """The highest index of all requested compactions. The writer's thread uses it when the disk is full."""
        self._in_state_to = 0
        """Like `_may_compact_to`, but the log on the disk may still have other entries at these indexes."""
        self._is_held = False
        self._refused = False
        self._unfinished = 0
        """Items that the thread has not completed yet. Only used on the event loop's thread."""
        self._slow_until = 0.0
        """Until then (monotonic) `append_and_wait` does not wait, because the disk was slow."""
        self._done: Queue[tuple[int, int]] = threads.queue()
        """For each batch that the thread has completed: the count of items, and the Ready number of the last append, or
        0 after a compaction."""
        self._awaited = False
        """The event loop's thread waits for `_done`, so it need not be woken."""
        self.writing_since: float | None = None
        """When (monotonic) the thread began the write that is in progress."""
        self.writing_bytes = 0
        """The size of the write that is in progress."""
        self._stopping = threads.event()
        self._failed: Exception | None = None
        self.durations = Durations()
        """How long it took to write records to the log and to sync them."""
        self._thread = threads.start(name, self._run)

    # -- on the event loop's thread -----------------------------------------------------------------------------------

    def append(
        self,
        number: int,
        hard_state: HardState | None,
        entries: Sequence[Entry],
        snapshot: SnapshotMeta | None = None,
    ) -> None:
        """Write a Ready in the background. A snapshot replaces all earlier entries.

        The state of the snapshot must be on disk already. Otherwise the state could lack entries after a crash.
        """
        if snapshot is not None:
            self._in_state_to = snapshot.index
        self._put(_Append(number, hard_state, entries, snapshot))

    def append_and_wait(self, number: int, hard_state: HardState | None, entries: Sequence[Entry]) -> bool:
        """Like `append`, but block the event loop for a moment if the write is probably fast. Return True when it is on
        disk; then `on_persisted` is not called for it.

        A write is probably fast when the thread is idle, the entries are small, and the last writes were fast. Waiting
        is cheaper than waking the event loop, which would also compete with the thread for the interpreter lock. The
        caller never writes itself, because any sync may take seconds.
        """
        item = _Append(number, hard_state, entries, None)
        if (
            self._unfinished
            or sum([len(entry.data) for entry in entries]) > THRESHOLDS.log_wait_bytes
            or self._monotonic() < self._slow_until
        ):
            self._put(item)
            return False
        self._awaited = True
        try:
            self._put(item)
            self._done.get(timeout=WAIT_SECONDS)
        except Empty:
            self._slow_until = self._monotonic() + SLOW_PAUSE_SECONDS
            self._loop.call_soon(self._collect)  # the thread may finish before `_awaited` is reset
            return False
        finally:
            self._awaited = False
        self._unfinished -= 1
        return True

    def compact(self, to_index: int) -> None:
        """Compact the log in the background. The state on disk must contain the entry `to_index`."""
        self._may_compact_to = max(self._may_compact_to, to_index)
        self._put(_Compact(to_index))

    def compact_unwritten(self, to_index: int) -> None:
        """Like `compact`, for committed entries that may still wait in the queue."""
        self._in_state_to = to_index
        self._put(_Compact(to_index))

    @asynccontextmanager
    async def held(self) -> AsyncIterator[None]:
        """Within this block, a write that the disk has refused is not repeated."""
        self._is_held = True
        try:
            while self._refused and self.writing_since is not None:  # noqa: ASYNC110  # there is no event
                await asyncio.sleep(WAIT_SECONDS)
            yield
        finally:
            self._is_held = False

    def discard_unreadable(self, to_index: int) -> None:
        """Like `compact`, for `DiskLog.discard_unreadable`."""
        self._put(_Compact(to_index, discards_unreadable=True))

    @property
    def failed(self) -> Exception | None:
        """The error that ended the writer, or None."""
        return self._failed

    def stop(self) -> None:
        """Write everything that is queued, and wait until the thread has ended. The log stays open.

        On a full disk, the thread tries only once. This method may be called repeatedly.
        """
        if not self._stopping.is_set():
            self._stopping.set()
            self._queue.put(_Stop())
        self._thread.join()

    def _put(self, item: _Item) -> None:
        if self._stopping.is_set():
            raise RuntimeError("the log writer is stopping")
        self._unfinished += 1
        self._queue.put(item)

    def _collect(self) -> None:
        """Handle the items that the thread has completed."""
        while not self._done.empty():
            items, persisted = self._done.get_nowait()
            self._unfinished -= items
            if persisted:
                self._on_persisted(persisted)

    # -- on the writer's thread ---------------------------------------------------------------------------------------

    def _run(self) -> None:
        try:
            while self._turn():
                pass
        except KvError as error:
            if error.fault is not Fault.DISK_FULL or not self._stopping.is_set():
                self._fail(error)
        except Exception as error:
            self._fail(error)

    def _fail(self, error: Exception) -> None:
        logger.error("the log cannot be written; its writer ends", exc_info=error)
        self._failed = error
        post(self._loop, self._on_error, error)

    def _turn(self) -> bool:
        """Write a batch of appends, or compact the log. Return False after `stop`."""
        item, self._deferred = self._deferred or self._queue.get(), None
        match item:
            case _Append():
                batch = self._gather(item)
                self._persist(batch)
                self._report(batch.items, batch.number)
            case _Compact(to_index, discards_unreadable):
                if discards_unreadable:
                    self._log.discard_unreadable(to_index)
                elif (step := self._log.compaction_step(to_index)) < to_index:
                    # Removing gigabytes of files takes seconds, for which appends must not wait.
                    self._log.compact(step)
                    self._queue.put(item)
                    return True
                else:
                    self._log.compact(to_index)
                self._report(1, 0)
            case _Stop():
                return False
        return True

    def _report(self, items: int, persisted: int) -> None:
        self._done.put((items, persisted))
        if not self._awaited:
            post(self._loop, self._collect)

    def _gather(self, first: _Append) -> _Batch:
        batch = _Batch()
        batch.add(first)
        while not self._queue.empty():
            item = self._queue.get_nowait()
            if not isinstance(item, _Append) or not batch.takes(item):
                self._deferred = item
                break
            batch.add(item)
        return batch

    def _free_space(self) -> bool:
        """On a full disk, do the compactions that wait in the queue. Return whether there was one."""
        committed = min(self._in_state_to, self._log.written_commit)
        to_index = min(max(self._may_compact_to, committed), self._log.last_index())
        if to_index < self._log.first_index():
            return False
        self._log.compact(to_index)
        return True

    def _skip_entries_in_state(self, batch: _Batch) -> None:
        """Do not write the committed entries that a compaction would remove at once, because they may not fit."""
        if self._in_state_to > self._log.last_index() and batch.entries and batch.hard_state and not batch.snapshot:
            index, first = min(self._in_state_to, batch.hard_state.commit), batch.entries[0].index
            if index > self._log.last_index() and first <= index <= batch.entries[-1].index:
                batch.snapshot = SnapshotMeta(index, batch.entries[index - first].term)

    def _persist(self, batch: _Batch) -> None:
        """Write a batch, and repeat this until the disk is no longer full."""
        backoff = Backoff(FIRST_PAUSE_SECONDS, MAX_PAUSE_SECONDS)
        self.writing_bytes = batch.size_bytes
        while True:
            last_chance = self._stopping.is_set()
            began = self.writing_since = self._monotonic()
            if self._refused and self._is_held and not last_chance:
                self.writing_since = None
                self._stopping.wait(FIRST_PAUSE_SECONDS)
                continue
            self._skip_entries_in_state(batch)
            try:
                self._log.persist(batch.hard_state, batch.entries, snapshot=batch.snapshot)
            except KvError as error:
                if error.fault is not Fault.DISK_FULL:
                    raise
                if not self._refused:
                    self._refused = True
                    logger.warning("the log waits until the disk accepts writes: %s", error.message)
                    post(self._loop, self._on_error, error)
                if last_chance:
                    raise
                if self._free_space():
                    continue
            else:
                self.durations.observe(int((self._monotonic() - began) * 1e9))
                if self._refused:
                    self._refused = False
                    logger.warning("the disk accepts writes to the log again")
                    post(self._loop, self._on_recovered)
                return
            finally:
                self.writing_since = None
            self._stopping.wait(backoff.next_pause())
