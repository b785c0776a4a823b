"""Limits hold and background work gets done while a load lasts. Without each repair, a seed finds the fault."""

import asyncio

import pytest

from elastickv.grpc_api.raw_purge import RawPurge
from elastickv.kv.background.chores import Chore
from elastickv.kv.background.scheduler import Scheduler
from elastickv.kv.free_space import Left
from elastickv.redis_api.execution.memory_limit import MemoryLimit
from elastickv.redis_api.search.rows.indexes import Indexes
from elastickv.redis_api.values import field_expiry
from elastickv.redis_api.values.database import Databases
from elastickv.redis_api.values.eviction import Eviction
from elastickv.runtime.disk.reserve import Reserve
from tests.kit.compiled import needs_source
from tests.kit.sim.pinned import not_reached, passed
from tests.kit.sim.pressure.combined import Combined
from tests.kit.sim.pressure.loads import Cache, Disk, Expiry, Import
from tests.kit.sim.pressure.other_apis import ItemExpiry, RawVersions
from tests.kit.sim.runner import build, first_violation

MARKS = {
    "background work waits for its turn",
    "writers go before background work after an overload",
    "writes wait for background work",
    "writers run up a debt with background work",
    "an index must give memory back",
    "an empty index shares the scan of another one",
    "a block is closed because of its age",
    "a deadline changes beside its row",
    "a step deletes documents of an index that is dropped",
    "a command cannot wait for the end of its background work",
    "writes wait for a flush, because there is little disk space",
    "only removals may use the rest of the reserve",
    "a write of gRPC waits for the purge or the log",
    "a search goes before a bulk load",
    "a full leader stays, because no other voter has space",
    "work that frees space hurries",
    "background work waits for room",
    "history is given up for space",
    "a segment is rewritten because space is short",
    "expired fields stay, because the disk has no space for a row",
    "eviction waits for the purge of elements that it has not counted",
    "writers pass a chore that stays behind",
    "writers have waited long enough for their debt",
}
FAULTY_ONCE = (213, 253, 293, 451, 493, 992, 1065, 1440, 1828)
"""In seed 992, a long read makes the database file grow into the reserve. In 1065 and 1828, a full cache needs space
for new segments. In 493, the leader changes during FT.DROPINDEX with DD. In 213, the pages of the purge do not
stay in the cache. In 253, two chores share little room on the disk. In 293, sealed rows count until their flush. In
451, purged records leave the cache before they are counted. In 1440, a step ends right after it has written a chunk."""
SEEDS_OF_MARKS = (29, 105)


def test_the_seeds_pass_and_reach_the_paths_of_a_busy_node():
    def marks_of(seed):
        return passed(seed, "pressure").marks

    wanted = MARKS.difference(*map(marks_of, FAULTY_ONCE))
    seeds = (*SEEDS_OF_MARKS, *range(200))
    assert not_reached(wanted, seeds, marks_of, file=__file__, pinned_as="SEEDS_OF_MARKS") == set()


def background_work_runs_only_if_it_finds_no_writer(monkeypatch):
    async def try_later(scheduler):
        while scheduler._jobs.writer is not None:  # noqa: ASYNC110  # this is the fault
            await asyncio.sleep(0.001)

    monkeypatch.setattr(Scheduler, "turn", try_later)
    monkeypatch.setattr(Chore, "holds_writers", False)


def rows_of_evicted_keys_stay_until_their_block_is_full(monkeypatch):
    def of_segments(indexes):
        return sum(one.garbage_bytes for tally in indexes.tallies.by_prefix.values() for one in tally.manifest.segments)

    monkeypatch.setattr(Indexes, "reclaimable_bytes", of_segments)
    monkeypatch.setattr(MemoryLimit, "must_reclaim", False)


def permitted_writes_take_what_they_want_of_the_reserve(monkeypatch):
    monkeypatch.setattr(Reserve, "_limit_writes", lambda *_: None)
    monkeypatch.setattr(Reserve, "_set_low", lambda *_: None)


def scripts_may_add_data_until_the_disk_has_nothing_left(monkeypatch):
    monkeypatch.setattr(Reserve, "_set_low", lambda *_: None)


