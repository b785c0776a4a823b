"""The deadlines of the fields of a hash, in both layouts. The record has the flag FIELD_DEADLINES (`records`).

    inline  INLINE <encoding:1> <all fields, then all values> <the deadline of each field:8> <summary>
    split   SPLIT <incarnation:8> <count:8> <encoding:1> <stamp:8> <second incarnation:8> <state of the tree> <summary>

The fields of a split hash are stored as those of any other, so its first deadline does not rewrite them. The second
incarnation has the deadlines, by field and in their order. <place> is the key of a field without its prefix:

    d <place>                                 the deadline of a field
    a counted tree of <deadline:8> <place>    finds and counts the expired fields (`tree`)

When the last deadline is gone, the hash has the form of `plain` again.
"""

from __future__ import annotations

import struct
from collections.abc import Iterable
from typing import Final

from elastickv.kv.keyspace import prefix_end, read_u64, u64
from elastickv.redis_api.values.collections import (
    INLINE,
    MAX_ITEM_BYTES,
    MEMBERS_HEADER,
    SECOND_INCARNATION_AT,
    SPLIT,
    elements,
    member_key,
    member_of,
    read_split,
)
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.hash.plain import InlineHash, SplitHash, inline_payload
from elastickv.redis_api.values.records import NEVER, SUMMARY, Record, RecordType, parse, summary_of
from elastickv.redis_api.values.tree.counted_tree import CountedTree
from elastickv.redis_api.values.tree.nodes import pack_texts, read_texts
from elastickv.thresholds import THRESHOLDS

BY_FIELD: Final = b"d"
TimedField = tuple[bytes, bytes, int]
"""A field, its value, and its deadline or 0."""


