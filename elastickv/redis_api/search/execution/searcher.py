"""The documents that match a query, for FT.SEARCH and FT.AGGREGATE."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass
from itertools import islice

import numpy as np

from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.search.execution import ordering
from elastickv.redis_api.search.execution.context import Matches, SearchContext
from elastickv.redis_api.search.execution.estimates import candidates
from elastickv.redis_api.search.execution.expiry import hide_expired
from elastickv.redis_api.search.execution.matching import Matcher
from elastickv.redis_api.search.execution.ordering import DocAddress
from elastickv.redis_api.search.execution.scorers import SCORERS
from elastickv.redis_api.search.query.nodes import Node, Query, VectorQuery
from elastickv.redis_api.search.rows.content import Content
from elastickv.redis_api.search.rows.layout import Manifest
from elastickv.redis_api.search.schema.arguments import shown
from elastickv.redis_api.search.schema.definition import HNSW
from elastickv.redis_api.search.segments.arrays import Array
from elastickv.redis_api.search.segments.opening import open_segments
from elastickv.redis_api.search.segments.segment import Segment
from elastickv.thresholds import THRESHOLDS


@dataclass(slots=True)
class Hit:
    key: bytes
    score: float
    """0 unless scores were asked for."""
    address: DocAddress


class Searcher:
    matcher_type = Matcher

    def __init__(
        self, context: SearchContext, manifest: Manifest, query: Query, beside: Searcher | None = None
    ) -> None:
        """`beside` is another searcher of the same request, which has opened the segments of the context."""
        self.context = context
        self.query = query
        self._expired: Matches = self._open(manifest) if beside is None else beside._expired
        self._matcher = matcher = self.matcher_type(context)
        for node in query.shapes:
            matcher.prepare_shape(node)
        if self._expired and (context.view.writable or self._expired_may_match()):
            context.view.confirm_expiry()
        self._matches = self._find_matches()
        self._listed: dict[Segment, Array] = {}
        """The documents of the hits that are being yielded."""
        self._listed_matches: dict[tuple[Node, Segment], Array] = {}
        self._nearest: list[DocAddress] | None = None
        if query.nearest is not None:
            self._nearest = self._find_nearest(query.nearest)
            self._matches = self._as_matches(self._nearest)
        self.total = sum([len(doc_ids) for _, doc_ids in self._matches])
        self._scorer = SCORERS[context.options.scorer](context, matcher, query, self._matches)

    def _open(self, manifest: Manifest) -> Matches:
        """Open the segments, and return the documents that have expired."""
        context = self.context
        context.segments = open_segments(context.view, context.cache, context.index, manifest)
        return hide_expired(context)

    def _find_matches(self) -> Matches:
        return [
            (segment, doc_ids)
            for segment in self.context.segments
            if len(doc_ids := segment.live(self._matcher.matches(self.query.root, segment)))
        ]

    def _expired_may_match(self) -> bool:
        """Whether an expired document matches the query.

        If none matches, a follower can answer, although only the leader knows whether a TTL has been renewed."""
        for segment, doc_ids in self._expired:
            deleted_mask, segment.deleted_mask = segment.deleted_mask, None
            matches = self._matcher.matches(self.query.root, segment, doc_ids)
            segment.deleted_mask = deleted_mask
            if len(matches):
                return True
        return False

    def _find_nearest(self, near: VectorQuery) -> list[DocAddress]:
        distances = self._matcher.distances(near)
        if near.field.algorithm == HNSW:
            return distances.nearest(candidates(self.context, distances, self._matches), near.count)
        return distances.nearest(distances.all_bounds(self._matches), near.count)

    def _as_matches(self, addresses: Iterable[DocAddress]) -> Matches:
        doc_ids: defaultdict[Segment, list[int]] = defaultdict(list)
        for segment, doc_id in self.context.view.counted(addresses):
            doc_ids[segment].append(doc_id)
        return [(owner, np.sort(np.array(doc_ids[owner]))) for owner in self.context.segments if owner in doc_ids]

    # hits

    def page(
        self, offset: int, count: int, sort_by: bytes | None, descending: bool, with_scores: bool
    ) -> Iterator[Hit]:
        """Without `sort_by`, the nearest come first after a KNN, and otherwise those with the highest score."""
        if (
            sort_by is not None
            and sort_by not in self.query.distances
            and sort_by not in self.context.definition.by_name
        ):
            raise RedisError(b"ERR Property %b not loaded nor in schema" % shown(sort_by))
        if not count or offset >= self.total:
            return iter(())
        return self._hits(self._first(offset + count, sort_by, descending)[offset:], with_scores)

    def each(self, with_scores: bool) -> Iterator[Hit]:
        """All matches: the nearest first after a KNN, and otherwise in the order of their rows."""
        return self._hits(ordering.addresses_in(self._matches) if self._nearest is None else self._nearest, with_scores)

    def _first(self, count: int, sort_by: bytes | None, descending: bool) -> list[DocAddress]:
        context, matches = self.context, self._matches
        near = self.query.nearest if sort_by is None else self.query.distances.get(sort_by)
        if near is not None:
            if self._nearest is not None and near is self.query.nearest and not descending:
                return self._nearest[:count]
            distances = self._matcher.distances(near)
            addresses = [] if descending else distances.nearest(distances.all_bounds(matches), count)
            if len(addresses) == min(count, self.total):
                return addresses
            return ordering.first_by_value(context, ordering.addresses_in(matches), count, distances.exact, descending)
        if sort_by is not None:
            return ordering.first_by_field(context, matches, count, context.definition.by_name[sort_by], descending)
        if (self._scorer.is_constant and context.definition.score_field is None) or self.total == 1:
            return ordering.first_in_order(context, matches, count)
        self._confirm_statistics()
        return ordering.first_by_score(context, matches, count, self._scorer.scores)

    def _confirm_statistics(self) -> None:
        """Confirm the expiry even of documents that do not match, because scores depend on all documents."""
        if self._expired and not self._scorer.is_constant:
            self.context.view.confirm_expiry()

    def _hits(self, addresses: Iterable[DocAddress], with_scores: bool) -> Iterator[Hit]:
        if with_scores:
            self._confirm_statistics()
        rest = iter(addresses)
        while batch := list(islice(rest, THRESHOLDS.listed_matches)):
            hits: dict[DocAddress, Hit] = {}
            self._listed, self._listed_matches = dict(self._as_matches(batch)), {}
            for segment, doc_ids in self._listed.items():
                listed = doc_ids.tolist()
                scores = self._scorer.scores(segment, doc_ids).tolist() if with_scores else [0.0] * len(listed)
                for doc_id, key, score in zip(listed, segment.keys(listed), scores, strict=True):
                    hits[segment, doc_id] = Hit(key, score, (segment, doc_id))
            self.context.announce(hit.key for hit in hits.values())
            for address in batch:
                self.context.work(2)
                yield hits[address]

    def satisfies(self, hit: Hit, node: Node) -> bool:
        """Whether the hit that was yielded last matches a part of the query."""
        segment, doc_id = hit.address
        if (node, segment) not in self._listed_matches:
            self._listed_matches[node, segment] = self._matcher.matches(node, segment, self._listed[segment])
        self.context.work(2)
        return doc_id in self._listed_matches[node, segment]

    def content(self, hit: Hit) -> Content:
        content = self.context.content(hit.key)
        assert content is not None, "an index has only documents that exist"
        return content

    @property
    def is_ranked(self) -> bool:
        """Whether `each` yields the best hits first, and not in the order of their rows."""
        return self.query.nearest is not None

    @property
    def yielded_names(self) -> Collection[bytes]:
        return self.query.distances

    def yielded(self, hit: Hit) -> dict[bytes, float]:
        """Return the numbers that the query adds to a row of an aggregation, as YIELD_DISTANCE_AS does."""
        return self.distances(hit)

    def distances(self, hit: Hit) -> dict[bytes, float]:
        """Return the named distances of a hit. A VECTOR_RANGE gives no distance for a document outside its radius."""
        found = {}
        for name, near in self.query.distances.items():
            distance = self._matcher.distances(near).exact(*hit.address)
            if distance is not None and (near is self.query.nearest or distance <= near.radius):
                found[name] = distance
        return found
