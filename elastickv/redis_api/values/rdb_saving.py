"""Writes values of any size, and whole databases, in the RDB format: part by part, so in bounded memory.

    file  magic and version:9, functions, for each database its number and its keys, 0xFF, CRC-64:8
    key   [deadline]  type  name  value

Values get the simplest type of their kind, a count followed by the elements, and are not compressed. That is the
fastest to write, and every server converts it to its own encodings while it loads. Only hashes whose fields have
deadlines need a newer version than that of Redis 7.0, and a dialect (`codecs.rdb`).
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import chain
from random import Random
from struct import Struct
from typing import Final

from elastickv.kv.keyspace import SIZE_PREFIX, prefix_end, read_u32
from elastickv.kv.view import View
from elastickv.redis_api.codecs import rdb
from elastickv.redis_api.codecs.crc64 import crc64
from elastickv.redis_api.values.database import FIRST_FREE_GENERATION, Database, Databases
from elastickv.redis_api.values.hash import hashes, rdb_hashes
from elastickv.redis_api.values.hash.hashes import ExpiringHash
from elastickv.redis_api.values.key_scans import records
from elastickv.redis_api.values.list.lists import List
from elastickv.redis_api.values.records import Record, RecordType, summary_of
from elastickv.redis_api.values.set import sets
from elastickv.redis_api.values.sizes import read_sizes
from elastickv.redis_api.values.stream import rdb_streams
from elastickv.redis_api.values.stream.streams import Stream
from elastickv.redis_api.values.string import strings
from elastickv.redis_api.values.zset import sorted_sets
from elastickv.redis_api.values.zset.score_keys import member_of, score_of
from elastickv.thresholds import THRESHOLDS

Part = bytes | memoryview

_VERSIONS: Final = {"valkey": rdb.VALKEY_VERSION, "redis": 12}
"""The first version of each dialect in which fields have deadlines."""
DIALECTS: Final = tuple(_VERSIONS)
_LAST_REDIS_DEADLINE: Final = (1 << 46) - 1
"""In the year 4199. Redis accepts no later deadline for a field."""

_LIST, _SET, _HASH, _ZSET, _REDIS_HASH = 1, 2, 4, 5, 24
_FUNCTION, _SIZES, _DEADLINE, _SELECT, _END = b"\xf5", b"\xfb", b"\xfc", b"\xfe", b"\xff"
_MOST_LENGTH_BYTES: Final = 5
_MOST_FRAME_BYTES: Final = 16
"""The type, the count and the footer of a payload."""
_DOUBLE: Final = Struct("<d")
_TIME: Final = Struct("<q")


def file_parts(databases: Sequence[Database], libraries: Iterable[bytes], dialect: str) -> Iterator[Part]:
    """Yield an RDB file up to its checksum. The view must not change meanwhile."""
    version = _VERSIONS[dialect] if any(db.with_field_deadlines for db in databases) else rdb.WRITTEN_VERSION
    yield (b"VALKEY%03d" if version == rdb.VALKEY_VERSION else b"REDIS%04d") % version
    for code in libraries:
        yield _FUNCTION + _string(code)
    for db in databases:
        yield b"".join((_SELECT, rdb.length(db.number), _SIZES, rdb.length(db.size), rdb.length(db.expiring)))
        for key, record in records(db):
            kind, parts = value_parts(db, record, dialect)
            deadline = _DEADLINE + _TIME.pack(record.deadline) if record.deadline else b""
            yield b"%b%c%b" % (deadline, kind, _string(key))
            yield from parts
    yield _END


def payload_pieces(db: Database, record: Record, dialect: str) -> list[bytes]:
    """Return the DUMP payload of a value in pieces. May raise TooLong."""
    kind, parts = value_parts(db, record, dialect)
    pieces: list[bytes] = []
    piece = bytearray((kind,))
    crc = 0
    for part in db.view.paced(parts):
        piece += part
        if len(piece) >= THRESHOLDS.part_bytes:
            db.view.will_read(THRESHOLDS.many_elements + 1)
            db.view.pause()
            crc = crc64(piece, crc)
            pieces.append(bytes(piece))
            piece.clear()
    piece += (_VERSIONS[dialect] if record.field_deadlines else rdb.WRITTEN_VERSION).to_bytes(2, "little")
    return [*pieces, bytes(piece) + crc64(piece, crc).to_bytes(8, "little")]


def few_members(db: Database, record: Record, most_bytes: int) -> list[object] | None:
    """Return what `Kind.load` does, for a hash or set whose `payload_pieces` certainly have at most `most_bytes`.
    Otherwise return None."""
    found: list[object] = []
    room = most_bytes - _MOST_FRAME_BYTES
    if record.type is RecordType.HASH and not record.field_deadlines:
        fields = hashes.opened(db, record)
        if len(fields) <= THRESHOLDS.dumped_members:
            for pair in fields.items():
                room -= len(pair[0]) + len(pair[1]) + 2 * _MOST_LENGTH_BYTES
                if room < 0:
                    return None
                found.append(pair)
    elif record.type is RecordType.SET:
        members = sets.opened(db, record)
        if len(members) <= THRESHOLDS.dumped_members:
            for member in members.members():
                room -= len(member) + _MOST_LENGTH_BYTES
                if room < 0:
                    return None
                found.append(member)
    return found if found else None


def databases_with_keys(view: View) -> list[Database]:
    """This includes those beyond this node's --redisDatabases, which a node with a larger value has used."""
    used = {
        read_u32(key, len(SIZE_PREFIX))
        for key, sizes in view.scan(SIZE_PREFIX, prefix_end(SIZE_PREFIX))
        if read_sizes(sizes)[0]
    }
    count = 16
    while True:
        databases = Databases(view, count, Random())
        databases.follow()
        found = [db for db in databases.numbered if db.generation in used]
        if len(found) == len(used) or count >= FIRST_FREE_GENERATION:
            return found
        count *= 2


