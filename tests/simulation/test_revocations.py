"""A node with old files permits nothing to a revoked access key or token, however far it lags."""

import pytest

from elastickv.marks import REACHED
from tests.kit.sim.revocations import ABSENCES, RevokingCluster


@pytest.mark.parametrize("absence", ABSENCES)
def test_a_node_that_has_missed_a_rotation_refuses_the_old_key_and_token(absence, tmp_path):
    for seed in range(2):
        RevokingCluster(seed, absence, tmp_path).run()


def test_the_leader_refuses_the_token_for_a_follower_that_lags(tmp_path):
    counts = RevokingCluster(0, "lag", tmp_path).run().counts
    assert counts["refused while the follower lagged"]
    assert "the leader refuses a revoked token for a follower" in REACHED
