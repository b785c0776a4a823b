"""Redis' numbered databases, which find, store and expire the records (`records`) of their keys.

A database number refers to a *generation* of keys; one record, the catalog, maps numbers to generations. FLUSHDB gives
a number a new generation and leaves the old one to the purge (`clearing`); SWAPDB exchanges two. A number that is not
in the catalog refers to the generation of the same number, so nodes with different --redisDatabases agree on where
keys are. Key counts are kept in memory, written with each batch that changes them, and read by a new leader.

A deadline is an absolute time in Unix milliseconds. A record whose deadline is not after `View.due_ms` is absent, and
removed later in the background (`clearing`); only the leader decides this (`View.confirm_expiry`). Each record with a
deadline has exactly one entry in the expiry index (`keyspace.expiry_key`); every method here maintains it. The same
holds for a hash whose fields have deadlines (`field_expiry`), which is absent when they have all passed.

The elements of a split collection (`collections`) and the chunks of a large string (`string_chunks`) are stored apart
from its record. When such a record is deleted, overwritten, expired or purged, one marker record is written, and the
elements are removed in the background. RENAME, MOVE and EXPIRE change only the record.

The serving leader uses this module, and a follower for the commands that it answers itself (`follow`). Everything is
synchronous and goes through the view.
"""

from __future__ import annotations

import random
from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import contextmanager
from struct import Struct
from typing import Final, Protocol, TypeVar

from xxhash import xxh3_64_digest

from elastickv.errors import Fault, KvError
from elastickv.formats import Since
from elastickv.kv.keyspace import (
    EXPIRY,
    LONG_KEY,
    META,
    REDIS,
    SIZE_PREFIX,
    SUSPENDED_EXPIRY_KEY,
    expiry_key,
    read_u32,
    read_u64,
    redis_prefix,
    u32,
    u64,
)
from elastickv.kv.views.batch import Unwritten
from elastickv.kv.views.view import BATCH_SIZE_DIVISOR, View
from elastickv.redis_api.codecs.arguments import INT64_MAX, INT64_MIN, integer
from elastickv.redis_api.codecs.errors import OVERFLOW
from elastickv.redis_api.values import events, string_chunks
from elastickv.redis_api.values.accesses import Get
from elastickv.redis_api.values.clearing import INDEXED_AT, Clearing, DueEntries
from elastickv.redis_api.values.collections import (
    SPLIT,
    EncodingLimits,
    copy_elements,
    folded,
    incarnation_of,
    incarnations_of,
)
from elastickv.redis_api.values.decoded import DecodedCache
from elastickv.redis_api.values.eviction import Eviction
from elastickv.redis_api.values.indexing import ONLY_DEADLINE, Indexing
from elastickv.redis_api.values.records import (
    CHUNKED,
    EDITED,
    FIELD_DEADLINES,
    HAS_DEADLINE,
    HASH_END,
    PLAIN,
    PREFIX_LENGTH,
    Data,
    Record,
    RecordType,
    build,
    has_expired,
    key_of,
    parse,
    summary_of,
)
from elastickv.redis_api.values.reservoirs import Reservoirs
from elastickv.redis_api.values.string_chunks import Chunks
from elastickv.redis_api.values.tree.cache import TreeCache
from elastickv.thresholds import THRESHOLDS

FIRST_FREE_GENERATION: Final = 1 << 16
"""Lower generations belong to the numbers that were never flushed or swapped; --redisDatabases is always smaller."""
_CATALOG_KEY: Final = META + b"redis"
_SEED_KEY: Final = META + b"hash-seed"
SIZE: Final = Struct(">QQ")
"""The numbers of keys in a generation and of keys with a deadline. The number of keys with FIELD_DEADLINES follows,
unless it is 0."""
_KEPT_FLAGS: Final = EDITED | CHUNKED | FIELD_DEADLINES
_LONGEST_INTEGER: Final = 20

Listener = Callable[["Database", int, bytes, bytes], None]
"""Called with (database, event class, event name, key); see `events`."""


Watcher = Callable[[bytes], None]
"""Called with the `watch_name` of a key that has changed; with b"" if any key of a `KeySet` may have changed."""


class OpenCollection(Unwritten, Protocol):
    """A collection that stays decoded while the commands of a batch change it, and is written once (`keep_open`)."""

    deadline: int


Kept = TypeVar("Kept", bound=OpenCollection)


def pack_sizes(keys: int, expiring: int, with_field_deadlines: int) -> bytes:
    packed = SIZE.pack(keys, expiring)
    return packed + u64(with_field_deadlines) if with_field_deadlines else packed


def read_sizes(packed: bytes | None) -> tuple[int, int, int]:
    if not packed:
        return 0, 0, 0
    keys, expiring = SIZE.unpack_from(packed)
    return keys, expiring, int.from_bytes(packed[SIZE.size :])


