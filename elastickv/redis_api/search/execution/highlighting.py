"""HIGHLIGHT and SUMMARIZE. The returned texts are split into words again, so segments need no byte offsets."""

from __future__ import annotations

import heapq
from array import array
from bisect import bisect_left
from collections.abc import Callable, Collection, Iterator
from itertools import compress, islice
from typing import Final

import orjson

from elastickv.redis_api.search.analysis.stemming import stems_of
from elastickv.redis_api.search.analysis.tokenizer import unescaped, word_spans
from elastickv.redis_api.search.execution.context import SearchContext
from elastickv.redis_api.search.execution.searcher import Hit, Searcher
from elastickv.redis_api.search.execution.terms import TermLookup, selector
from elastickv.redis_api.search.query.excerpts import Excerpts, Highlight, Summary
from elastickv.redis_api.search.query.nodes import (
    And,
    Node,
    Optional,
    Or,
    Pattern,
    PatternKind,
    StopPhrase,
    Word,
    children_of,
    nodes_in,
)
from elastickv.redis_api.search.rows.content import Content
from elastickv.redis_api.search.schema.definition import Field
from elastickv.redis_api.search.schema.letters import folded, lowered
from elastickv.thresholds import THRESHOLDS

_MAX_KEPT_WORD_SETS: Final = 64


def _searched_nodes(node: Node, failed: Collection[Node]) -> Iterator[Node]:
    """Yield the nodes that are neither negated, nor in an alternative that has failed."""
    if node not in failed:
        yield node
        for child in children_of(node) if isinstance(node, And | Or | Optional) else ():
            yield from _searched_nodes(child, failed)


def _doubtful_alternatives(root: Node) -> list[Node]:
    """Return the alternatives and optional parts that a match may fail although it has some of their words."""
    return [
        child
        for node in nodes_in(root, negated=False)
        if isinstance(node, Or | Optional)
        for child in children_of(node)
        if isinstance(child, And | StopPhrase)
        and any(isinstance(part, Word | StopPhrase) for part in nodes_in(child, negated=False))
    ]


class _WantedWords:
    """The words that some nodes of a query search in one field."""

    def __init__(self, context: SearchContext, nodes: Iterator[Node], field: Field) -> None:
        self._context = context
        self._field = field
        self._exact: set[bytes] = set()
        self._stems: set[bytes] = set()
        self._sounds: set[bytes] = set()
        self._stop_words: set[bytes] = set()
        self._patterns: set[Pattern] = set()
        for node in nodes:
            context.work(4)
            if isinstance(node, Word) and field in node.fields:
                self._add(node.pattern.form, folded(node.pattern.text), node.pattern.distance)
            elif isinstance(node, StopPhrase) and field in node.fields:
                self._stop_words.update(map(folded, node.words))

    def _add(self, form: PatternKind, word: bytes, distance: int) -> None:
        if form is PatternKind.EXACT:
            self._exact.add(word)
        elif form is PatternKind.STEM:
            [stem] = stems_of(self._context.options.language or self._context.definition.language, [word])
            self._exact |= {word, stem}
            self._stems.add(stem)
        elif form is PatternKind.PHONETIC:
            self._sounds.update(filter(None, _phonetic_codes([word])))
        else:
            self._patterns.add(Pattern(form, word, distance))

    def among(self, all_words: list[bytes], language: bytes) -> set[bytes]:
        words = list(set(all_words) - self._context.definition.stop_words)
        found = self._exact.intersection(words) | self._stop_words.intersection(all_words)
        if self._stems and self._field.has_stems:
            found.update(compress(words, map(self._stems.__contains__, stems_of(language, words))))
        if self._sounds:
            found.update(compress(words, map(self._sounds.__contains__, _phonetic_codes(words))))
        for pattern in self._patterns:
            found.update(words[at] for at in TermLookup(self._context).selected(words, selector(pattern)).tolist())
        return found


def _phonetic_codes(words: list[bytes]) -> list[bytes]:
    from elastickv.redis_api.search.analysis.phonetics import phonetic_codes

    return phonetic_codes(words)


