"""Suggests words for the words of a query that no document has."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice

from elastickv.redis_api.search.execution.context import SearchContext
from elastickv.redis_api.search.execution.terms import TermLookup, selector
from elastickv.redis_api.search.execution.vocabulary import doc_freqs, spellings
from elastickv.redis_api.search.query.nodes import Pattern, PatternKind, Word
from elastickv.redis_api.search.rows.dictionaries import Dictionary
from elastickv.redis_api.search.schema.letters import folded, lowered
from elastickv.redis_api.values.paced_sorting import paced_sorted
from elastickv.thresholds import THRESHOLDS


def suggestions_for(
    context: SearchContext, word: Word, distance: int, included: list[Dictionary], excluded: list[Dictionary]
) -> list[tuple[bytes, int]] | None:
    """Return similar words with the numbers of their documents, the most frequent first; None for a correct word."""
    lookup, text = TermLookup(context), folded(word.pattern.text)
    if any(len(segment.live(lookup.matching(segment, word.fields, [word.pattern]))) for segment in context.segments):
        return None
    if any(_similar_terms(context, excluded, Pattern(PatternKind.FUZZY, text, 0))):
        return None
    pattern = Pattern(PatternKind.FUZZY, text, distance)
    similar = doc_freqs(context, word.fields, pattern)
    spelled = spellings(context, word.fields, similar.first_documents)
    counts = {spelled[term]: count for term, count in context.view.counted(similar.counts.items())}
    for term in _similar_terms(context, included, pattern):
        if folded(lowered(term)) not in similar.counts:
            counts[term] = 0
    return paced_sorted(context.view, list(context.view.counted(counts.items())), lambda pair: (-pair[1], pair[0]))


def _similar_terms(context: SearchContext, dictionaries: list[Dictionary], pattern: Pattern) -> Iterator[bytes]:
    for dictionary in dictionaries:
        terms = dictionary.terms(context.view)
        while batch := list(islice(terms, THRESHOLDS.page_terms)):
            context.work(len(batch))
            yield from (batch[at] for at in selector(pattern)([folded(lowered(term)) for term in batch]).tolist())
