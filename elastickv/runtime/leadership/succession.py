"""Chooses the next leader among the fit voters (`fitness`), and returns the leadership to the preferred zones.

Elections know nothing of zones. Afterwards, the leader transfers the leadership to a voter in a better zone, when that
voter has been fit for a while. The leader does so only if both nodes have the same `--leaderZones`. So each such
transfer leads further up in one list, and nodes that disagree cannot pass the leadership around.

Decision: docs/decisions/0120-zones.md
"""

from __future__ import annotations

import logging
from collections import Counter
from collections.abc import Callable, Collection, Sequence
from math import inf
from typing import Final

from elastickv.marks import reached
from elastickv.raft.types import NodeId, Role
from elastickv.runtime.leadership.fitness import Fitness
from elastickv.runtime.leadership.reports import FollowerReport
from elastickv.runtime.leadership.transfers import Transfers
from elastickv.runtime.replica import Replica

_log = logging.getLogger(__name__)

_SHORT: Final = 30
"""A leadership that ends within this many times `GroupSettings.stable_seconds` is a setback."""
_MAX_DOUBLINGS: Final = 6
_NEAR_FACTOR: Final = 1.25
_NEAR_SECONDS: Final = 0.002
"""A round trip is as good as the shortest if it is at most `_NEAR_FACTOR` times as long, plus these seconds."""


def rank(zone: str, leader_zones: Sequence[str]) -> int:
    """Return the rank of a zone, which is 0 for the most preferred zone. All unlisted zones share the last rank."""
    return leader_zones.index(zone) if zone in leader_zones else len(leader_zones)


def _least(voters: list[NodeId], measure: Callable[[NodeId], int]) -> list[NodeId]:
    least = min(map(measure, voters))
    return [voter for voter in voters if measure(voter) == least]


