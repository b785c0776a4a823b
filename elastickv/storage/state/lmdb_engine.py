"""The storage engine with LMDB.

One environment contains two databases: the data, and the `mark` with the dictionaries for `compression`. Reads test
the checksums (`records`), and raise DamagedState.

Reads on the event loop's thread share a read transaction until the next `refresh`. So they see a consistent state.
`write` runs on a worker thread at the same time.

When the environment is replaced (see `environment`), the read transaction becomes invalid. The next read opens a new
one and so sees the latest writes before a `refresh`. This makes no difference to the state machine, which always
refreshes before the next write.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, suppress
from functools import partial
from itertools import islice
from operator import lt
from pathlib import Path

import lmdb

from elastickv.errors import NotServing
from elastickv.formats import FileSince
from elastickv.storage.checksums import ALL_KEYS, NO_KEYS
from elastickv.storage.codec import CannotDecompress, Corruption, NewerFormat, decode_applied, encode_applied
from elastickv.storage.compression.catalog import Catalog, read_dictionaries
from elastickv.storage.compression.frames import NO_DICTIONARIES, Dictionaries
from elastickv.storage.compression.packing import Learning, Packing
from elastickv.storage.deleted_ranges import DeletedRanges, Range
from elastickv.storage.engine import Applied, WriteBatch, check_keys
from elastickv.storage.mark import NO_MARK, Mark, decode_mark
from elastickv.storage.pages.checking import APPLIED_KEY, DATA, MARK
from elastickv.storage.pages.uncached import ColdPages
from elastickv.storage.state.census import Census
from elastickv.storage.state.copy import LmdbCopy
from elastickv.storage.state.environment import (
    MAP_LIMIT_BYTES,
    MIN_MAP_BYTES,
    LmdbEnvironment,
    ReadTransaction,
    WriteTransaction,
)
from elastickv.storage.state.erasing import Erasure, Turns
from elastickv.storage.state.fixed_state import LmdbFixedState
from elastickv.storage.state.records import Records, seek
from elastickv.thresholds import THRESHOLDS

_RESERVED_READERS = 8
_REPEATED_PROOFS = 8192


def _ignore(error: BaseException) -> None:
    pass


class LmdbEngine:
    """Implements `Engine`."""

    def __init__(
        self,
        directory: Path,
        *,
        map_limit_bytes: int = MAP_LIMIT_BYTES,
        first_map_bytes: int | None = None,
        on_damage: Callable[[str], None] | None = None,
        compresses: bool = True,
    ) -> None:
        """Once the engine is open, `on_damage` is called before DamagedState is raised, on the same thread. An engine
        that `compresses` nothing still reads compressed records."""
        self.on_error: Callable[[BaseException], None] = _ignore
        """Called when the event loop's thread cannot read intact data, before it raises NotServing."""
        self.directory = directory
        self._environment = LmdbEnvironment(
            directory,
            databases=(DATA, MARK),
            map_limit_bytes=map_limit_bytes,
            first_map_bytes=first_map_bytes,
        )
        self._cold_pages: ColdPages | None = None
        self._proofs: tuple[int, int, dict[bytes, bool]] = (-1, 0, {})
        """A generation, a transaction, and its `ColdPages.missing`."""
        self._census: Census | None = None
        self._turns = Turns()
        self._learning = Learning() if compresses else None
        self._known_dictionaries = NO_DICTIONARIES
        self._format_version = 1
        """The format version of the last `write`, which `append` uses too."""
        self.largest_written_bytes = 0
        """The size of the largest record of the last commit, as it is stored."""
        try:
            self._applied = self._read_applied()
            self._generation = self._environment.generation
            self._records = self._begin()
            self._records.remember_gaps()
            with self._reading() as transaction:
                self._is_new = not self._mark(transaction).applied
            """Nothing was written yet, so the first write decides whether records get checksums."""
        except BaseException:
            self._environment.close()
            raise
        if on_damage is not None:
            self._environment.on_damage = on_damage

    # -- reads, on the event loop's thread ----------------------------------------------------------------------------

    def get(self, key: bytes) -> bytes | None:
        try:
            return self._records.get(key)
        except (lmdb.Error, Corruption) as error:
            self._refresh_if_replaced(error)
            return self.get(key)
        except (MemoryError, CannotDecompress) as error:
            raise self._failed_read(error) from error

    def scan(self, start: bytes, end: bytes, *, reverse: bool = False) -> Iterator[tuple[bytes, bytes]]:
        while not end or start < end:
            records, last = self._records, b""
            try:
                for pair in records.scan_down(start, end) if reverse else records.scan_up(start, end):
                    last = pair[0]
                    yield pair
                    if self._records is not records:
                        break  # refreshed meanwhile: continue after `last` in the newer state
                else:
                    return
            except (lmdb.Error, Corruption) as error:
                if self._records is records:
                    self._refresh_if_replaced(error)
            except (MemoryError, CannotDecompress) as error:
                raise self._failed_read(error) from error
            if last:
                start, end = (start, last) if reverse else (last + b"\0", end)

    def cold_pages(self) -> ColdPages | None:
        if self._cold_pages is None:
            records = self._records
            self._cold_pages = self._environment.cold_pages(records.transaction, DATA, records.deleted)
            if self._cold_pages is not None:
                records.trust(self._cold_pages)
                with suppress(lmdb.Error):  # the writer's thread has replaced the environment
                    self._proofs = self._generation, records.transaction.id(), records.missing
        return self._cold_pages

    @property
    def file_identity(self) -> tuple[int, int]:
        """Changes when the file is replaced."""
        return id(self), self._environment.inode

    def page_cache_warning(self) -> str:
        return self._environment.page_cache_warning()

    def _failed_read(self, error: Exception) -> NotServing:
        """Report why intact data cannot be read, and return the error to raise. Most callers cannot undo what they have
        changed before the read, so the node stops serving, as it does after damage."""
        self.on_error(error)
        return NotServing("this node has no memory left" if isinstance(error, MemoryError) else str(error))

    def refresh(self) -> None:
        self._generation = self._environment.generation
        fresh = self._begin()
        fresh.remember_gaps()
        self._records.transaction.abort()
        were_missing = self._records.missing
        self._records, self._is_new, self._cold_pages = fresh, False, None
        if were_missing and self.cold_pages() is not None:  # a request may have waited for such a key a moment ago
            newest = [key for key, is_proven in islice(reversed(were_missing.items()), _REPEATED_PROOFS) if is_proven]
            fresh.missing.update(dict.fromkeys(newest, False))

    @property
    def lacks_checksums(self) -> bool:
        return self._records.bound != ALL_KEYS and not self._is_new

    @property
    def deleted(self) -> DeletedRanges:
        """The deleted ranges whose records are still in the file, as of the last `refresh`."""
        return self._records.deleted

    @property
    def must_erase(self) -> bool:
        """Whether there are too many `deleted` ranges for further changes. Each commit writes the whole list."""
        return self._records.deleted.count > THRESHOLDS.deleted_ranges

    def _begin(self) -> Records:
        while True:
            generation = self._environment.generation
            transaction = self._environment.begin(DATA)
            try:
                mark = self._mark(transaction)
                if (beside_mark := self._environment.checked_tree(transaction, MARK)) is not None:
                    beside_mark.check(APPLIED_KEY)
                dictionaries = self._dictionaries(transaction, mark.catalog, self._known_dictionaries)
                tree, saved_bytes = self._environment.checked_tree(transaction, DATA), mark.catalog.saved_bytes
                return Records(transaction, mark.bound, None, mark.deleted, dictionaries, saved_bytes, tree)
            except (lmdb.Error, Corruption) as error:
                if generation == self._environment.generation:
                    raise self._environment.translated(error, "a read") from error

    def _mark(self, transaction: ReadTransaction) -> Mark:
        """Raises Corruption."""
        # If the name of a database is damaged, opening it has created an empty one. A running node tests this, too, or
        # it would send snapshots that no node can open.
        if transaction.stat(self._environment.handle(b""))["entries"] != 2:
            raise Corruption("its list of databases is wrong")
        mark = transaction.get(APPLIED_KEY, db=self._environment.handle(MARK))
        if mark is None and transaction.stat(self._environment.handle(DATA))["entries"]:
            raise Corruption("the applied mark is missing")
        return NO_MARK if mark is None else decode_mark(mark)

    def _dictionaries(self, transaction: ReadTransaction, catalog: Catalog, known: Dictionaries | None) -> Dictionaries:
        """Raises Corruption."""
        get = partial(transaction.get, db=self._environment.handle(MARK))
        self._known_dictionaries = dictionaries = read_dictionaries(catalog, get, known)
        return dictionaries

    @property
    def saved_bytes(self) -> int:
        """By how much compression has shortened the values in the file, as of the last `refresh`."""
        return self._records.saved_bytes

    def fixed_state(self) -> LmdbFixedState:
        """Fix the latest state. Raises KvError(OVERLOAD) unless some of LMDB's reader slots remain
        free, because `refresh` must not fail."""
        reserved = [self._environment.begin(DATA) for _ in range(1 + _RESERVED_READERS)]
        reserved.clear()
        return LmdbFixedState(self._begin(), self._environment, DATA)

    def _refresh_if_replaced(self, error: Exception) -> None:
        """After a failed read, refresh if the environment was replaced, otherwise raise the error."""
        if self._generation == self._environment.generation:
            raise self._environment.translated(error, "a read") from error
        self.refresh()

    # -- writes, on a worker thread -----------------------------------------------------------------------------------

    def applied(self) -> Applied:
        return self._applied

    def write(self, batch: WriteBatch) -> list[Range]:
        applied = encode_applied(batch.applied)
        check_keys(batch.puts)
        self._format_version = version = max(batch.format_version, batch.applied.conf_state.format_version)

        census, self._census = self._census, None  # it is unknown what a write that fails has changed
        counted, others = ({}, batch.puts) if census is None else census.split(batch.puts)

        def body(transaction: WriteTransaction) -> tuple[int, list[Range]]:
            """Return how many records the counted keys have gained, and the result of `write`."""
            data = self._environment.handle(DATA)
            mark = self._mark(transaction)
            bound, deleted, packing = mark.bound, mark.deleted, self._begin_packing(transaction, mark)
            read_ahead = partial(self._environment.read_ahead, transaction, DATA)
            counted_bound = census.bound if census else b""
            erasure = Erasure(transaction, data, bound, read_ahead, batch.erasing, counted_bound, packing)
            may_note = deleted.count > 0 or (version >= FileSince.DELETED_RANGES and bound != NO_KEYS)
            unnoted: list[Range] = []
            if batch.erasing is None:
                erasure.erase(batch.ranges)
            else:
                ranges = DeletedRanges([*deleted.ranges(), *batch.ranges]).ranges()
                left = erasure.erase(ranges, self._turns.first)
                self._turns.note_step(erasure.stopped_in, len(ranges), len(left))
                deleted, unnoted = (DeletedRanges(left), []) if may_note else (deleted, left)
            records_before = transaction.stat(data)["entries"]
            if version >= FileSince.CHECKSUMS and (batch.adds_checksums or not records_before):
                bound = _add_checksums(transaction, data, bound)
            packing.learning = self._learning_for(bound)
            generation, proven_in, missing = self._proofs
            if (generation, proven_in + 1) != (self._environment.generation, transaction.id()):
                missing = {}
            put_sorted(transaction, data, counted, bound, packing, missing)
            gained = transaction.stat(data)["entries"] - records_before - erasure.counted
            put_sorted(transaction, data, others, bound, packing, missing)
            if deleted.count:
                deleted = deleted.without([key for key, value in batch.puts.items() if value is not None])
            self._write_mark(transaction, Mark(bound, deleted, mark.catalog, applied), packing)
            return gained, unnoted

        gained, unnoted = self._environment.transact(body)
        self._applied = batch.applied
        if census is not None:
            census.records += gained
            self._census = census
        return unnoted

    def _begin_packing(self, transaction: WriteTransaction, mark: Mark) -> Packing:
        return Packing(mark.catalog, self._dictionaries(transaction, mark.catalog, self._known_dictionaries))

    def _learning_for(self, bound: bytes) -> Learning | None:
        """While some records lack a checksum, none is compressed, because any value could pass for a compressed one."""
        return self._learning if self._format_version >= FileSince.COMPRESSION and bound == ALL_KEYS else None

    def _write_mark(self, transaction: WriteTransaction, mark: Mark, packing: Packing) -> None:
        database = self._environment.handle(MARK)
        catalog, copies = packing.finish()
        for key, content in copies.items():
            if content is None:
                transaction.delete(key, db=database)
            else:
                transaction.put(key, content, db=database)
        transaction.put(APPLIED_KEY, Mark(mark.bound, mark.deleted, catalog, mark.applied).encoded(), db=database)
        self.largest_written_bytes = packing.largest_bytes

    def count_records(self, start: bytes, end: bytes) -> None:
        """Count the records of a range (`census`). Nothing may write meanwhile.

        When the ranges have covered all keys from the first one on, this raises DamagedState if records are missing.
        With the first range, it also checks the dictionaries in the file, which requests never read again."""
        environment = self._environment
        if not start:
            with self._reading() as transaction:
                self._dictionaries(transaction, self._mark(transaction).catalog, None)
        census, self._census = self._census if start else Census(environment.generation), None
        if census is None or census.generation != environment.generation or start > census.bound:
            return
        if self.deleted.overlaps(census.bound, end):
            return  # counting these records would read them all, while flushes wait
        with self._reading() as transaction:
            census.count(transaction.cursor(), end, transaction.stat(environment.handle(DATA))["entries"])
        self._census = census if end else None

    @contextmanager
    def _reading(self) -> Iterator[ReadTransaction]:
        """A short transaction of the latest state, on any thread."""
        with self._environment.in_use:
            transaction = self._environment.begin(DATA)
            try:
                yield transaction
            except (lmdb.Error, Corruption) as error:
                raise self._environment.translated(error, "a read") from error
            finally:
                transaction.abort()

    def append(self, pairs: list[tuple[bytes, bytes]]) -> None:
        """Write records durably, and leave `applied` as it is. A `write` must have come first. Keys that ascend from
        the end of the database need no search, and their pages are full and in the order of the keys."""

        def body(transaction: WriteTransaction) -> None:
            data, mark = self._environment.handle(DATA), self._mark(transaction)
            bound, packing = mark.bound, self._begin_packing(transaction, mark)
            packing.learning = self._learning_for(bound)
            with transaction.cursor(data) as cursor:
                keys = [cursor.key() if cursor.last() else b"", *[pair[0] for pair in pairs]]
                if all(map(lt, keys, keys[1:])):
                    stored = [(key, packing.stored(key, value) if key < bound else value) for key, value in pairs]
                    cursor.putmulti(stored, append=True)
                else:
                    put_sorted(transaction, data, dict(pairs), bound, packing)
            self._write_mark(transaction, mark, packing)

        self._environment.transact(body)

    def copy(self) -> LmdbCopy:
        """Return the latest state as the bytes of a compact file. This is fast. Close it soon."""
        return self._environment.copy()

    def compact(self, stop: threading.Event | None = None) -> None:
        """Replace the file by a copy without free pages, unless `stop` is set before. Fixed states become invalid."""
        self._environment.compact(stop or threading.Event())

    def use_draft(self, draft: Path) -> None:
        """Replace the file by that of a closed engine in this directory, which must have the same `applied`. Fixed
        states become invalid."""
        self._environment.use_draft(draft)

    def replace_with(self, batch: WriteBatch) -> None:
        """Replace the file by one that has only this small batch. Fixed states become invalid."""

        def write(directory: Path) -> None:
            with closing(LmdbEngine(directory, first_map_bytes=MIN_MAP_BYTES)) as small:
                small.write(batch)

        try:
            self._environment.replace_file(write)
        finally:
            self._applied = self._read_applied()

    def size_bytes(self) -> int:
        return self._environment.size_bytes()

    def used_bytes(self) -> int:
        return self._environment.used_bytes(DATA)

    def close(self) -> None:
        self._environment.close()

    def _read_applied(self) -> Applied:
        transaction = self._environment.begin()
        try:
            mark = self._mark(transaction).applied
            return decode_applied(mark) if mark else Applied()
        except NewerFormat:
            raise
        except (lmdb.Error, Corruption) as error:
            raise self._environment.translated(error, "a read") from error
        finally:
            transaction.abort()


