"""The words and tags that the live documents of an index have.

A segment has case-folded terms, which are only meant for comparing. So the spelling for a reply comes from the first
document that has the term.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterator
from dataclasses import replace
from itertools import compress, islice
from typing import NamedTuple

import numpy as np

from elastickv.marks import reached
from elastickv.redis_api.search.analysis.tokenizer import tags_of, words_in_language
from elastickv.redis_api.search.execution.context import SearchContext
from elastickv.redis_api.search.execution.ordering import DocAddress
from elastickv.redis_api.search.execution.terms import TermLookup, selector
from elastickv.redis_api.search.query.nodes import Pattern
from elastickv.redis_api.search.rows.content import TEXT_SEPARATOR, Content
from elastickv.redis_api.search.schema.definition import TAG, Field
from elastickv.redis_api.search.schema.letters import folded, may_be_folded
from elastickv.redis_api.search.segments.arrays import Array, steps_for
from elastickv.redis_api.search.segments.postings import TermDictionary
from elastickv.redis_api.search.segments.segment import Component, Segment
from elastickv.thresholds import THRESHOLDS


class FoundWords(NamedTuple):
    """Both are by the case-folded word."""

    counts: Counter[bytes]
    first_documents: dict[bytes, DocAddress]


def distinct_tags(context: SearchContext, field: Field, note_tags: Callable[[Collection[bytes]], None]) -> list[bytes]:
    """`note_tags` gets the new tags of each page, before their spelling is known."""
    tags: set[bytes] = set()
    first_documents: dict[bytes, DocAddress] = {}
    for segment in context.segments:
        dictionary = segment.dictionary(Component.TERMS, field)
        for number in range(len(dictionary.firsts)):
            terms = live_terms(context, segment, dictionary, number)
            folded_terms = map(folded, terms) if field.ignores_case and not segment.version else terms
            new_tags = {tag: term for tag, term in zip(folded_terms, terms, strict=True) if tag not in tags}
            tags.update(new_tags)
            note_tags(new_tags)
            if field.ignores_case and (doubtful := list(filter(may_be_folded, new_tags))):
                page = dictionary.page(number)
                for tag in doubtful:
                    at = bisect_left(page.terms, new_tags[tag])
                    doc_ids = page.doc_ids[page.starts[at] : page.starts[at + 1]]
                    first_documents[tag] = (segment, int(segment.live(doc_ids)[0]))
                    context.work(2 * steps_for(doc_ids))
    spelled = spellings(context, [field], first_documents)
    return [spelled.get(tag, tag) for tag in context.view.counted(tags)]


def live_terms(context: SearchContext, segment: Segment, dictionary: TermDictionary, number: int) -> list[bytes]:
    """Return the terms of a page that a live document has."""
    if segment.deleted_mask is None:
        terms = dictionary.terms(number)
    else:
        page = dictionary.page(number)
        is_live = np.logical_or.reduceat(~segment.deleted_mask[page.doc_ids], page.starts[:-1])
        terms = list(compress(page.terms, is_live.tolist()))
        context.work(steps_for(page.doc_ids))
    context.work(8 + len(terms))
    return terms


def doc_freqs(context: SearchContext, fields: list[Field], pattern: Pattern) -> FoundWords:
    """Return the words that a prefix, a fuzzy term or a similar pattern selects, and count their documents."""
    words = FoundWords(Counter(), {})
    for segment in context.segments:
        postings: defaultdict[bytes, list[Array]] = defaultdict(list)
        for field in fields:
            for term, doc_ids in _selected_postings(context, segment, field, pattern):
                postings[term if segment.version else folded(term)].append(doc_ids)
        for term, arrays in postings.items():
            doc_ids = segment.live(arrays[0] if len(arrays) == 1 else np.unique(np.concatenate(arrays)))
            context.work(2 * steps_for(doc_ids))
            if len(doc_ids):
                words.counts[term] += len(doc_ids)
                words.first_documents.setdefault(term, (segment, int(doc_ids[0])))
    return words


def spellings(context: SearchContext, fields: list[Field], documents: dict[bytes, DocAddress]) -> dict[bytes, bytes]:
    """Return for each case-folded term how its document writes it, in lower case."""
    spelled: dict[bytes, bytes] = {}
    wanted: defaultdict[Segment, defaultdict[int, set[bytes]]] = defaultdict(lambda: defaultdict(set))
    for term, (segment, doc_id) in context.view.counted(documents.items()):
        spelled[term] = term
        if may_be_folded(term):
            wanted[segment][doc_id].add(term)
    for segment, terms_by_document in wanted.items():
        doc_ids = iter(sorted(terms_by_document))
        while batch := list(islice(doc_ids, THRESHOLDS.listed_matches)):
            context.announce(keys := segment.keys(batch))
            for doc_id, key in zip(batch, keys, strict=True):
                reached("a search reads a document for the spelling of a term")
                if (content := context.content(key)) is not None:
                    spelled |= _spellings_in(context, content, fields, terms_by_document[doc_id])
    return spelled


def _spellings_in(
    context: SearchContext, content: Content, fields: list[Field], terms: set[bytes]
) -> dict[bytes, bytes]:
    spelled: dict[bytes, bytes] = {}
    for field in fields:
        part = content.part(field) or b""
        context.work(1 + (len(part) >> 10))
        for text in part.split(TEXT_SEPARATOR) if context.definition.on_json else [part]:
            for words in () if text.isascii() else _terms_in(context, field, text, content.language()):
                context.work(1 + len(words) // 4)
                for term, word in zip(folded(b"\0".join(words)).split(b"\0"), words, strict=False):
                    if term in terms:
                        spelled.setdefault(term, word)
    return spelled


def _terms_in(context: SearchContext, field: Field, text: bytes, language: bytes) -> Iterator[list[bytes]]:
    if field.type == TAG:
        yield from tags_of(field, text)
        return
    for size, words in words_in_language(text, language):
        context.work(size >> 6)
        yield words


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
