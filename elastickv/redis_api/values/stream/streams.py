"""Streams. Each entry is one record; the records are sorted by ID.

    record    SPLIT incarnation:8 count:8  last ID:16 greatest deleted ID:16 first ID:16 added:8
              node:4 node entries:4 node bytes:8  first node:4 its entries:4 its last ID:16  groups:4 next number:4
              [bytes of all fields and values:8], unless the stream still has entries of format 1
    or        SPLIT incarnation:8 count:8  last ID:16 first ID:16 node bytes:4
              for a young stream: no entry was ever deleted, all fit into the first node, and there are no groups
    entries   e <ID:16>  ->  node:4  number of words:4  their lengths:4 each  words, which are the fields and values

Redis stores about a hundred entries in a node, and `XTRIM ~` removes only complete nodes. To remove the same entries
here, each entry has the number of the node in which it would be in Redis. The header has the size of the first node, so
an XADD with MAXLEN reads entries only when it removes some. It also has the first ID, so that scans skip deleted
entries.

Consumer groups are in `groups`, what XADD IDMP remembers in `producers`, what trimming with ACKED remembers in
`backlog`, and what a large trim has counted in `tallies`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import islice
from struct import Struct
from typing import Final

from elastickv.kv.keyspace import ELEMENT, LONG_KEY, prefix_end, read_u32, read_u64, u32, u64
from elastickv.redis_api.values.collections import SPLIT, SPLIT_FIELDS, EncodingLimits, elements
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.records import Record, RecordType
from elastickv.redis_api.values.stream import ids
from elastickv.redis_api.values.stream.entries import ENTRY, packed_entry, size_of_words, words_of
from elastickv.redis_api.values.stream.tallies import TALLY, note_deletion
from elastickv.redis_api.values.stream.trimming import AFTER_ALL, Cut
from elastickv.thresholds import THRESHOLDS

_YOUNG: Final = Struct(f">{SPLIT_FIELDS}QQQQI")
"""The payload of a young stream. Each ID is two fields: milliseconds and sequence number."""
_OLD: Final = Struct(f">{SPLIT_FIELDS}QQ32sQIIQII16s8s")
"""The long payload. The last ID is two fields, and adjacent fields that XADD does not change are unpacked as one."""
_OLD_RECORD: Final = Struct(">2s" + _OLD.format.removeprefix(">B"))
"""A whole record with the long payload, for `add_next`. The record's head and the layout byte are unpacked as one."""
_OldFields = tuple[bytes, bytes, int, int, int, bytes, int, int, int, int, int, int, bytes, bytes]
_HALVES: Final = Struct(">QQ")
_TYPE: Final = int(RecordType.STREAM)
_HEAD: Final = bytes((_TYPE,))
_YOUNG_LENGTH: Final = 1 + _YOUNG.size
_OLD_LENGTH: Final = _OLD_RECORD.size
_TOTAL_LENGTH: Final = 8
_UNLIMITED: Final = 1 << 61

Entry = tuple[int, list[bytes]]
"""(ID, [field, value, field, …])."""


def open_stream(db: Database, key: bytes) -> Stream | None:
    """The stream at `key`, or None. KvError(WRONG_TYPE) for another type."""
    record = db.typed(key, RecordType.STREAM)
    return None if record is None else Stream(db, key, record)


def read_stream(db: Database, key: bytes) -> Stream | None:
    """`open_stream` for commands that only read: INFO counts a keyspace hit or miss."""
    record = db.read_typed(key, RecordType.STREAM)
    return None if record is None else Stream(db, key, record)


