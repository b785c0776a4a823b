"""A term dictionary has the terms of one field in order, in pages. A *posting* says that a document has a term."""

from __future__ import annotations

from abc import ABC, abstractmethod
from bisect import bisect_left, bisect_right
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from itertools import chain, compress
from typing import TypeVar

import numpy as np

from elastickv.kv.views.view import View
from elastickv.redis_api.search.segments.arrays import (
    EMPTY_ARRAY,
    Array,
    cached_arange,
    run_starts,
    runs,
    starts_of,
    steps_for,
)
from elastickv.redis_api.values.paced_sorting import paced_sorted
from elastickv.thresholds import THRESHOLDS

T = TypeVar("T")


@dataclass
class Page:
    terms: list[bytes]
    starts: Array
    """Where the postings of each term begin, and where the last ones end."""
    doc_ids: Array
    """The doc ID of each posting. The IDs ascend within a term."""
    term_freqs: Array
    """How often the document has the term. Tags have neither frequencies nor positions."""
    positions: Array
    """For each posting, where the word stands in its field, counted in words."""

    @cached_property
    def position_starts(self) -> Array:
        return starts_of(self.term_freqs)

    def part(self, start: int, stop: int) -> Page:
        """The page with only these terms."""
        if not start and stop == len(self.terms):
            return self
        low, high = self.starts[start], self.starts[stop]
        positions = (
            self.positions[self.position_starts[low] : self.position_starts[high]]
            if len(self.term_freqs)
            else EMPTY_ARRAY
        )
        starts = self.starts[start : stop + 1] - low
        return Page(self.terms[start:stop], starts, self.doc_ids[low:high], self.term_freqs[low:high], positions)

    def cut(self) -> list[Page]:
        """Pages of the usual size. The postings of a term stay together."""
        pages, start = [], 0
        while start < len(self.terms):
            fitting = int(self.starts.searchsorted(self.starts[start] + THRESHOLDS.page_postings, "right")) - 1
            stop = max(start + 1, min(start + THRESHOLDS.page_terms, fitting))
            pages.append(self.part(start, stop))
            start = stop
        return pages


class TermDictionary(ABC):
    firsts: list[bytes]
    """The first term of each page."""

    @abstractmethod
    def page(self, number: int) -> Page: ...

    def terms(self, number: int) -> list[bytes]:
        """Return the terms of a page, without reading its postings."""
        return self.page(number).terms

    def find(self, term: bytes) -> tuple[Page, int] | None:
        """The page of a term, and its index there."""
        number = bisect_right(self.firsts, term) - 1
        if number < 0:
            return None
        page = self.page(number)
        at = bisect_left(page.terms, term)
        return (page, at) if at < len(page.terms) and page.terms[at] == term else None


class PagesInMemory(TermDictionary):
    def __init__(self, pages: list[Page]) -> None:
        self._pages = pages
        self.firsts = [page.terms[0] for page in pages]

    def page(self, number: int) -> Page:
        return self._pages[number]


