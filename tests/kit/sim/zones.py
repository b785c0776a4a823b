"""The zones of one seed, its preferred zones and its permanent learners."""

from __future__ import annotations

from dataclasses import dataclass, field
from random import Random
from typing import TYPE_CHECKING

from elastickv.raft.types import NodeId
from tests.kit.sim.violation import Violation

if TYPE_CHECKING:
    from tests.kit.sim.cluster import Cluster

NAMES = ("a", "b", "c")
NODES = [f"n{number}" for number in range(1, 8)]
QUIET_SECONDS = 1.5


@dataclass(frozen=True)
class Zones:
    of: dict[NodeId, str] = field(default_factory=dict)
    preferred: dict[NodeId, tuple[str, ...]] = field(default_factory=dict)
    """--leaderZones of each node."""
    learners: int = 0
    stable_timeouts: float = 0.3

    def is_settled(self, cluster: Cluster) -> bool:
        """Whether the leader knows all zones, and no voter that has the same preference is in a better zone."""
        leader = cluster.leader()
        if leader is None or not leader.store.serving or leader.control.status().problem:
            return False
        replica, wanted = leader.group.replica, self.preferred[leader.id]
        known = {member: place["zone"] for member, place in leader.group.zones.recorded.items()}
        if replica.node.transferring or known != {member: self.of[member] for member in cluster.members()}:
            return False
        better = wanted[: wanted.index(self.of[leader.id])] if self.of[leader.id] in wanted else wanted
        return not any(self.of[one] in better and self.preferred[one] == wanted for one in replica.peers.voters)

    def check_quiet(self, cluster: Cluster) -> None:
        """Call this when it is settled."""
        leader, transfers = cluster.leader().id, cluster.invariants.transfers
        before = transfers[leader]
        cluster.world.run_until(cluster.world.now + QUIET_SECONDS)
        if transfers[leader] > before:
            raise Violation(f"{leader} transfers the leadership without a reason")


def draw_zones(seed: int, nodes: int) -> Zones:
    """A learner takes the place of a voter where that is possible, because each node costs time."""
    rng = Random(f"zones/{seed}")
    learners = {3: rng.choice([0] * 7 + [1]), 5: rng.choice([0, 0, 0, 1, 2, 2])}[nodes]
    if rng.random() < 0.6:
        return Zones(learners=learners)
    lists = [tuple(rng.sample(NAMES, rng.randint(1, 3))) for _ in range(rng.choice([1, 1, 1, 2, 3]))]
    return Zones(
        {node: rng.choice(NAMES) for node in NODES},
        {node: rng.choice(lists) for node in NODES},
        learners,
        rng.choice([0.1, 0.3, 0.7]),
    )
