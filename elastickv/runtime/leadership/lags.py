"""Tells the leader for how long a member has lacked committed entries.

A number of entries says little: a member that is 100 ms away always lacks hundreds while the cluster is busy.
"""

from __future__ import annotations

from bisect import bisect_right
from typing import Final

from elastickv.raft.types import Role
from elastickv.runtime.replica import Replica
from elastickv.thresholds import THRESHOLDS

_PRECISION: Final = 16
"""Marks are merged when the time between them is less than their age divided by this number."""


class Lags:
    def __init__(self, replica: Replica) -> None:
        self._replica = replica
        self._term = 0
        self._marks: list[tuple[int, float]] = []
        """A commit index of this term, and when the first entry after the previous mark was committed."""

    def tick(self, now: float) -> None:
        node = self._replica.node
        if node.role is not Role.LEADER:
            return
        if node.term != self._term:
            self._term, self._marks = node.term, []
        if not self._marks or self._marks[-1][0] < node.commit:
            self._marks.append((node.commit, now))
        if len(self._marks) > THRESHOLDS.lag_marks:
            self._marks = _joined(self._marks, now)

    def seconds(self, index: int) -> float:
        """Return how long ago the entry after `index` was committed, but at most for how long this node has led."""
        position = bisect_right(self._marks, index, key=lambda mark: mark[0])
        return self._replica.clock.monotonic() - self._marks[position][1] if position < len(self._marks) else 0.0

    def is_recent(self, index: int) -> bool:
        """Report whether a member that has acknowledged this entry can get the rest well within an election timeout."""
        replica = self._replica
        return index >= replica.node.noop_index and self.seconds(index) <= replica.settings.election_timeout / 2


def _joined(marks: list[tuple[int, float]], now: float) -> list[tuple[int, float]]:
    kept = marks[:1]
    for index, at in marks[1:]:
        if at - kept[-1][1] < (now - at) / _PRECISION:
            kept[-1] = index, kept[-1][1]
        else:
            kept.append((index, at))
    return kept
