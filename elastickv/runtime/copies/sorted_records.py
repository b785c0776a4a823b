"""Reads the records of a database file in the order of its pages, and returns them in the order of their keys.

Compressed records are sorted as they are, so the scratch file is no larger than the data in the database file.
"""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator, Sequence
from contextlib import closing
from typing import Final, NamedTuple, Protocol

from elastickv.kv.views.layers import Layer, Puts
from elastickv.kv.views.merging import Pair, merged
from elastickv.long_work import Work
from elastickv.runtime.copies.encoded import Encoded, encode, take_step
from elastickv.storage.compression.frames import Dictionaries, Dictionary, length_of
from elastickv.storage.io.bulk import BulkThrottle, Place, Scratch
from elastickv.storage.io.sorting import Sorter
from elastickv.storage.pages.tree_in_file import TreeInFile
from elastickv.thresholds import THRESHOLDS

_TAG_BYTES: Final = 16
"""So many random bytes stand before each compressed record while it is sorted. No value begins with them."""

Changes = tuple[Puts, list[tuple[bytes, bytes]]]
"""Written keys, and the ranges that were deleted before them."""


class Sorting(Protocol):
    """The methods raise Corruption, OSError and KvError."""

    @property
    def scratch_bytes(self) -> int: ...

    def read(self, tree: TreeInFile, start: bytes, work: Work) -> int:
        """Read the records from the key `start` on, and return their size. Afterwards, the file is not needed."""

    def steps(self, changes: Iterable[Changes]) -> Iterator[Encoded]:
        """Return those records as they are after the changes, which begin with the oldest, and are taken at once."""

    def close(self) -> None: ...


class Saved(NamedTuple):
    """Sorted records in a scratch file."""

    runs: Place
    tag: bytes
    dictionaries: Sequence[bytes] | None


class SortedRecords:
    """Implements `Sorting` on the caller's thread."""

    def __init__(self, throttle: BulkThrottle, scratch: Scratch | None = None) -> None:
        self._throttle = throttle
        self._scratch = scratch
        self._start = b""
        self._pairs: Iterator[Pair] = iter(())

    @property
    def scratch_bytes(self) -> int:
        return 0 if self._scratch is None else self._scratch.size_bytes

    def read(self, tree: TreeInFile, start: bytes, work: Work) -> int:
        tag = os.urandom(_TAG_BYTES)
        sorter, size_bytes = self._sort(tree, start, work, tag)
        self._start, self._pairs = start, _unpacked(sorter.sorted(), tag, tree.dictionaries)
        return size_bytes

    def read_and_save(self, tree: TreeInFile, start: bytes, work: Work) -> tuple[Saved, int]:
        """Like `read`, but leave the records to `reopen`, which another process with the scratch file may call."""
        tag = os.urandom(_TAG_BYTES)
        sorter, size_bytes = self._sort(tree, start, work, tag)
        return Saved(sorter.save(), tag, tree.dictionaries), size_bytes

    def reopen(self, saved: Saved, start: bytes) -> None:
        assert self._scratch is not None
        pairs = Sorter(self._scratch, 0).reopen(saved.runs, start)
        self._start, self._pairs = start, _unpacked(pairs, saved.tag, saved.dictionaries)

    def _sort(self, tree: TreeInFile, start: bytes, work: Work, tag: bytes) -> tuple[Sorter, int]:
        self._scratch = self._scratch or Scratch(tree.file.parent, self._throttle)
        sorter, saved_bytes = Sorter(self._scratch, tree.used_bytes), 0
        with closing(tree.records(self._throttle, work, tag.__add__)) as pages:
            for page in pages:
                pairs = [pair for pair in page if pair[0] >= start] if start else page
                sorter.add(pairs)
                if tree.dictionaries is not None:
                    saved_bytes += sum([length_of(value) - len(value) for _, value in pairs if value.startswith(tag)])
                pairs.clear()  # the generators still refer to the list while they read the next large value
        return sorter, sorter.size_bytes + saved_bytes

    def steps(self, changes: Iterable[Changes]) -> Iterator[Encoded]:
        newer = Layer()
        for puts, ranges in changes:
            self._throttle.pause()
            newer.merge_parts(puts, ranges)
            newer.keys()  # sorts the new keys; sorting all of them at the end would block the event loop
        return self._encoded(merged([newer], self._pairs, self._start, b"", lambda _: None, reverse=False))

    def _encoded(self, pairs: Iterator[Pair]) -> Iterator[Encoded]:
        while step := take_step(pairs, THRESHOLDS.past_step_pairs):
            yield encode(step)
            self._throttle.pause()

    def close(self) -> None:
        self._pairs = iter(())
        if self._scratch is not None:
            self._scratch.close()


def _unpacked(pairs: Iterator[Pair], tag: bytes, dictionaries: Sequence[bytes] | None) -> Iterator[Pair]:
    if dictionaries is None:
        return pairs
    unpack = Dictionaries(map(Dictionary, dictionaries)).unpack
    return ((key, unpack(value[_TAG_BYTES:]) if value.startswith(tag) else value) for key, value in pairs)
