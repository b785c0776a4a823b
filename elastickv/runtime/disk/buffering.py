"""Decides how many changes wait in the write buffer (`views.write_buffer`), and which of its blocks are written next.

The oldest blocks are written first. So the flushes go round the keys, and each block has collected twice as many
changes as the average one when its turn comes.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import chain, islice
from operator import attrgetter
from typing import Final

from elastickv.errors import KvError
from elastickv.kv.views.layers import Layer, Puts
from elastickv.kv.views.write_buffer import Block
from elastickv.runtime.disk.space import DiskSpace
from elastickv.runtime.replica import Replica
from elastickv.storage.deleted_ranges import DeletedRanges
from elastickv.storage.engine import Applied, ErasingStep, WriteBatch
from elastickv.thresholds import THRESHOLDS

_STATE_SHARE: Final = 2
"""The buffer may grow to half of the state's size. Then writing a small change to the state costs about
twice the change's size."""
_DISK_SHARE: Final = 4
"""The buffer may take a quarter of the spare disk space, because its changes need space in the log and then
in the state."""
_OVERDUE_SHARE: Final = 8
"""When the log is too long, one flush writes only an eighth of the blocks to shorten it, so that new
changes do not pile up."""
_SAMPLES: Final = 64
"""How many keys of a sorted piece are examined to find the boundaries of the chunks."""


@dataclass(frozen=True, slots=True)
class Point:
    """The end of a frozen layer, and so the beginning of the next one."""

    mark: Applied
    logged_bytes: int
    """The size of all log entries up to `mark`."""


