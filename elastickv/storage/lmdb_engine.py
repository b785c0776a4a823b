"""The storage engine with LMDB.

One environment contains two databases: the data, and the record of the last log entry in it (the *mark*). Reads
test the `checksums`, and raise DamagedState.

Reads on the event loop's thread share a read transaction until the next `refresh`. So they see a consistent state, and
a `get` is a single call of LMDB (0.2 µs). `write` runs on a worker thread at the same time.

When the environment is replaced (see `lmdb_env`), the read transaction becomes invalid. The next read opens a new one
and so sees the latest writes before a `refresh`. This makes no difference to the state machine, which always refreshes
before the next write.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator
from contextlib import closing
from itertools import islice
from pathlib import Path

import lmdb

from elastickv.storage.checksums import ALL_KEYS, FORMAT_VERSION, NO_KEYS, checked, join_mark, split_mark, with_checksum
from elastickv.storage.codec import Corruption, NewerFormat, decode_applied, encode_applied
from elastickv.storage.engine import MAX_KEY_BYTES, Applied, WriteBatch, check_keys
from elastickv.storage.lmdb_copy import LmdbCopy
from elastickv.storage.lmdb_env import (
    MAP_LIMIT_BYTES,
    SMALLEST_MAP_BYTES,
    LmdbEnvironment,
    ReadTransaction,
    WriteTransaction,
)
from elastickv.storage.lmdb_snapshot import LmdbSnapshot
from elastickv.thresholds import THRESHOLDS

DATA = b"data"
MARK = b"mark"
APPLIED_KEY = b"applied"

_RESERVED_READERS = 8


class LmdbEngine:
    """Implements `Engine`."""

    def __init__(
        self,
        directory: Path,
        *,
        map_limit_bytes: int = MAP_LIMIT_BYTES,
        first_map_bytes: int | None = None,
        on_damage: Callable[[str], None] | None = None,
        vital_byte: int = -1,
    ) -> None:
        """Once the engine is open, `on_damage` is called before DamagedState is raised, on the same thread.

        A record with a damaged key seems to be missing. `get` rules that out for keys that begin with `vital_byte`."""
        self._vital_byte = vital_byte
        self._absent: set[bytes] = set()
        self._environment = LmdbEnvironment(
            directory,
            databases=(DATA, MARK),
            map_limit_bytes=map_limit_bytes,
            first_map_bytes=first_map_bytes,
        )
        try:
            self._applied = self._read_applied()
            self._generation = self._environment.generation
            self._transaction, self._bound = self._begin()
        except BaseException:
            self._environment.close()
            raise
        self._get = self._transaction.get
        if on_damage is not None:
            self._environment.on_damage = on_damage

    # -- reads, on the event loop's thread ----------------------------------------------------------------------------

    def get(self, key: bytes) -> bytes | None:
        try:
            value = self._get(key)
            if value is not None:
                return checked(key, value) if self._bound is ALL_KEYS or key < self._bound else value
            if key and key[0] == self._vital_byte and key not in self._absent:
                self._confirm_absence(key)
            return None
        except (lmdb.Error, Corruption) as error:
            if not key:
                return None
            self._refresh_if_replaced(error)
            return self.get(key)

    def _confirm_absence(self, key: bytes) -> None:
        """A search that a damaged key has misled ends beside that key, or between records that do not enclose `key`."""
        cursor = self._transaction.cursor()
        after = [cursor.item()] if seek(cursor, key) else []
        before = [cursor.item()] if seek_before(cursor, key) else []
        for neighbour, stored in before + after:
            if neighbour < self._bound:
                checked(neighbour, stored)
        if (before and before[0][0] >= key) or (after and after[0][0] <= key):
            raise Corruption("a record cannot be found by its key")
        if len(self._absent) >= THRESHOLDS.often_read_records:
            self._absent.clear()
        self._absent.add(key)

    def scan(self, start: bytes, end: bytes, *, reverse: bool = False) -> Iterator[tuple[bytes, bytes]]:
        if end and end <= start:
            return iter(())
        return self._scan_down(start, end) if reverse else self._scan_up(start, end)

    def refresh(self) -> None:
        self._generation = self._environment.generation
        fresh, self._bound = self._begin()
        self._transaction.abort()
        self._transaction = fresh
        self._get = fresh.get
        self._absent.clear()

    @property
    def lacks_checksums(self) -> bool:
        return self._bound != ALL_KEYS

    def _begin(self) -> tuple[ReadTransaction, bytes]:
        """Return a new transaction, and the bound of the checksums in it."""
        while True:
            generation = self._environment.generation
            transaction = self._environment.begin(DATA)
            try:
                return transaction, self._mark(transaction)[0]
            except (lmdb.Error, Corruption) as error:
                if generation == self._environment.generation:
                    raise self._environment.translated(error, "a read") from error

    def _mark(self, transaction: ReadTransaction) -> tuple[bytes, bytes]:
        mark = transaction.get(APPLIED_KEY, db=self._environment.handle(MARK))
        if mark is None and transaction.stat(self._environment.handle(DATA))["entries"]:
            raise Corruption("the applied mark is missing")
        return (NO_KEYS, b"") if mark is None else split_mark(mark)

    def snapshot(self) -> LmdbSnapshot:
        """Raises KvError(OVERLOAD) unless some readers remain, because `refresh` must not fail."""
        reserved = [self._environment.begin(DATA) for _ in range(1 + _RESERVED_READERS)]
        reserved.clear()
        transaction, bound = self._begin()
        return LmdbSnapshot(transaction, seek, seek_before, self._environment, DATA, bound)

    def _scan_up(self, start: bytes, end: bytes) -> Iterator[tuple[bytes, bytes]]:
        last: bytes | None = None
        while True:
            transaction = self._transaction
            try:
                cursor = transaction.cursor()
                if not (seek(cursor, start) if last is None else seek_after(cursor, last)):
                    return
                for key, stored in cursor.iternext():
                    # Also that of the first key beyond the range, which may be there because it is damaged.
                    value = checked(key, stored) if self._bound is ALL_KEYS or key < self._bound else stored
                    if end and key >= end:
                        return
                    last = key
                    yield key, value
                    if self._transaction is not transaction:
                        break  # refreshed meanwhile: continue after `last` in the newer state
                else:
                    return
            except (lmdb.Error, Corruption) as error:
                if self._transaction is transaction:
                    self._refresh_if_replaced(error)

    def _scan_down(self, start: bytes, end: bytes) -> Iterator[tuple[bytes, bytes]]:
        bound = end
        while True:
            transaction = self._transaction
            try:
                cursor = transaction.cursor()
                if not seek_before(cursor, bound):
                    return
                for key, stored in cursor.iterprev():
                    value = checked(key, stored) if self._bound is ALL_KEYS or key < self._bound else stored
                    if key < start:
                        return
                    bound = key
                    yield key, value
                    if self._transaction is not transaction:
                        break
                else:
                    return
            except (lmdb.Error, Corruption) as error:
                if self._transaction is transaction:
                    self._refresh_if_replaced(error)

    def _refresh_if_replaced(self, error: Exception) -> None:
        """After a failed read, refresh if the environment was replaced, otherwise raise the error."""
        if self._generation == self._environment.generation:
            raise self._environment.translated(error, "a read") from error
        self.refresh()

    # -- writes, on a worker thread -----------------------------------------------------------------------------------

    def applied(self) -> Applied:
        return self._applied

    def write(self, batch: WriteBatch) -> None:
        mark = encode_applied(batch.applied)
        check_keys(batch.puts)
        version = max(batch.format_version, batch.applied.conf_state.format_version)

        def body(transaction: WriteTransaction) -> None:
            data = self._environment.handle(DATA)
            for start, end in batch.ranges:
                delete_range(transaction, data, start, end)
            bound = self._mark(transaction)[0]
            if version >= FORMAT_VERSION and (batch.adds_checksums or not transaction.stat(data)["entries"]):
                bound = _add_checksums(transaction, data, bound)
            put_sorted(transaction, data, batch.puts, bound)
            transaction.put(APPLIED_KEY, join_mark(bound, mark), db=self._environment.handle(MARK))

        self._environment.transact(body)
        self._applied = batch.applied

    def copy(self) -> LmdbCopy:
        """Return the latest state as the bytes of a compact file. This is fast. Close it soon."""
        return self._environment.copy()

    def compact(self, stop: threading.Event | None = None) -> None:
        """Replace the file by a copy without free pages, unless `stop` is set before. Snapshots become invalid."""
        self._environment.compact(stop or threading.Event())

    def keep_only(self, start: bytes, end: bytes) -> None:
        """Replace the file by one that has only this small range of keys. Snapshots become invalid."""
        with closing(self.snapshot()) as state:
            batch = WriteBatch(self._applied, dict(state.scan(start, end)))

        def write(directory: Path) -> None:
            with closing(LmdbEngine(directory, first_map_bytes=SMALLEST_MAP_BYTES)) as small:
                small.write(batch)

        self._environment.replace_file(write)

    def size_bytes(self) -> int:
        return self._environment.size_bytes()

    def used_bytes(self) -> int:
        return self._environment.used_bytes(DATA)

    def close(self) -> None:
        self._environment.close()

    def _read_applied(self) -> Applied:
        transaction = self._environment.begin()
        try:
            # If the name of a database is damaged, opening it has created an empty one.
            if transaction.stat(self._environment.handle(b""))["entries"] != 2:
                raise Corruption("its list of databases is wrong")
            mark = self._mark(transaction)[1]
            return decode_applied(mark) if mark else Applied()
        except NewerFormat:
            raise
        except (lmdb.Error, Corruption) as error:
            raise self._environment.translated(error, "a read") from error
        finally:
            transaction.abort()


# -- cursors: these functions accept keys of any length, LMDB only 1 to 511 bytes -------------------------------------


def seek(cursor: lmdb.Cursor[bytes], key: bytes) -> bool:
    """Move to the first pair whose key is >= `key`."""
    if not key:
        return cursor.first()
    if len(key) <= MAX_KEY_BYTES:
        return cursor.set_range(key)
    return seek_after(cursor, key[:MAX_KEY_BYTES])


def seek_after(cursor: lmdb.Cursor[bytes], key: bytes) -> bool:
    """Move to the first pair whose key is > `key`, which must have a valid length."""
    if not cursor.set_range(key):
        return False
    return cursor.next() if cursor.key() == key else True


def seek_before(cursor: lmdb.Cursor[bytes], bound: bytes) -> bool:
    """Move to the last pair whose key is < `bound`, or to the last of all when it is empty."""
    if bound and seek(cursor, bound):
        return cursor.prev()
    return cursor.last()


def delete_range(transaction: WriteTransaction, database: lmdb._Database, start: bytes, end: bytes) -> None:
    if not start and not end:
        transaction.drop(database, delete=False)
        return
    with transaction.cursor(database) as cursor:
        found = seek(cursor, start)
        if not end:
            while found:
                found = cursor.delete()
            return
        while found and cursor.key() < end:
            found = cursor.delete() and bool(cursor.key())


def _add_checksums(transaction: WriteTransaction, database: lmdb._Database, bound: bytes) -> bytes:
    """Add checksums to some records from `bound` on, and return the new bound."""
    puts: dict[bytes, bytes | None] = {}
    size, reached = 0, ALL_KEYS
    with transaction.cursor(database) as cursor:
        if seek(cursor, bound):
            for key, value in cursor.iternext():
                if len(puts) >= THRESHOLDS.checksum_step_records or size >= THRESHOLDS.commit_bytes:
                    reached = key
                    break
                puts[key] = value
                size += len(value)
    put_sorted(transaction, database, puts, reached)
    return reached


def put_sorted(
    transaction: WriteTransaction, database: lmdb._Database, puts: dict[bytes, bytes | None], bound: bytes = NO_KEYS
) -> None:
    """Write the puts in chunks that are sorted by key, which is the fastest order for a B+ tree. Those before `bound`
    get checksums."""
    with transaction.cursor(database) as cursor:
        rest = iter(puts)
        while keys := list(islice(rest, THRESHOLDS.engine_sorted_puts)):
            keys.sort()
            pairs: list[tuple[bytes, bytes]] = []
            size = 0
            for key in keys:
                value = puts[key]
                if value is None:
                    transaction.delete(key, db=database)
                    continue
                pairs.append((key, with_checksum(key, value) if bound is ALL_KEYS or key < bound else value))
                size += len(value)
                if size >= THRESHOLDS.commit_bytes:  # the values with checksums are copies
                    cursor.putmulti(pairs)
                    pairs, size = [], 0
            cursor.putmulti(pairs)
