import random
from typing import Any

import pytest
from botocore.exceptions import ClientError

from elastickv.dynamodb_api.items.backfill import Backfill
from elastickv.dynamodb_api.items.items import all_items
from elastickv.dynamodb_api.tables import tables
from elastickv.thresholds import THRESHOLDS
from tests.dynamodb_api.definitions import PLAIN, definitions, index
from tests.kit.clusters.dynamo_node import DynamoNode
from tests.kit.eventually import wait_until


@pytest.fixture(autouse=True)
def small_steps() -> None:
    THRESHOLDS.filled_items = 40


def put(dynamodb: Any, number: int, value: str | None) -> None:
    item = {"a": {"S": f"k{number}"}}
    dynamodb.put_item(TableName="abc", Item=item if value is None else {**item, "b": {"S": value}})


def add_index(dynamodb: Any) -> None:
    dynamodb.update_table(
        TableName="abc",
        AttributeDefinitions=definitions("b"),
        GlobalSecondaryIndexUpdates=[{"Create": index("one", "b")}],
    )


def status(dynamodb: Any) -> tuple[str, str, bool]:
    table = dynamodb.describe_table(TableName="abc")["Table"]
    (one,) = table["GlobalSecondaryIndexes"]
    return table["TableStatus"], one["IndexStatus"], one.get("Backfilling", False)


def entries(node: DynamoNode) -> int:
    def count(view: Any) -> int:
        found = tables.table(view, "abc").indexes["one"]
        return sum(1 for _ in view.scan(found.prefix, found.prefix + b"\xff"))

    return node.run(count)


def test_the_index_of_a_small_table_is_active_at_once(node: DynamoNode, dynamodb: Any) -> None:
    dynamodb.create_table(**PLAIN)
    for number in range(20):
        put(dynamodb, number, "v" if number % 2 else None)
    add_index(dynamodb)
    assert status(dynamodb) == ("ACTIVE", "ACTIVE", False)
    assert entries(node) == 10
    assert dynamodb.describe_table(TableName="abc")["Table"]["GlobalSecondaryIndexes"][0]["ItemCount"] == 10


def test_a_large_table_can_be_written_while_its_index_is_filled(node: DynamoNode, dynamodb: Any) -> None:
    """With random writes between the steps, the index has the same entries as one that existed before all writes."""
    house = node.server.housekeeping
    house._backfill.step = lambda view: 0  # the test takes the steps
    rng = random.Random(7)
    dynamodb.create_table(**PLAIN)
    total = 3 * THRESHOLDS.filled_items
    values: dict[int, str | None] = {}
    for number in range(total):
        values[number] = rng.choice(["v", "w", None])
        put(dynamodb, number, values[number])
    add_index(dynamodb)
    assert status(dynamodb) == ("ACTIVE", "CREATING", True)
    dynamodb.update_table(TableName="abc", TableClass="STANDARD_INFREQUENT_ACCESS")
    warmer = {"IndexName": "one", "WarmThroughput": {"ReadUnitsPerSecond": 13_000}}
    with pytest.raises(ClientError, match=r"Index is being created\. Table: abc Index: one"):
        dynamodb.update_table(TableName="abc", GlobalSecondaryIndexUpdates=[{"Update": warmer}])
    with pytest.raises(ClientError, match="Cannot delete table while indexes are being created, updated, or deleted"):
        dynamodb.delete_table(TableName="abc")
    for change in ({"Create": index("two", "b")}, {"Delete": {"IndexName": "two"}}):
        with pytest.raises(ClientError, match="Only 1 online index can be created or deleted simultaneously") as caught:
            dynamodb.update_table(
                TableName="abc", AttributeDefinitions=definitions("b"), GlobalSecondaryIndexUpdates=[change]
            )
        assert caught.value.response["Error"]["Code"] == "LimitExceededException"
    backfill = Backfill()
    while node.run(backfill.step):
        for _ in range(30):
            number = rng.randrange(total)
            if rng.random() < 0.3:
                values.pop(number, None)
                dynamodb.delete_item(TableName="abc", Key={"a": {"S": f"k{number}"}})
            else:
                values[number] = rng.choice(["v", "w", None])
                put(dynamodb, number, values[number])
    assert status(dynamodb) == ("ACTIVE", "ACTIVE", False)
    wanted = sum(value is not None for value in values.values())
    assert entries(node) == wanted
    table = dynamodb.describe_table(TableName="abc")["Table"]
    assert (table["ItemCount"], table["GlobalSecondaryIndexes"][0]["ItemCount"]) == (len(values), wanted)
    assert node.run(lambda view: len(list(all_items(view, tables.table(view, "abc"))))) == len(values)


