"""Writes a parsed query in the notation of Redis' FT.EXPLAIN."""

from __future__ import annotations

import math
from collections.abc import Iterator
from typing import Final

from elastickv.redis_api.search.analysis.stemming import stems_of
from elastickv.redis_api.search.query.nodes import (
    And,
    Circle,
    Keys,
    Missing,
    Node,
    Not,
    Optional,
    Or,
    Pattern,
    PatternKind,
    Query,
    Range,
    Spatial,
    StopPhrase,
    Tags,
    VectorQuery,
    Word,
    children_of,
)
from elastickv.redis_api.search.schema.definition import Definition, Field
from elastickv.redis_api.search.schema.letters import folded, spelled_like

_PATTERNS: Final = {
    PatternKind.EXACT: b"%b",
    PatternKind.STEM: b"%b",
    PatternKind.PREFIX: b"PREFIX{%b*}",
    PatternKind.SUFFIX: b"SUFFIX{*%b}",
    PatternKind.INFIX: b"INFIX{*%b*}",
    PatternKind.WILDCARD: b"WILDCARD{%b}",
    PatternKind.FUZZY: b"FUZZY{%b}",
    PatternKind.PHONETIC: b"PHONETIC{%b}",
}
OPERATORS: Final[dict[type, bytes]] = {And: b"INTERSECT", Or: b"UNION", Not: b"NOT", Optional: b"OPTIONAL"}


def pattern_text(pattern: Pattern) -> bytes:
    return _PATTERNS[pattern.form] % (pattern.text or b'""')


def condition_text(node: Node) -> bytes:
    """Return the line of a node that has neither words nor children."""
    match node:
        case Range():
            return b"NUMERIC {%b %b @%b %b %b}" % (
                *_range_end(node.low, -1),
                node.field.name,
                *_range_end(node.high, 1)[::-1],
            )
        case Circle():
            return b"GEO %b:{%f,%f --> %f m}" % (node.field.name, node.longitude, node.latitude, node.meters)
        case Spatial():
            return b"GEOSHAPE {@%b %b %b}" % (node.field.name, node.relation, node.wkt)
        case Missing():
            return b"ISMISSING{%b}" % node.field.name
        case Keys():
            return b"IDS {%d keys}" % len(node.keys)
        case VectorQuery():
            return b"VECTOR {@%b within the distance %g}" % (node.field.name, node.radius)
        case StopPhrase():
            return b"SCAN{%b}" % b" ".join(node.words)
    return b"<WILDCARD>" if isinstance(node, And) else b"<empty>"


def _range_end(end: float, outwards: int) -> tuple[bytes, bytes]:
    """Return the number and its operator. The parser has replaced an excluded end by the next float."""
    excluded = math.nextafter(end, outwards * math.inf)
    number, operator = (excluded, b"<") if len(repr(excluded)) < len(repr(end)) else (end, b"<=")
    return b"%f" % number if round(number, 6) == number else b"%r" % number, operator


def _block(head: bytes, lines: Iterator[bytes], tail: bytes = b"") -> Iterator[bytes]:
    yield head + b" {"
    yield from (b"  " + line for line in lines)
    yield b"}" + tail


def _attributes(node: Node) -> bytes:
    attributes = [] if node.weight == 1 else [b"$weight: %g;" % node.weight]
    if isinstance(node, And) and not _is_phrase(node):
        attributes += [] if node.slop is None else [b"$slop: %d;" % node.slop]
        attributes += [b"$inorder: true;"] if node.in_order else []
    return b" => { %b }" % b" ".join(attributes) if attributes else b""


def _is_phrase(node: Node) -> bool:
    return isinstance(node, And) and node.slop == 0 and node.in_order


class Plan:
    def __init__(self, definition: Definition, language: bytes) -> None:
        self._text_fields = len(definition.text_fields)
        self._language = language or definition.language

    def lines(self, query: Query) -> Iterator[bytes]:
        near = query.nearest
        if near is None:
            return self._lines(query.root)
        tail = b" => {K=%d nearest vectors in @%b, yields distance as `%b`}" % (near.count, near.field.name, near.name)
        return _block(b"VECTOR", self._lines(query.root), tail)

    def _lines(self, node: Node) -> Iterator[bytes]:
        tail = _attributes(node)
        if isinstance(node, Word):
            return self._word(node, tail)
        if isinstance(node, Tags):
            return _block(b"TAG:@" + node.field.name, map(pattern_text, node.patterns), tail)
        if children := children_of(node):
            head = b"EXACT" if _is_phrase(node) else OPERATORS[type(node)]
            return _block(head, (line for child in children for line in self._lines(child)), tail)
        scope = self._scope(node.fields) if isinstance(node, StopPhrase) else b""
        return iter([scope + condition_text(node) + tail])

    def _word(self, node: Word, tail: bytes) -> Iterator[bytes]:
        scope, pattern = self._scope(node.fields), node.pattern
        if pattern.form is not PatternKind.STEM:
            return iter([scope + pattern_text(pattern) + tail])
        word = pattern.text
        stem = spelled_like(stems_of(self._language, [folded(word)])[0], word)
        terms = [word, b"+%b(expanded)" % stem] + ([] if stem == word else [b"%b(expanded)" % stem])
        return _block(scope + b"UNION", (scope + term for term in terms), tail)

    def _scope(self, fields: list[Field]) -> bytes:
        if fields and len(fields) == self._text_fields:
            return b""
        return b"@%b:" % (b"|".join([field.name for field in fields]) or b"NULL")