def inverted(
    view: View, terms: list[bytes], term_ids: Array, doc_ids: Array, positions: Array | None
) -> TermDictionary:
    """Build a dictionary from tokens, each with a term ID, a doc ID and a position, and ordered by the last two."""
    if not terms:
        return PagesInMemory([])
    if len(terms) <= THRESHOLDS.sorted_at_once:
        order = sorted(range(len(terms)), key=terms.__getitem__)
    else:
        order = paced_sorted(view, range(len(terms)), terms.__getitem__)
    view.count(len(terms) // 4 + steps_for(term_ids))
    ranks = np.empty(len(terms), np.intp)
    ranks[order] = cached_arange(len(terms))
    keys = ranks[term_ids] << 32 | cached_arange(len(term_ids))  # numpy sorts numbers much faster than their indexes
    keys.sort()
    view.count(4 * steps_for(keys))
    occurrences, term_of = keys & 0xFFFFFFFF, keys >> 32
    doc_ids = doc_ids[occurrences]
    postings = run_starts(term_of << 32 | doc_ids)
    view.count(4 * steps_for(keys))
    starts = term_of[postings].searchsorted(cached_arange(len(terms) + 1))
    page = Page(list(map(terms.__getitem__, order)), starts, doc_ids[postings], EMPTY_ARRAY, EMPTY_ARRAY)
    if positions is not None:
        page.term_freqs, page.positions = np.diff(postings, append=len(keys)), positions[occurrences]
    return PagesInMemory(page.cut())


def merged_pages(view: View, sources: list[tuple[TermDictionary, Array]]) -> Iterator[Page]:
    """Merge dictionaries. Each comes with a map to the new doc IDs, which has -1 for deleted documents."""
    waiting: list[Page] = []
    terms = postings = 0
    for parts in rounds(sources):
        page = _merged(parts)
        view.count(len(page.terms) + 4 * steps_for(page.positions) + 4 * steps_for(page.doc_ids))
        waiting.append(page)
        terms, postings = terms + len(page.terms), postings + len(page.doc_ids)
        if terms > THRESHOLDS.page_terms or postings > THRESHOLDS.page_postings:
            *full, rest = _joined(waiting).cut()
            yield from full
            waiting, terms, postings = [rest], len(rest.terms), len(rest.doc_ids)
    if terms:
        yield from _joined(waiting).cut()


def rounds(sources: list[tuple[TermDictionary, T]]) -> Iterator[list[tuple[Page, T]]]:
    """Walk through several dictionaries together. A round has some terms of each, with all their postings."""
    cursors = [(dictionary, label, 0, dictionary.page(0), 0) for dictionary, label in sources if dictionary.firsts]
    while cursors:
        last = min([page.terms[-1] for _, _, _, page, _ in cursors])
        parts, following = [], []
        for dictionary, label, number, page, start in cursors:
            stop = bisect_right(page.terms, last)
            if stop > start:
                parts.append((page.part(start, stop), label))
            if stop < len(page.terms):
                following.append((dictionary, label, number, page, stop))
            elif number + 1 < len(dictionary.firsts):
                following.append((dictionary, label, number + 1, dictionary.page(number + 1), 0))
        yield parts
        cursors = following


def _joined(pages: list[Page]) -> Page:
    if len(pages) == 1:
        return pages[0]
    return Page(
        list(chain.from_iterable([page.terms for page in pages])),
        starts_of(np.concatenate([page.starts[1:] - page.starts[:-1] for page in pages])),
        np.concatenate([page.doc_ids for page in pages], dtype=np.intp),
        np.concatenate([page.term_freqs for page in pages], dtype=np.intp),
        np.concatenate([page.positions for page in pages], dtype=np.intp),
    )


def _merged(parts: list[tuple[Page, Array]]) -> Page:
    moved = [
        Page(part.terms, part.starts, new_ids[part.doc_ids], part.term_freqs, part.positions) for part, new_ids in parts
    ]
    whole = _joined(moved)
    order = sorted(range(len(whole.terms)), key=whole.terms.__getitem__)  # equal terms keep the order of their sources
    terms = list(map(whole.terms.__getitem__, order))
    is_new = np.fromiter(map(bytes.__ne__, terms, chain([b"\0"], terms)), bool, len(terms))
    indexes = np.array(order, np.intp)
    sizes = (whole.starts[1:] - whole.starts[:-1])[indexes]
    taken = runs(whole.starts[indexes], sizes)
    live = whole.doc_ids[taken] >= 0
    taken = taken[live]
    term_sizes = np.bincount(np.repeat(is_new.cumsum() - 1, sizes)[live], minlength=int(is_new.sum()))
    is_new[is_new] = term_sizes > 0
    kept = list(compress(terms, is_new.tolist()))
    page = Page(kept, starts_of(term_sizes[term_sizes > 0]), whole.doc_ids[taken], EMPTY_ARRAY, EMPTY_ARRAY)
    if len(whole.term_freqs):
        page.term_freqs = whole.term_freqs[taken]
        page.positions = whole.positions[runs(whole.position_starts[taken], page.term_freqs)]
    return page
