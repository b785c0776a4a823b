"""Lets a node that does not serve apply entries only as fast as it can flush their changes.

A node writes and applies its log much faster than it writes a state that is not cached, and would run out of memory. So
when the memory for unflushed changes is used up, it *falls behind*: committed entries wait in its log, and are applied
as the backlog (`disk.backlog`) makes room. The node still writes and acknowledges new entries, so the cluster survives
the loss of another node without a pause. Changes of the members and of the users do not wait (`preview`).

Only when those entries take as much disk space as the log keeps for an absent member does the node drop appends. For
Raft they are lost messages, and the leader sends them again after each heartbeat.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from elastickv.long_work import Kind, Work
from elastickv.marks import reached
from elastickv.raft.types import Message, Role
from elastickv.runtime.disk.backlog import Backlog
from elastickv.runtime.disk.truncation import Truncation
from elastickv.runtime.repair.preview import Preview
from elastickv.runtime.replica import Replica

_LEAST_LOG_FACTOR: Final = 4
"""If the disk has room, waiting entries may take this many times as much log as unflushed changes take memory."""
_PREVIEW_SHARE: Final = 0.25
"""The share of the event loop's time for `preview`, which may have much to read when a follower catches up."""


class Backpressure:
    def __init__(
        self,
        replica: Replica,
        backlog: Backlog,
        truncation: Truncation,
        preview: Preview,
        process_soon: Callable[[], None],
    ) -> None:
        self._replica = replica
        self._backlog = backlog
        self._truncation = truncation
        self._preview = preview
        self._process_soon = process_soon
        self._work: Work | None = None
        self._applied_bytes = 0
        """`Truncation.logged_bytes` when the progress was reported last."""

    def after_applying(self) -> None:
        """Call this unless the node serves. A leader slows its own writes down instead (`runtime.throttle`)."""
        replica, backlog = self._replica, self._backlog
        if backlog.is_full if backlog.unapplied_bytes else replica.view.unflushed_bytes >= 2 * backlog.full_bytes:
            replica.node.pause_applying(True)

    def tick(self, flush_fails: bool) -> None:
        replica, backlog = self._replica, self._backlog
        node, applied_index = replica.node, replica.machine.index
        if replica.paused or not (node.is_applying_paused or backlog.unapplied_bytes):
            return
        before = backlog.unapplied_bytes
        backlog.unapplied_bytes = max(replica.log.bytes_after(applied_index), 1) if node.commit > applied_index else 0
        if backlog.unapplied_bytes:
            reached("committed entries wait in the log until the node has flushed")
            self._preview.advance(_PREVIEW_SHARE * replica.settings.tick_interval)
        self._report(before)
        # Only a leader that has applied its log can take the deletes that cure a full disk.
        must_serve = flush_fails and node.role is Role.LEADER and backlog.unapplied_bytes <= backlog.most_bytes
        if node.is_applying_paused and (must_serve or not backlog.is_full):
            node.pause_applying(False)
            self._process_soon()

    def _report(self, left_before: int) -> None:
        """Show the progress like that of a member that still lacks the entries."""
        left, applied_bytes = self._backlog.unapplied_bytes, self._truncation.logged_bytes
        done, self._applied_bytes = applied_bytes - self._applied_bytes, applied_bytes
        if self._work is None:
            if left > self._backlog.most_bytes:
                self._work = self._replica.long_work.begin(Kind.SENDING_LOG, self._replica.settings.node_id)
                self._work.begin_step("applying", left)
        elif left:
            self._work.extend(left - left_before + done)
            if done:
                self._work.advance(done)
        else:
            self._work.end()
            self._work = None

    def admits(self, append: Message) -> bool:
        """Return whether the Raft core may get this append."""
        replica, backlog = self._replica, self._backlog
        least_bytes = min(_LEAST_LOG_FACTOR * backlog.most_bytes, self._truncation.affordable_bytes)
        if backlog.unapplied_bytes <= max(self._truncation.most.size_bytes, least_bytes):
            return True
        node = replica.node
        if not 0 <= node.last_index - append.index < len(append.entries) or replica.awaits_snapshot or node.cramped:
            return True  # the core takes no new entry from it
        reached("a follower drops entries until it has flushed")
        return False
