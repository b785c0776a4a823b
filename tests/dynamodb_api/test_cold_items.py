"""Requests and background work whose records are not in the page cache."""

import asyncio
import re
from contextlib import asynccontextmanager

import orjson
import pytest

from elastickv.dynamodb_api.http.dispatch import Router
from elastickv.dynamodb_api.items import capacity, items
from elastickv.dynamodb_api.operations import OPERATIONS
from elastickv.dynamodb_api.tables import streams, tables
from elastickv.kv.keyspace import DYNAMO
from elastickv.relay import Relay
from elastickv.thresholds import THRESHOLDS
from tests.dynamodb_api.definitions import PLAIN, definitions, index
from tests.dynamodb_api.long_requests import (
    ADD,
    ADD_TO_ALL,
    FIRST,
    GET_ALL,
    KEYS,
    STATEMENTS,
    Client,
    Node,
    server_of,
)
from tests.kit.clients.dynamo_store import N, S
from tests.kit.eventually import eventually, turns
from tests.kit.fakes.relay import RelayPort, dialer
from tests.kit.fakes.slow_disk import SlowDisk
from tests.kit.fakes.store import FakeStore

NOW = 1_700_000_000
TABLE = {"TableName": "abc"}
INDEXED = {"AttributeDefinitions": definitions("a", "g"), "GlobalSecondaryIndexes": [index("by_g", "g")]}
STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}}
TTL = TABLE | {"TimeToLiveSpecification": {"Enabled": True, "AttributeName": "t"}}
NEW_INDEX = {"GlobalSecondaryIndexUpdates": [{"Create": index("again", "g")}], "AttributeDefinitions": definitions("g")}
SELECTS = [{"Statement": f"SELECT * FROM abc WHERE a = '{number}'"} for number in range(20)]
INDEX_QUERY = TABLE | {
    "IndexName": "by_g",
    "KeyConditionExpression": "g = :g",
    "ExpressionAttributeValues": {":g": S("g")},
}
MANY_ITEMS = [
    ("BatchGetItem", {"RequestItems": {"abc": {"Keys": KEYS}}}),
    ("TransactGetItems", GET_ALL),
    ("BatchExecuteStatement", {"Statements": SELECTS}),
    ("ExecuteTransaction", {"TransactStatements": SELECTS}),
    ("TransactWriteItems", ADD_TO_ALL),
    ("BatchExecuteStatement", STATEMENTS),
    ("ExecuteTransaction", {"TransactStatements": STATEMENTS["Statements"]}),
    ("BatchWriteItem", {"RequestItems": {"abc": [{"DeleteRequest": {"Key": key}} for key in KEYS]}}),
]
REQUESTS = [
    ("GetItem", FIRST),
    ("GetItem", FIRST | {"ProjectionExpression": "n"}),
    ("UpdateItem", FIRST | ADD | {"ReturnValues": "ALL_NEW"}),
    ("PutItem", TABLE | {"Item": KEYS[1] | {"g": S("g"), "n": N(5), "text": S("longer")}}),
    ("PutItem", TABLE | {"Item": {"a": S("new")}}),
    ("PutItem", TABLE | {"Item": KEYS[2], "ConditionExpression": "attribute_not_exists(a)"}),
    ("DeleteItem", TABLE | {"Key": {"a": S("new")}, "ReturnValues": "ALL_OLD"}),
    ("Query", INDEX_QUERY),
    ("Query", INDEX_QUERY | {"Limit": 7, "ScanIndexForward": False}),
    ("Scan", TABLE),
    ("ExecuteStatement", {"Statement": "SELECT * FROM abc WHERE a IN ['1', '2', '3', '4']", "Limit": 2}),
    ("ExecuteStatement", {"Statement": "SELECT * FROM abc.by_g WHERE g IN ['g', 'h']", "Limit": 5}),
    ("BatchExecuteStatement", {"Statements": [{"Statement": "nonsense"}, *SELECTS[:3], {"Statement": "SELECT"}]}),
    *[("TransactWriteItems", ADD_TO_ALL | {"ClientRequestToken": "once"})] * 2,
    ("ListTables", {}),
    *MANY_ITEMS,
]


