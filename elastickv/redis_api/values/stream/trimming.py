"""Finds where a trim ends, and how much it removes. It reads what goes or what stays, or else uses `tallies`."""

from __future__ import annotations

from typing import Final

from elastickv.kv.keyspace import prefix_end
from elastickv.kv.views.view import View
from elastickv.marks import reached
from elastickv.redis_api.values.collections import elements
from elastickv.redis_api.values.stream import ids
from elastickv.redis_api.values.stream.entries import ENTRY, size_of_words
from elastickv.redis_api.values.stream.tallies import Counting, blocks_from
from elastickv.thresholds import THRESHOLDS

AFTER_ALL: Final = ids.LAST + 1
_UNLIMITED: Final = 1 << 61


class Cut:
    """The oldest entries of a stream, up to `most_entries`, and none from the ID `end` on."""

    def __init__(self, view: View, incarnation: bytes, first: int, most_entries: int, end: int) -> None:
        self._view = view
        self._incarnation = incarnation
        self._prefix = elements(incarnation) + ENTRY
        self._most_entries = most_entries
        self._end = end
        self.entries = 0
        self.word_bytes = 0
        self.next = first
        """The entries that go are those before this ID."""
        self.keys: list[bytes] = []
        """The keys of the first of them, as far as they are few and have been read without a gap."""
        self.used_tallies = False
        self._last_node = b""
        """The node of the last entry that goes; empty if it is not known."""

    def key_of(self, id: int) -> bytes:
        return prefix_end(self._prefix) if id >= AFTER_ALL else self._prefix + id.to_bytes(16)

    def measure_from_start(self) -> None:
        if self._advance(self._end, min(THRESHOLDS.trimmed_singly, THRESHOLDS.uncounted_units)):
            return
        entries_before = self._skip_blocks()
        if self._advance(self._end, THRESHOLDS.uncounted_units):
            return
        counting = Counting(self._incarnation, self._most_entries - entries_before, self._end)
        self._view.reader.prepare(counting.step)
        self._advance(self._end, _UNLIMITED)

    def _advance(self, end: int, units: int) -> bool:
        """Add the entries before `end`. Return False if that needs more units (`View.count`)."""
        if self.entries >= self._most_entries or self.next >= end:
            return True
        last, is_complete = b"", True
        for key, stored in self._view.scan(self.key_of(self.next), self.key_of(end)):
            if units <= 0:
                is_complete = False
                break
            units -= 1 + len(stored) // THRESHOLDS.bytes_per_unit
            self.entries += 1
            self.word_bytes += size_of_words(stored)
            last, self._last_node = key, stored[:4]
            if len(self.keys) + 1 == self.entries <= THRESHOLDS.trimmed_singly:
                self.keys.append(key)
            if self.entries == self._most_entries:
                break
        if last:
            self.next = ids.id_of(last[-16:]) + 1
        return is_complete

    def _skip_blocks(self) -> int:
        """Add the blocks that go completely. Return the number of entries up to the last one; 0 if there is none."""
        entries_before = 0
        for last, entries, word_bytes in blocks_from(self._view, elements(self._incarnation), self.next):
            if not self.used_tallies:
                self.used_tallies = True
                self._advance(min(last + 1, self._end), _UNLIMITED)
            # A cut that is complete may end inside the previous block, so it must not even skip an empty one.
            elif last < self._end and self.entries + max(entries, 1) <= self._most_entries:
                reached("a trim removes a block without reading it")
                self.entries += entries
                self.word_bytes += word_bytes
                self.next, self._last_node = last + 1, b""
            else:
                break
            entries_before = self.entries
        return entries_before

    def measure_from_end(self, count: int, word_bytes: int) -> bool:
        """Read the entries that stay, of a stream of this size. Return False, without a change, if they are many."""
        units = 4 * THRESHOLDS.uncounted_units
        for key, stored in self._view.scan(self.key_of(self.next), self.key_of(AFTER_ALL), reverse=True):
            id = ids.id_of(key[-16:])
            if count <= self._most_entries and id < self._end:
                self.entries, self.word_bytes, self.next, self._last_node = count, word_bytes, id + 1, stored[:4]
                break
            count -= 1
            word_bytes -= size_of_words(stored)
            units -= 1 + len(stored) // THRESHOLDS.bytes_per_unit
            if units < 0:
                return False
        return True

    def keep_incomplete_node(self, first: int) -> None:
        """As `XTRIM ~` does. `first` is the ID of the stream's first entry."""
        following = next(self._view.scan(self.key_of(self.next), self.key_of(AFTER_ALL)), None)
        if following is None or (self._last_node and self._last_node != following[1][:4]):
            return
        for key, stored in self._view.scan(self.key_of(first), self.key_of(self.next), reverse=True):
            if stored[:4] != following[1][:4]:
                return
            self.entries -= 1
            self.word_bytes -= size_of_words(stored)
            self.next = ids.id_of(key[-16:])
