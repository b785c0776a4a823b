"""Sets. A small set is one record; a large set has one record for each member.

`find` and `read` return an existing set, as one of two classes with the same methods. `create` stores a new one. When
the last member is removed, the key is deleted, too.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise, repeat
from operator import itemgetter
from typing import Final, cast

from elastickv.redis_api.codecs.arguments import string_to_integer
from elastickv.redis_api.codecs.replies import Members
from elastickv.redis_api.values import members, paced_draws
from elastickv.redis_api.values.collections import (
    HASHTABLE,
    INLINE,
    INTSET,
    LISTPACK,
    MAX_ITEM_BYTES,
    EncodingLimits,
    encoding_of,
    member_key,
    member_value,
    pack,
    packed_item,
    unpack,
)
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.records import Record, RecordType
from elastickv.redis_api.values.split_members import SplitMembers, split
from elastickv.thresholds import THRESHOLDS

_INTSET_BOUND: Final = 1 << 30
"""The maximum size of an intset in Redis, whatever the configured limit is."""


class PackedMembers(dict[bytes, bytes]):
    """The members of a small set in their order: member -> member as the payload stores it.

    Once it is in the cache it must not be changed.
    """

    __slots__ = ("_listed",)

    def __init__(self, members: dict[bytes, bytes]) -> None:
        super().__init__(members)
        self._listed: Members | None = None

    def listed(self) -> Members:
        """The members as a list, for replies and random draws."""
        listed = self._listed
        if listed is None:
            listed = self._listed = Members(self)
        return listed


def pack_members(members: Iterable[bytes]) -> PackedMembers:
    """No member may be longer than MAX_ITEM_BYTES."""
    return PackedMembers({member: packed_item(member) for member in members})


class InlineSet:
    """A set whose record contains all members."""

    __slots__ = ("_db", "_record", "encoding", "packed")

    def __init__(self, db: Database, record: Record) -> None:
        self._db = db
        self._record = record
        self.encoding = encoding_of(record)
        self.packed = db.databases.decoded.get(record, _decode)

    def __len__(self) -> int:
        return len(self.packed)

    def __contains__(self, member: bytes) -> bool:
        return member in self.packed

    def members(self) -> Iterable[bytes]:
        return self.packed

    def all(self) -> Members:
        return self.packed.listed()

    def add(self, wanted: Sequence[bytes]) -> int:
        """Add members. Returns how many are new."""
        packed = self.packed
        limits = self._db.databases.limits
        if len(wanted) == 1:
            new = [] if wanted[0] in packed else wanted
        else:
            new = [member for member in dict.fromkeys(wanted) if member not in packed]
        encoding = presized_encoding(limits, self.encoding, len(wanted))
        if new:
            encoding = encoding_after_add(limits, encoding, len(packed), new, packed)
        if not new and encoding == self.encoding:
            return 0
        if max(map(len, new), default=0) <= min(THRESHOLDS.inline_bytes, MAX_ITEM_BYTES):
            changed = PackedMembers(packed)
            for member in new:
                changed[member] = packed_item(member)
            if self._write(changed, encoding):
                return len(new)
        self._db.rewrite(self._record, split(self._db, zip([*packed, *new], repeat(b"")), encoding))
        return len(new)

    def remove(self, unwanted: Sequence[bytes]) -> int:
        """Remove members. Returns how many existed."""
        packed = self.packed
        if not any(member in packed for member in unwanted):
            return 0
        changed = PackedMembers(packed)
        for member in unwanted:
            changed.pop(member, None)
        if changed:
            self._write(changed, self.encoding)
        else:
            self._db.remove(self._record)
        return len(packed) - len(changed)

    def _write(self, packed: PackedMembers, encoding: int) -> bool:
        """Store the set as one record. Returns False when it is too large for that."""
        packed = in_order(packed, encoding)
        payload = pack(encoding, packed.values())
        databases = self._db.databases
        if len(payload) > max(THRESHOLDS.inline_bytes, self._record.length):
            return False
        databases.decoded.put(self._record.physical, self._db.replace(self._record, payload), packed)
        return True

    def scan_step(self, cursor: int, count: int) -> tuple[int, list[bytes]]:
        """One step of SSCAN, which returns all members, as Redis does for small sets."""
        return 0, list(self.packed)

    def draw(self) -> bytes:
        return cast(bytes, self._db.databases.rng.choice(self.packed.listed()))

    def pop(self) -> bytes:
        """Remove a random member."""
        member = self.draw()
        self.remove([member])
        return member

    def draw_distinct(self, wanted: int) -> list[bytes]:
        listed = cast(list[bytes], self.packed.listed())
        return list(listed) if wanted >= len(listed) else self._db.databases.rng.sample(listed, wanted)

    def draw_many(self, wanted: int) -> list[bytes]:
        return self._db.databases.rng.choices(cast(list[bytes], self.packed.listed()), k=wanted)


class SplitSet(SplitMembers):
    """A set with one record for each member."""

    __slots__ = ()

    def __contains__(self, member: bytes) -> bool:
        return members.get(self._db.view, self._prefix, member) is not None

    def members(self) -> Iterator[bytes]:
        self._db.view.will_read(self._count)
        return map(itemgetter(0), members.items(self._db.view, self._prefix))

    def all(self) -> Members:
        return Members(self.members())

    def add(self, wanted: Sequence[bytes]) -> int:
        view, prefix = self._db.view, self._prefix
        if len(wanted) == 1 and self.encoding == HASHTABLE:
            # The fast path for a single member.
            member = wanted[0]
            physical = member_key(view, prefix, member)
            if view.get(physical) is not None:
                return 0
            view.put(physical, member_value(member, b""))
            self._db.databases.reservoirs.added(prefix, member)
            self._save(self._count + 1, HASHTABLE)
            return 1
        distinct = wanted if len(wanted) == 1 else dict.fromkeys(wanted)
        new = [member for member in distinct if members.get(view, prefix, member) is None]
        encoding = self.encoding
        if encoding != HASHTABLE:
            encoding = presized_encoding(self._db.databases.limits, encoding, len(wanted))
            if new:
                encoding = encoding_after_add(self._db.databases.limits, encoding, self._count, new, self.members())
        added = self._db.databases.reservoirs.added
        for member in new:
            members.put(view, prefix, member, b"")
            added(prefix, member)
        if new or encoding != self.encoding:
            self._save(self._count + len(new), encoding)
        return len(new)

    def remove(self, unwanted: Sequence[bytes]) -> int:
        view, prefix = self._db.view, self._prefix
        note_removed = self._db.databases.reservoirs.removed
        removed = 0
        for member in unwanted:
            if members.delete(view, prefix, member):
                note_removed(prefix, member)
                removed += 1
        if removed:
            self._save(self._count - removed, self.encoding)
        return removed

    def scan_step(self, cursor: int, count: int) -> tuple[int, list[bytes]]:
        following, found = members.scan_step(self._db.view, self._prefix, cursor, count)
        return following, [member for member, _ in found]

    def draw(self) -> bytes:
        return members.draw(self._db.view, self._prefix, self._count, self._db.databases.rng)[0]

    def pop(self) -> bytes:
        """Remove a random member."""
        databases = self._db.databases
        popped = databases.reservoirs.pop(self._db.view, self._prefix, self._count, databases.rng)
        self._save(self._count - 1, self.encoding)
        return popped

    def draw_distinct(self, wanted: int) -> list[bytes]:
        if wanted >= self._count:
            return list(self.members())
        if members.reads_all(self._count, wanted):  # without pairs, which the garbage collector would have to visit
            return paced_draws.sample(self._db.view, list(self.members()), wanted, self._db.databases.rng)
        found = members.draw_distinct(self._db.view, self._prefix, self._count, wanted, self._db.databases.rng)
        return [member for member, _ in found]

    def draw_many(self, wanted: int) -> list[bytes]:
        if members.reads_all(self._count, wanted):
            return paced_draws.choices(self._db.view, list(self.members()), wanted, self._db.databases.rng)
        found = members.draw_many(self._db.view, self._prefix, self._count, wanted, self._db.databases.rng)
        return [member for member, _ in found]


Set = InlineSet | SplitSet


def find(db: Database, key: bytes, *, reads: bool = False) -> Set | None:
    """The set at `key`, or None. KvError(WRONG_TYPE) for another type."""
    found = db.collection(key, RecordType.SET, SplitSet, reads)
    return opened(db, found) if isinstance(found, Record) else found


def read(db: Database, key: bytes) -> Set | None:
    """`find` for commands that only read: INFO counts a keyspace hit or miss."""
    return find(db, key, reads=True)


def opened(db: Database, record: Record) -> Set:
    return InlineSet(db, record) if record.raw[record.start] == INLINE else SplitSet(db, record)


def create(db: Database, key: bytes, wanted: Sequence[bytes], deadline: int = 0) -> int:
    """Store a new set, whatever the key held before, with the encoding that SADD chooses. `wanted` must not be empty.

    Returns the number of members.
    """
    distinct = list(dict.fromkeys(wanted))
    limits = db.databases.limits
    if string_to_integer(wanted[0]) is not None and len(wanted) <= limits.set_intset_entries:
        encoding = INTSET
    elif len(wanted) <= limits.set_entries:
        encoding = LISTPACK
    else:
        encoding = HASHTABLE
    store(db, key, distinct, encoding_after_add(limits, encoding, 0, distinct, ()), deadline)
    return len(distinct)


def store(db: Database, key: bytes, distinct: Sequence[bytes], encoding: int, deadline: int = 0) -> None:
    """Store a new set with this encoding, whatever the key held before. `distinct` must not be empty."""
    databases = db.databases
    most = min(THRESHOLDS.inline_bytes, MAX_ITEM_BYTES)
    if sum(map(len, distinct)) <= most:
        packed = in_order(pack_members(distinct), encoding)
        payload = pack(encoding, packed.values())
        if len(payload) <= most:
            physical, raw = db.store(key, RecordType.SET, payload, deadline)
            databases.decoded.put(physical, raw, packed)
            return
    db.store(key, RecordType.SET, split(db, zip(distinct, repeat(b"")), encoding), deadline)


def in_order(packed: PackedMembers, encoding: int) -> PackedMembers:
    """Sort an intset, because Redis returns its members in numeric order."""
    if encoding != INTSET:
        return packed
    numbers = list(map(int, packed))
    if all(number < successor for number, successor in pairwise(numbers)):
        return packed
    return PackedMembers({member: packed[member] for member in sorted(packed, key=int)})


def presized_encoding(limits: EncodingLimits, encoding: int, count: int) -> int:
    """Redis converts to a hashtable at once when the number of arguments exceeds the limit, even with duplicates."""
    if (encoding == LISTPACK and count > limits.set_entries) or (
        encoding == INTSET and count > limits.set_intset_entries
    ):
        return HASHTABLE
    return encoding


def encoding_after_add(
    limits: EncodingLimits, encoding: int, count: int, new: Sequence[bytes], old: Iterable[bytes]
) -> int:
    """The encoding in Redis after adding `new` members one by one to a set of `count` members (`old`)."""
    at = 0
    if encoding == INTSET:
        most = min(limits.set_intset_entries, _INTSET_BOUND)
        for at, member in enumerate(new):
            if string_to_integer(member) is None:
                longest = max(map(len, (*old, *new[:at])), default=0)
                fits = count + at < limits.set_entries and max(longest, len(member)) <= limits.set_value
                if not fits:
                    return HASHTABLE
                encoding = LISTPACK
                break
            if count + at + 1 > most:
                return HASHTABLE
    if encoding == LISTPACK:
        rest = new[at:]
        if count + len(new) > limits.set_entries or max(map(len, rest)) > limits.set_value:
            return HASHTABLE
    return encoding


def encoding_after_load(limits: EncodingLimits, distinct: Sequence[bytes]) -> int:
    """The encoding of a set that Redis loads from an RDB payload."""
    if len(distinct) > min(limits.set_intset_entries, _INTSET_BOUND):
        return HASHTABLE
    return encoding_after_add(limits, INTSET, 0, distinct, ())


def _decode(payload: bytes) -> PackedMembers:
    return pack_members(unpack(payload))
