"""The state of one moment, for reads that take longer than one turn of the event loop.

Each fixed state has its own read transaction. LMDB cannot reuse old pages until it is closed, so there should be only a
few, for a short time. A fixed state becomes invalid when the environment is replaced.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Iterator, Mapping
from contextlib import AbstractContextManager, closing, contextmanager
from itertools import islice
from typing import Final, cast

import lmdb

from elastickv.errors import Fault, KvError
from elastickv.long_work import Work
from elastickv.storage.codec import Corruption
from elastickv.storage.io.bulk import BulkThrottle
from elastickv.storage.pages.layout import DATABASE_BYTES, Database
from elastickv.storage.pages.read_ahead import WINDOW_BYTES
from elastickv.storage.pages.tree_in_file import TreeInFile
from elastickv.storage.pages.uncached import ColdPages
from elastickv.storage.state.environment import DATA_FILE, LmdbEnvironment
from elastickv.storage.state.records import Records
from elastickv.thresholds import THRESHOLDS

_RECORD_OVERHEAD_BYTES: Final = 14
"""The offset and the header of a node, and the checksum."""
_PAIR_OVERHEAD_BYTES: Final = 130
_STEP_AHEAD_BYTES: Final = 512 << 10
"""A client's read may have to wait for these pages."""


class LmdbFixedState:
    """Implements `engine.FixedState`."""

    def __init__(self, records: Records, environment: LmdbEnvironment, database: bytes) -> None:
        self.in_use: AbstractContextManager[object] = environment.in_use
        self._environment = environment
        self._database = database
        self._records = records
        self._transaction = records.transaction
        self._cold_pages: ColdPages | None = None
        self._generation = environment.generation
        self._is_closed = False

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
            self._cold_pages = self._environment.cold_pages(self._transaction, self._database, self._records.deleted)
            if self._cold_pages is not None:
                self._records.trust(self._cold_pages)
        return self._cold_pages

    def everything(
        self, *, look_up: bool = False, start: bytes = b"", ahead_bytes: int = WINDOW_BYTES
    ) -> Iterator[tuple[bytes, bytes]]:
        """Like a scan of all keys from `start` on, but faster when the file is not in the page cache, because it reads
        `ahead_bytes` ahead. Without `start`, it also notices records that are missing, unless it skips deleted ranges.
        With `look_up`, it notices those that `get` misses because of a damaged key in a branch page, which no scan
        reads."""
        deleted = self._records.deleted
        try:
            left = self._transaction.stat(self._environment.handle(self._database))["entries"]
            ahead = self._environment.read_ahead(self._transaction, self._database)
        except (lmdb.Error, KeyError) as error:
            raise self._environment.damage(error) or _invalid() from error
        try:
            for low, high in deleted.outside(start, b""):
                for pair in ahead.beside(self.scan(low, high), low, ahead_bytes, high):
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
            if not start and not deleted.count:
                raise self._environment.translated(Corruption("it has a wrong number of records"), "a read")

    def next_records(self, start: bytes, most_bytes: int, throttle: BulkThrottle) -> list[tuple[bytes, bytes]]:
        """Return the records from `start` on that take about this much memory, on any thread but the event loop's."""
        records: list[tuple[bytes, bytes]] = []
        pairs = self.everything(start=start, ahead_bytes=_STEP_AHEAD_BYTES)
        while most_bytes > 0:
            throttle.pause()
            began, count = time.perf_counter(), len(records)
            with self.in_use:
                for pair in islice(pairs, THRESHOLDS.past_step_pairs):
                    records.append(pair)
                    most_bytes -= len(pair[0]) + len(pair[1]) + _PAIR_OVERHEAD_BYTES
                    if most_bytes <= 0:
                        break
            throttle.used_disk(began)
            if len(records) == count:
                break
        return records

    def check(self, stop: threading.Event, work: Work | None = None) -> None:
        """Read everything in the order of the keys, on any thread, unless `stop` is set before. Raises DamagedState."""
        pairs = self.everything(look_up=True)
        while not stop.is_set():
            with self.in_use:
                size = sum([len(key) + len(value) for key, value in islice(pairs, THRESHOLDS.past_step_pairs)])
            if not size:
                return
            if work is not None:
                work.advance(size)

    def estimate_record_bytes(self) -> int:
        """Return about the size of the keys and values; writes leave the pages between half full and full. Needs
        `in_use` on other threads than the event loop's."""
        figures = self._figures()
        page_bytes = figures["psize"] * (figures["leaf_pages"] + figures["overflow_pages"])
        return max(page_bytes * 2 // 3 - _RECORD_OVERHEAD_BYTES * figures["entries"], 0) + self._records.saved_bytes

    def _figures(self) -> Mapping[str, int]:
        try:
            return cast("Mapping[str, int]", self._transaction.stat(self._environment.handle(self._database)))
        except lmdb.Error as error:
            raise self._environment.damage(error) or _invalid() from error

    # Reading without LMDB, on any thread but the event loop's, and without `in_use`. The methods also raise OSError.

    def cold_percent(self, throttle: BulkThrottle) -> int:
        with closing(self._environment.bulk_reader(throttle)) as reader:
            return reader.cold_percent()

    def has_file_order(self) -> bool:
        """Whether `tree_in_file` knows the layout of the file."""
        return len(self._tree()[0]) == DATABASE_BYTES

    @contextmanager
    def tree_in_file(self) -> Iterator[TreeInFile]:
        """Return where the records are. What is read from there is only right if the block ends without an error."""
        environment = self._environment
        record, page_bytes = self._tree()
        file = environment.directory / DATA_FILE
        try:
            records, tree = self._records, Database.of(record)
            deleted = tuple(records.deleted.ranges())
            dictionaries = records.dictionaries.contents() if records.saved_bytes else None
            yield TreeInFile(file, environment.inode, page_bytes, tree, records.bound, deleted, dictionaries)
        except Corruption as error:
            self._require_valid()  # otherwise LMDB may have used the pages again
            raise environment.translated(error, "a read") from error
        self._require_valid()

    def _tree(self) -> tuple[bytes, int]:
        """Return the record that describes the database, and the size of a page."""
        environment = self._environment
        with self.in_use:
            try:
                record = self._transaction.get(self._database, db=environment.handle(b"")) or b""
                return record, self._transaction.stat(environment.handle(self._database))["psize"]
            except lmdb.Error as error:
                raise environment.damage(error) or _invalid() from error

    def _require_valid(self) -> None:
        if self._is_closed or self._generation != self._environment.generation:
            raise _invalid()

    def close(self) -> None:
        self._is_closed = True
        self._transaction.abort()


def _invalid() -> KvError:
    return KvError(Fault.OVERLOAD, "the database was enlarged or replaced while it was being read; repeat the request")
