"""A snapshot of the LMDB engine, for reads that take longer than one turn of the event loop.

Each snapshot has its own read transaction. LMDB cannot reuse old pages until it is closed, so there should be only a
few snapshots, for a short time. A snapshot becomes invalid when the environment is replaced.
"""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import AbstractContextManager
from itertools import islice

import lmdb

from elastickv.errors import Fault, KvError
from elastickv.storage.codec import Corruption
from elastickv.storage.lmdb_cold_pages import ColdPages
from elastickv.storage.lmdb_env import LmdbEnvironment
from elastickv.storage.lmdb_read_ahead import WINDOW_BYTES
from elastickv.storage.lmdb_records import Records
from elastickv.thresholds import THRESHOLDS


class LmdbSnapshot:
    """Implements `engine.Snapshot`."""

    def __init__(self, records: Records, environment: LmdbEnvironment, database: bytes) -> None:
        self.in_use: AbstractContextManager[object] = environment.in_use
        self._environment = environment
        self._database = database
        self._records = records
        self._transaction = records.transaction
        self._cold_pages: ColdPages | None = None

    def get(self, key: bytes) -> bytes | None:
        try:
            return self._records.get(key)
        except (lmdb.Error, Corruption) as error:
            raise self._environment.damage(error) or _invalid() from error

    def scan(self, start: bytes, end: bytes, *, reverse: bool = False) -> Iterator[tuple[bytes, bytes]]:
        if end and end <= start:
            return
        try:
            yield from self._records.scan_down(start, end) if reverse else self._records.scan_up(start, end)
        except (lmdb.Error, Corruption) as error:
            raise self._environment.damage(error) or _invalid() from error

    def cold_pages(self) -> ColdPages | None:
        if self._cold_pages is None:
            self._cold_pages = self._environment.cold_pages(self._transaction, self._database)
        return self._cold_pages

    def everything(
        self, *, look_up: bool = False, start: bytes = b"", ahead_bytes: int = WINDOW_BYTES
    ) -> Iterator[tuple[bytes, bytes]]:
        """Like a scan of all keys from `start` on, but faster when the file is not in the page cache, because it reads
        `ahead_bytes` ahead. Without `start`, it also notices records that are missing. With `look_up`, it notices those
        that `get` misses because of a damaged key in a branch page, which no scan reads."""
        try:
            left = self._transaction.stat(self._environment.handle(self._database))["entries"]
            ahead = self._environment.read_ahead(self._transaction, self._database)
        except (lmdb.Error, KeyError) as error:
            raise self._environment.damage(error) or _invalid() from error
        try:
            for pair in ahead.beside(self.scan(start, b""), start, ahead_bytes):
                if look_up and self._transaction.get(pair[0]) is None:
                    raise self._environment.translated(Corruption("a record cannot be found by its key"), "a read")
                left -= 1
                yield pair
        except (FileNotFoundError, lmdb.Error) as error:
            raise self._environment.damage(error) or _invalid() from error
        if left:
            try:
                self._transaction.id()
            except lmdb.Error:  # a scan may also end because its transaction does
                raise _invalid() from None
            if not start:
                raise self._environment.translated(Corruption("it has a wrong number of records"), "a read")

    def check(self, stop: threading.Event) -> None:
        """Read everything, on any thread, unless `stop` is set before. Raises DamagedState."""
        pairs = self.everything(look_up=True)
        while not stop.is_set():
            with self.in_use:
                if not sum([1 for _ in islice(pairs, THRESHOLDS.past_step_pairs)]):
                    return

    def close(self) -> None:
        self._transaction.abort()


def _invalid() -> KvError:
    return KvError(Fault.OVERLOAD, "the database was enlarged or replaced while it was being read; repeat the request")
