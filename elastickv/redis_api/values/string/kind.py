"""The `Kind` of strings. The plain form is the string."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import chain
from typing import Any, Final

from elastickv.redis_api.codecs import rdb
from elastickv.redis_api.codecs.arguments import string_to_integer
from elastickv.redis_api.codecs.hyperloglog import HyperLogLog
from elastickv.redis_api.codecs.rdb import Reader
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.kind import RECORD_OVERHEAD, Kind
from elastickv.redis_api.values.pieces import Piece, RdbValue
from elastickv.redis_api.values.rdb_forms import Part, Pause
from elastickv.redis_api.values.records import Record
from elastickv.redis_api.values.string.strings import length_of, number_in, part_of, parts_of
from elastickv.redis_api.values.string_chunks import opened, without_zeros

_ELEMENT_BYTES: Final = 64
"""Dumping this many bytes of a string takes as long as dumping one element of a collection (`will_read`)."""
_EMBEDDED: Final = 44
"""The longest string with the encoding "embstr"."""
_LONGEST_INTEGER: Final = 20


class StringKind(Kind):
    def encoding(self, db: Database, record: Record) -> bytes:
        length = length_of(record)
        if record.edited or length > _EMBEDDED:
            return b"raw"
        is_integer = length <= _LONGEST_INTEGER and string_to_integer(number_in(db.view, record)) is not None
        return b"int" if is_integer else b"embstr"

    def load(self, db: Database, record: Record) -> Any:
        return part_of(db.view, record, 0, length_of(record))

    def save(self, db: Database, key: bytes, value: Any, deadline: int) -> None:
        db.set_string(key, value, deadline)

    def memory(self, db: Database, record: Record, samples: int) -> int:
        chunks = opened(db.view, record)
        return chunks.stored + chunks.pages * RECORD_OVERHEAD

    def rdb_parts(self, db: Database, record: Record, dialect: str) -> tuple[int, Iterable[Part]]:
        length = length_of(record)
        return rdb.TYPE_STRING, chain((rdb.length(length),), parts_of(db.view, record, 0, length))

    def compact(self, encoding: bytes, value: Any, pause: Pause) -> bytes:
        return rdb.dump_string(value)

    def dump_if_small(self, db: Database, record: Record, most_bytes: int) -> bytes | None:
        length = length_of(record)
        db.view.will_read(length // _ELEMENT_BYTES)
        return rdb.dump_string(self.load(db, record)) if length <= rdb.COMPRESS_UP_TO else None

    def restore(self, kind: int, reader: Reader, most_bytes: int) -> Any:
        return reader.string()

    def pieces(self, value: RdbValue) -> Iterator[Piece]:
        return _pieces(value)

    def same(self, one: Any, other: Any, now_ms: int) -> bool:
        try:  # settings determine the form of a HyperLogLog
            return bool(one == other or HyperLogLog.parse(one).registers() == HyperLogLog.parse(other).registers())
        except ValueError:
            return False


def _pieces(value: RdbValue) -> Iterator[Piece]:
    """Yield the commands that write a string, whose bytes count as elements.

    The first command sets the length, so that zeros need not be written.
    """
    last = [b"SETRANGE", value.name, b"%d" % (value.size - 1), b"\0"]
    yield Piece(last, value.size)
    reader = value.reader()
    reader.room = 2 * value.size
    for offset, part in without_zeros(reader.string()):
        yield Piece([b"SETRANGE", value.name, b"%d" % offset, part])


KIND: Final = StringKind((b"SETRANGE", b"STRLEN", b"GETRANGE 0 1000"), {rdb.TYPE_STRING: ("s", None)})