class ColdNode(Node):
    def __init__(self):
        super().__init__()
        self.disk = SlowDisk(self.store)
        self.jobs = self.server.context.long_requests.jobs

    async def call(self, operation, request, service="DynamoDB"):
        return await self.send(operation, request, service).response()

    async def fill(self, table):
        await self.call("CreateTable", PLAIN | table)
        for number, key in enumerate(KEYS):
            await self.call("PutItem", TABLE | {"Item": key | {"g": S("g"), "n": N(0), "t": N(NOW + 100 + number)}})

    def evict_items(self, but=()):
        table = tables.table(self.store.view, "abc")
        kept = {items.item_key(table, key) for key in but}
        self.disk.evict(lambda key: key in kept or not key.startswith(table.prefix))

    def state(self):
        """The stored records, without timestamps and random IDs."""
        kinds = (tables.DATA, tables.COUNTS, tables.POSITIONS, tables.PURGE, streams.RECORDS)
        records = sorted(pair for pair in self.store.engine.data.items() if pair[0].startswith(kinds))
        return [(key[:6], value) for key, value in records]


@asynccontextmanager
async def cold_node(table=INDEXED | STREAM):
    node = ColdNode()
    try:
        await node.fill(table)
        yield node
        assert node.disk.blocking == []
        assert not node.store.view.depth
    finally:
        await node.server.scheduler.stop()
        node.disk.close()


@pytest.fixture
async def node():
    async with cold_node() as made:
        yield made


@pytest.mark.parametrize("table", [{}, INDEXED | STREAM], ids=["plain", "indexed"])
@pytest.mark.parametrize("thresholds", [{}, {"slice_ns": 0}, {"disk_waits": 1}], ids=["at once", "jobs", "sleeping"])
async def test_answers_and_data_are_the_same_cold_and_warm(table, thresholds, monkeypatch):
    async with cold_node(table) as cold, cold_node(table) as warm:
        warm.store.view.cold.is_active = False
        for name, value in thresholds.items():
            monkeypatch.setattr(THRESHOLDS, name, value)
        for either in (cold, warm):
            await either.call("CreateBackup", TABLE | {"BackupName": "first"})
        for operation, request in REQUESTS:
            cold.disk.evict(lambda key: False)
            assert await cold.call(operation, request) == await warm.call(operation, request)
            assert cold.state() == warm.state()


async def test_the_records_of_a_stream_are_fetched(node):
    stream = {"StreamArn": (await node.call("DescribeTable", TABLE))["Table"]["LatestStreamArn"]}
    shard = (await node.call("DescribeStream", stream, "DynamoDBStreams"))["StreamDescription"]["Shards"][0]
    start = stream | {"ShardId": shard["ShardId"], "ShardIteratorType": "TRIM_HORIZON"}
    iterator = await node.call("GetShardIterator", start, "DynamoDBStreams")
    warm = await node.call("GetRecords", iterator, "DynamoDBStreams")
    node.disk.evict()
    assert await node.call("GetRecords", iterator, "DynamoDBStreams") == warm
    assert len(warm["Records"]) == 20 > node.disk.fetcher.waits.count


@pytest.mark.parametrize("request_", [*MANY_ITEMS, ("Query", INDEX_QUERY)], ids=lambda request: request[0])
@pytest.mark.parametrize("slice_ns", [THRESHOLDS.slice_ns, 0], ids=["at once", "job"])
async def test_the_items_of_a_request_are_fetched_together_and_others_go_on(node, request_, slice_ns, monkeypatch):
    hot = TABLE | {"Key": {"a": S("hot")}}
    node.evict_items()
    monkeypatch.setattr(THRESHOLDS, "slice_ns", slice_ns)
    with node.disk.held():
        client = node.send(*request_)
        await node.disk.until_reading(4)
        assert node.disk.fetcher.waiting == 1
        assert await node.call("UpdateItem", hot | ADD) == {}
        assert (await node.call("GetItem", hot))["Item"]["n"] == N(1)
        assert not client.data
    assert "__type" not in await client.response()
    assert node.disk.fetcher.waits.count == 1


