"""Replies with large parts of strings, which are built in pieces."""

from __future__ import annotations

from collections import deque
from typing import Final

from elastickv.redis_api.codecs.pieces import Pieces
from elastickv.redis_api.codecs.replies import Raw, encode
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.registry import Reply
from elastickv.redis_api.values.records import Record
from elastickv.redis_api.values.string.strings import length_of, part_of, parts_of
from elastickv.redis_api.values.string_chunks import opened
from elastickv.thresholds import THRESHOLDS

_PAGE_COST: Final = 2048
"""Reading a page takes as long as reading this many bytes more."""


def will_take(call: Call, size: int) -> bool:
    """`View.before_change` for this many bytes. Returns whether the reply is to be made in pieces."""
    call.view.before_change(size // THRESHOLDS.bytes_per_unit)
    return size > THRESHOLDS.piece_bytes and call.view.in_job and not call.session.in_exec


def cost_of(call: Call, record: Record, size: int) -> int:
    """The size for `will_take` if this many bytes of the string are read."""
    if not record.chunked:
        return size
    return size + min(4 * size, _PAGE_COST * opened(call.view, record).pages)


def part_reply(call: Call, record: Record, start: int, end: int) -> Reply:
    """The bytes of a string from `start` up to `end`, as far as they exist. May raise TooLong."""
    size = min(end, length_of(record)) - start
    call.will_reply(size)
    if will_take(call, cost_of(call, record, size)):
        return Pieces(deque(_encoded(call, record, start, size)))
    if size <= 0 or call.session.in_exec:
        return part_of(call.view, record, start, end)
    return Raw(b"".join(_encoded(call, record, start, size)))  # this copies the chunks only once


def whole_reply(call: Call, record: Record) -> Reply:
    return part_reply(call, record, 0, length_of(record))


def list_reply(call: Call, records: list[Record | None]) -> Reply:
    """A list of whole strings and nils. May raise TooLong."""
    view = call.view
    if not will_take(call, sum([cost_of(call, record, length_of(record)) for record in records if record is not None])):
        return [None if record is None else part_of(view, record, 0, length_of(record)) for record in records]
    parts = deque([b"*%d\r\n" % len(records)])
    for record in records:
        parts.extend([encode(None, call.protocol)] if record is None else _encoded(call, record, 0, length_of(record)))
    return Pieces(parts)


def _encoded(call: Call, record: Record, start: int, size: int) -> list[bytes]:
    return [b"$%d\r\n" % size, *parts_of(call.view, record, start, start + size), b"\r\n"]
