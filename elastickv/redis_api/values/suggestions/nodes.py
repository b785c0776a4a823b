"""A node in the B+ tree of a dictionary. It is stored as JSON, which is decoded without a loop in Python.

    leaf        [true,  [sort key, …],             [score, …]]
    inner node  [false, [first key of a child, …], [[ID of the child, frontier], …]]

The *rank* of a suggestion is its score, divided by the square root of 1 + the characters that are not typed yet. So
the best suggestion of a subtree depends on the length of the prefix, but it is always in the subtree's *frontier*: the
pairs [length, score] of the suggestions that have a higher score than all shorter suggestions.
"""

from __future__ import annotations

from itertools import chain
from math import sqrt
from typing import Any, Final

import orjson

from elastickv.redis_api.values.suggestions.entries import lengths_of
from elastickv.thresholds import THRESHOLDS

_MAX_CHARACTERS: Final = 4096
"""A node whose keys have more characters is split, unless it has very few keys."""
_MAX_RANKINGS: Final = 4

Ranking = list[tuple[float, int]]
"""Pairs of a negated rank and a position in a node, best first."""


class Node:
    """Immutable, because decoded nodes are cached."""

    __slots__ = ("_rankings", "is_leaf", "keys", "values")

    def __init__(self, is_leaf: bool, keys: list[str], values: list[Any]) -> None:
        self.is_leaf = is_leaf
        self.keys = keys
        self.values = values
        self._rankings: dict[tuple[int, int, int], Ranking] = {}

    def encoded(self) -> bytes:
        # The result of orjson keeps its whole buffer allocated, whereas a copy has the exact size.
        return bytes(memoryview(orjson.dumps((self.is_leaf, self.keys, self.values))))

    def spliced(self, start: int, end: int, keys: list[str], values: list[Any]) -> Node:
        """Return a copy in which these entries replace those from `start` to `end`."""
        return Node(
            self.is_leaf, self.keys[:start] + keys + self.keys[end:], self.values[:start] + values + self.values[end:]
        )

    def part(self, start: int, end: int) -> Node:
        return Node(self.is_leaf, self.keys[start:end], self.values[start:end])

    def split(self) -> list[Node]:
        """Return the entries in nodes that are neither empty nor too large."""
        count = len(self.keys)
        if count > THRESHOLDS.suggestion_entries or (count > 3 and sum(map(len, self.keys)) > _MAX_CHARACTERS):
            return self.part(0, count // 2).split() + self.part(count // 2, count).split()
        return [self] if count else []

    def frontier(self) -> list[list[float]]:
        if self.is_leaf:
            pairs = sorted(zip(lengths_of(self.keys), self.values, strict=True))
        else:
            pairs = sorted(chain.from_iterable([frontier for _, frontier in self.values]))
        found = [[pairs[0][0], 0.0]]  # 0 is also an upper bound for the ranks of negative scores
        for length, score in pairs:
            last = found[-1]
            if score > last[1]:
                if length == last[0] or len(found) >= THRESHOLDS.frontier_pairs:
                    last[1] = score
                else:
                    found.append([length, score])
        return found

    def ranking(self, start: int, end: int, typed: int) -> Ranking:
        """Rank some entries for a prefix of `typed` characters. A child gets an upper bound of the ranks below it."""
        ranking = self._rankings.get((start, end, typed))
        if ranking is None:
            if len(self._rankings) == _MAX_RANKINGS:
                self._rankings.clear()
            ranks = self._negated_ranks(start, end, typed)
            ranking = self._rankings[start, end, typed] = sorted(zip(ranks, range(start, end), strict=True))
        return ranking

    def _negated_ranks(self, start: int, end: int, typed: int) -> list[float]:
        if self.is_leaf:
            pairs = zip(lengths_of(self.keys[start:end]), self.values[start:end], strict=True)
            return [-score / sqrt(1 + length - typed) if length > typed else -score for length, score in pairs]
        return [
            -max([score / sqrt(1 + length - typed) if length > typed else score for length, score in frontier])
            for _, frontier in self.values[start:end]
        ]


def decode(raw: bytes) -> Node:
    return Node(*orjson.loads(raw))


def is_leaf_without(raw: bytes, prefix: str) -> bool:
    """Whether a stored node is a leaf in which certainly no key has the prefix. This is much cheaper than `decode`."""
    return raw.startswith(b"[true") and raw.find(orjson.dumps(prefix)[:-1]) < 0
