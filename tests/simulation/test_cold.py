"""Waiting for the disk costs no election, and delays no hot key. Without the repair, a seed finds the fault.

python -m tests.kit.sim --cold --seeds 1000        any number of seeds
"""

from dataclasses import replace
from itertools import islice

import pytest

from elastickv.redis_api.execution.jobs import WriteJob
from tests.kit.compiled import needs_source
from tests.kit.sim.cluster import Result
from tests.kit.sim.cold import cluster as cold
from tests.kit.sim.cold.cluster import LOADS, ColdCluster
from tests.kit.sim.cold.loads import FlushAll, LargeMgets, LargeWrites, MassExpiry
from tests.kit.sim.cold.other_apis import DynamoItems
from tests.kit.sim.page_cache import draw_slow_disk
from tests.kit.sim.pinned import not_reached
from tests.kit.sim.runner import first_violation, run_seed

HOUR_NS = 3600 * 10**9
QUICK = (18, 34)
QUICK_WITH_FAULTS = (25, 2, 0)
MARKS = {
    "the event loop has waited for the disk",
    "a request is interrupted at a cold record",
    "a command waits for the disk",
    "a command that has often waited for the disk becomes a job",
    "a job waits for the disk",
    "a read passes a job that has waited for the disk",
    "a step of background work ends at a cold record",
    "the disk is given fewer reads at a time",
}
MARKS_WITH_FAULTS = {
    "a command waits for the disk",
    "a job waits for the disk",
    "a read has used up its slice",
    "a step of background work has used up its time",
    "clients wait for the next turn of the event loop",
}


def passed(seed, kind="cold"):
    outcome = run_seed(seed, kind)
    assert isinstance(outcome, Result), str(outcome)
    return outcome


def marks_not_reached(marks, seeds, kind, pinned_as):
    return not_reached(marks, seeds, lambda seed: passed(seed, kind).marks, file=__file__, pinned_as=pinned_as)


@pytest.mark.parametrize("load", LOADS, ids=lambda load: load.__name__)
def test_a_load_is_read_by_the_page_loaders(load):
    counts = passed(LOADS.index(load)).counts
    assert counts["reads of page loaders"] > 5 * counts["reads of event loops"], counts


@pytest.mark.parametrize(
    "seed",
    [
        pytest.param(19, id="WATCH of more keys than are fetched for it"),
        pytest.param(22, id="the list of dropped collections is cold"),
        pytest.param(38, id="eviction deletes cold entries of the expiry index"),
    ],
)
def test_a_seed_that_has_found_a_fault(seed):
    passed(seed)


def test_the_seeds_reach_the_paths_of_cold_records():
    assert marks_not_reached(MARKS, (*QUICK, *range(100)), "cold", "QUICK") == set()


def test_seeds_with_faults_reach_the_paths_of_cold_records():
    seeds = filter(draw_slow_disk, (*QUICK_WITH_FAULTS, *range(300)))
    assert marks_not_reached(MARKS_WITH_FAULTS, seeds, "server", "QUICK_WITH_FAULTS") == set()


def test_the_keys_of_a_queue_are_guessed():
    marks = {mark for seed in (48, 98, 148) for mark in passed(seed).marks}
    assert "the keys of the next jobs of a queue are fetched" in marks


def test_a_new_leader_continues_to_fill_tables():
    seeds = range(LOADS.index(DynamoItems), 1000, len(LOADS))
    assert any(passed(seed).counts.get("fillings that another leader has continued") for seed in seeds)


REMOVALS = range(49, 1000, 50)


@pytest.mark.parametrize("seed", REMOVALS[:5])
def test_a_large_removal_delays_no_other_write(seed):
    assert passed(seed).counts["load: LargeRemoval"] == 1


@needs_source
def test_a_write_that_sleeps_on_the_disk_is_found(monkeypatch):
    monkeypatch.setattr(WriteJob, "_give_way", lambda *_: None)
    assert "another write has taken" in first_violation(map(ColdCluster, REMOVALS))[1]


def test_the_same_seed_is_the_same_run():
    assert passed(2) == passed(2)


class WithoutRepair(ColdCluster):
    """Nothing is fetched, and only counts limit the steps. No function is replaced, so compiled code can run it."""

    def __init__(self, seed):
        super().__init__(seed)
        self.thresholds = dict.fromkeys(("slice_ns", "turn_ns", "background_step_ns"), HOUR_NS)

    def started(self, node):
        super().started(node)
        node.store.view.cold.fetcher, node.store.view.cold.is_active = None, False


def seeds_of(load):
    return islice(range(LOADS.index(load), 1000, len(LOADS)), 3)


@pytest.mark.parametrize("load", [LargeMgets, LargeWrites, MassExpiry, FlushAll])
def test_the_simulation_finds_the_pause(load):
    violation = first_violation(map(WithoutRepair, seeds_of(load)))
    assert violation is not None
    assert "for the disk" in violation[1] or "a read of the hot key has taken" in violation[1], violation


@pytest.mark.parametrize("load", [LargeMgets, MassExpiry])
def test_a_longer_pause_deposes_the_leader_only_without_the_repair(load, monkeypatch):
    def on_slower_disk(cluster):
        cluster.slow_disk = replace(cluster.slow_disk, latency_seconds=0.006, cached_share=0.0)
        return cluster

    monkeypatch.setattr(cold, "MAX_PAUSE_SECONDS", 60.0)
    seed = LOADS.index(load)
    assert first_violation([on_slower_disk(WithoutRepair(seed))]) == (seed, "there was an election")
    assert first_violation([on_slower_disk(ColdCluster(seed))]) is None
