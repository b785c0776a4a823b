"""Finds the best suggestions for a prefix, with a best-first search in the tree of a dictionary.

A heap holds subtrees with upper bounds of their ranks, and suggestions with their ranks (`nodes`). A suggestion at the
top of the heap is therefore the best that is left. The work depends on the number of results and on the height of the
tree, and not on how many suggestions have the prefix.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterator
from heapq import heappop, heappush
from itertools import count
from math import inf
from typing import Final

from elastickv.redis_api.values.suggestions.dictionary import Dictionary
from elastickv.redis_api.values.suggestions.entries import AFTER_ALL, FIRST_CHARACTER
from elastickv.redis_api.values.suggestions.nodes import Node

EXACT_RANK: Final = float(1 << 31)
"""The rank of a suggestion that equals the prefix, as in Redis."""
TYPO_FACTOR: Final = 1 / 8

_Remaining = Iterator[tuple[float, int]]


class Completion:
    def __init__(self, dictionary: Dictionary, prefix: str) -> None:
        self._dictionary = dictionary
        self._prefix = prefix.casefold()
        self._heap: list[tuple[float, str, int, int, Node, str, _Remaining]] = []
        """The heap has the best remaining entry of each opened node (`_push_next`)."""
        self._sequence = count()

    def best(self, *, fuzzy: bool) -> Iterator[tuple[str, float]]:
        """Yield sort keys and ranks, best first. Suggestions of equal rank are in the order of their keys."""
        dictionary, heap, prefix = self._dictionary, self._heap, self._prefix
        self._open(dictionary.root, prefix)
        for variant in self._variants() if fuzzy else ():
            if (subtree := dictionary.subtree_with(variant)) is not None:  # most variants match nothing
                self._open(subtree, variant)
        while heap:
            negated_rank, key, _, position, node, variant, remaining = heappop(heap)
            if not node.is_leaf:
                self._open(node.values[position][0], variant)
            elif variant == prefix or not key.startswith(prefix):
                yield key, -negated_rank
            self._push_next(node, variant, remaining)
            dictionary.view.count(1)

    def _open(self, id: int, variant: str) -> None:
        """Add the entries of a node that may begin with `variant` to the heap."""
        node = self._dictionary.node(id)
        keys = node.keys
        start = bisect_left(keys, variant) if node.is_leaf else bisect_right(keys, variant, 1) - 1
        end = bisect_left(keys, variant + AFTER_ALL)
        if variant == self._prefix and (exact_end := bisect_left(keys, variant + FIRST_CHARACTER)) > start:
            rank = EXACT_RANK if node.is_leaf else inf
            self._push_next(node, variant, iter([(-rank, position) for position in range(start, exact_end)]))
            start = exact_end
        if start < end:
            self._push_next(node, variant, iter(node.ranking(start, end, len(self._prefix))))

    def _push_next(self, node: Node, variant: str, remaining: _Remaining) -> None:
        if entry := next(remaining, None):
            negated_rank, position = entry
            if variant != self._prefix:
                negated_rank *= TYPO_FACTOR
            key = node.keys[position]
            heappush(self._heap, (negated_rank, key, next(self._sequence), position, node, variant, remaining))

    def _variants(self) -> Iterator[str]:
        """Yield the prefixes at a Levenshtein distance of 1. None of them begins with another."""
        prefix = self._prefix
        variants = {prefix[:-1]}  # this covers every edit of the last character
        for position in range(len(prefix) - 1):
            head, tail = prefix[:position], prefix[position + 1 :]
            characters = self._dictionary.characters_after(head)
            self._dictionary.view.count(len(characters))
            # The typed text has a surplus character, has a wrong character, or lacks a character.
            variants.add(head + tail)
            variants.update([head + other + rest for rest in (tail, prefix[position:]) for other in characters])
            if prefix[position] not in characters:  # no later edit can lead to a suggestion
                break
        previous = AFTER_ALL
        for variant in sorted(variants):
            if not variant.startswith((previous, prefix)):
                previous = variant
                yield variant
