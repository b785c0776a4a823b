"""The directory in which a new file for an LMDB environment is made, before it replaces the old one."""

from __future__ import annotations

import os
import threading
from collections.abc import Callable
from pathlib import Path
from typing import Final

from elastickv.storage.io.durable import make_directory, remove_tree
from elastickv.storage.state.copy import BLOCK_BYTES, LmdbCopy

DRAFT: Final = "compact.draft"
"""The name in the directory of the environment. After a crash, the next start removes it."""
_UNSYNCED_BYTES: Final = 16 << 20
"""A copy is synced in steps, because syncs of the log may have to wait for all that the disk has not written yet."""


def begin_draft(draft: Path) -> None:
    remove_tree(draft)
    make_directory(draft)


def write_copy(
    copy: LmdbCopy, path: Path, stop: threading.Event, advance: Callable[[int], None] = lambda size: None
) -> None:
    """Write the copy to a new file, and call `advance` with the size of each block. Raises KvError and OSError."""
    with path.open("wb") as file:
        synced_bytes = 0
        while block := copy.read(file.tell(), BLOCK_BYTES, stop):
            file.write(block)
            advance(len(block))
            if file.tell() - synced_bytes >= _UNSYNCED_BYTES:
                os.fsync(file.fileno())
                synced_bytes = file.tell()
