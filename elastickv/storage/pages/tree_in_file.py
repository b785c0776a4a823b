"""Where the records of a snapshot are in the database file, so that any process can read them without LMDB."""

from __future__ import annotations

from collections.abc import Generator
from contextlib import closing
from pathlib import Path
from typing import NamedTuple

from elastickv.errors import Fault, KvError
from elastickv.long_work import Work
from elastickv.storage.checksums import Unpack
from elastickv.storage.deleted_ranges import DeletedRanges, Range
from elastickv.storage.io.bulk import BulkReader, BulkThrottle
from elastickv.storage.pages.file_order import FileOrder, Pair
from elastickv.storage.pages.layout import Database


class TreeInFile(NamedTuple):
    file: Path
    inode: int
    page_bytes: int
    database: Database
    bound: bytes
    """The records before this key have checksums."""
    deleted: tuple[Range, ...] = ()
    dictionaries: tuple[bytes, ...] | None = None
    """None if no record is compressed."""

    @property
    def used_bytes(self) -> int:
        return self.page_bytes * self.database.pages

    def records(self, throttle: BulkThrottle, work: Work, unpack: Unpack = bytes) -> Generator[list[Pair], None, None]:
        """See `FileOrder.records`. Also raises KvError if the file has been replaced."""
        with closing(BulkReader(self.file, throttle)) as reader:
            if reader.inode() != self.inode:
                raise KvError(Fault.OVERLOAD, "the database is being replaced; repeat the request")
            deleted = DeletedRanges(self.deleted)
            order = FileOrder(reader, self.page_bytes, self.database, self.bound, work, unpack)
            for pairs in order.records(self.file.parent):
                yield [pair for pair in pairs if not deleted.has(pair[0])] if deleted.count else pairs
