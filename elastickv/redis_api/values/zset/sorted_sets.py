"""Sorted sets. A small sorted set is one record; a large one has one record for each member, and a tree for the order.

`find` and `read` return an existing sorted set, `new` an empty one. Both layouts have the same methods. Members and
scores are passed as entries and score keys (`score_keys`), which are fast to compare. After a change, call `save`; it
deletes the key when no members are left.

    inline  INLINE <encoding:1> <width:1> <count:2> <lengths> <entries in order>
    split   SPLIT <incarnation:8> <count:8> <encoding:1> <stamp:8> <state of the tree>
            m <hash> <member>  the score key of a member (see `collections.member_key`)

`encoding` is the one that Redis would use, for OBJECT ENCODING. The layout depends only on the size in bytes, because
every change writes the complete inline record. Its highest bit says that the records of removed
members may still exist (`removed_ranges`).
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from bisect import bisect_left, insort
from collections.abc import Iterator, Sequence
from typing import Final

from elastickv.kv.keyspace import ELEMENT
from elastickv.redis_api.values import members
from elastickv.redis_api.values.collections import (
    INLINE,
    MEMBERS_HEADER,
    elements,
    member_key,
    members_header,
)
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.paced_sorting import paced_sorted
from elastickv.redis_api.values.records import Record, RecordType
from elastickv.redis_api.values.removals import is_left_to_purge
from elastickv.redis_api.values.tree.counted_tree import CountedTree
from elastickv.redis_api.values.tree.nodes import pack_texts, read_texts, separator
from elastickv.redis_api.values.zset.removed_ranges import (
    ABOVE_ALL,
    MEMBERS_INFIX,
    RemovedRanges,
    leave_to_purge,
    removed_ranges,
)
from elastickv.redis_api.values.zset.score_keys import SCORE_BYTES
from elastickv.thresholds import THRESHOLDS

LISTPACK: Final = 0
SKIPLIST: Final = 1
ENCODINGS: Final = {LISTPACK: b"listpack", SKIPLIST: b"skiplist"}


_INLINE_HEADER: Final = bytes((INLINE,))
_HAS_REMOVED: Final = 0x80
_Entries = set[bytes]
"""An alias for annotations in `SplitSet`, where the name `set` is a method."""


class SortedSet(ABC):
    """The methods of both layouts. Ranks begin with 0, the lowest entry."""

    __slots__ = ("encoding",)

    encoding: int

    @abstractmethod
    def __len__(self) -> int: ...

    @abstractmethod
    def key_of(self, member: bytes) -> bytes | None:
        """The score key of a member; None when it does not exist."""

    @abstractmethod
    def set(self, member: bytes, old: bytes | None, new: bytes) -> None:
        """Set the score key of a member to `new`. `old` is the result of `key_of` and must be different."""

    @abstractmethod
    def drop(self, member: bytes, old: bytes) -> None:
        """Remove a member. `old` is the result of `key_of`."""

    @abstractmethod
    def below(self, bound: bytes) -> int:
        """The number of entries that are less than `bound`."""

    @abstractmethod
    def slice(self, start: int, stop: int) -> list[bytes]:
        """The entries from rank `start` to `stop`, which is excluded. Both must be within the set."""

    def between(self, start: int, stop: int) -> Iterator[bytes]:
        """The entries of `slice`, which are read in steps when they are needed."""
        step = THRESHOLDS.combined_at_once
        for at in range(start, stop, step):
            yield from self.slice(at, min(at + step, stop))

    @abstractmethod
    def cut(self, start: int, stop: int) -> list[bytes]:
        """Remove the entries of `slice` and return them."""

    def remove(self, start: int, stop: int) -> None:
        """Like `cut`, for a caller that does not need the entries."""
        self.cut(start, stop)

    @abstractmethod
    def scan_step(self, cursor: int, count: int) -> tuple[int, list[bytes]]:
        """One step of ZSCAN. Returns the next cursor and the entries."""

    @abstractmethod
    def entries(self) -> Iterator[bytes]:
        """All entries in any order. They are read when they are needed."""

    @abstractmethod
    def save(self) -> None:
        """Store the changes; delete the key when no members are left."""


class InlineSet(SortedSet):
    """A sorted set whose record contains all members, and every new sorted set."""

    __slots__ = ("_db", "_entries", "_key", "_keys", "_owned", "_record")

    def __init__(self, db: Database, key: bytes, record: Record | None) -> None:
        self._db = db
        self._key = key
        self._record = record
        self._entries: list[bytes]
        self._keys: dict[bytes, bytes]
        if record is None:
            self.encoding = LISTPACK
            self._entries, self._keys = [], {}
        else:
            self.encoding = record.raw[record.start + 1]
            self._entries, self._keys = db.databases.decoded.get(record, _decode)
        self._owned = record is None
        """`_entries` and `_keys` are copies, which may be changed. Otherwise they belong to the cache."""

    def __len__(self) -> int:
        return len(self._keys)

    def key_of(self, member: bytes) -> bytes | None:
        return self._keys.get(member)

    def set(self, member: bytes, old: bytes | None, new: bytes) -> None:
        if not self._owned:
            self._own()
        self._keys[member] = new
        if len(self._keys) > THRESHOLDS.inserted_members:
            self._entries.clear()  # `save` sorts them
            return
        if old is not None:
            del self._entries[bisect_left(self._entries, old + member)]
        insort(self._entries, new + member)

    def drop(self, member: bytes, old: bytes) -> None:
        if not self._owned:
            self._own()
        del self._entries[bisect_left(self._entries, old + member)]
        del self._keys[member]

    def _own(self) -> None:
        self._entries = self._entries.copy()
        self._keys = self._keys.copy()
        self._owned = True

    def below(self, bound: bytes) -> int:
        return bisect_left(self._entries, bound)

    def slice(self, start: int, stop: int) -> list[bytes]:
        return self._entries[start:stop]

    def cut(self, start: int, stop: int) -> list[bytes]:
        if not self._owned:
            self._own()
        removed = self._entries[start:stop]
        del self._entries[start:stop]
        for entry in removed:
            del self._keys[entry[SCORE_BYTES:]]
        return removed

    def scan_step(self, cursor: int, count: int) -> tuple[int, list[bytes]]:
        return 0, self._entries.copy()

    def entries(self) -> Iterator[bytes]:
        return iter(self._entries)

    def save(self) -> None:
        db, record, entries = self._db, self._record, self._entries
        if len(entries) != len(self._keys):
            entries = paced_sorted(db.view, [key + member for member, key in db.view.counted(self._keys.items())])
        if not entries:
            if record is not None:
                db.remove(record)
            return
        payload = _packed(db, self.encoding, entries)
        fits = payload is not None
        if payload is None:
            payload = _split(db, self.encoding, entries)
        if record is None:
            physical, raw = db.store(self._key, RecordType.ZSET, payload)
        else:
            physical, raw = record.physical, db.rewrite(record, payload)
        if fits:
            db.databases.decoded.put(physical, raw, (entries, self._keys))


class SplitSet(SortedSet):
    """A sorted set with one record for each member, and a tree for the order.

    It stays decoded while the commands of a batch change it (`Database.keep_open`).
    """

    __slots__ = (
        "_added",
        "_changed",
        "_count",
        "_db",
        "_has_removed",
        "_incarnation",
        "_members",
        "_ranges",
        "_record",
        "_removed",
        "_tree",
        "_view",
        "deadline",
    )

    def __init__(self, db: Database, record: Record) -> None:
        self._db = db
        self._view = db.view
        self._record = record
        self.deadline = record.deadline
        self._changed = False
        """There are changes that have not been written. The tree is not in the cache then."""
        payload = record.raw[record.start :]
        self._incarnation: bytes
        self._count: int
        _, self._incarnation, self._count, encoding, _ = MEMBERS_HEADER.unpack_from(payload)
        self.encoding = encoding & ~_HAS_REMOVED
        self._has_removed = bool(encoding & _HAS_REMOVED)
        self._ranges: RemovedRanges | None = None
        self._members = ELEMENT + self._incarnation + MEMBERS_INFIX
        cache = db.databases.trees
        tree = cache.get(self._incarnation, payload)
        if tree is None:
            tree = CountedTree(db.view, elements(self._incarnation), payload[MEMBERS_HEADER.size :], cache.loaded)
            cache.put(self._incarnation, payload, tree)
        self._tree = tree
        self._added: set[bytes] = set()
        self._removed: set[bytes] = set()
        """Entries that the tree must still add and remove."""

    def __len__(self) -> int:
        return self._count

    def key_of(self, member: bytes) -> bytes | None:
        stored = members.get(self._view, self._members, member)
        if stored is None or (self._has_removed and self._is_stale(member, stored)):
            return None
        return stored if len(stored) == SCORE_BYTES else stored[:SCORE_BYTES]

    def _removed_ranges(self) -> RemovedRanges | None:
        if self._has_removed and self._ranges is None:
            self._ranges = removed_ranges(self._db.databases, self._incarnation)
            self._has_removed = self._ranges is not None
        return self._ranges

    def _is_stale(self, member: bytes, stored: bytes) -> bool:
        ranges = self._removed_ranges()
        return ranges is not None and ranges.is_stale(member, stored)

    @property
    def awaits_purge(self) -> bool:
        return self._removed_ranges() is not None

    def _changes(self) -> None:
        self._db.databases.trees.forget(self._incarnation)
        self._changed = True

    def set(self, member: bytes, old: bytes | None, new: bytes) -> None:
        if not self._changed:
            self._changes()
        ranges = self._removed_ranges() if self._has_removed else None
        members.put(self._view, self._members, member, new if ranges is None else ranges.to_store(member, new))
        if old is None:
            self._count += 1
        else:
            self._change_later(old + member, self._removed, self._added)
        self._change_later(new + member, self._added, self._removed)

    def drop(self, member: bytes, old: bytes) -> None:
        if not self._changed:
            self._changes()
        self._view.delete(member_key(self._view, self._members, member))
        self._count -= 1
        self._change_later(old + member, self._removed, self._added)

    def _change_later(self, entry: bytes, changes: _Entries, opposite: _Entries) -> None:
        """Add an entry to one of the sets of changes, unless the opposite change still waits: both cancel out."""
        if entry in opposite:
            opposite.remove(entry)
            return
        changes.add(entry)
        if len(changes) >= THRESHOLDS.waiting_members:
            self._ordered()

    def _ordered(self) -> CountedTree:
        """Apply the waiting changes to the tree, and return the tree. Applying many changes at once is faster."""
        if self._added or self._removed:
            self._tree.change(sorted(self._added), sorted(self._removed))
            self._added.clear()
            self._removed.clear()
        return self._tree

    def below(self, bound: bytes) -> int:
        return self._ordered().below(bound)

    def slice(self, start: int, stop: int) -> list[bytes]:
        if stop - start == 1:
            if not start:
                return [self._ordered().first()]
            if stop == self._count:
                return [self._ordered().last()]
        self._db.view.will_read(stop - start)
        return self._ordered().slice(start, stop)

    def cut(self, start: int, stop: int) -> list[bytes]:
        removed = self._ordered().slice(start, stop)
        self.remove(start, stop)
        return removed

    def remove(self, start: int, stop: int) -> None:
        if stop - start == self._count:
            self._count = 0  # the key will be deleted with all its elements
            return
        if not self._changed:
            self._changes()
        if is_left_to_purge(stop - start) and not ((ranges := self._removed_ranges()) and ranges.is_full):
            removed = self._cut_off(start, stop)
        else:
            removed = self._ordered().cut(start, stop)
        self._count -= stop - start
        for entry in removed:
            self._view.delete(member_key(self._view, self._members, entry[SCORE_BYTES:]))

    def _cut_off(self, start: int, stop: int) -> list[bytes]:
        """Leave the whole nodes of a range to the purge, and return the other entries."""
        tree = self._ordered()
        low = separator(*tree.slice(start - 1, start + 1)) if start else b""
        high = separator(*tree.slice(stop - 1, stop + 1)) if stop < self._count else ABOVE_ALL
        removed, nodes = tree.cut_off(start, stop)
        sweeps = members.reads_all(self._count, stop - start)
        leave_to_purge(self._db.databases, self._incarnation, low, high, nodes, sweeps=sweeps)
        self._has_removed, self._ranges = True, None
        return removed

    def scan_step(self, cursor: int, count: int) -> tuple[int, list[bytes]]:
        following, found = members.scan_step(self._view, self._members, cursor, count)
        return following, [key[:SCORE_BYTES] + member for member, key in found if not self._is_stale(member, key)]

    def entries(self) -> Iterator[bytes]:
        self._db.view.will_read(self._count)
        if self.awaits_purge:  # there may be far more records than members
            yield from self.in_order()
            return
        for member, key in members.items(self._view, self._members):
            yield key[:SCORE_BYTES] + member

    def in_order(self) -> Iterator[bytes]:
        step = THRESHOLDS.combined_at_once
        for start in range(0, self._count, step):
            yield from self._view.counted(self._ordered().slice(start, min(start + step, self._count)))

    def copy_members(self, target: Database, key: bytes) -> None:
        """Store a copy that lacks the records of removed members."""
        entries, size = [], 0
        for entry in self.in_order():
            entries.append(entry)
            size += len(entry)
            self._view.check_size(size)
        target.store(key, RecordType.ZSET, _split(target, self.encoding, entries), self.deadline)

    def save(self) -> None:
        if self._count:
            self._db.keep_open(self._record, self)
            return
        self._db.databases.trees.forget(self._incarnation)
        self._db.remove(self._record)

    def written(self) -> bytes:
        """The header record, for the view."""
        db, record = self._db, self._record
        encoding = self.encoding | _HAS_REMOVED if self._has_removed else self.encoding
        payload = _split_payload(db, self._incarnation, self._count, encoding, self._ordered())
        db.databases.trees.put(self._incarnation, payload, self._tree)
        self._changed = False
        return record.raw[: record.start] + payload


def find(db: Database, key: bytes, *, reads: bool = False) -> SortedSet | None:
    """The sorted set at `key`, or None. KvError(WRONG_TYPE) for another type."""
    found = db.collection(key, RecordType.ZSET, SplitSet, reads)
    return opened(db, key, found) if isinstance(found, Record) else found


def read(db: Database, key: bytes) -> SortedSet | None:
    """`find` for commands that only read: INFO counts a keyspace hit or miss."""
    return find(db, key, reads=True)


def new(db: Database, key: bytes) -> SortedSet:
    """An empty sorted set. `save` stores it, whatever the key held before."""
    return InlineSet(db, key, None)


def opened(db: Database, key: bytes, record: Record) -> SortedSet:
    if record.raw[record.start] == INLINE:
        return InlineSet(db, key, record)
    return SplitSet(db, record)


def note_new_member(db: Database, target: SortedSet, member: bytes) -> None:
    """Update the encoding for OBJECT ENCODING. Call this after adding a member."""
    if target.encoding == LISTPACK:
        limits = db.databases.limits
        if len(target) > limits.zset_entries or len(member) > limits.zset_value:
            target.encoding = SKIPLIST


def store(db: Database, key: bytes, entries: Sequence[bytes], deadline: int = 0) -> None:
    """Store a new sorted set from sorted entries, whatever the key held before. Without entries, delete the key."""
    if not entries:
        db.delete(key)
        return
    limits = db.databases.limits
    longest = max(map(len, entries)) - SCORE_BYTES
    encoding = LISTPACK if len(entries) <= limits.zset_entries and longest <= limits.zset_value else SKIPLIST
    payload = _packed(db, encoding, entries) or _split(db, encoding, entries)
    db.store(key, RecordType.ZSET, payload, deadline)


def _packed(db: Database, encoding: int, entries: Sequence[bytes]) -> bytes | None:
    """Build the inline payload; None when it is too large."""
    limit = min(THRESHOLDS.inline_sorted_set_bytes, THRESHOLDS.inline_bytes)
    if len(entries) * SCORE_BYTES > limit:
        return None
    payload = b"%b%c%b" % (_INLINE_HEADER, encoding, pack_texts(entries))
    return payload if len(payload) <= limit else None


def _decode(payload: bytes) -> tuple[list[bytes], dict[bytes, bytes]]:
    entries = read_texts(payload, 2)
    return entries, {entry[SCORE_BYTES:]: entry[:SCORE_BYTES] for entry in entries}


def _split(db: Database, encoding: int, entries: Sequence[bytes]) -> bytes:
    """Write the members and the tree as separate records. Returns the payload of the header record."""
    incarnation = db.databases.new_incarnation()
    prefix = elements(incarnation)
    members_prefix = prefix + MEMBERS_INFIX
    for entry in entries:
        members.put(db.view, members_prefix, entry[SCORE_BYTES:], entry[:SCORE_BYTES])
    cache = db.databases.trees
    tree = CountedTree(db.view, prefix, None, cache.loaded)
    tree.fill(entries)
    payload = _split_payload(db, incarnation, len(entries), encoding, tree)
    cache.put(incarnation, payload, tree)
    return payload


def _split_payload(db: Database, incarnation: bytes, count: int, encoding: int, tree: CountedTree) -> bytes:
    return members_header(incarnation, count, encoding, db.databases.rng) + tree.state()
