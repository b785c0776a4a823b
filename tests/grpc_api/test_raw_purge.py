from functools import partial

import pytest

from elastickv.errors import Fault, KvError
from elastickv.grpc_api.raw_purge import RawPurge
from elastickv.kv.background.scheduler import Scheduler
from elastickv.kv.free_space import Left
from elastickv.kv.long_requests.jobs import Jobs
from elastickv.kv.raw_kv import transactions
from elastickv.kv.raw_kv import versions as raw
from tests.kit.event_loop import pass_time
from tests.kit.fakes.clock import ManualClock
from tests.kit.fakes.store import FakeStore


def versions(store: FakeStore) -> int:
    return sum(key[:1] == raw.VERSION for key in store.engine.data)


async def run(store, **options):
    scheduler = Scheduler(store, Jobs(store, store.clock))
    RawPurge(store, scheduler, retention_seconds=60, **options)
    scheduler.start()
    await pass_time(50)
    await scheduler.stop()


@pytest.fixture
def clock() -> ManualClock:
    return ManualClock()


@pytest.fixture
def store(clock: ManualClock) -> FakeStore:
    store = FakeStore(clock)
    for number in range(10):
        store.run(partial(raw.put, key=b"k", value=b"%d" % number))
    return store


async def test_old_versions_are_purged_in_small_steps(store: FakeStore, clock: ManualClock) -> None:
    await run(store, step=4, idle_seconds=100)
    assert versions(store) == 9
    clock.advance(61)
    before = store.executions
    await run(store, step=4, idle_seconds=100)
    assert versions(store) == 0
    assert store.executions - before == 3
    assert raw.get(store.view, b"k") == b"9"


@pytest.mark.parametrize("limit", ["disk", "maxmemory"])
async def test_history_is_given_up_before_writes_are_refused(store: FakeStore, clock: ManualClock, limit: str) -> None:
    room, kept = store.view.room, []
    clock.advance(10)
    store.run(partial(raw.put, key=b"k", value=b"new"))
    clock.advance(3)
    for left in (Left(100, 100), Left(-1, 100, can_evict=True), Left(99, 100), Left(50, 100)):
        room.disk, room.memory = (left, Left) if limit == "disk" else (Left(), lambda left=left: left)
        room.notice()
        await run(store)
        kept.append(versions(store))
    assert kept == [10, 10, 1, 0]
    assert raw.get(store.view, b"k") == b"new"


async def test_history_that_takes_hardly_any_space_is_kept(store: FakeStore, clock: ManualClock) -> None:
    def read(ts: int) -> None:
        raw.check_timestamp(store.view, ts, 60_000)

    first_ts = store.run(partial(raw.put, key=b"k", value=b"x" * 1000))
    store.view.room.disk = Left(0, 16_000)
    store.view.room.notice()
    clock.advance(1)
    await run(store, step=4)
    assert versions(store) >= 10
    read(first_ts)
    for _ in range(2):
        store.run(partial(raw.put, key=b"k", value=b"x" * 1000))
    clock.advance(1)
    await run(store, step=4)
    with pytest.raises(KvError, match="cut for lack of space"):
        read(first_ts)


async def test_abandoned_transactions_are_purged(store: FakeStore, clock: ManualClock) -> None:
    store.run(lambda view: transactions.prewrite(view, view.timestamp(), {b"k": b"v"}, 1000, 60_000))
    clock.jump_wall(60_001 + transactions.GRACE_MS)
    await run(store)
    assert set(store.engine.data) == {raw.CURRENT + b"k", raw.HORIZON, transactions.HORIZON}


async def test_only_the_leader_purges(store: FakeStore, clock: ManualClock) -> None:
    clock.advance(3600)
    store.serving = False
    await run(store)
    assert store.executions == 0


@pytest.mark.parametrize(("error", "logged"), [(KvError(Fault.NOT_LEADER), False), (KvError(Fault.INTERNAL), True)])
async def test_the_purge_continues_after_a_failure(
    store: FakeStore, clock: ManualClock, error: KvError, logged: bool, caplog: pytest.LogCaptureFixture
) -> None:
    clock.advance(3600)
    store.fault = error
    await run(store)
    assert versions(store) == 0
    assert bool(caplog.records) == logged
