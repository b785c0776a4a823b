"""One type for each SCORER. docs/search.md has the formulas, which are those of Redis."""

from __future__ import annotations

import math
from functools import cached_property
from typing import ClassVar, Final

import numpy as np

from elastickv.redis_api.search.execution.context import Matches, SearchContext
from elastickv.redis_api.search.execution.matching import Matcher
from elastickv.redis_api.search.execution.proximity import spread_of_words
from elastickv.redis_api.search.execution.scoring import K1, B, Scorer
from elastickv.redis_api.search.query.nodes import Query
from elastickv.redis_api.search.segments.arrays import Array
from elastickv.redis_api.search.segments.segment import Segment
from elastickv.redis_api.search.segments.statistics import max_term_freqs

_LEGACY_K1: Final = float(np.float32(K1))
"""Redis' scores have this rounding, and redis-py's tests compare all their digits."""


class Bm25(Scorer):
    scores_filters = False

    def idf(self, doc_freq: int) -> float:
        return math.log(1 + (self.totals.documents - doc_freq + 0.5) / (doc_freq + 0.5))

    def norms(self, segment: Segment, doc_ids: Array) -> Array:
        lengths = self.lengths(segment).values[doc_ids]
        return np.asarray(lengths * (K1 * B / (self.totals.average_length or 1)) + K1 * (1 - B))

    def tf(self, freqs: Array, norms: Array) -> Array:
        return np.asarray(freqs * (K1 + 1) / (freqs + norms))


class Bm25Norm(Bm25):
    def of_terms(self, segment: Segment, doc_ids: Array) -> Array:
        # A SCORE_FIELD may be negative, and a negative divisor would reverse the order.
        with np.errstate(over="ignore", invalid="ignore"):
            return np.asarray(np.fmax(super().of_terms(segment, doc_ids) / (abs(self._highest) or 1), -1e308))

    @cached_property
    def _highest(self) -> float:
        return max([float(Bm25.of_terms(self, *match).max()) for match in self.matches])


class Bm25Tanh(Bm25):
    def of_terms(self, segment: Segment, doc_ids: Array) -> Array:
        return np.asarray(np.tanh(super().of_terms(segment, doc_ids) / self.context.options.tanh_factor))


class TfIdf(Scorer):
    def idf(self, doc_freq: int) -> float:
        return math.floor(math.log2(1 + (self.totals.documents + 1) / max(1, doc_freq)))

    def norms(self, segment: Segment, doc_ids: Array) -> Array:
        return np.asarray(max_term_freqs(self.context.view, self.context.definition, segment)[doc_ids])

    def tf(self, freqs: Array, norms: Array) -> Array:
        return np.asarray(freqs / np.where(norms > 0, norms, 1))

    def of_terms(self, segment: Segment, doc_ids: Array) -> Array:
        spread = spread_of_words(self.context, self.matcher.terms, segment, self.root, doc_ids)
        return np.asarray(super().of_terms(segment, doc_ids) / spread)


class TfIdfDocNorm(TfIdf):
    def norms(self, segment: Segment, doc_ids: Array) -> Array:
        return np.asarray(self.lengths(segment).values[doc_ids])


class LegacyBm25(TfIdf):
    """What Redis calls BM25. It has the idf of TFIDF, and ignores the length of the document itself."""

    def norms(self, segment: Segment, doc_ids: Array) -> Array:
        return np.full(len(doc_ids), _LEGACY_K1 * (1 + self.totals.average_length) / 2)

    def tf(self, freqs: Array, norms: Array) -> Array:
        return np.asarray(freqs / (freqs + norms))


class DisMax(Scorer):
    unite: ClassVar[np.ufunc] = np.maximum

    def idf(self, doc_freq: int) -> float:
        return 1

    def norms(self, segment: Segment, doc_ids: Array) -> Array:
        return np.ones(len(doc_ids))

    def tf(self, freqs: Array, norms: Array) -> Array:
        return freqs


class DocScore(DisMax):
    def __init__(self, context: SearchContext, matcher: Matcher, query: Query, matches: Matches) -> None:
        super().__init__(context, matcher, query, matches)
        self.is_constant = True


SCORERS: Final[dict[bytes, type[Scorer]]] = {
    b"BM25STD": Bm25,
    b"BM25STD.NORM": Bm25Norm,
    b"BM25STD.TANH": Bm25Tanh,
    b"BM25": LegacyBm25,
    b"TFIDF": TfIdf,
    b"TFIDF.DOCNORM": TfIdfDocNorm,
    b"DISMAX": DisMax,
    b"DOCSCORE": DocScore,
}
