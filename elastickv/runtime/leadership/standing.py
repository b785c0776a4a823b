"""What a follower tells the leader about itself in each reply to a heartbeat, so that `succession` can choose."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from math import inf
from struct import Struct
from typing import Final

from elastickv.runtime.disk.faults import DiskFaults
from elastickv.runtime.replica import Replica
from elastickv.transport.base import PeerTransport

_ENCODED: Final = Struct("<??f")
_HOLD: Final = 6
"""A transfer on request is not undone for this many times `GroupSettings.stable_seconds`."""


@dataclass(frozen=True, slots=True)
class FollowerReport:
    fit: bool
    """Whether the follower could lead now."""
    holds: bool
    """Whether the follower has transferred the leadership to the current leader on request, so that this leader should
    keep it for now."""
    majority_seconds: float
    """The follower's round trip to the nearest majority of the voters, which each write would take;
    infinite if unknown."""

    def encode(self) -> bytes:
        return _ENCODED.pack(self.fit, self.holds, self.majority_seconds)

    @staticmethod
    def decode(data: bytes) -> FollowerReport:
        return FollowerReport(*_ENCODED.unpack_from(data))


class FollowerReporter:
    def __init__(self, replica: Replica, transport: PeerTransport, disk_faults: DiskFaults) -> None:
        self._replica = replica
        self._transport = transport
        self._disk_faults = disk_faults
        self.encoded = FollowerReport(False, False, inf).encode()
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
        replica, transport = self._replica, self._transport
        voters = replica.peers.voters
        others, needed = voters - {replica.settings.node_id}, len(voters) // 2
        broken = replica.awaits_snapshot or replica.paused or replica.peers.problem or self._disk_faults.problem
        fit = self._ready and not (broken or self.tasks) and sum(map(transport.connected, others)) >= needed
        term, until = self._hold
        holds = replica.node.term == term and replica.clock.monotonic() < until
        self.encoded = FollowerReport(fit, holds, sorted([0.0, *map(transport.round_trip, others)])[needed]).encode()