def _sum(text: bytes, step: int) -> int:
    number = integer(text) + step
    if not INT64_MIN <= number <= INT64_MAX:
        raise OVERFLOW
    return number


class Database:
    """One numbered database: the keys of its current generation."""

    __slots__ = (
        "_get",
        "_indexed_initials",
        "_last_lookup_key",
        "_last_lookup_physical",
        "databases",
        "expiring",
        "generation",
        "indexed_prefixes",
        "number",
        "prefix",
        "seed",
        "size",
        "view",
        "with_field_deadlines",
    )

    def __init__(self, databases: Databases, number: int) -> None:
        self.databases = databases
        self.view = databases.view
        self._get: Get = databases.view.get
        self.prefix = redis_prefix(number)
        self.seed = databases.view.hash_seed
        self.number = number
        self.size = 0
        """Number of keys (DBSIZE), including expired keys that have not been removed yet."""
        self.expiring = 0
        """Number of keys with a deadline."""
        self.with_field_deadlines = 0
        """Number of hashes whose fields have deadlines."""
        self.generation = number
        self.indexed_prefixes: tuple[bytes, ...] = ()
        """The prefixes of the keys that search indexes cover. Only the leader knows the prefixes."""
        self._indexed_initials = b""
        """For each value of a key's first byte, 1 if the key may begin with one of the `indexed_prefixes`."""
        self._last_lookup_key: bytes | None = None
        """The key that `collection` looked up last. The same key is often looked up many times in a row."""
        self._last_lookup_physical = b""
        """The physical key of that key's record."""

    def use_generation(self, generation: int) -> None:
        """Make this database number refer to another generation, and read that generation's key counts."""
        self.generation = generation
        self.prefix = redis_prefix(generation)
        self.use_indexed_prefixes()
        self.seed = self.view.hash_seed
        self._last_lookup_key = None
        self.size, self.expiring, self.with_field_deadlines = read_sizes(self.view.get(SIZE_PREFIX + u32(generation)))

    def use_indexed_prefixes(self) -> None:
        """Refresh `indexed_prefixes`. Call this when the search indexes of the generation may have changed."""
        prefixes = self.indexed_prefixes = self.databases.indexing.prefixes.get(self.generation, ())
        initials = bytearray(256 if prefixes else 0)
        for prefix in prefixes:
            if prefix:
                initials[prefix[0]] = 1
        self._indexed_initials = b"\1" * 256 if b"" in prefixes else bytes(initials)

    def may_be_indexed(self, key: bytes, start: int) -> bool:
        """Whether a search index may cover the key in `key[start:]`.

        A look at the key's first byte usually avoids the call of `startswith`, which is slow.
        """
        if not self._indexed_initials or (len(key) > start and not self._indexed_initials[key[start]]):
            return False
        return key.startswith(self.indexed_prefixes, start)

    def count(self, keys: int, deadlines: int = 0) -> None:
        """Add to the number of keys and to the number of keys with a deadline."""
        self.size += keys
        self.expiring += deadlines
        self.databases.dirty[self] = None

    def sizes(self) -> tuple[int, int]:
        """`size` and `expiring` for a reply, which then waits for the batch that last changed them."""
        if self in self.databases.dirty:
            self.view.dependency = self.view.forming
        else:
            self.view.get(SIZE_PREFIX + u32(self.generation))
        return self.size, self.expiring

    # reading

    def look_up_with(self, get: Get) -> None:
        """Use this function in place of `View.get`; it also records the access, for eviction (`accesses`)."""
        self._get = get

    @contextmanager
    def unrecorded(self) -> Iterator[None]:
        """Do not record accesses (CLIENT NO-TOUCH), so that reads do not protect a key from eviction."""
        get, self._get = self._get, self.view.get
        try:
            yield
        finally:
            self._get = get

    def peek(self, key: bytes) -> Record | None:
        """`read` without recording an access, for commands such as TTL and TYPE that do not use the value."""
        get, self._get = self._get, self.view.get  # `unrecorded` would cost more than the read itself
        try:
            return self.read(key)
        finally:
            self._get = get

    def physical(self, key: bytes) -> bytes:
        """The physical key of the key's record."""
        return self.prefix + xxh3_64_digest(key, self.seed) + (key if len(key) <= LONG_KEY else folded(key))

    def lookup(self, key: bytes) -> Record | None:
        """The key's record; None when the key does not exist or has expired."""
        physical = self.physical(key)
        raw = self._get(physical)
        if raw is None:
            return None
        record = parse(physical, raw)
        deadline = record.deadline
        if (deadline and deadline <= self.view.due_ms) or (
            raw[0] & FIELD_DEADLINES and has_expired(raw, self.view.due_ms)
        ):
            self.view.confirm_expiry()
            return None
        return record

    def read(self, key: bytes) -> Record | None:
        """`lookup` for commands that read the key: INFO counts a keyspace hit or miss."""
        record = self.lookup(key)
        if record is None:
            self._missed(key)
        else:
            self.databases.hits += 1
        return record

    def _missed(self, key: bytes) -> None:
        self.databases.misses += 1
        if self.databases.listener is not None:
            self.notify(events.KEY_MISS, b"keymiss", key)

    def typed(self, key: bytes, type: RecordType) -> Record | None:
        """`lookup` for a key of this type. KvError(WRONG_TYPE) for another type."""
        record = self.lookup(key)
        if record is not None and record.type is not type:
            raise KvError(Fault.WRONG_TYPE)
        return record

    def read_typed(self, key: bytes, type: RecordType) -> Record | None:
        """`read` for a key of this type. KvError(WRONG_TYPE) for another type."""
        record = self.read(key)
        if record is not None and record.type is not type:
            raise KvError(Fault.WRONG_TYPE)
        return record

    def string(self, key: bytes) -> bytes | None:
        """The string at `key`, or None. KvError(WRONG_TYPE) for another type; also see `Chunks.whole`."""
        found = self.string_or_record(key)
        if not isinstance(found, Record):
            return found
        chunks = string_chunks.opened(self.view, found)
        return chunks.whole(0, chunks.length)

    def string_or_record(self, key: bytes) -> bytes | Record | None:
        """Like `string`, but return the record (without its physical key) if the string is in chunks.

        This is the hot path of GET.
        """
        raw = self._get(self.physical(key))
        if raw is None:
            self._missed(key)
            return None
        if raw[0] in PLAIN:
            self.databases.hits += 1
            return raw[1:]
        record = parse(b"", raw)
        deadline = record.deadline
        if (deadline and deadline <= self.view.due_ms) or (
            raw[0] & FIELD_DEADLINES and has_expired(raw, self.view.due_ms)
        ):
            self.view.confirm_expiry()
            self._missed(key)
            return None
        self.databases.hits += 1
        if record.type is not RecordType.STRING:
            raise KvError(Fault.WRONG_TYPE)
        return record if raw[0] & CHUNKED else record.payload

    def exists(self, key: bytes) -> bool:
        return self.lookup(key) is not None

    # writing

    def set_string(self, key: bytes, value: bytes, deadline: int = 0) -> None:
        """Set the key, whatever its type was. `deadline` 0: it does not expire. This is the hot path of SET."""
        if len(value) > THRESHOLDS.string_bytes:
            self.view.check_size(len(value))
            self._set_chunks(key, value, deadline)
            return
        if len(key) <= LONG_KEY and not deadline:
            physical = self.physical(key)
            old = self._get(physical)
            if old is None or old[0] in PLAIN:
                self.put_plain(physical, key, old, b"\0" + value)
                return
        self.store(key, RecordType.STRING, value, deadline)

    def _set_chunks(self, key: bytes, value: bytes, deadline: int) -> None:
        old = self.view.get(self.physical(key))
        chunks = None if old is None else self._chunks_in(old)
        if chunks is not None and chunks.can_become(len(value)) and self._may_replace_unread():
            chunks.replace(value)
        else:
            chunks = self.new_chunks(value)
        self.store(key, RecordType.STRING, chunks.header(), deadline, flags=CHUNKED)

    def new_chunks(self, source: bytes, start: int = 0) -> Chunks:
        """Write `source[start:]` in chunks. The caller must store their header."""
        chunks = string_chunks.empty(self.view, self.databases.new_incarnation())
        chunks.replace(source, start)
        return chunks

    def _chunks_in(self, raw: bytes) -> Chunks | None:
        return string_chunks.opened(self.view, parse(b"", raw)) if raw[0] & CHUNKED else None

    def _converted(self, record: Record) -> Record:
        """Convert a record that is about to be rewritten, if it has a large string of an older format.

        Writes the string in chunks, and returns a record that refers to the chunks. Other records are returned
        unchanged.
        """
        if (
            record.length <= THRESHOLDS.string_bytes
            or record.type is not RecordType.STRING
            or record.chunked
            or record.length > self.view.most_bytes
        ):
            return record
        old, start = record.raw, record.start
        raw = bytes((old[0] | CHUNKED,)) + old[1:start] + self.new_chunks(old, start).header()
        return Record(record.physical, raw, record.type, record.deadline, start)

    def add_to_string(self, key: bytes, step: int) -> int:
        """Add `step` to the integer at `key` (0 if there is none) and return the sum. This is the hot path of INCR.

        RedisError when the string is not an integer or the sum exceeds 64 bits; KvError(WRONG_TYPE) for another type.
        """
        if len(key) <= LONG_KEY:
            physical = self.physical(key)
            old = self._get(physical)
            if old is None or old[0] in PLAIN:
                number = step if old is None else _sum(old[1:], step)
                self.put_plain(physical, key, old, b"\0%d" % number)
                return number
        record = self.typed(key, RecordType.STRING)
        if record is None:
            self.store(key, RecordType.STRING, b"%d" % step)
            return step
        chunks = self._chunks_in(record.raw)
        number = _sum(record.payload if chunks is None else chunks.read(0, _LONGEST_INTEGER + 1), step)
        self.rewrite(record, b"%d" % number)
        return number

    def put_plain(self, physical: bytes, key: bytes, old: bytes | None, raw: bytes) -> None:
        """Write the complete record of a short key without a deadline.

        `old` is the record that it replaces, or None. The old record must be of the same type and have no deadline
        either, and a split collection must keep its elements.
        """
        databases = self.databases
        if old is None:
            self.size += 1
            databases.dirty[self] = None
            if databases.listener is not None:
                self.notify(events.NEW, b"new", key)
        self.view.put(physical, raw)
        self.changed(physical)

    def store(
        self, key: bytes, type: RecordType, payload: Data, deadline: int = 0, *, edited: bool = False, flags: int = 0
    ) -> tuple[bytes, bytes]:
        """Write a record of any type, whatever the key held before. Returns (physical key, record), for `decoded`."""
        raw = build(key, int(type) | flags | (EDITED if edited else 0), payload, deadline)
        if len(raw) > self.view.most_bytes:
            self.view.check_size(len(raw))
        physical = self.physical(key)
        old = self._get(physical)
        if old is None:
            self.count(1, 1 if deadline else 0)
        else:
            self._release(old, raw)
            self._drop_deadline(physical, old, deadline)
        if has_field_deadlines := (flags if old is None else flags | old[0]) & FIELD_DEADLINES:
            self._index_fields(physical, old, raw)
        self.view.put(physical, raw)
        if deadline:
            self._index(expiry_key(deadline, physical))
        self.changed(physical)
        if has_field_deadlines or self.databases.listener is not None:
            if old is not None and has_expired(old, self.view.due_ms):
                self._report_expired(key, old)
                old = None
            if old is None:
                self.notify(events.NEW, b"new", key)
        return physical, raw

    def store_record(self, key: bytes, record: Record) -> None:
        """Store the record of another key, or of another database, under `key`, with its deadline.

        A split collection keeps its elements: `remove` the other key with `keep_elements`.
        """
        record = self._converted(record)
        self.store(key, record.type, record.view, record.deadline, flags=record.raw[0] & _KEPT_FLAGS)

    def copy_record(self, key: bytes, record: Record, keeps: Callable[[bytes, bytes], bool] | None = None) -> None:
        """Store a copy of another key's record under `key`. The elements of a split collection are copied, too,
        or those for whose key and value `keeps` returns True."""
        if incarnation_of(record.raw) is None:
            self.store_record(key, record)
            return
        chunks = self._chunks_in(record.raw)
        if chunks is None:
            payload = copy_elements(self.view, record, self.databases.new_incarnation, keeps)
        else:
            copy = self.new_chunks(b"")
            copy.copy_from(chunks)
            payload = copy.header()
        self.store(key, record.type, payload, record.deadline, flags=record.raw[0] & _KEPT_FLAGS)

    def rewrite(self, record: Record, *payload: Data, edited: bool = False) -> bytes:
        """Replace the payload of an existing key by these parts. Returns the new record, for `decoded`."""
        raw = record.raw
        head = raw[0] & ~(EDITED | CHUNKED) | (EDITED if edited else 0)
        start = record.start
        new = b"".join((raw[:start] if head == raw[0] else bytes((head,)) + raw[1:start], *payload))
        if len(new) > self.view.most_bytes:
            self.view.check_size(len(new))
        if raw[0] & CHUNKED or (
            record.type is not RecordType.STRING
            and raw[start] == SPLIT
            and new[start : start + 9] != raw[start : start + 9]
        ):
            self._release(raw, new)
        self.view.put(record.physical, new)
        self.changed(record.physical)
        return new

    def keep_open(self, record: Record, collection: OpenCollection) -> None:
        """Write the header of a changed split collection at the end of the batch, once for all its changes.

        Until then, the method `collection` returns the open collection.
        """
        self.view.put_unwritten(record.physical, collection)
        self.changed(record.physical)

    def collection(self, key: bytes, wanted: RecordType, kind: type[Kept], reads: bool = False) -> Kept | Record | None:
        """The collection of this `kind` that `keep_open` got for the key in this batch, if it has not expired.
        Otherwise the result of `typed` or, if the command only `reads`, of `read_typed`."""
        view = self.view
        unwritten = view.forming.unwritten
        if unwritten:
            if key != self._last_lookup_key:
                self._last_lookup_key, self._last_lookup_physical = key, self.physical(key)
            found = unwritten.get(self._last_lookup_physical)
            if type(found) is kind and not (found.deadline and found.deadline <= view.due_ms):
                view.dependency = view.forming
                if reads:
                    self.databases.hits += 1
                return found
        return self.read_typed(key, wanted) if reads else self.typed(key, wanted)

    def replace(self, record: Record, payload: bytes) -> bytes:
        """`rewrite` for an inline collection that stays inline. This is the hot path of HSET and SADD."""
        raw = record.raw[: record.start] + payload
        self.view.put(record.physical, raw)
        self.changed(record.physical)
        return raw

    def set_deadline(self, record: Record, deadline: int) -> None:
        """Change the deadline of an existing key; 0 removes it."""
        raw = self._converted(record).raw
        physical = record.physical
        self._drop_deadline(physical, raw, deadline)
        rest = memoryview(raw)[9 if record.deadline else 1 :]
        if deadline:
            self.view.put(physical, b"".join((bytes((raw[0] | HAS_DEADLINE,)), u64(deadline), rest)))
            self._index(expiry_key(deadline, physical))
        else:
            self.view.put(physical, b"".join((bytes((raw[0] & ~HAS_DEADLINE,)), rest)))
        is_only_change = not self.databases.unindexed
        self.changed(physical)
        if is_only_change:
            self.note_edit(ONLY_DEADLINE)

    def delete(self, key: bytes) -> bool:
        """Remove the key. Returns whether it existed and had not expired."""
        physical = self.physical(key)
        old = self._get(physical)
        if old is None:
            return False
        self._release(old)
        self._remove(physical, old)
        if old[0] & (HAS_DEADLINE | FIELD_DEADLINES) and has_expired(old, self.view.due_ms):
            self.databases.expired += self._report_expired(key, old)
            return False
        return True

    def evict(self, physical: bytes, *, volatile: bool, uncounted: list[bytes] | None = None) -> int:
        """Remove the key with this physical key to free memory. Returns the number of bytes freed, also in search
        indexes. The incarnations whose elements are not included in that number are added to `uncounted`.

        0 bytes: the key does not exist any more, or `volatile` allows only keys with a deadline and it has none.
        """
        raw = self.view.get(physical)
        if raw is None or (volatile and not raw[0] & HAS_DEADLINE):
            return 0
        self._release(raw)
        self._remove(physical, raw)
        self.view.note_removed(physical, len(raw))
        freed = len(physical) + len(raw) + (len(expiry_key(0, physical)) if raw[0] & HAS_DEADLINE else 0)
        if self.databases.unindexed:
            indexing = self.databases.indexing
            garbage_before = indexing.reclaimable_bytes()
            indexing.update()
            freed += max(0, indexing.reclaimable_bytes() - garbage_before)
        self.notify(events.EVICTED, b"evicted", key_of(physical, raw))
        chunks = self._chunks_in(raw)
        if chunks is None and uncounted is not None:
            uncounted += incarnations_of(raw)
        return freed + (0 if chunks is None else chunks.stored)

    def remove(self, record: Record, *, keep_elements: bool = False) -> None:
        """Remove an existing key. `keep_elements`: its elements belong to another key now (`store_record`)."""
        if not keep_elements:
            self._release(record.raw)
        self._remove(record.physical, record.raw)

    def _remove(self, physical: bytes, raw: bytes) -> None:
        self.view.delete(physical)
        head = raw[0]
        if head not in PLAIN:
            self.databases.decoded.forget(physical)
        if head & HAS_DEADLINE:
            self.view.delete(expiry_key(read_u64(raw, 1), physical))
        if head & FIELD_DEADLINES:
            self._index_fields(physical, raw, None)
        self.count(-1, -1 if head & HAS_DEADLINE else 0)
        self.changed(physical)

    def _release(self, old: bytes, new: bytes | None = None) -> None:
        """Drop the elements of a record that is removed, unless the record that replaces it refers to them."""
        incarnation = incarnation_of(old)
        if incarnation is None:
            return
        chunks = self._chunks_in(old)
        is_kept = new is not None and incarnation_of(new) == incarnation
        if chunks is None or is_kept or not (self._may_replace_unread() and chunks.delete_if_few()):
            self.databases.clearing.release(old, new)

    def _may_replace_unread(self) -> bool:
        """Whether chunks may be overwritten or deleted without reading them. The bytes of cold ones would then still
        count for eviction (`View.growth`), so they are left to the purge, which reads them."""
        return not self.view.cold.is_active or self.databases.eviction.accesses is None

    def _index_fields(self, physical: bytes, old: bytes | None, new: bytes | None) -> None:
        if growth := self.databases.clearing.index_fields(physical, old, new):
            self.with_field_deadlines += growth
            self.databases.dirty[self] = None

    def _index(self, index_key: bytes) -> None:
        self.view.put(index_key, b"")
        if index_key < self.databases.clearing.due_from:
            self.databases.clearing.due_from = index_key

    def _drop_deadline(self, physical: bytes, old: bytes, deadline: int) -> None:
        """Update the expiry index and the number of deadlines before a record with `deadline` replaces `old`."""
        if old[0] & HAS_DEADLINE:
            old_deadline = read_u64(old, 1)
            if old_deadline != deadline:
                self.view.delete(expiry_key(old_deadline, physical))
            if not deadline:
                self.count(0, -1)
        elif deadline:
            self.count(0, 1)

    # notifications

    def notify(self, event_class: int, event: bytes, key: bytes) -> None:
        """Publish a keyspace notification; `events` has the classes."""
        listener = self.databases.listener
        if listener is not None:
            listener(self, event_class, event, key)

    def _report_expired(self, key: bytes, raw: bytes) -> bool:
        """Announce the removal of an expired record. Returns whether the key has expired, and not its fields."""
        if raw[0] & HAS_DEADLINE and read_u64(raw, 1) <= self.view.due_ms:
            self.notify(events.EXPIRED, b"expired", key)
            return True
        self.databases.expired_fields += summary_of(raw)[0]
        self.notify(events.HASH, b"hexpired", key)
        self.notify(events.GENERIC, b"del", key)
        return False

    # watching

    def watch_name(self, physical: bytes) -> bytes:
        """The name of a key in `Databases.watched`. It contains the database number and not the generation, because a
        watch outlives FLUSHDB and SWAPDB."""
        return u32(self.number) + physical[PREFIX_LENGTH:]

    def changed(self, physical: bytes) -> None:
        """Tell watchers and search indexes about a change of a key's value or deadline. Every such change must call
        this, including removal, expiry and eviction.

        FLUSHDB and SWAPDB change no key, but the generation. As in Redis, the consumer groups of a stream do not count.
        """
        databases = self.databases
        if databases.watched or databases.key_sets:
            databases.touch(self.watch_name(physical))
        if self.indexed_prefixes and self.may_be_indexed(physical, HASH_END):
            databases.unindexed[physical] = self
            databases.edited = None

    def note_edit(self, edited: object) -> None:
        """Tell search indexes that the command has changed only this part of one existing key: the JSON path, the list
        of hash fields, or ONLY_DEADLINE. Call this after the change."""
        if len(self.databases.unindexed) == 1:
            self.databases.edited = edited

    def touch_all(self) -> None:
        """All keys changed: call back the clients that watch an existing key of this database."""
        number, databases = u32(self.number), self.databases
        names = [*databases.watched]
        for keys in databases.key_sets:
            names += keys.names
        for name in self.view.counted(names):
            if name.startswith(number) and self._get(self.prefix + name[len(number) :]) is not None:
                databases.touch(name)


