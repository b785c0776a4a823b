"""Adds up the scores of the terms of a query. Only live documents count, so sealing and merging change no score."""

from __future__ import annotations

from abc import ABC, abstractmethod
from dataclasses import replace
from functools import cached_property
from typing import ClassVar, Final, NamedTuple

import numpy as np

from elastickv.redis_api.search.execution.context import Matches, SearchContext
from elastickv.redis_api.search.execution.matching import Matcher
from elastickv.redis_api.search.execution.terms import TermFreqs
from elastickv.redis_api.search.query.nodes import (
    And,
    Circle,
    Missing,
    Node,
    Optional,
    Or,
    Pattern,
    PatternKind,
    Query,
    Range,
    Spatial,
    Tags,
    VectorQuery,
    Word,
)
from elastickv.redis_api.search.schema.definition import Field
from elastickv.redis_api.search.segments.arrays import Array, steps_for
from elastickv.redis_api.search.segments.segment import Column, Component, Segment
from elastickv.redis_api.search.segments.statistics import weighted_lengths
from elastickv.thresholds import THRESHOLDS

K1: Final = 1.2
B: Final = 0.75
"""The parameters of BM25."""
_RELATIVES: Final = (PatternKind.INFLECTED, PatternKind.BARE_STEM)
"""As in Redis, the `$weight` of a single word does not apply to these."""


class Totals(NamedTuple):
    documents: int
    average_length: float


class _Term:
    """A word, a tag or a pattern that has its own idf."""

    def __init__(self, pattern: Pattern, searched: list[Field], counted: list[Field]) -> None:
        """A document must have the term in a `searched` field. Its frequency is that in all `counted` fields."""
        self.pattern = pattern
        self.searched = searched
        self.counted = counted
        self.freqs: dict[Segment, TermFreqs] = {}
        self.idf = 0.0


