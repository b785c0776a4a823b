"""Paces the leader's reads of log entries that are no longer in its memory.

The Raft core reads them on the event loop, and would fill a follower's whole window at once: megabytes from a cold
disk, or tens of thousands of records. So the reads get one slice of time, and then the other work gets as much.
Meanwhile the kernel loads the next records.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from elastickv.marks import reached
from elastickv.runtime.replica import Replica
from elastickv.thresholds import THRESHOLDS

_LONGEST_PAUSE_SECONDS: Final = 0.02


class OldEntries:
    def __init__(
        self, replica: Replica, later: Callable[[float, Callable[[], None]], object], process: Callable[[], None]
    ) -> None:
        """`later` calls a function after some seconds, and `process` schedules the work of the Raft core."""
        self._replica = replica
        self._later = later
        self._process = process
        self._began_ns: int | None = None
        """When the present slice began; None after its pause."""
        self._has_refused = False

    def may_read(self, index: int) -> bool:
        """See `RawNode.pace_reads`."""
        replica = self._replica
        if replica.log.is_cached(index):
            return True
        now_ns = replica.clock.stopwatch_ns()
        if self._began_ns is None:
            self._began_ns = now_ns
            self._later(0, self._pause)
            replica.log.read_ahead(index)
        elif now_ns - self._began_ns >= THRESHOLDS.slice_ns:
            reached("old log entries wait for the next slice")
            self._has_refused = True
            return False
        return True

    def _pause(self) -> None:
        seconds = (self._replica.clock.stopwatch_ns() - (self._began_ns or 0)) / 1e9
        self._later(min(seconds, _LONGEST_PAUSE_SECONDS), self._resume)

    def _resume(self) -> None:
        has_refused, self._has_refused, self._began_ns = self._has_refused, False, None
        if has_refused and not self._replica.stopping:
            self._replica.node.resume_reads()
            self._process()