class KeySet:
    """Watches many keys. Registering the set takes constant time, but every changed key must be looked up in
    the set."""

    __slots__ = ("callback", "names")

    def __init__(self, names: Collection[bytes], callback: Watcher) -> None:
        self.names = names
        self.callback = callback


class Databases:
    """All databases of the node, and the state that they share."""

    def __init__(self, view: View, count: int, rng: random.Random) -> None:
        self.view = view
        self.rng = rng
        self.numbered = [Database(self, number) for number in range(count)]
        self.next_generation = FIRST_FREE_GENERATION
        self._beyond: list[int] = []
        """Generations of numbers beyond this node's --redisDatabases, which a node with a larger value has used."""
        self._followed: tuple[bytes | None, bytes | None, bytes | None] | None = None
        """The records that `follow` read last; None after `load`."""
        self.watched: dict[bytes, set[Watcher]] = {}
        """Callbacks for WATCH, called when the key changes, by `Database.watch_name`."""
        self.key_sets: dict[KeySet, None] = {}
        """The registered key sets. Like a callback in `watched`, a key set is removed when it is called back."""
        self.dirty: dict[Database, None] = {}
        """Databases whose counts have changed since they were last written."""
        self.hits = 0
        self.misses = 0
        self.expired = 0
        """Number of keys removed because they expired."""
        self.expired_fields = 0
        """Number of hash fields removed because they expired."""
        self.in_job = False
        """A job that may write has begun (`execution.jobs`): nothing else may change the data."""
        self.job_is_for_import = False
        """`View.for_import` of that job, between its slices."""
        self._touched: dict[bytes, None] = {}
        """The watched keys that the running job has changed."""
        self.limits = EncodingLimits()
        self.decoded = DecodedCache()
        self.reservoirs = Reservoirs()
        self.trees = TreeCache()
        self.clearing = Clearing(view)
        self.eviction = Eviction(view, rng, self.numbered, self.clearing, self._records_of_key)
        self.listener: Listener | None = None
        """Called for every keyspace event. None when notifications are off, and then events cost nothing."""
        self.indexing = Indexing()
        self.unindexed: dict[bytes, Database] = {}
        """The physical keys that search indexes may cover, and that the present command has changed."""
        self.edited: object = None
        """The changed part of the only key in `unindexed`; None if any part may have changed (`Database.note_edit`)."""

    def new_incarnation(self) -> bytes:
        """A new ID for the elements of a split collection, which no leader has used before.

        It is a hybrid timestamp. Those are logged with their batch and never repeat. A dropped batch stores no
        elements, so the IDs that it took may be issued again.
        """
        return u64(self.view.timestamp())

    def update_indexes(self) -> None:
        """Update the search indexes for the changed keys. Call this after each command, and after other changes of
        keys."""
        if self.unindexed:
            self.indexing.update()

    def load(self) -> None:
        """Read the catalog and the sizes from the view: this node became leader, or writes were dropped."""
        self.dirty.clear()
        self.reservoirs.clear()
        self.clearing.reset()
        self._followed = None
        seed = self.view.get(_SEED_KEY)
        if seed is None and self.view.writable:
            seed = u64(self.rng.getrandbits(64))
            self.view.put(_SEED_KEY, seed)
        self._use(seed or u64(0), self.view.get(_CATALOG_KEY), self.view.get(SUSPENDED_EXPIRY_KEY))

    def reload_sizes(self) -> None:
        """Read the counts again that have changed since `save_sizes`, because their writes were undone."""
        for database in self.dirty:
            database.use_generation(database.generation)
        self.dirty.clear()

    def touch(self, name: bytes) -> None:
        """Call back the watchers of a changed key. During a job, the callbacks wait for `end_job`."""
        if self.key_sets:
            self._touch_key_sets(name)
        if name not in self.watched:
            return
        if self.in_job:
            self._touched[name] = None
            return
        for callback in self.watched.pop(name):
            callback(name)

    def _touch_key_sets(self, name: bytes) -> None:
        for keys in [key_set for key_set in self.key_sets if name in key_set.names]:
            if self.in_job:
                self._touched[name] = None
            else:
                del self.key_sets[keys]
                keys.callback(name)

    def touch_all(self) -> None:
        """Call back all watchers, because any key may have changed."""
        watched, self.watched = self.watched, {}
        key_sets, self.key_sets = self.key_sets, {}
        for name, callbacks in watched.items():
            for callback in callbacks:
                callback(name)
        for keys in key_sets:
            keys.callback(b"")

    def end_job(self, kept: bool) -> None:
        self.in_job = False
        if self._touched:
            touched, self._touched = self._touched, {}
            for name in touched if kept else ():
                if self.key_sets or name in self.watched:
                    self.touch(name)

    def follow(self) -> None:
        """Read the catalog again on a follower, if it has changed. Call this before commands read."""
        view = self.view
        found = (view.get_often(_SEED_KEY), view.get_often(_CATALOG_KEY), view.get_often(SUSPENDED_EXPIRY_KEY))
        if found != self._followed:
            self.dirty.clear()
            self._use(found[0] or u64(0), found[1], found[2])
            self._followed = found

    def _use(self, seed: bytes, catalog: bytes | None, suspension: bytes | None) -> None:
        self.view.hash_seed = read_u64(seed)
        self.view.expiry_suspended_for = suspension or b""
        catalog = catalog or u32(FIRST_FREE_GENERATION)
        self.next_generation, *generations = [read_u32(catalog, at) for at in range(0, len(catalog), 4)]
        generations.extend(range(len(generations), len(self.numbered)))
        self._beyond = generations[len(self.numbered) :]
        for database, generation in zip(self.numbered, generations, strict=False):
            database.use_generation(generation)

    def save_sizes(self) -> None:
        """Add the counts that changed to the batch; called right before it is proposed."""
        while self.dirty:  # a job may be suspended in between
            database = next(reversed(self.dirty))
            sizes = pack_sizes(database.size, database.expiring, database.with_field_deadlines)
            self.view.put(SIZE_PREFIX + u32(database.generation), sizes)
            self.dirty.pop(database, None)  # only now, so that the counts are not lost if `put` fails

    def _records_of_key(self, physical: bytes) -> list[bytes]:
        return self.indexing.with_records(physical)

    def records_of_deadline(self, index_key: bytes) -> list[bytes]:
        """Return the keys of the records that are read for an entry of an index of deadlines."""
        return self._records_of_key(index_key[INDEXED_AT:])

    def expire_due(self, limit: int) -> int:
        """Remove at most `limit` keys whose deadline has passed. Returns how many were removed."""
        view, clearing = self.view, self.clearing
        end = EXPIRY + u64(view.due_ms + 1)
        if clearing.due_from >= end or view.expiry_suspended_for:
            return 0
        # No scan is needed before the next deadline. Scans are expensive while there are many writes.
        due = DueEntries(view, EXPIRY, clearing.due_from, end)
        by_prefix = {database.prefix: database for database in self.numbered}
        size_bytes = 0
        full_at = view.forming.size_bytes + view.most_bytes // BATCH_SIZE_DIVISOR  # search indexes add rows
        removed, together = 0, self.indexing.removed_together()
        for index_key in due.cached(limit, self.records_of_deadline):
            if size_bytes >= THRESHOLDS.cleared_bytes or view.forming.size_bytes > full_at:
                break
            removed += 1
            clearing.due_from = index_key  # a step that fails must not count its earlier keys again
            physical = index_key[INDEXED_AT:]
            raw = view.get(physical)
            assert raw is not None, "every expiry index entry has a record"
            size_bytes += len(raw)
            clearing.release(raw)
            growth = clearing.index_fields(physical, raw, None) if raw[0] & FIELD_DEADLINES else 0
            view.delete(index_key)
            view.delete(physical)
            database = by_prefix.get(physical[:PREFIX_LENGTH])
            if database is not None:
                self.expired += 1
                database.count(-1, -1)
                database.with_field_deadlines += growth
                database.changed(physical)
                if self.unindexed and len(self.unindexed) >= together:
                    self.indexing.update_removed()
                if self.listener is not None:
                    database.notify(events.EXPIRED, b"expired", key_of(physical, raw))
            else:
                # No database number on this node refers to the generation: it is being purged, or it belongs to a
                # number that only nodes with a larger --redisDatabases have.
                size_key = SIZE_PREFIX + physical[len(REDIS) : PREFIX_LENGTH]
                packed = view.get(size_key)
                if packed:
                    size, expiring, with_field_deadlines = read_sizes(packed)
                    view.put(size_key, pack_sizes(size - 1, expiring - 1, with_field_deadlines + growth))
        if self.unindexed:
            self.indexing.update_removed()
        clearing.due_from = due.following
        return removed

    def suspend_expiry(self, source: bytes) -> None:
        """Keep expired keys and fields until `resume_expiry`, because the source of an import may have renewed them.

        Only the import sees them. A node of format 7 would show them to all clients, so no suspension begins
        before `finalize`."""
        view = self.view
        view.get(SUSPENDED_EXPIRY_KEY)  # the reply depends on it
        if not view.expiry_suspended_for and self.can_suspend_expiry():
            view.put(SUSPENDED_EXPIRY_KEY, source)
            view.expiry_suspended_for = source

    def can_suspend_expiry(self) -> bool:
        return self.view.format_version >= Since.HIDDEN_EXPIRED_KEYS

    def resume_expiry(self, source: bytes | None) -> None:
        """End the suspension for this source, or for any."""
        view = self.view
        if view.get(SUSPENDED_EXPIRY_KEY) is not None and source in (None, view.expiry_suspended_for):
            view.delete(SUSPENDED_EXPIRY_KEY)
            view.expiry_suspended_for = b""

    def purge(self, limit: int) -> int:
        return self.clearing.purge(limit)

    def flush(self, numbers: Iterable[int]) -> None:
        """Empty these databases, and drop their search indexes. The old generations are purged in the background."""
        changed = False
        for number in numbers:
            database = self.numbered[number]
            self.indexing.drop_generation(database.generation)
            if not database.sizes()[0]:
                continue
            changed = True
            database.touch_all()
            self.clearing.drop_generation(database.generation)
            self.view.delete(SIZE_PREFIX + u32(database.generation))
            self.dirty.pop(database, None)
            database.use_generation(self.next_generation)
            self.next_generation += 1
        if changed:
            self._save_catalog()

    def swap(self, one: int, other: int) -> None:
        """Exchange the contents of two databases."""
        if one == other:
            return
        first, second = self.numbered[one], self.numbered[other]
        self.view.before_change(len(self.watched) + sum([len(keys.names) for keys in self.key_sets]))
        self.save_sizes()
        # A watched key has changed if it existed before the swap or exists after it.
        first.touch_all()
        second.touch_all()
        generation = first.generation
        first.use_generation(second.generation)
        second.use_generation(generation)
        first.touch_all()
        second.touch_all()
        self._save_catalog()

    def _save_catalog(self) -> None:
        generations = [database.generation for database in self.numbered] + self._beyond
        self.view.put(_CATALOG_KEY, b"".join(map(u32, [self.next_generation, *generations])))
        self.view.pin()

    def watch(self, database: Database, key: bytes, callback: Watcher) -> bytes:
        """Call back once when the key changes. Returns the name for `unwatch`."""
        name = database.watch_name(database.physical(key))
        self.watch_by_name(name, callback)
        return name

    def watch_by_name(self, name: bytes, callback: Watcher) -> None:
        self.watched.setdefault(name, set()).add(callback)

    def named(self, name: bytes) -> tuple[Database, bytes]:
        """Return the database and the physical key for a `watch_name`."""
        database = self.numbered[read_u32(name)]
        return database, database.prefix + name[4:]

    def unwatch(self, name: bytes, callback: Watcher) -> None:
        """Remove a `watch`, even if it was already called back."""
        callbacks = self.watched.get(name)
        if callbacks is not None:
            callbacks.discard(callback)
            if not callbacks:
                del self.watched[name]
