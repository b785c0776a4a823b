"""Ranks the results of a text search and a vector search together, for FT.HYBRID."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import replace
from typing import Final

from elastickv.redis_api.search.execution.context import SearchContext
from elastickv.redis_api.search.execution.ordering import DocAddress
from elastickv.redis_api.search.execution.searcher import Hit, Searcher
from elastickv.redis_api.search.query.hybrid import Hybrid
from elastickv.redis_api.search.query.nodes import And, Query, VectorQuery
from elastickv.redis_api.search.rows.layout import Manifest
from elastickv.redis_api.search.schema.definition import L2

_DISTANCE: Final = b"distance"


class HybridSearcher(Searcher):
    """Gives an aggregation the fused results and their named scores."""

    def __init__(
        self,
        context: SearchContext,
        manifest: Manifest,
        hybrid: Hybrid,
        text: Query,
        vector_filter: Query,
        near: VectorQuery,
    ) -> None:
        super().__init__(context, manifest, text)
        self._hybrid = hybrid
        self._fused: dict[DocAddress, Hit] = {}
        self._named_scores: dict[DocAddress, dict[bytes, float]] = {}
        needs_scores = hybrid.is_linear or bool(hybrid.text_score_name)
        self._add(self.page(0, hybrid.window, None, False, needs_scores), hybrid.alpha, hybrid.text_score_name)
        self._add(self._most_similar(manifest, vector_filter, near), hybrid.beta, hybrid.vectors.score_name)
        self.total = len(self._fused)

    def _most_similar(self, manifest: Manifest, vector_filter: Query, near: VectorQuery) -> Iterator[Hit]:
        """The score of each hit is its similarity, which is 1 for the distance 0."""
        clause, window = self._hybrid.vectors, self._hybrid.window
        query = replace(vector_filter, distances={_DISTANCE: near})
        if clause.radius is None:
            near.count, query.nearest = min(clause.count, window), near
        else:
            near.radius, query.root = clause.radius, And([query.root, near])
        searcher = Searcher(self.context, manifest, query, beside=self)
        for hit in searcher.page(0, window, _DISTANCE, False, False):
            distance = searcher.distances(hit)[_DISTANCE]
            hit.score = 1 / (1 + distance) if near.field.metric == L2 else 1 - distance / 2
            yield hit

    def _add(self, ranking: Iterator[Hit], weight: float, score_name: bytes) -> None:
        for rank, hit in enumerate(ranking, 1):
            fused = self._fused.setdefault(hit.address, Hit(hit.key, 0.0, hit.address))
            fused.score += weight * hit.score if self._hybrid.is_linear else 1 / (self._hybrid.constant + rank)
            if score_name:
                self._named_scores.setdefault(hit.address, {})[score_name] = hit.score

    def each(self, with_scores: bool) -> Iterator[Hit]:
        """The highest score comes first. Equal scores are in the order of their rows."""
        numbers = {segment: number for number, segment in enumerate(self.context.segments)}
        return self.context.view.counted(
            sorted(self._fused.values(), key=lambda hit: (-hit.score, numbers[hit.address[0]], hit.address[1]))
        )

    @property
    def is_ranked(self) -> bool:
        return True

    @property
    def yielded_names(self) -> Collection[bytes]:
        return self._hybrid.score_names

    def yielded(self, hit: Hit) -> dict[bytes, float]:
        return self._named_scores.get(hit.address, {}) | {self._hybrid.score_name: hit.score}
