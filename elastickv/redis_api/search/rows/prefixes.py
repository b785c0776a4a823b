"""Finds the indexes that cover a key, in a time that does not grow with their number."""

from __future__ import annotations

from typing import Final

from elastickv.redis_api.search.rows.catalog import Index
from elastickv.thresholds import THRESHOLDS

_UNCUT: Final = 1 << 30


class Prefixes:
    def __init__(self, indexes: list[Index]) -> None:
        self._indexes: dict[bytes, list[Index]] = {}
        self._length_counts: dict[int, int] = {}
        self._lengths: list[int] = []
        self._beginnings: dict[bytes, int] = {}
        """The first `_cut` bytes of the prefixes, each with the number of prefixes that have them."""
        self._cut = _UNCUT
        self._count_at_cut = 0
        self.few: tuple[bytes, ...] = ()
        """Each covered key begins with one of these, and so may others. They are the test that all writes pay for."""
        for index in indexes:
            self.add(index)

    def add(self, index: Index) -> None:
        for prefix in _outermost(list(index.definition.prefixes)):
            if prefix not in self._indexes:
                self._indexes[prefix] = []
                self._count(prefix, 1)
            self._indexes[prefix].append(index)
        self._summarize()

    def remove(self, index: Index) -> None:
        for prefix in _outermost(list(index.definition.prefixes)):
            self._indexes[prefix] = [other for other in self._indexes[prefix] if other is not index]
            if not self._indexes[prefix]:
                del self._indexes[prefix]
                self._count(prefix, -1)
        if self._cut != _UNCUT and len(self._indexes) <= max(self._count_at_cut // 2, THRESHOLDS.few_prefixes):
            self._cut, self._beginnings = _UNCUT, dict.fromkeys(self._indexes, 1)  # longer beginnings may suffice now
        self._summarize()

    def _count(self, prefix: bytes, change: int) -> None:
        length, beginning = len(prefix), prefix[: self._cut]
        self._length_counts[length] = self._length_counts.get(length, 0) + change
        if not self._length_counts[length]:
            del self._length_counts[length]
        self._beginnings[beginning] = self._beginnings.get(beginning, 0) + change
        if not self._beginnings[beginning]:
            del self._beginnings[beginning]

    def _summarize(self) -> None:
        while len(self._beginnings) > THRESHOLDS.few_prefixes:
            self._cut = max([len(beginning) for beginning in self._beginnings]) * 3 // 4
            self._count_at_cut = len(self._indexes)
            shorter: dict[bytes, int] = {}
            for beginning, count in self._beginnings.items():
                shorter[beginning[: self._cut]] = shorter.get(beginning[: self._cut], 0) + count
            self._beginnings = shorter
        self._lengths = sorted(self._length_counts)
        self.few = tuple(_outermost(list(self._beginnings)))

    def covering(self, key: bytes) -> list[Index]:
        found: list[Index] = []
        for length in self._lengths:
            if length > len(key):
                break
            indexes = self._indexes.get(key[:length])
            if indexes is not None:
                found += indexes
        return found


def _outermost(prefixes: list[bytes]) -> list[bytes]:
    """Drop each prefix that begins with another prefix."""
    kept: list[bytes] = []
    for prefix in sorted(prefixes):
        if not kept or not prefix.startswith(kept[-1]):
            kept.append(prefix)
    return kept
