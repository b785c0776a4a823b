"""Collects the status of a node from the parts of its group."""

from __future__ import annotations

from dataclasses import asdict, fields
from typing import cast

from elastickv.observability.status import (
    ClusterStatus,
    Facts,
    Lag,
    MemberStatus,
    RaftStatus,
    WorkReport,
    with_warnings,
)
from elastickv.problems import NO_PROBLEM, Code, Problem
from elastickv.raft.types import Role
from elastickv.runtime.group import Group
from elastickv.runtime.identity.upgrades import Upgrade, next_upgrade
from elastickv.storage.losses import AWAITS_SNAPSHOT


def raft_status_of(group: Group) -> RaftStatus:
    replica = group.replica
    node = replica.node
    status = node.status()
    now = replica.clock.monotonic()
    is_leader = status.role is Role.LEADER
    heard = replica.peers.last_message_at
    role = "leader" if is_leader else "follower" if status.role is Role.FOLLOWER else "candidate"
    stuck = group.stragglers.reasons if is_leader else {}
    members = []
    for member in replica.peers.members.values():
        progress = status.progress.get(member.id)
        itself = member.id == replica.settings.node_id
        refusal = replica.peers.refused.get(member.id)
        answers = member.id in heard and now - heard[member.id] <= replica.settings.election_timeout
        members.append(
            MemberStatus(
                id=member.id,
                address=member.address,
                voter=member.id in replica.peers.voters,
                instance=member.instance,
                redis_address=member.redis_address,
                dynamo_address=member.dynamo_address,
                leader=member.id == status.leader,
                match_index=progress.match if is_leader and progress is not None else None,
                last_contact_seconds=0.0 if itself else now - heard[member.id] if member.id in heard else None,
                refused=refusal.code if refusal is not None else "",
                connected=itself or not is_leader or (answers and group.transport.connected(member.id)),
                stuck=stuck.get(member.id, ""),
            )
        )
    if is_leader:
        contact: float | None = 0.0
    else:
        contact = now - heard[status.leader] if status.leader in heard else None
    snapshot = group.snapshots.meta
    upgrade = upgrade_of(group) if is_leader else Upgrade(0)
    return RaftStatus(
        group_id=replica.settings.group_id,
        node_id=replica.settings.node_id,
        instance=replica.data_dir.instance,
        cluster_id=replica.data_dir.cluster_id,
        role="shutdown" if replica.stopping else role,
        term=status.term,
        leader_id=status.leader,
        leader_address=replica.address_of(status.leader),
        commit_index=status.commit,
        applied_index=replica.machine.index,
        flushed_index=group.flushing.flushed_index,
        first_log_index=status.first_index,
        last_log_index=status.last_index,
        last_log_term=replica.last_log_term(),
        snapshot_index=snapshot.index if snapshot is not None else status.first_index - 1,
        snapshot_term=snapshot.term if snapshot is not None else status.compacted_term,
        pending_entries=status.commit - replica.machine.index,
        configuration_index=replica.members[1],
        pending_configuration_change=status.pending_config,
        members=tuple(members),
        last_contact_unix_nano=0 if contact is None else int((replica.clock.wall_ms() / 1000 - contact) * 1e9),
        last_contact_seconds=contact,
        format_version=replica.conf_state.format_version,
        next_format_version=upgrade.version,
        upgrade_obstacle=upgrade.obstacle,
        problem=_problem(group),
        transferring_to=status.transferring,
    )


