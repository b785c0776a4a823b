"""Bugs that the simulation has found in the core, each reduced to the smallest test that fails without the fix."""

import random

from elastickv.raft.config import RaftConfig
from elastickv.raft.memory_storage import MemoryStorage
from elastickv.raft.node import RawNode
from elastickv.raft.ready import Ready
from elastickv.raft.types import (
    ConfChange,
    ConfChangeKind,
    ConfChangeStep,
    ConfState,
    Entry,
    EntryKind,
    HardState,
    Kind,
    Member,
    Message,
    SnapshotMeta,
)
from tests.kit.clusters.raft_cluster import Cluster


def test_a_change_after_a_snapshot_is_not_confused_with_a_replaced_one() -> None:
    """A snapshot replaces a config entry that the driver has not applied yet. The driver drops the entry, and the core
    must remove it from its list, too. Otherwise it would skip the next change."""
    members = tuple(Member(node) for node in ("n1", "n2", "n3"))
    storage = MemoryStorage(
        ConfState(voters=("n1", "n2", "n3"), members=members), HardState(term=1, vote="n2", commit=0)
    )
    node = RawNode(RaftConfig(id="n1"), storage, random.Random(0))
    change = Entry(1, 1, b"some change", EntryKind.CONFIG)
    node.step(Message(Kind.APPEND, "n1", "n2", 1, entries=(change,), commit=1))
    ready = _persist(node, storage)
    assert ready.committed == (change,), "handed out, and the driver takes its time"

    snapshot = SnapshotMeta(5, 1, ConfState(voters=("n1", "n2"), members=members[:2]))
    node.step(Message(Kind.SNAPSHOT, "n1", "n2", 1, snapshot=snapshot))
    _persist(node, storage)

    addition = Entry(1, 6, b"n3 again", EntryKind.CONFIG)
    node.step(Message(Kind.APPEND, "n1", "n2", 1, index=5, log_term=1, entries=(addition,), commit=6))
    assert _persist(node, storage).committed == (addition,)
    state = node.apply_conf_change(ConfChange((ConfChangeStep(ConfChangeKind.ADD_VOTER, "n3"),)))
    assert state.voters == ("n1", "n2", "n3")


def _persist(node: RawNode, storage: MemoryStorage) -> Ready:
    ready = node.ready()
    storage.persist(ready.hard_state, ready.entries, ready.snapshot)
    node.persisted(ready.number)
    return ready


def test_members_remember_a_membership_change_after_a_restart() -> None:
    """The commit index used to be written only with later entries. So after a restart, node 2 did not know that the
    change was committed, and needed the vote of node 1."""
    cluster = Cluster("12", "3")
    cluster.elect("1")
    cluster.change("v3")
    cluster.run(20)
    cluster.crash("1")
    cluster.restart("2")
    cluster.restart("3")
    cluster.run(200)
    assert cluster.leader.id in "23"