def _add_checksums(transaction: WriteTransaction, database: lmdb._Database, bound: bytes) -> bytes:
    """Add checksums to some records from `bound` on, and return the new bound."""
    puts: dict[bytes, bytes | None] = {}
    size, new_bound = 0, ALL_KEYS
    with transaction.cursor(database) as cursor:
        if seek(cursor, bound):
            for key, value in cursor.iternext():
                if len(puts) >= THRESHOLDS.checksum_step_records or size >= THRESHOLDS.commit_bytes:
                    new_bound = key
                    break
                puts[key] = value
                size += len(value)
    put_sorted(transaction, database, puts, new_bound)
    return new_bound


def put_sorted(
    transaction: WriteTransaction,
    database: lmdb._Database,
    puts: dict[bytes, bytes | None],
    bound: bytes = NO_KEYS,
    packing: Packing | None = None,
    missing: dict[bytes, bool] | None = None,
) -> None:
    """Write the puts in chunks that are sorted by key, which is the fastest order for a B+ tree. Records with keys
    before `bound` get checksums. Without `packing`, the database must have no compressed records. The neighbours of
    keys that are proven to be `missing` are not read."""
    packing = packing or Packing(Catalog(), NO_DICTIONARIES)
    records = Records(transaction, bound, database)
    with records.cursor as cursor:
        rest = iter(puts)
        while keys := list(islice(rest, THRESHOLDS.engine_sorted_puts)):
            keys.sort()
            for key in keys:
                value, found = puts[key], not (missing and missing.get(key)) and records.find(key)
                if found and packing.saved_bytes:
                    packing.release(key, cursor.value())
                if value is not None:
                    cursor.put(key, packing.stored(key, value) if bound is ALL_KEYS or key < bound else value)
                elif found:
                    cursor.delete()
