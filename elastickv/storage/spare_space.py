"""Keeps a little space on the disks of the identity and of the state, for the two small files with which a node deletes
its state (`runtime.repair.making_room`). On a disk that is completely full, it could not write them otherwise.

The files are drafts, so an earlier release removes them at its start, and no tool takes them for data.
"""

from __future__ import annotations

import os
from contextlib import suppress
from pathlib import Path
from typing import Final

from elastickv.process import system_calls
from elastickv.storage.data_dir import SPARE_FILE, DataDirectory
from elastickv.storage.io.file_systems import release_deleted

_LEAST_BYTES: Final = 256 << 10
_LEFT_FACTOR: Final = 4
"""So many times the spare space must stay free, which is the log's quarter of the reserve."""


class SpareSpace:
    def __init__(self, directory: DataDirectory, size_bytes: int) -> None:
        self._files = sorted({directory.path / SPARE_FILE, directory.incoming_dir.parent / SPARE_FILE})
        self._size_bytes = max(size_bytes, _LEAST_BYTES)
        self._directory = directory
        self._is_complete = False

    def take(self) -> None:
        """Take the space, unless the disk is so full that deletes need it."""
        if not self._is_complete:
            self._fill_all(_LEFT_FACTOR * self._size_bytes)

    def take_back(self) -> None:
        """Take what is left of the space after `release`."""
        self._fill_all(-self._size_bytes)

    def release(self) -> None:
        """Waits for the disk. Raises OSError."""
        self._is_complete = False
        for file in self._files:
            file.unlink(missing_ok=True)
            release_deleted(file.parent)

    def _fill_all(self, left_bytes: int) -> None:
        self._is_complete = all([self._fill(file, left_bytes) for file in self._files])  # noqa: C419  # fill each one

    def _fill(self, path: Path, left_bytes: int) -> bool:
        with suppress(OSError), path.open("ab", buffering=0) as file:
            lacking = self._size_bytes - os.fstat(file.fileno()).st_size
            if lacking > 0 and self._directory.space_of(path.parent)[0] - lacking < left_bytes:
                return False
            while (size := os.fstat(file.fileno()).st_size) < self._size_bytes:
                if "fallocate" in system_calls.forbidden():
                    file.write(bytes(_LEAST_BYTES // 4))
                else:
                    os.posix_fallocate(file.fileno(), size, _LEAST_BYTES // 4)
            return True
        return False
