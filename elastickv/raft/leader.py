"""The leader: proposals, replies of followers, timers, reads and the transfer of leadership.

`replication` sends entries to the followers and determines what is committed.
"""

from __future__ import annotations

from elastickv.raft import replication
from elastickv.raft.core import Core
from elastickv.raft.progress import Progress, ProgressState
from elastickv.raft.proposal import DropReason, ProposalDropped
from elastickv.raft.read_index import decode_round
from elastickv.raft.types import NO_NODE, REPAIR_REQUEST, SNAPSHOT_REQUEST, EntryKind, Kind, Message, NodeId, Role

# -- proposals ----------------------------------------------------------------------------------------------------


def propose(core: Core, data: bytes, *, majority_only: bool = False) -> int:
    _check_may_append(core, len(data))
    index = core.append(data, EntryKind.NORMAL)
    if majority_only:
        replication.append_to_majority(core)
    else:
        replication.broadcast_append(core)
    return index


def propose_config(core: Core, data: bytes) -> int:
    """Propose a membership change. The previous one must have been applied here (thesis 4.1)."""
    _check_may_append(core, len(data))
    if core.pending_config_index > core.log.applied:
        raise ProposalDropped(DropReason.CONFIG_PENDING)
    joint = core.tracker.config.joint
    if joint and data:
        raise ProposalDropped(DropReason.ALREADY_JOINT)
    if not joint and not data:
        raise ProposalDropped(DropReason.NOT_JOINT)
    return _append_config(core, data)


def maybe_leave_joint(core: Core) -> None:
    """Complete a joint configuration with automatic leave, as soon as it is applied (thesis 4.3)."""
    if (
        core.role is Role.LEADER
        and core.tracker.config.auto_leave
        and core.pending_config_index <= core.log.applied
        and not core.transferee
    ):
        _append_config(core, b"")


def _append_config(core: Core, data: bytes) -> int:
    core.pending_config_index = core.append(data, EntryKind.CONFIG)
    replication.broadcast_append(core)
    return core.pending_config_index


def _check_may_append(core: Core, size: int) -> None:
    if core.role is not Role.LEADER:
        raise ProposalDropped(DropReason.NOT_LEADER)
    if core.transferee:
        raise ProposalDropped(DropReason.TRANSFERRING)
    limit = core.config.max_uncommitted_bytes
    # A single entry may exceed the limit, when all earlier ones are committed.
    if limit and core.uncommitted_bytes and size and core.uncommitted_bytes + size > limit:
        raise ProposalDropped(DropReason.UNCOMMITTED_LIMIT)


# -- timers -------------------------------------------------------------------------------------------------------


def tick(core: Core, *, proposing: bool = False) -> None:
    ticks = core.config.election_ticks
    core.election_elapsed += 1
    if core.election_elapsed >= ticks:
        core.election_elapsed = 0
        if not core.tracker.quorum_active():
            # The leader cannot reach a majority. There may be another leader, which clients should find (thesis 6.2).
            core.become_follower(core.term, NO_NODE)
            return
        for _, progress in core.tracker.peers:
            progress.recent_active = False
    if core.transferee:
        core.transfer_elapsed += 1
        if core.transfer_elapsed >= ticks:
            core.transferee = NO_NODE
    core.heartbeat_elapsed += 1
    if core.heartbeat_elapsed >= core.config.heartbeat_ticks:
        core.heartbeat_elapsed = 0
        replication.periodic_heartbeat(core)
    if not proposing:
        replication.send_commits(core)
    if core.tracker.sole_voter:
        replication.renew_lease_alone(core)
    maybe_leave_joint(core)


# -- replies of followers -----------------------------------------------------------------------------------------


def on_append_reply(core: Core, message: Message) -> None:
    progress = core.tracker.progress.get(message.sender)
    if progress is None or progress.lost or message.index > core.log.last_index:
        return
    if message.reject and message.context == SNAPSHOT_REQUEST:
        _on_snapshot_request(core, message, progress)
        return
    if message.reject and message.context == REPAIR_REQUEST:
        _on_repair_request(core, message, progress)
        return
    if message.reject and progress.shows_loss(message.index, message.round):
        _on_loss(core, message.sender, progress)
        return
    progress.recent_active = True
    replication.acknowledge_round(core, progress, message.round)
    if message.reject:
        _on_refused(core, message, progress)
    else:
        _on_acked(core, message, progress)


def _on_snapshot_request(core: Core, message: Message, progress: Progress) -> None:
    """The follower needs a snapshot that contains the committed entry `message.commit` (see `Core.awaited`)."""
    log = core.log
    if progress.match >= message.commit or progress.state is ProgressState.SNAPSHOT:
        return  # a delayed request
    # A new leader may not know that the entry is committed, and may be unable to commit anything without this follower.
    if log.has(message.commit, message.log_term):
        log.commit_to(message.commit)
    progress.recent_active = True
    progress.become_probe()
    progress.paused_flow = True  # after the next heartbeat, another append brings another request
    if log.applied >= message.commit:
        replication.send_snapshot(core, message.sender, progress)


