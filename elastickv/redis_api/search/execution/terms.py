"""Finds the postings of the words or tags that a pattern selects."""

from __future__ import annotations

import fnmatch
import re
from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterator
from functools import lru_cache, partial
from operator import methodcaller
from typing import Final

import numpy as np
from rapidfuzz.distance import Levenshtein
from rapidfuzz.process import extract

from elastickv.kv.keyspace import prefix_end
from elastickv.redis_api.search.execution.search import Search
from elastickv.redis_api.search.query.nodes import Form, Pattern, Tags, Word
from elastickv.redis_api.search.schema.definition import Field
from elastickv.redis_api.search.segments.arrays import NOTHING, Array, runs, steps_for
from elastickv.redis_api.search.segments.pages import Dictionary, Page
from elastickv.redis_api.search.segments.segment import Part, Segment
from elastickv.redis_api.search.segments.stemming import stems_of
from elastickv.thresholds import THRESHOLDS

Postings = tuple[Page, slice | Array]
"""A page, and the indexes of some of its postings."""

LONGEST_FOR_WILDCARDS: Final = 64 << 10
"""One comparison cannot pause, and may take the product of both lengths."""
_SINGLE: Final = (Form.EXACT, Form.STEM)
_BRACKET_OR_ESCAPE: Final = re.compile(r"\\.|\[", re.DOTALL)
_STEPS_PER_LOOKUP: Final = 8


class Terms:
    def __init__(self, search: Search) -> None:
        self._search = search
        self._stems: dict[bytes, set[bytes]] = {}
        self._frequencies: dict[tuple[Segment, Word], tuple[Array, Array]] = {}

    def tagged(self, segment: Segment, node: Tags) -> Array:
        """The positions of the documents that have one of the tags."""
        if len(node.patterns) == 1 and node.patterns[0].form is Form.EXACT:
            for page, postings in self.postings(segment, node.field, node.patterns[0]):
                return page.owners[postings].astype(np.intp)
            return NOTHING
        mask = np.zeros(segment.size, bool)
        for pattern in node.patterns:
            for page, postings in self.postings(segment, node.field, pattern):
                mask[page.owners[postings]] = True
        self._search.work(steps_for(mask))
        return mask.nonzero()[0]

    def frequencies(self, segment: Segment, node: Word) -> tuple[Array, Array]:
        """The positions of the documents that have the word, and how often they have it, times the fields' weights."""
        known = self._frequencies.get((segment, node))
        if known is None:
            known = self._frequencies[segment, node] = self._count(segment, node)
        return known

    def _count(self, segment: Segment, node: Word) -> tuple[Array, Array]:
        found = [
            (page.owners[postings], page.counts[postings] * field.weight)
            for field in node.fields
            for page, postings in self.postings(segment, field, node.pattern)
        ]
        if not found:
            return NOTHING, NOTHING
        if len(found) == 1 and node.pattern.form in _SINGLE:
            return found[0][0].astype(np.intp), found[0][1]
        mask, sums = np.zeros(segment.size, bool), np.zeros(segment.size)
        for owners, frequencies in found:
            mask[owners] = True
            np.add.at(sums, owners, frequencies)
            self._search.work(2 * steps_for(owners))
        self._search.work(steps_for(mask))
        positions = mask.nonzero()[0]
        return positions, sums[positions]

    def postings(self, segment: Segment, field: Field, pattern: Pattern) -> Iterator[Postings]:
        search = self._search
        search.work(_STEPS_PER_LOOKUP)
        has_stem = pattern.form is Form.STEM and field.has_stems
        dictionary = segment.dictionary(Part.STEMS if has_stem else Part.TERMS, field)
        if pattern.form is Form.PREFIX:
            yield from self._with_prefix(dictionary, pattern.text)
        elif pattern.form not in _SINGLE:
            yield from self._walk(dictionary, _selector(pattern))
        else:
            for term in self._stems_of(pattern.text) if has_stem else (pattern.text,):
                if (found := dictionary.find(term)) is not None:
                    page, at = found
                    start, stop = page.starts.item(at), page.starts.item(at + 1)
                    search.work((stop - start) >> 7)
                    yield page, slice(start, stop)

    def _stems_of(self, word: bytes) -> set[bytes]:
        if word not in self._stems:
            own = self._search.definition.language
            self._stems[word] = {stems_of(one, [word])[0] for one in {own, self._search.options.language or own}}
        return self._stems[word]

    def _with_prefix(self, dictionary: Dictionary, prefix: bytes) -> Iterator[Postings]:
        firsts, end = dictionary.firsts, prefix_end(prefix)
        for number in range(max(0, bisect_right(firsts, prefix) - 1), bisect_left(firsts, end) if end else len(firsts)):
            page = dictionary.page(number)
            start, stop = bisect_left(page.terms, prefix), bisect_left(page.terms, end) if end else len(page.terms)
            self._search.work(_STEPS_PER_LOOKUP + steps_for(page.owners))
            if start < stop:
                yield page, slice(page.starts.item(start), page.starts.item(stop))

    def _walk(self, dictionary: Dictionary, select: Callable[[list[bytes]], Array]) -> Iterator[Postings]:
        for number in range(len(dictionary.firsts)):
            terms = dictionary.terms(number)
            selected = self._selected(terms, select)
            if len(selected):
                page = dictionary.page(number)
                self._search.work(steps_for(page.owners))
                yield page, runs(page.starts[selected], page.starts[selected + 1] - page.starts[selected])

    def _selected(self, terms: list[bytes], select: Callable[[list[bytes]], Array]) -> Array:
        size = sum(map(len, terms))
        if size > THRESHOLDS.text_piece_bytes and len(terms) > 1:
            half = len(terms) // 2
            return np.concatenate([self._selected(terms[:half], select), self._selected(terms[half:], select) + half])
        self._search.work(_STEPS_PER_LOOKUP + len(terms) // 4 + size // 256)
        return select(terms)


@lru_cache(256)
def _selector(pattern: Pattern) -> Callable[[list[bytes]], Array]:
    """A function that returns the indexes of the matching terms."""
    if pattern.form is Form.FUZZY:
        return partial(_similar, pattern.text.decode(errors="replace"), pattern.distance)
    if pattern.form is Form.WILDCARD:
        matches = re.compile(fnmatch.translate(_BRACKET_OR_ESCAPE.sub(_as_literal, _letters(pattern.text)))).match
        return partial(_matching, lambda term: 0 < len(term) <= LONGEST_FOR_WILDCARDS and matches(_letters(term)))
    return partial(_matching, methodcaller("endswith" if pattern.form is Form.SUFFIX else "__contains__", pattern.text))


def _letters(text: bytes) -> str:
    return text.decode(errors="surrogateescape")


def _as_literal(found: re.Match[str]) -> str:
    """In a wildcard, only * and ? have a meaning."""
    sign = found[0][-1]
    return f"[{sign}]" if sign in "*?[" else sign


def _matching(matches: Callable[[bytes], object], terms: list[bytes]) -> Array:
    return np.fromiter(map(bool, map(matches, terms)), bool, len(terms)).nonzero()[0]


def _similar(word: str, distance: int, terms: list[bytes]) -> Array:
    words = b"\0".join(terms).decode(errors="replace").split("\0")
    found = extract(word, words, scorer=Levenshtein.distance, score_cutoff=distance, limit=None)
    return np.array([index for other, _, index in found if other], np.intp)
