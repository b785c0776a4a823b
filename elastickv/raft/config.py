"""Settings of the Raft core. Timeouts are in ticks; the caller decides how long a tick is."""

from __future__ import annotations

from dataclasses import dataclass

from elastickv.raft.types import NodeId

_NOT_GIVEN = -1
_LEASE_TICKS, _LEASE_SECONDS = 16, 0.27


@dataclass(frozen=True, slots=True)
class RaftConfig:
    id: NodeId
    heartbeat_ticks: int = 5
    election_ticks: int = 50
    """A follower starts an election after a random time without a message from a leader: between election_ticks and
    2 * election_ticks - 1. After the leader has closed its connections, it starts one earlier."""
    lease_ticks: int = _NOT_GIVEN
    """How long a voter refuses to vote for others after a message from a leader, even if its connection with the leader
    was closed since. All members must wait for the same time. The default is 16, but election_ticks if that is less or
    if lease_seconds is longer than its default."""
    lease_seconds: float = _LEASE_SECONDS
    """How long the leader may answer reads alone after it sent a message that a quorum has acknowledged. This must be
    shorter than lease_ticks, because the clocks of the nodes run at different speeds. -inf disables lease reads."""
    max_append_bytes: int = 1 << 20
    """Limit for the entries in one APPEND, which contains at least one entry."""
    max_inflight_appends: int = 64
    """Limit for unacknowledged APPENDs to one follower in the replicate state."""
    max_inflight_bytes: int = 16 << 20
    """Limit for the bytes of entries in these APPENDs; 0 is no limit. The APPEND that reaches this limit is
    still sent."""
    max_uncommitted_bytes: int = 256 << 20
    """Proposals are dropped while more than this is not committed; 0 is no limit."""
    max_committed_bytes_per_ready: int = 16 << 20
    """Limit for the committed entries in one Ready, so that applying them does not block the event loop for long."""

    def __post_init__(self) -> None:
        if self.lease_ticks == _NOT_GIVEN:
            # Programs that are older than `lease_ticks` have chosen a lease that is only safe with election_ticks.
            most = _LEASE_TICKS if self.lease_seconds <= _LEASE_SECONDS else self.election_ticks
            object.__setattr__(self, "lease_ticks", min(most, self.election_ticks))

    def check(self) -> None:
        """Raise ValueError on settings that cannot work."""
        if not self.id:
            raise ValueError("id must not be empty")
        if self.heartbeat_ticks < 1:
            raise ValueError("heartbeat_ticks must be at least 1")
        if self.election_ticks <= self.heartbeat_ticks:
            raise ValueError("election_ticks must be greater than heartbeat_ticks")
        if not 1 <= self.lease_ticks <= self.election_ticks:
            raise ValueError("lease_ticks must be between 1 and election_ticks")
        if self.max_inflight_appends < 1:
            raise ValueError("max_inflight_appends must be at least 1")
        if self.max_append_bytes < 1 or self.max_committed_bytes_per_ready < 1:
            raise ValueError("byte limits must be at least 1")
