"""Bounds how much the file of the state grows for a reader of an old state: a snapshot, a backup, a comparison.

The pages that a reader holds cannot be used again, so the file grows by all that is written meanwhile. When it has
grown much, the reader *sets aside* what it still needs in a scratch file. It must end before it uses the reserve.
"""

from __future__ import annotations

from contextlib import suppress
from typing import Final

from elastickv.runtime.disk.reserve import Reserve
from elastickv.runtime.disk.space import unallocated
from elastickv.runtime.replica import Replica
from elastickv.thresholds import THRESHOLDS

_HARMLESS_BYTES: Final = 1 << 20
_SCRATCH_RESERVES: Final = 3
"""A scratch file must leave this many times the reserve free, so that it does not make the space scarce."""


class Growth:
    """The growth of the file since one reader has begun."""

    def __init__(self, replica: Replica, reserve: Reserve, *, for_snapshot: bool = False) -> None:
        """A snapshot may use more of the disk, because a member needs it, and only the leader can send it."""
        self._replica = replica
        self._reserve = reserve
        self._for_snapshot = for_snapshot
        self.size_before = self._size()

    def _size(self) -> int:
        with suppress(OSError):
            if not self._replica.paused:
                return self._replica.engine.size_bytes()
        return self._reserve.state_bytes

    @property
    def is_noticeable(self) -> bool:
        return self._size() > self.size_before + _HARMLESS_BYTES

    @property
    def is_large(self) -> bool:
        allowed = max(THRESHOLDS.reader_growth_bytes, self.size_before * THRESHOLDS.reader_growth_percent // 100)
        return self._size() > self.size_before + allowed

    def can_set_aside(self, size_bytes: int) -> bool:
        """Whether a scratch file of this size fits beside the state, with a quarter more for the writes meanwhile."""
        try:
            room = unallocated(self._replica)
        except OSError:
            return False
        return not self._reserve.scarce and room.free - size_bytes * 5 // 4 >= _SCRATCH_RESERVES * room.reserve

    def lack(self, scratch_bytes: int = 0) -> str:
        """Describe the lacking space if the reader must end; empty if it may go on.

        `measure` counts the pages that the reader holds as free, so only the space outside of the file shows it."""
        if not scratch_bytes and not self.is_noticeable:
            return ""
        try:
            room = unallocated(self._replica)
        except OSError as error:
            return f"the free space cannot be determined: {error}"
        if self._for_snapshot:
            return str(room) if room.free < 1.25 * room.reserve else ""
        return str(room) if self._reserve.scarce or room.free < 2 * room.reserve else ""
