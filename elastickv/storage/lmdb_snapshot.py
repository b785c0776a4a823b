"""A snapshot of the LMDB engine, for reads that take longer than one turn of the event loop.

Each snapshot has its own read transaction. LMDB cannot reuse old pages until it is closed, so there should be only a
few snapshots, for a short time. A snapshot becomes invalid when the environment is replaced.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager

import lmdb

from elastickv.errors import Fault, KvError
from elastickv.storage.lmdb_env import DATA_FILE, LmdbEnvironment, ReadTransaction
from elastickv.storage.lmdb_read_ahead import ReadAhead

Seek = Callable[["lmdb.Cursor[bytes]", bytes], bool]


class LmdbSnapshot:
    """Implements `engine.Snapshot`."""

    def __init__(
        self, transaction: ReadTransaction, seek: Seek, seek_before: Seek, environment: LmdbEnvironment, database: bytes
    ) -> None:
        self.in_use: AbstractContextManager[object] = environment.in_use
        self._environment = environment
        self._database = database
        self._transaction = transaction
        self._seek = seek
        self._seek_before = seek_before

    def get(self, key: bytes) -> bytes | None:
        try:
            return self._transaction.get(key) if key else None
        except lmdb.Error as error:
            raise _invalid() from error

    def scan(self, start: bytes, end: bytes, *, reverse: bool = False) -> Iterator[tuple[bytes, bytes]]:
        if end and end <= start:
            return
        try:
            cursor = self._transaction.cursor()
            if reverse:
                if not self._seek_before(cursor, end):
                    return
                for pair in cursor.iterprev():
                    if pair[0] < start:
                        return
                    yield pair
            else:
                if not self._seek(cursor, start):
                    return
                for pair in cursor.iternext():
                    if end and pair[0] >= end:
                        return
                    yield pair
        except lmdb.Error as error:
            raise _invalid() from error

    def everything(self) -> Iterator[tuple[bytes, bytes]]:
        """Like a scan of all keys, but faster when the file is not in the page cache."""
        try:
            record = self._transaction.get(self._database, db=self._environment.handle(b""))
            page_bytes = self._transaction.stat(self._environment.handle(self._database))["psize"]
        except (lmdb.Error, KeyError) as error:
            raise _invalid() from error
        file = self._environment.directory / DATA_FILE
        try:
            yield from ReadAhead(file, record or b"", page_bytes).beside(self.scan(b"", b""))
        except FileNotFoundError as error:
            raise _invalid() from error

    def close(self) -> None:
        self._transaction.abort()


def _invalid() -> KvError:
    return KvError(Fault.OVERLOAD, "the database was enlarged or replaced while it was being read; repeat the request")
