"""An LMDB environment that grows, survives a full disk, and raises the errors of this project.

**The memory map.** LMDB reads through a memory map, whose size is also the limit for the file. The map only reserves
address space, and the file grows as it is used. So the map is normally 1 TiB large and never needs to grow. When the
address space is limited (ulimit -v, some containers), the environment uses the largest map that is possible and doubles
it when it is full.

To grow the map, and to recover from LMDB's "panic" after it could not write its meta page, the environment is closed
and opened again. This happens on the writer's thread while the event loop's thread may be reading. A read in a closed
environment fails with `lmdb.Error`, then `begin` waits for the new environment, which takes less than a millisecond. So
normal reads need no lock.

**A full disk.** LMDB writes with pwrite, so on a full disk the commit fails, nothing is changed, and the environment
remains usable. Only the table of readers is written through a memory map. A hole in this file would end the process
with SIGBUS on a full disk, so its blocks are allocated before LMDB opens it. docs/decisions/0141 has
reasons.
"""

from __future__ import annotations

import errno
import logging
import mmap
import os
import threading
from collections.abc import Callable
from contextlib import ExitStack, closing
from pathlib import Path
from typing import Any, TypeAlias, TypeVar

import lmdb

from elastickv.errors import Fault, KvError
from elastickv.files import sync_path
from elastickv.process import system_calls
from elastickv.storage.codec import Corruption, DamagedState
from elastickv.storage.deleted_ranges import NONE_DELETED, DeletedRanges
from elastickv.storage.io.bulk import BulkReader, BulkThrottle
from elastickv.storage.io.durable import (
    DISK_ERRORS,
    disk_error,
    disk_faults,
    make_directory,
    remove_tree,
    rename,
)
from elastickv.storage.io.file_systems import release_deleted, space
from elastickv.storage.io.page_cache import CachedFile
from elastickv.storage.key_kinds import SEED_KEY
from elastickv.storage.pages.layout import DATABASE_BYTES, Database
from elastickv.storage.pages.read_ahead import ReadAhead
from elastickv.storage.pages.uncached import ColdPages
from elastickv.storage.pages.whole import CheckedTree, PageFile
from elastickv.storage.state.copy import LmdbCopy
from elastickv.storage.state.drafts import DRAFT, begin_draft, write_copy

logger = logging.getLogger(__name__)

T = TypeVar("T")
ReadTransaction: TypeAlias = "lmdb.Transaction[bytes]"
WriteTransaction: TypeAlias = "lmdb.Transaction[bytes]"

MAP_LIMIT_BYTES = 1 << 40
MIN_MAP_BYTES = 64 << 20
READER_TABLE_BYTES = 64 << 10
"""Space for a thousand readers of 64 bytes each. LMDB derives the size of the table from the length of the file."""

_MAX_UNWRITTEN_BYTES = 16 << 30
"""How far the last page may lie beyond the end of the file. An intact file may lack its last pages, if one transaction
has allocated and freed them."""

DATA_FILE = "data.mdb"
LOCK_FILE = "lock.mdb"

_DAMAGE = (
    Corruption,
    lmdb.BadDbiError,  # the record of a database cannot be found
    lmdb.BadTxnError,  # an earlier read of the transaction has met damage
    lmdb.CorruptedError,
    lmdb.CursorFullError,
    lmdb.IncompatibleError,
    lmdb.InvalidError,
    lmdb.KeyExistsError,
    lmdb.MapResizedError,
    lmdb.NotFoundError,
    lmdb.PageFullError,
    lmdb.PageNotFoundError,
    lmdb.VersionMismatchError,
)
"""The errors that only damage can explain, because no other process uses the file and the binding returns
None for a missing key."""


