"""The `Kind` of sets. The plain form is [member, …]."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import islice
from typing import Any, Final, cast

from elastickv.redis_api.codecs import rdb, ziplist
from elastickv.redis_api.codecs.rdb import Reader
from elastickv.redis_api.values import rdb_forms as forms
from elastickv.redis_api.values.collections import ENCODINGS, encoding_of
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.kind import ElementCost, Kind, Sortable
from elastickv.redis_api.values.rdb_forms import Part, Pause
from elastickv.redis_api.values.records import Record
from elastickv.redis_api.values.set.sets import SplitSet, encoding_after_load, opened, store


class SetKind(Kind):
    members_infix = b""
    element_cost = ElementCost(inline=2, split=21, copies=1)

    def encoding(self, db: Database, record: Record) -> bytes:
        return ENCODINGS[encoding_of(record)]

    def load(self, db: Database, record: Record) -> Any:
        return list(opened(db, record).members())

    def save(self, db: Database, key: bytes, value: Any, deadline: int) -> None:
        store(db, key, value, encoding_after_load(db.databases.limits, value), deadline)

    def sortable(self, db: Database, record: Record) -> Sortable:
        found = opened(db, record)
        return Sortable(len(found), False, lambda start, end: islice(found.members(), start, end))

    def rdb_parts(self, db: Database, record: Record, dialect: str) -> tuple[int, Iterable[Part]]:
        found = opened(db, record)
        return 2, forms.plain_strings(len(found), found.members())

    def compact(self, encoding: bytes, value: Any, pause: Pause) -> bytes:
        if encoding == b"intset":
            return rdb.dump_payload(11, rdb.string(ziplist.encode_intset(sorted(map(int, value)))))
        return rdb.dump_payload(2, forms.strings(len(value), value, pause))

    def dump_if_small(self, db: Database, record: Record, most_bytes: int) -> bytes | None:
        found = opened(db, record)
        if isinstance(found, SplitSet):
            few = self._few_elements(db, len(found), found.members(), most_bytes)
            return self.compact(self.encoding(db, record), few, db.view.pause) if few else None
        return super().dump_if_small(db, record, most_bytes)

    def name_of(self, element: Any) -> bytes | None:
        return cast(bytes, element)

    def same(self, one: Any, other: Any, now_ms: int) -> bool:
        return set(one) == set(other)


def _read_intset(reader: Reader) -> Iterator[bytes]:
    return reader.packed(lambda data: map(b"%d".__mod__, ziplist.intset_items(data)))


_FORMS: Final[forms.Forms] = {2: ("*s", forms.read_strings), 11: ("s", _read_intset), 20: ("s", Reader.listpack)}
KIND: Final = SetKind((b"SADD", b"SCARD", b"SSCAN 0"), _FORMS)
