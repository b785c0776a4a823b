"""Hashes. A small hash is one record; a large hash has one record for each field.

`find` and `read` return an existing hash, as one of several classes with the same methods. `create` stores a new one.
When the last field is deleted, the key is deleted, too. Hashes whose fields have deadlines are in `expiring_hashes`.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from elastickv.redis_api.values import members
from elastickv.redis_api.values.collections import (
    ENCODINGS,
    HASHTABLE,
    INLINE,
    LISTPACK,
    LONGEST_ITEM,
    EncodingLimits,
    encoding_of,
    member_key,
    member_value,
    pack,
    packed_item,
    unpack,
)
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.hash import expiring_hashes
from elastickv.redis_api.values.hash.expiring_hashes import ExpiringHash, InlineExpiring, SplitExpiring
from elastickv.redis_api.values.kinds import KINDS, Kind
from elastickv.redis_api.values.members import Pair
from elastickv.redis_api.values.records import FIELD_DEADLINES, Record, RecordType, key_of
from elastickv.redis_api.values.split_members import SplitMembers, split
from elastickv.thresholds import THRESHOLDS

Fields = dict[bytes, bytes]
"""The fields of a small hash, in their order. Once they are in the cache they must not be changed, because replies that
have not been sent share them."""


class InlineHash:
    """A hash whose record contains all fields."""

    __slots__ = ("_db", "_record", "fields")

    def __init__(self, db: Database, record: Record) -> None:
        self._db = db
        self._record = record
        self.fields = db.databases.decoded.get(record, _decode)

    def __len__(self) -> int:
        return len(self.fields)

    def get(self, field: bytes) -> bytes | None:
        return self.fields.get(field)

    def items(self) -> Iterable[Pair]:
        return self.fields.items()

    def all(self) -> dict[bytes, bytes]:
        return self.fields

    def update(self, pairs: Sequence[bytes]) -> int:
        """Set fields; `pairs` is field, value, field, …. Returns the number of new fields."""
        db, record = self._db, self._record
        databases = db.databases
        limits = databases.limits
        longest = _longest(pairs)
        small = longest <= THRESHOLDS.inline_bytes and longest <= LONGEST_ITEM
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
        payload = _payload(encoding, fields, body) if small else b""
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
            raw = db.replace(record, _payload(encoding_of(record), fields, body))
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
            encoding = _encoding(self._db.databases.limits, pairs, self._count + added)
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


Hash = InlineHash | SplitHash | ExpiringHash


def find(db: Database, key: bytes, *, reads: bool = False) -> Hash | None:
    """The hash at `key`, or None. KvError(WRONG_TYPE) for another type."""
    found = db.collection(key, RecordType.HASH, SplitHash, reads)
    return opened(db, found) if isinstance(found, Record) else found


def read(db: Database, key: bytes) -> Hash | None:
    """`find` for commands that only read: INFO counts a keyspace hit or miss."""
    return find(db, key, reads=True)


def opened(db: Database, record: Record) -> Hash:
    raw = record.raw
    if raw[0] & FIELD_DEADLINES:
        return expiring_hashes.opened(db, key_of(record.physical, raw), record)
    return InlineHash(db, record) if raw[record.start] == INLINE else SplitHash(db, record)


def with_deadlines(db: Database, key: bytes, *, reads: bool = False) -> ExpiringHash | None:
    """`find` for commands that read or set deadlines, whether the hash has some or not."""
    record = db.read_typed(key, RecordType.HASH) if reads else db.typed(key, RecordType.HASH)
    if record is None:
        return None
    if record.field_deadlines:
        return expiring_hashes.opened(db, key, record)
    if record.raw[record.start] == INLINE:
        return InlineExpiring(db, key, record, InlineHash(db, record).fields, {})
    return SplitExpiring(db, key, record)


def create(db: Database, key: bytes, pairs: Sequence[bytes], deadline: int = 0) -> int:
    """Store a new hash, whatever the key held before; `pairs` is field, value, field, …. Returns the field count."""
    fields = _fields(pairs)
    limits = db.databases.limits
    encoding = _encoding(limits, pairs, len(fields))
    if sum(len(word) for word in pairs) <= min(THRESHOLDS.inline_bytes, LONGEST_ITEM):
        payload = _payload(encoding, fields, None)
        if len(payload) <= THRESHOLDS.inline_bytes:
            physical, raw = db.store(key, RecordType.HASH, payload, deadline)
            db.databases.decoded.put(physical, raw, fields)
            return len(fields)
    db.store(key, RecordType.HASH, split(db, fields.items(), encoding), deadline)
    return len(fields)


def _fields(words: Sequence[bytes]) -> Fields:
    return {words[at]: words[at + 1] for at in range(0, len(words), 2)}


def _decode(payload: bytes) -> Fields:
    return _fields(unpack(payload))


def _pair(field: bytes, value: bytes) -> bytes:
    return packed_item(field) + packed_item(value)


def _replaced(body: bytes, old: bytes, new: bytes) -> bytes | None:
    """Replace a pair in the packed fields. None when its bytes also occur in another place, for example in a value."""
    at = body.find(old)
    return body[:at] + new + body[at + len(old) :] if body.find(old, at + 1) < 0 else None


def _payload(encoding: int, fields: Fields, body: bytes | None) -> bytes:
    """`body` has the packed fields, if they are known."""
    return pack(encoding, [_pair(field, value) for field, value in fields.items()] if body is None else [body])


def _longest(words: Sequence[bytes]) -> int:
    longest = 0
    for word in words:
        longest = max(longest, len(word))
    return longest


def _encoding(limits: EncodingLimits, words: Sequence[bytes], count: int) -> int:
    """The encoding in Redis after adding these fields and values to a listpack."""
    if count > limits.hash_entries or _longest(words) > limits.hash_value:
        return HASHTABLE
    return LISTPACK


def _load(db: Database, record: Record) -> list[Any]:
    found = opened(db, record)
    if not isinstance(found, ExpiringHash):
        return list(found.items())
    timed = list(found.timed_items())
    return timed if any(item[2] for item in timed) else [(field, value) for field, value, _ in timed]


def _save(db: Database, key: bytes, items: Sequence[Any], deadline: int) -> None:
    if not items:
        db.delete(key)
    elif len(items[0]) == 2:
        create(db, key, [word for pair in items for word in pair], deadline)
    else:
        expiring_hashes.check_format(db.view)
        new = expiring_hashes.new(db, key)
        new.key_deadline = deadline
        for field, value, expires in db.view.paced(items):
            if not expires or expires > db.view.now_ms:
                new.set(field, value, expires)
        new.save()


KINDS[RecordType.HASH] = Kind(
    encoding=lambda _, record: ENCODINGS[encoding_of(record)],
    count=lambda db, record: len(opened(db, record)),
    load=_load,
    save=_save,
)
