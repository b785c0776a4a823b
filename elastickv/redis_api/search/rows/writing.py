"""Brings an index up to date with one key, by adding a row to the request's own writes."""

from __future__ import annotations

from typing import Final

from xxhash import xxh3_64_intdigest

from elastickv.kv.keyspace import u64
from elastickv.kv.view import View
from elastickv.marks import reached
from elastickv.redis_api.search.rows.catalog import Index
from elastickv.redis_api.search.rows.content import MOST_ROW_BYTES, Content, Unfit, open_content, too_large
from elastickv.redis_api.search.rows.layout import (
    FAILURE,
    HEAD,
    HEAD_FORMAT,
    KEY,
    KEY_FORMAT,
    ROW,
    existing,
    read_head,
    read_manifest,
)
from elastickv.redis_api.search.rows.row import LINK, encode_body
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.records import PREFIX_LENGTH, key_of
from elastickv.thresholds import THRESHOLDS

DRAFT_MARK: Final = b":elastickv-undo:"
"""`elastickv undo` writes a large key under its name with this mark, and renames it when it is complete."""
_ROW_OVERHEAD: Final = 256
"""A block has so few rows that one log entry can delete them, even if a row took so many bytes there."""


def key_record(index: Index, physical: bytes) -> bytes:
    return index.prefix + KEY + physical[PREFIX_LENGTH:]


def body_of(content: Content, key: bytes, most_bytes: int) -> bytes:
    """The row of a document without its LINK. Raises Unfit."""
    parts: list[bytes | None] = [key]
    size = len(key)
    for field in content.definition.fields:
        part = content.part(field)
        parts.append(part)
        if part is not None:
            size += len(part)
            if size > most_bytes:
                raise too_large(most_bytes)
    expires, changes = content.deadlines()
    return encode_body(expires, changes, parts)


def index_key(db: Database, index: Index, physical: bytes, sharers: int) -> bool:
    """`sharers` is the number of indexes that cover the key. Returns whether a block was closed."""
    view = db.view
    body = b""
    content = open_content(db, index.definition, physical)
    if content is not None:
        key = key_of(physical, content.record.raw)
        try:
            if DRAFT_MARK not in key:
                body = body_of(content, key, min(MOST_ROW_BYTES, view.most_bytes // (2 * sharers)))
        except Unfit as unfit:
            _count_failure(view, index, key, unfit.reason)
    record_key = key_record(index, physical)
    known = view.get(record_key)
    if known is None and not body:
        return False
    digest: int = xxh3_64_intdigest(body)
    replaced = 0
    if known is not None:
        replaced, former_digest = KEY_FORMAT.unpack(known)
        if former_digest == digest:
            return False
    number, closed = _append(view, index, body, digest, replaced)
    if body:
        view.put(record_key, KEY_FORMAT.pack(number, digest))
    else:
        view.delete(record_key)
    return closed


def _append(view: View, index: Index, body: bytes, digest: int, replaced: int) -> tuple[int, bool]:
    """Return the number of the new row, and whether it has closed its block."""
    prefix = index.prefix
    head: tuple[int, int, int, int, int, int] = HEAD_FORMAT.unpack(existing(view, prefix + HEAD))
    number, open_rows, open_bytes, stamp, documents, failures = head
    stamp = xxh3_64_intdigest(LINK.pack(digest, replaced), stamp)
    view.put(prefix + ROW + u64(number), LINK.pack(stamp, replaced) + body)
    open_rows += 1
    open_bytes += len(body)
    documents += (1 if body else 0) - (1 if replaced else 0)
    closes = (
        open_rows >= THRESHOLDS.block_rows
        or open_bytes >= THRESHOLDS.block_row_bytes
        or open_rows * _ROW_OVERHEAD >= view.most_bytes
    )
    if closes:
        manifest = read_manifest(view, prefix)
        manifest.store(view, prefix, blocks=(*manifest.blocks, (open_rows, open_bytes)))
        open_rows = open_bytes = 0
    view.put(prefix + HEAD, HEAD_FORMAT.pack(number + 1, open_rows, open_bytes, stamp, documents, failures))
    return number, closes


def _count_failure(view: View, index: Index, key: bytes, reason: bytes) -> None:
    reached("a document cannot be indexed")
    head = read_head(view, index.prefix)
    view.put(index.prefix + HEAD, HEAD_FORMAT.pack(*head._replace(failures=head.failures + 1)))
    view.put(index.prefix + FAILURE, reason.replace(b"\0", b" ") + b"\0" + key[:512])


def last_failure(view: View, index: Index) -> tuple[bytes, bytes] | None:
    """The reason and the key."""
    record = view.get(index.prefix + FAILURE)
    if record is None:
        return None
    reason, _, key = record.partition(b"\0")
    return reason, key
