"""Hashes whose fields have deadlines. Their record has the flag FIELD_DEADLINES, and ends with a summary (`records`).

    inline  INLINE <encoding:1> <all fields, then all values> <the deadline of each field:8> <summary>
    split   SPLIT <incarnation:8> <count:8> <encoding:1> <stamp:8> <second incarnation:8> <state of the tree> <summary>

The fields of a split hash are stored as those of any other, so its first deadline does not rewrite them. The second
incarnation has the deadlines, by field and in their order. <place> is the key of a field without its prefix:

    d <place>                                 the deadline of a field
    a counted tree of <deadline:8> <place>    finds and counts the expired fields (`counted_tree`)

A field is absent from its deadline on, and is removed later in the background (`field_expiry`). When the last deadline
is gone, the hash has the form of `hashes` again. After a change, call `save`, and do not use the object any more.

Decision: docs/decisions/0100-expiry-of-hash-fields.md
"""

from __future__ import annotations

import struct
from abc import ABC, abstractmethod
from collections.abc import Iterator, Sequence
from typing import Final

from elastickv.kv.keyspace import prefix_end, read_u64, u64
from elastickv.kv.view import View
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.values import events, members, paced_draws
from elastickv.redis_api.values.collections import (
    HASHTABLE,
    INLINE,
    LONGEST_ITEM,
    SECOND_INCARNATION_AT,
    elements,
    encoding_of,
    member_key,
    member_of,
    member_value,
    members_header,
    pack,
    packed_item,
    read_split,
    split_header,
)
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.members import Pair
from elastickv.redis_api.values.records import FIELD_DEADLINES, NEVER, SUMMARY, Record, RecordType, summary_of
from elastickv.redis_api.values.tree.counted_tree import CountedTree
from elastickv.redis_api.values.tree.nodes import pack_texts, read_texts
from elastickv.thresholds import THRESHOLDS

_FORMAT_VERSION: Final = 2
_NEEDS_FORMAT: Final = RedisError(
    b"ERR hash fields can expire only when the upgrade of the cluster is complete: run `elastickv finalize`"
)
_BY_FIELD: Final = b"d"


def check_format(view: View) -> None:
    """Call this before a command that gives a field a deadline writes anything."""
    if view.format_version < _FORMAT_VERSION:
        raise _NEEDS_FORMAT


