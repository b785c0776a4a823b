"""Figures of each document that are not stored. They take one pass over all postings of a segment, and are cached."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from operator import eq

import numpy as np

from elastickv.kv.views.view import View
from elastickv.redis_api.search.analysis.stemming import stems_of
from elastickv.redis_api.search.schema.definition import Definition, Field
from elastickv.redis_api.search.segments.arrays import Array, cached_arange, steps_for
from elastickv.redis_api.search.segments.postings import Page, rounds
from elastickv.redis_api.search.segments.segment import Column, Component, Segment


def _pages(view: View, segment: Segment, field: Field) -> Iterator[Page]:
    dictionary = segment.dictionary(Component.TERMS, field)
    for number in range(len(dictionary.firsts)):
        page = dictionary.page(number)
        view.count(16 + 4 * steps_for(page.positions))
        yield page


def weighted_lengths(view: View, definition: Definition, segment: Segment) -> Column:
    """Return the words of each document, times the weights of their fields. Segments of version 1 store this."""
    if segment.version or not definition.has_weights:
        return segment.column(Component.LENGTHS)

    def compute() -> Array:
        lengths = np.zeros(segment.size)
        for field in definition.text_fields:
            for page in _pages(view, segment, field):
                np.add.at(lengths, page.doc_ids, page.term_freqs * field.weight)
        return lengths

    return Column(segment.derived("weighted lengths", compute), cached_arange(segment.size), True)


def field_ends(view: View, segment: Segment, field: Field) -> Array:
    """Return the position after the last word of a TEXT field, for each document."""

    def compute() -> Array:
        ends = np.zeros(segment.size, np.intp)
        for page in _pages(view, segment, field):
            np.maximum.at(ends, page.doc_ids, page.positions[page.position_starts[1:] - 1].astype(np.intp) + 1)
        return ends

    return segment.derived(f"ends of {field.number}", compute)


def max_term_freqs(view: View, definition: Definition, segment: Segment) -> Array:
    """Return the highest weighted frequency of a term in each document. The inflected forms of a stem are one term."""
    return segment.derived("highest frequencies", partial(_max_term_freqs, view, definition, segment))


def _max_term_freqs(view: View, definition: Definition, segment: Segment) -> Array:
    sources = [(Component.TERMS, field) for field in definition.text_fields]
    sources += [(Component.STEMS, field) for field in definition.text_fields if field.has_stems]
    highest = np.zeros(segment.size)
    for parts in rounds([(segment.dictionary(*source), source) for source in sources]):
        term_ids: dict[bytes, int] = {}
        all_keys, all_freqs = [], []
        for page, (component, field) in parts:
            sizes = np.diff(page.starts)
            ids = np.array([term_ids.setdefault(term, len(term_ids)) for term in page.terms])
            keys = np.repeat(ids << 33, sizes) | page.doc_ids.astype(np.intp) << 1  # the last bit marks a stem
            if component is Component.STEMS:
                all_keys.append(keys | 1)
                all_freqs.append(page.term_freqs * field.inflected_weight)
                continue
            all_keys.append(keys)
            all_freqs.append(page.term_freqs * field.weight)
            if field.has_stems:  # the postings of a stem include the word that equals it, which is not inflected
                is_bare = np.repeat(list(map(eq, page.terms, stems_of(definition.language, page.terms))), sizes)
                all_keys.append(keys[is_bare] | 1)
                all_freqs.append(page.term_freqs[is_bare] * -field.inflected_weight)
            view.count(2 * len(page.terms))
        keys, indexes = np.unique(np.concatenate(all_keys), return_inverse=True)
        np.maximum.at(highest, keys >> 1 & 0xFFFFFFFF, np.bincount(indexes, np.concatenate(all_freqs)))
        view.count(16 + 16 * steps_for(indexes))
    return highest
