"""The reading half of a numbered database: finds the record (`records`) of a key.

A record whose deadline has passed is treated as absent at once; only the leader decides this (`View.confirm_expiry`).
"""

from __future__ import annotations

from abc import abstractmethod
from collections.abc import Iterator
from contextlib import contextmanager
from hashlib import blake2b
from typing import TYPE_CHECKING

from xxhash import xxh3_64_digest

from elastickv.errors import Fault, KvError
from elastickv.kv.keyspace import LONG_KEY, redis_prefix
from elastickv.redis_api.values import events
from elastickv.redis_api.values.accesses import Get
from elastickv.redis_api.values.records import CHUNKED, FIELD_DEADLINES, PLAIN, Record, RecordType, has_expired, parse
from elastickv.redis_api.values.string_chunks import opened

if TYPE_CHECKING:
    from elastickv.redis_api.values.databases import Databases


class Lookups:
    """The methods of `Database` that find keys and change nothing."""

    __slots__ = ("_get", "databases", "prefix", "seed", "view")

    def __init__(self, databases: Databases, generation: int) -> None:
        self.databases = databases
        self.view = databases.view
        self._get: Get = databases.view.get
        self.prefix = redis_prefix(generation)
        self.seed = databases.view.hash_seed

    @abstractmethod
    def notify(self, event_class: int, event: bytes, key: bytes) -> None:
        """Publish a keyspace notification; `events` has the classes."""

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
        """The physical key of the key's record.

        A long key is shortened to its beginning and a digest. The result is one byte longer than the longest complete
        key, so the two never collide. The digest is cryptographic, so that nobody can construct keys that collide.
        """
        if len(key) <= LONG_KEY:
            return self.prefix + xxh3_64_digest(key, self.seed) + key
        return (
            self.prefix + xxh3_64_digest(key, self.seed) + key[: LONG_KEY - 15] + blake2b(key, digest_size=16).digest()
        )

    def lookup(self, key: bytes) -> Record | None:
        """The key's record; None when the key does not exist or has expired."""
        physical = self.physical(key)
        raw = self._get(physical)
        if raw is None:
            return None
        record = parse(physical, raw)
        deadline = record.deadline
        if (deadline and deadline <= self.view.now_ms) or (raw[0] & FIELD_DEADLINES and self._has_expired(raw)):
            self.view.confirm_expiry()
            return None
        return record

    def _has_expired(self, raw: bytes) -> bool:
        return has_expired(raw, self.view.now_ms)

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
        chunks = opened(self.view, found)
        return chunks.whole(0, chunks.length)

    def string_or_record(self, key: bytes) -> bytes | Record | None:
        """`string`, but for a string in chunks its record, without the physical key. This is the hot path of GET."""
        raw = self._get(
            self.prefix + xxh3_64_digest(key, self.seed) + key if len(key) <= LONG_KEY else self.physical(key)
        )
        if raw is None:
            self._missed(key)
            return None
        if raw[0] in PLAIN:
            self.databases.hits += 1
            return raw[1:]
        record = parse(b"", raw)
        deadline = record.deadline
        if (deadline and deadline <= self.view.now_ms) or (raw[0] & FIELD_DEADLINES and self._has_expired(raw)):
            self.view.confirm_expiry()
            self._missed(key)
            return None
        self.databases.hits += 1
        if record.type is not RecordType.STRING:
            raise KvError(Fault.WRONG_TYPE)
        return record if raw[0] & CHUNKED else record.payload

    def exists(self, key: bytes) -> bool:
        return self.lookup(key) is not None
