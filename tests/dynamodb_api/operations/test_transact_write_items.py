from typing import Any

import pytest

from elastickv.formats import Since
from tests.kit.clients.dynamo_store import DynamoStore, N, S


def put(pk: str, table: str = "one", **more: Any) -> dict[str, Any]:
    return {"Put": {"TableName": table, "Item": {"pk": S(pk), "n": N(1)}, **more}}


def update(pk: str, expression: str, values: dict[str, Any] | None = None, **more: Any) -> dict[str, Any]:
    action: dict[str, Any] = {"TableName": "one", "Key": {"pk": S(pk)}, "UpdateExpression": expression, **more}
    if values:
        action["ExpressionAttributeValues"] = values
    return {"Update": action}


def delete(pk: str, **more: Any) -> dict[str, Any]:
    return {"Delete": {"TableName": "one", "Key": {"pk": S(pk)}, **more}}


def check(pk: str, condition: str, **more: Any) -> dict[str, Any]:
    return {"ConditionCheck": {"TableName": "one", "Key": {"pk": S(pk)}, "ConditionExpression": condition, **more}}


def run(store: DynamoStore, *actions: dict[str, Any], **more: Any) -> dict[str, Any]:
    return store.call("TransactWriteItems", TransactItems=list(actions), **more)


def reasons(store: DynamoStore, *actions: dict[str, Any]) -> Any:
    body = store.failure("TransactWriteItems", TransactItems=list(actions))
    assert body["__type"].endswith("#TransactionCanceledException")
    found = body["CancellationReasons"]
    codes = ", ".join(reason["Code"] for reason in found)
    assert body["Message"] == (
        f"Transaction cancelled, please refer cancellation reasons for specific reasons [{codes}]"
    )
    return found


def refuse(store: DynamoStore, *actions: dict[str, Any], **more: Any) -> str:
    message = store.refuse("TransactWriteItems", TransactItems=list(actions), **more)
    return message.removeprefix("ValidationException: ")


def items(store: DynamoStore, table: str = "one") -> dict[str, Any]:
    return {item["pk"]["S"]: item for item in store.call("Scan", TableName=table)["Items"]}


def test_all_kinds_of_actions(store: DynamoStore) -> None:
    for pk in ("old", "there", "counter"):
        store.call("PutItem", TableName="one", Item={"pk": S(pk), "n": N(7)})
    two = {"Put": {"TableName": "two", "Item": {"pk": S("p"), "sk": N(1)}}}
    actions = [
        put("new", ConditionExpression="attribute_not_exists(pk)"),
        delete("old"),
        check("there", "n = :n", ExpressionAttributeValues={":n": N(7)}),
        update("counter", "ADD n :n", {":n": N(3)}),
        two,
    ]
    assert run(store, *actions) == {}
    found = items(store)
    assert (set(found), found["counter"]["n"], found["there"]["n"]) == ({"new", "there", "counter"}, N(10), N(7))
    assert store.call("Scan", TableName="two")["Count"] == 1


def test_one_failed_condition_cancels_all(store: DynamoStore) -> None:
    store.call("PutItem", TableName="one", Item={"pk": S("a"), "n": N(5)})
    found = reasons(
        store,
        put("new"),
        put("a", ConditionExpression="attribute_not_exists(pk)"),
        update("a2", "SET x = :x", {":x": N(1)}, ConditionExpression="attribute_exists(pk)"),
        check("a3", "attribute_exists(pk)", ReturnValuesOnConditionCheckFailure="ALL_OLD"),
        delete(
            "a4",
            ConditionExpression="attribute_exists(pk)",
        ),
    )
    failed = {"Code": "ConditionalCheckFailed", "Message": "The conditional request failed"}
    assert found == [{"Code": "None"}, failed, failed, failed, failed]
    assert items(store) == {"a": {"pk": S("a"), "n": N(5)}}


