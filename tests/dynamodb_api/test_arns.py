"""A request reaches the object that it names, or none."""

from typing import Any

import pytest

from elastickv.dynamodb_api.items.backfill import Backfill
from elastickv.dynamodb_api.items.expiry import Expiry
from elastickv.dynamodb_api.items.versions import Trim
from elastickv.dynamodb_api.model.errors import ApiError
from elastickv.dynamodb_api.model.registry import OPERATIONS, Call
from elastickv.dynamodb_api.model.shapes import TableName
from elastickv.dynamodb_api.tables.tables import Purge
from elastickv.kv.views.view import View
from elastickv.thresholds import THRESHOLDS
from tests.dynamodb_api.definitions import PLAIN, index
from tests.kit.clients.dynamo_store import DynamoStore

ARN = "arn:aws:dynamodb:us-east-1:123456789012:table/abc"
KEY = {"a": {"S": "x"}}
DESTRUCTIVE = ("DeleteTable", "UpdateTable", "UpdateTimeToLive", "UpdateContinuousBackups")


@pytest.fixture
def store() -> DynamoStore:
    store = DynamoStore()
    store.call("CreateTable", **PLAIN, GlobalSecondaryIndexes=[index("one", "a")])
    store.call("PutItem", TableName="abc", Item=KEY)
    store.call("CreateBackup", TableName="abc", BackupName="backup")
    recovery = {"PointInTimeRecoveryEnabled": True}
    store.call("UpdateContinuousBackups", TableName="abc", PointInTimeRecoverySpecification=recovery)
    return store


def requests(store: DynamoStore, name: str) -> list[tuple[str, dict[str, Any]]]:
    """Return requests with `name` in each place for a table. For the table abc, they succeed in this order."""
    table, item = {"TableName": name}, {"TableName": name, "Key": KEY}
    backup = store.call("ListBackups")["BackupSummaries"][0]["BackupArn"]
    delete = {"Statement": f"DELETE FROM \"{name}\" WHERE a = 'x'"}
    latest = {"UseLatestRestorableTime": True}
    return [
        ("GetItem", item),
        ("PutItem", table | {"Item": KEY}),
        ("UpdateItem", item),
        ("DeleteItem", item),
        ("Query", table | {"KeyConditionExpression": "a = :a", "ExpressionAttributeValues": {":a": KEY["a"]}}),
        ("Scan", table),
        ("BatchGetItem", {"RequestItems": {name: {"Keys": [KEY]}}}),
        ("BatchWriteItem", {"RequestItems": {name: [{"DeleteRequest": {"Key": KEY}}]}}),
        ("TransactGetItems", {"TransactItems": [{"Get": item}]}),
        ("TransactWriteItems", {"TransactItems": [{"Delete": item}]}),
        ("ExecuteStatement", {"Statement": f'SELECT * FROM "{name}"'}),
        ("ExecuteStatement", delete),
        ("BatchExecuteStatement", {"Statements": [delete]}),
        ("ExecuteTransaction", {"TransactStatements": [delete]}),
        ("DescribeTable", table),
        ("DescribeTimeToLive", table),
        ("DescribeContinuousBackups", table),
        ("DescribeKinesisStreamingDestination", table),
        ("ListStreams", table),
        ("ListBackups", table),
        ("CreateBackup", table | {"BackupName": "second"}),
        ("RestoreTableToPointInTime", {"SourceTableName": name, "TargetTableName": "first"} | latest),
        ("RestoreTableToPointInTime", {"SourceTableArn": name, "TargetTableName": "second"} | latest),
        ("RestoreTableToPointInTime", {"SourceTableName": "abc", "TargetTableName": f"{name}2"} | latest),
        ("RestoreTableFromBackup", {"BackupArn": backup, "TargetTableName": f"{name}3"}),
        ("CreateTable", PLAIN | {"TableName": f"{name}4"}),
        ("UpdateTable", table | {"GlobalSecondaryIndexUpdates": [{"Delete": {"IndexName": "one"}}]}),
        ("UpdateTimeToLive", table | {"TimeToLiveSpecification": {"AttributeName": "e", "Enabled": True}}),
        (
            "UpdateContinuousBackups",
            table | {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": False}},
        ),
        ("DeleteTable", table),
    ]


def refusal(store: DynamoStore, operation: str, request: dict[str, Any]) -> str:
    """Execute a request of either service, and return its error, which is empty after a success."""
    declared = next(one for one in OPERATIONS.values() if one.name == operation)
    try:
        response = store.view.run(lambda view: declared.body(Call(view, declared.shape.accept(request))))
    except ApiError as error:
        return f"{error.code}: {error.message}"
    if operation == "BatchExecuteStatement" and response and (failure := response["Responses"][0].get("Error")):
        return f"{failure['Code']}: {failure['Message']}"
    return ""


def test_every_operation_with_a_table_is_tested(store: DynamoStore) -> None:
    named = {
        one.name for one in OPERATIONS.values() for kind in one.shape.members.values() if isinstance(kind, TableName)
    }
    assert named <= {operation for operation, _ in requests(store, "abc")}


@pytest.mark.parametrize(
    "arn",
    [
        f"{ARN}/index/one",
        f"{ARN}/stream/2026-12-24T00:00:00.000",
        f"{ARN}/backup/01700000000000-00000000",
        f"{ARN}/",
        f"{ARN}\n",
        ARN.replace("dynamodb", "glue"),
        ARN.replace("table/", "global-table/"),
        ARN.replace(":aws:", ":other:"),
        "arn:aws:s3:::abc",
    ],
)
def test_the_arn_of_something_else_is_not_taken_for_the_table(store: DynamoStore, arn: str) -> None:
    before = store.view.dump()
    for operation, request in requests(store, arn):
        error = refusal(store, operation, request)
        assert error.startswith("Validation"), (operation, error)
        assert "The ARN is not that of a table" in error
    assert store.view.dump() == before


@pytest.mark.parametrize(
    "name", ["abc", ARN, "arn:aws-cn:dynamodb:cn-north-1:123456789012:table/abc", ARN.replace("123456789012", "")]
)
def test_the_arn_of_a_table_works_with_any_region(store: DynamoStore, name: str) -> None:
    for operation, request in requests(store, name):
        assert refusal(store, operation, request) == "", operation
    assert store.call("ListTables")["TableNames"] == ["abc2", "abc3", "abc4", "first", "second"]


def test_the_arn_of_another_account_reaches_items_but_cannot_change_or_delete_the_table(store: DynamoStore) -> None:
    for operation, request in requests(store, ARN.replace("123456789012", "999999999999")):
        code = refusal(store, operation, request).partition(":")[0]
        assert code == ("AccessDeniedException" if operation in DESTRUCTIVE else ""), operation


def test_an_item_is_a_duplicate_also_under_the_arn_of_its_table(store: DynamoStore) -> None:
    both = {"abc": [{"PutRequest": {"Item": KEY}}], ARN: [{"DeleteRequest": {"Key": KEY}}]}
    assert store.refuse("BatchWriteItem", RequestItems=both).endswith("Provided list of item keys contains duplicates")


def test_the_backup_and_the_stream_of_an_earlier_table_are_not_those_of_its_successor(store: DynamoStore) -> None:
    stream = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}
    old_stream = store.call("UpdateTable", TableName="abc", **stream)["TableDescription"]["LatestStreamArn"]
    store.call("DeleteTable", TableName="abc")
    old_backups = store.call("ListBackups", BackupType="ALL")["BackupSummaries"]
    new_stream = store.call("CreateTable", **PLAIN | stream)["TableDescription"]["LatestStreamArn"]
    store.call("PutItem", TableName="abc", Item={"a": {"S": "new"}})
    new_backup = store.call("CreateBackup", TableName="abc", BackupName="backup")["BackupDetails"]["BackupArn"]
    store.call("TagResource", ResourceArn=old_stream, Tags=[{"Key": "of", "Value": "old"}])
    for backup in old_backups:
        store.call("DeleteBackup", BackupArn=backup["BackupArn"])
    while store.view.run(lambda view: Purge().step(view, 100)):
        pass
    store.call("RestoreTableFromBackup", BackupArn=new_backup, TargetTableName="copy")
    for name in ("abc", "copy"):
        assert store.call("Scan", TableName=name)["Items"] == [{"a": {"S": "new"}}]
    assert store.call("ListTagsOfResource", ResourceArn=new_stream) == {"Tags": []}


