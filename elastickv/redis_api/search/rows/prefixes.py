"""Finds the indexes that cover a key, in a time that does not grow with their number."""

from __future__ import annotations

from elastickv.redis_api.search.rows.catalog import Index
from elastickv.thresholds import THRESHOLDS


class Prefixes:
    def __init__(self, indexes: list[Index]) -> None:
        self._indexes: dict[bytes, list[Index]] = {}
        for index in indexes:
            for prefix in _outermost(list(index.definition.prefixes)):
                self._indexes.setdefault(prefix, []).append(index)
        self._lengths = sorted({len(prefix) for prefix in self._indexes})
        few = _outermost(list(self._indexes))
        while len(few) > THRESHOLDS.few_prefixes:
            shorter = max([len(prefix) for prefix in few]) * 3 // 4
            few = _outermost([prefix[:shorter] for prefix in few])
        self.few = tuple(few)
        """Each covered key begins with one of these, and so may others. They are the test that all writes pay for."""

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
