"""The index of deadlines is exact, and the search for expired items reads only what it deletes."""

import random
from collections.abc import Iterator
from math import ceil
from typing import Any

import pytest

from elastickv.dynamodb_api.items import items, records
from elastickv.dynamodb_api.items.backfill import Backfill
from elastickv.dynamodb_api.items.expiry import Expiry
from elastickv.dynamodb_api.tables import steps, tables
from elastickv.dynamodb_api.tables.tables import Purge
from elastickv.kv.keyspace import prefix_end, u64
from elastickv.thresholds import THRESHOLDS
from tests.dynamodb_api import old_records
from tests.dynamodb_api.definitions import PLAIN, definitions, index
from tests.kit.chores import dynamodb_housekeeping, step_all
from tests.kit.clients.dynamo_store import DynamoStore, N, S
from tests.kit.fakes.store import FakeStore

NOW = 1_700_000_000


@pytest.fixture
def store() -> DynamoStore:
    made = DynamoStore()
    made.call("CreateTable", **PLAIN)
    return made


def switch(store: DynamoStore, *, on: bool = True, table: str = "abc", name: str = "until") -> None:
    store.call("UpdateTimeToLive", TableName=table, TimeToLiveSpecification={"Enabled": on, "AttributeName": name})


def put(store: DynamoStore, numbers: range, deadline: int, text: str = "") -> None:
    for number in numbers:
        store.call("PutItem", TableName="abc", Item={"a": S(str(number)), "until": N(deadline), "text": S(text)})


def finish(store: DynamoStore) -> None:
    backfill, purge = Backfill(), Purge()
    while store.view.run(lambda view: backfill.step(view) + purge.step(view, THRESHOLDS.housekeeping_records)):
        pass


def enable(store: DynamoStore, *, has_index: bool) -> None:
    """Enable time to live. A table gets no index while the disk is full."""
    store.view.full = "" if has_index else "disk full"
    switch(store)
    if has_index:
        finish(store)
    assert tables.table(store.view, "abc").has_all_deadlines is has_index


def count(store: DynamoStore) -> int:
    return tables.counts(store.view, tables.table(store.view, "abc").id)[0]


def check_index(store: DynamoStore, name: str = "abc") -> None:
    table = tables.table(store.view, name)
    expected = set()
    for key, record in items.all_items(store.view, table):
        deadline = float(records.decode(record).get(table.ttl_attribute, {}).get("N", 0))
        if 0 < deadline < 1e11:
            expected.add(table.deadlines + u64(ceil(deadline)) + key.removeprefix(table.prefix))
    assert table.has_all_deadlines
    assert expected
    assert {key for key, _ in store.view.scan(table.deadlines, prefix_end(table.deadlines))} == expected


def random_writes(rng: random.Random) -> Iterator[tuple[str, dict[str, Any]]]:
    values = [N(NOW), N(NOW + 1), N(f"{NOW}.5"), N(-1), N("1e100"), S(str(NOW)), {"M": {"until": N(NOW)}}]
    while True:
        key = {"a": S(str(rng.randrange(20)))}
        item = key | {name: rng.choice(values) for name in ("before", "until", 'x"until') if rng.random() < 0.6}
        put = {"TableName": "abc", "Item": item}
        update = {"TableName": "abc", "Key": key, "ExpressionAttributeNames": {"#u": "until"}}
        assign = update | {"UpdateExpression": "SET #u = :v", "ExpressionAttributeValues": {":v": rng.choice(values)}}
        statement = {"Statement": 'UPDATE abc SET "until" = ? WHERE a = ?', "Parameters": [N(NOW + 9), key["a"]]}
        yield rng.choice(
            [
                ("PutItem", put),
                ("UpdateItem", assign),
                ("UpdateItem", update | {"UpdateExpression": "REMOVE #u"}),
                ("DeleteItem", {"TableName": "abc", "Key": key}),
                ("BatchWriteItem", {"RequestItems": {"abc": [{"PutRequest": {"Item": item}}]}}),
                ("TransactWriteItems", {"TransactItems": [{"Put": put}]}),
                ("BatchExecuteStatement", {"Statements": [statement]}),
            ]
        )


def test_all_writes_keep_the_index_exact(store: DynamoStore) -> None:
    switch(store)
    put(store, range(100, 101), NOW)
    for _, (operation, request) in zip(range(600), random_writes(random.Random(1)), strict=False):
        store.call(operation, **request)
        check_index(store)


def test_the_index_is_filled_in_steps_while_clients_write(store: DynamoStore) -> None:
    put(store, range(40), NOW, "x" * 30_000)
    switch(store)
    created = [{"Create": index("one", "b")}]
    store.call(
        "UpdateTable", TableName="abc", AttributeDefinitions=definitions("b"), GlobalSecondaryIndexUpdates=created
    )
    backfill, writes, taken = Backfill(), random_writes(random.Random(2)), 0
    while store.view.run(backfill.step):
        taken += 1
        operation, request = next(writes)
        store.call(operation, **request)
    assert taken > 10
    check_index(store)


