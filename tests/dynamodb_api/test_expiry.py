from typing import Any

from elastickv.dynamodb_api.items.expiry import OLDEST_SECONDS, Expiry
from elastickv.dynamodb_api.tables.streams import TTL_IDENTITY
from tests.dynamodb_api.definitions import PLAIN, index
from tests.kit.clusters.dynamo_node import DynamoNode
from tests.kit.eventually import wait_until

NOW = 1_700_000_000
"""The time of the fake store, in seconds."""


def put(dynamodb: Any, key: str, until: dict[str, Any] | None, table: str = "abc") -> None:
    item = {"a": {"S": key}, "x": {"S": 'until":'}}
    dynamodb.put_item(TableName=table, Item=item if until is None else {**item, "until": until})


def keys(dynamodb: Any, names: list[str], table: str = "abc") -> list[str]:
    return [one for one in names if "Item" in dynamodb.get_item(TableName=table, Key={"a": {"S": one}})]


def scan_tables(node: DynamoNode, limit: int) -> int:
    """Scan all tables in steps of `limit` items, and return how many were deleted."""
    expiry = Expiry()
    for _ in range(1000):
        if node.run(lambda view: expiry.step(view, limit)):
            return expiry.expired
    raise AssertionError("the scan does not end")


def enable_time_to_live(dynamodb: Any, table: str = "abc") -> None:
    dynamodb.update_time_to_live(TableName=table, TimeToLiveSpecification={"Enabled": True, "AttributeName": "until"})


def test_which_items_expire(node: DynamoNode, dynamodb: Any) -> None:
    node.server.housekeeping.expiry.step = lambda view, limit: True  # only the test scans the tables
    dynamodb.create_table(**PLAIN)
    values: dict[str, dict[str, Any] | None] = {
        "past": {"N": str(NOW - 1)},
        "now": {"N": str(NOW)},
        "fraction": {"N": f"{NOW - 1}.5"},
        "future": {"N": str(NOW + 1)},
        "ancient": {"N": str(NOW - OLDEST_SECONDS - 1)},
        "zero": {"N": "0"},
        "text": {"S": str(NOW - 1)},
        "none": None,
        "milliseconds": {"N": str(NOW * 1000)},
    }
    for key, until in values.items():
        put(dynamodb, key, until)
    assert scan_tables(node, 100) == 0, "time to live is off"
    enable_time_to_live(dynamodb)
    assert scan_tables(node, 2) == 3
    assert set(keys(dynamodb, list(values))) == set(values) - {"past", "now", "fraction"}


def test_several_tables_and_steps(node: DynamoNode, dynamodb: Any) -> None:
    node.server.housekeeping.expiry.step = lambda view, limit: True
    for table in ("abc", "abd", "abe"):
        dynamodb.create_table(**PLAIN | {"TableName": table})
        for number in range(7):
            put(dynamodb, f"k{number}", {"N": str(NOW - number % 2)} if number % 3 else None, table)
        if table != "abd":
            enable_time_to_live(dynamodb, table)
    assert scan_tables(node, 3) == 8
    assert scan_tables(node, 3) == 0


def test_expired_items_are_deleted_from_indexes_and_have_stream_records(node: DynamoNode, dynamodb: Any) -> None:
    described = dynamodb.create_table(
        **PLAIN,
        GlobalSecondaryIndexes=[index("one", "a")],
        StreamSpecification={"StreamEnabled": True, "StreamViewType": "OLD_IMAGE"},
    )["TableDescription"]
    put(dynamodb, "past", {"N": str(NOW - 1)})
    enable_time_to_live(dynamodb)
    wait_until(lambda: dynamodb.describe_table(TableName="abc")["Table"]["ItemCount"] == 0)
    table = dynamodb.describe_table(TableName="abc")["Table"]
    assert (table["ItemCount"], table["GlobalSecondaryIndexes"][0]["ItemCount"]) == (0, 0)
    reader = node.client("dynamodbstreams")
    arn = described["LatestStreamArn"]
    (shard,) = reader.describe_stream(StreamArn=arn)["StreamDescription"]["Shards"]
    place = reader.get_shard_iterator(StreamArn=arn, ShardId=shard["ShardId"], ShardIteratorType="TRIM_HORIZON")
    found = reader.get_records(ShardIterator=place["ShardIterator"])["Records"]
    assert [one["eventName"] for one in found] == ["INSERT", "REMOVE"]
    assert found[1]["userIdentity"] == TTL_IDENTITY
    assert found[1]["dynamodb"]["OldImage"]["a"] == {"S": "past"}
