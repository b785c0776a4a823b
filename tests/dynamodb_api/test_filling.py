"""Indexes, restored tables and TTL indexes are filled in turns, across changes of the leader, and visibly."""

import pytest

from elastickv.dynamodb_api.items.backfill import Backfill
from elastickv.dynamodb_api.tables import steps, tables
from elastickv.kv.background.chores import NoRoom
from elastickv.kv.keyspace import prefix_end
from elastickv.long_work import LongWork
from elastickv.thresholds import THRESHOLDS
from tests.dynamodb_api import old_records
from tests.dynamodb_api.definitions import PLAIN, definitions, index
from tests.dynamodb_api.long_requests import Node
from tests.kit.clients.dynamo_store import DynamoStore, N, S


def create(store, name, count):
    store.call("CreateTable", **PLAIN | {"TableName": name})
    for number in range(count):
        store.call("PutItem", TableName=name, Item={"a": S(f"{number:05}"), "g": S("g"), "t": N(2_000_000_000)})


def add_index(store, name):
    updates = [{"Create": index("by_g", "g")}]
    store.call(
        "UpdateTable", TableName=name, AttributeDefinitions=definitions("g"), GlobalSecondaryIndexUpdates=updates
    )


def delete_index(store, name):
    store.call("UpdateTable", TableName=name, GlobalSecondaryIndexUpdates=[{"Delete": {"IndexName": "by_g"}}])


def restore(store, name):
    backup = store.call("CreateBackup", TableName=name, BackupName="backup")["BackupDetails"]["BackupArn"]
    store.call("PutItem", TableName=name, Item={"a": S("00001"), "later": S("than the backup")})
    store.call("RestoreTableFromBackup", BackupArn=backup, TargetTableName=f"{name}-copy")


def enable_ttl(store, name, enabled=True):
    store.call("UpdateTimeToLive", TableName=name, TimeToLiveSpecification={"Enabled": enabled, "AttributeName": "t"})


FILLINGS = {
    "index by_g of table abc": (add_index, lambda view: table(view).indexes["by_g"].prefix),
    "restored table abc-copy": (restore, lambda view: table(view, "abc-copy").prefix),
    "TTL index of table abc": (enable_ttl, lambda view: table(view).deadlines),
}
"""What begins each filling, and the prefix of the records that it adds."""


def table(view, name="abc"):
    return tables.find(view, name)


def count_records(store, prefix):
    return store.view.run(lambda view: len(list(view.scan(prefix, prefix_end(prefix)))))


def items_read(monkeypatch):
    """Return a list that gets each item that a step has read."""
    read, work_through = [], steps.work_through

    def noting(view, pairs, *arguments):
        read.extend(pairs)
        return work_through(view, pairs, *arguments)

    monkeypatch.setattr(steps, "work_through", noting)
    return read


def finish(store, backfill):
    while store.view.run(backfill.step):
        pass


@pytest.fixture
def store():
    return DynamoStore()


@pytest.mark.parametrize("name", FILLINGS)
def test_a_new_leader_reads_no_item_again(store, name, monkeypatch):
    begin, prefix_of = FILLINGS[name]
    create(store, "abc", 3000)
    read = items_read(monkeypatch)
    begin(store, "abc")
    for _ in range(3):
        store.view.run(Backfill().step)
    assert (count_records(store, tables.POSITIONS), len(read) > 1500) == (1, True)
    finish(store, Backfill())
    assert len(read) == count_records(store, store.view.run(prefix_of)) == 3000
    assert count_records(store, tables.POSITIONS) == 0


@pytest.mark.parametrize("name", FILLINGS)
def test_a_filling_of_format_6_has_no_position_and_begins_again(store, name, monkeypatch):
    _, prefix_of = FILLINGS[name]
    store.view.run(lambda view: old_records.restore(view, f"{name} in format 6"))
    prefix, read = store.view.run(prefix_of), items_read(monkeypatch)
    assert (count_records(store, prefix), count_records(store, tables.POSITIONS)) == (2, 0)
    THRESHOLDS.filled_items = 2
    finish(store, Backfill())
    assert (len(read), count_records(store, prefix), count_records(store, tables.POSITIONS)) == (6, 6, 0)
    for one in tables.all_tables(store.view):
        assert {tables.counts(store.view, owner.id)[0] for owner in (one, *one.indexes.values())} == {6}