class LmdbEnvironment:
    """An LMDB environment with one writing thread and any number of reading threads."""

    def __init__(
        self,
        directory: Path,
        *,
        databases: tuple[bytes, ...] = (),
        map_limit_bytes: int = MAP_LIMIT_BYTES,
        first_map_bytes: int | None = None,
    ) -> None:
        """Open or create the environment.

        `databases` are named databases; the unnamed one, b"", always exists. The map has the size `first_map_bytes` and
        may grow up to `map_limit_bytes`.
        """
        self.directory = directory
        self.on_damage: Callable[[str], None] = lambda reason: None
        """Called before DamagedState is raised, on the same thread."""
        self.generation = 0
        """How often the environment was replaced. Transactions of an earlier generation are invalid."""
        self._databases = databases
        self._map_limit = _whole_pages(map_limit_bytes)
        self._replacing = threading.Lock()
        """Locked while the environment is being replaced. Readers wait for this lock after an error."""
        self.in_use = threading.Lock()
        """Locked while another thread than the event loop's and the writer's reads. A replacement must lock this first,
        so that other readers do not have to wait for that thread."""
        self._copies: set[LmdbCopy] = set()
        self._cached_file: CachedFile | None = None
        self._pages: PageFile
        self._hash_seed = 0
        self._closed = False
        self.inode = 0
        with disk_faults("to create the database"):
            make_directory(directory)
            self._allocate_reader_table()
        self._environment, self._handles = self._open_largest(_whole_pages(first_map_bytes or map_limit_bytes))
        try:
            with disk_faults("to create the database"):
                sync_path(directory)
        except BaseException:
            self.close()
            raise

    # -- transactions -------------------------------------------------------------------------------------------------

    def begin(self, database: bytes = b"") -> ReadTransaction:
        """Begin a read transaction on the latest state. Abort it soon, because LMDB cannot reuse old pages before."""
        try:
            return self._environment.begin(db=self._handles[database])
        except lmdb.Error:
            return self._begin_again(database)

    def _begin_again(self, database: bytes) -> ReadTransaction:
        with self._replacing:
            self._ensure_open()
            try:
                return self._environment.begin(db=self._handles[database])
            except lmdb.Error as error:
                raise self.translated(error, "a read") from error

    def handle(self, database: bytes) -> lmdb._Database:
        """Return the handle of a database for the body of `transact`. It is valid during the transaction."""
        return self._handles[database]

    def transact(self, body: Callable[[WriteTransaction], T]) -> T:
        """Call `body` in a write transaction and commit it durably. Only for the writer's thread.

        `body` is called again when the map had to grow. On a full disk, KvError(DISK_FULL) is raised and nothing is
        changed. DamagedState may also be raised after the commit, whose state nobody can read then.
        """
        while True:
            try:
                transaction = self._environment.begin(write=True)
                try:
                    self._pages.check_commit(transaction.id() - 1)
                    result = body(transaction)
                    transaction.commit()
                except BaseException:
                    transaction.abort()
                    raise
                self._pages.check_commit(self._environment.info()["last_txnid"])
                return result
            except lmdb.MapFullError:
                self._grow()
            except (lmdb.Error, Corruption) as error:
                self._recover()
                raise self.translated(error, "a write") from error
            except SystemError as error:  # the binding's `delete` may return although it has set an error of LMDB
                raise self.damage(error.__cause__ or error) or error from None

    def checked_tree(self, transaction: ReadTransaction, database: bytes) -> CheckedTree | None:
        """Return what checks the pages of a read transaction; None for a file of LMDB 1.0. Raises lmdb.Error, and
        Corruption, also if the commit of this state has hidden damage."""
        pages = self._pages
        record = transaction.get(database, db=self.handle(b""))
        if record is None or len(record) != DATABASE_BYTES:
            return None
        pages.check_commit(transaction.id())
        return CheckedTree(pages, Database.of(record))

    # -- copy, size and close -----------------------------------------------------------------------------------------

    def read_ahead(self, transaction: ReadTransaction, database: bytes) -> ReadAhead:
        """Return the read-ahead for a scan of this database. Raises lmdb.Error."""
        record = transaction.get(database, db=self.handle(b"")) if database else None
        return ReadAhead(self.directory / DATA_FILE, record or b"", transaction.stat(self.handle(database))["psize"])

    def cold_pages(
        self, transaction: ReadTransaction, database: bytes, deleted: DeletedRanges = NONE_DELETED
    ) -> ColdPages | None:
        """Return what finds the uncached pages of this database; None if the transaction or the file is unusable."""
        try:
            record = transaction.get(database, db=self.handle(b"")) or b""
            page_bytes = transaction.stat(self.handle(database))["psize"]
            # A damaged seed only makes the proofs fail.
            self._hash_seed = self._hash_seed or int.from_bytes((transaction.get(SEED_KEY) or b"")[:8])
            with self._replacing:
                if self._cached_file is None and not self._closed:
                    self._cached_file = CachedFile(self.directory / DATA_FILE, logger.warning)
                file = self._cached_file
                return None if file is None else ColdPages(file, record, page_bytes, deleted, self._hash_seed)
        except (lmdb.Error, OSError):
            return None

    def page_cache_warning(self) -> str:
        """Return why `cold_pages` cannot find any; empty if it can."""
        file = self._cached_file
        return "" if file is None else file.warning

    def bulk_reader(self, throttle: BulkThrottle) -> BulkReader:
        """Open the file of the present environment. Raises OSError, and KvError if it has been replaced."""
        reader = BulkReader(self.directory / DATA_FILE, throttle)
        if reader.inode() != self.inode:
            reader.close()
            raise KvError(Fault.OVERLOAD, "the database is being replaced; repeat the request")
        return reader

    def copy(self) -> LmdbCopy:
        """Return a compact copy of the latest state. It ends when the environment is closed or replaced."""
        with self._replacing, disk_faults("to read the database"), ExitStack() as stack:
            self._ensure_open()
            reader = stack.enter_context(closing(self.bulk_reader(BulkThrottle(threading.Event()))))
            try:
                copy = LmdbCopy(self._environment, reader, self._copies.discard, self.damage)
                stack.callback(copy.close)
                self._pages.check_commit(copy.transaction_id)
            except (lmdb.Error, Corruption) as error:
                raise self.translated(error, "a read") from error
            stack.pop_all()
            self._copies.add(copy)
            return copy

    def compact(self, stop: threading.Event) -> None:
        """Replace the file by a copy without free pages, unless `stop` is set before. See `replace_file`."""

        def write(directory: Path) -> None:
            with closing(self.copy()) as copy:
                write_copy(copy, directory / DATA_FILE, stop)

        self.replace_file(write)

    def replace_file(self, write: Callable[[Path], None]) -> None:
        """Replace the file by the one that `write` creates in an empty directory. See `use_draft`."""
        draft = self.directory / DRAFT
        with disk_faults("to compact the database"):
            try:
                begin_draft(draft)
                write(draft)
                self.use_draft(draft)
            finally:
                remove_tree(draft)

    def use_draft(self, draft: Path) -> None:
        """Replace the file atomically by the one in this directory.

        Nothing else may write meanwhile. Raises KvError, and then the data are either the old or the new ones.
        """
        file = self.directory / DATA_FILE
        with disk_faults("to compact the database"):
            # Freeing a large file takes long. Keeping the old file open delays that until readers no longer wait.
            with file.open("rb"):
                sync_path(draft / DATA_FILE)
                size = self.map_bytes()
                try:
                    rename(draft / DATA_FILE, file)
                finally:
                    # Even if the sync has failed, later writes must go to the file that has the name now.
                    self._replace(size, fallback=None)
            release_deleted(self.directory)

    def map_bytes(self) -> int:
        with self._replacing:
            self._ensure_open()
            return self._environment.info()["map_size"]

    def size_bytes(self) -> int:
        """Return the disk usage of the data file in bytes."""
        return (self.directory / DATA_FILE).stat().st_blocks * 512

    def used_bytes(self, database: bytes = b"") -> int:
        """Return the size of the pages that a database uses. The rest of the file is free for new data."""
        generation = self.generation
        transaction = self.begin(database)
        try:
            figures = transaction.stat(self.handle(database))
        except lmdb.Error as error:
            if generation == self.generation:
                raise self.translated(error, "a read") from error
            return self.used_bytes(database)  # the writer's thread has replaced the environment
        finally:
            transaction.abort()
        return figures["psize"] * (figures["branch_pages"] + figures["leaf_pages"] + figures["overflow_pages"])

    def close(self) -> None:
        """Close the environment. Open transactions and copies become invalid."""
        with self.in_use, self._replacing:
            if not self._closed:
                self._closed = True
                self._close_environment()

    # -- opening and replacing ----------------------------------------------------------------------------------------

    def _allocate_reader_table(self) -> None:
        descriptor = os.open(self.directory / LOCK_FILE, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
        try:
            if "fallocate" not in system_calls.forbidden():
                os.posix_fallocate(descriptor, 0, READER_TABLE_BYTES)
        finally:
            os.close(descriptor)

    def _open_largest(self, size: int) -> tuple[lmdb.Environment, dict[bytes, lmdb._Database]]:
        wanted = size
        while True:
            try:
                opened = self._open(size)
            except lmdb.MemoryError as error:
                size = _whole_pages(size // 2)
                if size < min(MIN_MAP_BYTES, wanted):
                    raise KvError(
                        Fault.INTERNAL, f"not enough address space for the memory map of {self.directory}"
                    ) from error
                continue
            if size < wanted:
                logger.warning(
                    "address space is limited: the memory map of %s begins with %d MiB and grows as needed",
                    self.directory,
                    size >> 20,
                )
            return opened

    def _open(self, size: int) -> tuple[lmdb.Environment, dict[bytes, lmdb._Database]]:
        """Open the environment. Raises lmdb.MemoryError when the map is too large; other errors are translated."""
        file = self.directory / DATA_FILE
        # New files have the format of LMDB 0.9, whatever the binding prefers. Others keep theirs.
        version: dict[str, Any] = {} if file.exists() and file.stat().st_size else {"lib_version": 0}
        try:
            environment = lmdb.Environment(
                str(self.directory),
                map_size=size,
                max_dbs=len(self._databases),
                max_readers=READER_TABLE_BYTES // 64,
                max_spare_txns=1,
                readahead=False,  # most reads are of single, random keys
                mode=0o600,
                **version,
            )
        except lmdb.MemoryError:
            raise
        except lmdb.Error as error:
            raise self.translated(error, "to open") from error
        try:
            handles = {b"": environment.open_db(None)}
            for name in self._databases:
                handles[name] = environment.open_db(name)
            self.inode = file.stat().st_ino
            with disk_faults("to open the database"):
                self._pages = PageFile(file, environment.stat()["psize"])
            return environment, handles
        except KvError:
            environment.close()
            raise
        except lmdb.Error as error:
            environment.close()
            raise self.translated(error, "to open") from error

    def _grow(self) -> None:
        size = self.map_bytes()
        claimed_bytes = self._environment.info()["last_pgno"] * self._environment.stat()["psize"]
        if claimed_bytes > (self.directory / DATA_FILE).stat().st_size + _MAX_UNWRITTEN_BYTES:
            raise self.translated(Corruption("its last page is far beyond the end of the file"), "a write")
        larger = min(_whole_pages(size * 2), self._map_limit)
        if larger <= size:
            raise KvError(Fault.DISK_FULL, f"{self.directory} has reached its limit of {size} bytes")
        if not _address_space_for(larger - size):
            raise KvError(Fault.DISK_FULL, f"not enough address space to grow {self.directory} beyond {size} bytes")
        self._replace(larger, fallback=size)
        logger.info("the memory map of %s has grown to %d MiB", self.directory, larger >> 20)

    def _recover(self) -> None:
        """After a failed write, replace the environment if LMDB can no longer use it."""
        try:
            self._environment.begin().abort()
        except lmdb.Error:
            with self.in_use, self._replacing:
                self._ensure_open()

    def _ensure_open(self) -> None:
        """Replace the environment if LMDB can no longer use it. Raises when this object is closed.

        The caller has locked `_replacing`.
        """
        if self._closed:
            raise KvError(Fault.SHUTTING_DOWN, f"the database in {self.directory} is closed")
        try:
            self._environment.begin().abort()
        except lmdb.ReadersFullError:
            pass  # the environment is intact, and its readers must go on
        except lmdb.PanicError:
            logger.warning("reopening the database in %s after a failed write of its meta page", self.directory)
            self._replace_locked(self._environment.info()["map_size"], fallback=None)
        except lmdb.Error:
            # The environment is closed because replacing it failed before.
            self._replace_locked(self._map_limit, fallback=None)

    def _replace(self, size: int, *, fallback: int | None) -> None:
        with self.in_use, self._replacing:
            if not self._closed:
                self._replace_locked(size, fallback=fallback)

    def _replace_locked(self, size: int, *, fallback: int | None) -> None:
        self._close_environment()
        try:
            self._environment, self._handles = self._open(size)
        except lmdb.MemoryError:
            self._environment, self._handles = self._open_largest(fallback or size // 2)
            if fallback is not None:
                raise KvError(Fault.DISK_FULL, f"not enough address space to grow {self.directory}") from None

    def _close_environment(self) -> None:
        for copy in list(self._copies):
            copy.close("the state was closed or replaced while it was being copied")
        self.generation += 1
        self._hash_seed = 0
        if self._cached_file is not None:
            self._cached_file.close()
            self._cached_file = None
        self._environment.close()
        self._pages.close()  # last, so that a reader that fails on it finds its transaction ended

    def damage(self, error: BaseException) -> DamagedState | None:
        """If this error shows that the file is damaged, report that, and return the error to raise."""
        # For a wrong version in the header, the binding has neither a class nor a code.
        if not isinstance(error, _DAMAGE) and "LMDB data format" not in str(error):
            return None
        damage = DamagedState(f"the database in {self.directory} is damaged: {error}")
        self.on_damage(damage.message)
        return damage

    def translated(self, error: Exception, what: str) -> Exception:
        """Convert an error of LMDB to an error of this project; `what` completes "the disk refused …"."""
        code = getattr(error, "code", 0)  # errors of the Python binding have none
        if code in DISK_ERRORS:
            remark = ", whose disk is full" if code == errno.EIO and _is_full(self.directory) else ""
            return disk_error(f"{what} ({self.directory}{remark})", code)
        if damage := self.damage(error):
            return damage
        if isinstance(error, lmdb.PanicError):
            return KvError(Fault.DISK_FULL, f"the disk refused {what} ({self.directory}): {error}")
        if isinstance(error, lmdb.ReadersFullError):
            return KvError(Fault.OVERLOAD, "too many reads of the database are open; try again later")
        return error


def _is_full(directory: Path) -> bool:
    try:
        return space(directory)[0] < 1 << 20
    except OSError:
        return False


def _whole_pages(size: int) -> int:
    return max(1, -(-size // mmap.PAGESIZE)) * mmap.PAGESIZE


def _address_space_for(size: int) -> bool:
    try:
        # A read-only mapping uses address space, but no memory.
        mmap.mmap(-1, size, flags=mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS, prot=mmap.PROT_READ).close()
    except (OSError, OverflowError, ValueError):
        return False
    return True