def value_parts(db: Database, record: Record, dialect: str) -> tuple[int, Iterable[Part]]:
    """Return the RDB type of a value, and its parts, which are read when they are needed."""
    match record.type:
        case RecordType.STRING:
            length = strings.length_of(record)
            return rdb.TYPE_STRING, chain((rdb.length(length),), strings.parts_of(db.view, record, 0, length))
        case RecordType.LIST:
            elements = List(db, b"", record)
            return _LIST, _counted(elements.count, map(_string, elements))
        case RecordType.SET:
            members = sets.opened(db, record)
            return _SET, _counted(len(members), map(_string, members.members()))
        case RecordType.ZSET:
            scored = sorted_sets.opened(db, b"", record)
            return _ZSET, _counted(len(scored), map(_scored, scored.entries()))
        case RecordType.HASH:
            fields = hashes.opened(db, record)
            if record.field_deadlines and isinstance(fields, ExpiringHash):
                if dialect == "valkey":
                    return rdb_hashes.VALKEY_TYPE, _counted(len(fields), map(_valkey_field, fields.timed_items()))
                return _REDIS_HASH, _redis_fields(fields, summary_of(record.raw)[1])
            return _HASH, _counted(len(fields), map(_field, fields.items()))
        case RecordType.STREAM:
            return rdb_streams.WRITTEN, rdb_streams.stored_parts(Stream(db, b"", record))


def _counted(count: int, parts: Iterable[bytes]) -> Iterator[bytes]:
    return chain((rdb.length(count),), parts)


def _string(text: bytes) -> bytes:
    return rdb.length(len(text)) + text


def _scored(entry: bytes) -> bytes:
    return _string(member_of(entry)) + _DOUBLE.pack(score_of(entry))


def _field(pair: tuple[bytes, bytes]) -> bytes:
    return _string(pair[0]) + _string(pair[1])


def _valkey_field(timed: rdb_hashes.TimedField) -> bytes:
    field, value, deadline = timed
    return _string(field) + _string(value) + _TIME.pack(deadline or -1)


def _redis_fields(fields: ExpiringHash, first_deadline: int) -> Iterator[bytes]:
    first = min(first_deadline, _LAST_REDIS_DEADLINE)
    yield _TIME.pack(first) + rdb.length(len(fields))
    for field, value, deadline in fields.timed_items():
        offset = min(deadline, _LAST_REDIS_DEADLINE) - first + 1 if deadline else 0
        yield rdb.length(offset) + _string(field) + _string(value)
