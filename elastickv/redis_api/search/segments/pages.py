"""A dictionary has the terms of one field in order, in pages. A *posting* says that a document has a term."""

from __future__ import annotations

from abc import ABC, abstractmethod
from bisect import bisect_left, bisect_right
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from itertools import chain, compress

import numpy as np

from elastickv.kv.view import View
from elastickv.redis_api.search.segments.arrays import NOTHING, Array, counting, firsts_of, runs, starts_of, steps_for
from elastickv.redis_api.values.paced_sorting import paced_sorted
from elastickv.thresholds import THRESHOLDS


@dataclass
class Page:
    terms: list[bytes]
    starts: Array
    """Where the postings of each term begin, and where the last ones end."""
    owners: Array
    """The position of each posting's document. They ascend within a term."""
    counts: Array
    """How often the document has the word. Tags have neither counts nor places."""
    places: Array
    """For each posting, where the word stands in its field, counted in words."""

    @cached_property
    def place_starts(self) -> Array:
        return starts_of(self.counts)

    def part(self, start: int, stop: int) -> Page:
        """The page with only these terms."""
        if not start and stop == len(self.terms):
            return self
        low, high = self.starts[start], self.starts[stop]
        places = self.places[self.place_starts[low] : self.place_starts[high]] if len(self.counts) else NOTHING
        starts = self.starts[start : stop + 1] - low
        return Page(self.terms[start:stop], starts, self.owners[low:high], self.counts[low:high], places)

    def cut(self) -> list[Page]:
        """Pages of the usual size. The postings of a term stay together."""
        pages, start = [], 0
        while start < len(self.terms):
            fitting = int(self.starts.searchsorted(self.starts[start] + THRESHOLDS.page_postings, "right")) - 1
            stop = max(start + 1, min(start + THRESHOLDS.page_terms, fitting))
            pages.append(self.part(start, stop))
            start = stop
        return pages


class Dictionary(ABC):
    firsts: list[bytes]
    """The first term of each page."""

    @abstractmethod
    def page(self, number: int) -> Page: ...

    def terms(self, number: int) -> list[bytes]:
        """Those of a page, without reading its postings."""
        return self.page(number).terms

    def find(self, term: bytes) -> tuple[Page, int] | None:
        """The page of a term, and its index there."""
        number = bisect_right(self.firsts, term) - 1
        if number < 0:
            return None
        page = self.page(number)
        at = bisect_left(page.terms, term)
        return (page, at) if at < len(page.terms) and page.terms[at] == term else None


class PagesInMemory(Dictionary):
    def __init__(self, pages: list[Page]) -> None:
        self._pages = pages
        self.firsts = [page.terms[0] for page in pages]

    def page(self, number: int) -> Page:
        return self._pages[number]


def inverted(view: View, terms: list[bytes], term_ids: Array, owners: Array, places: Array | None) -> Dictionary:
    """Each occurrence has the index of its term, its document and its place. They are ordered by the last two."""
    if not terms:
        return PagesInMemory([])
    if len(terms) <= THRESHOLDS.sorted_at_once:
        order = sorted(range(len(terms)), key=terms.__getitem__)
    else:
        order = paced_sorted(view, range(len(terms)), terms.__getitem__)
    view.step(len(terms) // 4 + steps_for(term_ids))
    ranks = np.empty(len(terms), np.intp)
    ranks[order] = counting(len(terms))
    keys = ranks[term_ids] << 32 | counting(len(term_ids))  # numpy sorts numbers much faster than their indexes
    keys.sort()
    view.step(4 * steps_for(keys))
    occurrences, term_of = keys & 0xFFFFFFFF, keys >> 32
    owners = owners[occurrences]
    postings = firsts_of(term_of << 32 | owners)
    view.step(4 * steps_for(keys))
    starts = term_of[postings].searchsorted(counting(len(terms) + 1))
    page = Page(list(map(terms.__getitem__, order)), starts, owners[postings], NOTHING, NOTHING)
    if places is not None:
        page.counts, page.places = np.diff(postings, append=len(keys)), places[occurrences]
    return PagesInMemory(page.cut())


def merged_pages(view: View, sources: list[tuple[Dictionary, Array]]) -> Iterator[Page]:
    """Merge dictionaries. Each comes with the new positions of its documents, which are -1 for deleted ones."""
    waiting: list[Page] = []
    terms = postings = 0
    for parts in _rounds(sources):
        page = _merged(parts)
        view.step(len(page.terms) + 4 * steps_for(page.places) + 4 * steps_for(page.owners))
        waiting.append(page)
        terms, postings = terms + len(page.terms), postings + len(page.owners)
        if terms > THRESHOLDS.page_terms or postings > THRESHOLDS.page_postings:
            *full, rest = _joined(waiting).cut()
            yield from full
            waiting, terms, postings = [rest], len(rest.terms), len(rest.owners)
    if terms:
        yield from _joined(waiting).cut()


def _rounds(sources: list[tuple[Dictionary, Array]]) -> Iterator[list[tuple[Page, Array]]]:
    """Each round has a part of one page of each source, and all postings of its terms."""
    cursors = [(one, positions, 0, one.page(0), 0) for one, positions in sources if one.firsts]
    while cursors:
        last = min([page.terms[-1] for _, _, _, page, _ in cursors])
        parts, following = [], []
        for dictionary, positions, number, page, start in cursors:
            stop = bisect_right(page.terms, last)
            if stop > start:
                parts.append((page.part(start, stop), positions))
            if stop < len(page.terms):
                following.append((dictionary, positions, number, page, stop))
            elif number + 1 < len(dictionary.firsts):
                following.append((dictionary, positions, number + 1, dictionary.page(number + 1), 0))
        yield parts
        cursors = following


def _joined(pages: list[Page]) -> Page:
    if len(pages) == 1:
        return pages[0]
    return Page(
        list(chain.from_iterable([page.terms for page in pages])),
        starts_of(np.concatenate([page.starts[1:] - page.starts[:-1] for page in pages])),
        np.concatenate([page.owners for page in pages], dtype=np.intp),
        np.concatenate([page.counts for page in pages], dtype=np.intp),
        np.concatenate([page.places for page in pages], dtype=np.intp),
    )


def _merged(parts: list[tuple[Page, Array]]) -> Page:
    moved = [Page(one.terms, one.starts, positions[one.owners], one.counts, one.places) for one, positions in parts]
    whole = _joined(moved)
    order = sorted(range(len(whole.terms)), key=whole.terms.__getitem__)  # equal terms keep the order of their sources
    terms = list(map(whole.terms.__getitem__, order))
    is_new = np.fromiter(map(bytes.__ne__, terms, chain([b"\0"], terms)), bool, len(terms))
    indexes = np.array(order, np.intp)
    sizes = (whole.starts[1:] - whole.starts[:-1])[indexes]
    taken = runs(whole.starts[indexes], sizes)
    alive = whole.owners[taken] >= 0
    taken = taken[alive]
    term_sizes = np.bincount(np.repeat(is_new.cumsum() - 1, sizes)[alive], minlength=int(is_new.sum()))
    is_new[is_new] = term_sizes > 0
    kept = list(compress(terms, is_new.tolist()))
    page = Page(kept, starts_of(term_sizes[term_sizes > 0]), whole.owners[taken], NOTHING, NOTHING)
    if len(whole.counts):
        page.counts = whole.counts[taken]
        page.places = whole.places[runs(whole.place_starts[taken], page.counts)]
    return page
