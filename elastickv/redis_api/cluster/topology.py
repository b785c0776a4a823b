"""The cluster as clients of Redis Sentinel and Redis Cluster see it: the leader is the master of all other members.

Every node answers such clients, so they can ask any of them. A node that announces no Redis address is left out.
"""

from __future__ import annotations

import random
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import cache
from typing import Final

from elastickv.config import parse_address
from elastickv.errors import KvError
from elastickv.kv.ports import Leader
from elastickv.observability.status import MemberStatus
from elastickv.redis_api.execution.session import AsyncReply, Call
from elastickv.redis_api.execution.state import ServerState
from elastickv.redis_api.messages.pubsub import Kind

ELECTION_SECONDS: Final = 1.0
"""How long a client that asks for the master may have to wait for the end of an election. This usually takes less than
half a second, and most clients wait for two seconds or more before they ask another node."""


@cache
def run_id(*parts: str) -> str:
    """40 hexadecimal digits, which are always the same for the same parts."""
    return f"{random.Random('/'.join(parts)).getrandbits(160):040x}"


@dataclass(frozen=True, slots=True)
class Instance:
    """The Redis server of a member."""

    id: str
    """40 hexadecimal digits, the same on all nodes."""
    host: str
    port: int
    raft_port: int
    offset: int
    """The index of its last log entry, as far as this node knows; otherwise 0."""
    up: bool
    """Whether this node can reach it and, if this node is the leader, replicates to it."""


@dataclass(frozen=True, slots=True)
class Topology:
    me: str
    """The ID of this node's instance."""
    master: Instance | None
    """None while no leader is known."""
    replicas: tuple[Instance, ...]
    term: int
    quorum: int
    """How many voters are a majority."""
    voters_up: int

    @property
    def instances(self) -> tuple[Instance, ...]:
        return self.replicas if self.master is None else (self.master, *self.replicas)


def topology(state: ServerState) -> Topology:
    """Return what this node knows now."""
    status = state.control.raft_status()
    leader = state.leader()
    lost = {member.id for member in status.members if member.refused or not member.connected}
    lost |= state.pubsub.nodes.unreachable

    def is_up(member: Leader | MemberStatus) -> bool:
        return member.id == state.facts.id or member.id not in lost

    def instance(member: Leader | MemberStatus, offset: int) -> Instance | None:
        own = member.id == state.facts.id
        text = state.redis_address(member)
        if text:
            address = parse_address(text)
            host, port = address.host, address.port
        elif own:  # only clients on this machine can reach it
            host, port = state.settings.address.host, state.port
        else:
            return None
        return Instance(
            id=run_id(status.cluster_id, member.id),
            host=host,
            port=port,
            raft_port=parse_address(member.address).port,
            offset=status.last_log_index if own else offset,
            up=is_up(member),
        )

    others = [member for member in status.members if leader is None or member.id != leader.id]
    voters = [member for member in status.members if member.voter]
    return Topology(
        me=run_id(status.cluster_id, state.facts.id),
        master=instance(leader, status.commit_index) if leader is not None else None,
        replicas=tuple(filter(None, (instance(member, member.match_index or 0) for member in others))),
        term=status.term,
        quorum=len(voters) // 2 + 1,
        voters_up=sum(map(is_up, voters)),
    )


def with_master(call: Call, answer: Callable[[Topology], object]) -> object:
    """Answer a client that looks for the master. During an election, it gets the answer when there is a new leader: if
    it got the old one or an error, it would have to try again."""
    state = call.state
    if state.leader() is not None or call.session.in_exec:
        return answer(topology(state))
    return AsyncReply(_after_election(state, answer))


async def _after_election(state: ServerState, answer: Callable[[Topology], object]) -> object:
    try:
        await state.store.wait_for_leader(timeout=ELECTION_SECONDS)
    except KvError:
        pass  # the answer says that there is no master
    return answer(topology(state))


class SentinelEvents:
    """Publishes changes of the topology in the channels of Redis Sentinel, for the clients of this node. Each node does
    so itself, because clients subscribe on several nodes."""

    def __init__(self, state: ServerState) -> None:
        self._state = state
        self._master: Instance | None = None
        self._replicas: dict[str, bool] = {}
        """Whether each replica can be reached, by its ID."""

    def update(self) -> None:
        """Publish what has changed since the last call."""
        now = topology(self._state)
        if now.master is None:
            return
        before, self._master = self._master, now.master
        known, self._replicas = self._replicas, {replica.id: replica.up for replica in now.replicas}
        if before is None:
            return
        for name in self._state.settings.sentinel_masters:
            for channel, message in _changes(name, before, now.master, known, now.replicas):
                self._state.pubsub.deliver((Kind.CHANNEL, channel, message.encode()))
                self._state.pubsub.settle()


def _changes(
    name: str, before: Instance, master: Instance, known: dict[str, bool], replicas: tuple[Instance, ...]
) -> Iterator[tuple[bytes, str]]:
    """Yield channels and messages. `before` and `known` are the master and the replicas at the last call."""
    if (before.host, before.port) != (master.host, master.port):
        yield b"+switch-master", f"{name} {before.host} {before.port} {master.host} {master.port}"
    of = f"@ {name} {master.host} {master.port}"
    for instance in replicas:
        replica = f"slave {instance.host}:{instance.port} {instance.host} {instance.port} {of}"
        if instance.id not in known:
            yield b"+slave", replica
        if instance.up != known.get(instance.id, True):
            channel = b"-sdown" if instance.up else b"+sdown"
            yield channel, replica
            # Every node is a sentinel, too. After this message, Lettuce subscribes on a restarted node again.
            yield channel, f"sentinel {instance.id} {instance.host} {instance.port} {of}"
