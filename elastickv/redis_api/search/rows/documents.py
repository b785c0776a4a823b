"""Deletes the keys that an index has as its documents."""

from __future__ import annotations

from collections.abc import Iterator

from elastickv.kv.keyspace import prefix_end
from elastickv.redis_api.search.rows.catalog import Index
from elastickv.redis_api.search.rows.content import NotIndexable, open_content
from elastickv.redis_api.search.rows.filtering import parse_filter
from elastickv.redis_api.search.rows.layout import KEY
from elastickv.redis_api.values import events
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.records import FIELD_DEADLINES, key_of


def delete_documents(db: Database, index: Index, after: bytes = b"") -> Iterator[bytes]:
    """Delete the documents one by one. Yield the key of each KEY record, which a later call can pass as `after`."""
    view, prefix = db.view, index.prefix + KEY
    for record_key, _ in view.scan(after + b"\0" if after else prefix, prefix_end(prefix)):
        physical = db.prefix + record_key[len(prefix) :]
        raw = view.get(physical)
        if raw is not None and _is_document(db, index, physical, raw) and db.delete(key := key_of(physical, raw)):
            db.notify(events.GENERIC, b"del", key)
        yield record_key


def _is_document(db: Database, index: Index, physical: bytes, raw: bytes) -> bool:
    """False for a hash that the FILTER rejects because a field has expired, although its row is not removed yet."""
    definition = index.definition
    content = open_content(db, definition, physical) if definition.filter and raw[0] & FIELD_DEADLINES else None
    try:
        return content is None or parse_filter(definition.filter).accepts(content, key_of(physical, raw))
    except NotIndexable:
        return False
