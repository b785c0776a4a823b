"""The two layouts of the fields of a hash: one record for all, or one record for each."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from elastickv.redis_api.values import members
from elastickv.redis_api.values.collections import (
    HASHTABLE,
    LISTPACK,
    MAX_ITEM_BYTES,
    EncodingLimits,
    encoding_of,
    member_key,
    member_value,
    members_header,
    pack,
    packed_item,
    unpack,
)
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.members import Pair
from elastickv.redis_api.values.records import Record, RecordType
from elastickv.redis_api.values.split_members import SplitMembers, split
from elastickv.thresholds import THRESHOLDS

Fields = dict[bytes, bytes]
"""The fields of a small hash, in their order. Once they are in the cache they must not be changed, because replies that
have not been sent share them."""
NO_RECORD: Final = Record(b"", bytes((RecordType.HASH,)) + pack(HASHTABLE, ()), RecordType.HASH, 0, 1)
"""Stands for the record of fields that are not stored yet."""


class InlineHash:
    """A hash whose record contains all fields."""

    __slots__ = ("_db", "_record", "fields")

    def __init__(self, db: Database, record: Record, fields: Fields) -> None:
        self._db = db
        self._record = record
        self.fields = fields

    def __len__(self) -> int:
        return len(self.fields)

    def get(self, field: bytes) -> bytes | None:
        return self.fields.get(field)

    def items(self) -> Iterable[Pair]:
        return self.fields.items()

    def all(self) -> dict[bytes, bytes]:
        return self.fields

    def put(self, field: bytes, value: bytes | None, growth: int) -> None:
        """Set a field, or delete it if `value` is None. `growth` is the change of the number of fields.

        Unlike `update` and `delete`, it leaves the record of the key to the caller.
        """
        if self._record is not NO_RECORD:
            self._record, self.fields = NO_RECORD, self.fields.copy()
        if value is None:
            del self.fields[field]
        else:
            self.fields[field] = value

    def update(self, pairs: Sequence[bytes]) -> int:
        """Set fields; `pairs` is field, value, field, …. Returns the number of new fields."""
        db, record = self._db, self._record
        databases = db.databases
        limits = databases.limits
        longest = _longest(pairs)
        small = longest <= THRESHOLDS.inline_bytes and longest <= MAX_ITEM_BYTES
        body = record.raw[record.start + 2 :] if small and len(pairs) <= THRESHOLDS.few_hash_words else None
        fields = self.fields.copy()
        for at in range(0, len(pairs), 2):
            field, value = pairs[at], pairs[at + 1]
            if body is not None:
                old = fields.get(field)
                new = _pair(field, value)
                body = body + new if old is None else _replaced(body, _pair(field, old), new)
            fields[field] = value
        added = len(fields) - len(self.fields)
        encoding = encoding_of(record)
        if encoding == LISTPACK and (len(fields) > limits.hash_entries or longest > limits.hash_value):
            encoding = HASHTABLE
        payload = inline_payload(encoding, fields, body) if small else b""
        if payload and len(payload) <= THRESHOLDS.inline_bytes:
            databases.decoded.put(record.physical, db.replace(record, payload), fields)
        else:
            db.rewrite(record, split(db, fields.items(), encoding))
        return added

    def delete(self, names: Sequence[bytes]) -> int:
        """Delete fields. Returns how many existed."""
        db, record = self._db, self._record
        body = record.raw[record.start + 2 :] if 2 * len(names) <= THRESHOLDS.few_hash_words else None
        fields = self.fields.copy()
        for name in names:
            old = fields.pop(name, None)
            if old is not None and body is not None:
                body = _replaced(body, _pair(name, old), b"")
        deleted = len(self.fields) - len(fields)
        if not deleted:
            return 0
        if fields:
            raw = db.replace(record, inline_payload(encoding_of(record), fields, body))
            db.databases.decoded.put(record.physical, raw, fields)
        else:
            db.remove(record)
        return deleted

    def scan_step(self, cursor: int, count: int) -> tuple[int, list[Pair]]:
        """One step of HSCAN, which returns all fields, as Redis does for small hashes."""
        return 0, list(self.fields.items())

    def draw(self) -> Pair:
        return self._db.databases.rng.choice(list(self.fields.items()))

    def draw_distinct(self, wanted: int) -> list[Pair]:
        pairs = list(self.fields.items())
        if wanted >= len(pairs):
            return pairs
        # As in Redis, the result has the order of the hash.
        positions = sorted(self._db.databases.rng.sample(range(len(pairs)), wanted))
        return [pairs[position] for position in positions]

    def draw_many(self, wanted: int) -> list[Pair]:
        return self._db.databases.rng.choices(list(self.fields.items()), k=wanted)


class SplitHash(SplitMembers):
    """A hash with one record for each field."""

    __slots__ = ()

    def get(self, field: bytes) -> bytes | None:
        return members.get(self._db.view, self._prefix, field)

    def items(self) -> Iterator[Pair]:
        self._db.view.will_read(self._count)
        return members.items(self._db.view, self._prefix)

    def all(self) -> dict[bytes, bytes]:
        return dict(self.items())

    def put(self, field: bytes, value: bytes | None, growth: int) -> None:
        if value is None:
            self.delete_at(member_key(self._db.view, b"", field))
        else:
            members.put(self._db.view, self._prefix, field, value)
            self._count += growth

    def delete_at(self, place: bytes) -> None:
        """Delete an existing field, given its key without the prefix."""
        self._db.view.delete(self._prefix + place)
        self._count -= 1

    def header(self, encoding: int) -> bytes:
        return members_header(self._incarnation, self._count, encoding, self._db.databases.rng)

    def update(self, pairs: Sequence[bytes]) -> int:
        view, prefix = self._db.view, self._prefix
        added = 0
        rest = iter(pairs)
        for field, value in zip(rest, rest, strict=True):
            physical = member_key(view, prefix, field)
            if view.get(physical) is None:
                added += 1
            view.put(physical, member_value(field, value))
        encoding = self.encoding
        if encoding == LISTPACK:
            encoding = encoding_after(self._db.databases.limits, pairs, self._count + added)
        self._save(self._count + added, encoding)
        return added

    def delete(self, names: Sequence[bytes]) -> int:
        deleted = sum(members.delete(self._db.view, self._prefix, name) for name in names)
        if deleted:
            self._save(self._count - deleted, self.encoding)
        return deleted

    def scan_step(self, cursor: int, count: int) -> tuple[int, list[Pair]]:
        return members.scan_step(self._db.view, self._prefix, cursor, count)

    def draw(self) -> Pair:
        return members.draw(self._db.view, self._prefix, self._count, self._db.databases.rng)

    def draw_distinct(self, wanted: int) -> list[Pair]:
        if wanted >= self._count:
            return list(self.items())
        return members.draw_distinct(self._db.view, self._prefix, self._count, wanted, self._db.databases.rng)

    def draw_many(self, wanted: int) -> list[Pair]:
        return members.draw_many(self._db.view, self._prefix, self._count, wanted, self._db.databases.rng)


PlainHash = InlineHash | SplitHash


def fields_of(words: Sequence[bytes]) -> Fields:
    return {words[at]: words[at + 1] for at in range(0, len(words), 2)}


def decode(payload: bytes) -> Fields:
    return fields_of(unpack(payload))


def _pair(field: bytes, value: bytes) -> bytes:
    return packed_item(field) + packed_item(value)


def _replaced(body: bytes, old: bytes, new: bytes) -> bytes | None:
    """Replace a pair in the packed fields. None when its bytes also occur in another place, for example in a value."""
    at = body.find(old)
    return body[:at] + new + body[at + len(old) :] if body.find(old, at + 1) < 0 else None


def inline_payload(encoding: int, fields: Fields, body: bytes | None) -> bytes:
    """Build the payload of an inline hash. `body` has the packed fields, if the caller already has them."""
    return pack(encoding, [_pair(field, value) for field, value in fields.items()] if body is None else [body])


def _longest(words: Sequence[bytes]) -> int:
    longest = 0
    for word in words:
        longest = max(longest, len(word))
    return longest


def encoding_after(limits: EncodingLimits, words: Sequence[bytes], count: int) -> int:
    """The encoding in Redis after adding these fields and values to a listpack."""
    if count > limits.hash_entries or _longest(words) > limits.hash_value:
        return HASHTABLE
    return LISTPACK