class Stream:
    """A stream while one command uses it. Entries are written at once, the header by `save`."""

    __slots__ = (
        "_first_node",
        "_first_node_entries",
        "_first_node_last",
        "_node",
        "_node_bytes",
        "_node_entries",
        "_record",
        "added",
        "count",
        "db",
        "first",
        "groups",
        "incarnation",
        "key",
        "last",
        "max_deleted",
        "next_number",
        "prefix",
        "word_bytes",
    )

    def __init__(self, db: Database, key: bytes, record: Record | None) -> None:
        self.db = db
        self.key = key
        self._record = record
        if record is None:
            self.incarnation = db.databases.new_incarnation()
            self.count = self.last = self.max_deleted = self.first = 0
            self.added = 0
            """The number of entries that were ever added."""
            self._node = self._node_entries = self._node_bytes = 0
            self._first_node = self._first_node_entries = self._first_node_last = 0
            """The number of the first node that still has entries, how many it has, and the ID of its last entry."""
            self.groups = 0
            self.next_number = 1
            """The number of the next consumer group."""
            self.word_bytes: int | None = 0
            """The size of the fields and values of all entries. None if the record does not have it."""
        elif record.length == _YOUNG.size:
            self._open_young(record)
        else:
            self._open_old(record)
        self.prefix = elements(self.incarnation)

    def _open_young(self, record: Record) -> None:
        fields = _YOUNG.unpack_from(record.raw, record.start)
        _, self.incarnation, self.count, last_ms, last_sequence, first_ms, first_sequence, self._node_bytes = fields
        self.last = self._first_node_last = last_ms << 64 | last_sequence
        self.first = first_ms << 64 | first_sequence
        self.word_bytes = self._node_bytes
        self.max_deleted = 0
        self.added = self._node_entries = self._first_node_entries = self.count
        self._node = self._first_node = self.groups = 0
        self.next_number = 1

    def _open_old(self, record: Record) -> None:
        raw, end = record.raw, record.start + _OLD.size
        fields = _OLD.unpack_from(raw, record.start)
        _, self.incarnation, self.count, last_ms, last_sequence, start, self.added = fields[:7]
        self._node, self._node_entries, self._node_bytes, self._first_node, self._first_node_entries = fields[7:12]
        self.last, self._first_node_last = last_ms << 64 | last_sequence, ids.id_of(fields[12])
        self.max_deleted, self.first = ids.id_of(start[:16]), ids.id_of(start[16:])
        self.groups, self.next_number = read_u32(fields[13]), read_u32(fields[13], 4)
        self.word_bytes = read_u64(raw, end) if len(raw) > end else None if self.count else 0

    @property
    def _is_young(self) -> bool:
        return (
            0 < self.count == self.added == self._node_entries == self._first_node_entries
            and self.last == self._first_node_last
            and self.next_number == 1
            and not (self._node or self._first_node or self.max_deleted or self.groups)
        )

    def save(self) -> None:
        start = (SPLIT, self.incarnation, self.count, self.last >> 64, self.last & ids.SEQUENCE)
        if self._is_young:
            payload = _YOUNG.pack(*start, self.first >> 64, self.first & ids.SEQUENCE, self._node_bytes)
        else:
            payload = _OLD.pack(
                *start,
                ids.key_of(self.max_deleted) + ids.key_of(self.first),
                self.added,
                self._node,
                self._node_entries,
                self._node_bytes,
                self._first_node,
                self._first_node_entries,
                ids.key_of(self._first_node_last),
                u32(self.groups) + u32(self.next_number),
            )
            if self.word_bytes is not None:
                payload += u64(self.word_bytes)
        if self._record is None:
            self.db.store(self.key, RecordType.STREAM, payload)
        else:
            self.db.rewrite(self._record, payload)

    def delete_records(self, mark: bytes, count: int = 0) -> None:
        """Delete all records of the stream whose keys begin with `mark`. `count` is their number, if it is known."""
        view = self.db.view
        prefix = self.prefix + mark
        end = prefix_end(prefix)
        records = list(islice(view.scan(prefix, end), THRESHOLDS.deleted_singly + 1))
        if len(records) > THRESHOLDS.deleted_singly:
            view.delete_range(prefix, end, count * min([len(key) + len(value) for key, value in records]))
        else:
            for key, _ in records:
                view.delete(key)

    # entries

    def append(self, id: int, words: Sequence[bytes]) -> None:
        """Add an entry; `id` must be greater than `last`."""
        limits = self.db.databases.limits
        size = sum(map(len, words))
        if is_full(limits, self._node_entries, self._node_bytes + size):
            self._node += 1
            self._node_entries = self._node_bytes = 0
        self._node_entries += 1
        self._node_bytes += size
        self.db.view.put(self._key(id), packed_entry(self._node, words))
        if not self.count:
            self.first = id
            self._first_node = self._node
        if self._first_node == self._node:
            self._first_node_entries += 1
            self._first_node_last = id
        self._change_size(1, size)
        self.added += 1
        self.last = id

    def _change_size(self, entries: int, word_bytes: int) -> None:
        self.count += entries
        if self.word_bytes is not None:
            self.word_bytes += word_bytes

    def _remove(self, id: int, stored: bytes) -> None:
        self.db.view.delete(self._key(id))
        self._change_size(-1, -size_of_words(stored))
        note_deletion(self.db.view, self.prefix, id, size_of_words(stored))

    def _key(self, id: int) -> bytes:
        return self.prefix + ENTRY + id.to_bytes(16)

    def has(self, id: int) -> bool:
        return self.db.view.get(self._key(id)) is not None

    def get(self, id: int) -> list[bytes] | None:
        stored = self.db.view.get(self._key(id))
        return None if stored is None else words_of(stored)

    def range(self, start: int, end: int, *, reverse: bool = False) -> Iterator[Entry]:
        """Entries with start <= ID <= end."""
        for id, stored in self.stored(start, end, reverse=reverse):
            yield id, words_of(stored)

    def stored(self, start: int, end: int, *, reverse: bool = False) -> Iterator[tuple[int, bytes]]:
        """`range` without decoding the entries."""
        start = max(start, self.first)
        if not self.count or start > end:
            return
        high = prefix_end(self.prefix + ENTRY) if end >= self.last else self._key(end + 1)
        skip = len(self.prefix) + 1
        for key, stored in self.db.view.scan(self._key(start), high, reverse=reverse):
            yield ids.id_of(key[skip:]), stored

    def last_entry(self) -> int:
        """The ID of the last existing entry; 0 when there is none."""
        return next((id for id, _ in self.stored(0, ids.LAST, reverse=True)), 0)

    def delete(self, id: int) -> bool:
        stored = self.db.view.get(self._key(id)) if self.count else None
        if stored is None:
            return False
        self._remove(id, stored)
        self.max_deleted = max(self.max_deleted, id)
        if id == self._first_node_last:
            self._find_first_node(id + 1 if id == self.first else self.first)
        elif id < self._first_node_last:
            self._first_node_entries -= 1
            if id == self.first:
                self.first = next(self.stored(id + 1, ids.LAST))[0]
        elif int.from_bytes(stored[:4]) == self._node:
            self._check_last_node()
        return True

    def _check_last_node(self) -> None:
        """Entries were removed: if the last node has none left, all its space is free again, as in Redis."""
        last = next(self.stored(0, ids.LAST, reverse=True), None)
        if last is not None and int.from_bytes(last[1][:4]) != self._node:
            self._node_entries = self._node_bytes = 0

    def _find_first_node(self, start: int) -> None:
        """Entries at the start were removed: find the first node again, with a scan from `start` on."""
        self._first_node_entries = 0
        for id, stored in self.stored(start, ids.LAST):
            node = int.from_bytes(stored[:4])
            if not self._first_node_entries:
                self.first, self._first_node = id, node
            elif node != self._first_node:
                return
            self._first_node_entries += 1
            self._first_node_last = id
        if not self.count:
            # As in Redis, the next entry begins a new node.
            self.first = self._first_node_last = 0
            self._node += 1
            self._node_entries = self._node_bytes = 0

    # trimming

    def trim(
        self,
        *,
        most: int | None = None,
        min_id: int = 0,
        approximate: bool = False,
        limit: int = 0,
        before: int = AFTER_ALL,
    ) -> int:
        """Remove the oldest entries, until at most `most` are left or all IDs are at least `min_id`.

        `approximate` removes only complete nodes, and at most `limit` entries (0: any number). No entry from the ID
        `before` on is removed. Returns how many entries were removed.
        """
        if not self.count:
            return 0
        least, oldest = (self._first_node_entries, self._first_node_last) if approximate else (1, self.first)
        most_entries = min(self.count - (most or 0), limit or self.count) if approximate else self.count - (most or 0)
        end = min(min_id if most is None else AFTER_ALL, before)
        if most_entries < least or oldest >= end:
            return 0
        cut = Cut(self.db.view, self.incarnation, self.first, most_entries, end)
        if self._keeps_few(most_entries, end) and cut.measure_from_end(self.count, self.word_bytes or 0):
            if self.word_bytes is None:
                self.word_bytes = 0  # so it becomes the size of what stays
        else:
            cut.measure_from_start()
        if approximate:
            cut.keep_incomplete_node(self.first)
        self._delete_cut(cut)
        return cut.entries

    def _keeps_few(self, most_entries: int, end: int) -> bool:
        """Whether a large trim probably leaves less than it removes. The guess assumes evenly spread IDs."""
        from_end = self.count * max(0, self.last + 1 - end) // (self.last + 1 - self.first)
        kept = max(self.count - most_entries, from_end)
        return self.count - kept > max(kept, THRESHOLDS.trimmed_singly) and kept <= 4 * THRESHOLDS.uncounted_units

    def _delete_cut(self, cut: Cut) -> None:
        view = self.db.view
        if cut.entries <= len(cut.keys):
            for key in cut.keys[: cut.entries]:
                view.delete(key)
        else:
            start, end = cut.key_of(self.first), cut.key_of(cut.next)
            key, stored = next(view.scan(start, end))  # all entries probably have as many fields as this one
            frame_bytes = len(key) + len(stored) - size_of_words(stored)
            view.delete_range(start, end, max(cut.word_bytes, 0) + cut.entries * frame_bytes)
        if cut.used_tallies or cut.entries > THRESHOLDS.trimmed_singly:
            self.forget_tallies()
        self._change_size(-cut.entries, -cut.word_bytes)
        self._find_first_node(cut.next)

    def forget_tallies(self) -> None:
        if self.db.view.get(self.prefix + TALLY) is not None:
            self.delete_records(TALLY)

    def trim_if(
        self,
        entries: Iterable[tuple[int, bytes]],
        may_go: Callable[[int], bool],
        most: int | None,
        min_id: int,
        limit: int,
    ) -> int:
        """An exact `trim` that removes only those of the `stored` entries for which `may_go` returns True.

        As in Redis, it does not begin a node whose entries could exceed the limit, and it ends after a node without
        which fewer than `most` entries would be left.
        """
        removed = kept_in_node = 0
        node = -1
        for id, stored in entries:
            if self.count <= most if most is not None else id >= min_id:
                break
            if int.from_bytes(stored[:4]) != node:
                node = int.from_bytes(stored[:4])
                if most is not None and self.count - kept_in_node < most:
                    break
                if 0 < limit < removed + self.count and removed + self._entries_of(node, id) > limit:
                    break
                kept_in_node = 0
            if may_go(id):
                self._remove(id, stored)
                removed += 1
            else:
                kept_in_node += 1
        if removed:
            self._find_first_node(self.first)
            self._check_last_node()
        return removed

    def _entries_of(self, node: int, start: int) -> int:
        """Count the entries of a node. `start` is the ID of the node's first entry."""
        if node == self._first_node:
            return self._first_node_entries
        count = 0
        for _, stored in self.stored(start, ids.LAST):
            if int.from_bytes(stored[:4]) != node:
                break
            count += 1
        return count

    def size_of_entries(self) -> int | None:
        """The bytes of the entries' records, if all have as many fields as the first one. None if it is not known."""
        if self.word_bytes is None:
            return None
        for id, stored in self.stored(0, self.first):
            return self.word_bytes + self.count * (len(self._key(id)) + len(stored) - size_of_words(stored))
        return 0

    def nodes(self) -> int:
        """The approximate number of nodes in Redis, without reading all entries."""
        return self._node - self._first_node + 1 if self.count else 0

    # progress of groups

    def has_tombstones(self, start: int) -> bool:
        """Whether XDEL has deleted an entry at or after `start`."""
        return self.count > 0 and self.max_deleted > 0 and start <= self.max_deleted

    def distance(self, id: int) -> int:
        """The number of entries that were ever added up to this ID; -1 when it is unknown."""
        if not self.added:
            return 0
        if not self.count and id <= self.last:
            return self.added
        if 0 < id < self.max_deleted:
            return -1
        if id == self.last:
            return self.added
        if id > self.last:
            return -1
        if not self.max_deleted or self.max_deleted < self.first:
            if id < self.first:
                return self.added - self.count
            if id == self.first:
                return self.added - self.count + 1
        return -1


