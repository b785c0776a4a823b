"""Chooses the segments that are merged next. They are neighbours, so that documents stay in the order of their rows."""

from __future__ import annotations

from typing import Final

from elastickv.kv.hybrid_clock import milliseconds
from elastickv.redis_api.search.rows.indexes import DEFAULT_ERASE_DELAY
from elastickv.redis_api.search.rows.layout import SegmentEntry
from elastickv.thresholds import THRESHOLDS

_LEAST_GROWTH: Final = 3
_LEAST_GROWTH_OF_FEW: Final = 1.5
"""A merge is worth its writes if the result has this many times the documents of its largest source."""
_SMALL_SHARE: Final = 4
_GARBAGE_SHARE: Final = 16
"""While space is short, a segment is rewritten once 1/16 of it is deleted. Less would not repay its copy."""


def next_merge(segments: tuple[SegmentEntry, ...], max_bytes: int = 0) -> tuple[SegmentEntry, ...]:
    """The cheapest merge that is due, or nothing. A segment that is half deleted is written again by itself.

    `max_bytes` is a further limit for the size of the result, unless it is 0."""
    best: tuple[SegmentEntry, ...] = ()
    for start, entry in enumerate(segments):
        window = _window(segments[start : start + THRESHOLDS.merged_segments], max_bytes)
        if not window and is_half_deleted(entry):
            window = (entry,)
        if window and (not best or _live(window) < _live(best)):
            best = window
    return best


def is_half_deleted(entry: SegmentEntry) -> bool:
    return 2 * entry.deleted >= entry.size


def frees_much(entry: SegmentEntry) -> bool:
    """Whether writing the segment again is worth the space of its copy while space is short."""
    return _GARBAGE_SHARE * entry.deleted >= entry.size


def to_free(segments: tuple[SegmentEntry, ...], spare_bytes: int) -> tuple[SegmentEntry, ...]:
    """Return the segment that frees the most among those whose copy fits into this space, or nothing."""
    fitting = [
        entry for entry in segments if frees_much(entry) and entry.size_bytes - entry.garbage_bytes <= spare_bytes
    ]
    return (max(fitting, key=lambda entry: entry.garbage_bytes),) if fitting else ()


def seconds_until_rewrite(entry: SegmentEntry, steady_ms: int, erase_delay: int) -> float:
    """Return when a segment is written again only to remove its deleted documents. The time counts from its creation,
    which its incarnation tells. So no change of the leader delays it, and it happens at most once in that time."""
    lifetime = THRESHOLDS.deleted_data_ns / 1e9 * erase_delay / DEFAULT_ERASE_DELAY * (1 + entry.size_bytes / (1 << 20))
    return lifetime - (steady_ms - milliseconds(entry.incarnation)) / 1000


def count_small(segments: tuple[SegmentEntry, ...], max_bytes: int) -> int:
    """Return how many segments are so small that merges are going to combine them."""
    most_bytes, most_documents = _segment_bytes(max_bytes) // _SMALL_SHARE, THRESHOLDS.segment_documents // _SMALL_SHARE
    return sum([entry.size_bytes < most_bytes and entry.live < most_documents for entry in segments])


def _segment_bytes(max_bytes: int) -> int:
    return min(max_bytes or THRESHOLDS.segment_bytes, THRESHOLDS.segment_bytes)


def _live(entries: tuple[SegmentEntry, ...]) -> int:
    return sum([entry.live for entry in entries])


def merge_when_idle(segments: tuple[SegmentEntry, ...], max_bytes: int = 0) -> tuple[SegmentEntry, ...]:
    """A merge that makes queries faster, but would cost too much while many rows are written; or nothing."""
    for start in range(len(segments)):
        window = _fitting(segments[start : start + THRESHOLDS.merged_segments], max_bytes)
        if _grows(window, _LEAST_GROWTH_OF_FEW):
            return window
    return ()


def _window(entries: tuple[SegmentEntry, ...], max_bytes: int) -> tuple[SegmentEntry, ...]:
    """All entries if they are enough for a merge, or those that fill a segment; nothing if they are too uneven."""
    window = _fitting(entries, max_bytes)
    if len(window) == THRESHOLDS.merged_segments:
        return window if _grows(window, min(_LEAST_GROWTH, len(window) - 0.5)) else ()
    return window if len(window) < len(entries) and _grows(window, _LEAST_GROWTH_OF_FEW) else ()


def _grows(entries: tuple[SegmentEntry, ...], factor: float) -> bool:
    return len(entries) > 1 and factor * max([entry.live for entry in entries]) <= _live(entries)


def _fitting(entries: tuple[SegmentEntry, ...], max_bytes: int) -> tuple[SegmentEntry, ...]:
    """Return as many of the first entries as fit into one segment. They have the same version."""
    live = size_bytes = page_bytes = 0
    for count, entry in enumerate(entries):
        live += entry.live
        size_bytes += entry.size_bytes * entry.live // entry.size
        page_bytes += entry.largest_page_bytes
        if (
            entry.version != entries[0].version
            or live > THRESHOLDS.segment_documents
            or size_bytes > _segment_bytes(max_bytes)
            or page_bytes > THRESHOLDS.merged_page_bytes
        ):
            return entries[:count]
    return entries