class Buffering:
    def __init__(self, replica: Replica) -> None:
        self._replica = replica
        self.limit = 0
        """How large the changes in memory may become, if they are buffered; otherwise 0."""
        self.end = Point(replica.engine.applied(), 0)
        """The state and the buffer together have all changes up to here."""
        self._layers: deque[tuple[Point, float]] = deque()
        """The starting point and time of each layer whose changes may still be in the buffer, oldest first."""

    def adapt(self, space: DiskSpace) -> None:
        """Set the limit according to the size of the state, and to what the disk and the APIs allow."""
        replica = self._replica
        settings = replica.settings
        grown = min(replica.engine.used_bytes() // _STATE_SHARE, settings.memtable_most_bytes)
        spare = min(room.free - 2 * room.reserve for room in space.rooms)
        limit = min(max(settings.memtable_bytes, grown), spare // _DISK_SHARE, replica.view.most_buffered)
        self.limit = limit if limit > settings.unbuffered_bytes and not space.scarce else 0

    @property
    def layer_bytes(self) -> int:
        """The size at which the applied layer is frozen. With a buffer it costs nothing to keep the layer so small that
        a scan sorts it in a few milliseconds."""
        settings = self._replica.settings
        return settings.unbuffered_bytes // 8 if self.limit else min(settings.memtable_bytes, settings.unbuffered_bytes)

    def expired(self, now: float, newer_since: float) -> bool:
        """Whether the oldest change has waited for too long. `newer_since` is when the applied layer began."""
        since = self._layers[0][1] if self._layers else newer_since
        return now - since >= self._replica.settings.buffer_seconds

    def begin_layer(self, began_at: float) -> int:
        """Note that the changes after `end` are added to the buffer, and return the index of `end`."""
        self._layers.append((self.end, began_at))
        return self.end.mark.index

    def take_replayed(self, end: Point, erasing: ErasingStep) -> bool:
        """Move the applied layer to the buffer at once, while the node starts and applies its log again. Otherwise the
        layer would become huge, and writes would wait for its flush. Return False if only a flush can do it."""
        replica = self._replica
        view, engine = replica.view, replica.engine
        layer, buffer = view.applied, view.buffer
        if layer.ranges:
            batch = WriteBatch(engine.applied(), {}, layer.ranges, view.format_version, erasing=erasing)
            try:
                unnoted = engine.write(batch)
            except KvError:
                return False  # the first flush tries again, and reports it
            engine.refresh()
            if unnoted or engine.must_erase:
                return False
            deque(buffer.discard(DeletedRanges(layer.ranges)), maxlen=0)
        since = self.begin_layer(replica.clock.monotonic())
        for _ in buffer.add(layer.puts, since, replica.settings.flush_chunk_keys):
            pass
        view.applied = Layer()
        self.end = end
        return True

    def due(self, newest: Point) -> tuple[list[Block], Applied]:
        """Return the blocks that are to be written, and the last entry that the state has completely after that."""
        replica = self._replica
        buffer = replica.view.buffer
        due, kept = [], []
        excess = buffer.size_bytes + self.layer_bytes - self.limit
        for block in buffer.blocks:
            # Scans would have to skip the deleted keys.
            if block.size_bytes > THRESHOLDS.commit_bytes or 4 * block.deleted > 3 * len(block.puts):
                due.append(block)
                excess -= block.size_bytes
            elif block.puts:
                kept.append(block)
        kept.sort(key=attrgetter("since"))
        points = {point.mark.index: point for point, _ in self._layers}
        for number, block in enumerate(kept):
            point = points[block.since]
            # A restart reads the log from the oldest change on.
            overdue = (
                newest.logged_bytes - point.logged_bytes > self.limit
                or newest.mark.index - block.since > replica.settings.buffer_entries
            )
            if excess <= 0 and not (overdue and number <= len(kept) // _OVERDUE_SHARE):
                return due, point.mark
            due.append(block)
            excess -= block.size_bytes
        return due, newest.mark

    def complete_mark(self) -> Applied:
        """Return the last entry that the state has completely, without the blocks that are in the buffer now."""
        marks = {point.mark.index: point.mark for point, _ in self._layers}
        waiting = [block.since for block in self._replica.view.buffer.blocks if block.puts]
        return marks[min(waiting)] if waiting else self.end.mark

    def reached(self, end: Point, flushed_index: int) -> None:
        """Note that a flush has ended, or that a snapshot has replaced the state."""
        self.end = end
        # After a flush that has failed in its last step, blocks may be noted as older than the state.
        oldest = min([flushed_index, *(block.since for block in self._replica.view.buffer.blocks if block.puts)])
        while self._layers and self._layers[0][0].mark.index < oldest:
            self._layers.popleft()


def commits_of(blocks: list[Block], keys: int) -> Iterator[list[Block]]:
    """Group the blocks, so that each group has about this many keys."""
    group: list[Block] = []
    count = size = 0
    for block in blocks:
        group.append(block)
        count += len(block.puts)
        size += block.size_bytes
        if count >= keys or size >= THRESHOLDS.commit_bytes:
            yield group
            group, count, size = [], 0, 0
    if group:
        yield group


def sorted_pieces(puts: Puts, size: int) -> Iterator[list[bytes]]:
    """Sort the keys of a layer, `size` keys at a time. Sorting all at once would block the event loop."""
    rest = iter(puts)
    while piece := sorted(islice(rest, size)):
        yield piece


def chunks_of(puts: Puts, pieces: list[list[bytes]], size: int) -> Iterator[Puts]:
    """Split a layer into chunks of about `size` neighboring keys, in key order. A chunk consists of the keys of all
    `sorted_pieces` between two boundaries."""
    distance = max(1, size // _SAMPLES)
    sample = sorted(chain.from_iterable(piece[::distance] for piece in pieces))
    begins = [0] * len(pieces)
    for stop in (*sample[size // distance :: size // distance], None):
        keys: list[bytes] = []
        for number, piece in enumerate(pieces):
            begin = begins[number]
            end = begins[number] = len(piece) if stop is None else bisect_left(piece, stop, begin)
            keys += piece[begin:end]
        keys.sort()
        if keys:
            yield dict(zip(keys, map(puts.__getitem__, keys), strict=True))
