"""Merges the changes of a long log into the records of a backup, so that a restore reads and writes only in order.

Applied one after the other, each change would need a read of the disk once the data exceed the memory. Instead, the
changes are sorted by their keys (`storage.io.sorting`). The log is cut into numbered *layers*, and for each key, the
change of the newest layer counts. A deleted range is sorted by its start, and hides the records of older layers.
"""

from __future__ import annotations

import heapq
import shutil
import threading
from collections.abc import Iterable, Iterator
from itertools import groupby
from math import inf
from operator import itemgetter
from pathlib import Path
from typing import Final

from elastickv.kv.views.layers import Layer
from elastickv.storage.checksums import ALL_KEYS
from elastickv.storage.deleted_ranges import DeletedRanges
from elastickv.storage.io.bulk import BulkThrottle, Scratch
from elastickv.storage.io.sorting import Pair, Sorter
from elastickv.thresholds import THRESHOLDS

_EXPECTED_SORT_MEMORIES: Final = 512
"""The size of the log is unknown. Expecting 24 GB gives the sorter the smallest blocks that keep a disk fast."""
_FREE_SPACE_SHARE: Final = 3
"""The restored data need the rest of the free space. Their size is unknown, and the log may be much larger."""
_RANGE: Final = 0
_DELETION: Final = 1
_PUT: Final = 2
"""The kinds of changes, in the order in which they happen within a layer."""
_RANK_BYTES: Final = 8
"""A sorted value begins with its *rank*: the number of its layer, and its kind. A value or a range's end follows."""
_END: Final = (ALL_KEYS, None, b"")


class LogChanges:
    """The methods raise OSError. Call `close` at the end."""

    def __init__(self, directory: Path) -> None:
        """What does not fit in memory goes to a file without a name in this directory."""
        self._scratch = Scratch(directory, BulkThrottle(threading.Event(), inf, inf))
        self._sorter = Sorter(self._scratch, _EXPECTED_SORT_MEMORIES * THRESHOLDS.sort_memory_bytes)
        self._most_bytes = shutil.disk_usage(directory).free // _FREE_SPACE_SHARE
        self._layers = 0
        self.merged_bytes = 0
        """How much of `size_bytes` `merged_into` has passed."""

    @property
    def size_bytes(self) -> int:
        return self._sorter.size_bytes

    @property
    def is_full(self) -> bool:
        return self.size_bytes > self._most_bytes

    def add(self, layer: Layer) -> None:
        """Add changes that are newer than all before."""
        self._layers += 1
        of_range, deletion, put = [
            (self._layers << 8 | kind).to_bytes(_RANK_BYTES) for kind in (_RANGE, _DELETION, _PUT)
        ]
        self._sorter.add([(start, of_range + end) for start, end in DeletedRanges(layer.ranges).ranges()])
        self._sorter.add([(key, deletion if value is None else put + value) for key, value in layer.puts.items()])

    def merged_into(self, blocks: Iterable[list[Pair]]) -> Iterator[list[Pair]]:
        """Yield the sorted records of these blocks as they are after all changes. The blocks get new bounds."""
        changes, hidden_until = self._newest(), b""
        changed_key, value, hides_until = next(changes, _END)
        merged: list[Pair] = []
        full_at = THRESHOLDS.backup_block_bytes
        for block in _with_end(blocks):
            for pair in block:
                key, is_replaced = pair[0], False
                while changed_key <= key and changed_key is not ALL_KEYS:
                    if value is not None:
                        merged.append((changed_key, value))
                    is_replaced, hidden_until = changed_key == key, hides_until
                    changed_key, value, hides_until = next(changes, _END)
                    if self.merged_bytes >= full_at:
                        yield merged
                        merged, full_at = [], self.merged_bytes + THRESHOLDS.backup_block_bytes
                if not is_replaced and hidden_until <= key and key is not ALL_KEYS:
                    merged.append(pair)
            yield merged
            merged = []

    def _newest(self) -> Iterator[tuple[bytes, bytes | None, bytes]]:
        """Yield each changed key, its last value, and up to which key the ranges so far hide the backup."""
        ranges: list[tuple[int, bytes]] = []  # a heap of the negated rank and the end, so the newest is first
        hidden_until = b""
        for key, group in groupby(self._sorter.sorted(), itemgetter(0)):
            while ranges and ranges[0][1] <= key:
                heapq.heappop(ranges)
            newest_rank, newest = 0, b""
            for _, change in group:
                self.merged_bytes += len(key) + len(change)
                rank = int.from_bytes(change[:_RANK_BYTES])
                if rank & 0xFF == _RANGE:
                    end = change[_RANK_BYTES:] or ALL_KEYS
                    hidden_until = max(hidden_until, end)
                    if not ranges or -rank < ranges[0][0] or ranges[0][1] < end:
                        heapq.heappush(ranges, (-rank, end))
                elif rank > newest_rank:
                    newest_rank, newest = rank, change
            exists = newest_rank & 0xFF == _PUT and not (ranges and -ranges[0][0] > newest_rank)
            yield key, newest[_RANK_BYTES:] if exists else None, hidden_until

    def close(self) -> None:
        self._scratch.close()


def _with_end(blocks: Iterable[list[Pair]]) -> Iterator[list[Pair]]:
    yield from blocks
    yield [(ALL_KEYS, b"")]
