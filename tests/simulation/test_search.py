"""Under all faults, each search equals the model at its place in the order of requests. Planted bugs are found.

python -m tests.kit.sim --search --seeds 10000        any number of seeds
"""

import asyncio
import os
from collections import Counter
from dataclasses import replace
from itertools import chain, count
from pathlib import Path

import pytest

import elastickv.redis_api
from elastickv.redis_api.search.rows import indexes
from elastickv.redis_api.search.segments import writer
from elastickv.redis_api.search.upkeep.compaction import Compaction
from elastickv.redis_api.search.upkeep.temporary import TemporaryIndexes
from elastickv.runtime.store import GroupStore
from tests.kit.compiled import IS_COMPILED, needs_source
from tests.kit.sim import coverage
from tests.kit.sim.cluster import Result
from tests.kit.sim.pinned import not_reached, pin_bug
from tests.kit.sim.runner import Failure, build, first_violation, run_seed, run_seeds
from tests.kit.sim.search.clusters import KINDS, FailingSearchCluster, search_cluster
from tests.kit.sim.search.searches import EXTENDED_SEEDS

QUICK = (2000021, 2000163, 45, 2000010, 37, 2000049, 103, 2000143, 157)
SEEDS = [seed for number in range(400) for seed in (number, EXTENDED_SEEDS[number])]
OF_PRESSURE = {
    "an index must give memory back",
    "an empty index shares the scan of another one",
    "a segment is rewritten because space is short",
}
"""These need maxmemory, a small disk or many indexes. test_pressure.py checks that its seeds reach them."""
OF_OLD_DATA = {"an outdated segment only gets a new version", "a document of an outdated segment gets a new row"}
"""Only formats before 5 wrote such segments. tests/redis_api/search has recorded ones."""
COUNTED = {f"FT.{name} with results" for name in ("HYBRID", "PROFILE", "SPELLCHECK", "TAGVALS")}
"""The model must have judged each of these."""
SLOW = int(os.environ.get("ELASTICKV_SIM_SEEDS", "600")) // 3


def marks_of_search():
    root = Path(elastickv.redis_api.__file__).parent
    marks = coverage.marks(root / "search")
    marks |= {mark for mark in coverage.marks(root / "execution") if "search" in mark}
    return marks - OF_PRESSURE - OF_OLD_DATA


def passed(seed, kind="search"):
    outcome = run_seed(seed, kind)
    assert isinstance(outcome, Result), str(outcome)
    return outcome


@needs_source  # for the seeds in which an operation fails
def test_the_seeds_pass_and_reach_all_marks_of_search():
    counts = Counter()

    def reached_by(seed):
        outcome = passed(seed)
        counts.update(outcome.counts)
        return {*outcome.marks, *+Counter(outcome.counts), type(build(seed, "search"))}

    wanted = marks_of_search() | set(KINDS) | COUNTED | {"still being filled"}
    assert not not_reached(wanted, chain(QUICK, SEEDS), reached_by, file=__file__, pinned_as="QUICK")
    assert counts["FT.SEARCH with results"] > counts["still being filled"] > 0, counts


def test_search_meets_the_other_clients_of_the_server():
    counts = passed(24, "server").counts
    assert min(counts["searches in the keys of other clients"], counts["request: multi"]) > 0, counts


def test_a_seed_determines_its_run():
    assert passed(8) == passed(8)


@pytest.mark.slow
@pytest.mark.timeout(5400)
def test_many_seeds():
    """Compiled modules run all seeds but those in which an operation fails, because these replace functions."""
    seeds = [
        seed
        for seed in (*range(SLOW), *EXTENDED_SEEDS[: SLOW // 4])
        if not (IS_COMPILED and isinstance(search_cluster(seed), FailingSearchCluster))
    ]
    failures = [each for each in run_seeds(seeds, processes=2, kind="search") if isinstance(each, Failure)]
    assert not failures, f"seeds {[each.seed for each in failures]} failed, the first:\n{failures[0]}"


# -- planted bugs -----------------------------------------------------------------------------------------------------

BUGS = {}


def inject(seed):
    """Declare a function that plants a bug. `seed` has found it, and is tried first."""

    def declare(function):
        BUGS[function.__name__] = function, seed
        return function

    return declare


@inject(0)
def each_tenth_change_of_a_document_does_not_update_the_index(monkeypatch):
    original, changes = indexes.index_key, count(1)

    def index_key(database, index, physical, *rest):
        is_skipped = database.view.get(physical) is not None and next(changes) % 10 == 0
        return not is_skipped and original(database, index, physical, *rest)

    monkeypatch.setattr(indexes, "index_key", index_key)


@inject(23)
def a_merge_forgets_what_was_deleted_meanwhile(monkeypatch):
    original = writer.MergingWriter._switch

    def switch(merging, *arguments, **changes):
        with monkeypatch.context() as during:
            during.setattr(writer, "with_deleted", lambda _view, entry, _dead: entry)
            original(merging, *arguments, **changes)

    monkeypatch.setattr(writer.MergingWriter, "_switch", switch)


@inject(0)
def a_follower_searches_without_asking_the_leader(monkeypatch):
    def read_locally(store, read):
        def at_once():
            return store._executor.read_locally(lambda: read(True)) if store._may_read() else read(False)

        asyncio.get_running_loop().call_soon(at_once)

    monkeypatch.setattr(GroupStore, "read_locally", read_locally)


@inject(23)
def an_incomplete_segment_is_never_dropped(monkeypatch):
    async def nothing(*_):
        return False

    monkeypatch.setattr(Compaction, "drop_incomplete", nothing)


@inject(2000001)
def the_use_of_a_temporary_index_does_not_count(monkeypatch):
    original = TemporaryIndexes._next_due

    def next_due(temporary):
        temporary._state.indexes.used.clear()
        return original(temporary)

    monkeypatch.setattr(TemporaryIndexes, "_next_due", next_due)


@inject(2000031)
def a_key_that_is_written_after_the_expiry_stays_in_its_index(monkeypatch):
    original = indexes.index_key
    monkeypatch.setattr(
        indexes,
        "index_key",
        lambda database, index, *rest: original(database, replace(index, is_dropped=False), *rest),
    )


def find(name, seeds):
    with pytest.MonkeyPatch.context() as monkeypatch:
        BUGS[name][0](monkeypatch)
        return first_violation(build(seed, "search") for seed in seeds)


@pytest.mark.timeout(1800)
@needs_source
@pytest.mark.parametrize("name", BUGS)
def test_the_simulation_finds_the_bug(name):
    seed = BUGS[name][1]
    seeds = [other for other in SEEDS if (other in EXTENDED_SEEDS) == (seed in EXTENDED_SEEDS)]
    found = find(name, chain([seed], seeds))
    assert found is not None, f"{name} was not noticed in {len(seeds)} seeds"
    passed(found[0])
    pin_bug(BUGS[name][0], found[0])
