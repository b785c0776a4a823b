"""Decides from a node's status whether it is live and ready.

A node is *live* unless it has shut itself down. Other problems, such as a lost majority or a full disk, are not solved
by restarting the process, so the node stays live. To be *ready*, a node must have no problem, take part in its cluster
and have recently received a message from the leader. `app.readiness` adds what it needs from its links.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from elastickv.long_work import Kind, Progress
from elastickv.network.nodes import LinkFault
from elastickv.observability.status import RaftStatus
from elastickv.observability.texts import AWAITS_DATA, progress_text
from elastickv.problems import Code, Problem


@dataclass(frozen=True, slots=True)
class Health:
    ok: bool
    reasons: tuple[Problem, ...] = ()
    """Why the check has failed, as sentences without a full stop; empty when `ok`."""
    faults: tuple[LinkFault, ...] = ()
    """The faults of links that are among the reasons."""


HEALTHY = Health(True)
_SHUT_DOWN = Health(False, (Problem(Code.STOPPING, "this node has shut down"),))


def liveness(status: RaftStatus) -> Health:
    if status.role == "shutdown":
        return _SHUT_DOWN
    return HEALTHY


def readiness(
    status: RaftStatus,
    long_work: Iterable[Progress] = (),
    *,
    contact_limit_seconds: float,
    pending_limit: int = 100_000,
) -> Health:
    """Check whether clients can send requests to this node.

    The node is not ready when its last contact with the leader is longer ago than `contact_limit_seconds` (a few
    election timeouts), or when more than `pending_limit` committed entries are not applied yet, such as after a
    restart.
    """
    if status.role == "shutdown":
        return _SHUT_DOWN
    reasons = []
    if status.problem:
        reasons.append(status.problem)
    is_listed = any(member.id == status.node_id for member in status.members)
    is_led = status.last_contact_seconds is not None and status.last_contact_seconds <= contact_limit_seconds
    receiving = [progress_text(work) for work in long_work if work.kind == Kind.RECEIVING_SNAPSHOT]
    # A new member learns that it is one only from the data, and a leader sends nothing to other nodes.
    if not is_listed and (receiving or is_led) and not status.problem:
        reasons.append(Problem(Code.CATCHING_UP, f"this node is catching up: {'; '.join(receiving) or AWAITS_DATA}"))
    elif not status.members and not status.cluster_id:
        text = "this node does not belong to a cluster yet; add it to one, or start it with --raftBootstrap"
        reasons.append(Problem(Code.NO_CLUSTER, text))
    elif status.members and not is_listed:
        text = "this node is not a member of its cluster; it was removed, or never added"
        reasons.append(Problem(Code.NOT_MEMBER, text))
    if (status.members or status.cluster_id) and not status.leader_id:
        text = "no leader is known; a majority of the voters must be up and reachable"
        reasons.append(Problem(Code.NO_MAJORITY, text))
    elif status.leader_id and status.role != "leader":
        contact = status.last_contact_seconds
        if contact is None:
            text = f'this node has not received a message from the leader "{status.leader_id}" yet'
            reasons.append(Problem(Code.NO_LINK_TO_LEADER, text))
        elif contact > contact_limit_seconds:
            text = f'the last message from the leader "{status.leader_id}" was received {contact:.1f} s ago'
            reasons.append(Problem(Code.NO_LINK_TO_LEADER, text))
    if status.pending_entries > pending_limit:
        reasons.append(Problem(Code.APPLYING_LOG, f"{status.pending_entries} committed entries are not applied yet"))
    return Health(False, tuple(reasons)) if reasons else HEALTHY
