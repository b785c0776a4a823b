import asyncio

import pytest

from elastickv.dynamodb_api.housekeeping import Housekeeping
from elastickv.dynamodb_api.tables import tables
from elastickv.errors import Fault, KvError
from elastickv.kv.view import View
from elastickv.thresholds import THRESHOLDS
from tests.dynamodb_api.definitions import PLAIN, definitions, index
from tests.kit.clients.dynamo_store import DynamoStore, S
from tests.kit.event_loop import pass_time
from tests.kit.eventually import eventually
from tests.kit.fakes.store import FakeStore


def drop(view: View, entries: int) -> None:
    for number in range(entries):
        view.put(tables.data_prefix(7) + number.to_bytes(4), b"x")
    tables.drop(view, 7)


def left(store: FakeStore) -> int:
    return sum(key.startswith(tables.DATA) for key in store.engine.data)


async def test_only_the_leader_works() -> None:
    store = FakeStore()
    store.run(lambda view: drop(view, 2500))
    store.serving = False
    task = asyncio.create_task(Housekeeping(store, idle_seconds=0.01).run())
    await pass_time(0.05)
    assert store.executions == 0
    store.serving = True
    await eventually(lambda: left(store) == 0)
    task.cancel()


@pytest.mark.parametrize("fault", [Fault.NOT_LEADER, Fault.DISK_FULL, Fault.INTERNAL])
async def test_the_work_is_repeated_after_a_failure(fault: Fault, caplog: pytest.LogCaptureFixture) -> None:
    store = FakeStore()
    store.run(lambda view: drop(view, 10))
    store.fault = KvError(fault)
    task = asyncio.create_task(Housekeeping(store, idle_seconds=0.01).run())
    await eventually(lambda: left(store) == 0)
    task.cancel()
    assert bool(caplog.records) is (fault is Fault.INTERNAL)


async def test_a_step_processes_a_thousand_records() -> None:
    store = FakeStore()
    store.run(lambda view: drop(view, THRESHOLDS.housekeeping_records + 5))
    house = Housekeeping(store)
    assert await house.round()
    assert left(store) == 5
    while await house.round():
        pass
    assert left(store) == 0
    assert not [key for key in store.engine.data if key.startswith(tables.PURGE)]


async def test_an_index_is_filled_when_there_is_disk_space_again() -> None:
    store = DynamoStore()
    store.call("CreateTable", **PLAIN)
    for number in range(THRESHOLDS.filled_items + 1):
        store.call("PutItem", TableName="abc", Item={"a": S(str(number)), "b": S("v")})
    store.call(
        "UpdateTable",
        TableName="abc",
        AttributeDefinitions=definitions("b"),
        GlobalSecondaryIndexUpdates=[{"Create": index("one", "b")}],
    )
    server = FakeStore()
    server.engine.data |= store.view.dump()
    house = Housekeeping(server)
    server.view.full = "disk full"
    while await house.round():
        pass
    server.view.full = ""
    while await house.round():
        pass
    assert server.run(lambda view: tables.table(view, "abc")).indexes["one"].status == "ACTIVE"


async def test_an_unchanged_catalog_is_not_scanned_again(monkeypatch: pytest.MonkeyPatch) -> None:
    store = FakeStore()
    house = Housekeeping(store)
    while await house.round():
        pass

    def walk(*arguments: object, **options: object) -> None:
        raise AssertionError("unexpected scan")

    with monkeypatch.context() as patched:
        patched.setattr(View, "scan", walk)
        house._expire_at = 0.0
        house._trim_at = 1e18  # trimming streams needs a scan
        assert not await house.round()
    store.run(lambda view: drop(view, 10))
    assert await house.round()
    assert left(store) == 0
    house.reset()
    assert not await house.round(), "a new leader checks again and finds nothing"