class InlineDeadlines:
    """The deadlines of an inline hash, which are in its record. The hash is split when the record becomes too large."""

    def __init__(self, db: Database, plain: InlineHash, by_field: dict[bytes, int]) -> None:
        self._db = db
        self.plain = plain
        self._by_field = by_field
        self._shared = True
        """The cache may have `_by_field`, too, so it must be copied before a change."""

    def of(self, field: bytes) -> int:
        """The deadline of a field, or 0."""
        return self._by_field.get(field, 0)

    def timed_items(self) -> Iterable[TimedField]:
        return [(field, value, self.of(field)) for field, value in self.plain.items()]

    def due(self, time_ms: int) -> int:
        """The number of fields whose deadline is not after this time."""
        return len([deadline for deadline in self._by_field.values() if deadline <= time_ms])

    def move(self, field: bytes, old: int, new: int) -> None:
        """Change the deadline of a field."""
        if self._shared:
            self._by_field, self._shared = dict(self._by_field), False
        if new:
            self._by_field[field] = new
        else:
            del self._by_field[field]

    def remove_expired(self, limit: int) -> None:
        """Remove about `limit` expired fields at most."""
        for field, deadline in list(self._by_field.items()):
            if deadline <= self._db.view.due_ms:
                self._db.view.confirm_expiry()
                self.move(field, deadline, 0)
                self.plain.put(field, None, -1)

    def payload(self, encoding: int) -> tuple[bytes, bool]:
        """Write what is not written yet. Returns the payload of the record, and whether it has deadlines."""
        values, deadlines = self.plain.fields, self._by_field
        limit = min(THRESHOLDS.inline_bytes, MAX_ITEM_BYTES)
        # Each field needs two lengths and, if any field expires, a deadline.
        size = len(values) * (12 if deadlines else 4)
        if size > limit or size + sum(map(len, values)) + sum(map(len, values.values())) > limit:
            header = MEMBERS_HEADER.pack(SPLIT, self._db.databases.new_incarnation(), 0, encoding, 0)
            split = SplitDeadlines(self._db, parse(b"", bytes((RecordType.HASH,)) + header))
            for field, value in values.items():
                split.plain.put(field, value, 1)
                if field in deadlines:
                    split.move(field, 0, deadlines[field])
            return split.payload(encoding)
        if not deadlines:
            return inline_payload(encoding, values, None), False
        last = max(deadlines.values()) if len(deadlines) == len(values) else NEVER
        parts = (
            bytes((INLINE, encoding)),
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


class SplitDeadlines:
    """The deadlines of a split hash, with one record for each deadline. Has the same methods as `InlineDeadlines`."""

    def __init__(self, db: Database, record: Record) -> None:
        self._db = db
        self._view = db.view
        self.plain = SplitHash(db, record)
        self._header = payload = record.payload
        self._timed = 0
        """The number of fields with a deadline."""
        self._second = b""
        """The incarnation of the deadlines; empty before the first one is set."""
        self._tree: CountedTree | None = None
        self._moved: dict[bytes, tuple[int, int]] = {}
        """Place -> (its deadline in the tree, its present deadline), for changes that the tree does not have yet."""
        if record.field_deadlines:
            self._timed = summary_of(payload)[0]
            self._second = payload[SECOND_INCARNATION_AT : SECOND_INCARNATION_AT + 8]

    def _deadline_key(self, place: bytes) -> bytes:
        return elements(self._second) + BY_FIELD + place

    def of(self, field: bytes) -> int:
        return self._at(member_key(self._view, b"", field))

    def _at(self, place: bytes) -> int:
        stored = self._view.get(self._deadline_key(place)) if self._timed else None
        return 0 if stored is None else read_u64(stored)

    def timed_items(self) -> Iterable[TimedField]:
        prefix = elements(read_split(self._header)[0])
        self._view.will_read(len(self.plain))
        for physical, stored in self._view.scan(prefix, prefix_end(prefix)):
            field, value = member_of(physical, stored)
            yield field, value, self._at(physical[len(prefix) :])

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
        """Apply the waiting changes to the tree of deadlines, and return the tree."""
        tree = self._opened_tree()
        if self._moved:
            self._db.databases.trees.forget(self._second)
            moved = [(place, old, new) for place, (old, new) in self._moved.items() if old != new]
            self._moved = {}
            added = sorted([u64(new) + place for place, _, new in moved if new])
            tree.change(added, sorted([u64(old) + place for place, old, _ in moved if old]))
        return tree

    def due(self, time_ms: int) -> int:
        return self._ordered().below(u64(time_ms + 1)) if self._timed else 0

    def move(self, field: bytes, old: int, new: int) -> None:
        if not self._second:
            self._second = self._db.databases.new_incarnation()
            cache = self._db.databases.trees
            tree = CountedTree(self._view, elements(self._second), None, cache.loaded)
            tree.fill([])
            self._tree = tree
        place = member_key(self._view, b"", field)
        if new:
            self._view.put(self._deadline_key(place), u64(new))
        else:
            self._view.delete(self._deadline_key(place))
        self._timed += int(new != 0) - int(old != 0)
        self._moved[place] = (self._moved.get(place, (old, new))[0], new)
        if len(self._moved) >= THRESHOLDS.waiting_deadlines:
            self._ordered()

    def remove_expired(self, limit: int) -> None:
        count = min(limit, self.due(self._view.due_ms))
        tree = self._ordered()
        self._db.databases.trees.forget(self._second)
        for entry in tree.cut(0, count):
            self.plain.delete_at(entry[8:])
            self._view.delete(self._deadline_key(entry[8:]))
        self._timed -= count

    def payload(self, encoding: int) -> tuple[bytes, bool]:
        databases = self._db.databases
        header = self.plain.header(encoding)
        if not self._timed:
            databases.trees.forget(self._second)
            return header, False
        tree = self._ordered()
        last = read_u64(tree.last()) if self._timed == len(self.plain) else NEVER
        summary = SUMMARY.pack(self._timed, read_u64(tree.first()), last)
        payload = header + self._second + tree.state() + summary
        databases.trees.put(self._second, payload, tree)
        return payload, True