def is_full(limits: EncodingLimits, entries: int, node_bytes: int) -> bool:
    """Whether a node is full: it has this many entries, and another one would bring it to this many bytes."""
    return 0 < limits.stream_node_entries <= entries or 0 < limits.stream_node_bytes <= node_bytes


def add_next(db: Database, key: bytes, words: list[bytes], most: int = _UNLIMITED) -> tuple[int, int] | None:
    """Add an entry with a generated ID, without decoding the whole header. This is the hot path of XADD.

    Returns the ID as (milliseconds, sequence number). None, without a change, when the case is not simple enough, or
    when MAXLEN ~ `most` would remove entries.
    """
    if len(key) > LONG_KEY or most <= 0:
        return None
    physical = db.physical(key)
    view = db.view
    limits = db.databases.limits
    old = view.get(physical)
    size = sum(len(word) for word in words)
    if old is None:
        count = last_ms = last_sequence = 0
        if is_full(limits, 0, size):
            return None
        incarnation = db.databases.new_incarnation()
    elif len(old) == _YOUNG_LENGTH and old[0] == _TYPE:
        _, incarnation, count, last_ms, last_sequence, first_ms, first_sequence, node_bytes = _YOUNG.unpack_from(old, 1)
        size += node_bytes
        if last_sequence == ids.SEQUENCE or is_full(limits, count, size):
            return None
    elif len(old) in (_OLD_LENGTH + _TOTAL_LENGTH, _OLD_LENGTH) and old[0] == _TYPE:
        return _add_to_old(db, physical, key, old, words, size, most)
    else:
        return None
    ms, sequence = (view.now_ms, 0) if view.now_ms > last_ms else (last_ms, last_sequence + 1)
    if old is None:
        first_ms, first_sequence = ms, sequence
    view.put(b"%b%b%b%b" % (ELEMENT, incarnation, ENTRY, _HALVES.pack(ms, sequence)), packed_entry(0, words))
    raw = _HEAD + _YOUNG.pack(SPLIT, incarnation, count + 1, ms, sequence, first_ms, first_sequence, size)
    db.put_plain(physical, key, old, raw)
    return ms, sequence


