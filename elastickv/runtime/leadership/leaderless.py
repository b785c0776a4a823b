"""Notices that this node has long had no leader, so that its clients need not wait for one."""

from __future__ import annotations

import logging

from elastickv.marks import reached
from elastickv.runtime.replica import Replica
from elastickv.transport.base import PeerTransport

_log = logging.getLogger(__name__)


class Leaderless:
    def __init__(self, replica: Replica, transport: PeerTransport) -> None:
        self._replica = replica
        self._transport = transport
        self._ticks = 0
        """The ticks without a leader. Ticks are counted instead of time, because a process that was paused has not read
        its messages yet."""
        self._reached_majority = False

    @property
    def lasts(self) -> bool:
        """Whether there has been no leader for the request timeout."""
        settings = self._replica.settings
        return not self._replica.node.leader and self._ticks * settings.tick_interval >= settings.request_timeout

    def tick(self) -> None:
        replica = self._replica
        if replica.node.leader:
            self._ticks = 0
            return
        lasted, voters = self.lasts, replica.peers.voters
        connected_voters = sum(
            voter == replica.settings.node_id or self._transport.connected(voter) for voter in voters
        )
        majority = connected_voters > len(voters) // 2 if voters else bool(replica.data_dir.cluster_id)
        # When a majority returns, an election follows, for which requests should wait.
        self._ticks = 0 if majority and not self._reached_majority else self._ticks + 1
        self._reached_majority = majority
        if self.lasts != lasted:
            if not lasted and voters:
                reached("a node has long had no leader")
                _log.warning("this node has no leader, and refuses requests at once until it has one")
            replica.notify()