async def test_a_query_of_an_index_fetches_only_the_items_of_its_page(node):
    node.evict_items()
    assert (await node.call("Query", INDEX_QUERY | {"Limit": 3}))["Count"] == 3 == len(node.disk.loaded)


async def test_the_requests_of_a_connection_keep_their_order(node):
    hot = TABLE | {"Key": {"a": S("hot")}}
    node.evict_items(but=KEYS[1:2])
    both = {"TransactItems": [{"Update": action | ADD} for action in (FIRST, hot)]}
    with node.disk.held():
        client = node.send("TransactWriteItems", both).send("GetItem", hot).send("GetItem", TABLE | {"Key": KEYS[2]})
        await turns(20)
        assert not client.data
        assert node.jobs.idle
    assert [response.get("Item", {}).get("n") for response in await client.responses(3)] == [None, N(1), N(0)]


@pytest.mark.parametrize("half_closed", [False, True])
async def test_the_reads_of_a_client_that_has_left_are_dropped(node, half_closed, monkeypatch):
    monkeypatch.setattr(THRESHOLDS, "half_closed_ns", 0)
    node.evict_items()
    with node.disk.held():
        client = node.send(*MANY_ITEMS[0]).send("GetItem", FIRST)
        await node.disk.until_reading()
        if half_closed:
            client.abort = lambda: client.connection.connection_lost(None)
            client.can_write_eof = lambda: True
            client.connection.eof_received()
        else:
            client.connection.connection_lost(None)
        await eventually(lambda: not node.disk.fetcher.waiting and node.jobs.idle)
    assert not client.data


async def test_a_waiting_request_counts_against_the_budget(node):
    node.evict_items()
    with node.disk.held():
        client = node.send("TransactWriteItems", ADD_TO_ALL)
        (waiting,) = node.server.context.long_requests.fetching
        assert any(waiting in source() for source in node.store.budget.sources)
        assert waiting.held_bytes() > 0
        waiting.shed()
        assert "__type" in await client.response()
        assert not node.disk.fetcher.waiting
    assert await node.numbers() == [0] * 20


@pytest.mark.parametrize("cut", [False, True])
async def test_a_relayed_write_waits_for_the_disk_and_is_executed_once(node, cut):
    port = RelayPort(node.relay.server.serve)
    async with await asyncio.get_running_loop().create_server(port, "127.0.0.1", 0) as listener:
        store = FakeStore()
        store.serving = False
        node.store.followers.append(store)
        relay = Relay(store, store.clock, dialer("n2", lambda *_: listener.sockets[0].getsockname()[1]), b"n2", 60)
        node.disk.evict()
        with node.disk.held():
            client = Client(server_of(store, relay)).send("TransactWriteItems", ADD_TO_ALL)
            await node.disk.until_reading()
            if cut:
                node.relay.server.close_all()
                assert not node.disk.fetcher.waiting
        assert await client.response() == {}
        relay.client.stop()
        await eventually(lambda: not port.tasks)
    assert await node.numbers() == [1] * 20


async def test_a_follower_fetches_the_items_of_its_local_reads(node):
    warm = await node.call(*MANY_ITEMS[0])
    node.store.serving = node.store.view.writable = False
    node.store.read_locally = lambda read: asyncio.get_running_loop().call_soon(read, True)
    node.disk.evict()
    assert await node.call(*MANY_ITEMS[0]) == warm
    assert not node.jobs.fixed_views


