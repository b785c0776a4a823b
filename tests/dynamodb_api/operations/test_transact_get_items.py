from typing import Any

import pytest

from tests.kit.clients.dynamo_store import DynamoStore, N, S


@pytest.fixture(autouse=True)
def _items(store: DynamoStore) -> None:
    store.call("PutItem", TableName="one", Item={"pk": S("a"), "n": N(1), "m": {"M": {"x": N(2)}}})
    store.call("PutItem", TableName="two", Item={"pk": S("p"), "sk": N(1)})


def get(pk: str, table: str = "one", **more: Any) -> dict[str, Any]:
    return {"Get": {"TableName": table, "Key": {"pk": S(pk)}, **more}}


def test_items_are_returned_in_the_order_of_the_request(store: DynamoStore) -> None:
    two = {"Get": {"TableName": "two", "Key": {"pk": S("p"), "sk": N(1)}}}
    actions = [two, get("none"), get("a", ProjectionExpression="m.#x", ExpressionAttributeNames={"#x": "x"})]
    assert store.call("TransactGetItems", TransactItems=actions) == {
        "Responses": [{"Item": {"pk": S("p"), "sk": N(1)}}, {}, {"Item": {"m": {"M": {"x": N(2)}}}}]
    }


def test_an_empty_projection_returns_no_item(store: DynamoStore) -> None:
    actions = [get("a", ProjectionExpression="nothing")]
    assert store.call("TransactGetItems", TransactItems=actions) == {"Responses": [{}]}


def test_placeholders_without_a_projection_are_ignored(store: DynamoStore) -> None:
    actions = [get("a", ExpressionAttributeNames={"#x": "x"})]
    assert store.call("TransactGetItems", TransactItems=actions)["Responses"][0]["Item"]["pk"] == S("a")


def test_consumed_capacity(store: DynamoStore) -> None:
    response = store.call("TransactGetItems", TransactItems=[get("a"), get("none")], ReturnConsumedCapacity="INDEXES")
    assert response["ConsumedCapacity"] == [
        {
            "TableName": "one",
            "CapacityUnits": 4.0,
            "ReadCapacityUnits": 4.0,
            "Table": {"CapacityUnits": 4.0, "ReadCapacityUnits": 4.0},
        }
    ]


def test_invalid_requests(store: DynamoStore) -> None:
    def refuse(*actions: dict[str, Any]) -> str:
        return store.refuse("TransactGetItems", TransactItems=list(actions))

    assert refuse(get("a"), get("a")) == (
        "ValidationException: Transaction request cannot include multiple operations on one item"
    )
    assert refuse(get("a", "none")) == "ResourceNotFoundException: Requested resource not found"
    assert refuse(get("a", ProjectionExpression="!!!")) == (
        'ValidationException: Invalid ProjectionExpression: Syntax error; token: "!", near: "!!"'
    )
    assert "cannot contain an empty string value" in refuse(get(""))
    assert refuse(*[get(str(number)) for number in range(101)]).endswith(
        "failed to satisfy constraint: Member must have length less than or equal to 100"
    )


def test_a_key_that_does_not_match_the_schema_cancels_the_transaction(store: DynamoStore) -> None:
    empty = {"Get": {"TableName": "one", "Key": {}}}
    body = store.failure("TransactGetItems", TransactItems=[get("a"), empty])
    assert body["CancellationReasons"] == [
        {"Code": "None"},
        {"Code": "ValidationError", "Message": "The provided key element does not match the schema"},
    ]
