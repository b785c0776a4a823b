"""The storage engine with LMDB.

One environment contains two databases: the data, and the record of the last log entry in it.

Reads on the event loop's thread share a read transaction until the next `refresh`. So they see a consistent state, and
a `get` is a single call of LMDB (0.2 µs). `write` runs on a worker thread at the same time.

When the environment is replaced (see `lmdb_env`), the read transaction becomes invalid. The next read opens a new one
and so sees the latest writes before a `refresh`. This makes no difference to the state machine, which always refreshes
before the next write.
"""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import closing
from itertools import islice
from pathlib import Path
from typing import cast

import lmdb

from elastickv.storage.codec import decode_applied, encode_applied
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
    ) -> None:
        self._environment = LmdbEnvironment(
            directory,
            databases=(DATA, MARK),
            map_limit_bytes=map_limit_bytes,
            first_map_bytes=first_map_bytes,
        )
        try:
            self._applied = self._read_applied()
            self._generation = self._environment.generation
            self._transaction: ReadTransaction = self._environment.begin(DATA)
        except BaseException:
            self._environment.close()
            raise
        self._get = self._transaction.get

    # -- reads, on the event loop's thread ----------------------------------------------------------------------------

    def get(self, key: bytes) -> bytes | None:
        try:
            return self._get(key)
        except lmdb.Error as error:
            if not key:
                return None
            self._refresh_if_replaced(error)
            return self.get(key)

    def scan(self, start: bytes, end: bytes, *, reverse: bool = False) -> Iterator[tuple[bytes, bytes]]:
        if end and end <= start:
            return iter(())
        return self._scan_down(start, end) if reverse else self._scan_up(start, end)

    def refresh(self) -> None:
        self._generation = self._environment.generation
        fresh = self._environment.begin(DATA)
        self._transaction.abort()
        self._transaction = fresh
        self._get = fresh.get

    def snapshot(self) -> LmdbSnapshot:
        """Raises KvError(OVERLOAD) unless some readers remain, because `refresh` must not fail."""
        transactions = [self._environment.begin(DATA) for _ in range(1 + _RESERVED_READERS)]
        return LmdbSnapshot(transactions[0], seek, seek_before, self._environment, DATA)

    def _scan_up(self, start: bytes, end: bytes) -> Iterator[tuple[bytes, bytes]]:
        last: bytes | None = None
        while True:
            transaction = self._transaction
            try:
                cursor = transaction.cursor()
                if not (seek(cursor, start) if last is None else seek_after(cursor, last)):
                    return
                for pair in cursor.iternext():
                    last = pair[0]
                    if end and last >= end:
                        return
                    yield pair
                    if self._transaction is not transaction:
                        break  # refreshed meanwhile: continue after `last` in the newer state
                else:
                    return
            except lmdb.Error as error:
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
                for pair in cursor.iterprev():
                    if pair[0] < start:
                        return
                    bound = pair[0]
                    yield pair
                    if self._transaction is not transaction:
                        break
                else:
                    return
            except lmdb.Error as error:
                if self._transaction is transaction:
                    self._refresh_if_replaced(error)

    def _refresh_if_replaced(self, error: lmdb.Error) -> None:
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

        def body(transaction: WriteTransaction) -> None:
            data = self._environment.handle(DATA)
            for start, end in batch.ranges:
                delete_range(transaction, data, start, end)
            put_sorted(transaction, data, batch.puts)
            transaction.put(APPLIED_KEY, mark, db=self._environment.handle(MARK))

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
        transaction = self._environment.begin(MARK)
        try:
            mark = transaction.get(APPLIED_KEY)
            return Applied() if mark is None else decode_applied(mark)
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


def put_sorted(transaction: WriteTransaction, database: lmdb._Database, puts: dict[bytes, bytes | None]) -> None:
    """Write the puts in chunks that are sorted by key, which is the fastest order for a B+ tree."""
    with transaction.cursor(database) as cursor:
        rest = iter(puts)
        while keys := list(islice(rest, THRESHOLDS.engine_sorted_puts)):
            keys.sort()
            values = list(map(puts.__getitem__, keys))
            if None in values:
                for key in [key for key, value in zip(keys, values, strict=True) if value is None]:
                    transaction.delete(key, db=database)
                cursor.putmulti([(key, value) for key, value in zip(keys, values, strict=True) if value is not None])
            else:
                cursor.putmulti(cast(Iterator[tuple[bytes, bytes]], zip(keys, values, strict=True)))
