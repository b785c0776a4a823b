"""While an operation of one node fails, no refused request takes effect, and each copy shows one moment.

python -m tests.kit.sim --failing --seeds 20000               any number of seeds
"""

from collections import Counter
from itertools import chain

import pytest

from elastickv.errors import KvError
from elastickv.kv.views.layers import Layer
from elastickv.kv.views.view import View
from elastickv.raft.node import ProposalDropped
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.scripting import engine
from elastickv.runtime.disk import flushing
from elastickv.runtime.group import Group
from elastickv.runtime.group_log import GroupLog
from elastickv.runtime.replica import Replica
from elastickv.storage.log.disk_log import DiskLog
from tests.kit.compiled import needs_source
from tests.kit.sim.cluster import Result
from tests.kit.sim.failing.cluster import FailingCluster
from tests.kit.sim.failing.copies import KINDS
from tests.kit.sim.failing.operations import OPERATIONS
from tests.kit.sim.pinned import pin_bug
from tests.kit.sim.runner import first_violation, run_seed

pytestmark = needs_source

BUGS = {}
SEEDS = range(4000)


def test_a_seed_of_each_operation_passes():
    first_of = {FailingCluster(seed).failure.name: seed for seed in reversed(range(200))}
    assert first_of.keys() == OPERATIONS.keys()
    counts = Counter()
    for seed in first_of.values():
        outcome = run_seed(seed, "failing")
        assert isinstance(outcome, Result), str(outcome)
        counts.update(outcome.counts)
    assert sum(counts[f"{name}: failed"] for name in OPERATIONS) > len(OPERATIONS) / 2, counts
    assert all(counts[f"{kind}: right"] for kind in KINDS), counts
    assert min(counts["nodes that stopped by themselves"], counts["lasting failures"]) > 0, counts


def inject(seed, operation=""):
    """Declare a function that takes a repair out. `seed` has found the bug, and is tried first. After it, only seeds
    are tried in which this operation fails."""

    def declare(function):
        BUGS[function.__name__] = function, seed, operation
        return function

    return declare


@inject(103, "log: read for a follower")
def an_entry_counts_as_refused_when_an_older_record_cannot_be_read(monkeypatch):
    def propose(group, data):
        try:
            return group._pacing.propose(data)
        except ProposalDropped as dropped:
            raise group.replica.dropped(dropped) from dropped

    def deliver(group, message):
        """The transport has caught the error, and closed the link."""
        try:
            group._deliver(message)
        except KvError:
            group.unreachable(message.sender)

    monkeypatch.setattr(GroupLog, "entries", DiskLog.entries)
    monkeypatch.setattr(Group, "propose", propose)
    monkeypatch.setattr(Group, "deliver", deliver)


@inject(8)
def a_script_that_lacks_memory_keeps_its_writes(monkeypatch):
    monkeypatch.setattr(engine, "_no_memory", lambda: RedisError(b"ERR not enough memory"))


@inject(415, "state: write")
def a_failed_flush_changes_the_layer_that_long_reads_share(monkeypatch):
    class SharingLayer(Layer):
        def copy_from(self, other):
            self.original = other
            super().copy_from(other)

        def merge(self, newer):
            if hasattr(self, "original"):
                self.original.merge(newer)
            super().merge(newer)

    monkeypatch.setattr(flushing, "Layer", SharingLayer)


@inject(110, "state: apply an entry")
def a_node_flushes_an_entry_that_it_has_applied_halfway(monkeypatch):
    monkeypatch.setattr(Replica, "distrust_memory", Replica.begin_to_stop)


@inject(2350, "state: put")
def a_fast_write_that_fails_halfway_is_committed(monkeypatch):
    monkeypatch.setattr(View, "spoil_all", lambda view: None)


def find(name, seeds):
    take_out, _, operation = BUGS[name]
    with pytest.MonkeyPatch.context() as monkeypatch:
        take_out(monkeypatch)
        return first_violation(one for one in map(FailingCluster, seeds) if operation in ("", one.failure.name))


@pytest.mark.timeout(1800)
@pytest.mark.parametrize("name", BUGS)
def test_the_simulation_finds_the_bug(name):
    found = find(name, chain([BUGS[name][1]], SEEDS))
    assert found is not None, f"{name} was not noticed in {len(SEEDS)} seeds"
    assert first_violation([FailingCluster(found[0])]) is None, "the seed also fails without the bug"
    pin_bug(BUGS[name][0], found[0])
