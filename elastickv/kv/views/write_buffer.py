"""Committed changes that wait in memory until more changes for the same pages of the engine have arrived.

A B+ tree writes a whole page for each key, unless several keys of a commit share the page. So the larger the state, the
more changes must be collected. One dict of that size would block the event loop whenever it grows, is sorted, copied
or freed. The buffer therefore consists of *blocks*, each a layer with a few thousand neighboring keys.

`runtime.disk.flushing` adds the frozen layer to the buffer, and writes and removes the oldest blocks. It is the only
writer. Readers see no change by this, because the frozen layer hides what is being added, and a block is removed only
after the engine has it. See docs/decisions/0108-write-buffer.md.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterator
from typing import Final, Protocol

from elastickv.kv.views.layers import ENTRY_OVERHEAD, Layer, Puts
from elastickv.kv.views.merging import Pair, Scan, merged
from elastickv.storage.deleted_ranges import DeletedRanges
from elastickv.thresholds import THRESHOLDS

_FREED_AT_ONCE: Final = 4
_SAMPLES: Final = 64


class EngineReader(Protocol):
    """The methods of `storage.engine.Engine` that the view uses."""

    def get(self, key: bytes) -> bytes | None: ...

    def scan(self, start: bytes, end: bytes, *, reverse: bool = False) -> Iterator[tuple[bytes, bytes]]: ...


class Block(Layer):
    """The changes of the keys from `start` up to the start of the next block. It has no deleted ranges."""

    __slots__ = ("deleted", "shared", "since", "start")

    def __init__(self, start: bytes) -> None:
        super().__init__()
        self.start = start
        self.since = 0
        """The block's changes are from log entries after this index."""
        self.deleted = 0
        """How many of the block's changes are deletions."""
        self.shared = False
        """A copy of the buffer has or had the same `puts`."""

    def put(self, key: bytes, value: bytes | None) -> None:
        puts = self.puts
        if key not in puts:
            self.size_bytes += len(key) + ENTRY_OVERHEAD
        elif (old := puts[key]) is None:
            self.deleted -= 1
        else:
            self.size_bytes -= len(old)
        if value is None:
            self.deleted += 1
        else:
            self.size_bytes += len(value)
        if self.gaps:
            self.merge_parts({key: value}, [])
        else:
            puts[key] = value

    def halves(self) -> list[Block]:
        keys = list(self.puts)
        sample = sorted(keys[:: len(keys) // _SAMPLES + 1])
        middle = sample[len(sample) // 2]
        lower, upper = Block(self.start), Block(middle)
        lower.since = upper.since = self.since
        for key, value in self.puts.items():
            (lower if key < middle else upper).put(key, value)
        return [lower, upper]


class WriteBuffer:
    """The buffer together with the engine beneath it."""

    def __init__(self, flushed: EngineReader, scan: Scan | None = None) -> None:
        """`scan` replaces that of the engine."""
        self._get = flushed.get
        self._scan: Scan = flushed.scan if scan is None else scan
        self.blocks: list[Block] = []
        """Sorted by key; the first block starts at b"". Scans hold this list, so it is never changed."""
        self._starts: list[bytes] = []
        self.size_bytes = 0
        """The approximate memory that the blocks use."""
        self.key_count = 0
        self._original: WriteBuffer | None = None
        self._copies: set[WriteBuffer] = set()
        self._released: list[Puts] = []

    @property
    def data_bytes(self) -> int:
        """The size of the keys and values."""
        return self.size_bytes - ENTRY_OVERHEAD * self.key_count

    # reading

    def get(self, key: bytes) -> bytes | None:
        if self.key_count:
            puts = self.blocks[bisect_right(self._starts, key) - 1].puts
            if key in puts:
                return puts[key]
        return self._get(key)

    def holds(self, key: bytes) -> bool:
        """Whether `get` answers without the engine."""
        return self.key_count > 0 and key in self.blocks[bisect_right(self._starts, key) - 1].puts

    def scan(self, start: bytes, end: bytes, *, reverse: bool = False) -> Iterator[Pair]:
        if not self.key_count or (end and end <= start):
            return self._scan(start, end, reverse=reverse)
        return self._scan_blocks(self.blocks, self._numbers(start, end), start, end, reverse)

    def _numbers(self, start: bytes, end: bytes) -> range:
        starts = self._starts
        return range(max(bisect_right(starts, start) - 1, 0), bisect_left(starts, end) if end else len(starts))

    def _scan_blocks(
        self, blocks: list[Block], numbers: range, start: bytes, end: bytes, reverse: bool
    ) -> Iterator[Pair]:
        for number in numbers[::-1] if reverse else numbers:
            block = blocks[number]
            low = max(start, block.start)
            high = end if number == numbers[-1] else blocks[number + 1].start
            flushed = self._scan(low, high, reverse=reverse)
            if block.puts:
                yield from merged([block], flushed, low, high, _ignore, reverse=reverse, scan_flushed=self._scan)
            else:
                yield from flushed

    def over(self, flushed: Iterator[Pair], start: bytes = b"") -> Iterator[Pair]:
        """Like a scan of all keys from `start` on, but with these pairs of the engine."""
        blocks = self.blocks
        if not blocks:
            return flushed
        return _over(blocks[self._numbers(start, b"").start :], flushed, start)

    def overlapping(self, ranges: list[tuple[bytes, bytes]]) -> list[Block]:
        """Return the blocks that have changes and may have keys in these ranges."""
        numbers: set[int] = set()
        for start, end in ranges:
            numbers.update(self._numbers(start, end))
        return [self.blocks[number] for number in sorted(numbers) if self.blocks[number].puts]

    # writing

    def add(self, puts: Puts, since: int, most_keys: int) -> Iterator[None]:
        """Add changes from log entries after `since`. Blocks with more than `most_keys` are split. Yields when it has
        worked for a millisecond or two."""
        if not self.blocks:
            self._use([Block(b"")])
        work = 0
        for key, value in puts.items():
            work += self._put(key, value, since, most_keys)
            if work >= THRESHOLDS.buffer_step_keys:
                work = 0
                yield

    def _put(self, key: bytes, value: bytes | None, since: int, most_keys: int) -> int:
        """Add one change to its block. Return the cost as a number of keys, including copying and splitting."""
        work = 1
        block = self.blocks[bisect_right(self._starts, key) - 1]
        count, size = len(block.puts), block.size_bytes
        if not count:
            block.since = since
        if block.shared:
            block.shared = False
            if self._copies:
                block.puts = block.puts.copy()
                work += count // 4
        block.put(key, value)
        self.size_bytes += block.size_bytes - size
        self.key_count += len(block.puts) - count
        if len(block.puts) > most_keys:
            self._replace(block, block.halves())
            work += count
        return work

    def join_empty(self) -> None:
        """Join neighboring blocks without changes."""
        old = self.blocks
        blocks = [block for at, block in enumerate(old) if block.puts or not at or old[at - 1].puts]
        self._use(blocks if self.key_count else [])

    def remove(self, block: Block) -> None:
        """Forget the changes of a block, because the engine has them. Its bounds stay, for the next changes."""
        self.size_bytes -= block.size_bytes
        self.key_count -= len(block.puts)
        self._replace(block, [Block(block.start)])

    def discard(self, deleted: DeletedRanges) -> Iterator[None]:
        """Forget the changes of keys that a newer entry has deleted. Yields after each block that it has searched."""
        for block in self.overlapping(deleted.ranges()):
            if any(map(deleted.has, block.puts)):
                rest = Block(block.start)
                rest.since = block.since
                for key, value in block.puts.items():
                    if not deleted.has(key):
                        rest.put(key, value)
                self.size_bytes += rest.size_bytes - block.size_bytes
                self.key_count += len(rest.puts) - len(block.puts)
                self._replace(block, [rest])
            yield

    def _replace(self, block: Block, others: list[Block]) -> None:
        at = bisect_left(self._starts, block.start)
        self._use(self.blocks[:at] + others + self.blocks[at + 1 :])

    def _use(self, blocks: list[Block]) -> None:
        self.blocks = blocks
        self._starts = [block.start for block in blocks]

    # copies

    def copy(self, flushed: EngineReader, scan: Scan | None = None) -> WriteBuffer:
        """Return the present changes above a fixed state of the engine. Another thread may read and must `close` it."""
        copy = WriteBuffer(flushed, scan)
        if not self.key_count:
            return copy
        blocks = []
        for block in self.blocks:
            block.shared = True
            twin = Block(block.start)
            twin.puts = block.puts
            blocks.append(twin)
        copy._use(blocks)
        copy.size_bytes, copy.key_count = self.size_bytes, self.key_count
        copy._original = self
        self._copies.add(copy)
        return copy

    def close(self) -> None:
        """Close a copy. Blocks that only the copy has are left to `free_some`, because freeing them at once takes too
        long."""
        original, self._original = self._original, None
        if original is not None:
            original._copies.discard(self)
            in_use = {id(block.puts) for block in original.blocks}
            original._released.extend([block.puts for block in self.blocks if id(block.puts) not in in_use])
            self.key_count = 0
            self._use([])

    def free_some(self) -> None:
        del self._released[-_FREED_AT_ONCE:]


def _ignore(_: int) -> None:
    """Replies never wait for a block."""


def _over(blocks: list[Block], flushed: Iterator[Pair], start: bytes) -> Iterator[Pair]:
    ahead = [next(flushed, None)]
    for number, block in enumerate(blocks, start=1):
        end = blocks[number].start if number < len(blocks) else b""
        low = max(start, block.start)
        yield from merged([block], _before(end, ahead, flushed), low, end, _ignore, reverse=False)


def _before(end: bytes, ahead: list[Pair | None], flushed: Iterator[Pair]) -> Iterator[Pair]:
    """Yield the pairs before `end`. `ahead` holds the pair that was taken from `flushed` last."""
    while (pair := ahead[0]) is not None and (not end or pair[0] < end):
        ahead[0] = next(flushed, None)
        yield pair
