"""The records of an index. They are the elements of an incarnation, so the purge removes them like those of a key.

    E <index:8> d             the definition (`catalog`)
    E <index:8> h             the `Head`, which each write changes
    E <index:8> m             the `Manifest`
    E <index:8> f             the last document that could not be indexed, and the reason
    E <index:8> r <number:8>  a `row` that is not sealed yet
    E <index:8> k <key>       the number of the document's row, a digest of that row, and maybe `expires` and `changes`
    E <index:8> o <key>       why the document is *oversized*; its `k` record is OVERSIZED_KEY_RECORD
    E <index:8> t <expires:8> <number:8>     empty; a row whose document has a deadline
    E <index:8> t <changes:8> <number:8> f   empty; a row that has a field with a deadline
    E <index:8> a             the `Settled` deadlines, or empty; exists once the index has had a `t` record
    E <index:8> s <term>      the IDs of the synonym groups that have the term (`synonyms`)
    E <index:8> g <ID>        the terms of a synonym group
    E <index:8> w <term>      the spelling of a synonym, if the case-folded term does not tell it
    E <segment:8> c <n:4>     a chunk of a segment (`segments.stored`)
    E <segment:8> d           the bitmap of its deleted documents

An oversized document exceeds a limit of the index, and has no row. Searches fail while the index has one.

Rows are numbered from 1. Successive rows form *blocks*. The newest block is open; the leader seals the others.

The deadlines of a document are beside its row, so that a new TTL writes no row, and leaves nothing to erase from a
segment. Rows that were written before format 6 may contain their deadlines.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import lru_cache
from struct import Struct
from typing import Any, Final, NamedTuple

import orjson

from elastickv.kv.keyspace import u64
from elastickv.kv.views.view import View
from elastickv.redis_api.values.collections import elements

DEFINITION: Final = b"d"
HEAD: Final = b"h"
MANIFEST: Final = b"m"
FAILURE: Final = b"f"
ROW: Final = b"r"
KEY: Final = b"k"
OVERSIZED: Final = b"o"
DEADLINE: Final = b"t"
OF_FIELD: Final = b"f"
HAS_DEADLINES: Final = b"a"
SYNONYM: Final = b"s"
SYNONYM_GROUP: Final = b"g"
SYNONYM_SPELLING: Final = b"w"
CHUNK: Final = b"c"
DELETED: Final = b"d"

HEAD_FORMAT: Final = Struct(">QQQQQQ")
KEY_FORMAT: Final = Struct(">QQ")
OVERSIZED_KEY_RECORD: Final = KEY_FORMAT.pack(0, 0)
SETTLED_FORMAT: Final = Struct(">QQ")


def prefix_of(incarnation: int) -> bytes:
    return elements(u64(incarnation))


class Head(NamedTuple):
    next_number: int = 1
    open_rows: int = 0
    open_bytes: int = 0
    stamp: int = 0
    """The stamp of the last row (`row`)."""
    documents: int = 0
    """Includes the documents that have expired, but are not removed yet."""
    failures: int = 0


class Settled(NamedTuple):
    """Within one era, no `t` record up to `until_ms` is added, and none is removed unless its row is replaced. So
    searches may remember these records."""

    era: int = 0
    until_ms: int = 0


def read_settled(view: View, prefix: bytes) -> Settled | None:
    """Return None if the index has never had a `t` record."""
    record = view.get(prefix + HAS_DEADLINES)
    return None if record is None else Settled(*SETTLED_FORMAT.unpack(record)) if record else Settled()


SEGMENT_VERSION: Final = 1
"""The version of newly sealed segments (`segments.stored`)."""


class SegmentEntry(NamedTuple):
    incarnation: int
    digest: int
    """The digest of all chunks. Caches use it, because the incarnations of dropped writes may be issued again."""
    chunk_bytes: int
    size_bytes: int
    directory_at: int
    largest_page_bytes: int
    first: int
    last: int
    """The numbers of its oldest and its newest row."""
    size: int
    first_deadline: int
    deleted: int = 0
    deleted_digest: int = 0
    version: int = 0
    """Its stored format (`segments.stored`). A version of 0 is not stored."""

    @property
    def live(self) -> int:
        return self.size - self.deleted

    @property
    def garbage_bytes(self) -> int:
        return self.size_bytes * self.deleted // self.size


@dataclass(frozen=True, slots=True)
class Manifest:
    segments: tuple[SegmentEntry, ...] = ()
    """In the order of their rows."""
    first_unsealed: int = 1
    blocks: tuple[tuple[int, int], ...] = ()
    """The number of rows and their bytes, for each closed block."""
    building: tuple[int, ...] = ()
    """The incarnations of incomplete segments."""
    backfill_from: str | None = None
    """During a backfill, the rest of the physical key from which it continues, in hexadecimal."""
    oversized: int = 0
    """The number of `o` records."""
    check_from: str | None = ""
    """Like `backfill_from`, for the search for the oversized documents that a format without `o` records has only
    counted as failures. None if no such document can be left. Both fields are stored only if one has changed."""

    def unsealed_rows(self, head: Head) -> int:
        return head.next_number - self.first_unsealed

    def unsealed_bytes(self, head: Head) -> int:
        return head.open_bytes + sum([block_bytes for _, block_bytes in self.blocks])

    def size_bytes(self, head: Head) -> int:
        return self.unsealed_bytes(head) + sum([entry.size_bytes for entry in self.segments])

    def store(self, view: View, prefix: bytes, **changes: Any) -> None:
        new = replace(self, **changes)
        segments = [tuple(entry) if entry.version else entry[:-1] for entry in new.segments]
        fields = (segments, new.first_unsealed, new.blocks, new.building, new.backfill_from)
        further = (new.oversized, new.check_from) if new.oversized or new.check_from != "" else ()
        view.put(prefix + MANIFEST, orjson.dumps((*fields, *further)))


def read_head(view: View, prefix: bytes) -> Head:
    return Head(*HEAD_FORMAT.unpack(existing(view, prefix + HEAD)))


def read_manifest(view: View, prefix: bytes) -> Manifest:
    return _manifest_in(existing(view, prefix + MANIFEST))


@lru_cache(1024)
def _manifest_in(record: bytes) -> Manifest:
    segments, first_unsealed, blocks, building, backfill_from, *further = orjson.loads(record)
    entries = tuple([SegmentEntry(*fields) for fields in segments])
    return Manifest(entries, first_unsealed, tuple(map(tuple, blocks)), tuple(building), backfill_from, *further)


def existing(view: View, key: bytes) -> bytes:
    record = view.get(key)
    assert record is not None, "an index has all records that it refers to"
    return record
