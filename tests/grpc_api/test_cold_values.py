"""Calls and the purge, when their records are not in the page cache."""

import asyncio
from contextlib import asynccontextmanager
from functools import partial
from unittest.mock import Mock

import grpc
import pytest

from elastickv.grpc_api.raw_purge import RawPurge
from elastickv.kv.background.scheduler import Scheduler
from elastickv.kv.long_requests.jobs import Jobs
from elastickv.kv.raw_kv import transactions
from elastickv.kv.raw_kv import versions as raw
from elastickv.relay.frames import GRPC
from elastickv.thresholds import THRESHOLDS
from tests.kit.clusters.grpc_node import follower_of, grpc_node, refused
from tests.kit.eventually import eventually
from tests.kit.fakes.slow_disk import SlowDisk
from tests.kit.fakes.store import FakeStore

KEYS = [b"%02d" % number for number in range(20)]
MUTATIONS = [{"key": key, "value": b"new"} for key in KEYS]


def filled_store():
    """Return a store with three versions of each key, of which the last is large, and the timestamps of the rounds."""
    store = FakeStore()
    stamps = []
    for value in (b"first", b"second", b"x" * 2000):
        stamps.append([store.run(partial(raw.put, key=key, value=value + key)) for key in KEYS][-1])
    return store, stamps


@asynccontextmanager
async def slow_disk(store):
    disk = SlowDisk(store)
    try:
        yield disk
        assert disk.blocking == []
    finally:
        disk.close()


@asynccontextmanager
async def entrance(store, relayed, **options):
    """Yield the node that clients call, which is the leader or a follower, and the leader."""
    async with grpc_node(store=store, **options) as leader:
        if not relayed:
            yield leader, leader
            return
        async with follower_of(leader, request_timeout=60) as node:
            yield node, leader


def calls(stamps):
    start_ts = stamps[-1]
    return [
        *[("RawKV/RawGet", {"key": KEYS[3], "ts": ts}) for ts in (0, *stamps)],
        *[("RawKV/RawScanAt", {"limit": 15, "ts": ts}) for ts in (0, *stamps)],
        ("RawKV/RawScanAt", {"limit": 100, "reverse": True}),
        ("RawKV/RawScanAt", {"limit": 100, "keys_only": True, "start_key": KEYS[5]}),
        ("TransactionalKV/PreWrite", {"start_ts": start_ts, "mutations": MUTATIONS}),
        ("TransactionalKV/PreWrite", {"start_ts": start_ts - 1, "mutations": MUTATIONS[:3]}),
        ("TransactionalKV/Rollback", {"start_ts": start_ts - 1}),
        ("TransactionalKV/Commit", {"start_ts": start_ts}),
        ("RawKV/RawPut", {"key": KEYS[0], "value": b"put"}),
        ("RawKV/RawDelete", {"key": KEYS[1]}),
        ("RawKV/RawBatchWrite", {"mutations": [*MUTATIONS[:2], *({"key": key, "delete": True} for key in KEYS[9:])]}),
        *[("RawKV/RawBatchGet", {"keys": KEYS, "ts": ts}) for ts in (0, *stamps)],
        *[("TransactionalKV/Scan", {"limit": 100, "ts": ts}) for ts in (0, *stamps)],
    ]


def without_timestamps(response):
    return [(field.name, value) for field, value in response.ListFields() if not field.name.endswith(("_ts", "index"))]


@pytest.mark.parametrize("relayed", [False, True])
@pytest.mark.parametrize("slice_ns", [THRESHOLDS.slice_ns, 0])
async def test_answers_are_the_same_cold_and_warm(relayed, slice_ns, monkeypatch):
    (store, stamps), (warm_store, _) = filled_store(), filled_store()
    async with grpc_node(store=warm_store) as warm:
        expected = [await warm.call(method, **fields) for method, fields in calls(stamps)]
    monkeypatch.setattr(THRESHOLDS, "slice_ns", slice_ns)
    async with slow_disk(store) as disk, entrance(store, relayed) as (node, _):
        for (method, fields), response in zip(calls(stamps), expected, strict=True):
            disk.evict(lambda key: False)
            assert without_timestamps(await node.call(method, **fields)) == without_timestamps(response)
    assert len(store.engine.data) == len(warm_store.engine.data)