async def test_a_connection_waits_while_the_turn_is_over(node, monkeypatch):
    monkeypatch.setattr(THRESHOLDS, "turn_ns", 0)
    await turns(2)
    node.store.clock.advance(1)
    clients = [node.send("GetItem", FIRST) for _ in range(5)]
    assert [bool(client.data) for client in clients] == [True, True, False, False, False]
    for client in clients:
        assert "Item" in await client.response()


# other writers


async def load(node, count, name="abc"):
    for first in range(0, count, 25):
        added = [{"a": S(str(n)), "g": S("g"), "n": N(0), "t": N(NOW + 100)} for n in range(first, first + 25)]
        await node.call("BatchWriteItem", {"RequestItems": {name: [{"PutRequest": {"Item": one}} for one in added]}})


async def every_feature(node):
    """Give the table all that a write reads besides its item: versions, deadlines, and an unfinished index."""
    await load(node, 200)
    await node.call("CreateBackup", TABLE | {"BackupName": "first"})
    await load(node, 200)
    await node.call("UpdateTimeToLive", TTL)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(THRESHOLDS, "filled_items", 150)
        await add_index(node)


def sleeping_writers(node, monkeypatch):
    """Return a list that gets each job that sleeps while it excludes the other writers."""
    sleepers, load = [], node.disk.load

    def noting_load(offset, size):
        if (writer := node.jobs.writer) is not None and writer.has_slept:
            sleepers.append(writer)
        load(offset, size)

    monkeypatch.setattr(node.disk, "load", noting_load)
    return sleepers


PUT_ALL = [{"PutRequest": {"Item": key | {"g": S("h"), "n": N(0), "t": N(NOW + 100)}}} for key in KEYS]
MANY_WRITES = [*MANY_ITEMS[4:], ("BatchWriteItem", {"RequestItems": {"abc": PUT_ALL}})]
BEGINNINGS = {"at once": {}, "long": {"slice_ns": 0}, "large body": {"large_body_bytes": 0}}


def every_write(backup, stream):
    recovery = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}
    return [
        *MANY_WRITES,
        ("TransactWriteItems", ADD_TO_ALL | {"ClientRequestToken": "once"}),
        ("PutItem", TABLE | {"Item": KEYS[1] | {"g": S("g"), "n": N(0)}}),
        ("UpdateItem", FIRST | ADD),
        ("DeleteItem", FIRST),
        ("ExecuteStatement", STATEMENTS["Statements"][1]),
        ("ExecuteStatement", {"Statement": "SELECT * FROM abc"}),
        ("ExecuteStatement", {"Statement": "/* a comment */ SELECT * FROM abc.by_g"}),
        ("UpdateTable", TABLE | {"GlobalSecondaryIndexUpdates": [{"Delete": {"IndexName": "again"}}]}),
        ("UpdateTable", TABLE | NEW_INDEX),
        ("UpdateTimeToLive", TABLE | {"TimeToLiveSpecification": {"Enabled": False, "AttributeName": "t"}}),
        ("UpdateTimeToLive", TTL),
        ("UpdateContinuousBackups", TABLE | recovery),
        ("RestoreTableFromBackup", backup | {"TargetTableName": "copy"}),
        (
            "RestoreTableToPointInTime",
            {"SourceTableName": "abc", "TargetTableName": "past", "UseLatestRestorableTime": True},
        ),
        ("CreateBackup", TABLE | {"BackupName": "second"}),
        ("DeleteTable", {"TableName": "copy"}),
        ("DeleteBackup", backup),
        ("CreateTable", PLAIN | INDEXED | STREAM | {"TableName": "other"}),
        ("TagResource", stream | {"Tags": [{"Key": "k", "Value": "v"}]}),
        ("UntagResource", stream | {"TagKeys": ["k"]}),
    ]


def test_every_operation_that_writes_is_tried_on_cold_data():
    assert {name for name, _ in every_write({}, {})} == {one.name for one in OPERATIONS.values() if one.write}