@pytest.mark.parametrize(
    ("begin", "end"),
    [
        (add_index, lambda store: delete_index(store, "abc")),
        (restore, lambda store: store.call("DeleteTable", TableName="abc-copy")),
        (enable_ttl, lambda store: enable_ttl(store, "abc", False)),
        (enable_ttl, lambda store: store.call("DeleteTable", TableName="abc")),
    ],
)
def test_a_filling_that_is_given_up_leaves_nothing(store, begin, end):
    THRESHOLDS.filled_items, long_work = 5, LongWork()
    create(store, "abc", 30)
    store.call("CreateBackup", TableName="abc", BackupName="keeps-the-items")
    begin(store, "abc")
    backfill = Backfill(long_work)
    store.view.run(backfill.step)
    assert (count_records(store, tables.POSITIONS), len(long_work.progress())) == (1, 1)
    end(store)
    assert store.view.run(backfill.step) == 0
    assert (count_records(store, tables.POSITIONS), long_work.progress()) == (0, [])


def test_a_small_restore_does_not_wait_for_a_large_table(store):
    THRESHOLDS.filled_items = 5
    create(store, "abc", 200)
    create(store, "small", 18)
    add_index(store, "abc")
    enable_ttl(store, "abc")
    restore(store, "small")
    backfill = Backfill()
    for _ in range(3 * 3):
        store.view.run(backfill.step)
    assert store.call("DescribeTable", TableName="small-copy")["Table"]["TableStatus"] == "ACTIVE"
    assert [count_records(store, store.view.run(FILLINGS[name][1])) for name in list(FILLINGS)[::2]] == [20, 20]
    store.view.run(backfill.step)
    assert backfill.unfinished == 2


@pytest.mark.parametrize("name", FILLINGS)
def test_the_progress_is_long_work_also_at_the_next_leader(store, name):
    THRESHOLDS.filled_items = 5
    create(store, "abc", 30)
    total = store.call("DescribeTable", TableName="abc")["Table"]["TableSizeBytes"]
    begin, prefix_of = FILLINGS[name]
    begin(store, "abc")
    for _ in range(2):
        long_work = LongWork()
        backfill = Backfill(long_work)
        for _ in range(2):
            done = count_records(store, store.view.run(prefix_of))
            store.view.run(backfill.step)
            (work,) = long_work.progress()
            assert (work.kind, work.step) == ("filling", name)
            assert (work.done_bytes, work.total_bytes) == (total // 30 * done, total)
    finish(store, backfill)
    assert long_work.progress() == []


def test_a_filling_that_waits_for_room_is_shown(store):
    def claim_room():
        raise NoRoom("the disk is full", 1)

    THRESHOLDS.filled_items, long_work = 5, LongWork()
    create(store, "abc", 30)
    add_index(store, "abc")
    with pytest.raises(NoRoom):
        store.view.run(lambda view: Backfill(long_work).step(view, claim_room))
    assert len(long_work.progress()) == 1


async def test_only_the_leader_shows_a_filling():
    THRESHOLDS.filled_items, node = 1, Node()
    await node.send("CreateTable", PLAIN).response()
    for name in "abcde":
        await node.send("PutItem", {"TableName": "abc", "Item": {"a": S(name)}}).response()
    ttl = {"TableName": "abc", "TimeToLiveSpecification": {"Enabled": True, "AttributeName": "t"}}
    await node.send("UpdateTimeToLive", ttl).response()
    (chore,) = [chore for chore in node.server.scheduler.chores if chore.name == "dynamodb_backfill"]
    await chore.step()
    assert [work.step for work in node.store.long_work.progress()] == ["TTL index of table abc"]
    for hook in node.store.hooks.on_not_serving:
        hook()
    assert node.store.long_work.progress() == []
