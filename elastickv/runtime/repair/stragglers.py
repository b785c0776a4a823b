"""Finds the members that cannot catch up with the leader, and the reasons.

Such a member runs and may look healthy, but it does not help to commit entries. Only the leader can tell.
"""

from __future__ import annotations

import logging
from collections.abc import Callable

from elastickv.problems import Code, Problem
from elastickv.raft.types import NodeId, Role
from elastickv.runtime.repair.snapshots import Snapshots
from elastickv.runtime.replica import Replica

_log = logging.getLogger(__name__)

STALL_SECONDS = 10.0
"""A member that lacks committed entries and acknowledges none for this long cannot catch up."""


class Stragglers:
    def __init__(self, replica: Replica, snapshots: Snapshots, is_behind: Callable[[NodeId], bool]) -> None:
        """`is_behind` tells whether a member has reported that its disk is behind."""
        self._is_behind = is_behind
        self._replica = replica
        self._snapshots = snapshots
        self.reasons: dict[NodeId, Problem] = {}
        """Why these members cannot catch up. Empty unless this node is the leader."""
        self._seen: dict[NodeId, tuple[tuple[int, bool], float]] = {}
        """For members that are behind: their last acknowledged index and whether they answer, and since when."""

    def check(self, now: float) -> None:
        """Update `reasons`. Called about twice a second."""
        replica, snapshots = self._replica, self._snapshots
        status = replica.node.status()
        behind = {
            peer: progress
            for peer, progress in status.progress.items()
            if status.role is Role.LEADER and peer != status.id and progress.match < status.commit
        }
        beyond_log = {
            peer
            for peer, progress in behind.items()
            if progress.match < max(status.first_index - 1, snapshots.last_index_for(peer))
        }
        snapshots.needed_by(beyond_log)
        seen, reasons = {}, {}
        for peer, progress in behind.items():
            answers = replica.answers(peer)
            position = (progress.match, answers)
            before, since = self._seen.get(peer, (position, now))
            if before != position or (peer in beyond_log and snapshots.under_way(peer, now)):
                since = now
            seen[peer] = position, since
            if peer in beyond_log and (obstacle := snapshots.obstacle(peer)):
                reasons[peer] = obstacle
            elif now - since >= STALL_SECONDS:
                what = "acknowledged no entry" if answers else "not answered the leader"
                code = Code.NOT_ACKNOWLEDGING if answers else Code.NOT_ANSWERING
                cause = ", because its disk is behind" if answers and self._is_behind(peer) else ""
                reasons[peer] = Problem(code, f"it has {what} for {now - since:.0f} s{cause}")
            if peer in reasons and peer not in self.reasons:
                _log.warning("%s cannot catch up: %s", peer, reasons[peer])
        self._seen, self.reasons = seen, reasons
