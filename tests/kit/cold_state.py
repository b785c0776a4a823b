"""A database file that is not in the page cache."""

import mmap
import os
from pathlib import Path

from elastickv.storage.io.page_cache import CachedFile
from elastickv.storage.state.lmdb_engine import LmdbEngine

BUILD = Path(__file__).parents[2] / "build"
KEYS = [b"%05d" % (2 * number) + b"k" * 150 for number in range(3000)]
"""Long keys make a tree with three levels."""


class ColdState:
    def __init__(self, directory):
        self.path = directory / "data.mdb"
        with self.path.open("rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        self.engine = LmdbEngine(directory)
        self.pages = self.engine.cold_pages()
        self.file = CachedFile(self.path)

    def cached(self):
        offsets = range(0, self.path.stat().st_size, mmap.PAGESIZE)
        return {offset for offset in offsets if self.file.has(offset, mmap.PAGESIZE)}

    def fetch(self, find):
        for _ in range(16):
            extents = find()
            if not extents:
                return
            for extent in extents:
                extent.file.load(extent.offset, extent.size)
        raise AssertionError("the fetch does not end")

    def close(self):
        self.file.close()
        self.engine.close()