class _Text:
    """A text with the byte offsets of its words, and the positions of the wanted words among them."""

    def __init__(self, text: bytes, language: bytes, wanted: _WantedWords, work: Callable[[int], None]) -> None:
        self._text = text
        self._work = work
        self._starts, self._ends, self.matches = array("I"), array("I"), array("I")
        spans = word_spans(text, language)
        while batch := list(islice(spans, THRESHOLDS.listed_matches)):
            words = [self._word(start, end) for start, end in batch]
            found = wanted.among(words, language)
            self.matches.extend(at for at, word in enumerate(words, len(self._starts)) if word in found)
            self._starts.extend(start for start, _ in batch)
            self._ends.extend(end for _, end in batch)
            work(8 + 4 * len(batch))

    def _word(self, start: int, end: int) -> bytes:
        return folded(lowered(unescaped(self._text[start:end])))

    def highlighted(self, highlight: Highlight | None) -> bytes:
        return self._marked(0, len(self._text), highlight, bytes)

    def _marked(self, start: int, end: int, highlight: Highlight | None, clean: Callable[[bytes], bytes]) -> bytes:
        """Return a range of bytes with tags around its matches. `clean` changes the text, but not the tags."""
        result = bytearray()
        if highlight is not None:
            first, stop = (bisect_left(self.matches, offset, key=self._starts.__getitem__) for offset in (start, end))
            for position in self.matches[first:stop]:
                result += clean(self._text[start : self._starts[position]]) + highlight.opening
                start = self._ends[position]
                result += self._text[self._starts[position] : start] + highlight.closing
                self._work(2)
        return bytes(result + clean(self._text[start:end]))

    def summarized(self, summary: Summary, highlight: Highlight | None) -> bytes:
        if not self.matches:
            is_short = len(self._ends) <= summary.words
            return _in_one_line(self._text if is_short else self._text[: self._ends[summary.words - 1]])
        clusters = sorted(heapq.nlargest(summary.fragments, self._clusters(summary.words), self._rank))
        limits = [cluster[0] for cluster in clusters[1:]] + [len(self._ends)]
        fragments, stop = [], 0
        for cluster, limit in zip(clusters, limits, strict=True):
            context_words = (summary.words - (cluster[-1] - cluster[0] + 1)) // 2
            first, stop = max(stop, cluster[0] - context_words), min(limit, cluster[-1] + 1 + context_words)
            fragments += [
                self._marked(self._starts[first], self._ends[stop - 1], highlight, _in_one_line),
                summary.separator,
            ]
        return b"".join(fragments)

    def _clusters(self, length: int) -> Iterator[array[int]]:
        """Yield the positions of successive matches that fit into one fragment."""
        first = 0
        while first < len(self.matches):
            stop = bisect_left(self.matches, self.matches[first] + length)
            yield self.matches[first:stop]
            first = stop

    def _rank(self, cluster: array[int]) -> tuple[int, int]:
        """Return the sort key of a fragment: its distinct matching words, and then all its matches."""
        words = set()
        for position in cluster:
            words.add(self._word(self._starts[position], self._ends[position]))
            self._work(2)
        return len(words), len(cluster)


def _in_one_line(text: bytes) -> bytes:
    return text.replace(b"\r\n", b" ").replace(b"\n", b" ").replace(b"\r", b" ")


class Highlighter:
    def __init__(self, searcher: Searcher, excerpts: Excerpts, will_reply: Callable[[int], None]) -> None:
        self._searcher = searcher
        self._context = searcher.context
        self._excerpts = excerpts
        self._will_reply = will_reply
        self._marker_bytes = 0
        self._doubtful = _doubtful_alternatives(searcher.query.root)
        self._failed: frozenset[Node] = frozenset()
        """The alternatives that the present hit does not match."""
        self._wanted: dict[tuple[Field, frozenset[Node]], _WantedWords] = {}

    def begin(self, hit: Hit) -> None:
        """Call this for each hit, before `apply` gets its values."""
        self._failed = frozenset(node for node in self._doubtful if not self._searcher.satisfies(hit, node))
        if len(self._wanted) > _MAX_KEPT_WORD_SETS + len(self._context.definition.text_fields):
            self._wanted.clear()

    def apply(self, content: Content, source: bytes, value: bytes) -> bytes:
        """Return the value of a field or a JSON path as the options want it."""
        field = self._excerpts.field_of(source)
        if field is None:
            return value
        # A path that selects an array is returned as JSON, which the tags must not break.
        is_json = field.path is not None and (
            self._context.options.returns_all_values or (content.all_values(source) or b"").startswith(b"[[")
        )
        if is_json:
            return orjson.dumps(self._in_json(field, orjson.loads(value), content.language()))
        return self._in_text(field, value, content.language())

    def _in_json(self, field: Field, value: object, language: bytes) -> object:
        if isinstance(value, list):
            return [self._in_json(field, element, language) for element in self._context.view.counted(value)]
        if isinstance(value, str):
            return self._in_text(field, value.encode(), language).decode(errors="replace")
        return value

    def _in_text(self, field: Field, value: bytes, language: bytes) -> bytes:
        if (key := (field, self._failed)) not in self._wanted:
            nodes = _searched_nodes(self._searcher.query.root, self._failed)
            self._wanted[key] = _WantedWords(self._context, nodes, field)
        text = _Text(value, language, self._wanted[key], self._context.work)
        highlight, summary = self._excerpts.highlights.get(field), self._excerpts.summaries.get(field)
        markers = (highlight.opening + highlight.closing if highlight else b"") + (
            summary.separator if summary else b""
        )
        self._marker_bytes += len(text.matches) * len(markers)
        self._will_reply(self._marker_bytes)
        return text.highlighted(highlight) if summary is None else text.summarized(summary, highlight)
