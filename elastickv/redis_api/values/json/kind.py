"""The `Kind` of JSON documents. The plain form is the JSON text.

In RDB, a document is a value of the module type ReJSON-RL (`rdb_foreign`), whose first field is its text.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator
from typing import Any, Final

from elastickv.redis_api.codecs import rdb, rdb_foreign
from elastickv.redis_api.codecs.rdb import Reader
from elastickv.redis_api.table import modules
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.json.document import Document
from elastickv.redis_api.values.json.parts import BYTES_PER_STEP
from elastickv.redis_api.values.json.pieces import REPLICATION_RULES, document_pieces, rounded_number
from elastickv.redis_api.values.kind import RECORD_OVERHEAD, Kind
from elastickv.redis_api.values.pieces import Piece, RdbValue
from elastickv.redis_api.values.rdb_forms import Part, Pause
from elastickv.redis_api.values.records import Record, RecordType

NAME: Final = "ReJSON-RL"
_WRITTEN_VERSION: Final = 3
_TEXT_VERSIONS: Final = (2, 3)
"""RedisJSON 1 has written version 0, which is not text."""
_HEAD: Final = rdb.length(rdb_foreign.module_id(NAME, _WRITTEN_VERSION)) + rdb.length(rdb_foreign.STRING_FIELD)
_END: Final = rdb.length(0)


class JsonKind(Kind):
    def type_name(self, type: RecordType) -> bytes:
        return NAME.encode()

    def encoding(self, db: Database, record: Record) -> bytes:
        return b"raw"

    def load(self, db: Database, record: Record) -> Any:
        return b"".join(_pieces_of(db, record))

    def save(self, db: Database, key: bytes, value: Any, deadline: int) -> None:
        document = Document(db, None)
        document.replace(value)
        document.finish(key)
        document.save(key, deadline)

    def memory(self, db: Database, record: Record, samples: int) -> int:
        parts = Document(db, record).values.parts
        return parts.size_bytes + parts.records * RECORD_OVERHEAD

    def rdb_parts(self, db: Database, record: Record, dialect: str) -> tuple[int, Iterable[Part]]:
        pieces = _pieces_of(db, record)
        return rdb_foreign.MODULE, [_HEAD, rdb.length(sum(map(len, pieces))), *pieces, _END]

    def compact(self, encoding: bytes, value: Any, pause: Pause) -> bytes:
        return rdb.dump_payload(rdb_foreign.MODULE, [_HEAD, *rdb.string(value), _END])

    def skip(self, kind: int, reader: Reader) -> None:
        _begin(reader)
        reader.skip_string()
        rdb_foreign.skip_fields(reader)

    def restore(self, kind: int, reader: Reader, most_bytes: int) -> Any:
        _begin(reader)
        text = reader.string()
        rdb_foreign.skip_fields(reader)
        return text

    def pieces(self, value: RdbValue) -> Iterator[Piece]:
        return document_pieces(value.name, self._text_of(value))

    def rounded_number(self, value: RdbValue) -> str:
        return rounded_number(self._text_of(value))

    def _text_of(self, value: RdbValue) -> bytes:
        reader = value.reader()
        reader.room = max(rdb.MAX_STRING, 2 * value.size)
        return bytes(self.restore(value.kind, reader, reader.room))

    def count_request(self, key: bytes) -> list[bytes]:
        return [b"JSON.DEBUG", b"MEMORY", key]

    def same(self, one: Any, other: Any, now_ms: int) -> bool:
        return bool(one == other or _normal(one) == _normal(other))


def _pieces_of(db: Database, record: Record) -> list[bytes]:
    document = Document(db, record)
    db.view.will_read(document.size_bytes // BYTES_PER_STEP)
    pieces: list[bytes] = []
    document.write_all(pieces.append)
    return pieces


def _begin(reader: Reader) -> None:
    """Read up to the text. Another module's value is read to its end, and raises Unsupported."""
    name, version = rdb_foreign.module_of(reader)
    if name != NAME or version not in _TEXT_VERSIONS:
        rdb_foreign.skip_fields(reader)
        what = f"a JSON document in version {version} of its encoding" if name == NAME else rdb_foreign.described(name)
        raise rdb_foreign.Unsupported(what)
    if reader.length() != rdb_foreign.STRING_FIELD:
        raise rdb.BadFormat("a JSON document has no text")


def _normal(text: bytes) -> Any:
    """Parse a document for a comparison between servers, which differ in the order of members after a deletion, and in
    how they write numbers and escape sequences.

    Numbers become tuples, so that 1 equals 1.0, but not true.
    """
    return json.loads(text, parse_int=_integer, parse_float=lambda digits: (float(digits),))


def _integer(digits: str) -> tuple[float]:
    """Parse an integer for `_normal`. An integer beyond 64 bits is rounded, which `rounded_number` reports."""
    number = int(digits)
    return (number if -(1 << 63) <= number < 1 << 64 else float(digits),)


KIND: Final = JsonKind(
    (b"JSON.SET", b"", b"JSON.TYPE $"),
    {rdb_foreign.MODULE: ("", None)},
    following=REPLICATION_RULES,
    module=modules.JSON,
    browsing=(b"JSON.GET", b"JSON.OBJKEYS", b"JSON.OBJLEN", b"JSON.ARRLEN", b"JSON.STRLEN"),
)
