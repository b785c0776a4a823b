"""Decides from a node's status whether it is live and ready.

A node is *live* unless it has shut itself down. Other problems, such as a lost majority or a full disk, are not solved
by restarting the process, so the node stays live. A node is *ready* when it has no problem, takes part in its cluster
and has recently received a message from the leader; then clients can send requests to it. Otherwise the reasons tell
the operator what to do.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Protocol


class MemberView(Protocol):
    """The fields of `elastickv.kv.ports.MemberStatus` that health checks and metrics use."""

    @property
    def id(self) -> str: ...
    @property
    def address(self) -> str: ...
    @property
    def voter(self) -> bool: ...
    @property
    def leader(self) -> bool: ...
    @property
    def match_index(self) -> int | None: ...
    @property
    def last_contact_seconds(self) -> float | None: ...
    @property
    def refused(self) -> str: ...
    @property
    def stuck(self) -> str: ...


class StatusView(Protocol):
    """The fields of `elastickv.kv.ports.ClusterStatus` that health checks and metrics use."""

    @property
    def group_id(self) -> int: ...
    @property
    def node_id(self) -> str: ...
    @property
    def role(self) -> str: ...
    @property
    def term(self) -> int: ...
    @property
    def leader_id(self) -> str: ...
    @property
    def leader_address(self) -> str: ...
    @property
    def commit_index(self) -> int: ...
    @property
    def applied_index(self) -> int: ...
    @property
    def flushed_index(self) -> int: ...
    @property
    def first_log_index(self) -> int: ...
    @property
    def last_log_index(self) -> int: ...
    @property
    def snapshot_index(self) -> int: ...
    @property
    def pending_entries(self) -> int: ...
    @property
    def pending_configuration_change(self) -> bool: ...
    @property
    def members(self) -> Sequence[MemberView]: ...
    @property
    def last_contact_seconds(self) -> float | None: ...
    @property
    def problem(self) -> str: ...


@dataclass(frozen=True, slots=True)
class Health:
    ok: bool
    reasons: tuple[str, ...] = ()
    """Sentences without a full stop; empty when `ok`."""


HEALTHY = Health(True)


def liveness(status: StatusView) -> Health:
    if status.role == "shutdown":
        return Health(False, ("this node has shut down",))
    return HEALTHY


def readiness(status: StatusView, *, contact_limit_seconds: float, pending_limit: int = 100_000) -> Health:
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
