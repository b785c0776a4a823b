"""Simulated clusters replace a killed leader quickly, but not one that has only lost a connection."""

import random
from collections.abc import Callable
from dataclasses import replace

import pytest

from elastickv.raft.types import Role
from tests.kit.sim.cluster import Cluster
from tests.kit.sim.profile import ELECTION_SECONDS, LEASE_WINDOW_SECONDS, draw
from tests.kit.sim.runner import founders
from tests.kit.soak import thorough

BEGIN_SECONDS = 4.0
SEEDS = range(thorough(10, otherwise=2))


def quiet_cluster(seed: int, then: Callable[[Cluster], None]) -> Cluster:
    """Create a cluster without random faults. `then` is called when it has a leader."""
    profile = replace(
        draw(random.Random(seed), founders(seed), 8.0),
        fault_seconds=1e9,
        loss=0.0,
        reordering=0.0,
        delay_seconds=0.002,
        disk_seconds=0.0001,
    )
    cluster = Cluster(seed, profile=profile)
    cluster.world.after(BEGIN_SECONDS, lambda: then(cluster))
    return cluster


@pytest.mark.parametrize("seed", SEEDS)
def test_a_killed_leader_is_replaced_before_the_election_timeout(seed: int) -> None:
    serving_after: list[float] = []

    def kill(cluster: Cluster) -> None:
        leader = cluster.leader()
        assert leader is not None
        leader.crash()
        check(cluster)

    def check(cluster: Cluster) -> None:
        if any(node.up and node.group.executor.serving for node in cluster.nodes.values()):
            serving_after.append(cluster.world.now - BEGIN_SECONDS)
        else:
            cluster.world.after(0.01, lambda: check(cluster))

    quiet_cluster(seed, kill).run()
    # The last heartbeat may have been sent up to 0.2 s before.
    assert LEASE_WINDOW_SECONDS - 0.25 < serving_after[0] < ELECTION_SECONDS


@pytest.mark.parametrize("seed", SEEDS)
def test_a_follower_without_a_connection_to_the_leader_does_not_replace_it(seed: int) -> None:
    terms: list[int] = []
    roles: list[Role] = []

    def separate(cluster: Cluster) -> None:
        leader = cluster.leader()
        assert leader is not None
        terms.append(leader.group.replica.node.term)
        follower = next(node for node in cluster.nodes.values() if node is not leader)
        cluster.stream_faults.reset(leader.id, follower.id)

        def cut() -> None:
            cluster.network.cut_links([(leader.id, follower.id), (follower.id, leader.id)])

        cluster.world.after(0.01, cut)
        cluster.world.after(2.0, lambda: roles.append(follower.group.replica.node.role))

    cluster = quiet_cluster(seed, separate)
    cluster.run()
    assert roles == [Role.PRE_CANDIDATE]
    assert max(cluster.invariants.leaders) == terms[0]
