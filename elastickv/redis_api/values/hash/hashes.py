"""Finds and creates hashes. When the last field is deleted, the key is deleted, too.

The fields are in `plain`. Their `deadlines` are a layer above the fields, which costs nothing for a hash without
deadlines. A field is absent from its deadline on, and is removed later in the background (docs/decisions/0032).
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from operator import itemgetter

from elastickv.redis_api.values import events, members, paced_draws
from elastickv.redis_api.values.collections import HASHTABLE, INLINE, MAX_ITEM_BYTES, encoding_of
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.hash import plain
from elastickv.redis_api.values.hash.deadlines import InlineDeadlines, SplitDeadlines, TimedField, decode_inline
from elastickv.redis_api.values.hash.plain import NO_RECORD, InlineHash, PlainHash, SplitHash, decode
from elastickv.redis_api.values.members import Pair
from elastickv.redis_api.values.records import FIELD_DEADLINES, Record, RecordType, key_of, summary_of
from elastickv.redis_api.values.split_members import split
from elastickv.thresholds import THRESHOLDS


class ExpiringHash:
    """A plain hash seen through its deadlines. It has the methods of `PlainHash`, and those for deadlines.

    A deadline of 0 means none; others must be in the future. After a change, call `save`, and do not use the object any
    more. With NO_RECORD, the hash is new, and `save` stores it whatever the key held before.
    """

    def __init__(self, db: Database, key: bytes, record: Record) -> None:
        self._db = db
        self._view = db.view
        self._key = key
        self._deadlines = _deadlines_in(db, record)
        self._plain: PlainHash = self._deadlines.plain
        """The stored fields, whether they have expired or not."""
        self.key_deadline = record.deadline
        self._encoding = encoding_of(record)
        self._has_expired_fields = record.field_deadlines and summary_of(record.raw)[1] <= db.view.due_ms
        self.removed = 0
        """The number of expired fields that were removed or overwritten."""

    # reading

    def _passed(self, deadline: int) -> bool:
        if not deadline or deadline > self._view.due_ms:
            return False
        self._view.confirm_expiry()
        return True

    def _is_expired(self, field: bytes) -> bool:
        return self._has_expired_fields and self._passed(self._deadlines.of(field))

    def __len__(self) -> int:
        if not self._has_expired_fields:
            return len(self._plain)
        self._view.confirm_expiry()
        return len(self._plain) - self.due(self._view.due_ms)

    def get(self, field: bytes) -> bytes | None:
        return None if self._is_expired(field) else self._plain.get(field)

    def deadline(self, field: bytes) -> int | None:
        """The deadline of a field, or 0. None when there is no such field."""
        deadline = self._deadlines.of(field)
        if deadline:
            return None if self._passed(deadline) else deadline
        return None if self._plain.get(field) is None else 0

    def due(self, time_ms: int) -> int:
        """The number of fields whose deadline is not after this time."""
        return self._deadlines.due(time_ms)

    def timed_items(self) -> Iterator[TimedField]:
        for timed in self._deadlines.timed_items():
            if not self._passed(timed[2]):
                yield timed

    def items(self) -> Iterable[Pair]:
        return map(itemgetter(0, 1), self.timed_items()) if self._has_expired_fields else self._plain.items()

    def all(self) -> dict[bytes, bytes]:
        return dict(self.items()) if self._has_expired_fields else self._plain.all()

    def scan_step(self, cursor: int, count: int) -> tuple[int, list[Pair]]:
        following, pairs = self._plain.scan_step(cursor, count)
        return following, [pair for pair in pairs if not self._is_expired(pair[0])]

    def _draws_one_by_one(self, wanted: int) -> bool:
        """Whether drawing `wanted` fields one by one is cheaper than reading all fields.

        A draw must be repeated when it finds an expired field.
        """
        if isinstance(self._plain, InlineHash):
            return False
        stored, left = len(self._plain), len(self)
        return 2 * wanted <= left and wanted * stored // left * THRESHOLDS.expiring_draw_cost < stored

    def _draw(self) -> Pair:
        while True:
            pair = self._plain.draw()
            if not self._is_expired(pair[0]):
                return pair

    def draw(self) -> Pair:
        return self.draw_many(1)[0]

    def draw_distinct(self, wanted: int) -> list[Pair]:
        if self._draws_one_by_one(wanted):
            return members.distinct(self._draw, wanted)
        pairs = list(self.items())
        return pairs if wanted >= len(pairs) else paced_draws.sample(self._view, pairs, wanted, self._db.databases.rng)

    def draw_many(self, wanted: int) -> list[Pair]:
        if self._draws_one_by_one(wanted):
            return [self._draw() for _ in range(wanted)]
        return paced_draws.choices(self._view, list(self.items()), wanted, self._db.databases.rng)

    # changing

    def set(self, field: bytes, value: bytes, deadline: int) -> bool:
        """Set a field and its deadline. Returns whether the field is new."""
        old = self._deadlines.of(field)
        is_stored = old != 0 or self._plain.get(field) is not None
        expired = self._passed(old)
        self.removed += expired
        self._plain.put(field, value, 0 if is_stored else 1)
        self.set_deadline(field, old, deadline)
        return expired or not is_stored

    def set_deadline(self, field: bytes, old: int, new: int) -> None:
        """Change the deadline of an existing field from `old` to `new`."""
        if old != new:
            self._encoding = HASHTABLE  # as in Valkey
            self._deadlines.move(field, old, new)

    def drop(self, field: bytes) -> bool:
        """Delete a field. Returns whether it existed."""
        deadline = self.deadline(field)
        if deadline is None:
            return False
        self.set_deadline(field, deadline, 0)
        self._plain.put(field, None, -1)
        return True

    def update(self, pairs: Sequence[bytes]) -> int:
        """Set fields without a deadline, and save the hash. Returns the number of new fields."""
        added = 0
        for at in range(0, len(pairs), 2):
            added += self.set(pairs[at], pairs[at + 1], 0)
        self.save()
        return added

    def delete(self, names: Sequence[bytes]) -> int:
        """Delete fields, and save the hash. Returns how many existed."""
        deleted = sum([self.drop(name) for name in names])
        if deleted:
            self.save()
        return deleted

    def remove_expired(self, limit: int) -> None:
        """Remove about `limit` expired fields at most."""
        before = len(self._plain)
        self._deadlines.remove_expired(limit)
        self.removed += before - len(self._plain)

    def save(self) -> bool:
        """Store the hash. Returns False if it has no fields any more, and the key was deleted instead."""
        db = self._db
        remains = len(self) > 0
        if remains:
            payload, has_deadlines = self._deadlines.payload(self._encoding)
            db.store(
                self._key, RecordType.HASH, payload, self.key_deadline, flags=FIELD_DEADLINES if has_deadlines else 0
            )
        else:
            self.removed += len(self._plain)
            db.delete(self._key)
        if self.removed:
            db.databases.expired_fields += self.removed
            db.notify(events.HASH, b"hexpired", self._key)
        return remains


def _deadlines_in(db: Database, record: Record) -> InlineDeadlines | SplitDeadlines:
    if record.raw[record.start] != INLINE:
        return SplitDeadlines(db, record)
    if record.field_deadlines:
        fields, by_field = db.databases.decoded.get(record, decode_inline)
    else:
        fields, by_field = {} if record is NO_RECORD else db.databases.decoded.get(record, decode), {}
    return InlineDeadlines(db, InlineHash(db, record, fields), by_field)


Hash = PlainHash | ExpiringHash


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
        return ExpiringHash(db, key_of(record.physical, raw), record)
    if raw[record.start] == INLINE:
        return InlineHash(db, record, db.databases.decoded.get(record, decode))
    return SplitHash(db, record)


def with_deadlines(db: Database, key: bytes, *, reads: bool = False) -> ExpiringHash | None:
    """`find` for commands that read or set deadlines, whether the hash has some or not."""
    record = db.read_typed(key, RecordType.HASH) if reads else db.typed(key, RecordType.HASH)
    return None if record is None else ExpiringHash(db, key, record)


def new(db: Database, key: bytes) -> ExpiringHash:
    return ExpiringHash(db, key, NO_RECORD)


def create(db: Database, key: bytes, pairs: Sequence[bytes], deadline: int = 0) -> int:
    """Store a new hash, whatever the key held before; `pairs` is field, value, field, …. Returns the field count."""
    fields = plain.fields_of(pairs)
    limits = db.databases.limits
    encoding = plain.encoding_after(limits, pairs, len(fields))
    if sum(len(word) for word in pairs) <= min(THRESHOLDS.inline_bytes, MAX_ITEM_BYTES):
        payload = plain.inline_payload(encoding, fields, None)
        if len(payload) <= THRESHOLDS.inline_bytes:
            physical, raw = db.store(key, RecordType.HASH, payload, deadline)
            db.databases.decoded.put(physical, raw, fields)
            return len(fields)
    db.store(key, RecordType.HASH, split(db, fields.items(), encoding), deadline)
    return len(fields)
