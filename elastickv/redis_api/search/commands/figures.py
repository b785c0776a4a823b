"""The sums over all search indexes, for INFO and the metrics."""

from __future__ import annotations

from dataclasses import dataclass

from elastickv.kv.views.view import View
from elastickv.redis_api.search.rows.catalog import read_catalog
from elastickv.redis_api.search.rows.layout import prefix_of, read_head, read_manifest


@dataclass(slots=True)
class SearchStats:
    indexes: int = 0
    filling: int = 0
    documents: int = 0
    failures: int = 0
    segments: int = 0
    size_bytes: int = 0
    unsealed_rows: int = 0
    most_blocks: int = 0
    """The highest number of closed blocks in one index. A backfill makes many on purpose, so it does not count."""


def search_stats(view: View) -> SearchStats:
    """Read the figures from this node's data, without making the reply wait for uncommitted writes."""
    return view.peek(_read_figures)


def _read_figures(view: View) -> SearchStats:
    figures = SearchStats()
    for listing in read_catalog(view).listings:
        prefix = prefix_of(listing.incarnation)
        head, manifest = read_head(view, prefix), read_manifest(view, prefix)
        figures.indexes += 1
        figures.documents += head.documents
        figures.failures += head.failures
        figures.segments += len(manifest.segments)
        figures.size_bytes += manifest.size_bytes(head)
        figures.unsealed_rows += manifest.unsealed_rows(head)
        if manifest.backfill_from is None:
            figures.most_blocks = max(figures.most_blocks, len(manifest.blocks))
        else:
            figures.filling += 1
    return figures
