"""The rule for waits that do not help, on a disk whose pages leave the cache as soon as they are read."""

from contextlib import closing, suppress

import pytest

from elastickv.kv.disk_waits import DiskWaits
from elastickv.kv.interruptions import Cold, TooLong
from elastickv.kv.last_known import LastKnown
from elastickv.thresholds import THRESHOLDS
from tests.kit.eventually import eventually
from tests.kit.fakes.slow_disk import SlowDisk
from tests.kit.fakes.store import FakeStore

KEYS = [b"k%d" % number for number in range(10)]


@pytest.fixture
def store():
    THRESHOLDS.disk_waits = 3
    store = FakeStore()
    store.engine.data.update(dict.fromkeys(KEYS, b"value"))
    return store


@pytest.fixture
async def disk(store):
    with closing(SlowDisk(store)) as disk:
        disk.evict()
        yield disk


async def count_waits(store, waits, after_wait=lambda: None):
    for count in range(100):
        with suppress(Cold):
            assert waits.attempt(lambda: [store.view.get(key) for key in KEYS]) == [b"value"] * len(KEYS)
            return count
        await waits.wait()
        after_wait()
    raise AssertionError("the work does not end")


async def test_waits_for_new_records_are_not_in_vain(store, disk):
    assert await count_waits(store, DiskWaits(store.view)) == len(KEYS)
    assert disk.blocking == []


async def test_work_that_has_a_job_becomes_that_job(store, disk):
    with pytest.raises(TooLong):
        await count_waits(store, DiskWaits(store.view, has_job=True))
    assert (disk.loaded, disk.blocking) == (KEYS[:3], [])


async def test_a_write_becomes_a_job_only_if_its_records_do_not_stay(store, disk):
    assert await count_waits(store, DiskWaits(store.view, has_job=True, job_writes=True)) == len(KEYS)
    disk.evict()
    with pytest.raises(TooLong):
        await count_waits(store, DiskWaits(store.view, has_job=True, job_writes=True), disk.evict)
    assert disk.blocking == []


async def test_other_work_reads_on_the_event_loop_until_it_has_got_on(store, disk):
    waits = DiskWaits(store.view)
    assert await count_waits(store, waits, disk.evict) == 4
    assert disk.blocking == KEYS
    for _ in range(3):
        assert waits.is_exhausted
        waits.note_progress()
    assert not waits.is_exhausted


async def test_progress_begins_the_count_again(store, disk):
    waits = DiskWaits(store.view)
    for _ in range(10):
        with pytest.raises(Cold):
            waits.attempt(lambda: store.view.get(KEYS[0]))
        await waits.wait()
        disk.evict()
        waits.note_progress()


async def test_a_figure_is_given_up(store, disk):
    def read():
        disk.evict()
        return store.view.get(KEYS[0])

    assert LastKnown(store.view, lambda: 0).get("figure", read) is None
    await eventually(lambda: not disk.fetcher.waiting)
    assert (len(disk.loaded), disk.blocking) == (4, [])


async def test_a_fetch_gives_up_a_page_that_does_not_stay(store, disk):
    disk.load = lambda offset, size: disk.loaded.append(offset)
    await store.view.cold.wait_for(store.view.flushed, [KEYS[0]])
    assert len(disk.loaded) == 4
