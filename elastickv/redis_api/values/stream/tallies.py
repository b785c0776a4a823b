"""Counts the entries of a stream in blocks, so that a trim can remove a block without reading it.

    u          the last ID that has been counted:16
    u <ID:16>  the block that ends with this ID: its entries:8, the bytes of their fields and values:8

A trim that would have to read many entries first has them counted, in steps between which other clients write
(`Counting`), and deletes the tallies in the end. XDEL keeps them exact meanwhile. A smaller trim does not, so the tally
of the block with the stream's first entry is never used.

Decision: docs/decisions/0134-large-ranges.md
"""

from __future__ import annotations

from collections.abc import Iterator
from struct import Struct
from typing import Final

from elastickv.kv.background.steps import Step, attempt
from elastickv.kv.keyspace import prefix_end
from elastickv.kv.views.view import View
from elastickv.marks import reached
from elastickv.redis_api.values.clearing import DROP_PREFIX
from elastickv.redis_api.values.collections import elements
from elastickv.redis_api.values.stream import ids
from elastickv.redis_api.values.stream.entries import ENTRY, size_of_words
from elastickv.thresholds import THRESHOLDS

TALLY: Final = b"u"
_SIZES: Final = Struct(">QQ")


def blocks_from(view: View, prefix: bytes, id: int) -> Iterator[tuple[int, int, int]]:
    """Yield (last ID, entries, bytes) of the block with this ID, if that has been counted, and of the later ones."""
    counted_to = view.get(prefix + TALLY)
    if counted_to is not None and id <= ids.id_of(counted_to):
        for key, sizes in view.scan(prefix + TALLY + ids.key_of(id), prefix_end(prefix + TALLY)):
            entries, word_bytes = _SIZES.unpack(sizes)
            yield ids.id_of(key[-16:]), entries, word_bytes


def note_deletion(view: View, prefix: bytes, id: int, deleted_bytes: int) -> None:
    for last, entries, word_bytes in blocks_from(view, prefix, id):
        reached("an entry that has been counted is deleted")
        view.put(prefix + TALLY + ids.key_of(last), _SIZES.pack(entries - 1, word_bytes - deleted_bytes))
        return


class Counting:
    """Counts `entries` further entries, but none from the ID `end` on."""

    def __init__(self, incarnation: bytes, entries: int, end: int) -> None:
        self._incarnation = incarnation
        self._entry_prefix = elements(incarnation) + ENTRY
        self._entries_left = entries
        self._end = end

    def step(self, view: View) -> bool:
        """Return whether a further step is needed."""
        entries = attempt(view, self._count_block)
        self._entries_left -= entries or 0
        return entries != 0 and self._entries_left > 0

    def _count_block(self, view: View) -> int:
        reached("the entries of a stream are counted for a trim")
        tallies = elements(self._incarnation) + TALLY
        counted_to = view.get(tallies) or b""
        if view.get(DROP_PREFIX + self._incarnation) is not None or int.from_bytes(counted_to) + 1 >= self._end:
            return 0
        previous = view.get(tallies + counted_to) if counted_to else None
        most_entries, most_bytes = THRESHOLDS.cleared_records, THRESHOLDS.window_bytes
        pairs = view.scan(self._entry_prefix + (counted_to and counted_to + b"\0"), prefix_end(self._entry_prefix))
        counted = word_bytes = 0
        for key, stored in Step(view, ahead=most_entries).at_least_one(pairs):
            last = key[-16:]
            counted += 1
            word_bytes += size_of_words(stored)
            if counted >= most_entries or word_bytes >= most_bytes:
                break
        if not counted:
            return 0
        earlier, earlier_bytes = (most_entries, 0) if previous is None else _SIZES.unpack(previous)
        if 2 * earlier < most_entries and 2 * earlier_bytes < most_bytes:  # the last step has ended early
            view.delete(tallies + counted_to)
        else:
            earlier = earlier_bytes = 0
        view.put(tallies + last, _SIZES.pack(earlier + counted, earlier_bytes + word_bytes))
        view.put(tallies, last)
        return counted