def _add_to_old(
    db: Database, physical: bytes, key: bytes, old: bytes, words: list[bytes], size: int, most: int
) -> tuple[int, int] | None:
    """`add_next` for a stream with a long header. `size` is the total length of the words."""
    fields: _OldFields = _OLD_RECORD.unpack_from(old)
    head, incarnation, count, last_ms, last_sequence, start, added = fields[:7]
    node, entries, node_bytes, first_node, first_entries, first_last, end = fields[7:]
    if not count or last_sequence == ids.SEQUENCE:
        return None
    view = db.view
    limits = db.databases.limits
    ms, sequence = (view.now_ms, 0) if view.now_ms > last_ms else (last_ms, last_sequence + 1)
    id: bytes = _HALVES.pack(ms, sequence)
    if is_full(limits, entries, node_bytes + size):
        node += 1
        entries = node_bytes = 0
    if node == first_node:
        first_entries += 1
        first_last = id
    if count + 1 - first_entries >= most:
        return None
    view.put(b"%b%b%b%b" % (ELEMENT, incarnation, ENTRY, id), packed_entry(node, words))
    raw = _OLD_RECORD.pack(
        head, incarnation, count + 1, ms, sequence, start, added + 1,
        node, entries + 1, node_bytes + size, first_node, first_entries, first_last, end,
    )  # fmt: skip
    if len(old) > _OLD_LENGTH:
        raw += u64(read_u64(old, _OLD_LENGTH) + size)
    db.put_plain(physical, key, old, raw)
    return ms, sequence
