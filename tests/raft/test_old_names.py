"""Programs that use the Raft core of earlier releases keep working (docs/compatibility.md)."""

import random

import pytest

from elastickv.raft import types
from elastickv.raft.config import RaftConfig
from elastickv.raft.memory_storage import MemoryStorage
from elastickv.raft.node import RawNode
from elastickv.raft.old_names import RENAMED
from elastickv.raft.types import Kind, Role
from tests.kit.clusters.raft_cluster import Cluster, conf_state

NAMES = [(owner, old, new) for owner, names in RENAMED.items() for old, new in names.items()]


@pytest.mark.parametrize(("owner", "old", "new"), NAMES, ids=[old for _, old, _ in NAMES])
def test_an_old_name_is_the_new_one_with_a_warning(owner, old, new) -> None:
    node = RawNode(RaftConfig("1"), MemoryStorage(conf_state("1")), random.Random(1))
    holder = {type(each): each for each in (node._core, node.lease, node.ready())}.get(owner, owner)
    with pytest.warns(FutureWarning, match=f"{old} is an old name; use {new}$") as caught:
        assert getattr(holder, old) == getattr(holder, new)
    assert [warning.filename for warning in caught] == [__file__]


def test_other_names_do_not_exist() -> None:
    with pytest.raises(AttributeError, match="has no attribute 'NOONE'"):
        _ = types.NOONE


def test_a_driver_finds_the_votes_in_promises() -> None:
    node = RawNode(RaftConfig("1"), MemoryStorage(conf_state("12")), random.Random(1))
    node.campaign()
    node.step(types.Message(Kind.PRE_VOTE_REPLY, "1", "2", term=1))
    with pytest.warns(FutureWarning):
        assert [message.kind for message in node.ready().promises] == [Kind.VOTE]


def test_only_a_leader_steps_down() -> None:
    cluster = Cluster("123")
    cluster.elect("1")
    cluster["2"].step_down()
    assert cluster["2"].leader == "1"
    cluster["1"].step_down()
    assert (cluster["1"].role, cluster["1"].leader, cluster["1"].term) == (Role.FOLLOWER, "", 1)


def test_the_status_says_which_members_have_answered_recently() -> None:
    cluster = Cluster("123")
    cluster.crash("3")
    progress = cluster.elect("1").status().progress
    assert {id: each.recent_active for id, each in progress.items()} == {"1": True, "2": True, "3": False}


@pytest.mark.parametrize(
    ("settings", "lease_ticks"),
    [
        ({}, 16),
        ({"heartbeat_ticks": 1, "election_ticks": 10}, 10),
        ({"lease_seconds": 0.9}, 50),
        ({"lease_seconds": 0.9, "lease_ticks": 48}, 48),
    ],
)
def test_settings_without_lease_ticks_are_valid_and_keep_the_lease_safe(settings, lease_ticks) -> None:
    config = RaftConfig("1", **settings)
    config.check()
    assert config.lease_ticks == lease_ticks
