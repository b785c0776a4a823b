"""No step reads all tables, streams or backups, and tables have a limit. tests/bench/many_tables.py has the times."""

from functools import partial
from itertools import count

import pytest

from elastickv.dynamodb_api.items import capacity, item_keys
from elastickv.dynamodb_api.items.versions import Trim
from elastickv.dynamodb_api.model import pacing
from elastickv.dynamodb_api.tables import backups, steps, streams, tables
from elastickv.formats import Since
from elastickv.kv.interruptions import TooLong
from elastickv.kv.views.view import View
from elastickv.thresholds import THRESHOLDS
from tests.dynamodb_api.definitions import PLAIN, definitions, index
from tests.kit.chores import dynamodb_housekeeping
from tests.kit.clients.dynamo_store import DynamoStore, N, S
from tests.kit.compiled import needs_source
from tests.kit.fakes.store import FakeStore

TABLES, STEP = 70, 10
LAST = f"table{TABLES - 1:03}"
DAY = 24 * 3600


@pytest.fixture
def store():
    made = DynamoStore()
    return made


def create(store, name, **more):
    store.call("CreateTable", **PLAIN | {"TableName": name}, **more)


def back_up(store, name):
    return store.call("CreateBackup", TableName=name, BackupName="backup")["BackupDetails"]["BackupArn"]


def enable_recovery(store, name):
    recovery = {"PointInTimeRecoveryEnabled": True}
    store.call("UpdateContinuousBackups", TableName=name, PointInTimeRecoverySpecification=recovery)


def create_many(store):
    for number in range(TABLES):
        name = f"table{number:03}"
        create(store, name, StreamSpecification={"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"})
        store.call("UpdateTimeToLive", TableName=name, TimeToLiveSpecification={"Enabled": True, "AttributeName": "t"})
        back_up(store, name)


class Leader:
    """Executes the background work on the data of a store, and counts the records of the catalogs that it reads."""

    def __init__(self, store, monkeypatch):
        self.server = FakeStore()
        self.server.engine.data |= store.view.dump()
        _, self.scheduler = dynamodb_housekeeping(self.server)
        self.read = self.most_read = 0
        scan, get = View.scan, View.get

        def note(key):
            self.read += key.startswith((tables.CATALOG, streams.CATALOG, backups.CATALOG))
            self.most_read = max(self.most_read, self.read)
            return True

        monkeypatch.setattr(View, "scan", lambda *a, **k: (pair for pair in scan(*a, **k) if note(pair[0])))
        monkeypatch.setattr(View, "get", lambda view, key: note(key) and get(view, key))

    async def work(self, rounds):
        for _ in range(rounds):
            for chore in self.scheduler.chores:
                self.read = 0
                await chore.step()
            self.read = 0
            self.scheduler.sample_backlogs()

    def count(self, prefix):
        return sum(key.startswith(prefix) for key in self.server.engine.data)


