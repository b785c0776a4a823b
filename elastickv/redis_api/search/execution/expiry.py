"""Hides what has expired, but is not removed yet. Segments have the deadlines of their documents for this."""

from __future__ import annotations

from elastickv.marks import reached
from elastickv.redis_api.search.execution.search import Matches, Search
from elastickv.redis_api.search.rows.content import MOST_ROW_BYTES
from elastickv.redis_api.search.rows.row import LINK, Row, decode_row
from elastickv.redis_api.search.rows.writing import body_of
from elastickv.redis_api.search.segments.arrays import Array, steps_for
from elastickv.redis_api.search.segments.segment import Part, Segment
from elastickv.redis_api.search.segments.unsealed import Rows, UnsealedSegment


def hide_expired(search: Search) -> Matches:
    """Delete expired documents from the search's segments, and return them.

    A hash with an expired field is deleted, too, and appears in a further segment with the fields that are left."""
    expired: Matches = []
    changed: list[Row] = []
    for segment in search.segments:
        if 0 < segment.first_deadline <= search.view.now_ms:
            if len(positions := _delete_due(search, segment, Part.EXPIRES)):
                reached("a search hides a key that has expired")
                expired.append((segment, positions))
            if len(positions := _delete_due(search, segment, Part.CHANGES)):
                reached("a search reads a hash again, because a field has expired")
                search.view.confirm_expiry()
                changed += _present_rows(search, segment, positions)
    if changed:
        search.segments.append(UnsealedSegment(search.view, search.definition, Rows(changed, [], 0)))
    return expired


def _delete_due(search: Search, segment: Segment, part: Part) -> Array:
    deadlines = segment.column(part)
    positions = segment.alive(deadlines.owners[deadlines.values <= search.view.now_ms])
    segment.delete(positions)
    search.work(steps_for(deadlines.values))
    return positions


def _present_rows(search: Search, segment: Segment, positions: Array) -> list[Row]:
    rows = []
    numbers = segment.column(Part.NUMBERS).values[positions].tolist()
    for number, key in zip(numbers, segment.keys(positions.tolist()), strict=True):
        content = search.content(key)
        if content is not None:
            record = LINK.pack(0, 0) + body_of(content, key, MOST_ROW_BYTES)
            rows.append(decode_row(number, record, len(search.definition.fields)))
    return [row for row in rows if row is not None]
