"""Checks the leaves of a compact file while the file arrives, so that its check reads it only once afterwards."""

from __future__ import annotations

import threading
from contextlib import suppress
from pathlib import Path

from elastickv.storage.checksums import ALL_KEYS
from elastickv.storage.codec import Corruption
from elastickv.storage.compression.catalog import is_key_of_copy
from elastickv.storage.io.bulk import BulkThrottle, Scratch
from elastickv.storage.pages.checking import APPLIED_KEY
from elastickv.storage.pages.file_order import CheckedLeaves, PageList, read_leaf
from elastickv.storage.pages.layout import LEAF, MALFORMED, OVERFLOW, kind_of, newest_meta, overflow_pages


class ArrivingFile:
    """This only saves work: a leaf that is missed here, or seems wrong, is read from the disk and judged then."""

    def __init__(self, scratch_directory: Path) -> None:
        self._scratch = Scratch(scratch_directory, BulkThrottle(threading.Event()))
        self.checked = CheckedLeaves(PageList(self._scratch), PageList(self._scratch))
        self._offset = 0
        """Where the next data must begin; -1 after a gap or an error, when the pages can no longer be told apart."""
        self._page_bytes = 0
        self._next_page = 2
        self._rest = b""
        """The beginning of the next page."""

    def feed(self, offset: int, data: bytes) -> None:
        """Look at the next part of the file. Raises OSError."""
        expected, self._offset = self._offset, -1
        if offset != expected:
            return
        try:
            with suppress(*MALFORMED):
                self._read_pages(self._rest + data, offset - len(self._rest))
                self._offset = offset + len(data)
        except BaseException:
            self.checked = CheckedLeaves(PageList(self._scratch), PageList(self._scratch))  # they may be incomplete
            raise

    def _read_pages(self, data: bytes, offset: int) -> None:
        page_bytes = self._page_bytes = self._page_bytes or newest_meta(lambda at, size: data[at:][:size]).page_bytes
        while (at := self._next_page * page_bytes - offset) + page_bytes <= len(data):
            page = data[at : at + page_bytes]
            kind = kind_of(page)
            if kind == LEAF:
                self._check_leaf(page, self._next_page)
            self._next_page += overflow_pages(page, self._next_page) if kind == OVERFLOW else 1
        self._rest = data[at:]

    def _check_leaf(self, page: bytes, number: int) -> None:
        with suppress(Corruption, *MALFORMED):  # the leaf of the main database ends up here
            keys, _, large_values = read_leaf(page, number, ALL_KEYS)
            if keys[0] == APPLIED_KEY or is_key_of_copy(keys[0]):
                return  # this may be a leaf of the mark's database
            self.checked.leaves.add((number, keys[0], keys[-1], len(keys)))
            for entry in large_values:
                self.checked.large_values.add(entry)

    def close(self) -> None:
        self._offset = -1
        self._scratch.close()
