"""One transaction of an LMDB file, read without LMDB, which may crash the process when it meets a damaged page."""

from __future__ import annotations

import threading
from collections import deque
from contextlib import closing
from pathlib import Path

from elastickv.long_work import Work
from elastickv.storage.checksums import NO_KEYS
from elastickv.storage.codec import Corruption, decode_applied
from elastickv.storage.compression.catalog import keys_of_copies, read_dictionaries
from elastickv.storage.engine import Applied
from elastickv.storage.io.bulk import BulkReader, BulkThrottle
from elastickv.storage.mark import NO_MARK, decode_mark
from elastickv.storage.pages.file_order import CheckedLeaves, FileOrder, parsing
from elastickv.storage.pages.layout import DATABASE_BYTES, NAMED_DATABASE, NO_PAGE, Database, Header, Page, newest_meta

DATA = b"data"
MARK = b"mark"
APPLIED_KEY = b"applied"


def databases_of(reader: BulkReader, header: Header) -> dict[bytes, Database]:
    """Return the named databases of a state. Raises Corruption."""
    main = header.main
    with parsing():
        page = Page(reader.read(main.root * header.page_bytes, header.page_bytes), main.root).at_height(1)
        nodes = [(page.key(at), page.flags(at), page.value_bytes(at)) for at in range(len(page.offsets()))]
        is_list = nodes == [(name, NAMED_DATABASE, DATABASE_BYTES) for name in (DATA, MARK)]
        if not is_list or main != Database(1, 1, 0, 2, main.root):
            raise Corruption("its list of databases is wrong")
        databases = {DATA: Database.of(page.stored(0)), MARK: Database.of(page.stored(1))}
    if any(tree.flags or (not tree.depth and tree.root != NO_PAGE) for tree in databases.values()):
        raise Corruption("its list of databases is wrong")
    return databases


def check(
    reader: BulkReader, header: Header, work: Work, scratch_directory: Path, known: CheckedLeaves | None = None
) -> Applied:
    """Read a whole state, and return its last log entry. Raises Corruption, OSError and Stopped."""
    databases = databases_of(reader, header)
    data, page_bytes = databases[DATA], header.page_bytes
    work.begin_step("checking", data.pages * page_bytes)
    marks = FileOrder(reader, page_bytes, databases[MARK], NO_KEYS, work).records(scratch_directory)
    records = {key: value for pairs in marks for key, value in pairs}
    if APPLIED_KEY not in records and (records or data.records):
        raise Corruption("the applied mark is missing")
    mark = decode_mark(records.pop(APPLIED_KEY)) if records else NO_MARK
    if records.keys() != {key for entry in mark.catalog.entries for key in keys_of_copies(entry.digest)}:
        raise Corruption("its list of dictionaries is wrong")
    read_dictionaries(mark.catalog, records.get)
    deque(FileOrder(reader, page_bytes, data, mark.bound, work).records(scratch_directory, known), maxlen=0)
    return decode_applied(mark.applied) if mark.applied else Applied()


def check_compact_file(file: Path, stop: threading.Event, work: Work, known: CheckedLeaves | None = None) -> Applied:
    """Like `check`, for a file that `CompactPages` has produced, and that LMDB has not opened yet."""
    with closing(BulkReader(file, BulkThrottle(stop))) as reader:
        with parsing():
            page_bytes = newest_meta(reader.read).page_bytes
            metas = reader.read(0, 2 * page_bytes)
            header = Header.of(metas[page_bytes:])
        pages = 2 + header.main.pages + sum(tree.pages for tree in databases_of(reader, header).values())
        if reader.size_bytes() != pages * page_bytes or metas != header.compact(header.main.root, pages):
            raise Corruption("its header is wrong")
        return check(reader, header, work, file.parent, known)