@needs_source
async def test_the_last_table_gets_all_its_work_in_short_steps(store, monkeypatch):
    THRESHOLDS.housekeeping_records, THRESHOLDS.filled_items = STEP, 1
    create_many(store)
    for number in range(3):
        store.call("PutItem", TableName=LAST, Item={"a": S(str(number)), "t": N(store.clock.wall_ms() // 1000 + 9)})
    for _ in range(TABLES):
        back_up(store, LAST)
    updates = [{"Create": index("one", "g")}]
    store.call(
        "UpdateTable", TableName=LAST, AttributeDefinitions=definitions("g"), GlobalSecondaryIndexUpdates=updates
    )
    create(store, "vanishes")
    enable_recovery(store, "vanishes")
    store.call("DeleteTable", TableName="vanishes")
    leader = Leader(store, monkeypatch)
    leader.server.clock.advance(36 * DAY)
    await leader.work(120)
    assert leader.most_read <= 4 * STEP
    table = leader.server.run(lambda view: tables.table(view, LAST))
    assert (table.indexes["one"].status, leader.count(table.prefix)) == ("ACTIVE", 0)
    assert leader.count(streams.RECORDS) == 3, "only those of the expired items are left"
    assert leader.count(backups.CATALOG) == 2 * TABLES


@needs_source
async def test_after_a_change_only_that_table_is_parsed(store, monkeypatch):
    THRESHOLDS.cached_tables = 1
    create_many(store)
    leader = Leader(store, monkeypatch)
    await leader.work(2)
    leader.server.run(lambda view: tables.save(view, {**tables.table(view, LAST).raw, "Tags": {"a": "b"}}))
    parsed, parse = set(), tables.parse
    monkeypatch.setattr(tables, "parse", lambda raw: parsed.add(raw) or parse(raw))
    await leader.work(2)
    assert len(parsed) == 1


def test_a_backup_that_is_made_between_two_steps_keeps_its_versions(store):
    """The trimming has read some of the table's backups, or all, before the new one is made."""
    create(store, "abc")
    for _ in range(5):
        back_up(store, "abc")
    trim = Trim()
    for number in range(12):
        store.call("PutItem", TableName="abc", Item={"a": S("a"), "n": N(number)})
        store.clock.advance(-1)  # the ID of the backup is lower than those that were read
        arn = back_up(store, "abc")
        store.call("PutItem", TableName="abc", Item={"a": S("a"), "n": N(-1)})
        for _ in range(number):
            store.view.run(lambda view: trim.step(view, 4))
        store.call("RestoreTableFromBackup", BackupArn=arn, TargetTableName=f"copy{number}")
        assert store.call("GetItem", TableName=f"copy{number}", Key={"a": S("a")})["Item"]["n"] == N(number)


def test_an_expired_backup_stays_for_its_restore_but_gets_no_further_one(store):
    THRESHOLDS.filled_items = 1
    create(store, "abc")
    for name in "abc":
        store.call("PutItem", TableName="abc", Item={"a": S(name)})
    enable_recovery(store, "abc")
    store.call("DeleteTable", TableName="abc")
    (backup,) = store.call("ListBackups", BackupType="SYSTEM")["BackupSummaries"]
    store.call("RestoreTableFromBackup", BackupArn=backup["BackupArn"], TargetTableName="early")
    store.clock.advance(36 * DAY)
    assert store.view.run(lambda view: Trim().step(view, 100))[0]
    assert store.call("ListBackups", BackupType="SYSTEM")["BackupSummaries"] == [backup]
    assert "BackupNotFound" in store.refuse(
        "RestoreTableFromBackup", BackupArn=backup["BackupArn"], TargetTableName="late"
    )


@pytest.mark.parametrize("operation", ["DeleteBackup", "ListBackups"])
def test_a_request_that_reads_a_whole_catalog_becomes_a_job(store, operation):
    THRESHOLDS.checkpoint_values = STEP
    create_many(store)
    request = {"BackupArn": back_up(store, LAST)} if operation == "DeleteBackup" else {"BackupType": "SYSTEM"}
    token = pacing.PACE.set(pacing.Pace(count(0, THRESHOLDS.slice_ns // 3).__next__))
    try:
        with pytest.raises(TooLong):
            store.call(operation, **request)
    finally:
        pacing.PACE.reset(token)


def test_writes_are_compared_with_the_prefixes_of_few_tables():
    feeders = steps.Feeders()
    for number in [*range(1000), 999]:
        feeders.add(tables.data_prefix(number))
    assert feeders.prefixes == tuple(map(tables.data_prefix, range(999, 935, -1)))


@needs_source
def test_the_limit_counts_older_tables_and_restores(store, monkeypatch):
    monkeypatch.setattr(tables, "MAX_TABLES", 3)
    store.view.format_version = Since.DYNAMODB_TABLE_LIMIT - 1
    for name in ("old1", "old2", "old3"):
        create(store, name)
    store.call("DeleteTable", TableName="old3")
    store.view.format_version = Since.DYNAMODB_TABLE_LIMIT
    restore = {"BackupArn": back_up(store, "old1"), "TargetTableName": "copy"}
    create(store, "new")
    monkeypatch.setattr(tables, "records", None)  # the tables are counted only once
    refusal = "LimitExceededException: Subscriber limit exceeded: There is a limit of 3 tables per subscriber"
    assert store.refuse("CreateTable", **PLAIN) == store.refuse("RestoreTableFromBackup", **restore) == refusal
    store.call("DeleteTable", TableName="old2")
    store.call("RestoreTableFromBackup", **restore)
    assert store.refuse("CreateTable", **PLAIN) == refusal


def test_a_full_cache_forgets_one_entry_at_a_time(store):
    size = THRESHOLDS.cached_tables = THRESHOLDS.cached_item_keys = 5
    made, encoded = [], []
    for number in range(3 * size):
        name = f"cached{number}"
        made.append(store.table(name, "a:S"))
        encoded.append(item_keys.partition(S(name)))
        for table, key in zip(made[-size:], encoded[-size:], strict=True):
            assert store.view.run(partial(tables.find, name=table.name)) is table
            assert item_keys.partition(S(table.name)) is key


def test_the_size_of_a_collection_is_in_its_range_even_if_few_items_are_read(store, monkeypatch):
    monkeypatch.setattr(capacity, "_SAMPLE", 3)
    monkeypatch.setattr(capacity, "_GIGABYTE", 1000)
    store.table("tab", "p:S s:N", local=[("near", "p:S t:N", "ALL")])

    def put(partition, number):
        item = {"p": S(partition), "s": N(number), "x": S("x" * 500)}
        response = store.call("PutItem", TableName="tab", Item=item, ReturnItemCollectionMetrics="SIZE")
        return response["ItemCollectionMetrics"]["SizeEstimateRangeGB"]

    assert [put("large", number) for number in range(10)][-1] == [1, 6]
    assert put("small", 0) == [0, 1]
