"""Chooses the segments that are merged next. They are neighbours, so that documents stay in the order of their rows."""

from __future__ import annotations

from typing import Final

from elastickv.redis_api.search.rows.layout import SegmentEntry
from elastickv.thresholds import THRESHOLDS

_LEAST_GROWTH: Final = 3
_LEAST_GROWTH_OF_FEW: Final = 1.5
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


def merge_when_idle(segments: tuple[SegmentEntry, ...]) -> tuple[SegmentEntry, ...]:
    """A merge that makes queries faster, but would cost too much while many rows are written; or nothing."""
    for start in range(len(segments)):
        window = _fitting(segments[start : start + THRESHOLDS.merged_segments])
        if _grows(window, _LEAST_GROWTH_OF_FEW):
            return window
    return ()


def _window(entries: tuple[SegmentEntry, ...]) -> tuple[SegmentEntry, ...]:
    """All entries if they are enough for a merge, or those that fill a segment; nothing if they are too uneven."""
    window = _fitting(entries)
    if len(window) == THRESHOLDS.merged_segments:
        return window if _grows(window, min(_LEAST_GROWTH, len(window) - 0.5)) else ()
    return window if len(window) < len(entries) and _grows(window, _LEAST_GROWTH_OF_FEW) else ()


def _grows(entries: tuple[SegmentEntry, ...], factor: float) -> bool:
    return len(entries) > 1 and factor * max([entry.live for entry in entries]) <= _live(entries)


def _fitting(entries: tuple[SegmentEntry, ...]) -> tuple[SegmentEntry, ...]:
    """As many of the first entries as fit into one segment."""
    live = size_bytes = page_bytes = 0
    for count, entry in enumerate(entries):
        live += entry.live
        size_bytes += entry.size_bytes * entry.live // entry.size
        page_bytes += entry.largest_page_bytes
        if (
            live > THRESHOLDS.segment_documents
            or size_bytes > THRESHOLDS.segment_bytes
            or page_bytes > THRESHOLDS.merged_page_bytes
        ):
            return entries[:count]
    return entries
