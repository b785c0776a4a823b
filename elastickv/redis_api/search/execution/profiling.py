"""A searcher that measures its phases and the nodes of its query, for FT.PROFILE."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Final

from elastickv.redis_api.search.execution.context import Matches, SearchContext
from elastickv.redis_api.search.execution.matching import Matcher
from elastickv.redis_api.search.execution.ordering import DocAddress
from elastickv.redis_api.search.execution.searcher import Hit, Searcher
from elastickv.redis_api.search.execution.vocabulary import doc_freqs, spellings
from elastickv.redis_api.search.query.nodes import (
    And,
    Circle,
    Keys,
    Missing,
    Node,
    Or,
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
from elastickv.redis_api.search.query.plan import OPERATORS, condition_text, pattern_text
from elastickv.redis_api.search.rows.content import Content
from elastickv.redis_api.search.rows.layout import Manifest
from elastickv.redis_api.search.schema.arguments import shown
from elastickv.redis_api.search.segments.arrays import Array
from elastickv.redis_api.search.segments.segment import Segment

Report = dict[bytes, object]

MAX_LISTED_TERMS: Final = 200
CHILDREN: Final = b"Child iterators"
_LEAVES: Final[dict[type, bytes]] = {
    And: b"WILDCARD",
    Or: b"EMPTY",
    Range: b"NUMERIC",
    Circle: b"GEO",
    Spatial: b"GEOSHAPE",
    Missing: b"MISSING",
    Keys: b"ID-LIST",
    VectorQuery: b"VECTOR",
    StopPhrase: b"SCAN",
}


@dataclass(slots=True)
class Measure:
    nanoseconds: int = 0
    documents: int = 0

    @contextmanager
    def running(self, stopwatch_ns: Callable[[], int]) -> Iterator[Measure]:
        start = stopwatch_ns()
        yield self
        self.nanoseconds += stopwatch_ns() - start

    def report(self) -> Report:
        return {b"Time": self.nanoseconds / 1e6, b"Counter": self.documents}


class _ProfilingMatcher(Matcher):
    def __init__(self, context: SearchContext) -> None:
        super().__init__(context)
        self.measures: defaultdict[Node, Measure] = defaultdict(Measure)

    def matches(self, node: Node, segment: Segment, within: Array | None = None) -> Array:
        with self.measures[node].running(self._context.stopwatch_ns) as measure:
            doc_ids = super().matches(node, segment, within)
        measure.documents += len(segment.live(doc_ids))
        return doc_ids


class ProfilingSearcher(Searcher):
    matcher_type = _ProfilingMatcher
    _matcher: _ProfilingMatcher

    def __init__(self, context: SearchContext, manifest: Manifest, query: Query) -> None:
        self.opening = Measure()
        self.hits = 0
        """The number of matches that the command has taken."""
        self.phases: defaultdict[bytes, Measure] = defaultdict(Measure)
        super().__init__(context, manifest, query)

    def _open(self, manifest: Manifest) -> Matches:
        with self.opening.running(self.context.stopwatch_ns):
            return super()._open(manifest)

    def _find_matches(self) -> Matches:
        self._matcher.measures.clear()
        with self.phases[b"Index"].running(self.context.stopwatch_ns) as measure:
            matches = super()._find_matches()
        measure.documents = sum(len(doc_ids) for _, doc_ids in matches)
        # The scorer matches parts of the query again, which must not count twice.
        self._of_nodes, self._matcher.measures = self._matcher.measures, defaultdict(Measure)
        return matches

    def _find_nearest(self, near: VectorQuery) -> list[DocAddress]:
        with self.phases[b"Nearest"].running(self.context.stopwatch_ns) as measure:
            nearest = super()._find_nearest(near)
        measure.documents = len(nearest)
        return nearest

    def _first(self, count: int, sort_by: bytes | None, descending: bool) -> list[DocAddress]:
        with self.phases[b"Sorter"].running(self.context.stopwatch_ns) as measure:
            first = super()._first(count, sort_by, descending)
        measure.documents = len(first)
        return first

    def _hits(self, addresses: Iterable[DocAddress], with_scores: bool) -> Iterator[Hit]:
        for hit in super()._hits(addresses, with_scores):
            self.hits += 1
            yield hit

    def content(self, hit: Hit) -> Content:
        with self.phases[b"Loader"].running(self.context.stopwatch_ns) as measure:
            measure.documents += 1
            return super().content(hit)

    def report(self, is_limited: bool) -> Report:
        """Return the tree of the query's nodes, which Redis calls iterators."""
        root = self._report(self.query.root, is_limited)
        if self.query.nearest is None:
            return root
        return {b"Type": b"VECTOR", **self.phases[b"Nearest"].report(), CHILDREN: [root]}

    def _report(self, node: Node, is_limited: bool) -> Report:
        self.context.work(8)
        figures = self._of_nodes[node].report()
        if children := children_of(node):
            return {
                b"Type": OPERATORS[type(node)],
                **figures,
                CHILDREN: [self._report(child, is_limited) for child in children],
            }
        if isinstance(node, Tags):
            return {
                b"Type": b"TAG",
                b"Term": _shortened(b"|".join([_shortened(pattern_text(tag)) for tag in node.patterns])),
                **figures,
            }
        if not isinstance(node, Word):
            return {b"Type": _LEAVES[type(node)], b"Term": _shortened(condition_text(node)), **figures}
        term = _shortened(pattern_text(node.pattern))
        if node.pattern.form in (PatternKind.EXACT, PatternKind.STEM, PatternKind.PHONETIC):
            return {b"Type": b"TEXT", b"Term": term, **figures}
        return {b"Type": b"UNION", b"Query type": term, **figures, CHILDREN: self._expansions(node, is_limited)}

    def _expansions(self, node: Word, is_limited: bool) -> object:
        counts, first_documents = doc_freqs(self.context, node.fields, node.pattern)
        if is_limited or len(counts) > MAX_LISTED_TERMS:
            return b"The number of iterators in the union is %d" % len(counts)
        words = sorted(spellings(self.context, node.fields, first_documents).items())
        return [{b"Type": b"TEXT", b"Term": _shortened(spelled), b"Size": counts[term]} for term, spelled in words]


def _shortened(text: bytes) -> bytes:
    return shown(text)[1:-1]
