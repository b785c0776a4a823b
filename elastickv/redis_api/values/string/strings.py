"""Reads and edits parts of strings, whether they are in one record or in chunks (`string_chunks`)."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from elastickv.kv.keyspace import read_u64
from elastickv.kv.views.view import View
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.records import CHUNKED, EDITED, Record, RecordType
from elastickv.redis_api.values.string_chunks import Chunks, opened
from elastickv.thresholds import THRESHOLDS

_LENGTH_AT: Final = 9
_NO_NUMBER: Final = 8192
"""No text of this length is a number."""


def length_of(record: Record) -> int:
    raw = record.raw
    return read_u64(raw, record.start + _LENGTH_AT) if raw[0] & CHUNKED else len(raw) - record.start


def part_of(view: View, record: Record, start: int, end: int) -> bytes:
    """The bytes from `start` up to `end`, as far as they exist. For large parts, see `Chunks.whole`."""
    if record.raw[0] & CHUNKED:
        return opened(view, record).whole(start, end)
    return record.raw[record.start + start : record.start + end] if start < end else b""


def parts_of(view: View, record: Record, start: int, end: int) -> Iterator[bytes]:
    """Yield the bytes from `start` up to `end` in small parts, with pauses in between."""
    if record.chunked:
        yield from opened(view, record).parts(start, end)
        return
    for at in range(start, min(end, record.length), THRESHOLDS.part_bytes):
        yield part_of(view, record, at, min(at + THRESHOLDS.part_bytes, end))
        view.pause()


def number_in(view: View, record: Record) -> bytes:
    """The string, to be parsed as a number; only its beginning if it is too long for that."""
    return part_of(view, record, 0, _NO_NUMBER)


def chunks_to_edit(db: Database, record: Record | None, end: int) -> Chunks | None:
    """Prepare an edit that ends at the offset `end`. Returns None if the string stays in one record. Otherwise the
    caller edits the result, and must call `save`."""
    view = db.view
    if record is not None and record.raw[0] & CHUNKED:
        return opened(view, record)
    length = end if record is None else max(end, record.length)
    if length <= THRESHOLDS.edited_string_bytes:
        return None
    if record is None:
        return db.new_chunks(b"")
    view.check_size(record.length)
    return db.new_chunks(record.raw, record.start)


def save(db: Database, key: bytes, record: Record | None, chunks: Chunks, changed: bool = True) -> None:
    """Store the header after an edit of chunks. `record` is the key's record before the edit."""
    if record is None:
        db.store(key, RecordType.STRING, chunks.header(), edited=True, flags=CHUNKED)
        return
    old = record.raw
    raw = b"".join((bytes((old[0] | CHUNKED | EDITED,)), old[1 : record.start], chunks.header()))
    if raw != old:
        db.view.put(record.physical, raw)
    if changed:
        db.changed(record.physical)