@pytest.mark.parametrize("beginning", BEGINNINGS)
async def test_no_write_sleeps_while_it_excludes_other_writers(node, beginning, monkeypatch):
    await every_feature(node)
    (backup,) = (await node.call("ListBackups", {}))["BackupSummaries"]
    stream = (await node.call("DescribeTable", TABLE))["Table"]["LatestStreamArn"]
    sleepers, found = sleeping_writers(node, monkeypatch), []
    for name, value in (BEGINNINGS[beginning] | {"fetched_scan_records": 8}).items():
        monkeypatch.setattr(THRESHOLDS, name, value)
    for operation, request in every_write({"BackupArn": backup["BackupArn"]}, {"ResourceArn": stream}):
        node.disk.evict(lambda key: False)
        assert "__type" not in (await node.call(operation, request) or {})
        found += [operation] * bool(sleepers)
        sleepers.clear()
    assert found == []


@pytest.mark.parametrize("request_", MANY_WRITES, ids=lambda request: request[0])
@pytest.mark.parametrize("beginning", BEGINNINGS)
async def test_what_the_items_of_a_write_refer_to_is_fetched_together(node, request_, beginning, monkeypatch):
    await every_feature(node)
    for name, value in BEGINNINGS[beginning].items():
        monkeypatch.setattr(THRESHOLDS, name, value)
    node.disk.evict(lambda key: not key.startswith(tables.DATA))
    assert "__type" not in await node.call(*request_)
    assert node.disk.fetcher.waits.count <= 3


async def test_a_write_whose_pages_do_not_stay_sleeps_in_the_end(node, monkeypatch):
    sleepers = sleeping_writers(node, monkeypatch)
    monkeypatch.setattr(THRESHOLDS, "fetched_ahead_keys", 1)
    load_page = node.disk.load

    def load_only(offset, size):
        node.disk.cold |= cold
        load_page(offset, size)

    node.evict_items()
    cold, node.disk.load = dict(node.disk.cold), load_only
    assert await node.call("TransactWriteItems", ADD_TO_ALL) == {}
    assert sleepers
    node.disk.load = load_page
    node.disk.blocking.clear()
    assert await node.numbers() == [1] * 20


@pytest.mark.parametrize("beginning", ["at once", "long"])
async def test_a_long_select_is_a_read_and_does_not_begin_again_and_again(node, beginning, monkeypatch):
    await load(node, 200)
    select = {"Statement": " select * FROM abc"}
    warm, runs, execute = await node.call("ExecuteStatement", select), [], Router.execute
    monkeypatch.setattr(Router, "execute", lambda *arguments: (runs.append(1), execute(*arguments))[1])
    for name, value in (BEGINNINGS[beginning] | {"fetched_scan_records": 2}).items():
        monkeypatch.setattr(THRESHOLDS, name, value)
    node.evict_items()
    assert await node.call("ExecuteStatement", select) == warm
    assert len(runs) <= 2 * THRESHOLDS.disk_waits
    assert node.jobs.fixed_views


async def test_the_size_of_an_item_collection_is_estimated_without_the_disk(monkeypatch):
    keys = [{"AttributeName": "a", "KeyType": "HASH"}, {"AttributeName": "g", "KeyType": "RANGE"}]
    local = {"KeySchema": keys, "LocalSecondaryIndexes": [index("local", "a", "s")]}
    monkeypatch.setattr(capacity, "_GIGABYTE", 100)
    async with cold_node(local | {"AttributeDefinitions": definitions("a", "g", "s")}) as node:
        for number in range(200):
            put = TABLE | {"Item": {"a": S("one"), "g": S(f"{number:04}")}, "ReturnItemCollectionMetrics": "SIZE"}
            metrics = (await node.call("PutItem", put))["ItemCollectionMetrics"]
        assert metrics["SizeEstimateRangeGB"] == [18, 19]
        node.evict_items()
        assert (await node.call("PutItem", put))["ItemCollectionMetrics"]["SizeEstimateRangeGB"] == [0, 21]
        assert node.disk.fetcher.waits.count == 1


