"""Judges whether a client can do everything at this node. All health checks, tools and metrics show this judgement.

After each change of the leader or the members, nodes need a few round trips to open their channels, and requests wait
for that. Load balancers must not lose all nodes meanwhile. So such an *obstacle* counts only when it has lasted for
half an election timeout, unless a lost link explains it, or the node was never ready.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Final

from elastickv.kv.ports import ClusterControl
from elastickv.network.nodes import Network
from elastickv.observability.health import HEALTHY, Health, readiness
from elastickv.observability.status import RaftStatus, work_of
from elastickv.problems import Code, Problem
from elastickv.relay.client import RelayClient

TICKS: Final = 4
"""The number of ticks in an election timeout. Ticks are counted instead of time, because a process that was paused
knows nothing yet."""


class Readiness:
    def __init__(
        self,
        control: ClusterControl,
        network: Network,
        relay: RelayClient,
        message_obstacles: Callable[[], list[Problem]],
        election_timeout: float,
    ) -> None:
        self._control = control
        self._network = network
        self._relay = relay
        self._message_obstacles = message_obstacles
        self._election_timeout = election_timeout
        self._was_ready = False
        self._stopping = False
        self._leader = ""
        self._ticks = 0
        """The number of ticks since the node last had no obstacle, or since the leader changed."""
        self._timer: asyncio.TimerHandle | None = None
        self.on_judged: Callable[[bool], None] = lambda ready: None
        """Called at each tick, and when the node stops."""

    def start(self) -> None:
        self._timer = asyncio.get_running_loop().call_later(self._election_timeout / TICKS, self.start)
        self.tick()

    def tick(self) -> None:
        self._ticks += 1
        self.on_judged(self.judge().ok)

    def stop(self) -> None:
        """The node is not ready from now on."""
        self._stopping = True
        self.on_judged(False)
        if self._timer is not None:
            self._timer.cancel()

    def judge(self) -> Health:
        if self._stopping:
            return Health(False, (Problem(Code.STOPPING, "this node is stopping"),))
        status = self._control.raft_status()
        is_member = any(member.id == status.node_id for member in status.members)
        long_work = [] if is_member else work_of(self._control.status().facts)
        reasons = readiness(status, long_work, contact_limit_seconds=3 * self._election_timeout).reasons
        obstacles, concerned = self._obstacles(status)
        if not obstacles or status.leader_id != self._leader:
            self._ticks, self._leader = 0, status.leader_id
        faults = [
            (end, link_fault)
            for link_fault in self._network.faults()
            for end in (link_fault.source, link_fault.target)
            if end in concerned
        ]
        if self._ticks > TICKS // 2 or not self._was_ready or any(not self._network.hears(end) for end, _ in faults):
            reasons += tuple(obstacles)
        if reasons:
            causes = tuple(fault for _, fault in faults)
            return Health(False, (*reasons, *(Problem(Code.LINK_FAULT, str(fault)) for fault in causes)), causes)
        self._was_ready = True
        return HEALTHY

    def _obstacles(self, status: RaftStatus) -> tuple[list[Problem], list[str]]:
        """Return the obstacles, and the members whose links could explain why this node is not ready."""
        leader, network, relay = status.leader_id, self._network, self._relay
        voters = [member.id for member in status.members if member.voter]
        others = [voter for voter in voters if voter != status.node_id]
        if not leader:
            return [], others
        if status.role == "leader":
            unheard = [voter for voter in others if not network.hears(voter)]
            if 2 * len(unheard) >= len(voters):
                return [
                    Problem(Code.NO_MAJORITY, "this node is the leader, but hears no majority of the voters")
                ], unheard
            if not relay.is_leader:
                return [Problem(Code.APPLYING_LOG, "this node is the leader, but does not execute requests yet")], []
            return self._message_obstacles(), []
        if not network.hears(leader):
            text = f'this node has no working link with the leader "{leader}"'
            return [Problem(Code.NO_LINK_TO_LEADER, text)], [leader]
        if not relay.works:
            text = f'this node cannot forward requests to the leader "{leader}"'
            return [Problem(Code.NO_LINK_TO_LEADER, text)], [leader]
        if missed := network.missed_members(leader, [member.id for member in status.members if not member.voter]):
            text = f"messages that are published here do not reach {', '.join(missed)}"
            return [Problem(Code.FOLLOWERS_APART, text)], missed
        return self._message_obstacles(), [leader]
