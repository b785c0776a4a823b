"""The status of a node, for metrics and administration."""

from __future__ import annotations

from dataclasses import dataclass, field

from elastickv.raft.core import Core
from elastickv.raft.types import ConfState, NodeId, Role


@dataclass(frozen=True, slots=True)
class PeerProgress:
    """The progress of one member, as the leader knows it."""

    match: int
    next: int
    state: str
    """probe, replicate or snapshot."""
    learner: bool
    inflight: int
    """Appends that are not acknowledged yet."""
    lost: bool = False
    """The member has lost acknowledged entries and does not count towards a majority until it is replaced."""
    recent_active: bool = False
    """The member has answered since the leader last checked its quorum."""


@dataclass(frozen=True, slots=True)
class Status:
    id: NodeId
    role: Role
    term: int
    vote: NodeId
    leader: NodeId
    commit: int
    applied: int
    last_index: int
    first_index: int
    compacted_term: int
    """Term of the entry before `first_index`; 0 when it is not known."""
    conf_state: ConfState
    pending_config: bool
    """A membership change may be in progress: the log may contain a CONFIG entry that is not applied here."""
    config_index: int
    """Log index of the last applied CONFIG entry; after a restart or a snapshot, an upper bound of it."""
    transferring: NodeId
    lease_until: float
    progress: dict[NodeId, PeerProgress] = field(default_factory=dict)
    """The progress of all members, including this node. Empty unless this node is the leader."""


def status_of(core: Core) -> Status:
    progress = {}
    if core.role is Role.LEADER:
        progress = {
            node: PeerProgress(
                match=known.match,
                next=core.log.last_index + 1 if node == core.id else known.next,
                state=known.state.value,
                learner=known.learner,
                inflight=len(known.inflights),
                lost=known.lost,
                recent_active=known.recent_active or node == core.id,
            )
            for node, known in core.tracker.progress.items()
        }
    return Status(
        id=core.id,
        role=core.role,
        term=core.term,
        vote=core.vote,
        leader=core.leader,
        commit=core.log.committed,
        applied=core.log.applied,
        last_index=core.log.last_index,
        first_index=core.log.first_index,
        compacted_term=core.log.term_or_zero(core.log.first_index - 1),
        conf_state=core.conf_state,
        pending_config=core.pending_config_index > core.log.applied or bool(core.unapplied_configs),
        config_index=core.config_index,
        transferring=core.transferee,
        lease_until=core.lease_until,
        progress=progress,
    )
