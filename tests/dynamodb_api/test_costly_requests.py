"""The most expensive requests that a client can send must not block the event loop for long. The limits are many times
what they take now, but much less than algorithms with quadratic time would take."""

from collections.abc import Iterator
from time import thread_time
from typing import Any

import pytest

from elastickv.dynamodb_api.expressions import evaluate, update
from elastickv.dynamodb_api.items import reads, transactions
from elastickv.dynamodb_api.operations import batches
from tests.kit.clients.dynamo_store import DynamoStore, S

SECONDS = 5.0
"""The limit of CPU time."""
NUMBERS = [str(number) for number in range(200_000)]


@pytest.fixture
def store() -> DynamoStore:
    store = DynamoStore()
    store.table("some", "pk:S")
    return store


@pytest.fixture
def measured(report_time) -> Iterator[None]:
    began = thread_time()
    yield
    report_time(thread_time() - began, limit=SECONDS)


@pytest.mark.parametrize(
    "value",
    [
        {"SS": [*NUMBERS, NUMBERS[-1]]},
        {"BS": [*(f"{number:08}" for number in range(200_000)), "00199999"]},
        {"NS": [*NUMBERS, NUMBERS[-1]]},
        {"N": "1" * 15_000_000 + "x"},
    ],
    ids=["SS", "BS", "NS", "N"],
)
@pytest.mark.usefixtures("measured")
def test_an_invalid_value_is_refused_quickly(store: DynamoStore, value: dict[str, Any]) -> None:
    assert store.refuse("PutItem", TableName="some", Item={"pk": S("a"), "value": value}).startswith(
        "ValidationException"
    )


@pytest.mark.usefixtures("measured")
def test_many_members_are_deleted_from_a_large_set(store: DynamoStore) -> None:
    store.call("PutItem", TableName="some", Item={"pk": S("a"), "value": {"SS": NUMBERS[:70_000]}})
    request = {"UpdateExpression": "DELETE #v :v", "ExpressionAttributeNames": {"#v": "value"}}
    absent = {"SS": [f"x{number}" for number in NUMBERS]}
    values = {":v": absent}
    store.call("UpdateItem", TableName="some", Key={"pk": S("a")}, ExpressionAttributeValues=values, **request)
    assert len(store.call("GetItem", TableName="some", Key={"pk": S("a")})["Item"]["value"]["SS"]) == 70_000


def test_a_transaction_reads_a_limited_size(store: DynamoStore, monkeypatch: pytest.MonkeyPatch) -> None:
    """A hundred items of 400 KB can be 280 MB of JSON."""
    monkeypatch.setattr(transactions, "MAX_STORED_BYTES", 10_000)
    for key in "ab":
        store.call("PutItem", TableName="some", Item={"pk": S(key), "bits": {"L": [{"NULL": True}] * 500}})
    checks = [
        {
            "ConditionCheck": {
                "TableName": "some",
                "Key": {"pk": S(key)},
                "ConditionExpression": "attribute_exists(bits)",
            }
        }
        for key in "ab"
    ]
    store.call("TransactWriteItems", TransactItems=checks[:1])
    message = "ValidationException: Transaction payload size cannot exceed 4 MB"
    assert store.refuse("TransactWriteItems", TransactItems=checks) == message


@pytest.fixture
def impatient(monkeypatch: pytest.MonkeyPatch) -> None:
    """Let all time limits be exceeded at the second check."""
    monkeypatch.setattr(evaluate, "MAX_SECONDS", -1.0)
    monkeypatch.setattr(update, "MAX_SECONDS", -1.0)
    monkeypatch.setattr(reads, "PAGE_SECONDS", -1.0)
    monkeypatch.setattr(transactions, "MAX_SECONDS", -1.0)
    monkeypatch.setattr(batches, "MAX_SECONDS", -1.0)


