"""Keeps the documents in which the words of an intersection stand close together in one field, or in their order.

An *occurrence* is a doc ID and the position of a word in one number, so that one binary search finds the next.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from elastickv.redis_api.search.execution.context import SearchContext
from elastickv.redis_api.search.execution.terms import TermLookup
from elastickv.redis_api.search.query.nodes import And, Node, Optional, Or, Word
from elastickv.redis_api.search.schema.definition import Field
from elastickv.redis_api.search.segments.arrays import NOTHING, Array, counting, mask_of, runs, steps_for
from elastickv.redis_api.search.segments.segment import Segment
from elastickv.redis_api.search.segments.statistics import field_ends

_POSITION_BITS: Final = 32
_ANY_SLOP: Final = 1 << 30
_AFTER_ALL: Final[Array] = np.array([1 << 62])


def close_together(context: SearchContext, terms: TermLookup, segment: Segment, node: And, within: Array) -> Array:
    """Keep the documents that satisfy the slop and the order of the node.

    `within` has the documents that match all children. Children without words are ignored."""
    children = [words for child in node.children if (words := _words_in(child))]
    shared = [{field.number for word in words for field in word.fields} for words in children]
    fields = set.intersection(*shared) if len(children) > 1 else set()
    if not fields:
        return within
    wanted, found = mask_of(within, segment.size), np.zeros(segment.size, bool)
    widest = min(_ANY_SLOP if node.slop is None else node.slop, _ANY_SLOP) + len(children) - 1
    for number in fields:
        field = context.definition.fields[number]
        positions = [_occurrences(context, terms, segment, field, words, wanted) for words in children]
        for starts in positions[:1] if node.in_order else positions:
            found[_starts_of_windows(context, starts[:-1], positions, node.in_order, widest) >> _POSITION_BITS] = True
    return found.nonzero()[0]


def spread_of_words(context: SearchContext, terms: TermLookup, segment: Segment, root: Node, doc_ids: Array) -> Array:
    """Return the root of the sum of the squared distances between successive parts of the query, and at least 1.

    A document's fields count as one text here, in the order of the schema. Parts that a document lacks are skipped."""
    parts = (
        [part.child if isinstance(part, Optional) else part for part in root.children]
        if isinstance(root, And | Or)
        else []
    )
    children = [words for part in parts if (words := _words_in(part))]
    if len(children) < 2:
        return np.ones(len(doc_ids))
    wanted, squares, previous = mask_of(doc_ids, segment.size), np.zeros(segment.size), NOTHING
    for words in children:
        occurrences = _in_all_fields(context, terms, segment, words, wanted)
        neighbours = np.concatenate([-_AFTER_ALL, previous, _AFTER_ALL])
        following = neighbours.searchsorted(occurrences)
        gaps = np.minimum(neighbours[following] - occurrences, occurrences - neighbours[following - 1])
        least = np.full(segment.size, _ANY_SLOP)
        np.minimum.at(least, occurrences >> _POSITION_BITS, gaps)
        squares += np.where(least < _ANY_SLOP, least, 0) ** 2
        lacking = ~mask_of(occurrences >> _POSITION_BITS, segment.size)
        previous = np.sort(np.concatenate([occurrences, previous[lacking[previous >> _POSITION_BITS]]]))
        context.work(8 * steps_for(previous) + 4 * steps_for(least))
    return np.asarray(np.maximum(np.floor(np.sqrt(squares[doc_ids])), 1))


def _in_all_fields(
    context: SearchContext, terms: TermLookup, segment: Segment, words: list[Word], wanted: Array
) -> Array:
    found, field_starts = [NOTHING], np.zeros(segment.size, np.intp)
    *others, last = context.definition.text_fields
    for field in (*others, last):
        occurrences = _occurrences(context, terms, segment, field, words, wanted)[:-1]
        found.append(occurrences + field_starts[occurrences >> _POSITION_BITS])
        if field is not last:
            field_starts += field_ends(context.view, segment, field)
            context.work(steps_for(field_starts))
    return np.concatenate(found)


def _words_in(node: Node) -> list[Word]:
    if isinstance(node, And | Or):
        return [word for child in node.children for word in _words_in(child)]
    return [node] if isinstance(node, Word) else []


def _occurrences(
    context: SearchContext, terms: TermLookup, segment: Segment, field: Field, words: list[Word], wanted: Array
) -> Array:
    """Return the occurrences of the words in order, followed by a number that is far behind all of them."""
    found = [NOTHING]
    for word in words:
        for page, postings in terms.postings(segment, field, word.pattern) if field in word.fields else ():
            indexes = counting(len(page.doc_ids))[postings]
            indexes = indexes[wanted[page.doc_ids[indexes]]]
            term_freqs = page.term_freqs[indexes].astype(np.intp)
            doc_bits = np.repeat(page.doc_ids[indexes].astype(np.intp) << _POSITION_BITS, term_freqs)
            found.append(doc_bits | page.positions[runs(page.position_starts[indexes], term_freqs)])
            context.work(16 + 4 * steps_for(doc_bits))
    occurrences = np.concatenate([*found, _AFTER_ALL])
    occurrences.sort()
    return occurrences


def _starts_of_windows(
    context: SearchContext, starts: Array, positions: list[Array], in_order: bool, widest: int
) -> Array:
    """Return the starts after which each child has a word within `widest` positions."""
    reached = starts
    for following in positions[1:] if in_order else positions:
        if not len(starts):
            break
        reached = following[following.searchsorted(reached, "right") if in_order else following.searchsorted(starts)]
        near = reached - starts <= widest
        starts, reached = starts[near], reached[near]
        context.work(8 * steps_for(near))
    return starts