class ExpiringHash(ABC):
    """Has the methods of the other hashes, and those for deadlines. A deadline of 0 means none; others must be in the
    future. Without a `record`, the hash is new, and `save` stores it whatever the key held before."""

    def __init__(self, db: Database, key: bytes, record: Record | None) -> None:
        self._db = db
        self._view = db.view
        self._key = key
        self._record = record
        self.key_deadline = 0 if record is None else record.deadline
        self._encoding = HASHTABLE if record is None else encoding_of(record)
        self._has_expired_fields = (
            record is not None and record.field_deadlines and summary_of(record.raw)[1] <= db.view.now_ms
        )
        self.removed = 0
        """The number of expired fields that were removed or overwritten."""

    # the stored fields, whether they have expired or not

    @abstractmethod
    def _stored(self) -> int:
        """The number of fields."""

    @abstractmethod
    def _value(self, field: bytes) -> bytes | None: ...

    @abstractmethod
    def _deadline(self, field: bytes) -> int: ...

    @abstractmethod
    def _timed_items(self) -> Iterator[tuple[bytes, bytes, int]]: ...

    @abstractmethod
    def _put(self, field: bytes, value: bytes | None, growth: int) -> None:
        """Write a field, or delete it if `value` is None. `growth` is the change of the number of fields."""

    @abstractmethod
    def _move(self, field: bytes, old: int, new: int) -> None:
        """Change the deadline of a field."""

    @abstractmethod
    def _payload(self) -> tuple[bytes, bool]:
        """Write what is not written yet. Returns the payload of the record, and whether it has deadlines."""

    @abstractmethod
    def due(self, time_ms: int) -> int:
        """The number of fields whose deadline is not after this time."""

    @abstractmethod
    def remove_expired(self, limit: int) -> None:
        """Remove about `limit` expired fields at most."""

    # reading

    def _passed(self, deadline: int) -> bool:
        if not deadline or deadline > self._view.now_ms:
            return False
        self._view.confirm_expiry()
        return True

    def _is_expired(self, field: bytes) -> bool:
        return self._has_expired_fields and self._passed(self._deadline(field))

    def __len__(self) -> int:
        if not self._has_expired_fields:
            return self._stored()
        self._view.confirm_expiry()
        return self._stored() - self.due(self._view.now_ms)

    def get(self, field: bytes) -> bytes | None:
        return None if self._is_expired(field) else self._value(field)

    def deadline(self, field: bytes) -> int | None:
        """The deadline of a field, or 0. None when there is no such field."""
        deadline = self._deadline(field)
        if deadline:
            return None if self._passed(deadline) else deadline
        return None if self._value(field) is None else 0

    def timed_items(self) -> Iterator[tuple[bytes, bytes, int]]:
        """Each field with its value and its deadline."""
        for item in self._timed_items():
            if not self._passed(item[2]):
                yield item

    def items(self) -> Iterator[Pair]:
        for field, value, _ in self.timed_items():
            yield field, value

    def all(self) -> dict[bytes, bytes]:
        return dict(self.items())

    def scan_step(self, cursor: int, count: int) -> tuple[int, list[Pair]]:
        return 0, list(self.items())

    def draw(self) -> Pair:
        return self.draw_many(1)[0]

    def draw_distinct(self, wanted: int) -> list[Pair]:
        pairs = list(self.items())
        if wanted >= len(pairs):
            return pairs
        return paced_draws.sample(self._db.view, pairs, wanted, self._db.databases.rng)

    def draw_many(self, wanted: int) -> list[Pair]:
        return paced_draws.choices(self._db.view, list(self.items()), wanted, self._db.databases.rng)

    # changing

    def set(self, field: bytes, value: bytes, deadline: int) -> bool:
        """Set a field and its deadline. Returns whether the field is new."""
        old = self._deadline(field)
        is_stored = old != 0 or self._value(field) is not None
        expired = self._passed(old)
        self.removed += expired
        self._put(field, value, 0 if is_stored else 1)
        self.set_deadline(field, old, deadline)
        return expired or not is_stored

    def set_deadline(self, field: bytes, old: int, new: int) -> None:
        """Change the deadline of an existing field from `old` to `new`."""
        if old != new:
            self._encoding = HASHTABLE  # as in Valkey
            self._move(field, old, new)

    def drop(self, field: bytes) -> bool:
        """Delete a field. Returns whether it existed."""
        deadline = self.deadline(field)
        if deadline is None:
            return False
        self.set_deadline(field, deadline, 0)
        self._put(field, None, -1)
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

    def save(self) -> bool:
        """Store the hash. Returns False if it has no fields any more, and the key was deleted instead."""
        db = self._db
        remains = len(self) > 0
        if remains:
            payload, has_deadlines = self._payload()
            db.store(
                self._key, RecordType.HASH, payload, self.key_deadline, flags=FIELD_DEADLINES if has_deadlines else 0
            )
        else:
            self.removed += self._stored()
            db.delete(self._key)
        if self.removed:
            db.databases.expired_fields += self.removed
            db.notify(events.HASH, b"hexpired", self._key)
        return remains