def test_a_failed_condition_can_return_the_item(store: DynamoStore) -> None:
    store.call("PutItem", TableName="one", Item={"pk": S("a"), "n": N(5)})
    shown = put("a", ConditionExpression="attribute_not_exists(pk)", ReturnValuesOnConditionCheckFailure="ALL_OLD")
    assert reasons(store, shown)[0]["Item"] == {"pk": S("a"), "n": N(5)}


def test_the_first_action_that_does_not_match_the_schema_is_reported(store: DynamoStore) -> None:
    wrong = {"Put": {"TableName": "one", "Item": {"pk": N(7)}}}
    assert reasons(store, wrong, wrong, put("a", ConditionExpression="attribute_exists(pk)")) == [
        {
            "Code": "ValidationError",
            "Message": "One or more parameter values were invalid: Type mismatch for key pk expected: S actual: N",
        },
        {"Code": "None"},
        {"Code": "None"},
    ]
    mismatch = {"Code": "ValidationError", "Message": "The provided key element does not match the schema"}
    assert reasons(store, {"Delete": {"TableName": "one", "Key": {"pk": N(5)}}}) == [mismatch]
    index = {
        "Update": {
            "TableName": "full",
            "Key": {"pk": S("a"), "sk": S("b")},
            "UpdateExpression": "SET tag = :v",
            "ExpressionAttributeValues": {":v": N(5)},
        }
    }
    assert reasons(store, index)[0]["Message"].endswith("Expected: S Actual: N IndexName: by_tag")


def test_an_update_that_is_impossible_for_the_item_cancels_the_transaction(store: DynamoStore) -> None:
    store.call("PutItem", TableName="one", Item={"pk": S("a"), "s": S("text")})
    found = reasons(store, update("a", "SET s = s + :n", {":n": N(1)}), put("b"))
    assert found == [
        {"Code": "ValidationError", "Message": "An operand in the update expression has an incorrect data type"},
        {"Code": "None"},
    ]
    assert set(items(store)) == {"a"}
    big = update("a", "SET x = :x", {":x": S("x" * 409_600)})
    assert reasons(store, big)[0]["Message"] == "Item size to update has exceeded the maximum allowed size"


@pytest.mark.parametrize(
    ("action", "message"),
    [
        ({}, "Invalid Request: TransactWriteRequest should contain Delete or Put or Update request"),
        ({**put("a"), **delete("a")}, "TransactItems can only contain one of Check, Put, Update or Delete"),
        (
            {"Put": {"TableName": "one", "Item": {"pk": S("")}}},
            "One or more parameter values are not valid. The AttributeValue for a key attribute cannot contain an "
            "empty string value. Key: pk",
        ),
        (
            put("a", ConditionExpression="a = :x"),
            "Invalid ConditionExpression: An expression attribute value used in "
            "expression is not defined; attribute value: :x",
        ),
        (
            put("a", ConditionExpression="attribute_exists(pk)", ExpressionAttributeNames={"#x": "x"}),
            "Value provided in ExpressionAttributeNames unused in expressions: keys: {#x}",
        ),
        (
            {"ConditionCheck": {"TableName": "one", "Key": {"pk": S("a")}}},
            "1 validation error detected: Value null at 'transactItems.1.member.conditionCheck.conditionExpression' "
            "failed to satisfy constraint: Member must not be null",
        ),
        (
            {"Put": {"TableName": "one", "Item": {"pk": S("a"), "x": S("x" * 409_600)}}},
            "Item size has exceeded the maximum allowed size",
        ),
    ],
)
def test_invalid_requests(store: DynamoStore, action: dict[str, Any], message: str) -> None:
    assert refuse(store, action) == message


def test_placeholders_without_an_expression_are_ignored(store: DynamoStore) -> None:
    run(store, put("a", ExpressionAttributeNames={"#x": "x"}, ExpressionAttributeValues={":x": S("x")}))
    run(store, update("b", "SET x = pk"))
    assert items(store)["b"]["x"] == S("b")


