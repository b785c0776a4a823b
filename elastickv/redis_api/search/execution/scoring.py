"""The scores of matches. docs/search.md has the formulas. Only live documents count, so sealing changes no score."""

from __future__ import annotations

import math
from functools import cached_property
from typing import Final

import numpy as np

from elastickv.redis_api.search.execution.matching import Matcher
from elastickv.redis_api.search.execution.search import Matches, Search
from elastickv.redis_api.search.query.nodes import And, Node, Optional, Or, Query, Word
from elastickv.redis_api.search.segments.arrays import Array, steps_for
from elastickv.redis_api.search.segments.segment import Part, Segment
from elastickv.thresholds import THRESHOLDS

K1: Final = 1.2
B: Final = 0.75


class Scorer:
    def __init__(self, search: Search, matcher: Matcher, query: Query, matches: Matches) -> None:
        self._search = search
        self._matcher = matcher
        self._root = query.root
        self._matches = matches
        self._name = search.options.scorer
        self.is_constant = not query.has_words or self._name == b"DOCSCORE"
        self._rarities: dict[Word, float] = {}

    def scores(self, segment: Segment, positions: Array) -> Array:
        """Of documents that match the query."""
        if self.is_constant:
            return np.full(len(positions), self._search.definition.score)
        scores = self._raw(segment, positions)
        if self._name == b"BM25STD.TANH":
            return np.asarray(np.tanh(scores / self._search.options.tanh_factor))
        return scores / (self._greatest or 1) if self._name == b"BM25STD.NORM" else scores

    @cached_property
    def _greatest(self) -> float:
        return max([float(self._raw(*one).max()) for one in self._matches])

    def _raw(self, segment: Segment, positions: Array) -> Array:
        lengths = segment.column(Part.LENGTHS).values
        lengths = lengths[positions] if len(lengths) else np.zeros(len(positions))
        if self._name.startswith(b"BM25"):
            lengths = lengths * (K1 * B / self._totals[1]) + K1 * (1 - B)
        with np.errstate(over="ignore", invalid="ignore"):  # nested weights may exceed all floats
            scores = self._of(self._root, segment, positions, lengths) * self._search.definition.score
            return np.asarray(np.fmin(scores, 1e308))

    def _of(self, node: Node, segment: Segment, positions: Array, lengths: Array) -> Array:
        """The documents match the node, unless it is a word. For BM25, `lengths` are their part of the divisor."""
        self._search.work(8 + 2 * steps_for(positions))
        if isinstance(node, Word):
            return self._of_word(node, segment, positions, lengths)
        scores = np.zeros(len(positions))
        children = node.children if isinstance(node, And | Or) else [node.child] if isinstance(node, Optional) else []
        combine = np.maximum if isinstance(node, Or) and self._name == b"DISMAX" else np.add
        for child in children:
            if isinstance(child, Word) or (isinstance(node, And) and isinstance(child, And | Or | Optional)):
                combine(scores, self._of(child, segment, positions, lengths), out=scores)
            elif isinstance(child, And | Or | Optional):
                matching = self._matcher.matches(child, segment, positions)
                if len(matching):
                    at = positions.searchsorted(matching)
                    scores[at] = combine(scores[at], self._of(child, segment, matching, lengths[at]))
        return scores if node.weight == 1 else scores * node.weight

    def _of_word(self, word: Word, segment: Segment, positions: Array, lengths: Array) -> Array:
        owners, frequencies = self._matcher.terms.frequencies(segment, word)
        if not len(owners):
            return np.zeros(len(positions))
        if len(positions) * THRESHOLDS.bisected_score_share < len(owners):
            at = owners.searchsorted(positions)
            own = frequencies.take(at, mode="clip") * (owners.take(at, mode="clip") == positions)
        else:
            spread = np.zeros(segment.size)
            spread[owners] = frequencies
            own = spread[positions]
        if self._name == b"DISMAX":
            return np.asarray(own * word.weight)
        divisors = own + lengths if self._name.startswith(b"BM25") else np.maximum(lengths, 1)
        return np.asarray(own / divisors * (self._rarity(word) * word.weight))

    def _rarity(self, word: Word) -> float:
        """The inverse document frequency."""
        if word not in self._rarities:
            documents, having = self._totals[0], 0
            for segment in self._search.segments:
                owners = self._matcher.terms.frequencies(segment, word)[0]
                having += len(owners) - (0 if segment.dead is None else int(np.count_nonzero(segment.dead[owners])))
                self._search.work(steps_for(owners))
            if self._name.startswith(b"BM25"):
                self._rarities[word] = (K1 + 1) * math.log(1 + (documents - having + 0.5) / (having + 0.5))
            else:
                self._rarities[word] = math.log2(1 + documents / max(1, having))
        return self._rarities[word]

    @cached_property
    def _totals(self) -> tuple[int, float]:
        """The number of documents, and their average length."""
        documents = words = 0
        for segment in self._search.segments:
            lengths = segment.column(Part.LENGTHS)
            documents += segment.size
            words += lengths.total
            if segment.dead is not None:
                deleted = segment.dead.nonzero()[0]
                documents -= len(deleted)
                words -= int(lengths.values[deleted].sum()) if lengths.total else 0
                self._search.work(4 + (segment.size >> 10))
        return documents, words / documents if words else 1.0