@pytest.mark.parametrize("relayed", [False, True])
@pytest.mark.parametrize("scans", [False, True])
async def test_the_records_of_a_call_are_fetched_together_and_others_go_on(relayed, scans):
    store, stamps = filled_store()
    method, fields = calls(stamps)[4 if scans else 10]
    async with slow_disk(store) as disk, entrance(store, relayed) as (node, _):
        disk.evict(lambda key: not key.startswith(raw.VERSION if scans else raw.CURRENT))
        with disk.held():
            call = asyncio.create_task(node.call(method, **fields))
            await disk.until_reading(4)
            await node.call("RawKV/RawPut", key=b"hot", value=b"1")
            assert (await node.call("RawKV/RawGet", key=b"hot")).value == b"1"
            assert not call.done()
        await call
        assert disk.fetcher.waits.count == 1


@pytest.mark.parametrize(
    ("method", "fields", "waits"), [("RawBatchGet", {"keys": KEYS}, 2), ("RawBatchWrite", {"mutations": MUTATIONS}, 1)]
)
async def test_a_batch_waits_once_for_its_records_and_once_for_large_values(method, fields, waits):
    store, _ = filled_store()
    async with slow_disk(store) as disk, grpc_node(store=store) as node:
        disk.evict(lambda key: False)
        await node.call(f"RawKV/{method}", **fields)
        assert disk.fetcher.waits.count == waits


@pytest.mark.parametrize("end", ["Commit", "Rollback"])
async def test_the_largest_transaction_waits_a_few_times_and_never_on_the_event_loop(end):
    store, keys = FakeStore(), [b"%04d" % number for number in range(transactions.MAX_KEYS)]
    store.run(partial(transactions.write_batch, mutations=dict.fromkeys(keys, b"x" * 2000)))
    store.run(partial(transactions.write_batch, mutations=dict.fromkeys(keys[::2])))
    start_ts = store.run(lambda view: view.timestamp())
    async with slow_disk(store) as disk, grpc_node(store=store) as node:
        disk.evict(lambda key: False)
        mutations = [{"key": key, "value": b"new"} for key in keys]
        assert not (await node.call("TransactionalKV/PreWrite", start_ts=start_ts, mutations=mutations)).errors
        disk.evict(lambda key: False)
        assert (await node.call(f"TransactionalKV/{end}", start_ts=start_ts)).success
        assert disk.fetcher.waits.count <= 20


@pytest.mark.parametrize("relayed", [False, True])
async def test_the_reads_of_a_caller_that_has_left_are_dropped(relayed):
    store, _ = filled_store()
    async with slow_disk(store) as disk, entrance(store, relayed) as (node, leader):
        disk.evict()
        with disk.held():
            call = asyncio.create_task(node.call("RawKV/RawScanAt", limit=100))
            await disk.until_reading()
            call.cancel()
            leader.relay.server.stop()
            await eventually(lambda: not disk.fetcher.waiting, timeout=1)


async def test_the_leader_drops_a_waiting_write_that_its_follower_has_given_up():
    store, _ = filled_store()
    before = dict(store.engine.data)
    async with slow_disk(store) as disk, entrance(store, relayed=True) as (node, _):
        disk.evict()
        with disk.held():
            call = asyncio.create_task(node.call("RawKV/RawPut", key=KEYS[0]))
            await disk.until_reading()
            call.cancel()
            await eventually(lambda: not disk.fetcher.waiting, timeout=1)
        await node.call("RawKV/RawGet", key=KEYS[0])
    assert store.engine.data == before


