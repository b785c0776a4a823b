"""The `Kind` of sorted sets. The plain form is [(member, score), …]; `load` has them by rank."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from itertools import chain
from struct import Struct
from typing import Any, Final, cast

from elastickv.redis_api.codecs import listpack, rdb
from elastickv.redis_api.codecs.arguments import string_to_float
from elastickv.redis_api.codecs.rdb import BadFormat, Reader
from elastickv.redis_api.codecs.replies import format_double
from elastickv.redis_api.values import rdb_forms as forms
from elastickv.redis_api.values.collections import incarnation_of, read_split
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.kind import (
    RECORD_OVERHEAD,
    ElementCost,
    Kind,
    Sortable,
    estimate_memory,
    measure_memory,
)
from elastickv.redis_api.values.paced_sorting import paced_sorted
from elastickv.redis_api.values.rdb_forms import Part, Pause
from elastickv.redis_api.values.records import Record
from elastickv.redis_api.values.zset.removed_ranges import MEMBERS_INFIX
from elastickv.redis_api.values.zset.score_keys import member_of, score_key, score_of
from elastickv.redis_api.values.zset.sorted_sets import ENCODINGS, SplitSet, opened, store

_DOUBLE: Final = Struct("<d")
_SLICE: Final = 32
_NAN, _INFINITE, _MINUS_INFINITE = 253, 254, 255
_MEMBER_BYTES: Final = 18 + RECORD_OVERHEAD
"""The memory of a member's record, without the member and its score."""


class SortedSetKind(Kind):
    members_infix = MEMBERS_INFIX
    element_cost = ElementCost(inline=8, split=38, copies=2)

    def encoding(self, db: Database, record: Record) -> bytes:
        return ENCODINGS[opened(db, b"", record).encoding]

    def load(self, db: Database, record: Record) -> Any:
        found = opened(db, b"", record)
        return [(member_of(entry), score_of(entry)) for entry in db.view.counted(found.slice(0, len(found)))]

    def save(self, db: Database, key: bytes, value: Any, deadline: int) -> None:
        entries = [score_key(score) + member for member, score in db.view.counted(value)]
        store(db, key, paced_sorted(db.view, entries), deadline)

    def copy(self, target: Database, key: bytes, record: Record) -> None:
        found = opened(target, b"", record)
        if isinstance(found, SplitSet) and found.awaits_purge:
            target.view.check_size(len(found) * self.element_cost.split)
            found.copy_members(target, key)
        else:
            super().copy(target, key, record)

    def memory(self, db: Database, record: Record, samples: int) -> int:
        # Each member is in the tree, and in its own record "m".
        if samples:
            return estimate_memory(db, record, samples, 2)
        tree = measure_memory(db, record, b"", b"m") + measure_memory(db, record, b"n")
        return 2 * tree + read_split(record.payload)[1] * _MEMBER_BYTES

    def sortable(self, db: Database, record: Record) -> Sortable:
        found = opened(db, b"", record)
        return Sortable(len(found), True, lambda start, end: map(member_of, db.view.counted(found.between(start, end))))

    def rdb_parts(self, db: Database, record: Record, dialect: str) -> tuple[int, Iterable[Part]]:
        found = opened(db, b"", record)
        return 5, forms.counted(len(found), map(_written, found.entries()))

    def compact(self, encoding: bytes, value: Any, pause: Pause) -> bytes:
        if encoding == b"listpack":
            words = [word for member, score in value for word in (member, format_double(score))]
            return rdb.dump_payload(17, rdb.string(listpack.encode(words)))
        members, scores = zip(*reversed(value), strict=True)
        pairs = zip(forms.encoded(members, pause), map(_DOUBLE.pack, scores), strict=True)
        return rdb.dump_payload(5, forms.counted(len(value), chain.from_iterable(pairs)))

    def dump_if_small(self, db: Database, record: Record, most_bytes: int) -> bytes | None:
        if incarnation_of(record.raw) is None:
            return super().dump_if_small(db, record, most_bytes)
        found = opened(db, b"", record)
        count = len(found)
        slices = (found.slice(rank, min(rank + _SLICE, count)) for rank in range(0, count, _SLICE))
        # An entry has the size of its member and its score.
        if not (few := self._few_elements(db, count, chain.from_iterable(slices), most_bytes)):
            return None
        value = list(zip(map(member_of, few), map(score_of, few), strict=True))
        return self.compact(ENCODINGS[found.encoding], value, db.view.pause)

    def name_of(self, element: Any) -> bytes | None:
        return cast(bytes, element[0])

    def words(self, element: Any) -> list[bytes]:
        return [repr(element[1]).encode(), element[0]]

    def same(self, one: Any, other: Any, now_ms: int) -> bool:
        # Each server calculates sums and distances by itself, and may round their last digit differently.
        scores = dict(other)
        close = [member in scores and math.isclose(score, scores[member], rel_tol=1e-15) for member, score in one]
        return len(one) == len(other) and all(close)


def _written(entry: bytes) -> bytes:
    member = member_of(entry)
    return rdb.length(len(member)) + member + _DOUBLE.pack(score_of(entry))


def _read_zset(score: Callable[[Reader], float], reader: Reader) -> Iterator[tuple[bytes, float]]:
    for _ in range(reader.length()):
        yield reader.string(), _number(score(reader))


def _binary_score(reader: Reader) -> float:
    return float(_DOUBLE.unpack(reader.take(8))[0])


def _text_score(reader: Reader) -> float:
    size = reader.take(1)[0]
    if size >= _NAN:
        return {_NAN: float("nan"), _INFINITE: float("inf"), _MINUS_INFINITE: -float("inf")}[size]
    return _number(string_to_float(reader.take(size)))


def _number(score: float | None) -> float:
    if score is None or score != score:
        raise BadFormat("a score is not a number")
    return score


def _scored(words: Iterator[bytes]) -> Iterator[tuple[bytes, float]]:
    for member, score in forms.pairs(words):
        yield member, _number(string_to_float(score))


_FORMS: Final[forms.Forms] = {
    3: ("*st", partial(_read_zset, _text_score)),
    5: ("*s8", partial(_read_zset, _binary_score)),
    12: ("s", lambda reader: _scored(forms.read_ziplist(reader))),
    17: ("s", lambda reader: _scored(reader.listpack())),
}
KIND: Final = SortedSetKind((b"ZADD", b"ZCARD", b"ZRANGE 0 100"), _FORMS)
