"""Lists. A small list is one record with a single chunk; a large list has a header record and separate chunks.

    INLINE  chunk                                                              (see `chunks`)
    SPLIT   incarnation:8 count:8  next id:8  head id:8 head count:2  tail id:8 tail count:2

A split list has a head chunk, possibly a tail chunk (count 0 means none), and between them the chunks in the
`Directory`. The key of a chunk is  c <id:8>  under the prefix of the incarnation; IDs are not in order. A push or pop
at an end therefore reads and writes only one chunk and the header, whatever the length of the list.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from struct import Struct
from typing import Final

from elastickv.kv.keyspace import u64
from elastickv.redis_api.values.collections import INLINE, SPLIT, SPLIT_FIELDS, elements
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.list import chunks
from elastickv.redis_api.values.list.directory import CHUNK, Directory
from elastickv.redis_api.values.list.removed_pages import first_free_page, leave_to_purge
from elastickv.redis_api.values.records import Record, RecordType
from elastickv.redis_api.values.removals import is_left_to_purge
from elastickv.thresholds import THRESHOLDS

LAYOUT: Final = Struct(f">{SPLIT_FIELDS}QQHQH")
"""The payload of a split list."""
INLINE_HEAD: Final = bytes((INLINE,))

_SAMPLE_SHARE: Final = 8
"""The distance between two sampled chunks is this fraction of those before them, so a million need about 100 reads."""
_HEAD: Final = (-1, 0)
_TAIL: Final = (-2, 0)
ChunkPosition = tuple[int, int]
"""The position of a chunk: (page, chunk) in the directory, or _HEAD or _TAIL."""


def open_list(db: Database, key: bytes) -> List | None:
    """The list at `key`, or None. KvError(WRONG_TYPE) for another type."""
    record = db.typed(key, RecordType.LIST)
    return None if record is None else List(db, key, record)


def read_list(db: Database, key: bytes) -> List | None:
    """`open_list` for commands that only read: INFO counts a keyspace hit or miss."""
    record = db.read_typed(key, RecordType.LIST)
    return None if record is None else List(db, key, record)


def store_list(db: Database, key: bytes, values: Iterable[bytes], deadline: int = 0) -> None:
    """Store a new list, whatever the key held before. Without values, delete the key."""
    new_list = List(db, key, None)
    new_list.push(values, left=False)
    new_list.save(deadline)
    if not new_list.count:
        db.delete(key)


class List:
    """A list while one command uses it. `save` stores the changes."""

    __slots__ = (
        "_directory",
        "_had_middle",
        "_head",
        "_head_changed",
        "_head_count",
        "_head_id",
        "_incarnation",
        "_limit",
        "_next_id",
        "_prefix",
        "_tail",
        "_tail_changed",
        "_tail_count",
        "_tail_id",
        "count",
        "db",
        "key",
        "record",
    )

    def __init__(self, db: Database, key: bytes, record: Record | None) -> None:
        self.db = db
        self.key = key
        self.record = record
        self._limit = THRESHOLDS.inline_bytes
        self._directory: Directory | None = None
        self._head: bytes | None = chunks.EMPTY
        self._tail: bytes | None = None
        self._head_changed = True
        """The head chunk differs from the stored one, or is not stored as a separate record yet."""
        self._tail_changed = False
        self._had_middle = False
        """Whether the stored list has chunks between its ends."""
        self._incarnation = self._prefix = b""
        self._head_id = self._tail_id = self._tail_count = 0
        self._next_id = 1
        if record is None:
            self._head_count = 0
            self.count: int = 0
        elif record.raw[record.start] == INLINE:
            self._head = record.raw[record.start + 1 :]
            self._head_count = self.count = self._head[1]
        else:
            fields = LAYOUT.unpack_from(record.raw, record.start)
            _, self._incarnation, self.count, self._next_id = fields[:4]
            self._head_id, self._head_count, self._tail_id, self._tail_count = fields[4:]
            self._prefix = elements(self._incarnation)
            self._head = None
            self._head_changed = False
            self._had_middle = self.count > self._head_count + self._tail_count

    # chunks

    def _load(self, id: int) -> bytes:
        chunk = self.db.view.get(self._prefix + CHUNK + u64(id))
        assert chunk is not None, "every chunk in the record or the directory exists"
        return chunk

    def _put(self, id: int, chunk: bytes) -> None:
        self.db.view.put(self._prefix + CHUNK + u64(id), chunk)

    def _delete(self, id: int) -> None:
        if self._incarnation:
            self.db.view.delete(self._prefix + CHUNK + u64(id))

    def _new_id(self) -> int:
        id = self._next_id
        self._next_id += 1
        return id

    def _head_chunk(self) -> bytes:
        if self._head is None:
            self._head = self._load(self._head_id)
        return self._head

    def _tail_chunk(self) -> bytes:
        if self._tail is None:
            self._tail = self._load(self._tail_id)
        return self._tail

    def _set_head(self, chunk: bytes) -> bytes:
        self._head = chunk
        self._head_count = chunk[1]
        self._head_changed = True
        return chunk

    def _set_tail(self, chunk: bytes) -> bytes:
        self._tail = chunk
        self._tail_count = chunk[1]
        self._tail_changed = True
        return chunk

    def _middle(self) -> Directory:
        directory = self._directory
        if directory is None:
            view, empty = self.db.view, not self._had_middle
            was_split = self.record is not None and self.record.raw[self.record.start] == SPLIT
            first_page = first_free_page(view, self._incarnation) if empty and was_split else 0
            self._split()
            directory = Directory(view, self._prefix, self.db.databases.decoded, empty=empty, first_page=first_page)
            self._directory = directory
        return directory

    def _split(self) -> None:
        if not self._incarnation:
            self._incarnation = self.db.databases.new_incarnation()
            self._prefix = elements(self._incarnation)

    def _head_becomes_tail(self) -> None:
        self._tail, self._tail_id, self._tail_count = self._head, self._head_id, self._head_count
        self._tail_changed = self._head_changed
        self._head = None

    def _drop_head(self) -> None:
        """The head chunk is empty: replace it by the next one."""
        self._delete(self._head_id)
        self._head_changed = False
        first = self._middle().take_first() if self._has_middle_chunks() else None
        if first is not None:
            self._head_id, self._head_count = first
            self._head = None
        else:
            self._head, self._head_id, self._head_count = self._tail, self._tail_id, self._tail_count
            self._head_changed = self._tail_changed
            self._tail, self._tail_id, self._tail_count, self._tail_changed = None, 0, 0, False
            if not self._head_count:
                self._head = chunks.EMPTY

    def _drop_tail(self) -> None:
        self._delete(self._tail_id)
        self._tail, self._tail_changed = None, False
        last = self._middle().take_last() if self._has_middle_chunks() else None
        self._tail_id, self._tail_count = last or (0, 0)

    def _has_middle_chunks(self) -> bool:
        directory = self._directory
        return bool(directory.order) if directory is not None else self._had_middle

    # the ends

    def push(self, values: Iterable[bytes], *, left: bool) -> None:
        """Add the values one after the other, so the last one becomes the outermost."""
        waiting: list[bytes] = []
        room = free_slots = 0
        for value in self.db.view.counted(values):
            if free_slots > 0 and len(value) <= room:
                waiting.append(value)
                room -= len(value)
                free_slots -= 1
            else:
                self._fill_end(waiting, left)
                chunk = self._push_left(value) if left else self._push_right(value)
                room, free_slots = self._limit - chunks.size_of(chunk), THRESHOLDS.chunk_elements - chunk[1]
            self.count += 1
        self._fill_end(waiting, left)

    def _fill_end(self, values: list[bytes], left: bool) -> None:
        """Move the values into the chunk at this end, which has room for them."""
        if not values:
            return
        if left:
            self._set_head(chunks.joined(values[::-1], self._head_chunk(), ()))
        elif self._tail_count:
            self._set_tail(chunks.joined((), self._tail_chunk(), values))
        else:
            self._set_head(chunks.joined((), self._head_chunk(), values))
        values.clear()

    def _push_left(self, value: bytes) -> bytes:
        """Prepend a value. Returns the chunk that has the value, as `_push_right` does."""
        chunk = self._head_chunk()
        if chunks.has_room(chunk, len(value), self._limit):
            return self._set_head(chunks.joined((value,), chunk, ()))
        if not self._tail_count:
            self._head_becomes_tail()
        else:
            self._middle().add_first((self._head_id, self._head_count))
            if self._head_changed:
                self._put(self._head_id, chunk)
        self._head_id = self._new_id()
        return self._set_head(chunks.make((value,)))

    def _push_right(self, value: bytes) -> bytes:
        chunk = self._tail_chunk() if self._tail_count else self._head_chunk()
        if chunks.has_room(chunk, len(value), self._limit):
            chunk = chunks.joined((), chunk, (value,))
            return self._set_tail(chunk) if self._tail_count else self._set_head(chunk)
        if self._tail_count:
            self._middle().add_last((self._tail_id, self._tail_count))
            if self._tail_changed:
                self._put(self._tail_id, chunk)
        self._tail_id = self._new_id()
        return self._set_tail(chunks.make((value,)))

    def pop(self, count: int, *, left: bool) -> list[bytes]:
        """Remove and return up to `count` elements from one end, the outermost first."""
        taken: list[bytes] = []
        count = min(count, self.count)
        while len(taken) < count:
            wanted = count - len(taken)
            if left or not self._tail_count:
                chunk = self._head_chunk()
                wanted = min(wanted, self._head_count)
                popped, rest = (chunks.take_first if left else chunks.take_last)(chunk, wanted)
                self._set_head(rest)
                self.count -= wanted
                if not self._head_count:
                    self._drop_head()
            else:
                wanted = min(wanted, self._tail_count)
                popped, rest = chunks.take_last(self._tail_chunk(), wanted)
                self._set_tail(rest)
                self.count -= wanted
                if not self._tail_count:
                    self._drop_tail()
            if not left:
                popped.reverse()
            taken += popped
        return taken

    def trim(self, start: int, end: int) -> None:
        """Remove all elements except those from `start` to `end`, which is excluded."""
        if start >= end:
            self.count = 0  # `save` deletes the key
            return
        after = self.count - end
        self.db.view.before_change((start + after) // THRESHOLDS.chunk_elements)
        after -= self._cut_pages(after - self._tail_count, left=False)
        start -= self._cut_pages(start - self._head_count, left=True)
        self._cut(after, left=False)
        self._cut(start, left=True)

    def _cut_pages(self, most: int, *, left: bool) -> int:
        """If the outer `most` elements of the middle fill many pages, leave those to the purge. Returns the number of
        their elements. The list must not have been changed otherwise."""
        if most <= 0 or not self._has_middle_chunks():
            return 0
        directory = self._middle()
        pages = directory.pages_within(most, left=left)
        if not is_left_to_purge(pages * THRESHOLDS.page_chunks):
            return 0
        taken, removed = directory.cut_off(pages, left=left)
        leave_to_purge(self.db.databases, self._incarnation, taken)
        self.count -= removed
        return removed

    def _cut(self, count: int, *, left: bool) -> None:
        """Remove `count` elements from one end, without reading chunks that are removed completely.

        Eviction must know what is freed, and `View.growth` reads no cold chunks. So it gets the sizes of samples."""
        view = self.db.view
        needs_sizes = view.cold.is_active and view.counts_growth
        removed = next_sample = sampled_bytes = 0
        while count > 0:
            at_head = left or not self._tail_count
            whole = self._head_count if at_head else self._tail_count
            if whole > count:
                self.pop(count, left=left)
                return
            if needs_sizes and self._incarnation:
                if removed == next_sample:
                    sampled_bytes = len(self._head_chunk() if at_head else self._tail_chunk())
                    next_sample += 1 + removed // _SAMPLE_SHARE
                id = self._head_id if at_head else self._tail_id
                view.note_removed(self._prefix + CHUNK + u64(id), sampled_bytes)
                removed += 1
            count -= whole
            self.count -= whole
            if at_head:
                self._head_count = 0
                self._drop_head()
            else:
                self._tail_count = 0
                self._drop_tail()

    # the middle

    def positions(self, reverse: bool = False) -> Iterator[tuple[ChunkPosition, int]]:
        """The positions of all chunks in order, each with its number of elements."""
        ends = [(_HEAD, self._head_count), (_TAIL, self._tail_count)]
        if reverse:
            ends.reverse()
        yield ends[0]
        if self._has_middle_chunks():
            directory = self._middle()
            pages = range(len(directory.order))
            for page in reversed(pages) if reverse else pages:
                counted = list(enumerate(directory.page(page)))
                for at, (_, count) in reversed(counted) if reverse else counted:
                    yield (page, at), count
        yield ends[1]

    def chunk(self, position: ChunkPosition) -> bytes:
        if position == _HEAD:
            return self._head_chunk()
        if position == _TAIL:
            return self._tail_chunk()
        return self._load(self._middle().page(position[0])[position[1]][0])

    def locate(self, index: int) -> tuple[ChunkPosition, int]:
        """Find an element: the position of its chunk, and its index in the chunk."""
        if index < self._head_count:
            return _HEAD, index
        from_end = self.count - index
        if from_end <= self._tail_count:
            return _TAIL, self._tail_count - from_end
        page, at, offset = self._middle().locate(index - self._head_count)
        return (page, at), offset

    def _replace(self, position: ChunkPosition, values: list[bytes]) -> None:
        """Replace the elements of a chunk. The caller must update `count`."""
        new_chunks = chunks.pieces(values, self._limit)
        if position == _HEAD:
            if not new_chunks:
                self._head_count = 0
                self._drop_head()
                return
            self._set_head(new_chunks[0])
            if len(new_chunks) > 1 and not self._tail_count:
                self._tail_id = self._new_id()
                self._set_tail(new_chunks.pop())
            for chunk in reversed(new_chunks[1:]):
                self._middle().add_first(self._added(chunk))
        elif position == _TAIL:
            if not new_chunks:
                self._tail_count = 0
                self._drop_tail()
                return
            self._set_tail(new_chunks[-1])
            for chunk in new_chunks[:-1]:
                self._middle().add_last(self._added(chunk))
        else:
            directory = self._middle()
            id = directory.page(position[0])[position[1]][0]
            if not new_chunks:
                self._delete(id)
                directory.replace(*position, [])
                return
            self._put(id, new_chunks[0])
            directory.replace(*position, [(id, new_chunks[0][1]), *map(self._added, new_chunks[1:])])

    def _added(self, chunk: bytes) -> tuple[int, int]:
        self._split()
        id = self._new_id()
        self._put(id, chunk)
        return id, chunk[1]

    def positions_from(self, position: ChunkPosition) -> Iterator[tuple[ChunkPosition, int]]:
        """`positions` from this position on."""
        page, at = position
        if position == _HEAD:
            yield position, self._head_count
            page = at = 0
        if position != _TAIL and self._has_middle_chunks():
            directory = self._middle()
            while page < len(directory.order):
                for number, (_, count) in enumerate(directory.page(page)[at:], start=at):
                    yield (page, number), count
                page += 1
                at = 0
        yield _TAIL, self._tail_count

    def __iter__(self) -> Iterator[bytes]:
        self.db.view.will_read(self.count)
        for position, count in self.positions():
            if count:
                yield from chunks.split(self.chunk(position))

    def between(self, start: int, end: int) -> list[bytes]:
        """The elements from `start` to `end`, which is excluded; 0 <= start < end <= count."""
        self.db.view.will_read(end - start)
        found: list[bytes] = []
        for position, low, high in self._parts(start, end):
            chunk = self.chunk(position)
            found += chunks.part(chunk, low, high)
        return found

    def each_between(self, start: int, end: int) -> Iterator[bytes]:
        """The elements of `between`, which are read when they are needed."""
        self.db.view.will_read(end - start)
        for position, low, high in self._parts(start, end):
            yield from chunks.part(self.chunk(position), low, high)

    def sample(self, most: int) -> Iterator[bytes]:
        """Up to `most` chunks at equal distances, because old and new elements often differ in size."""
        last: ChunkPosition | None = None
        for number in range(most):
            position, _ = self.locate((2 * number + 1) * self.count // (2 * most))
            self.db.view.count(1)
            if position != last:
                yield self.chunk(position)
            last = position

    def _parts(self, start: int, end: int) -> Iterator[tuple[ChunkPosition, int, int]]:
        """The chunks that have the elements from `start` to `end`, and the range in each."""
        left = end - start
        first, low = self.locate(start)
        for position, count in self.positions_from(first):
            high = min(count, low + left)
            yield position, low, high
            left -= high - low
            if not left:
                return
            low = 0

    def find(self, value: bytes, *, reverse: bool = False, most: int = 0) -> Iterator[int]:
        """The indexes of equal elements, beginning at one end. At most `most` elements are compared; 0: all."""
        left = most or self.count
        self.db.view.will_read(min(left, self.count))
        passed = 0
        for position, count in self.positions(reverse):
            if not count:
                continue
            chunk = self.chunk(position)
            if value in chunk:
                values = chunks.split(chunk)
                if reverse:
                    values.reverse()
                for at, element in enumerate(values[:left]):
                    if element == value:
                        yield self.count - 1 - passed - at if reverse else passed + at
            passed += count
            left -= count
            if left <= 0:
                return

    def set(self, index: int, value: bytes) -> None:
        position, offset = self.locate(index)
        values = chunks.split(self.chunk(position))
        values[offset] = value
        self._replace(position, values)

    def insert(self, index: int, value: bytes) -> None:
        """Insert a value before the element with this index, or at the end if the index is `count`."""
        if index == self.count:
            position, offset = self.locate(index - 1)
            offset += 1
        else:
            position, offset = self.locate(index)
        values = chunks.split(self.chunk(position))
        values.insert(offset, value)
        self._replace(position, values)
        self.count += 1

    def remove(self, value: bytes, most: int, *, reverse: bool = False) -> int:
        """Remove up to `most` equal elements (0: all), beginning at one end. Returns how many were removed."""
        left = most or self.count
        changed: list[tuple[ChunkPosition, list[bytes]]] = []
        removed = 0
        for position, count in self.positions(reverse):
            if not count or value not in (chunk := self.chunk(position)):
                continue
            values = chunks.split(chunk)
            before = len(values)
            if reverse:
                values.reverse()
            kept: list[bytes] = []
            for element in values:
                if element == value and left:
                    left -= 1
                else:
                    kept.append(element)
            if len(kept) != before:
                removed += before - len(kept)
                if reverse:
                    kept.reverse()
                changed.append((position, kept))
            if not left:
                break
        # Replace from the end, so that positions stay valid, and replace the end chunks last, because chunks from the
        # middle may become end chunks.
        for position, kept in sorted(
            changed, key=lambda edit: (edit[0][0] >= 0, edit[0] == _TAIL, edit[0]), reverse=True
        ):
            self._replace(position, kept)
        self.count -= removed
        return removed

    # storing

    def save(self, deadline: int = 0) -> None:
        """Store the changes; an empty list is deleted. `deadline` is for a new key; an existing key keeps its own."""
        record = self.record
        if not self.count:
            if record is not None:
                self.db.remove(record)
            return
        is_single_chunk = not self._tail_count and not self._has_middle_chunks()
        if is_single_chunk and (
            not self._incarnation
            or (self._head is not None and len(self._head) <= self._limit // 2 and self._head_changed)
        ):
            payload = INLINE_HEAD + self._head_chunk()
        else:
            self._split()
            if self._head_changed and self._head is not None:
                self._put(self._head_id, self._head)
            if self._tail_changed and self._tail is not None:
                self._put(self._tail_id, self._tail)
            if self._directory is not None:
                self._directory.save()
            ends = (self._head_id, self._head_count, self._tail_id, self._tail_count)
            payload = LAYOUT.pack(SPLIT, self._incarnation, self.count, self._next_id, *ends)
        if record is None:
            self.db.store(self.key, RecordType.LIST, payload, deadline)
        else:
            self.db.rewrite(record, payload)
