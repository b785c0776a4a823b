"""Checks that restored search indexes and spelling dictionaries have all their records (`redis_api.search.rows`)."""

from __future__ import annotations

import zlib

from xxhash import xxh3_64, xxh3_64_intdigest

from elastickv.kv.keyspace import prefix_end, u32, u64
from elastickv.kv.views.view import View
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.search.rows import layout
from elastickv.redis_api.search.rows.catalog import CatalogEntry, Index, open_index, read_catalog
from elastickv.redis_api.search.rows.dictionaries import read_dictionaries
from elastickv.redis_api.search.rows.writing import deadline_keys
from elastickv.storage.codec import Corruption
from elastickv.tools.migration.errors import key_text


def check_indexes(view: View) -> int:
    """Check all indexes, and return how many are not dropped. Raises Corruption.

    A node needs the records of a dropped index only to delete its keys.
    """
    listings = read_catalog(view).listings
    for listing in listings:
        try:
            _check_index(view, listing)
        except (ValueError, RedisError, zlib.error) as error:
            raise Corruption(f"the search index {key_text(listing.name)} is damaged: {error}") from error
    return sum(1 for listing in listings if listing.name)


def check_dictionaries(view: View) -> None:
    """Raise Corruption unless each spelling dictionary has its recorded number of terms."""
    try:
        dictionaries = read_dictionaries(view)
    except ValueError as error:
        raise Corruption(f"the list of spelling dictionaries is damaged: {error}") from error
    for dictionary in dictionaries:
        if (size := sum(1 for _ in dictionary.terms(view))) != dictionary.size:
            name = key_text(dictionary.name)
            raise Corruption(f"the spelling dictionary {name} is damaged: it has {size} of {dictionary.size} terms")


def _record(view: View, key: bytes, what: str) -> bytes:
    record = view.get(key)
    if record is None:
        raise ValueError(f"{what} is missing")
    return record


def _require(holds: bool, what: str) -> None:
    if not holds:
        raise ValueError(f"{what} is wrong")


def _check_index(view: View, listing: CatalogEntry) -> None:
    prefix = layout.prefix_of(listing.incarnation)
    definition = _record(view, prefix + layout.DEFINITION, "its definition")
    _require(xxh3_64_intdigest(definition) == listing.digest, "the digest of its definition")
    index = open_index(view, listing)
    _require(len(_record(view, prefix + layout.HEAD, "its head")) == layout.HEAD_FORMAT.size, "the size of its head")
    _record(view, prefix + layout.MANIFEST, "its manifest")
    head, manifest = layout.read_head(view, prefix), layout.read_manifest(view, prefix)
    unsealed = range(manifest.first_unsealed, head.next_number)
    _require(len(unsealed) == head.open_rows + sum(rows for rows, _ in manifest.blocks), "the number of its rows")
    for number in unsealed:
        _record(view, prefix + layout.ROW + u64(number), f"row {number}")
    _check_documents(view, index, head.documents)
    for entry in manifest.segments:
        _check_segment(view, entry)
    by_terms = {(group, term) for term, group in _list_members(view, prefix + layout.SYNONYM)}
    _require(by_terms == _list_members(view, prefix + layout.SYNONYM_GROUP), "a synonym group")


def _check_documents(view: View, index: Index, expected_count: int) -> None:
    """The DEADLINE records are in another order than the KEY records, so the sums of their digests are compared."""
    prefix, count, digests = index.prefix, 0, 0
    for _, record in view.scan(prefix + layout.KEY, prefix_end(prefix + layout.KEY)):
        count += 1
        digests += sum(map(xxh3_64_intdigest, deadline_keys(index, record)))
    _require(count == expected_count, "the number of its documents")
    deadlines = view.scan(prefix + layout.DEADLINE, prefix_end(prefix + layout.DEADLINE))
    _require(digests == sum(xxh3_64_intdigest(key) for key, _ in deadlines), "a deadline")
    if digests:
        _record(view, prefix + layout.HAS_DEADLINES, "the mark for its deadlines")


def _list_members(view: View, prefix: bytes) -> set[tuple[bytes, bytes]]:
    """Return each member of the lists under a prefix, after the name of its list."""
    records = view.scan(prefix, prefix_end(prefix))
    return {(key[len(prefix) :], member) for key, record in records for member in record.split(b"\0")}


def _check_segment(view: View, entry: layout.SegmentEntry) -> None:
    prefix, segment, digest = layout.prefix_of(entry.incarnation), f"segment {entry.incarnation}", xxh3_64()
    chunks = view.scan(prefix + layout.CHUNK, prefix_end(prefix + layout.CHUNK))
    for number in range(-(-entry.size_bytes // entry.chunk_bytes)):
        key, chunk = next(chunks, (b"", b""))
        if key != prefix + layout.CHUNK + u32(number):
            raise ValueError(f"chunk {number} of {segment} is missing")
        digest.update(chunk)
    _require(digest.intdigest() == entry.digest, f"the digest of {segment}")
    if entry.deleted:
        bitmap = zlib.decompress(_record(view, prefix + layout.DELETED, f"the bitmap of {segment}"))
        _require(xxh3_64_intdigest(bitmap) == entry.deleted_digest, f"the bitmap of {segment}")
