"""The `Kind` of hashes.

The plain form is [(field, value), …], or [(field, value, deadline or 0), …] if any field has a deadline. For
the latter, Valkey and Redis have chosen different RDB types:

    Valkey 9   22  count, and for each field: field, value, deadline:8 (-1: none)
    Redis 7.4  24  first deadline:8, count, and for each field: deadline - first deadline + 1 (0: none), field, value
               25  first deadline:8, a listpack with field, value and deadline (0: none) of each field

The release candidates of Redis 7.4 have written 22 and 23, which are 24 and 25 without the first deadline, and with
absolute deadlines. Times are Unix milliseconds, and numbers of eight bytes are little-endian.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from itertools import chain
from struct import Struct
from typing import Any, Final, cast

from elastickv.redis_api.codecs import listpack, rdb, ziplist
from elastickv.redis_api.codecs.arguments import INT64_MAX, string_to_integer
from elastickv.redis_api.codecs.rdb import BadFormat, Reader
from elastickv.redis_api.values import rdb_forms as forms
from elastickv.redis_api.values.collections import ENCODINGS, elements, encoding_of, incarnations_of, read_split
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.hash.deadlines import BY_FIELD, SplitDeadlines, TimedField, decode_inline
from elastickv.redis_api.values.hash.following import REPLICATION_RULES
from elastickv.redis_api.values.hash.hashes import ExpiringHash, create, new, opened
from elastickv.redis_api.values.hash.plain import SplitHash
from elastickv.redis_api.values.kind import ElementCost, Kind
from elastickv.redis_api.values.pieces import Piece, RdbValue
from elastickv.redis_api.values.rdb_forms import Part, Pause
from elastickv.redis_api.values.records import Record, summary_of

_DEADLINE_BYTES: Final = 160
"""The approximate size of the deadline of a field in a large hash."""
_LAST_REDIS_DEADLINE: Final = (1 << 46) - 1
"""In the year 4199. Redis accepts no later deadline for a field."""

VALKEY_TYPE: Final = 22
REDIS_TYPES: Final = (22, 23, 24, 25)
_LISTPACKS: Final = (23, 25)
_WITH_FIRST_DEADLINE: Final = (24, 25)

_TIME: Final = Struct("<q")
_NONE: Final = -1
_FIELDS_BETWEEN_PAUSES: Final = 128


class HashKind(Kind):
    members_infix = b""
    element_cost = ElementCost(inline=2, split=21, copies=1)

    def encoding(self, db: Database, record: Record) -> bytes:
        return ENCODINGS[encoding_of(record)]

    def load(self, db: Database, record: Record) -> Any:
        found = opened(db, record)
        return _plain_form(list(found.timed_items())) if isinstance(found, ExpiringHash) else list(found.items())

    def save(self, db: Database, key: bytes, value: Any, deadline: int) -> None:
        if len(value[0]) == 2:
            create(db, key, [word for pair in value for word in pair], deadline)
            return
        restored = new(db, key)
        restored.key_deadline = deadline
        for field, text, expires in db.view.counted(value):
            if not expires or expires > db.view.due_ms:
                restored.set(field, text, expires)
        restored.save()

    def memory(self, db: Database, record: Record, samples: int) -> int:
        """Estimate the memory of the fields and their deadlines. Expired fields count until they are removed."""
        deadlines = summary_of(record.raw)[0] if record.field_deadlines else 0
        return super().memory(db, record, samples) + deadlines * _DEADLINE_BYTES

    def due(self, db: Database, key: bytes, record: Record, time_ms: int) -> int:
        return ExpiringHash(db, key, record).due(time_ms)

    def remove_expired(self, db: Database, key: bytes, record: Record, limit: int) -> int:
        found = ExpiringHash(db, key, record)
        found.remove_expired(limit)
        found.save()
        return found.removed

    def rehearse_removal(self, db: Database, key: bytes, record: Record, limit: int) -> None:
        deadlines = SplitDeadlines(db, record)
        deadlines.remove_expired(limit)
        deadlines.payload(encoding_of(record))  # the changed tree is cached for this header, which is never stored

    def expired_share(self, record: Record, time_ms: int, count_due: Callable[[bytes], float]) -> float:
        """By the sizes of the fields if the hash is inline, and otherwise by their number."""
        if incarnations := incarnations_of(record.raw):
            return min(count_due(elements(incarnations[1]) + BY_FIELD) / read_split(record.payload)[1], 1.0)
        values, deadlines = decode_inline(record.payload)
        due = [field for field, deadline in deadlines.items() if deadline <= time_ms]
        return sum([len(field) + len(values[field]) for field in due]) / len(record.raw)

    def rdb_parts(self, db: Database, record: Record, dialect: str) -> tuple[int, Iterable[Part]]:
        found = opened(db, record)
        if not isinstance(found, ExpiringHash):
            return 4, forms.plain_strings(len(found), chain.from_iterable(found.items()))
        if dialect == "valkey":
            return VALKEY_TYPE, forms.counted(len(found), map(_valkey_field, found.timed_items()))
        return 24, _redis_fields(found, summary_of(record.raw)[1])

    def compact(self, encoding: bytes, value: Any, pause: Pause) -> bytes:
        if value and len(value[0]) > 2:
            return rdb.dump_payload(VALKEY_TYPE, write(value, pause), rdb.VALKEY_VERSION)
        words = list(chain.from_iterable(value))
        if encoding == b"listpack":
            return rdb.dump_payload(16, rdb.string(listpack.encode(words)))
        return rdb.dump_payload(4, forms.strings(len(value), words, pause))

    def dump_if_small(self, db: Database, record: Record, most_bytes: int) -> bytes | None:
        found = opened(db, record)
        if isinstance(found, SplitHash):
            few = self._few_elements(db, len(found), found.items(), most_bytes)
            return self.compact(self.encoding(db, record), few, db.view.pause) if few else None
        return None if record.field_deadlines else super().dump_if_small(db, record, most_bytes)

    def _plain_bytes(self, elements: list[Any]) -> int:
        return forms.plain_size(list(chain.from_iterable(elements)))

    def has_deadlines(self, kind: int) -> bool:
        return kind in REDIS_TYPES

    def name_of(self, element: Any) -> bytes | None:
        return cast(bytes, element[0])

    def restore(self, kind: int, reader: Reader, most_bytes: int) -> Any:
        return _plain_form(super().restore(kind, reader, most_bytes))

    def words(self, element: Any) -> list[bytes]:
        return [element[0], element[1]]

    def pieces(self, value: RdbValue) -> Iterator[Piece]:
        return _pieces(self, value)

    def same(self, one: Any, other: Any, now_ms: int) -> bool:
        return _alive(one, now_ms) == _alive(other, now_ms)


def _plain_form(fields: list[Any]) -> list[Any]:
    if fields and len(fields[0]) > 2 and not any(field[2] for field in fields):
        return [field[:2] for field in fields]
    return fields


def _alive(fields: list[Any], now_ms: int) -> dict[bytes, bytes]:
    return {field[0]: field[1] for field in fields if len(field) < 3 or not 0 < field[2] <= now_ms}


def _pieces(kind: Kind, value: RdbValue) -> Iterator[Piece]:
    for batch in value.batches(partial(kind.elements, value.kind), kind.words):
        by_deadline: dict[int, list[bytes]] = {}
        for element, pair in batch:
            by_deadline.setdefault(element[2] if len(element) > 2 else 0, []).extend(pair)
        for deadline, words in by_deadline.items():
            count = len(words) // 2
            if deadline:
                command = [b"HSETEX", value.name, b"PXAT", b"%d" % deadline, b"FIELDS", b"%d" % count, *words]
                yield Piece(command, count, expiring=True)
            else:
                yield Piece([b"HSET", value.name, *words], count)


def _valkey_field(timed: TimedField) -> bytes:
    field, value, deadline = timed
    return forms.plain(field) + forms.plain(value) + _TIME.pack(deadline or _NONE)


def _redis_fields(fields: ExpiringHash, first_deadline: int) -> Iterator[bytes]:
    first = min(first_deadline, _LAST_REDIS_DEADLINE)
    yield _TIME.pack(first) + rdb.length(len(fields))
    for field, value, deadline in fields.timed_items():
        offset = min(deadline, _LAST_REDIS_DEADLINE) - first + 1 if deadline else 0
        yield rdb.length(offset) + forms.plain(field) + forms.plain(value)


def write(fields: Sequence[TimedField], pause: Pause) -> list[Part]:
    """Encode a hash as `VALKEY_TYPE`. Returns the parts of the result."""
    parts: list[Part] = [rdb.length(len(fields))]
    for number, (field, value, deadline) in enumerate(fields):
        parts += [*rdb.string(field), *rdb.string(value), _TIME.pack(deadline or _NONE)]
        if not number % _FIELDS_BETWEEN_PAUSES:
            pause()
    return parts


def read_fields(reader: Reader, kind: int) -> Iterator[TimedField]:
    """Read a value of this RDB type field by field, including the fields that have expired. Raises BadFormat."""
    if reader.valkey:
        for _ in range(reader.length()):
            field, value, deadline = reader.string(), reader.string(), _TIME.unpack(reader.take(8))[0]
            # For Valkey, 0 is a deadline in the past.
            yield field, value, 0 if deadline == _NONE else _checked(deadline) or 1
        return
    base = _TIME.unpack(reader.take(8))[0] - 1 if kind in _WITH_FIRST_DEADLINE else 0
    if kind in _LISTPACKS:
        words = reader.listpack()
        for field in words:
            # If the listpack ends too early, the deadline is not a number.
            yield field, next(words, b""), _checked(string_to_integer(next(words, b"")))
        return
    for _ in range(reader.length()):
        offset = reader.length()
        yield reader.string(), reader.string(), _checked(base + offset) or 1 if offset else 0


def _checked(deadline: int | None) -> int:
    if deadline is None or not 0 <= deadline <= INT64_MAX:
        raise BadFormat
    return deadline


_COMMON: Final[forms.Forms] = {
    4: ("*ss", lambda reader: forms.pairs(forms.read_strings(reader, 2))),
    9: ("s", lambda reader: forms.pairs(reader.packed(ziplist.zipmap_items))),
    13: ("s", lambda reader: forms.pairs(forms.read_ziplist(reader))),
    16: ("s", lambda reader: forms.pairs(reader.listpack())),
}
_OF_REDIS: Final[forms.Forms] = {
    22: ("*lss", partial(read_fields, kind=22)),
    23: ("s", partial(read_fields, kind=23)),
    24: ("8*lss", partial(read_fields, kind=24)),
    25: ("8s", partial(read_fields, kind=25)),
}
_OF_VALKEY: Final[forms.Forms] = {VALKEY_TYPE: ("*ss8", partial(read_fields, kind=VALKEY_TYPE))}
KIND: Final = HashKind((b"HSET", b"HLEN", b"HSCAN 0"), _COMMON | _OF_REDIS, _COMMON | _OF_VALKEY, REPLICATION_RULES)