def test_time_to_live_can_be_enabled_during_a_restore(store: DynamoStore) -> None:
    switch(store)
    put(store, range(20), NOW, "x" * 30_000)
    arn = store.call("CreateBackup", TableName="abc", BackupName="one")["BackupDetails"]["BackupArn"]
    store.call("RestoreTableFromBackup", TargetTableName="new", BackupArn=arn)
    table = tables.described_table(store.view, "new")
    assert table.restoring
    assert not table.deadlines
    switch(store, table="new")
    finish(store)
    check_index(store, "new")


def test_the_index_is_removed_with_the_setting_and_with_the_table(store: DynamoStore) -> None:
    def stored() -> int:
        finish(store)
        return len(list(store.view.scan(tables.DATA, prefix_end(tables.DATA))))

    put(store, range(5), NOW)
    switch(store)
    assert stored() == 10
    switch(store, on=False)
    assert stored() == 5
    switch(store, name="other")
    assert stored() == 5
    switch(store, on=False, name="other")
    switch(store)
    store.call("CreateBackup", TableName="abc", BackupName="one")
    store.call("DeleteTable", TableName="abc")
    assert stored() == 5, "the items of the backup"


def test_only_expired_items_are_read(store: DynamoStore, monkeypatch: pytest.MonkeyPatch) -> None:
    switch(store)
    put(store, range(300), NOW + 1)
    put(store, range(3), NOW)
    read: list[object] = []
    portion = steps.read_batch

    def counting(*arguments: Any) -> Any:
        found = portion(*arguments)
        read.extend(found[0])
        return found

    monkeypatch.setattr(steps, "read_batch", counting)
    assert store.view.run(lambda view: Expiry().step(view, THRESHOLDS.housekeeping_records))
    assert (len(read), count(store)) == (3, 297)


@pytest.mark.parametrize("has_index", [False, True])
def test_a_step_deletes_few_large_items(store: DynamoStore, has_index: bool) -> None:
    put(store, range(5), NOW, "x" * 300_000)
    enable(store, has_index=has_index)
    expiry = Expiry()
    for left in (3, 1, 0):
        store.view.run(lambda view: expiry.step(view, THRESHOLDS.housekeeping_records))
        assert count(store) == left


def test_items_expire_on_a_full_disk_without_an_index(store: DynamoStore) -> None:
    put(store, range(5), NOW)
    store.view.full = "disk full"
    switch(store)
    store.view.run(lambda view: Expiry().step(view, THRESHOLDS.housekeeping_records))
    assert count(store) == 0


@pytest.mark.parametrize(("shape", "left"), [("KEYS_ONLY", 2), ("NEW_IMAGE", 2), ("OLD_IMAGE", 5)])
def test_items_expire_on_a_full_disk_if_their_stream_records_are_smaller(store, shape: str, left: int) -> None:
    store.call("UpdateTable", TableName="abc", StreamSpecification={"StreamEnabled": True, "StreamViewType": shape})
    switch(store)
    put(store, range(2), NOW - 1)
    put(store, range(2, 5), NOW, "x" * 1000)
    store.view.full, store.view.reserve_is_low = "disk full", True
    store.view.run(lambda view: Expiry().step(view, THRESHOLDS.housekeeping_records))
    assert count(store) == left
    check_index(store)


def serving(store: DynamoStore) -> FakeStore:
    server = FakeStore()
    server.engine.data |= store.view.dump()
    server.view.full = store.view.full
    return server


@pytest.mark.parametrize("has_index", [False, True])
async def test_deletion_does_not_wait_between_steps(store: DynamoStore, has_index: bool) -> None:
    put(store, range(THRESHOLDS.housekeeping_records + 1), NOW)
    enable(store, has_index=has_index)
    house, scheduler = dynamodb_housekeeping(serving(store))
    while await step_all(scheduler):
        pass
    assert house.expiry.expired == THRESHOLDS.housekeeping_records + 1


async def test_a_full_disk_has_a_slow_scan_and_gets_the_index_when_there_is_room(store: DynamoStore) -> None:
    put(store, range(8), NOW + 1, "x" * 300_000)
    enable(store, has_index=False)
    server = serving(store)
    house, scheduler = dynamodb_housekeeping(server)
    assert not await step_all(scheduler)
    assert house.expiry.searching
    assert house.expiry._reached, "the step has ended after a megabyte"
    assert not tables.table(server.view, "abc").deadlines
    server.view.full = ""
    while await step_all(scheduler):
        pass
    assert tables.table(server.view, "abc").has_all_deadlines


@pytest.mark.parametrize("full", ["", "disk full"])
async def test_the_items_of_a_table_of_format_1_expire(full: str) -> None:
    store = DynamoStore()
    store.view.run(lambda view: old_records.restore(view, "time to live of format 1"))
    assert not tables.table(store.view, "abc").deadlines
    put(store, range(1), NOW)
    store.view.full = full
    server = serving(store)
    house, scheduler = dynamodb_housekeeping(server)
    for expired in (2, 3, 4):
        while await step_all(scheduler):
            pass
        assert house.expiry.expired == expired
        server.clock.jump_wall(1000)
    assert tables.table(server.view, "abc").has_all_deadlines is (not full)
