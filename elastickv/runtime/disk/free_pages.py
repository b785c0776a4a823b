"""Finds out how many of the state's free pages can hold the values that clients write.

A large value needs adjacent pages. If the free ones lie scattered between pages that are in use, the file grows
although much of it is free. When that happens, the list of free pages is read on a thread, and again after further
commits, until the free pages are used up.
"""

from __future__ import annotations

import asyncio
import logging
import threading
from contextlib import closing, suppress
from typing import Final

from elastickv.errors import KvError
from elastickv.marks import reached
from elastickv.runtime.disk.space import PAGE_BYTES, DiskSpace
from elastickv.runtime.replica import Replica
from elastickv.storage.state.copy import LmdbCopy
from elastickv.storage.state.environment import DATA_FILE

_log = logging.getLogger(__name__)

_PAUSE_FACTOR: Final = 100
_SCARCE_PAUSE_FACTOR: Final = 4
"""A pause is this many times as long as the count before it."""


class FreePages:
    def __init__(self, replica: Replica) -> None:
        self._replica = replica
        self.value_bytes = 0
        """The size of the last large value for which the file has grown beside many free pages, or 0."""
        self._are_many = False
        self._file_bytes = self._length_of_file()
        self._fitting_bytes = 0
        self._used_bytes = 0
        """The size of the data when `_fitting_bytes` was counted."""
        self._growths = 0
        self._has_changed = False
        self._is_counting = False
        self._counted_at = self._count_seconds = 0.0

    def fitting_bytes(self) -> int | None:
        """Return the size of the free pages that can hold large values; None if nothing shows that some cannot."""
        if not self.value_bytes:
            return None
        return max(self._fitting_bytes - max(self._replica.engine.used_bytes() - self._used_bytes, 0), 0)

    def after_commit(self) -> None:
        before, self._file_bytes = self._file_bytes, self._length_of_file()
        self._has_changed = True
        if self._are_many and self._file_bytes > before:
            largest = self._replica.engine.largest_written_bytes
            if PAGE_BYTES < largest <= self._file_bytes - before:
                reached("the state grows for a large value beside free pages")
                self.value_bytes, self._fitting_bytes = largest, 0
                self._growths += 1

    def adapt(self, space: DiskSpace) -> None:
        """Begin a count if one is due."""
        replica = self._replica
        self._are_many = space.reclaimable_bytes > space.scattered_allowance
        if not self._are_many:
            self.value_bytes = 0
        if not (self.value_bytes and self._has_changed) or self._is_counting or replica.stopping:
            return
        now = replica.clock.monotonic()
        if now - self._counted_at >= self._count_seconds * (_SCARCE_PAUSE_FACTOR if space.scarce else _PAUSE_FACTOR):
            with suppress(KvError):  # the next check tries again
                self._begin_count(now)

    def _begin_count(self, began: float) -> None:
        replica = self._replica
        used_bytes, growths = replica.engine.used_bytes(), self._growths

        def counted(count: asyncio.Future[int | None]) -> None:
            self._is_counting, self._counted_at = False, replica.clock.monotonic()
            self._count_seconds = self._counted_at - began
            try:
                fitting_bytes = count.result()
            except (KvError, MemoryError) as error:
                self._has_changed = True
                _log.debug("the free pages were not counted: %r", error)
                return
            if fitting_bytes is None:
                self.value_bytes = 0
            elif growths == self._growths:
                self._fitting_bytes, self._used_bytes = fitting_bytes, used_bytes

        replica.loop.run_in_executor(None, _count, replica.engine.copy(), self.value_bytes).add_done_callback(counted)
        self._is_counting, self._has_changed = True, False

    def _length_of_file(self) -> int:
        """Not its disk usage, which includes what XFS has allocated ahead."""
        with suppress(OSError):  # `Reserve.check` reports it
            return (self._replica.data_dir.state_dir / DATA_FILE).stat().st_size
        return 0


def _count(copy: LmdbCopy, value_bytes: int) -> int | None:
    with closing(copy):
        return copy.free_bytes_for(value_bytes, threading.Event()) if copy.is_in_file_order else None