# background work


async def add_index(node):
    await node.call("UpdateTable", TABLE | NEW_INDEX)


async def change_after_backup(node):
    backup = await node.call("CreateBackup", TABLE | {"BackupName": "first"})
    await node.call("TransactWriteItems", {"TransactItems": ADD_TO_ALL["TransactItems"][::2]})
    return {"BackupArn": backup["BackupDetails"]["BackupArn"]}


async def restore(node):
    await node.call("RestoreTableFromBackup", await change_after_backup(node) | {"TargetTableName": "copy"})


async def delete_first_backup(node):
    first = await change_after_backup(node)
    await change_after_backup(node)
    await node.call("DeleteBackup", first)


async def expire(node):
    await change_after_backup(node)
    await node.call("UpdateTimeToLive", TTL)
    node.store.clock.jump_wall(115_000)


async def expire_by_scan(node):
    """A full disk has no room for the index of deadlines."""
    node.store.view.full = "disk full"
    await node.call("UpdateTimeToLive", TTL)
    node.store.clock.jump_wall(115_000)


async def age_the_stream(node):
    node.store.clock.jump_wall(streams.RETENTION_MS + 1000)


async def delete_table(node):
    await node.call("DeleteTable", TABLE)


async def run_chores(node):
    """Return when each chore has said that it is finished. Expiry goes last, because it needs the backfill."""
    for chore in node.server.scheduler.chores:
        while await node.server.scheduler._step(chore) < 0.25 or expires_by_scan(node, chore):
            assert not chore.is_failing
            await eventually(lambda: not node.disk.fetcher.waiting, pause=0)


def expires_by_scan(node, chore):
    return chore.name == "dynamodb_expiry" and node.server.housekeeping.expiry._reached


def catalog(node):
    records = [value for key, value in sorted(node.store.engine.data.items()) if key.startswith(DYNAMO + b"t")]
    return re.findall(rb'"(?:IndexStatus|InProgress|Complete)":[^,}]+', orjson.dumps([*map(orjson.loads, records)]))


@pytest.mark.parametrize(
    "cause", [add_index, restore, delete_first_backup, expire, expire_by_scan, age_the_stream, delete_table]
)
@pytest.mark.parametrize("limit", ["cold", "time", "both"])
async def test_background_work_ends_the_same_when_its_steps_are_cut_short(cause, limit, monkeypatch):
    async with cold_node() as cut, cold_node() as whole:
        whole.store.view.cold.is_active = False
        cut.store.view.cold.is_active = limit != "time"
        with monkeypatch.context() as patch:
            patch.setattr(THRESHOLDS, "filled_items", 1)  # the request itself takes the first step
            await cause(cut)
            await cause(whole)
        before = whole.state()
        await run_chores(whole)
        assert whole.state() != before
        if limit != "time":
            cut.disk.evict(lambda key: False)
        if limit != "cold":
            monkeypatch.setattr(THRESHOLDS, "background_step_ns", 0)
        await run_chores(cut)
        assert cut.state() == whole.state()
        assert catalog(cut) == catalog(whole)
        assert cut.store.executions > whole.store.executions


async def test_the_expired_items_of_a_step_are_fetched_together(node):
    await node.call("UpdateTimeToLive", TTL)
    node.store.clock.jump_wall(200_000)
    node.evict_items()
    await run_chores(node)
    assert (node.server.housekeeping.expiry.expired, node.disk.fetcher.waits.count) == (20, 1)


async def test_a_search_for_old_versions_that_finds_none_does_not_hurry(node):
    await change_after_backup(node)
    node.disk.evict(lambda key: not key.startswith(tables.DATA))
    (chore,) = [chore for chore in node.server.scheduler.chores if chore.name == "dynamodb_versions"]
    assert 0 < await node.server.scheduler._step(chore) < 1
