"""The figures about reads from the disk, and figures that must not wait for it."""

from contextlib import closing
from functools import partial

import pytest

from elastickv.app.disk_reads import DiskReads
from elastickv.kv.last_known import MAX_AGE_SECONDS, LastKnown
from tests.kit.eventually import eventually
from tests.kit.fakes.slow_disk import SlowDisk
from tests.kit.fakes.store import FakeStore


class Clock:
    seconds = 0.0

    def __call__(self):
        return self.seconds


@pytest.fixture
async def store():
    store = FakeStore()
    store.engine.data.update({b"first": b"second", b"second": b"old"})
    return store


@pytest.fixture
async def disk(store):
    with closing(SlowDisk(store)) as disk:
        yield disk
        assert disk.blocking == []


async def test_the_metrics_show_a_read_while_it_lasts_and_afterwards(store, disk):
    def values():
        points = DiskReads(store.view.cold, Clock(), 1).points()
        return {point.metric.name.removeprefix("elastickv_storage_"): point.value for point in points}

    disk.evict()
    with disk.held():
        disk.fetcher.start(store.view.flushed, [b"first", b"second"], lambda: None)
        await disk.until_reading(2)
        assert [values()[name] for name in ("cold", "read_waiters", "reads_in_progress", "reads_total")] == [1, 1, 2, 0]
    await eventually(lambda: not values()["read_waiters"])
    assert (values()["reads_total"], values()["read_bytes_total"], values()["read_wait_seconds"].count) == (2, 2, 1)


@pytest.mark.parametrize(
    ("waiters_by_minute", "recent", "lasting"),
    [([0.5] * 10, 0.5, 0.5), ([50] * 9, 1, 0), ([50] * 8 + [0, 50], 1, 0), ([0] + [50] * 10, 1, 1)],
)
async def test_only_waits_in_each_of_ten_minutes_are_lasting(store, disk, waiters_by_minute, recent, lasting):
    clock = Clock()
    reads = DiskReads(store.view.cold, clock, 1)
    for waiters in waiters_by_minute:
        for _ in range(120):
            clock.seconds += 0.5
            disk.fetcher.waits.observe(int(waiters * 0.5e9))
            disk.fetcher.loaders.reads += 100
            reads.sample()
    figures = reads.figures()
    assert (figures["disk_wait_share"], figures["lasting_disk_wait_share"]) == (recent, lasting)
    assert figures["disk_reads_per_second"] == 200


async def test_the_last_value_stands_in_while_a_newer_one_is_read(store, disk):
    view, clock = store.view, Clock()
    figure = partial(LastKnown(view, clock).get, "figure", lambda: view.get(view.get(b"first")))
    assert figure() == b"old"
    store.engine.data[b"second"] = b"new"
    disk.evict()
    with disk.held():
        assert [figure(), figure()] == [b"old", b"old"]
        assert disk.fetcher.waiting == 1
        clock.seconds += MAX_AGE_SECONDS + 1
        assert figure() is None
    await eventually(lambda: not disk.fetcher.waiting)
    disk.evict()
    assert figure() == b"new"
