"""Deletes the keys that an index has as its documents."""

from __future__ import annotations

from itertools import islice

from elastickv.kv.keyspace import prefix_end
from elastickv.redis_api.search.rows.catalog import Index
from elastickv.redis_api.search.rows.content import NotIndexable, open_content
from elastickv.redis_api.search.rows.filtering import parse_filter
from elastickv.redis_api.search.rows.layout import KEY
from elastickv.redis_api.values import events
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.records import FIELD_DEADLINES, key_of
from elastickv.thresholds import THRESHOLDS


def delete_documents(db: Database, index: Index) -> None:
    view, prefix = db.view, index.prefix + KEY
    pairs = view.scan(prefix, prefix_end(prefix))
    while batch := [physical_of(db, index, key) for key, _ in islice(pairs, THRESHOLDS.listed_matches)]:
        view.expect(batch)
        for physical in batch:
            delete_keys(db, document_keys(db, index, physical))


def physical_of(db: Database, index: Index, record_key: bytes) -> bytes:
    """Return the physical key of the document that has this KEY record."""
    return db.prefix + record_key[len(index.prefix + KEY) :]


def document_keys(db: Database, index: Index, physical: bytes) -> list[bytes]:
    """Return the key as a list, which is empty if the key is no document of the index any more."""
    raw = db.view.get(physical)
    return [key_of(physical, raw)] if raw is not None and _is_document(db, index, physical, raw) else []


def delete_keys(db: Database, keys: list[bytes]) -> None:
    for key in keys:
        if db.delete(key):
            db.notify(events.GENERIC, b"del", key)


def _is_document(db: Database, index: Index, physical: bytes, raw: bytes) -> bool:
    """False for a hash that the FILTER rejects because a field has expired, although its row is not removed yet."""
    definition = index.definition
    content = open_content(db, definition, physical) if definition.filter and raw[0] & FIELD_DEADLINES else None
    try:
        return content is None or parse_filter(definition.filter).accepts(content, key_of(physical, raw))
    except NotIndexable:
        return False