class Succession:
    def __init__(self, replica: Replica, fitness: Fitness, transfers: Transfers) -> None:
        self._replica = replica
        self._fitness = fitness
        self._transfers = transfers
        self.obstacle = ""
        """Why this leader does not transfer the leadership to a voter in a better zone; empty if there is none."""
        self._reports = fitness.reports
        self._may_give_way_at = 0.0
        self._fit_since: dict[NodeId, float] = {}
        self._configuration = 0
        self._setbacks: Counter[NodeId] = Counter()
        """How often in a row each member has not taken the leadership from this node, or soon lost it to this node."""
        self._leader, self._leader_since = "", 0.0
        self._target = ""
        """The target of the transfer whose result is not known yet; empty when there is none."""

    # what the members say

    def heard(self, member: NodeId, encoded: bytes) -> None:
        standing = self._reports[member] = FollowerReport.decode(encoded)
        if not standing.fit:
            self._fit_since.pop(member, None)
        if standing.holds:
            del self._setbacks[member]  # the member gave up the leadership on request

    def lost(self, member: NodeId) -> None:
        """Note that a connection with the member has broken. The member may have been restarted."""
        self._reports.pop(member, None)
        self._fit_since.pop(member, None)

    def role_changed(self) -> None:
        self._reports.clear()
        self._fit_since.clear()
        self.obstacle = ""
        settings, leader, now = self._replica.settings, self._replica.node.leader, self._replica.clock.monotonic()
        if leader == self._target:
            self._target = ""
        if leader and leader != self._leader:
            if now - self._leader_since >= _SHORT * settings.stable_seconds:
                del self._setbacks[self._leader]
            elif leader == settings.node_id:
                self._setbacks[self._leader] += 1
            self._leader, self._leader_since = leader, now

    # choosing

    def successor(self) -> NodeId:
        """On the leader, return the best of the other voters that answer; empty when there is none."""
        return self.best(self._fitness.answering())

    def hand_over(self, fault: str) -> bool:
        """Begin a transfer because of a fault of this leader. Return False if no voter that answers is better off."""
        target = self.best([voter for voter in self._fitness.answering() if self._fitness.has_less_trouble(voter)])
        if target:
            self._transfers.begin(target, fault, because_of_fault=True)
        return bool(target)

    def best(self, voters: Collection[NodeId]) -> NodeId:
        """Return the best leader among `voters`; empty if there is none. In this order, prefer voters that have caught
        up, are fit, have the least trouble and no task, have no slow disk, are in the best zone, are nearest to a
        majority, and have the longest log."""
        progress, fitness = self._replica.node.status().progress, self._fitness
        candidates = [voter for voter in voters if voter in progress]
        if recent := [voter for voter in fitness.caught_up() if voter in candidates]:
            reports = {voter: fitness.report_of(voter) for voter in recent}
            candidates = _least(recent, lambda voter: bool(fitness.obstacle(voter)))
            candidates = _least(candidates, lambda voter: 2 * reports[voter].trouble + (not reports[voter].fit))
            fastest = min(reports[voter].backlog_seconds for voter in candidates)
            candidates = _least([voter for voter in candidates if not fitness.is_slower(voter, fastest)], self._rank)
            seconds = [reports[voter].majority_seconds for voter in candidates if voter in self._reports]
            near = min(seconds, default=inf) * _NEAR_FACTOR + _NEAR_SECONDS
            candidates = [voter for voter in candidates if reports[voter].majority_seconds <= near]
        return max(candidates, key=lambda voter: (progress[voter].match, voter), default="")

    def _rank(self, member: NodeId) -> int:
        hello = self._replica.peers.identities.get(member)
        return rank(hello.zone if hello is not None else "", self._replica.settings.leader_zones)

    @property
    def _is_held(self) -> bool:
        return any(report.holds and self._replica.answers(member) for member, report in self._reports.items())

    # transfers that nobody has asked for

    def give_way_if_behind(self) -> None:
        """An election looks only at the log, so it may choose a node that has minutes of it left to apply."""
        node = self._replica.node
        is_behind = node.is_applying_paused and node.commit > self._replica.machine.index and node.role is Role.LEADER
        if is_behind and self._reports and not node.transferring and self.hand_over("its state is far behind its log"):
            reached("a leader that cannot apply its log hands over")

    def _give_way_if_slow(self, now: float) -> None:
        if now < self._may_give_way_at or self._is_held or not self._fitness.is_too_slow():
            return
        target = self.successor()
        if target and not self._fitness.obstacle(target):
            reached("a leader with a slow disk hands over")
            self._may_give_way_at = now + _SHORT * self._replica.settings.stable_seconds
            self._transfers.begin(target, "the disk is behind, and those of a majority are not", because_of_fault=True)

    def check(self, now: float, *, may_transfer: bool) -> None:
        """Begin a transfer to a voter with a faster disk or in a better zone. Called about twice a second."""
        replica, node, settings = self._replica, self._replica.node, self._replica.settings
        if self._target and node.leader not in ("", self._target) and not node.transferring:
            self._note_failure()
        if may_transfer and not node.transferring:
            self._give_way_if_slow(now)
        own = rank(settings.zone, settings.leader_zones)
        if not own or node.role is not Role.LEADER:
            return
        status = node.status()
        if status.pending_config or status.conf_state.voters_outgoing or replica.conf_index != self._configuration:
            # Further changes of the members are likely, and a transfer would make them fail.
            self._configuration = replica.conf_index
            self._fit_since.clear()
        better = sorted(voter for voter in replica.peers.voters - {settings.node_id} if self._rank(voter) < own)
        obstacles = {voter: self._obstacle(voter, now) for voter in better}
        self.obstacle = "; ".join(f"{voter} {obstacle}" for voter, obstacle in obstacles.items() if obstacle)
        target = self.best([voter for voter in better if not obstacles[voter]])
        if better and self._is_held:
            reached("the leadership stays where an operator has put it")
            self.obstacle = "the leadership was transferred on request, and stays for a while"
            return
        if not target or not may_transfer or node.transferring:
            return
        reached("the leadership returns to a preferred zone")
        self._target = target
        self._transfers.begin(target, f"{target} is in the preferred zone {replica.peers.identities[target].zone}")

    def _note_failure(self) -> None:
        target, self._target = self._target, ""
        reached("the leadership fails to return to a preferred zone")
        _log.warning("%s in a preferred zone did not become the leader", target)
        self._setbacks[target] += 1
        self._fit_since.pop(target, None)

    def _obstacle(self, voter: NodeId, now: float) -> str:
        """Return why the leadership does not go to this voter now, and note since when it is fit."""
        replica, standing, obstacle = self._replica, self._reports.get(voter), self._fitness.obstacle(voter)
        since = self._fit_since.pop(voter, now)
        if voter not in self._fitness.answering():
            return obstacle
        if replica.peers.identities[voter].leader_zones != replica.settings.leader_zones:
            reached("the leadership stays because nodes prefer different zones")
            return "has other --leaderZones"
        if standing is None or not standing.fit:
            return "is not ready to lead"
        if standing.is_behind and obstacle:
            return obstacle
        self._fit_since[voter] = since
        doublings = min(max(self._setbacks[voter] - 1, 0), _MAX_DOUBLINGS)
        wait = replica.settings.stable_seconds * (1 << doublings)
        if now - since < wait:
            if doublings:
                reached("a node that has often lost the leadership waits longer for it")
            return f"has been fit for {now - since:.0f} s, and gets the leadership after {wait:g} s"
        return obstacle
