"""Lets a follower that catches up take entries only as fast as it can flush their changes.

It receives and applies a long log much faster than it writes a state that is not cached, and would run out of memory.
So while too much is unflushed, it drops the appends whose entries are all committed. For Raft they are lost messages,
and the leader sends them again after each heartbeat. Entries that wait for their commit are always taken.
"""

from __future__ import annotations

from dataclasses import replace
from math import inf
from typing import Final

from elastickv.marks import reached
from elastickv.raft.types import Message
from elastickv.runtime.disk.flushing import Flusher
from elastickv.runtime.replica import Replica
from elastickv.thresholds import THRESHOLDS

SIGN_OF_LIFE_SECONDS: Final = 2.0
"""A flush may take minutes. While it advances, one entry is taken this often, so that the leader sees progress."""


class Backpressure:
    def __init__(self, replica: Replica, flushing: Flusher, most_unflushed_bytes: int) -> None:
        self._replica = replica
        self._flushing = flushing
        self._most_unflushed_bytes = most_unflushed_bytes
        self._taken_at = -inf
        self._commits = 0
        """`Flusher.commits` when the last single entry was taken."""

    def admit(self, append: Message, now: float) -> Message | None:
        """Return what the Raft core gets of an append with committed entries."""
        replica = self._replica
        known = replica.node.last_index - append.index
        unflushed_bytes = replica.view.unflushed_bytes
        most_bytes = min(self._most_unflushed_bytes, THRESHOLDS.unflushed_backlog_bytes)
        if unflushed_bytes < most_bytes or not 0 <= known < len(append.entries):
            return append
        if replica.awaits_snapshot or replica.node.cramped:
            return append  # no flush will come, and the core answers with a request for the snapshot
        self._flushing.hurry()
        if (
            now - self._taken_at >= SIGN_OF_LIFE_SECONDS
            and self._flushing.commits > self._commits
            and unflushed_bytes < 2 * most_bytes
        ):
            self._taken_at, self._commits = now, self._flushing.commits
            return replace(append, entries=append.entries[: known + 1])
        reached("a follower drops committed entries until it has flushed")
        return None