def test_work_in_steps_on_a_deleted_table_leaves_its_successor_alone(
    store: DynamoStore, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A restore, the expiry and the purge are halfway when tables of the same names appear."""
    monkeypatch.setattr(THRESHOLDS, "filled_items", 2)
    items = [{"a": {"S": str(number)}, "e": {"N": str(store.clock.wall_ms() // 1000 - 1)}} for number in range(9)]

    def fill(name: str) -> None:
        store.call("BatchWriteItem", RequestItems={name: [{"PutRequest": {"Item": item}} for item in items]})

    store.call("UpdateTimeToLive", TableName="abc", TimeToLiveSpecification={"AttributeName": "e", "Enabled": True})
    fill("abc")
    store.call("RestoreTableToPointInTime", SourceTableName="abc", TargetTableName="copy", UseLatestRestorableTime=True)
    backfill, expiry, purge, trim = Backfill(), Expiry(), Purge(), Trim()

    def step(view: View) -> None:
        backfill.step(view)
        expiry.step(view, 3)
        purge.step(view, 2)
        trim.step(view, 1)

    store.view.run(step)
    assert store.call("DescribeTable", TableName="copy")["Table"]["TableStatus"] == "CREATING"
    assert 0 < expiry.expired < len(items)
    for name in ("copy", "abc"):
        store.call("DeleteTable", TableName=name)
    store.view.run(step)
    for name in ("copy", "abc"):
        store.call("CreateTable", **PLAIN | {"TableName": name})
        fill(name)
    for _ in range(40):
        store.view.run(step)
    for name in ("copy", "abc"):
        assert sorted(store.call("Scan", TableName=name)["Items"], key=str) == items


@pytest.mark.parametrize("name", ["abc", ARN])
def test_the_consumed_capacity_names_a_table_as_the_request_does(store, name):
    for operation, request in requests(store, name)[:10]:
        consumed = store.call(operation, **request, ReturnConsumedCapacity="TOTAL")["ConsumedCapacity"]
        assert (consumed[0] if isinstance(consumed, list) else consumed)["TableName"] == name, operation
