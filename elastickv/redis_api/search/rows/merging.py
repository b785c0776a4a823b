"""Chooses the segments that are merged next. They are neighbours, so that documents stay in the order of their rows."""

from __future__ import annotations

from typing import Final

from elastickv.redis_api.search.rows.layout import SegmentEntry
from elastickv.thresholds import THRESHOLDS

_LEAST_GROWTH: Final = 3
"""A merge is worth its writes if the result has this many times the documents of its largest source."""


def next_merge(segments: tuple[SegmentEntry, ...]) -> tuple[SegmentEntry, ...]:
    """The cheapest merge that is due, or nothing. A segment that is half deleted is written again by itself."""
    best: tuple[SegmentEntry, ...] = ()
    for start, entry in enumerate(segments):
        window = _window(segments[start : start + THRESHOLDS.merged_segments])
        if not window and is_half_deleted(entry):
            window = (entry,)
        if window and (not best or _live(window) < _live(best)):
            best = window
    return best


def is_half_deleted(entry: SegmentEntry) -> bool:
    return 2 * entry.deleted >= entry.size


def _live(entries: tuple[SegmentEntry, ...]) -> int:
    return sum([entry.live for entry in entries])


def _window(entries: tuple[SegmentEntry, ...]) -> tuple[SegmentEntry, ...]:
    """As many of the first entries as fit into one segment, if they are worth a merge."""
    live = size_bytes = page_bytes = largest = 0
    for count, entry in enumerate(entries):
        size_bytes += entry.size_bytes * entry.live // entry.size
        page_bytes += entry.largest_page_bytes
        if (
            live + entry.live > THRESHOLDS.segment_documents
            or size_bytes > THRESHOLDS.segment_bytes
            or page_bytes > THRESHOLDS.merged_page_bytes
        ):
            return entries[:count] if count > 1 and 3 * largest <= 2 * live else ()
        live, largest = live + entry.live, max(largest, entry.live)
    is_even = largest * min(_LEAST_GROWTH, len(entries) - 0.5) <= live
    return entries if len(entries) == THRESHOLDS.merged_segments and is_even else ()
