"""The segments in which a query finds all documents of an index: the sealed ones, and then the rows behind them."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import numpy as np

from elastickv.kv.keyspace import u64
from elastickv.kv.views.view import View
from elastickv.redis_api.search.cache import Cache
from elastickv.redis_api.search.rows.catalog import Index
from elastickv.redis_api.search.rows.layout import ROW, Head, Manifest, existing, read_head
from elastickv.redis_api.search.rows.row import LINK
from elastickv.redis_api.search.segments.arrays import EMPTY_ARRAY
from elastickv.redis_api.search.segments.segment import Segment
from elastickv.redis_api.search.segments.stored import StoredSegment, expect_first_records
from elastickv.redis_api.search.segments.unsealed import Rows, UnsealedSegment, read_rows
from elastickv.thresholds import THRESHOLDS

_GROWTH: Final = 24
"""Rows with their dictionaries take about this many times as much memory as their records."""
_STEPS_PER_SEGMENT: Final = 8


def open_segments(view: View, cache: Cache, index: Index, manifest: Manifest) -> list[Segment]:
    head = read_head(view, index.prefix)
    stored = [StoredSegment(view, cache, entry) for entry in manifest.segments]
    unsealed = [cached_rows(view, cache, index, *span) for span in _spans(manifest, head)]
    segments: list[Segment] = [
        *stored,
        *[UnsealedSegment(view, index.definition, span_rows) for span_rows in unsealed if span_rows.rows],
    ]
    view.count(len(segments) * _STEPS_PER_SEGMENT)
    expect_first_records(view, stored)
    version = (head.stamp, manifest, THRESHOLDS.recent_rows)
    masks = cache.get(index.prefix, version)
    if masks is None:
        for sealed in stored:
            sealed.read_deleted()
        apply_replacements(view, segments, unsealed)
        masks = [segment.deleted_mask for segment in segments]
        cache.put(index.prefix, masks, sum([len(mask) for mask in masks if mask is not None]), version)
    for segment, mask in zip(segments, masks, strict=True):
        segment.deleted_mask = mask
    return segments


def apply_replacements(view: View, segments: list[Segment], unsealed: list[Rows]) -> None:
    replaced = np.concatenate([EMPTY_ARRAY, *[rows.replaced for rows in unsealed]])
    if len(replaced):
        replaced.sort()
        for segment in segments:
            segment.delete(segment.doc_ids_of(replaced))
            view.count(_STEPS_PER_SEGMENT)


def _spans(manifest: Manifest, head: Head) -> Iterator[tuple[object, int, int]]:
    """Yield a slot in the cache, the first number and the end of each span of rows that is inverted together.

    The newest rows of the open block are apart, so that a query after a write does not invert the whole block again."""
    first = manifest.first_unsealed
    for rows, _ in manifest.blocks:
        yield first, first, first + rows
        first += rows
    middle = head.next_number - head.open_rows % THRESHOLDS.recent_rows
    if first < middle:
        yield "open", first, middle
    if middle < head.next_number:
        yield "recent", middle, head.next_number


def cached_rows(view: View, cache: Cache, index: Index, slot: object, first: int, end: int) -> Rows:
    """The `slot` of a closed block is its first number."""
    stamp = LINK.unpack_from(existing(view, index.prefix + ROW + u64(end - 1)))[0]
    key, contents = (index.prefix, slot), (first, stamp, index.listing.digest)
    rows: Rows | None = cache.get(key, contents)
    if rows is None:
        rows = read_rows(view, index, first, end)
        cache.put(key, rows, _GROWTH * rows.size_bytes, contents)
    return rows
