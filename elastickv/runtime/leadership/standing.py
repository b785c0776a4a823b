"""Keeps the report (`reports`) that this node sends to its leader up to date."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from math import inf
from typing import Final

from elastickv.problems import Code
from elastickv.runtime.disk.backlog import Backlog
from elastickv.runtime.disk.faults import DiskFaults
from elastickv.runtime.leadership.reports import FollowerReport, Trouble
from elastickv.runtime.replica import Replica
from elastickv.transport.base import PeerTransport

_HOLD: Final = 6
"""A transfer on request is not undone for this many times `GroupSettings.stable_seconds`."""


class FollowerReporter:
    def __init__(self, replica: Replica, transport: PeerTransport, disk_faults: DiskFaults, backlog: Backlog) -> None:
        self._replica = replica
        self._transport = transport
        self._disk_faults = disk_faults
        self._backlog = backlog
        self.encoded = FollowerReport(False, False, inf, Trouble.LIMITED).encode()
        self.tasks = 0
        """How many `occupied` blocks are running."""
        self._ready = True
        self._hold = 0, 0.0
        """The term of the leader that should keep the leadership, and until when."""
        replica.watchers.append(self.update)

    def set_ready(self, ready: bool) -> None:
        """Note whether clients can use this node. A stopping node is not ready."""
        if ready != self._ready:
            self._ready = ready
            self.update()

    def hold(self) -> None:
        """Note that this leader transfers the leadership on request. A restart of this node ends the hold, because the
        transfer was probably made for that restart."""
        replica = self._replica
        self._hold = replica.node.term + 1, replica.clock.monotonic() + _HOLD * replica.settings.stable_seconds

    @contextmanager
    def occupied(self) -> Iterator[None]:
        """Within this block, the preferred zones move the leadership neither to this node nor away from it."""
        self.tasks += 1
        self.update()
        try:
            yield
        finally:
            self.tasks -= 1

    def update(self) -> None:
        self.encoded = self.report().encode()

    def report(self) -> FollowerReport:
        replica, transport = self._replica, self._transport
        voters = replica.peers.voters
        others, needed = voters - {replica.settings.node_id}, len(voters) // 2
        lacks_state = replica.awaits_snapshot or replica.paused or self._backlog.unapplied_bytes > 0
        if lacks_state or replica.peers.problem or not self._disk_faults.can_commit:
            trouble = Trouble.CANNOT_SERVE
        elif self._disk_faults.problem or not self._ready or sum(map(transport.connected, others)) < needed:
            trouble = Trouble.LIMITED
        else:
            trouble = Trouble.NONE
        term, until = self._hold
        return FollowerReport(
            fit=not (trouble or self.tasks),
            holds=replica.node.term == term and replica.clock.monotonic() < until,
            majority_seconds=sorted([0.0, *map(transport.round_trip, others)])[needed],
            trouble=trouble,
            bytes_per_second=self._backlog.bytes_per_second,
            backlog_seconds=self._backlog.seconds,
            lacks_space=self._disk_faults.problem.code is Code.DISK_FULL,
        )
