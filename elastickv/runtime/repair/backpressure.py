"""Lets a follower take entries only as fast as it can flush their changes.

A follower writes and applies its log much faster than it writes a state that is not cached, and would run out of
memory. So while its backlog is full (`disk.backlog`), it drops the appends that have new entries, and falls behind. For
Raft they are lost messages, and the leader sends them again after each heartbeat.

Entries that wait for their commit are taken for longer, until the memory for unflushed changes is almost used up. If
the commit needs this follower, the leader has slowed down by then (`runtime.throttle`), and no write has to time out.
"""

from __future__ import annotations

from collections import deque

from elastickv.marks import reached
from elastickv.raft.types import Message
from elastickv.runtime.disk.backlog import Backlog
from elastickv.runtime.replica import Replica


class Backpressure:
    def __init__(self, replica: Replica, backlog: Backlog) -> None:
        self._replica = replica
        self._backlog = backlog
        self._unapplied: deque[tuple[int, int]] = deque()
        """The last index and the size of each append that was taken, and is not applied yet."""
        self._unapplied_bytes = 0

    def admits(self, append: Message) -> bool:
        """Return whether the Raft core may get this append."""
        replica, entries = self._replica, append.entries
        node, applied_index = replica.node, replica.machine.index
        if not 0 <= node.last_index - append.index < len(entries) or replica.awaits_snapshot or node.cramped:
            return True  # the core takes no new entry from it
        while self._unapplied and self._unapplied[0][0] <= applied_index:
            self._unapplied_bytes -= self._unapplied.popleft()[1]
        last_index = append.index + len(entries)
        # Uncommitted entries alone never cause a drop, because their commit may need this append.
        gets_room = node.commit > applied_index or self._backlog.is_behind
        if gets_room and self._is_full(last_index <= append.commit):
            reached("a follower drops entries until it has flushed")
            return False
        if not self._unapplied or self._unapplied[-1][0] < last_index:
            size_bytes = sum([len(entry.data) for entry in entries])
            self._unapplied.append((last_index, size_bytes))
            self._unapplied_bytes += size_bytes
        return True

    def _is_full(self, for_committed: bool) -> bool:
        view, backlog = self._replica.view, self._backlog
        # Small changes take several times as much memory as log.
        layer = view.applied if view.applied.logged_bytes or view.frozen is None else view.frozen
        expected = self._unapplied_bytes
        if layer.logged_bytes:
            expected = expected * layer.size_bytes // layer.logged_bytes
        if backlog.size_bytes + expected < backlog.full_bytes:
            return False
        return for_committed or view.unflushed_bytes + expected >= 2 * backlog.full_bytes