@pytest.mark.parametrize("relayed", [False, True])
async def test_a_write_that_the_disk_delays_too_long_is_refused_without_an_effect(relayed):
    store, _ = filled_store()
    before = dict(store.engine.data)
    async with slow_disk(store) as disk, entrance(store, relayed, request_timeout=0.02) as (node, _):
        disk.evict()
        with disk.held():
            error = await refused(node.call("RawKV/RawPut", timeout=None, key=KEYS[0]))
    assert error.code() is grpc.StatusCode.RESOURCE_EXHAUSTED
    assert "the disk did not deliver" in error.details()
    assert store.engine.data == before


@pytest.mark.parametrize("relayed", [False, True])
async def test_a_write_waits_for_its_turn_and_then_for_the_disk(relayed, monkeypatch):
    store, _ = filled_store()
    async with slow_disk(store) as disk, entrance(store, relayed) as (node, leader):
        disk.evict()
        monkeypatch.setattr(Scheduler, "writes_wait", True)
        call = asyncio.create_task(node.call("RawKV/RawPut", key=KEYS[0], value=b"late"))
        calls = leader.relay.server.services[GRPC]
        await eventually(lambda: calls._writes_may_go_on._waiters)
        assert disk.fetcher.waits.count == 0
        monkeypatch.undo()
        leader.server.scheduler.on_writes_wait()
        assert (await call).success
        assert disk.fetcher.waits.count == 1
        assert (await node.call("RawKV/RawGet", key=KEYS[0])).value == b"late"


async def test_an_internal_error_after_a_wait_ends_a_forwarded_call(monkeypatch, caplog):
    store, _ = filled_store()
    async with slow_disk(store) as disk, entrance(store, relayed=True) as (node, leader):
        disk.evict()
        with disk.held():
            call = asyncio.create_task(node.call("RawKV/RawPut", key=KEYS[0]))
            await disk.until_reading()
            monkeypatch.setattr(transactions, "admit_write", Mock(side_effect=ZeroDivisionError))
        assert "internal error at the leader" in (await refused(call)).details()
        await eventually(lambda: not leader.relay.server.services[GRPC]._tasks)
    assert "ZeroDivisionError" in caplog.text


async def test_a_scan_ends_its_steps_by_time_even_if_the_last_write_is_older_than_the_history(monkeypatch):
    store, _ = filled_store()
    store.clock.advance(86_400)
    monkeypatch.setattr(THRESHOLDS, "slice_ns", 0)
    async with grpc_node(store=store) as node:
        before = store.executions
        assert [pair.key for pair in (await node.call("RawKV/RawScanAt", limit=100)).kv] == KEYS
        assert store.executions - before >= len(KEYS)


async def test_tasks_that_wait_for_a_turn_do_not_all_get_the_same_one(monkeypatch):
    monkeypatch.setattr(THRESHOLDS, "turn_ns", 0)
    store = FakeStore()
    worked_when_over = []

    async def work():
        await store.turns.take()
        worked_when_over.append(store.turns.is_over)
        store.turns.worked_until(store.clock.stopwatch_ns())

    await asyncio.gather(*[work() for _ in range(10)])
    assert worked_when_over == [False] * 10


@pytest.mark.parametrize("step_ns", [THRESHOLDS.background_step_ns, 0])
async def test_the_purge_finishes_when_its_steps_are_cut_short(step_ns, monkeypatch):
    monkeypatch.setattr(THRESHOLDS, "background_step_ns", step_ns)
    store, _ = filled_store()
    store.run(partial(raw.delete, key=KEYS[0]))
    for key in KEYS[1:5]:
        store.run(lambda view, key=key: transactions.prewrite(view, view.timestamp(), {key: b"v"}, 1000, 60_000))
    store.clock.jump_wall(60_001 + transactions.GRACE_MS)
    scheduler = Scheduler(store, Jobs(store, store.clock))
    RawPurge(store, scheduler, retention_seconds=60)
    async with slow_disk(store) as disk:
        disk.evict(lambda key: False)
        while not await scheduler._step(scheduler.chores[0]):
            pass
    kinds = [key[:1] for key in store.engine.data if key not in (raw.HORIZON, transactions.HORIZON)]
    assert sorted(kinds) == [raw.VERSION] * 19 + [raw.CURRENT] * 19