def test_an_index_is_deleted_before_it_is_filled(node: DynamoNode, dynamodb: Any) -> None:
    house = node.server.housekeeping
    house._backfill.step = lambda view: 0  # the test takes the steps
    dynamodb.create_table(**PLAIN)
    for number in range(3 * THRESHOLDS.filled_items):
        put(dynamodb, number, "v")
    add_index(dynamodb)
    backfill = Backfill()
    assert node.run(backfill.step) == 1
    half = node.run(lambda view: tables.table(view, "abc").indexes["one"])
    description = dynamodb.update_table(
        TableName="abc", GlobalSecondaryIndexUpdates=[{"Delete": {"IndexName": "one"}}]
    )["TableDescription"]
    (deleted,) = description["GlobalSecondaryIndexes"]
    assert (description["TableStatus"], deleted["IndexName"], deleted["IndexStatus"]) == ("UPDATING", "one", "DELETING")
    assert "GlobalSecondaryIndexes" not in dynamodb.describe_table(TableName="abc")["Table"]
    assert node.run(backfill.step) == 0
    assert not any(key.startswith(tables.POSITIONS) for key in node.store.engine.data)
    put(dynamodb, 1, "w")
    purge = tables.Purge()
    while node.run(lambda view: purge.step(view, 1000)):
        pass
    assert node.run(lambda view: list(view.scan(half.prefix, half.prefix + b"\xff"))) == []
    add_index(dynamodb)
    while node.run(backfill.step):
        pass
    assert entries(node) == 3 * THRESHOLDS.filled_items


def test_the_leader_fills_indexes_in_the_background(node: DynamoNode, dynamodb: Any) -> None:
    dynamodb.create_table(**PLAIN)
    for number in range(THRESHOLDS.filled_items + 1):
        put(dynamodb, number, "v")
    add_index(dynamodb)
    wait_until(lambda: status(dynamodb)[1] == "ACTIVE")
    assert entries(node) == THRESHOLDS.filled_items + 1


def test_an_index_with_a_key_of_several_attributes(node: DynamoNode, dynamodb: Any) -> None:
    """Items with missing or invalid key attributes are not in the index, also after an update."""
    dynamodb.create_table(**PLAIN)
    good = {"b": {"S": "g"}, "c": {"N": "1"}, "d": {"S": "x"}}
    bad: dict[str, dict[str, Any]] = {
        "no b": {"c": {"N": "1"}, "d": {"S": "x"}},
        "no d": {"b": {"S": "g"}, "c": {"N": "1"}},
        "wrong type": {**good, "c": {"S": "1"}},
        "empty": {**good, "d": {"S": ""}},
        "too long": {**good, "d": {"S": "x" * 1025}},
        "too long together": {**good, "d": {"S": "x" * 1023}},
    }
    for number in range(THRESHOLDS.filled_items):
        dynamodb.put_item(
            TableName="abc",
            Item={"a": {"S": f"k{number}"}, **good, "c": {"N": str(number % 7)}, "d": {"S": f"v{number}"}},
        )
    for name, item in bad.items():
        dynamodb.put_item(TableName="abc", Item={"a": {"S": name}, **item})
    dynamodb.update_table(
        TableName="abc",
        AttributeDefinitions=[
            {"AttributeName": name, "AttributeType": kind} for name, kind in (("b", "S"), ("c", "N"), ("d", "S"))
        ],
        GlobalSecondaryIndexUpdates=[{"Create": index("one", "b", "c", "d")}],
    )
    wait_until(lambda: status(dynamodb)[1] == "ACTIVE")

    def names() -> list[str]:
        found = dynamodb.get_paginator("query").paginate(
            TableName="abc",
            IndexName="one",
            KeyConditionExpression="b = :g",
            ExpressionAttributeValues={":g": {"S": "g"}},
            PaginationConfig={"PageSize": 9},
        )
        return [item["a"]["S"] for page in found for item in page["Items"]]

    expected = sorted(range(THRESHOLDS.filled_items), key=lambda number: (number % 7, f"v{number}"))
    assert names() == [f"k{number}" for number in expected]
    for name in bad:
        dynamodb.update_item(
            TableName="abc", Key={"a": {"S": name}}, AttributeUpdates={"x": {"Value": {"S": "changed"}}}
        )
    assert entries(node) == len(expected) == THRESHOLDS.filled_items
    dynamodb.update_item(TableName="abc", Key={"a": {"S": "empty"}}, AttributeUpdates={"d": {"Value": {"S": "-"}}})
    assert "empty" in names()
    for name in bad:
        dynamodb.delete_item(TableName="abc", Key={"a": {"S": name}})
    (described,) = dynamodb.describe_table(TableName="abc")["Table"]["GlobalSecondaryIndexes"]
    assert entries(node) == described["ItemCount"] == THRESHOLDS.filled_items


def test_items_with_invalid_key_values_are_not_in_the_index(node: DynamoNode, dynamodb: Any) -> None:
    dynamodb.create_table(**PLAIN)
    for number, value in enumerate(["v", "", "x" * 2049, "x" * 2048]):
        put(dynamodb, number, value)
    add_index(dynamodb)
    assert entries(node) == 2
    for number in range(4):
        dynamodb.update_item(
            TableName="abc", Key={"a": {"S": f"k{number}"}}, AttributeUpdates={"x": {"Value": {"S": "changed"}}}
        )
    assert entries(node) == 2
    for number in range(4):
        dynamodb.delete_item(TableName="abc", Key={"a": {"S": f"k{number}"}})
    assert entries(node) == 0
