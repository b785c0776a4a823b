import pytest

from elastickv.dynamodb_api.tables import tables
from elastickv.errors import Fault, KvError
from elastickv.kv.free_space import Left
from elastickv.kv.views.view import View
from elastickv.thresholds import THRESHOLDS
from tests.dynamodb_api.definitions import PLAIN, definitions, index
from tests.kit.chores import dynamodb_housekeeping, step_all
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
    house, scheduler = dynamodb_housekeeping(store, idle_seconds=0.01)
    scheduler.start()
    await pass_time(0.05)
    assert store.executions == 0
    store.serving = True
    house.reset()
    await eventually(lambda: left(store) == 0)
    await scheduler.stop()


@pytest.mark.parametrize("fault", [Fault.NOT_LEADER, Fault.DISK_FULL, Fault.INTERNAL])
async def test_the_work_is_repeated_after_a_failure(fault: Fault, caplog: pytest.LogCaptureFixture) -> None:
    store = FakeStore()
    store.run(lambda view: drop(view, 10))
    store.fault = KvError(fault)
    _, scheduler = dynamodb_housekeeping(store, idle_seconds=0.01)
    scheduler.start()
    await eventually(lambda: left(store) == 0)
    await scheduler.stop()
    assert bool(caplog.records) is (fault is Fault.INTERNAL)


async def test_a_step_processes_a_thousand_records() -> None:
    store = FakeStore()
    store.run(lambda view: drop(view, THRESHOLDS.housekeeping_records + 5))
    _, scheduler = dynamodb_housekeeping(store)
    assert await step_all(scheduler)
    assert left(store) == 5
    while await step_all(scheduler):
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
    _, scheduler = dynamodb_housekeeping(server)
    server.view.full = "disk full"
    while await step_all(scheduler):
        pass
    server.view.full, server.view.room.memory = "", lambda: Left(0, 100)
    while await step_all(scheduler):
        pass
    assert server.run(lambda view: tables.table(view, "abc")).indexes["one"].status == "CREATING"
    server.view.room.memory = lambda: Left(-1, 100)  # Redis is refused anyway, and DynamoDB's writes are not
    while await step_all(scheduler):
        pass
    assert server.run(lambda view: tables.table(view, "abc")).indexes["one"].status == "ACTIVE"


async def test_an_unchanged_catalog_is_not_scanned_again(monkeypatch: pytest.MonkeyPatch) -> None:
    store = FakeStore()
    house, scheduler = dynamodb_housekeeping(store)
    while await step_all(scheduler):
        pass

    def walk(*arguments: object, **options: object) -> None:
        raise AssertionError("unexpected scan")

    with monkeypatch.context() as patched:
        patched.setattr(View, "scan", walk)
        for chore in scheduler.chores:
            if chore.name not in ("dynamodb_streams", "dynamodb_versions"):  # trimming needs a scan
                assert await chore.step() > 0
    store.run(lambda view: drop(view, 10))
    assert await step_all(scheduler)
    assert left(store) == 0
    house.reset()
    assert not await step_all(scheduler), "a new leader checks again and finds nothing"