class InlineExpiring(ExpiringHash):
    """All fields are in the record. They are split when that becomes too large."""

    def __init__(
        self, db: Database, key: bytes, record: Record | None, values: dict[bytes, bytes], deadlines: dict[bytes, int]
    ) -> None:
        super().__init__(db, key, record)
        self._values = values
        self._deadlines = deadlines
        self._shared = record is not None
        """The cache has the same two objects, so they must be copied before a change."""

    def _stored(self) -> int:
        return len(self._values)

    def _value(self, field: bytes) -> bytes | None:
        return self._values.get(field)

    def _deadline(self, field: bytes) -> int:
        return self._deadlines.get(field, 0)

    def _timed_items(self) -> Iterator[tuple[bytes, bytes, int]]:
        for field, value in self._values.items():
            yield field, value, self._deadline(field)

    def all(self) -> dict[bytes, bytes]:
        return super().all() if self._has_expired_fields else self._values

    def due(self, time_ms: int) -> int:
        return len([deadline for deadline in self._deadlines.values() if deadline <= time_ms])

    def _own(self) -> None:
        if self._shared:
            self._values, self._deadlines, self._shared = dict(self._values), dict(self._deadlines), False

    def _put(self, field: bytes, value: bytes | None, growth: int) -> None:
        self._own()
        if value is None:
            del self._values[field]
        else:
            self._values[field] = value

    def _move(self, field: bytes, old: int, new: int) -> None:
        self._own()
        if new:
            self._deadlines[field] = new
        else:
            del self._deadlines[field]

    def remove_expired(self, limit: int) -> None:
        for field, deadline in list(self._deadlines.items()):
            if self._passed(deadline):
                self._move(field, deadline, 0)
                self._put(field, None, -1)
                self.removed += 1

    def _payload(self) -> tuple[bytes, bool]:
        values, deadlines = self._values, self._deadlines
        limit = min(THRESHOLDS.inline_bytes, LONGEST_ITEM)
        # Each field needs two lengths and, if any has one, a deadline.
        size = len(values) * (12 if deadlines else 4)
        if size > limit or size + sum(map(len, values)) + sum(map(len, values.values())) > limit:
            split = SplitExpiring(self._db, self._key, None)
            for field, value, deadline in self._timed_items():
                split._put(field, value, 1)
                split.set_deadline(field, 0, deadline)
            split._encoding = self._encoding
            return split._payload()
        if not deadlines:
            return pack(self._encoding, [packed_item(word) for pair in values.items() for word in pair]), False
        last = max(deadlines.values()) if len(deadlines) == len(values) else NEVER
        parts = (
            bytes((INLINE, self._encoding)),
            pack_texts([*values, *values.values()]),
            struct.pack(f">{len(values)}Q", *[deadlines.get(field, 0) for field in values]),
            SUMMARY.pack(len(deadlines), min(deadlines.values()), last),
        )
        return b"".join(parts), True


def decode_inline(payload: bytes) -> tuple[dict[bytes, bytes], dict[bytes, int]]:
    """Read (values, deadlines) by field from an inline payload with deadlines."""
    words = read_texts(payload, 2)
    count = len(words) // 2
    deadlines = struct.unpack_from(f">{count}Q", payload, len(payload) - SUMMARY.size - 8 * count)
    fields = words[:count]
    timed = {field: deadline for field, deadline in zip(fields, deadlines, strict=True) if deadline}
    return dict(zip(fields, words[count:], strict=True)), timed


