"""Sorts more records than fit in memory: sorted runs go to a scratch file, and are merged while they are read."""

from __future__ import annotations

import heapq
import marshal
from bisect import bisect_left, bisect_right
from collections import deque
from collections.abc import Iterable, Iterator
from itertools import chain, dropwhile
from math import isqrt
from operator import itemgetter
from typing import Final, TypeVar

from elastickv.marks import reached
from elastickv.storage.io.bulk import Place, Scratch
from elastickv.thresholds import THRESHOLDS

Pair = tuple[bytes, bytes]
_Record = tuple[bytes, bytes | tuple[int, ...]]
"""A key with its value, or with the `Place` of a large value."""
_R = TypeVar("_R", bound=_Record)

_PAIR_OVERHEAD_BYTES: Final = 130
_PIECE_PAIRS: Final = 4096
"""Sorting more at once would keep the interpreter from the event loop for too long."""
_COPIES_WHILE_READ: Final = 2
"""The next records may be as large as the last ones, and their reader needs memory, too."""
_LEAST_SHARE_PAIRS: Final = 8
_MOST_BLOCKS_IN_RUN: Final = 512
_LEAST_BLOCKS_IN_RUN: Final = 32
_KEY: Final = itemgetter(0)
"""Keys compare faster than the pairs that begin with them."""


class Sorter:
    """The methods raise the errors of `Scratch`."""

    def __init__(self, scratch: Scratch, expected_bytes: int) -> None:
        """The merge holds one block of each run. So the runs grow with the square root of the data, once smaller blocks
        would slow the disk down: 48 MB of memory are enough for 24 GB, and 100 GB need 100 MB."""
        self.size_bytes = 0
        """The size of all keys and values."""
        self._scratch = scratch
        memory = THRESHOLDS.sort_memory_bytes
        fitting = min(memory * memory // max(expected_bytes, 1), memory // _LEAST_BLOCKS_IN_RUN)
        self._block_bytes = max(fitting, memory // _MOST_BLOCKS_IN_RUN, 1)
        self._run_bytes = max(memory, isqrt(expected_bytes * self._block_bytes))
        self._pieces: list[list[Pair]] = [[]]
        self._held_bytes = 0
        self._runs: list[list[Place]] = []

    def add(self, pairs: list[Pair]) -> None:
        """Pairs with the same key come out in any order."""
        size = sum(map(len, chain.from_iterable(pairs)))
        self.size_bytes += size
        self._held_bytes += size + _PAIR_OVERHEAD_BYTES * len(pairs)
        piece = self._pieces[-1]
        piece += pairs
        if self._held_bytes + _COPIES_WHILE_READ * size > self._run_bytes:
            self._write_run()
        elif len(piece) >= _PIECE_PAIRS:
            piece.sort(key=_KEY)
            self._pieces.append([])

    def _take_held(self) -> Iterator[Pair]:
        pieces, self._pieces, self._held_bytes = self._pieces, [[]], 0
        pieces[-1].sort(key=_KEY)
        return chain.from_iterable(_merged([iter([piece]) for piece in pieces if piece]))

    def _write_run(self) -> None:
        reached("records are sorted in a scratch file")
        scratch, block_bytes = self._scratch, self._block_bytes
        places, size = [], 0
        block: list[_Record] = []
        for pair in self._take_held():
            key, value = pair
            if len(value) > block_bytes:
                block.append((key, tuple(scratch.append(value))))
                size += len(key) + _PAIR_OVERHEAD_BYTES
            else:
                block.append(pair)
                size += len(key) + len(value) + _PAIR_OVERHEAD_BYTES
            if size >= block_bytes:
                places.append(scratch.append(marshal.dumps(block)))
                block, size = [], 0
        if block:
            places.append(scratch.append(marshal.dumps(block)))
        self._runs.append(places)

    def sorted(self) -> Iterator[Pair]:
        """Return all pairs in the order of their keys."""
        if not self._runs:
            return self._take_held()
        self._write_run()
        runs, self._runs = self._runs, []
        return self._merge(runs)

    def save(self) -> Place:
        """Write all pairs to the scratch file. Any sorter with that file can then read them with `reopen`."""
        self._write_run()
        runs, self._runs = self._runs, []
        return self._scratch.append(marshal.dumps([list(map(tuple, run)) for run in runs]))

    def reopen(self, saved: Place, start: bytes) -> Iterator[Pair]:
        """Return the saved pairs from the key `start` on, in order."""

        def last_key(place: Place) -> bytes:
            block: list[_Record] = marshal.loads(self._scratch.read(place))
            return block[-1][0]

        runs = [[Place(*place) for place in run] for run in marshal.loads(self._scratch.read(saved))]
        if not start:
            return self._merge(runs)
        pairs = self._merge([run[bisect_left(run, start, key=last_key) :] for run in runs])
        return dropwhile(lambda pair: pair[0] < start, pairs)

    def _merge(self, runs: list[list[Place]]) -> Iterator[Pair]:
        upcoming: list[tuple[bytes, Place]] = []
        return self._with_values(
            chain.from_iterable(_merged([self._blocks(deque(run), upcoming) for run in runs if run]))
        )

    def _blocks(self, places: deque[Place], upcoming: list[tuple[bytes, Place]]) -> Iterator[list[_Record]]:
        """Yield the blocks of a run. `upcoming` is a heap with the next block of each run, by the key after which the
        merge needs that block."""
        while places:
            block: list[_Record] = marshal.loads(self._scratch.read(places.popleft()))
            if places:
                heapq.heappush(upcoming, (block[-1][0], places[0]))
            if upcoming:
                self._scratch.read_ahead(upcoming[0][1])
            yield block
            if places:
                heapq.heappop(upcoming)

    def _with_values(self, records: Iterable[_Record]) -> Iterator[Pair]:
        for key, value in records:
            yield key, value if isinstance(value, bytes) else self._scratch.read(Place(*value))


def _merged(sources: list[Iterator[list[_R]]]) -> Iterator[list[_R]]:
    """Merge sources of sorted blocks, none of which is empty, and empty the blocks. `list.sort` merges a few thousand
    records at a time, because it is several times as fast as `heapq.merge`."""
    blocks = [next(source) for source in sources]
    waiting = sorted([(block[0][0], number) for number, block in enumerate(blocks)])
    share = max(_PIECE_PAIRS // max(len(sources), 1), _LEAST_SHARE_PAIRS)
    while waiting:
        numbers: list[int] = []
        last_key = b""
        while waiting and (not numbers or waiting[0][0] <= last_key):
            number = heapq.heappop(waiting)[1]
            key = blocks[number][min(share, len(blocks[number])) - 1][0]
            last_key = min(last_key, key) if numbers else key
            numbers.append(number)
        records: list[_R] = []
        for number in numbers:
            block = blocks[number]
            count = bisect_right(block, last_key, 0, min(share, len(block)), key=_KEY)
            records += block[:count]
            del block[:count]
            if not block:
                block = blocks[number] = next(sources[number], block)
            if block:
                heapq.heappush(waiting, (block[0][0], number))
        records.sort(key=_KEY)
        yield records
