"""Large removals under faults: python -m tests.kit.sim --server --start 3000000"""

from itertools import chain

import pytest

from elastickv.redis_api.values.stream import streams
from elastickv.redis_api.values.stream.groups import Group
from elastickv.redis_api.values.zset.removed_ranges import RemovedRanges
from tests.conformance.large_ranges import KINDS
from tests.kit.compiled import needs_source
from tests.kit.sim.pinned import not_reached, passed, pin_bug
from tests.kit.sim.runner import first_violation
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
SEEDS_OF_MARKS = (3000056, 3000003, 3000076, 3000041, 3000009)


@pytest.mark.timeout(1800)
def test_the_seeds_pass_and_reach_the_interruptions_of_a_purge():
    def reached_by(seed):
        outcome = passed(seed, "server")
        return {*outcome.marks, *outcome.counts}

    seeds = chain(SEEDS_OF_MARKS, SEEDS[:300])
    assert not_reached(MARKS | EVENTS, seeds, reached_by, file=__file__, pinned_as="SEEDS_OF_MARKS") == set()


# -- planted bugs -----------------------------------------------------------------------------------------------------

BUGS = {}


def inject(seed):
    """Declare a function that plants a bug. `seed` has found it, and is tried first. After it, only seeds are
    tried that remove ranges of the same data type."""

    def declare(function):
        BUGS[function.__name__] = function, seed
        return function

    return declare


@inject(3000000)
def removed_members_stay(monkeypatch):
    monkeypatch.setattr(RemovedRanges, "is_stale", lambda *_: False)


@inject(3000006)
def new_members_are_hidden(monkeypatch):
    monkeypatch.setattr(RemovedRanges, "to_store", lambda _, member, score_key: score_key)


@inject(3000005)
def the_pending_entries_of_a_deleted_consumer_stay(monkeypatch):
    monkeypatch.setattr(Group, "_is_deleted", lambda *_: False)


@inject(3000335)
def xdel_forgets_the_tallies(monkeypatch):
    monkeypatch.setattr(streams, "note_deletion", lambda *_: None)


@needs_source
@pytest.mark.timeout(1800)
@pytest.mark.parametrize("name", BUGS)
def test_the_simulation_finds_the_bug(monkeypatch, name):
    plant, pinned = BUGS[name]
    plant(monkeypatch)
    of_its_type = (seed for seed in SEEDS[:600] if (seed - pinned) % len(KINDS) == 0)
    found = first_violation(map(ServerCluster, chain([pinned], of_its_type)))
    assert found is not None
    monkeypatch.undo()
    passed(found[0], "server")
    pin_bug(plant, found[0])
