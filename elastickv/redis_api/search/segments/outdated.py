"""Replaces the segments of version 0, once the cluster has a format with newer ones.

If the new version would have the same content, only the version in the manifest changes. Otherwise each document gets a
new row, as if it had been written again. Searches go on meanwhile, and merges drop the emptied segment.
"""

from __future__ import annotations

from elastickv.kv.views.view import BATCH_SIZE_DIVISOR, MAX_BYTES, View
from elastickv.marks import reached
from elastickv.redis_api.search.cache import Cache
from elastickv.redis_api.search.rows.backfill import add_rows
from elastickv.redis_api.search.rows.catalog import Index
from elastickv.redis_api.search.rows.indexes import Indexes
from elastickv.redis_api.search.rows.layout import KEY_FORMAT, SegmentEntry, read_manifest
from elastickv.redis_api.search.rows.writing import index_key, key_record
from elastickv.redis_api.search.schema.definition import VECTOR, Definition
from elastickv.redis_api.search.schema.letters import folded
from elastickv.redis_api.search.segments.segment import Component, Segment, dictionaries_of
from elastickv.redis_api.search.segments.stored import StoredSegment
from elastickv.redis_api.values.database import Database
from elastickv.thresholds import THRESHOLDS


def keep_if_unchanged(indexes: Indexes, view: View, cache: Cache, index: Index, entry: SegmentEntry) -> bool:
    """Give the segment the new version if that would have the same content. Return whether it has."""
    indexes.note_change(index.prefix)
    indexes.on_work(index.prefix)
    if _would_change(view, index.definition, StoredSegment(view, cache, entry)):
        return False
    reached("an outdated segment only gets a new version")
    manifest = read_manifest(view, index.prefix)
    segments = [
        other._replace(version=1) if other.incarnation == entry.incarnation else other for other in manifest.segments
    ]
    manifest.store(view, index.prefix, segments=segments)
    return True


def rewrite_step(
    indexes: Indexes,
    db: Database,
    cache: Cache,
    index: Index,
    entry: SegmentEntry,
    first_doc: int,
    most_bytes: int = MAX_BYTES,
    most_ns: int | None = None,
) -> int:
    """Give the documents from the ID `first_doc` on new rows, as long as `add_rows` goes on. Return the ID at which the
    next step continues."""
    view, segment = db.view, StoredSegment(db.view, cache, entry)
    indexes.note_change(index.prefix)
    indexes.on_work(index.prefix)
    segment.read_deleted()
    live = segment.live()
    doc_ids = live[live.searchsorted(first_doc) :][: THRESHOLDS.filled_documents].tolist()
    numbers = segment.column(Component.NUMBERS).values
    physical_keys = [db.physical(key) for key in segment.keys(doc_ids)]
    id_of = dict(zip(physical_keys, doc_ids, strict=True))

    def renew(physical: bytes) -> None:
        known = view.get(key_record(index, physical))
        if known is not None and KEY_FORMAT.unpack_from(known)[0] == numbers[id_of[physical]]:
            reached("a document of an outdated segment gets a new row")
            index_key(db, index, physical, len(indexes.covering(db, physical)), renew=True)

    done = add_rows(view, index, physical_keys, renew, min(view.most_bytes // BATCH_SIZE_DIVISOR, most_bytes), most_ns)
    if done < len(doc_ids):
        return int(doc_ids[done])
    return doc_ids[-1] + 1 if doc_ids else entry.size


def _would_change(view: View, definition: Definition, segment: Segment) -> bool:
    if definition.has_weights or any(field.type == VECTOR for field in definition.fields):
        return True
    for component, field in dictionaries_of(definition):
        if component is Component.TERMS and field.ignores_case:
            dictionary = segment.dictionary(component, field)
            for number in range(len(dictionary.firsts)):
                terms = dictionary.terms(number)
                view.count(len(terms) // 16)
                if folded(joined := b" ".join(terms)) != joined:
                    return True
    return False
