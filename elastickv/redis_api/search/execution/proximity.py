"""Keeps the documents in which the words of an intersection stand close together, or in their order.

As in Redis, the TEXT fields of a document count as one text, in the order of the schema. Stored positions begin at 0
in each field, so `_joined` adds the lengths of the earlier fields.

An *occurrence* is a doc ID and the position of a word in one number, so that one binary search finds the next.
"""

from __future__ import annotations

from itertools import pairwise
from typing import Final

import numpy as np

from elastickv.redis_api.search.execution.context import SearchContext
from elastickv.redis_api.search.execution.terms import TermLookup
from elastickv.redis_api.search.query.nodes import And, Node, Optional, Or, Word
from elastickv.redis_api.search.schema.definition import Field
from elastickv.redis_api.search.segments.arrays import EMPTY_ARRAY, Array, cached_arange, mask_of, runs, steps_for
from elastickv.redis_api.search.segments.segment import Segment
from elastickv.redis_api.search.segments.statistics import field_ends

_POSITION_BITS: Final = 32
_POSITION_MASK: Final = (1 << _POSITION_BITS) - 1
_ANY_SLOP: Final = 1 << 30
_AFTER_ALL: Final[Array] = np.array([1 << 62])


def within_slop(context: SearchContext, terms: TermLookup, segment: Segment, node: And, within: Array) -> Array:
    """Keep the documents that satisfy the slop and the order of the node.

    `within` has the documents that match all children. Children without words are ignored, and so is a child such as
    `shoe | @tags:{x}` in the documents that lack its words."""
    worded = [(child, words) for child in node.children if (words := _words_in(child))]
    if len(worded) < 2:
        return within
    wanted, found = mask_of(within, segment.size), np.zeros(segment.size, bool)
    groups: list[tuple[Array, list[list[Word]]]] = [(within, [])]  # doc IDs, and the children whose words they have
    for child, words in worded:
        has_word = None if _needs_word(child) else _having_any(context, terms, segment, words, wanted)
        divided = []
        for doc_ids, children in groups:
            if has_word is None:
                divided.append((doc_ids, [*children, words]))
            else:
                divided += [(doc_ids[has_word[doc_ids]], [*children, words]), (doc_ids[~has_word[doc_ids]], children)]
                context.work(4 * steps_for(doc_ids))
        groups = [group for group in divided if len(group[0])]
    for doc_ids, children in groups:
        found[_close(context, terms, segment, node, children, doc_ids) if len(children) > 1 else doc_ids] = True
    return found.nonzero()[0]


def _close(
    context: SearchContext, terms: TermLookup, segment: Segment, node: And, children: list[list[Word]], doc_ids: Array
) -> Array:
    """Return a mask of the documents in which each child has a word within one window."""
    wanted, found = mask_of(doc_ids, segment.size), np.zeros(segment.size, bool)
    widest = min(_ANY_SLOP if node.slop is None else node.slop, _ANY_SLOP) + len(children) - 1

    def find_windows(positions: list[Array]) -> None:
        for starts in positions[:1] if node.in_order else positions:
            found[_starts_of_windows(context, starts[:-1], positions, node.in_order, widest) >> _POSITION_BITS] = True

    searched = {field.number for words in children for word in words for field in word.fields}
    by_field = {}
    for number in sorted(searched):
        field = context.definition.fields[number]
        by_field[field] = [_occurrences(context, terms, segment, field, words, wanted) for words in children]
        find_windows(by_field[field])
    if len(by_field) > 1 and _may_span_fields(context, list(by_field.values()), found, node.in_order, widest):
        of_children = [dict(zip(by_field, of_child, strict=True)) for of_child in zip(*by_field.values(), strict=True)]
        find_windows([np.sort(np.append(_joined(context, segment, child), _AFTER_ALL)) for child in of_children])
    return found


def _may_span_fields(
    context: SearchContext, fields: list[list[Array]], found: Array, in_order: bool, widest: int
) -> bool:
    """Whether a document that is not found yet has a word in one field, and another near the start of a later field.

    Only then are the lengths of the fields needed, which take a pass over all their postings."""
    has_begun = np.zeros(len(found), bool)
    for earlier, later in pairwise(fields):
        for occurrences in earlier[:1] if in_order else earlier:
            has_begun[occurrences[:-1] >> _POSITION_BITS] = True
        for occurrences in later[1:] if in_order else later:
            doc_ids = occurrences[:-1][occurrences[:-1] & _POSITION_MASK < widest] >> _POSITION_BITS
            context.work(4 * steps_for(occurrences))
            if (has_begun[doc_ids] & ~found[doc_ids]).any():
                return True
    return False


def _having_any(context: SearchContext, terms: TermLookup, segment: Segment, words: list[Word], wanted: Array) -> Array:
    found = np.zeros(segment.size, bool)
    for field in context.definition.text_fields:
        found[_occurrences(context, terms, segment, field, words, wanted)[:-1] >> _POSITION_BITS] = True
    return found


def spread_of_words(context: SearchContext, terms: TermLookup, segment: Segment, root: Node, doc_ids: Array) -> Array:
    """Return the root of the sum of the squared distances between successive parts of the query, and at least 1.

    Parts that a document lacks are skipped."""
    parts = (
        [part.child if isinstance(part, Optional) else part for part in root.children]
        if isinstance(root, And | Or)
        else []
    )
    children = [words for part in parts if (words := _words_in(part))]
    if len(children) < 2:
        return np.ones(len(doc_ids))
    wanted, squares, previous = mask_of(doc_ids, segment.size), np.zeros(segment.size), EMPTY_ARRAY
    for words in children:
        fields = context.definition.text_fields
        by_field = {field: _occurrences(context, terms, segment, field, words, wanted) for field in fields}
        occurrences = _joined(context, segment, by_field)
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


def _joined(context: SearchContext, segment: Segment, by_field: dict[Field, Array]) -> Array:
    """Join results of `_occurrences`, unsorted, with positions that count from the start of the first given field."""
    found, field_starts = [EMPTY_ARRAY], np.zeros(segment.size, np.intp)
    first, last = next(iter(by_field)), next(reversed(by_field))
    for field in context.definition.text_fields:
        if field in by_field:
            occurrences = by_field[field][:-1]
            found.append(occurrences + field_starts[occurrences >> _POSITION_BITS])
        if first.number <= field.number < last.number:
            field_starts += field_ends(context.view, segment, field)
            context.work(steps_for(field_starts))
    return np.concatenate(found)


def _needs_word(node: Node) -> bool:
    if isinstance(node, And | Or):
        return (any if isinstance(node, And) else all)(map(_needs_word, node.children))
    return isinstance(node, Word)


def _words_in(node: Node) -> list[Word]:
    if isinstance(node, And | Or):
        return [word for child in node.children for word in _words_in(child)]
    return [node] if isinstance(node, Word) else []


def _occurrences(
    context: SearchContext, terms: TermLookup, segment: Segment, field: Field, words: list[Word], wanted: Array
) -> Array:
    """Return the occurrences of the words in order, followed by a number that is far behind all of them."""
    found = [EMPTY_ARRAY]
    for word in words:
        for page, postings in terms.postings(segment, field, word.pattern) if field in word.fields else ():
            indexes = cached_arange(len(page.doc_ids))[postings]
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
