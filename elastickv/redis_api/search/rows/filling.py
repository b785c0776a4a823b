"""Indexes the keys that existed before their index. The manifest has the position, so the next leader continues."""

from __future__ import annotations

from typing import Final

from elastickv.kv.keyspace import prefix_end, redis_prefix
from elastickv.redis_api.search.rows.catalog import Index
from elastickv.redis_api.search.rows.indexes import Indexes
from elastickv.redis_api.search.rows.layout import Manifest, read_manifest
from elastickv.redis_api.search.rows.writing import index_key
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.records import HASH_END, PREFIX_LENGTH
from elastickv.thresholds import THRESHOLDS

_KEYS_PER_DOCUMENT: Final = 16
"""Indexing a document takes as long as passing so many other keys."""
_SHARE_OF_ENTRY: Final = 16


def begin_filling(indexes: Indexes, db: Database, index: Index) -> None:
    """This completes the index of a small database."""
    read_manifest(db.view, index.prefix).store(db.view, index.prefix, fill_from="")
    fill_some(indexes, db, index)


def fill_some(indexes: Indexes, db: Database, index: Index) -> None:
    view, prefix = db.view, redis_prefix(index.listing.generation)
    fill_from = read_manifest(view, index.prefix).fill_from
    assert fill_from is not None
    covered, following = _next_keys(db, index, prefix + bytes.fromhex(fill_from), prefix_end(prefix))
    full_at = view.forming.size_bytes + view.most_bytes // _SHARE_OF_ENTRY
    for physical in covered:
        if view.forming.size_bytes > full_at:
            following = physical
            break
        index_key(db, index, physical, len(indexes.covering(db, physical)))
    fill_from = following[PREFIX_LENGTH:].hex() if following else None
    read_manifest(view, index.prefix).store(view, index.prefix, fill_from=fill_from)
    indexes.on_work(index.prefix)


def _next_keys(db: Database, index: Index, start: bytes, end: bytes) -> tuple[list[bytes], bytes]:
    """The physical keys that the next step indexes, and the key after them, or b""."""
    covered: list[bytes] = []
    left = _KEYS_PER_DOCUMENT * min(THRESHOLDS.filled_documents, 1 + db.view.most_bytes // 4096)
    for physical, raw in db.view.scan(start, end):
        if left <= 0:
            return covered, physical
        left -= 1 + len(raw) // 4096
        if physical.startswith(index.definition.prefixes, HASH_END):
            covered.append(physical)
            left -= _KEYS_PER_DOCUMENT
    return covered, b""


def filled_share(manifest: Manifest) -> float:
    """Keys are in the order of their hashes, so the position tells how many have been passed."""
    if manifest.fill_from is None:
        return 1.0
    return min(int(manifest.fill_from[:8] or "0", 16) / (1 << 32), 0.9999)
