"""Says which voters are fit to lead. Every transfer of the leadership asks here, whatever its reason.

A voter is fit if it could serve at once, and about as well as the cluster does now:

- It answers, and can get the entries that it lacks within half an election timeout (`lags`).
- It has no trouble that the leader does not have, such as a full disk, or entries that it cannot apply yet.
- Its disk is not behind (`disk.backlog`), or needs at most twice as long for its backlog as the slowest disk that
  the writes wait for already.

Decision: docs/decisions/0149-fitness.md
"""

from __future__ import annotations

from collections.abc import Callable
from math import inf
from typing import Final

from elastickv.raft.types import NodeId
from elastickv.runtime.leadership.lags import Lags
from elastickv.runtime.leadership.reports import NOTHING_KNOWN, FollowerReport, Trouble
from elastickv.runtime.replica import Replica

_SLOWER: Final = 2
_MUCH_SLOWER: Final = 8
"""A slow leader gives way only to disks that are this many times as fast, because leading slows a node down, too."""


class Fitness:
    """The view of the leader."""

    def __init__(self, replica: Replica, lags: Lags, own_report: Callable[[], FollowerReport]) -> None:
        self._replica = replica
        self._lags = lags
        self._own_report = own_report
        self.reports: dict[NodeId, FollowerReport] = {}
        """What the members have sent in this term."""

    def report_of(self, member: NodeId) -> FollowerReport:
        return self.reports.get(member, NOTHING_KNOWN)

    def is_behind(self, member: NodeId) -> bool:
        return self.report_of(member).is_behind

    def answering(self) -> list[NodeId]:
        """Return the other voters that answer, and have lost no entries."""
        replica = self._replica
        voters = replica.peers.voters - {replica.settings.node_id, *replica.node.lost_peers}
        return sorted(voter for voter in voters if replica.answers(voter))

    def caught_up(self) -> list[NodeId]:
        """Return those of `answering` that lack few entries. They include the majority that commits."""
        progress = self._replica.node.status().progress
        return [
            voter for voter in self.answering() if voter in progress and self._lags.is_recent(progress[voter].match)
        ]

    def obstacle(self, voter: NodeId) -> str:
        """Return why another voter is not fit; empty if it is."""
        progress = self._replica.node.status().progress.get(voter)
        if progress is None or voter not in self.answering():
            return "does not answer"
        if not self._lags.is_recent(progress.match):
            return "has not caught up"
        report, own = self.report_of(voter), self._own_report()
        has_trouble = report.trouble > own.trouble
        if report.is_behind and (
            has_trouble or self.is_slower(voter, max(own.backlog_seconds, self._needed_seconds(0)))
        ):
            return f"has a disk that is behind, and needs {report.backlog_seconds:.0f} s for its unflushed changes"
        return "is not ready to lead" if has_trouble else ""

    def is_slower(self, voter: NodeId, backlog_seconds: float) -> bool:
        """Whether the disk of a voter needs clearly longer for its backlog than these seconds."""
        bearable = max(_SLOWER * backlog_seconds, self._replica.settings.request_timeout)
        return self.report_of(voter).backlog_seconds > bearable

    def has_less_trouble(self, voter: NodeId) -> bool:
        """A leader that can still serve is only worse off than a voter that is also fit."""
        own = self._own_report().trouble
        return self.report_of(voter).trouble < own and (own is Trouble.CANNOT_SERVE or not self.obstacle(voter))

    def is_too_slow(self) -> bool:
        """Whether writes wait for the disk of this leader, and a majority without it would be much faster."""
        own = self._own_report()
        if not own.is_behind or own.backlog_seconds < self._replica.settings.slow_disk_seconds:
            return False
        return _MUCH_SLOWER * self._needed_seconds(1) < own.backlog_seconds

    def _needed_seconds(self, further: int) -> float:
        """Return the backlog of the slowest follower in the fastest majority, if that had `further` more followers."""
        seconds = [0.0, *sorted(self.report_of(voter).backlog_seconds for voter in self.caught_up())]
        needed = len(self._replica.peers.voters) // 2 + further
        return seconds[needed] if needed < len(seconds) else inf

    def slowest_needed(self) -> tuple[NodeId, FollowerReport]:
        """Return the follower that takes changes most slowly in the fastest majority. Without a majority, writes get
        their own error, so then nothing is known."""
        needed = len(self._replica.peers.voters) // 2
        if needed and any(report.is_behind for report in self.reports.values()):
            voters = sorted(self.caught_up(), key=lambda voter: -self.report_of(voter).bytes_per_second)
            if len(voters) >= needed:
                return voters[needed - 1], self.report_of(voters[needed - 1])
        return "", NOTHING_KNOWN
