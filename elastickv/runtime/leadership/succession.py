"""Chooses the next leader, and returns the leadership to the preferred zones (docs/decisions/0120-zones.md#zones).

Elections know nothing of zones. Afterwards, the leader transfers the leadership to a voter in a better zone, when that
voter has been fit for a while. The leader does so only if both nodes have the same `--leaderZones`. So each such
transfer leads further up in one list, and nodes that disagree cannot pass the leadership around.
"""

from __future__ import annotations

import logging
from collections import Counter
from collections.abc import Collection, Sequence
from math import inf
from typing import Final

from elastickv.marks import reached
from elastickv.raft.types import NodeId, Role
from elastickv.runtime.leadership.lags import Lags
from elastickv.runtime.leadership.standing import FollowerReport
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


class Succession:
    def __init__(self, replica: Replica, lags: Lags, transfers: Transfers) -> None:
        self._replica = replica
        self._lags = lags
        self._transfers = transfers
        self.obstacle = ""
        """Why this leader does not transfer the leadership to a voter in a better zone; empty if there is none."""
        self._standings: dict[NodeId, FollowerReport] = {}
        """The standings that members have sent in this term. Earlier releases send none."""
        self._fit_since: dict[NodeId, float] = {}
        self._configuration = 0
        self._setbacks: Counter[NodeId] = Counter()
        """How often in a row each member has not taken the leadership from this node, or soon lost it to this node."""
        self._leader, self._leader_since = "", 0.0
        self._target = ""
        """The target of the transfer whose result is not known yet; empty when there is none."""

    # what the members say

    def heard(self, member: NodeId, encoded: bytes) -> None:
        standing = self._standings[member] = FollowerReport.decode(encoded)
        if not standing.fit:
            self._fit_since.pop(member, None)
        if standing.holds:
            del self._setbacks[member]  # the member gave up the leadership on request

    def lost(self, member: NodeId) -> None:
        """Note that a connection with the member has broken. The member may have been restarted."""
        self._standings.pop(member, None)
        self._fit_since.pop(member, None)

    def role_changed(self) -> None:
        self._standings.clear()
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
        replica = self._replica
        voters = replica.peers.voters - {replica.settings.node_id, *replica.node.lost_peers}
        return self.best([voter for voter in voters if replica.answers(voter)])

    def hand_over(self, fault: str) -> bool:
        """Begin a transfer to the successor, because of a fault of this leader. Return False if there is none."""
        target = self.successor()
        if target:
            self._transfers.begin(target, fault, because_of_fault=True)
        return bool(target)

    def has_fit_successor(self) -> bool:
        """Return False if even the best successor has reported that it cannot lead."""
        standing = self._standings.get(self.successor())
        return standing is None or standing.fit

    def best(self, voters: Collection[NodeId]) -> NodeId:
        """Return the best leader among `voters`; empty if there is none. In this order, prefer voters that have caught
        up, are fit, are in the best zone, are nearest to a majority, and have the longest log."""
        progress, standings = self._replica.node.status().progress, self._standings
        candidates = [voter for voter in voters if voter in progress]
        if recent := [voter for voter in candidates if self._lags.is_recent(progress[voter].match)]:
            candidates = [voter for voter in recent if voter not in standings or standings[voter].fit] or recent
            best = min(map(self._rank, candidates))
            candidates = [voter for voter in candidates if self._rank(voter) == best]
            seconds = {voter: standings[voter].majority_seconds for voter in candidates if voter in standings}
            near = min(seconds.values(), default=inf) * _NEAR_FACTOR + _NEAR_SECONDS
            candidates = [voter for voter in candidates if seconds.get(voter, 0.0) <= near]
        return max(candidates, key=lambda voter: (progress[voter].match, voter), default="")

    def _rank(self, member: NodeId) -> int:
        hello = self._replica.peers.identities.get(member)
        return rank(hello.zone if hello is not None else "", self._replica.settings.leader_zones)

    # returning to the preferred zones

    def check(self, now: float, *, may_transfer: bool) -> None:
        """Begin a transfer to a voter in a better zone, if one is ready. Called about twice a second."""
        replica, node, settings = self._replica, self._replica.node, self._replica.settings
        if self._target and node.leader not in ("", self._target) and not node.transferring:
            self._note_failure()
        own = rank(settings.zone, settings.leader_zones)
        if not own or node.role is not Role.LEADER:
            return
        status = node.status()
        if status.pending_config or status.conf_state.voters_outgoing or replica.conf_index != self._configuration:
            # Further changes of the members are likely, and a transfer would make them fail.
            self._configuration = replica.conf_index
            self._fit_since.clear()
        better = sorted(voter for voter in replica.peers.voters - {settings.node_id} if self._rank(voter) < own)
        obstacles = {voter: self._obstacle(voter, status.progress[voter].match, now) for voter in better}
        self.obstacle = "; ".join(f"{voter} {obstacle}" for voter, obstacle in obstacles.items() if obstacle)
        target = self.best([voter for voter in better if not obstacles[voter]])
        if better and any(standing.holds and replica.answers(member) for member, standing in self._standings.items()):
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

    def _obstacle(self, voter: NodeId, match: int, now: float) -> str:
        """Return why the leadership does not go to this voter now, and note since when it is fit."""
        replica, standing = self._replica, self._standings.get(voter)
        since = self._fit_since.pop(voter, now)
        if not replica.answers(voter) or voter in replica.node.lost_peers:
            return "does not answer"
        if replica.peers.identities[voter].leader_zones != replica.settings.leader_zones:
            reached("the leadership stays because nodes prefer different zones")
            return "has other --leaderZones"
        if standing is None or not standing.fit:
            return "is not ready to lead"
        self._fit_since[voter] = since
        doublings = min(max(self._setbacks[voter] - 1, 0), _MAX_DOUBLINGS)
        wait = replica.settings.stable_seconds * (1 << doublings)
        if now - since < wait:
            if doublings:
                reached("a node that has often lost the leadership waits longer for it")
            return f"has been fit for {now - since:.0f} s, and gets the leadership after {wait:g} s"
        return "" if self._lags.is_recent(match) else "has not caught up"