def writers_owe_expiry_nothing(monkeypatch):
    monkeypatch.setattr(Scheduler, "_add_debts", lambda *_: None)


def writes_of_grpc_never_wait(monkeypatch):
    monkeypatch.setattr(Scheduler, "writes_wait", False)


def no_field_expires_beside_an_index_while_the_reserve_is_low(monkeypatch):
    expire_due = field_expiry.expire_due

    def guarded(databases, *limits):
        return 0 if databases.view.reserve_is_low and databases.indexing.prefixes else expire_due(databases, *limits)

    monkeypatch.setattr(field_expiry, "expire_due", guarded)


def history_is_never_given_up(monkeypatch):
    monkeypatch.setattr(RawPurge, "_weigh_some", lambda *_: False)


def background_work_takes_the_room_of_clients(monkeypatch):
    monkeypatch.setattr(Chore, "claim", lambda *_: Left().size_bytes)


def eviction_counts_only_the_header_of_a_split_value(monkeypatch):
    monkeypatch.setattr(Eviction, "_count_elements", lambda *_: None)


def only_the_first_leader_suspends_expiry(monkeypatch):
    use = Databases._use
    monkeypatch.setattr(Databases, "_use", lambda databases, seed, catalog, _: use(databases, seed, catalog, None))


FIRST_SEEDS = {
    rows_of_evicted_keys_stay_until_their_block_is_full: 35,
    permitted_writes_take_what_they_want_of_the_reserve: 12,
    scripts_may_add_data_until_the_disk_has_nothing_left: 12,
    no_field_expires_beside_an_index_while_the_reserve_is_low: 1292,
    history_is_never_given_up: 202,
    background_work_takes_the_room_of_clients: 29,
    eviction_counts_only_the_header_of_a_split_value: 357,
}
"""These seeds have found the faults and are tried first, which saves time."""
NEEDED_FEATURES = {
    no_field_expires_beside_an_index_while_the_reserve_is_low: "field_ttls indexes small_disk other_program",
    history_is_never_given_up: "history small_disk",
    background_work_takes_the_room_of_clients: "indexes policy",
    eviction_counts_only_the_header_of_a_split_value: "large_values evicts",
}
"""If the first seed misses, only those with these features are tried."""


@needs_source
@pytest.mark.parametrize(
    ("inject", "load", "finding"),
    [
        (background_work_runs_only_if_it_finds_no_writer, Cache, "used_memory is"),
        (rows_of_evicted_keys_stay_until_their_block_is_full, Cache, "OOM|the cache has only"),
        (permitted_writes_take_what_they_want_of_the_reserve, Disk, "has used up its reserve"),
        (scripts_may_add_data_until_the_disk_has_nothing_left, Disk, "has used up its reserve|still refuses writes"),
        (writers_owe_expiry_nothing, Expiry, "have expired and are not removed"),
        (writers_owe_expiry_nothing, ItemExpiry, "expired items are not removed"),
        (writers_owe_expiry_nothing, RawVersions, "old versions are not removed"),
        (only_the_first_leader_suspends_expiry, Import, "a key expires during an import"),
        (writes_of_grpc_never_wait, RawVersions, "old versions are not removed"),
        (no_field_expires_beside_an_index_while_the_reserve_is_low, Combined, "still refuses writes"),
        (history_is_never_given_up, Combined, "still refuses writes"),
        (background_work_takes_the_room_of_clients, Combined, "background work alone"),
        (eviction_counts_only_the_header_of_a_split_value, Combined, "one write of at most"),
    ],
)
def test_the_simulation_finds_the_fault(monkeypatch, inject, load, finding):
    inject(monkeypatch)
    seeds = dict.fromkeys((FIRST_SEEDS.get(inject, 0), *range(2000)))
    clusters = (build(seed, "pressure") for seed in seeds)
    needed = NEEDED_FEATURES.get(inject, "").split()
    found = first_violation(
        cluster
        for cluster in clusters
        if isinstance(cluster.load, load) and all(getattr(cluster.load.features, name) for name in needed)
    )
    assert found is not None
    assert any(words in found[1] for words in finding.split("|")), found
