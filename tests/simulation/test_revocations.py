"""A node permits nothing to a revoked access key, token or user, however far it lags."""

import pytest

from elastickv.marks import REACHED
from tests.kit.sim.forwarding import cluster as forwarding
from tests.kit.sim.forwarding.connections import RedisConnection, Trouble
from tests.kit.sim.revocations import ABSENCES, RevokingCluster, without_entries


@pytest.mark.parametrize("absence", ABSENCES)
def test_a_node_that_has_missed_a_rotation_refuses_the_old_key_and_token(absence, tmp_path):
    for seed in range(2):
        RevokingCluster(seed, absence, tmp_path).run()


def test_the_leader_refuses_the_token_for_a_follower_that_lags(tmp_path):
    counts = RevokingCluster(0, "lag", tmp_path).run().counts
    assert counts["refused while the follower lagged"]
    assert "the leader refuses a revoked token for a follower" in REACHED


def test_a_session_at_a_follower_that_lags_does_not_pass_to_a_new_user_of_its_name(monkeypatch):
    create = "ACL SETUSER app on >password ~* +@all"

    async def disturb(cluster):
        leader = await cluster.serving()
        follower = next(node for node in cluster.nodes.values() if node is not leader)
        admin, client = RedisConnection(cluster, leader), RedisConnection(cluster, follower)
        client._excuses = object  # the end of this connection needs no fault
        assert admin.open()
        assert client.open()
        assert await admin.ask(create) == ["OK"]
        assert await client.ask("AUTH app password", "SET a 1") == ["OK", "OK"]
        with without_entries(follower):
            assert await admin.ask("ACL DELUSER app", create) == [1, "OK"]
            assert await client.ask("SET a 2") == [Trouble.CLOSED]
        assert await admin.ask("GET a") == ["1"]

    monkeypatch.setattr(forwarding, "USED_COMMANDS", f"{forwarding.USED_COMMANDS} acl auth")
    forwarding.ForwardingCluster(0, kinds=(), disturb=disturb, voters=3, request_seconds=3.0).run()