@pytest.mark.usefixtures("impatient")
def test_a_slow_filter_ends_the_page_and_skips_no_items(store: DynamoStore) -> None:
    keys = [str(number) for number in range(7)]
    for key in keys:
        store.call("PutItem", TableName="some", Item={"pk": S(key)})
    request: dict[str, Any] = {
        "TableName": "some",
        "FilterExpression": "pk <> :x",
        "ExpressionAttributeValues": {":x": S("x")},
    }
    found, pages = [], 0
    while True:
        response = store.call("Scan", **request)
        found += [item["pk"]["S"] for item in response["Items"]]
        pages += 1
        if "LastEvaluatedKey" not in response:
            break
        request["ExclusiveStartKey"] = response["LastEvaluatedKey"]
    assert sorted(found) == keys
    assert pages > 1


@pytest.mark.usefixtures("impatient")
@pytest.mark.parametrize("condition", [" OR ".join(["contains(bits, :v)"] * 9), "bits IN (:v, :v, :v)"])
def test_a_slow_condition_is_refused(store: DynamoStore, condition: str) -> None:
    item = {"pk": S("a"), "bits": {"L": [{"NULL": True}]}}
    store.call("PutItem", TableName="some", Item=item)
    values = {":v": {"BOOL": True}}
    refused = store.refuse(
        "PutItem", TableName="some", Item=item, ConditionExpression=condition, ExpressionAttributeValues=values
    )
    assert refused == f"ValidationException: {evaluate.TOO_LONG}"


@pytest.mark.usefixtures("impatient")
def test_a_slow_transaction_is_refused(store: DynamoStore) -> None:
    puts = [{"Put": {"TableName": "some", "Item": {"pk": S(key)}}} for key in "abc"]
    assert store.refuse("TransactWriteItems", TransactItems=puts).endswith(transactions.TOO_LONG)
    statements = [{"Statement": f"INSERT INTO some VALUE {{'pk': '{key}'}}"} for key in "abc"]
    assert store.refuse("ExecuteTransaction", TransactStatements=statements).endswith(transactions.TOO_LONG)
    assert store.call("Scan", TableName="some")["Count"] == 0


@pytest.mark.usefixtures("impatient")
def test_the_last_statements_of_a_slow_batch_are_not_executed(store: DynamoStore) -> None:
    statements = [{"Statement": f"INSERT INTO some VALUE {{'pk': '{key}'}}"} for key in "abc"]
    responses = store.call("BatchExecuteStatement", Statements=statements)["Responses"]
    undone = [one for one in responses if "Error" in one]
    assert [one["Error"]["Code"] for one in undone] == ["ThrottlingError"] * len(undone)
    assert undone
    assert store.call("Scan", TableName="some")["Count"] == len(responses) - len(undone)


@pytest.mark.usefixtures("impatient")
def test_a_slow_batch_get_item_has_unprocessed_keys(store: DynamoStore) -> None:
    wanted: dict[str, Any] = {"some": {"Keys": [{"pk": S(key)} for key in "abcde"]}}
    for key in wanted["some"]["Keys"]:
        store.call("PutItem", TableName="some", Item=key)
    found: list[dict[str, Any]] = []
    calls = 0
    while wanted:
        response = store.call("BatchGetItem", RequestItems=wanted)
        found += response["Responses"]["some"]
        wanted = response["UnprocessedKeys"]
        calls += 1
    assert [item["pk"]["S"] for item in found] == list("abcde")
    assert calls > 1


@pytest.mark.parametrize("operand", ["bits", "list_append(bits, bits)", ":v"])
@pytest.mark.usefixtures("measured")
def test_hundreds_of_copies_of_a_long_list(store: DynamoStore, operand: str) -> None:
    bits = {"L": [{"NULL": True}] * 150_000}
    store.call("PutItem", TableName="some", Item={"pk": S("a"), "bits": bits})
    copies = ", ".join(f"b{number} = {operand}" for number in range(120))
    values = {"ExpressionAttributeValues": {":v": bits}} if operand == ":v" else {}
    request = {"TableName": "some", "Key": {"pk": S("a")}, "UpdateExpression": f"SET {copies}", **values}
    assert store.refuse("UpdateItem", **request).endswith("Item size to update has exceeded the maximum allowed size")


@pytest.mark.usefixtures("impatient")
def test_a_slow_update_is_refused(store: DynamoStore) -> None:
    request = {"TableName": "some", "Key": {"pk": S("a")}, "UpdateExpression": "SET a = pk, b = pk, c = pk"}
    assert store.refuse("UpdateItem", **request).endswith(update.TOO_LONG)