def _on_repair_request(core: Core, message: Message, progress: Progress) -> None:
    """The follower needs a snapshot that is at least as up to date as the entry that it names (see `Core.damaged`
    and `Core.cramped`)."""
    log = core.log
    if progress.match > message.reject_hint or progress.state is ProgressState.SNAPSHOT:
        return  # a delayed request
    progress.recent_active = True
    progress.become_probe()
    progress.paused_flow = True
    if (log.term_or_zero(log.applied), log.applied) >= (message.log_term, message.reject_hint):
        replication.send_snapshot(core, message.sender, progress)
    elif (message.log_term, message.reject_hint) == (core.term, log.last_index + 1) and not core.transferee:
        propose(core, b"")  # the entry does not exist yet, and no client may write one


def _on_loss(core: Core, node: NodeId, progress: Progress) -> None:
    """The follower has lost acknowledged entries, and perhaps votes (etcd: "was the raft log corrupted, truncated, or
    lost?"). It no longer counts towards a majority. If the others are not a majority, the leader steps down at the next
    check-quorum."""
    progress.mark_lost()
    if core.transferee == node:
        core.transferee = NO_NODE


def _on_refused(core: Core, message: Message, progress: Progress) -> None:
    """Find the last entry on which the logs agree, skipping whole terms instead of single entries (thesis 3.5).

    The follower suggested its entry `reject_hint` with the term `log_term`. Entries up to there that have a higher term
    in the leader's log cannot match, because terms never decrease within a log.
    """
    hint = message.reject_hint
    if message.log_term > 0:
        hint, _ = core.log.find_conflict_by_term(min(hint, core.log.last_index), message.log_term)
    if progress.maybe_decrease(message.index, hint):
        if progress.state is ProgressState.REPLICATE:
            progress.become_probe()
        replication.send_append(core, message.sender, progress)


def _on_acked(core: Core, message: Message, progress: Progress) -> None:
    advanced = progress.maybe_update(message.index, core.lease.round)
    probe_answered = progress.state is ProgressState.PROBE and progress.match == message.index
    if not advanced and not probe_answered:
        return
    match progress.state:
        case ProgressState.PROBE:
            progress.become_replicate()
        case ProgressState.SNAPSHOT if progress.match + 1 >= core.log.first_index:
            # The follower has enough entries already, so it no longer needs the snapshot.
            progress.become_replicate()
        case ProgressState.REPLICATE:
            progress.inflights.free_to(message.index)
    replication.maybe_commit(core)
    replication.catch_up(core, message.sender, progress)
    if message.sender == core.transferee and progress.match == core.log.last_index:
        _send_timeout_now(core)


def on_heartbeat_reply(core: Core, message: Message) -> None:
    progress = core.tracker.progress.get(message.sender)
    if progress is None or progress.lost:
        return
    if message.reject and progress.shows_loss(message.index + 1, message.round):
        _on_loss(core, message.sender, progress)
        return
    progress.recent_active = True
    progress.paused_flow = False
    replication.acknowledge_round(core, progress, message.round)
    # The follower is alive, so repeat an append or a snapshot that was lost. In PROBE, even an empty append is needed
    # to find out where the logs agree.
    if progress.match < core.log.last_index or progress.state is ProgressState.PROBE:
        replication.send_append(core, message.sender, progress)
    if message.context:
        replication.acknowledge_read_round(core, progress, decode_round(message.context))


def report_unreachable(core: Core, node: NodeId) -> None:
    progress = core.tracker.progress.get(node)
    # Only in REPLICATE are there appends that may have been lost.
    if core.role is Role.LEADER and progress is not None and progress.state is ProgressState.REPLICATE:
        progress.become_probe()


def report_snapshot(core: Core, node: NodeId, ok: bool) -> None:
    progress = core.tracker.progress.get(node)
    if core.role is not Role.LEADER or progress is None or progress.state is not ProgressState.SNAPSHOT:
        return
    if not ok:
        progress.pending_snapshot = 0
    progress.become_probe()
    # Wait for the next reply, because the follower may still be installing the snapshot, or recovering from a failure.
    progress.paused_flow = True


# -- reads --------------------------------------------------------------------------------------------------------


def add_read(core: Core, requester: NodeId, context: bytes) -> None:
    if core.leader_ready:
        core.reads.add(requester, context, core.log.committed)
    else:
        core.reads.defer(requester, context)


def on_read_index(core: Core, message: Message) -> None:
    add_read(core, message.sender, message.context)


# -- transfer of leadership ---------------------------------------------------------------------------------------


def transfer(core: Core, to: NodeId) -> None:
    """Transfer the leadership: bring `to` up to date, then ask it to start an election (thesis 3.10)."""
    if core.role is not Role.LEADER:
        raise ProposalDropped(DropReason.NOT_LEADER)
    if to == core.id:
        raise ValueError(f"{to} is already the leader")
    progress = core.tracker.progress.get(to)
    if progress is None:
        raise ValueError(f"{to} is not a member")
    if not core.tracker.is_voter(to):
        raise ValueError(f"{to} is a learner and cannot be the leader")
    if progress.lost:
        raise ValueError(f"{to} has lost acknowledged entries and cannot be the leader")
    if core.transferee == to:
        return
    core.transferee = to
    core.transfer_elapsed = 0
    if progress.match == core.log.last_index:
        _send_timeout_now(core)
    else:
        replication.send_append(core, to, progress)


def _send_timeout_now(core: Core) -> None:
    # Other voters accept the target's vote requests in spite of the lease, so this leader must not use it any more.
    core.lease.void()
    core.send(Message(Kind.TIMEOUT_NOW, core.transferee, core.id, core.term))
