"""Keeps the documents in which the words of an intersection stand close together in one field, or in their order.

An *occurrence* is the position of a document and the place of a word in one number, so that one search finds the next.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from elastickv.redis_api.search.execution.search import Search
from elastickv.redis_api.search.execution.terms import Terms
from elastickv.redis_api.search.query.nodes import And, Node, Or, Word
from elastickv.redis_api.search.schema.definition import Field
from elastickv.redis_api.search.segments.arrays import NOTHING, Array, counting, mask_of, runs, steps_for
from elastickv.redis_api.search.segments.segment import Segment

_PLACE_BITS: Final = 32
_ANY_SLOP: Final = 1 << 30
_AFTER_ALL: Final[Array] = np.array([1 << 62])


def close_together(search: Search, terms: Terms, segment: Segment, node: And, within: Array) -> Array:
    """`within` has the documents that match all children. Children without words take no part."""
    children = [words for child in node.children if (words := _words_in(child))]
    shared = [{field.number for word in words for field in word.fields} for words in children]
    fields = set.intersection(*shared) if len(children) > 1 else set()
    if not fields:
        return within
    wanted, found = mask_of(within, segment.size), np.zeros(segment.size, bool)
    widest = min(_ANY_SLOP if node.slop is None else node.slop, _ANY_SLOP) + len(children) - 1
    for number in fields:
        field = search.definition.fields[number]
        places = [_occurrences(search, terms, segment, field, words, wanted) for words in children]
        for starts in places[:1] if node.in_order else places:
            found[_starts_of_windows(search, starts[:-1], places, node.in_order, widest) >> _PLACE_BITS] = True
    return found.nonzero()[0]


def _words_in(node: Node) -> list[Word]:
    if isinstance(node, And | Or):
        return [word for child in node.children for word in _words_in(child)]
    return [node] if isinstance(node, Word) else []


def _occurrences(
    search: Search, terms: Terms, segment: Segment, field: Field, words: list[Word], wanted: Array
) -> Array:
    """In order, and followed by a number that is far behind all."""
    found = [NOTHING]
    for word in words:
        for page, postings in terms.postings(segment, field, word.pattern) if field in word.fields else ():
            indexes = counting(len(page.owners))[postings]
            indexes = indexes[wanted[page.owners[indexes]]]
            counts = page.counts[indexes].astype(np.intp)
            owners = np.repeat(page.owners[indexes].astype(np.intp) << _PLACE_BITS, counts)
            found.append(owners | page.places[runs(page.place_starts[indexes], counts)])
            search.work(16 + 4 * steps_for(owners))
    occurrences = np.concatenate([*found, _AFTER_ALL])
    occurrences.sort()
    return occurrences


def _starts_of_windows(search: Search, starts: Array, places: list[Array], in_order: bool, widest: int) -> Array:
    """Those of the starts after which each child has a word within so many places."""
    reached = starts
    for following in places[1:] if in_order else places:
        if not len(starts):
            break
        reached = following[following.searchsorted(reached, "right") if in_order else following.searchsorted(starts)]
        near = reached - starts <= widest
        starts, reached = starts[near], reached[near]
        search.work(8 * steps_for(near))
    return starts