class SplitExpiring(ExpiringHash):
    """There is one record for each field, and one for each deadline."""

    def __init__(self, db: Database, key: bytes, record: Record | None) -> None:
        super().__init__(db, key, record)
        payload = split_header(db.databases.new_incarnation(), 0) if record is None else record.payload
        incarnation, count, _ = read_split(payload)
        self._incarnation = incarnation
        self._count = count
        self._prefix = elements(incarnation)
        self._header = payload
        self._timed = 0
        """The number of fields with a deadline."""
        self._second = b""
        """The incarnation of the deadlines; empty before the first one is set."""
        self._tree: CountedTree | None = None
        self._moved: dict[bytes, tuple[int, int]] = {}
        """Place -> (its deadline in the tree, its present deadline), for changes that the tree does not have yet."""
        if record is not None and record.field_deadlines:
            self._timed = summary_of(payload)[0]
            self._second = payload[SECOND_INCARNATION_AT : SECOND_INCARNATION_AT + 8]

    def _place(self, field: bytes) -> bytes:
        return member_key(self._view, b"", field)

    def _deadline_key(self, place: bytes) -> bytes:
        return elements(self._second) + _BY_FIELD + place

    def _deadline_at(self, place: bytes) -> int:
        stored = self._view.get(self._deadline_key(place)) if self._timed else None
        return 0 if stored is None else read_u64(stored)

    def _opened_tree(self) -> CountedTree:
        tree = self._tree
        if tree is None:
            cache = self._db.databases.trees
            tree = cache.get(self._second, self._header)
            if tree is None:
                state = self._header[SECOND_INCARNATION_AT + 8 : len(self._header) - SUMMARY.size]
                tree = CountedTree(self._view, elements(self._second), state, cache.loaded)
                cache.put(self._second, self._header, tree)
            self._tree = tree
        return tree

    def _ordered(self) -> CountedTree:
        """The tree with all changes."""
        tree = self._opened_tree()
        if self._moved:
            self._db.databases.trees.forget(self._second)
            moved = [(place, old, new) for place, (old, new) in self._moved.items() if old != new]
            self._moved = {}
            added = sorted([u64(new) + place for place, _, new in moved if new])
            tree.change(added, sorted([u64(old) + place for place, old, _ in moved if old]))
        return tree

    def _stored(self) -> int:
        return self._count

    def _value(self, field: bytes) -> bytes | None:
        return members.get(self._view, self._prefix, field)

    def _deadline(self, field: bytes) -> int:
        return self._deadline_at(self._place(field))

    def _timed_items(self) -> Iterator[tuple[bytes, bytes, int]]:
        self._db.view.will_read(self._count)
        for physical, stored in self._view.scan(self._prefix, prefix_end(self._prefix)):
            field, value = member_of(physical, stored)
            yield field, value, self._deadline_at(physical[len(self._prefix) :])

    def items(self) -> Iterator[Pair]:
        if self._has_expired_fields:
            return super().items()
        self._db.view.will_read(self._count)
        return members.items(self._view, self._prefix)

    def due(self, time_ms: int) -> int:
        return self._ordered().below(u64(time_ms + 1)) if self._timed else 0

    def scan_step(self, cursor: int, count: int) -> tuple[int, list[Pair]]:
        following, pairs = members.scan_step(self._view, self._prefix, cursor, count)
        return following, [pair for pair in pairs if not self._is_expired(pair[0])]

    def _draws_one_by_one(self, wanted: int) -> bool:
        """Whether that is cheaper than to read all fields. A draw must be repeated when it finds an expired field."""
        left = len(self)
        draws = wanted * self._count // left
        return 2 * wanted <= left and draws * THRESHOLDS.expiring_draw_cost < self._count

    def _draw(self) -> Pair:
        while True:
            pair = members.draw(self._view, self._prefix, self._count, self._db.databases.rng)
            if not self._is_expired(pair[0]):
                return pair

    def draw_distinct(self, wanted: int) -> list[Pair]:
        if not self._draws_one_by_one(wanted):
            return super().draw_distinct(wanted)
        chosen: dict[bytes, bytes] = {}
        while len(chosen) < wanted:
            field, value = self._draw()
            chosen[field] = value
        return list(chosen.items())

    def draw_many(self, wanted: int) -> list[Pair]:
        return [self._draw() for _ in range(wanted)] if self._draws_one_by_one(wanted) else super().draw_many(wanted)

    def _put(self, field: bytes, value: bytes | None, growth: int) -> None:
        physical = self._prefix + self._place(field)
        if value is None:
            self._view.delete(physical)
        else:
            self._view.put(physical, member_value(field, value))
        self._count += growth

    def _move(self, field: bytes, old: int, new: int) -> None:
        if not self._second:
            self._second = self._db.databases.new_incarnation()
            cache = self._db.databases.trees
            tree = CountedTree(self._view, elements(self._second), None, cache.loaded)
            tree.fill([])
            self._tree = tree
        place = self._place(field)
        if new:
            self._view.put(self._deadline_key(place), u64(new))
        else:
            self._view.delete(self._deadline_key(place))
        self._timed += int(new != 0) - int(old != 0)
        self._moved[place] = (self._moved.get(place, (old, new))[0], new)
        if len(self._moved) >= THRESHOLDS.waiting_deadlines:
            self._ordered()

    def remove_expired(self, limit: int) -> None:
        count = min(limit, self.due(self._view.now_ms))
        tree = self._ordered()
        self._db.databases.trees.forget(self._second)
        for entry in tree.cut(0, count):
            self._view.delete(self._prefix + entry[8:])
            self._view.delete(self._deadline_key(entry[8:]))
        self._count -= count
        self._timed -= count
        self.removed += count

    def _payload(self) -> tuple[bytes, bool]:
        databases = self._db.databases
        header = members_header(self._incarnation, self._count, self._encoding, databases.rng)
        if not self._timed:
            databases.trees.forget(self._second)
            return header, False
        tree = self._ordered()
        last = read_u64(tree.last()) if self._timed == self._count else NEVER
        summary = SUMMARY.pack(self._timed, read_u64(tree.first()), last)
        payload = header + self._second + tree.state() + summary
        databases.trees.put(self._second, payload, tree)
        return payload, True


def opened(db: Database, key: bytes, record: Record) -> ExpiringHash:
    """The hash of a record with FIELD_DEADLINES."""
    if record.raw[record.start] != INLINE:
        return SplitExpiring(db, key, record)
    values, deadlines = db.databases.decoded.get(record, decode_inline)
    return InlineExpiring(db, key, record, values, deadlines)


def new(db: Database, key: bytes) -> ExpiringHash:
    return InlineExpiring(db, key, None, {}, {})