def test_an_item_can_be_used_once(store: DynamoStore) -> None:
    message = "Transaction request cannot include multiple operations on one item"
    assert refuse(store, put("a"), put("a")) == message
    assert refuse(store, put("a"), check("a", "attribute_exists(pk)")) == message
    missing = store.refuse("TransactWriteItems", TransactItems=[put("a", "none"), put("a", "none")])
    assert missing == "ResourceNotFoundException: Requested resource not found"


def test_the_limits_of_actions_and_sizes(store: DynamoStore) -> None:
    run(store, *[put(f"k{number}") for number in range(100)])
    assert refuse(store, *[put(f"k{number}") for number in range(101)]).endswith(
        "' at 'transactItems' failed to satisfy constraint: Member must have length less than or equal to 100"
    )
    assert refuse(store) == (
        "1 validation error detected: Value '[]' at 'transactItems' failed to satisfy constraint: "
        "Member must have length greater than or equal to 1"
    )
    text = S("x" * 350_000)
    big = [{"Put": {"TableName": "one", "Item": {"pk": S(f"b{number}"), "x": text}}} for number in range(12)]
    assert refuse(store, *big) == "Transaction payload size cannot exceed 4 MB"
    run(store, *big[:11])


def test_a_request_with_a_token_is_executed_once(store: DynamoStore) -> None:
    add = update("a", "ADD n :n", {":n": N("1.0")})
    cost = {"ReturnConsumedCapacity": "TOTAL"}
    first = run(store, add, ClientRequestToken="t1", **cost)
    assert first["ConsumedCapacity"] == [{"TableName": "one", "CapacityUnits": 2.0, "WriteCapacityUnits": 2.0}]
    again = run(store, add, ClientRequestToken="t1", **cost)
    assert again["ConsumedCapacity"] == [{"TableName": "one", "CapacityUnits": 2.0, "ReadCapacityUnits": 2.0}]
    assert items(store)["a"]["n"] == N(1)
    other = store.failure("TransactWriteItems", TransactItems=[put("b")], ClientRequestToken="t1")
    assert other["__type"].endswith("#IdempotentParameterMismatchException")
    run(store, add, ClientRequestToken="t2")
    run(store, add)
    assert items(store)["a"]["n"] == N(3)
    store.clock.advance(600)
    run(store, add, ClientRequestToken="t1")
    assert items(store)["a"]["n"] == N(4)


def test_the_consumed_capacity_of_a_repeated_request(store: DynamoStore) -> None:
    """It is calculated from the larger one of the old and the new item (measured with AWS)."""

    def costs(token: str, *actions: dict[str, Any]) -> list[dict[str, Any]]:
        found: list[dict[str, Any]] = []
        for _ in range(2):
            found += run(store, *actions, ClientRequestToken=token, ReturnConsumedCapacity="TOTAL")["ConsumedCapacity"]
        assert "ReadCapacityUnits" not in found[0]
        assert "WriteCapacityUnits" not in found[1]
        return found

    def units(token: str, *actions: dict[str, Any]) -> list[float]:
        return [one["CapacityUnits"] for one in costs(token, *actions)]

    large = S("x" * 9000)
    store.call("PutItem", TableName="one", Item={"pk": S("a"), "x": large})
    assert units("check", check("a", "attribute_exists(pk)")) == [18.0, 6.0]
    assert units("shrink", put("a")) == [18.0, 6.0]
    grown = {"Put": {"TableName": "one", "Item": {"pk": S("a"), "x": large}}}
    assert units("grow", grown) == [18.0, 6.0]
    assert units("delete", delete("a"), put("b")) == [20.0, 8.0]
    again = run(store, put("b"), ClientRequestToken="quiet")
    assert again == run(store, put("b"), ClientRequestToken="quiet") == {}


def test_the_token_of_a_cancelled_transaction_can_be_used_again(store: DynamoStore) -> None:
    fresh = update("a", "SET n = :n", {":n": N(1)}, ConditionExpression="attribute_exists(pk)")
    request = {"TransactItems": [fresh], "ClientRequestToken": "t"}
    assert "TransactionCanceled" in store.refuse("TransactWriteItems", **request)
    store.call("PutItem", TableName="one", Item={"pk": S("a")})
    store.call("TransactWriteItems", **request)
    assert items(store)["a"]["n"] == N(1)


