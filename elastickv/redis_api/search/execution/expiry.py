"""Hides what has expired, but is not removed yet. The deadlines are beside the rows, or in older segments."""

from __future__ import annotations

import numpy as np

from elastickv.marks import reached
from elastickv.redis_api.search.execution.context import Matches, SearchContext
from elastickv.redis_api.search.execution.due_rows import due_rows
from elastickv.redis_api.search.rows.content import MAX_ROW_BYTES, NotIndexable
from elastickv.redis_api.search.rows.oversized import lacks_document
from elastickv.redis_api.search.rows.row import LINK, Row, decode_row
from elastickv.redis_api.search.rows.writing import body_of
from elastickv.redis_api.search.segments.arrays import Array, steps_for
from elastickv.redis_api.search.segments.segment import Component, Segment
from elastickv.redis_api.search.segments.unsealed import Rows, UnsealedSegment


def hide_expired(context: SearchContext) -> Matches:
    """Delete expired documents from the search's segments, and return them.

    A hash with an expired field is deleted, too, and appears in a further segment with the fields that are left."""
    expired: Matches = []
    changed: list[Row] = []
    expired_numbers, changed_numbers = due_rows(context)
    for segment in context.segments:
        if not (len(expired_numbers) or len(changed_numbers) or 0 < segment.first_deadline <= context.view.due_ms):
            continue
        if len(doc_ids := _delete_due(context, segment, expired_numbers, Component.EXPIRES)):
            reached("a search hides a key that has expired")
            expired.append((segment, doc_ids))
        if len(doc_ids := _delete_due(context, segment, changed_numbers, Component.CHANGES)):
            reached("a search reads a hash again, because a field has expired")
            context.view.confirm_expiry()
            changed += _present_rows(context, segment, doc_ids)
    if changed:
        rows = Rows(changed, [], 0)
        context.segments.append(UnsealedSegment(context.view, context.definition, rows))
    return expired


def _delete_due(context: SearchContext, segment: Segment, numbers: Array, component: Component) -> Array:
    """Delete the rows with these numbers, and those whose deadline in this column has passed."""
    doc_ids = segment.doc_ids_of(numbers)
    if 0 < segment.first_deadline <= context.view.due_ms:
        deadlines = segment.column(component)
        doc_ids = np.sort(np.concatenate([doc_ids, deadlines.doc_ids[deadlines.values <= context.view.due_ms]]))
        context.work(steps_for(deadlines.values))
    doc_ids = segment.live(doc_ids)
    segment.delete(doc_ids)
    return doc_ids


def _present_rows(context: SearchContext, segment: Segment, doc_ids: Array) -> list[Row]:
    rows = []
    numbers = segment.column(Component.NUMBERS).values[doc_ids].tolist()
    context.announce(keys := segment.keys(doc_ids.tolist()))
    for number, key in zip(numbers, keys, strict=True):
        content = context.content(key)
        if content is not None:
            try:
                record = LINK.pack(0, 0) + body_of(content, key, MAX_ROW_BYTES)
                rows.append(decode_row(number, record, len(context.definition.fields)))
            except NotIndexable as unfit:  # the FILTER may fail without the expired field
                if unfit.is_oversized:
                    raise lacks_document(context.index, key, unfit.reason) from None
    return [row for row in rows if row is not None]
