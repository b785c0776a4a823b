"""The budget sheds the largest holders, and only as many as it must."""

import gc
import weakref

import pytest

from elastickv.app.memory import MemoryShares
from elastickv.process.budget import Budget
from tests.kit.eventually import eventually

MB = 1 << 20


class Held:
    def __init__(self, size, protected=False):
        self.size, self.protected, self.asked = size, protected, 0

    def held_bytes(self):
        self.asked += 1
        return self.size

    def is_protected(self):
        return self.protected

    def shed(self):
        self.size = 0
        return "a client was closed"


def budget_of(limit, *holders):
    budget = Budget()
    budget.sources.append(lambda: holders)
    budget.set_limit(limit)
    return budget


async def test_the_largest_are_shed_until_the_others_fit(caplog):
    holders = [Held(size * MB) for size in (3, 6, 1, 5)]
    budget = budget_of(8 * MB, *holders)
    budget.note(1)
    assert [one.size // MB for one in holders] == [3, 0, 1, 0]
    assert (budget.used(), budget.shed_count) == (4 * MB, 2)
    assert "a client was closed: it held 6291456 bytes; all clients held 15728640 bytes" in caplog.text
    assert budget.crowded
    await eventually(lambda: not budget.crowded)


async def test_a_client_is_shed_before_it_takes_too_much():
    small, large = Held(MB), Held(4 * MB)
    budget = budget_of(8 * MB, small, large)
    assert budget.reserve(small, 2 * MB)
    assert not budget.reserve(small, 5 * MB)
    assert (small.size, large.size) == (0, 4 * MB)


def test_holders_that_nearly_fit_are_not_counted_for_each_request():
    holder = Held(8 * MB - 1)
    budget = budget_of(8 * MB, holder)
    for _ in range(1024):
        budget.note(1024)
    assert holder.asked == 2


@pytest.mark.parametrize("limit", [0, 100 * MB])
async def test_a_process_near_its_end_sheds_large_holders_whatever_the_limit(limit, caplog):
    ordinary, protected = Held(MB // 2), Held(2 * MB, protected=True)
    budget = budget_of(limit, ordinary, protected)
    budget.resident, budget.most_resident = lambda: 500 * MB, 400 * MB
    budget.check_process()
    assert (ordinary.size, protected.size) == (MB // 2, 0)
    assert "running out of memory" in caplog.text


def test_garbage_is_freed_before_a_client_is_shed():
    holder, garbage = Held(2 * MB), Held(0)
    garbage.size, alive = garbage, weakref.ref(garbage)
    budget = budget_of(0, holder)
    budget.resident, budget.most_resident = lambda: (500 if alive() else 100) * MB, 400 * MB
    gc.collect()  # so that only a full collection frees it
    del garbage
    budget.enforce()
    assert holder.size == 2 * MB


def test_only_small_machines_have_smaller_defaults():
    small, large = MemoryShares(512 * MB), MemoryShares(2048 * MB)
    assert (small.clients, small.scripts, small.memtable, small.trees) == (128 * MB, 64 * MB, 8 * MB, 32 * MB)
    assert (large.clients, large.scripts, large.memtable, large.trees) == (512 * MB, 256 * MB, 32 * MB, 128 * MB)


@pytest.mark.parametrize(("cached", "is_shed"), [(300, False), (50, True)])
async def test_caches_are_emptied_before_a_client_is_shed(cached, is_shed):
    holder, cache = Held(2 * MB), [cached]
    budget = budget_of(0, holder)
    budget.caches.append(cache.clear)
    budget.resident, budget.most_resident = lambda: (500 - cached + sum(cache)) * MB, 400 * MB
    budget.check_process()
    assert (cache, holder.size == 0) == ([], is_shed)