def test_expired_tokens_are_deleted(store: DynamoStore) -> None:
    for number in range(10):
        run(store, put("a"), ClientRequestToken=f"t{number}")
    store.clock.advance(601)
    for number in range(5):
        run(store, put("a"), ClientRequestToken=f"new{number}")
    tokens = [key for key in store.view.dump() if key[:2] in (b"Dk", b"De")]
    assert len(tokens) == 2 * 5


def test_tokens_have_at_most_36_characters(store: DynamoStore) -> None:
    run(store, put("a"), ClientRequestToken="x" * 36)
    assert "clientRequestToken" in refuse(store, put("a"), ClientRequestToken="x" * 37)


def test_indexes_consume_the_same_capacity_in_a_transaction(store: DynamoStore) -> None:
    """Only the table consumes twice as much (measured with AWS)."""
    item = {"pk": S("a"), "sk": S("b"), "tag": S("t"), "when": N(1), "x": S("x" * 1500)}
    whole = {"Put": {"TableName": "full", "Item": item}}
    first = run(store, whole, ReturnConsumedCapacity="INDEXES")
    assert first["ConsumedCapacity"] == [
        {
            "TableName": "full",
            "CapacityUnits": 8.0,
            "WriteCapacityUnits": 8.0,
            "Table": {"CapacityUnits": 4.0, "WriteCapacityUnits": 4.0},
            "LocalSecondaryIndexes": {"by_when": {"CapacityUnits": 2.0, "WriteCapacityUnits": 2.0}},
            "GlobalSecondaryIndexes": {"by_tag": {"CapacityUnits": 2.0, "WriteCapacityUnits": 2.0}},
        }
    ]
    again = run(store, whole, ReturnConsumedCapacity="TOTAL")
    assert again["ConsumedCapacity"] == [{"TableName": "full", "CapacityUnits": 4.0, "WriteCapacityUnits": 4.0}]


def test_a_too_long_token_is_reported_first(store: DynamoStore) -> None:
    message = refuse(store, put("a"), ClientRequestToken="x" * 37, ReturnConsumedCapacity="BOGUS")
    assert message.startswith("2 validation errors detected: Value 'xxx")
    assert message.endswith("enum value set: [INDEXES, TOTAL, NONE]")


def test_item_collection_metrics(store: DynamoStore) -> None:
    item = {"pk": S("p"), "sk": S("1")}
    response = run(store, {"Put": {"TableName": "full", "Item": item}}, ReturnItemCollectionMetrics="SIZE")
    assert response == {
        "ItemCollectionMetrics": {"full": [{"ItemCollectionKey": {"pk": S("p")}, "SizeEstimateRangeGB": [0.0, 1.0]}]}
    }


TOO_DEEP = (
    "Nesting Levels have exceeded supported limits: Attributes in the item have nested levels beyond supported limit"
)
EMPTY_NAME = "Empty attribute name"


def nested(levels: int) -> dict[str, Any]:
    value: dict[str, Any] = S("leaf")
    for _ in range(levels):
        value = {"M": {"n": value}}
    return value


def put_item(**item: Any) -> dict[str, Any]:
    """Return the error of a request for a missing table, to test what is reported before that."""
    return {"Put": {"TableName": "none", "Item": {"pk": S("a"), **item}}}


def test_the_first_invalid_action_is_reported(store: DynamoStore) -> None:
    empty, deep = put_item(**{"": S("x")}), put_item(d=nested(40))
    wrong = {"Put": {"TableName": "none", "Item": {"pk": S("b")}, "ConditionExpression": "a = = b"}}
    syntax = 'Invalid ConditionExpression: Syntax error; token: "=", near: "= = b"'
    assert refuse(store, empty, deep) == EMPTY_NAME
    assert refuse(store, deep, empty) == TOO_DEEP
    assert refuse(store, deep, wrong) == TOO_DEEP
    assert refuse(store, wrong, deep) == syntax


