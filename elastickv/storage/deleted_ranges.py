"""Ranges of keys that are deleted, but whose records are still in the file of the state.

From format version 7 on, the mark (`checksums`) has them before its JSON, and all readers skip them:

    4 <length of the keys:4> { <length:2> <start> <length:2> <end> } <JSON of `Applied`>

`state.erasing` removes their records. See docs/decisions/0152-deleted-ranges.md.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterable
from typing import Final

from elastickv.storage.checksums import ALL_KEYS

Range = tuple[bytes, bytes]
"""The keys with start <= key < end. An empty end is no limit."""

_TAG: Final = b"\4"


class DeletedRanges:
    """A set of keys that never changes."""

    def __init__(self, ranges: Iterable[Range] = ()) -> None:
        bounds: list[bytes] = []
        for start, end in sorted(ranges):
            limit = end or ALL_KEYS
            if bounds and start <= bounds[-1]:
                bounds[-1] = max(bounds[-1], limit)
            elif start < limit:
                bounds += (start, limit)
        self._bounds = bounds
        self.count = len(bounds) // 2

    def ranges(self) -> list[Range]:
        """Return the ranges in order. None of them touches another."""
        return _paired(self._bounds)

    def has(self, key: bytes) -> bool:
        return bisect_right(self._bounds, key) % 2 == 1

    def overlaps(self, start: bytes, end: bytes) -> bool:
        first = bisect_right(self._bounds, start)
        return first % 2 == 1 or first < bisect_left(self._bounds, end or ALL_KEYS)

    def outside(self, start: bytes, end: bytes) -> list[Range]:
        """Return the parts of a range that are not deleted, in order."""
        bounds, limit = self._bounds, end or ALL_KEYS
        if limit <= start:
            return []
        first, last = bisect_right(bounds, start), bisect_left(bounds, limit)
        return _paired(([] if first % 2 else [start]) + bounds[first:last] + ([] if last % 2 else [limit]))

    def without(self, keys: Iterable[bytes]) -> DeletedRanges:
        """Return the ranges without these keys, which are written again."""
        written = DeletedRanges([(key, key + b"\0") for key in keys if self.has(key)])
        if not written.count:
            return self
        return DeletedRanges([part for start, end in self.ranges() for part in written.outside(start, end)])


def _paired(bounds: list[bytes]) -> list[Range]:
    return [(bounds[at], b"" if bounds[at + 1] == ALL_KEYS else bounds[at + 1]) for at in range(0, len(bounds), 2)]


NONE_DELETED: Final = DeletedRanges()


def join_deleted(ranges: list[Range], applied: bytes) -> bytes:
    """Put the ranges before the JSON of `Applied`."""
    if not ranges:
        return applied
    keys = b"".join([len(start).to_bytes(2) + start + len(end).to_bytes(2) + end for start, end in ranges])
    return _TAG + len(keys).to_bytes(4) + keys + applied


def split_deleted(data: bytes) -> tuple[list[Range], bytes]:
    """Return the ranges and the JSON. The checksum of the mark must have been tested."""
    if not data.startswith(_TAG):
        return [], data
    keys, at, end = [], 5, 5 + int.from_bytes(data[1:5])
    while at < end:
        after = at + 2 + int.from_bytes(data[at : at + 2])
        keys.append(data[at + 2 : after])
        at = after
    return list(zip(keys[::2], keys[1::2], strict=True)), data[end:]
