"""Decides from a node's status whether it is live and ready.

A node is *live* unless it has shut itself down. Other problems, such as a lost majority or a full disk, are not solved
by restarting the process, so the node stays live. To be *ready*, a node must have no problem, take part in its cluster
and have recently received a message from the leader. `app.readiness` adds what it needs from its links.
"""

from __future__ import annotations

from dataclasses import dataclass

from elastickv.observability.status import ClusterStatus


@dataclass(frozen=True, slots=True)
class Health:
    ok: bool
    reasons: tuple[str, ...] = ()
    """Sentences without a full stop; empty when `ok`."""


HEALTHY = Health(True)


def liveness(status: ClusterStatus) -> Health:
    if status.role == "shutdown":
        return Health(False, ("this node has shut down",))
    return HEALTHY


def readiness(status: ClusterStatus, *, contact_limit_seconds: float, pending_limit: int = 100_000) -> Health:
    """Check whether clients can send requests to this node.

    It is not ready when its last contact with the leader is longer ago than `contact_limit_seconds` (a few election
    timeouts), or when more than `pending_limit` committed entries are not applied yet, such as after a restart.
    """
    if status.role == "shutdown":
        return Health(False, ("this node has shut down",))
    reasons = []
    if status.problem:
        reasons.append(status.problem)
    if not status.members:
        reasons.append("this node does not belong to a cluster yet; add it to one, or start it with --raftBootstrap")
    elif not any(member.id == status.node_id for member in status.members):
        reasons.append("this node is not a member of its cluster; it was removed, or never added")
    if status.members and not status.leader_id:
        reasons.append("no leader is known; a majority of the voters must be up and reachable")
    elif status.leader_id and status.role != "leader":
        contact = status.last_contact_seconds
        if contact is None:
            reasons.append(f'this node has not received a message from the leader "{status.leader_id}" yet')
        elif contact > contact_limit_seconds:
            reasons.append(f'the last message from the leader "{status.leader_id}" was received {contact:.1f} s ago')
    if status.pending_entries > pending_limit:
        reasons.append(f"{status.pending_entries} committed entries are not applied yet")
    return Health(False, tuple(reasons)) if reasons else HEALTHY
