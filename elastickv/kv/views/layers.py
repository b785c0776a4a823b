"""A layer of the view: a dict of writes and a list of deleted ranges. Keys are sorted only when a scan needs them.

A write costs one assignment to a dict. Scans need sorted keys, which the layer keeps in lists, one for each value of
the first bytes of the keys. A scan first distributes the new keys to the lists and then sorts only the lists that it
reads, so that a scan over a few records does not wait until a hundred thousand others are sorted. The new keys are the
last ones of the dict: dicts keep the order of insertion, and keys are never removed (a deleted key has the value None).
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right, insort
from itertools import chain, islice
from typing import Final

from elastickv.thresholds import THRESHOLDS

Puts = dict[bytes, bytes | None]

ENTRY_OVERHEAD: Final = 160
"""Approximate memory that a new key needs besides the bytes of the key and its value."""
_LARGEST_CACHED_SHARE: Final = 64
"""A record is not cached if it is larger than this fraction (1/64) of the cache."""
_REFUSED_CACHES: Final = 16
"""A full cache is cleared when it has been offered this many times its size, because other keys may be hot by then."""
_LABEL_BYTES: Final = 2
"""The first bytes of a key that select its list. They distinguish the kinds of records (see `kv.keyspace`)."""


class Layer:
    """The written keys (`puts`; None means deleted) and the deleted ranges (`ranges`), which hide older layers."""

    __slots__ = (
        "_distributed",
        "_offered_bytes",
        "_sorted",
        "_unsorted",
        "beneath",
        "gaps",
        "held_bytes",
        "logged_bytes",
        "puts",
        "ranges",
        "size_bytes",
    )

    def __init__(self) -> None:
        self.puts: Puts = {}
        self.ranges: list[tuple[bytes, bytes]] = []
        self.size_bytes = 0
        """Approximate size. Code that writes to the layer or merges into it keeps it up to date."""
        self.held_bytes = 0
        self.logged_bytes = 0
        """In the applied layer: its approximate memory, and the size of its log entries (see `state_machine`)."""
        self.beneath: dict[bytes, bytes | None] = {}
        """A cache of the flushed values, with None for missing keys. It is valid only for keys that this layer does not
        write. The flushed values cannot change while this is the lowest layer, because only this layer is flushed
        then."""
        self._offered_bytes = 0
        """The size of all records that were offered to `beneath` since it was empty."""
        self.gaps: list[bytes] = []
        """The start and the end of each range in which neither this layer nor an older one has a value, in order. Scans
        note long runs of deleted keys here, and jump over them later. Only for layers that are written by `merge`."""
        self._distributed = 0
        """How many keys of `puts` are in one of the lists below."""
        self._sorted: dict[bytes, list[bytes]] = {}
        """Sorted keys by their first bytes."""
        self._unsorted: dict[bytes, list[bytes]] = {}
        """Newer keys by their first bytes, to be added to the sorted ones."""

    def __bool__(self) -> bool:
        return bool(self.puts or self.ranges)

    def remember_beneath(self, key: bytes, value: bytes | None, cache_bytes: int) -> None:
        """Offer a flushed record to the cache. A full cache replaces nothing: with more keys than fit, replacing would
        cost more than the hits save."""
        size = len(key) + ENTRY_OVERHEAD if value is None else len(key) + len(value) + ENTRY_OVERHEAD
        if size * _LARGEST_CACHED_SHARE > cache_bytes:
            return
        self._offered_bytes += size
        if self._offered_bytes <= cache_bytes:
            self.beneath[key] = value
        elif self._offered_bytes > _REFUSED_CACHES * cache_bytes:
            self.beneath.clear()
            self._offered_bytes = 0

    def keys(self, start: bytes = b"", end: bytes = b"") -> list[bytes]:
        """Return all keys with start <= key < end in order (end b"": no upper bound), and possibly keys before and
        after them. The caller must not change the list, nor use it after the next write to the layer."""
        self._distribute()
        first = start[:_LABEL_BYTES]
        labels = [label for label in self._sorted if first <= label and (not end or label < end)]
        if len(labels) == 1:
            return self._sort(labels[0])
        return list(chain.from_iterable(map(self._sort, sorted(labels))))

    def sort_some(self, start: bytes) -> bool:
        """If `keys(start, ...)` would take long, do a part of its work and return True."""
        if len(self.puts) <= THRESHOLDS.step_writes:
            return False
        self._distribute()
        label = start[:_LABEL_BYTES]
        new = self._unsorted.get(label)
        if new is None or len(new) <= THRESHOLDS.step_writes:
            return False
        self._unsorted[label] = new[-THRESHOLDS.step_writes :]
        del new[-THRESHOLDS.step_writes :]
        self._sort(label)
        self._unsorted[label] = new
        return True

    def _distribute(self) -> None:
        """Append the keys that were written since the last call to the unsorted lists."""
        new = len(self.puts) - self._distributed
        if not new:
            return
        unsorted = self._unsorted
        for key in islice(reversed(self.puts), new):
            label = key[:_LABEL_BYTES]
            if label in unsorted:
                unsorted[label].append(key)
            else:
                unsorted[label] = [key]
                self._sorted.setdefault(label, [])
        self._distributed += new

    def _sort(self, label: bytes) -> list[bytes]:
        """Return the sorted keys that start with `label`."""
        keys = self._sorted[label]
        new = self._unsorted.pop(label, None)
        if not new:
            return keys
        if len(new) * THRESHOLDS.layer_merge_share >= len(keys):
            keys += new
            keys.sort()
        elif len(new) <= THRESHOLDS.layer_inserts:
            for key in new:
                insort(keys, key)
        else:
            new.sort()
            self._sorted[label] = keys = _merged(keys, new)
        return keys

    def exact_bytes(self) -> int:
        """The size of all keys and values. Takes time in proportion to their number."""
        return sum(map(len, self.puts)) + sum([len(value) for value in self.puts.values() if value is not None])

    def clear(self) -> None:
        self.puts.clear()
        self.ranges.clear()
        self.gaps.clear()
        self._distributed = 0
        self._sorted.clear()
        self._unsorted.clear()

    def masks(self, key: bytes) -> bool:
        """Whether the key is in a deleted range. Check `puts` first: the key may have been written again."""
        return any(start <= key and (not end or key < end) for start, end in self.ranges)

    def delete_range(self, start: bytes, end: bytes) -> None:
        """Delete all keys with start <= key < end, in this layer and in the older ones."""
        if end and end <= start:
            return  # joined with an adjacent range, it would shorten that one
        keys = self.keys(start, end)
        low = bisect_left(keys, start)
        high = bisect_left(keys, end) if end else len(keys)
        for key in keys[low:high]:
            self.puts[key] = None
        if start and self.ranges and self.ranges[-1][1] == start:
            # Large ranges are deleted in steps. Adjacent ranges are joined, because every read checks all ranges.
            start = self.ranges.pop()[0]
        self.ranges.append((start, end))

    def copy_from(self, other: Layer) -> None:
        """Copy the writes of another layer into this one, which must be empty."""
        self.puts = other.puts.copy()
        self.ranges = list(other.ranges)
        self.gaps = list(other.gaps)
        self._distributed = other._distributed
        self._sorted = {label: keys.copy() for label, keys in other._sorted.items()}
        self._unsorted = {label: keys.copy() for label, keys in other._unsorted.items()}
        self.size_bytes = other.size_bytes

    def merge(self, newer: Layer) -> None:
        """Apply the writes of a newer layer to this one."""
        self.merge_parts(newer.puts, newer.ranges)

    def merge_parts(self, puts: Puts, ranges: list[tuple[bytes, bytes]]) -> None:
        for start, end in ranges:
            self.delete_range(start, end)
            if start < end:
                self.note_gap(start, end)
        self.puts.update(puts)
        if self.gaps:
            self._split_gaps(puts)

    def note_gap(self, start: bytes, end: bytes) -> None:
        """Note that there is no value with start <= key < end. Gaps that touch each other are joined."""
        gaps = self.gaps
        if len(gaps) >= 2 * THRESHOLDS.layer_gaps:
            gaps.clear()
        first, last = bisect_left(gaps, start), bisect_right(gaps, end)
        gaps[first:last] = ([] if first % 2 else [start]) + ([] if last % 2 else [end])

    def _split_gaps(self, puts: Puts) -> None:
        gaps = self.gaps
        lowest, highest = gaps[0], gaps[-1]
        for key, value in puts.items():
            if value is not None and lowest <= key < highest:
                at = bisect_right(gaps, key)
                if at % 2:
                    start, after, end = gaps[at - 1], key + b"\0", gaps[at]
                    gaps[at - 1 : at + 1] = ([start, key] if start < key else []) + (
                        [after, end] if after < end else []
                    )
        if len(gaps) > 2 * THRESHOLDS.layer_gaps:
            gaps.clear()


def _merged(old: list[bytes], new: list[bytes]) -> list[bytes]:
    """Merge two sorted lists. Searches the positions of the new keys only, while sorting would compare every old
    key."""
    merged: list[bytes] = []
    copied = 0
    for key in new:
        position = bisect_left(old, key, copied)
        merged += old[copied:position]
        merged.append(key)
        copied = position
    merged += old[copied:]
    return merged