def test_the_order_of_errors_about_names_and_nesting(store: DynamoStore) -> None:
    inside = {"M": {"": S("x")}}
    assert refuse(store, put_item(d=nested(100), **{"": S("x")})) == EMPTY_NAME
    assert refuse(store, put_item(m=inside, d=nested(40))) == TOO_DEEP
    assert refuse(store, put_item(m=inside)) == EMPTY_NAME
    assert refuse(store, put_item(m={"L": [inside]})) == EMPTY_NAME


def test_errors_in_expressions_are_reported_before_very_deep_nesting(store: DynamoStore) -> None:
    def deletion(levels: int, **more: Any) -> dict[str, Any]:
        return {"Delete": {"TableName": "none", "Key": {"pk": nested(levels)}, **more}}

    wrong = {"ConditionExpression": "a = = b"}
    assert refuse(store, deletion(100, **wrong)).startswith("Invalid ConditionExpression: Syntax error")
    assert refuse(store, deletion(40, **wrong)) == TOO_DEEP
    assert refuse(store, deletion(100)) == TOO_DEEP
    long = {"ConditionExpression": " AND ".join(["a = :v"] * 400), "ExpressionAttributeValues": {":v": S("x")}}
    size = len(long["ConditionExpression"])
    assert refuse(store, deletion(100, **long)) == (
        f"Invalid ConditionExpression: Expression size has exceeded the maximum allowed size; expression size: {size}"
    )


def test_the_error_for_a_too_long_update_does_not_contain_its_size(store: DynamoStore) -> None:
    expression = "SET " + ", ".join(f"a{number} = :v" for number in range(500))
    assert refuse(store, update("a", expression, {":v": S("x")})) == (
        "Invalid UpdateExpression: Expression size has exceeded the maximum allowed size;"
    )


def test_values_of_expressions_can_have_one_more_level_than_attributes(store: DynamoStore) -> None:
    store.call("PutItem", TableName="one", Item={"pk": S("a")})
    values = {":d": nested(32)}
    found = reasons(store, check("a", "d = :d", ExpressionAttributeValues=values))
    assert found == [{"Code": "ConditionalCheckFailed", "Message": "The conditional request failed"}]
    assert reasons(store, update("a", "SET d = :d", values)) == [{"Code": "ValidationError", "Message": TOO_DEEP}]
    assert refuse(store, update("a", "SET d = :d", {":d": nested(33)})) == (
        f"ExpressionAttributeValues contains invalid value: {TOO_DEEP} for key :d"
    )


@pytest.mark.parametrize("is_finalized", [False, True])
def test_after_finalize_a_repeated_request_may_spell_numbers_and_tables_differently(
    store: DynamoStore, is_finalized: bool
) -> None:
    if not is_finalized:
        store.view.format_version = Since.DYNAMODB_EQUAL_REQUESTS - 1
    key = {"pk": S("a")}

    def requests(table: str, number: str) -> dict[str, dict[str, Any]]:
        update = {"Key": key, "UpdateExpression": "ADD n :n", "ExpressionAttributeValues": {":n": N(number)}}
        statement = {"Statement": "UPDATE one SET n = n + ? WHERE pk = 'a'", "Parameters": [N(number)]}
        return {
            "TransactWriteItems": {"TransactItems": [{"Update": {"TableName": table, **update}}]},
            "ExecuteTransaction": {"TransactStatements": [statement]},
        }

    first, second = ("one", "1.0"), ("arn:aws:dynamodb:us-east-1:123456789012:table/one", "1")
    for spelling in (first, second if is_finalized else first):
        for operation, request in requests(*spelling).items():
            store.call(operation, ClientRequestToken="token", **request)
    assert store.call("GetItem", TableName="one", Key=key)["Item"]["n"] == N(2)
    for operation, request in requests("one", "2" if is_finalized else "1").items():
        assert "IdempotentParameterMismatch" in store.refuse(operation, ClientRequestToken="token", **request)
