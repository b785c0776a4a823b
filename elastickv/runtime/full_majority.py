"""Lets a leader refuse data while the followers that it needs for a majority have less than their reserve.

A follower takes the leader's entries until it has no space at all. If that happened to a majority, not even deletes
could be committed, and no follower could get a snapshot instead (`repair.full_follower`).
"""

from __future__ import annotations

from elastickv.marks import reached
from elastickv.raft.types import Role
from elastickv.runtime.disk.reserve import Reserve
from elastickv.runtime.leadership.fitness import Fitness
from elastickv.runtime.replica import Replica


def check_majority(replica: Replica, fitness: Fitness, reserve: Reserve) -> None:
    """Called at each tick, because a follower's reserve may last for less than a second."""
    reason = ""
    if replica.node.role is Role.LEADER and any(report.lacks_space for report in fitness.reports.values()):
        answering = fitness.answering()
        full = [voter for voter in answering if fitness.report_of(voter).lacks_space]
        if full and len(answering) - len(full) < len(replica.peers.voters) // 2:
            reached("a leader refuses data, because no majority has space")
            reason = f"disk full: no majority is left without {', '.join(full)}, where less than the reserve is free"
    reserve.refuse_for_others(reason)