def status_of(group: Group, own: Facts) -> ClusterStatus:
    """Return the status of the node. `own` are the facts from outside the group, such as warnings about the flags."""
    replica, raft = group.replica, raft_status_of(group)
    now = replica.clock.monotonic()
    is_leader = replica.node.role is Role.LEADER
    stuck = group.stragglers.reasons if is_leader else {}
    free, total = group.reserve.free_and_total or (0, 0)
    warnings = [Problem(Code.WRONG_CLOCK, replica.clock.problem)] if replica.clock.problem else []
    warnings += [Problem(Code.MEMBER_ELSEWHERE, text) for text in replica.peers.addresses.warnings(now)]
    if group.damaged_log.reason:
        warnings.append(Problem(Code.LOG_DAMAGED, f"the log is being repaired: {group.damaged_log.reason}"))
    if group.flushing.backlog.warning:
        warnings.append(group.flushing.backlog.warning)
    time_error = replica.clock.error(replica.peers.voters) if group.executor.serving else None
    agreeing = replica.clock.agreeing(replica.settings.node_id, replica.peers.voters) if time_error else []
    return ClusterStatus(
        **{field.name: getattr(raft, field.name) for field in fields(raft)},
        counters={
            "leader_changes": group.leader_changes,
            "proposals_failed": group.proposals_failed,
            "flushes": group.flushing.flushes,
            "lease_reads": group.executor.lease_reads,
            "confirmed_reads": group.executor.confirmed_reads,
            "log_entries_proposed": group.executor.batches,
            "snapshots_sent": group.snapshots.sent,
            "snapshots_installed": group.snapshots.installed,
        },
        facts={
            **with_warnings(own, warnings),
            "time_error_seconds": round(time_error or 0.0, 3),
            "agreeing_clocks": agreeing,
            "timestamp_lead_ms": replica.view.corrections.lead_ms,
            "cannot_catch_up": dict(stuck),
            "cannot_catch_up_codes": {member: reason.code for member, reason in stuck.items()},
            "zone": replica.settings.zone,
            "leader_zones": list(replica.settings.leader_zones),
            "member_zones": group.zones.recorded,
            "leader_zone_obstacle": group.succession.obstacle,
            "successor": group.succession.successor() if is_leader else "",
            "member_lags": {
                member_id: _lag(group, member_id, progress.match)
                for member_id, progress in replica.node.status().progress.items()
            },
            "absence_seconds_left": group.catching_up.absence_seconds_left(),
            "long_work": [cast(WorkReport, asdict(work)) for work in replica.long_work.progress()],
            "strangers": replica.peers.strangers.recent(now),
            "disk_free_bytes": free,
            "disk_bytes": total,
            "disk_refuses_writes": not group.reserve.accepts_deletes,
            "state_bytes": group.reserve.state_bytes,
            "reclaimable_bytes": group.reserve.reclaimable_bytes,
            "saved_bytes": replica.engine.saved_bytes,
        },
    )


def _lag(group: Group, member: str, match: int) -> Lag:
    node = group.replica.node
    index = match or node.acknowledged.get(member, 0)  # the member may not have answered this leader yet
    return {"entries": max(node.commit - index, 0), "seconds": round(group.lags.seconds(index), 3)}


def _problem(group: Group) -> Problem:
    """Return why this node does not work normally, for `status` and health checks; empty when it does."""
    replica = group.replica
    if replica.stopping:
        return Problem(Code.STOPPING, "shutting down")
    if problem := replica.peers.problem or group.bootstrap.problem:
        return problem
    if replica.failure:
        return Problem(Code.FATAL, replica.failure)
    if replica.damage:
        return Problem(Code.DAMAGED, f"damaged: {replica.damage}")
    if problem := group.disk_faults.problem:
        return problem
    return Problem(Code.AWAITS_SNAPSHOT, AWAITS_SNAPSHOT) if replica.awaits_snapshot else NO_PROBLEM


def upgrade_of(group: Group) -> Upgrade:
    """Return the next format version. Only the leader hears from all members regularly."""
    replica = group.replica
    members, identities = replica.peers.members, replica.peers.identities
    connected = {
        node_id: identities[node_id]
        for node_id in members
        if node_id in identities and group.transport.connected(node_id) and replica.answers(node_id)
    }
    connected[replica.settings.node_id] = replica.hello()
    return next_upgrade(replica.conf_state.format_version, members, connected)
