"""The documents that match a query, for FT.SEARCH and FT.AGGREGATE."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from itertools import islice

import numpy as np

from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.search.execution import ordering
from elastickv.redis_api.search.execution.estimates import candidates
from elastickv.redis_api.search.execution.expiry import hide_expired
from elastickv.redis_api.search.execution.matching import Matcher
from elastickv.redis_api.search.execution.ordering import Place
from elastickv.redis_api.search.execution.scoring import Scorer
from elastickv.redis_api.search.execution.search import Matches, Search
from elastickv.redis_api.search.query.nodes import Near, Query
from elastickv.redis_api.search.rows.content import Content
from elastickv.redis_api.search.rows.layout import Manifest
from elastickv.redis_api.search.schema.arguments import shown
from elastickv.redis_api.search.schema.definition import HNSW
from elastickv.redis_api.search.segments.opening import open_segments
from elastickv.redis_api.search.segments.segment import Segment
from elastickv.thresholds import THRESHOLDS


@dataclass(slots=True)
class Hit:
    key: bytes
    score: float
    """0 unless scores were asked for."""
    place: Place


class Found:
    def __init__(self, search: Search, manifest: Manifest, query: Query) -> None:
        self.search = search
        self.query = query
        search.segments = open_segments(search.view, search.cache, search.index, manifest)
        self._matcher = matcher = Matcher(search)
        self._expired = hide_expired(search)
        if self._expired and (search.view.writable or self._expired_may_match()):
            search.view.confirm_expiry()
        found = ((segment, segment.alive(matcher.matches(query.root, segment))) for segment in search.segments)
        self._matches: Matches = [one for one in found if len(one[1])]
        self._nearest: list[Place] | None = None
        if query.nearest is not None:
            self._nearest = self._find_nearest(query.nearest)
            self._matches = self._as_matches(self._nearest)
        self.total = sum([len(positions) for _, positions in self._matches])
        self._scorer = Scorer(search, matcher, query, self._matches)

    def _expired_may_match(self) -> bool:
        """If none does, a follower can answer, although only the leader knows whether they have been renewed."""
        for segment, positions in self._expired:
            dead, segment.dead = segment.dead, None
            matches = self._matcher.matches(self.query.root, segment, positions)
            segment.dead = dead
            if len(matches):
                return True
        return False

    def _find_nearest(self, near: Near) -> list[Place]:
        distances, matches = self._matcher.distances(near), self._matches
        if near.field.algorithm == HNSW:
            matches = candidates(self.search, distances, matches)
        return distances.nearest(matches, near.count)

    def _as_matches(self, places: Iterable[Place]) -> Matches:
        positions: defaultdict[Segment, list[int]] = defaultdict(list)
        for segment, position in self.search.view.paced(places):
            positions[segment].append(position)
        return [(one, np.sort(np.array(positions[one]))) for one in self.search.segments if one in positions]

    # hits

    def page(
        self, offset: int, count: int, sort_by: bytes | None, descending: bool, with_scores: bool
    ) -> Iterator[Hit]:
        """Without `sort_by`, the nearest come first after a KNN, and otherwise those with the highest score."""
        if (
            sort_by is not None
            and sort_by not in self.query.distances
            and sort_by not in self.search.definition.by_name
        ):
            raise RedisError(b"ERR Property %b not loaded nor in schema" % shown(sort_by))
        if not count or offset >= self.total:
            return iter(())
        return self._hits(self._first(offset + count, sort_by, descending)[offset:], with_scores)

    def each(self, with_scores: bool) -> Iterator[Hit]:
        """All matches: the nearest first after a KNN, and otherwise in the order of their rows."""
        return self._hits(ordering.places_in(self._matches) if self._nearest is None else self._nearest, with_scores)

    def _first(self, count: int, sort_by: bytes | None, descending: bool) -> list[Place]:
        search, matches = self.search, self._matches
        near = self.query.nearest if sort_by is None else self.query.distances.get(sort_by)
        if near is not None:
            if self._nearest is not None and near is self.query.nearest and not descending:
                return self._nearest[:count]
            distances = self._matcher.distances(near)
            if not descending and len(places := distances.nearest(matches, count)) == min(count, self.total):
                return places
            return ordering.first_by_value(search, ordering.places_in(matches), count, distances.exact, descending)
        if sort_by is not None:
            return ordering.first_by_field(search, matches, count, search.definition.by_name[sort_by], descending)
        if self._scorer.is_constant:
            return ordering.first_in_order(search, matches, count)
        self._confirm_statistics()
        return ordering.first_by_score(search, matches, count, self._scorer.scores)

    def _confirm_statistics(self) -> None:
        """Scores depend on all documents."""
        if self._expired and not self._scorer.is_constant:
            self.search.view.confirm_expiry()

    def _hits(self, places: Iterable[Place], with_scores: bool) -> Iterator[Hit]:
        if with_scores:
            self._confirm_statistics()
        rest = iter(places)
        while some := list(islice(rest, THRESHOLDS.listed_matches)):
            hits: dict[Place, Hit] = {}
            for segment, positions in self._as_matches(some):
                listed = positions.tolist()
                scores = self._scorer.scores(segment, positions).tolist() if with_scores else [0.0] * len(listed)
                for position, key, score in zip(listed, segment.keys(listed), scores, strict=True):
                    hits[segment, position] = Hit(key, score, (segment, position))
            for place in some:
                self.search.work(2)
                yield hits[place]

    def content(self, hit: Hit) -> Content:
        content = self.search.content(hit.key)
        assert content is not None, "an index has only documents that exist"
        return content

    def distances(self, hit: Hit) -> dict[bytes, float]:
        """Those that the query returns. A range returns none for a document that has matched for another reason."""
        found = {}
        for name, near in self.query.distances.items():
            distance = self._matcher.distances(near).exact(*hit.place)
            if distance is not None and (near is self.query.nearest or distance <= near.radius):
                found[name] = distance
        return found