class Scorer(ABC):
    scores_filters: ClassVar[bool] = True
    """Whether `*`, a range and other conditions without a term count like a term with a frequency and an idf of 1."""
    unite: ClassVar[np.ufunc] = np.add
    """Combines the scores of alternatives."""

    def __init__(self, context: SearchContext, matcher: Matcher, query: Query, matches: Matches) -> None:
        self.context = context
        self.matcher = matcher
        self.root = query.root
        self.matches = matches
        self.is_constant = not (context.definition.text_fields and (query.has_terms or self.scores_filters))
        """Whether each document has only its own score, to which the query adds nothing."""
        self._terms: dict[Node, list[_Term]] = {}

    @abstractmethod
    def idf(self, doc_freq: int) -> float:
        """Return the inverse document frequency of a term that so many documents have."""

    @abstractmethod
    def norms(self, segment: Segment, doc_ids: Array) -> Array:
        """Return what `tf` needs to know about each document."""

    @abstractmethod
    def tf(self, freqs: Array, norms: Array) -> Array:
        """Return the factor for the frequency of a term, which is 0 for a frequency of 0."""

    def scores(self, segment: Segment, doc_ids: Array) -> Array:
        """Return the scores of documents that match the query."""
        if self.is_constant:
            return np.full(len(doc_ids), self._document_scores(segment, doc_ids))
        return self.of_terms(segment, doc_ids)

    def _document_scores(self, segment: Segment, doc_ids: Array) -> Array | float:
        """Return the values of the SCORE_FIELD, and the SCORE of the index where there is no such value."""
        definition = self.context.definition
        if definition.score_field is None:
            return definition.score
        has_score, values = segment.column(Component.VALUES, definition.score_field).first_values(doc_ids)
        scores = np.full(len(doc_ids), definition.score)
        scores[has_score] = values
        return scores

    def of_terms(self, segment: Segment, doc_ids: Array) -> Array:
        with np.errstate(over="ignore", invalid="ignore"):  # nested weights may exceed all floats
            scores = self._of(self.root, segment, doc_ids, self.norms(segment, doc_ids))
            return np.asarray(np.fmin(scores * self._document_scores(segment, doc_ids), 1e308))

    def _of(self, node: Node, segment: Segment, doc_ids: Array, norms: Array) -> Array:
        """Return the scores for one node. The documents must match the node, unless it is a Word or Tags."""
        self.context.work(8 + 2 * steps_for(doc_ids))
        scores = np.zeros(len(doc_ids))
        if isinstance(node, Word | Tags):
            for term in self._terms_of(node):
                if segment in term.freqs:
                    factor = term.idf if term.pattern.form in _RELATIVES else term.idf * node.weight
                    self.unite(scores, self.tf(self._freqs_in(term, segment, doc_ids), norms) * factor, out=scores)
            return scores
        if _is_filter(node):
            scores = self.tf(scores + self.scores_filters, norms)
        elif isinstance(node, And | Or | Optional):
            combine = self.unite if isinstance(node, Or) else np.add
            for child in filter(self._may_score, [node.child] if isinstance(node, Optional) else node.children):
                if isinstance(node, And) or isinstance(child, Word | Tags):
                    combine(scores, self._of(child, segment, doc_ids, norms), out=scores)
                elif len(matching := self.matcher.matches(child, segment, doc_ids)):
                    at = doc_ids.searchsorted(matching)
                    scores[at] = combine(scores[at], self._of(child, segment, matching, norms[at]))
        return scores if node.weight == 1 else scores * node.weight

    def _may_score(self, node: Node) -> bool:
        return self.scores_filters if _is_filter(node) else isinstance(node, Word | Tags | And | Or | Optional)

    def _terms_of(self, node: Word | Tags) -> list[_Term]:
        if node not in self._terms:
            if isinstance(node, Tags):
                patterns = dict.fromkeys(node.patterns if self.context.options.scores_tags else ())
                terms = [_Term(pattern, [node.field], [node.field]) for pattern in patterns]
            else:
                forms = (
                    (PatternKind.EXACT, *_RELATIVES) if node.pattern.form is PatternKind.STEM else (node.pattern.form,)
                )
                terms = [_Term(replace(node.pattern, form=form), node.fields, self._text_fields) for form in forms]
            for term in terms:
                self._look_up(term)
            self._terms[node] = [term for term in terms if term.freqs]
        return self._terms[node]

    @cached_property
    def _text_fields(self) -> list[Field]:
        return self.context.definition.text_fields

    def _look_up(self, term: _Term) -> None:
        doc_freq, lookup = 0, self.matcher.terms
        for segment in self.context.segments:
            doc_ids, freqs = lookup.term_freqs(segment, term.counted, term.pattern)
            self.context.work(steps_for(doc_ids))
            if not len(doc_ids):
                continue
            doc_freq += len(segment.live(doc_ids))
            if len(term.searched) < len(term.counted):
                searched = lookup.term_freqs(segment, term.searched, term.pattern).doc_ids
                doc_ids, freqs = searched, freqs[doc_ids.searchsorted(searched)]
            if len(doc_ids):
                term.freqs[segment] = TermFreqs(doc_ids, freqs)
        term.idf = self.idf(doc_freq)

    def _freqs_in(self, term: _Term, segment: Segment, doc_ids: Array) -> Array:
        with_term, freqs = term.freqs[segment]
        self.context.work(4 + 2 * steps_for(doc_ids))
        if len(doc_ids) * THRESHOLDS.bisected_score_share < len(with_term):
            at = with_term.searchsorted(doc_ids)
            return np.asarray(freqs.take(at, mode="clip") * (with_term.take(at, mode="clip") == doc_ids))
        spread = np.zeros(segment.size)
        spread[with_term] = freqs
        return spread[doc_ids]

    def lengths(self, segment: Segment) -> Column:
        return weighted_lengths(self.context.view, self.context.definition, segment)

    @cached_property
    def totals(self) -> Totals:
        documents, words = 0, 0.0
        for segment in self.context.segments:
            lengths = self.lengths(segment)
            documents += segment.size
            words += lengths.total
            if segment.deleted_mask is not None:
                deleted = segment.deleted_mask.nonzero()[0]
                documents -= len(deleted)
                words -= float(lengths.values[deleted].sum())
                self.context.work(4 + (segment.size >> 10))
        return Totals(documents, max(words, 0) / max(documents, 1))


def _is_filter(node: Node) -> bool:
    return isinstance(node, Range | Circle | Missing | VectorQuery | Spatial) or (
        isinstance(node, And) and not node.children
    )
