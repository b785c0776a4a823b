"""The words and tags that the live documents of an index have."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import replace
from itertools import compress

import numpy as np

from elastickv.redis_api.search.execution.context import SearchContext
from elastickv.redis_api.search.execution.terms import TermLookup, selector
from elastickv.redis_api.search.query.nodes import Pattern
from elastickv.redis_api.search.schema.definition import Field
from elastickv.redis_api.search.schema.letters import folded
from elastickv.redis_api.search.segments.arrays import Array, steps_for
from elastickv.redis_api.search.segments.segment import Component, Segment


def live_terms(context: SearchContext, field: Field) -> Iterator[list[bytes]]:
    """Yield the terms of a field page by page. A term appears once for each segment that has it."""
    for segment in context.segments:
        dictionary = segment.dictionary(Component.TERMS, field)
        for number in range(len(dictionary.firsts)):
            if segment.deleted_mask is None:
                terms = dictionary.terms(number)
            else:
                page = dictionary.page(number)
                is_live = np.logical_or.reduceat(~segment.deleted_mask[page.doc_ids], page.starts[:-1])
                terms = list(compress(page.terms, is_live.tolist()))
                context.work(steps_for(page.doc_ids))
            context.work(8 + len(terms) // 2)
            yield terms


def doc_freqs(context: SearchContext, fields: list[Field], pattern: Pattern) -> Counter[bytes]:
    """Count the documents of each term that a prefix, a fuzzy term or a similar pattern selects."""
    counts: Counter[bytes] = Counter()
    for segment in context.segments:
        postings: defaultdict[bytes, list[Array]] = defaultdict(list)
        for field in fields:
            for term, doc_ids in _selected_postings(context, segment, field, pattern):
                postings[term].append(doc_ids)
        for term, arrays in postings.items():
            doc_ids = segment.live(arrays[0] if len(arrays) == 1 else np.unique(np.concatenate(arrays)))
            context.work(2 * steps_for(doc_ids))
            if len(doc_ids):
                counts[term] += len(doc_ids)
    return counts


def _selected_postings(
    context: SearchContext, segment: Segment, field: Field, pattern: Pattern
) -> Iterator[tuple[bytes, Array]]:
    select = selector(replace(pattern, text=folded(pattern.text)) if field.ignores_case else pattern)
    dictionary, lookup = segment.dictionary(Component.TERMS, field), TermLookup(context)
    for number in range(len(dictionary.firsts)):
        if selected := lookup.selected(dictionary.terms(number), select).tolist():
            page = dictionary.page(number)
            context.work(2 * len(selected))
            for at in selected:
                yield page.terms[at], page.doc_ids[page.starts[at] : page.starts[at + 1]].copy()
