"""Large removals under faults: python -m tests.kit.sim --server --start 3000000"""

import pytest

from elastickv.redis_api.values.stream import streams
from elastickv.redis_api.values.stream.groups import Group
from elastickv.redis_api.values.zset.removed_ranges import RemovedRanges
from tests.kit.sim.cluster import Result
from tests.kit.sim.runner import first_violation, run_seed
from tests.kit.sim.server.cluster import ServerCluster
from tests.kit.sim.server.large_ranges import SEEDS

MARKS = {
    "a range of a sorted set is left to the purge",
    "the members of a sorted set are swept",
    "the members of a leaf are purged one by one",
    "a range of a list is left to the purge",
    "the pending entries of a consumer are left to the purge",
    "a scan of pending entries goes around those of a deleted consumer",
    "the entries of a stream are counted for a trim",
    "a trim removes a block without reading it",
    "an entry that has been counted is deleted",
    "a job that writes gives way",
    "a write is rehearsed",
}
EVENTS = {f"during a purge: {event}" for event in ("a request", "a new leader", "a snapshot", "a restart")}


def test_the_seeds_pass_and_interrupt_the_purge():
    missing = MARKS | EVENTS
    for seed in SEEDS[:300]:
        outcome = run_seed(seed, "server")
        assert isinstance(outcome, Result), str(outcome)
        missing = missing - {*outcome.marks, *outcome.counts}
        if not missing:
            break
    assert missing == set()


@pytest.mark.parametrize(
    ("owner", "name", "bug", "first"),
    [
        (RemovedRanges, "is_stale", lambda *_: False, 0),
        (RemovedRanges, "to_store", lambda _, member, score_key: score_key, 0),
        (Group, "_is_deleted", lambda *_: False, 2),
        pytest.param(streams, "note_deletion", lambda *_: None, 2, marks=pytest.mark.slow),
    ],
    ids=["removed members stay", "new members are hidden", "orphans stay", "XDEL forgets the tallies"],
)
def test_a_planted_bug_is_found(monkeypatch, owner, name, bug, first):
    monkeypatch.setattr(owner, name, bug)
    assert first_violation(map(ServerCluster, SEEDS[first:600:3]))
