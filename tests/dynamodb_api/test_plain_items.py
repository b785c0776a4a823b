"""The fast paths of PutItem, GetItem and Query have the same result as the normal paths."""

from __future__ import annotations

from typing import Any

import orjson
import pytest
from hypothesis import given
from hypothesis import strategies as st

from elastickv.dynamodb_api.items.plain_items import plain_size
from elastickv.dynamodb_api.model.attributes import check_item
from elastickv.dynamodb_api.model.errors import ApiError
from elastickv.dynamodb_api.model.registry import DYNAMODB, OPERATIONS, Call
from elastickv.dynamodb_api.model.shapes import ITEM
from tests.kit.clients.dynamo_store import DynamoStore

TEXTS = st.one_of(st.text(max_size=4), st.sampled_from(["", "é" * 300, "x" * 1500, "\x00"]))
NUMBERS = st.one_of(
    st.integers(-(10**6), 10**6).map(str),
    st.decimals(allow_nan=False, allow_infinity=False, places=3).map(str),
    st.sampled_from(["0", "-0", "01", "1e3", "1.50", ".5", "", "x", "1" * 39, "9" * 38, "²", "1E+126"]),
)
ANYTHING = st.one_of(st.none(), st.booleans(), st.integers(-9, 9), st.text(max_size=2), st.just([]), st.just({}))
VALUES: st.SearchStrategy[Any] = st.recursive(
    st.one_of(
        st.fixed_dictionaries({"S": TEXTS}),
        st.fixed_dictionaries({"N": NUMBERS}),
        st.sampled_from([{"BOOL": True}, {"NULL": True}, {"NULL": False}, {"B": "YQ=="}, {"SS": ["a"]}, {"X": "a"}]),
        st.dictionaries(st.sampled_from(["S", "N", "B", "BOOL", "NULL", "M", "L", "NS"]), ANYTHING, max_size=2),
        ANYTHING,
    ),
    lambda inner: st.one_of(
        st.fixed_dictionaries({"L": st.lists(inner, max_size=3)}),
        st.fixed_dictionaries({"M": st.dictionaries(st.sampled_from(["", "a", "é", "n" * 300]), inner, max_size=3)}),
    ),
    max_leaves=6,
)
NAMES = st.one_of(st.sampled_from(["p", "s", "v", "", "é"]), st.text(max_size=3), st.just("n" * 300))
ITEMS = st.one_of(st.dictionaries(NAMES, VALUES, max_size=5), ANYTHING)
KEYS = st.fixed_dictionaries(
    {}, optional={"p": st.one_of(st.fixed_dictionaries({"S": TEXTS}), VALUES), "s": st.one_of(VALUES), "x": VALUES}
)
GOOD = {"p": {"S": "p"}, "s": {"N": "1"}}


def compare_paths(operation: str, request: dict[str, Any]) -> bool:
    """Execute a request with the fast path on one store, and with the normal path on another. Returns whether the fast
    path has handled it."""
    declared = OPERATIONS[f"{DYNAMODB}.{operation}"]
    assert declared.fast_path is not None
    stores = DynamoStore(), DynamoStore()
    for store in stores:
        store.table("plain", "p:S s:N")
        store.table("one", "p:N")
        store.call("PutItem", TableName="plain", Item={**GOOD, "v": {"S": "there"}})
        store.call("Scan", TableName="one")  # the fast path only accepts names that were checked before
    sent = orjson.dumps(request)
    short = stores[0].view.run(lambda view: declared.fast_path and declared.fast_path(view, orjson.loads(sent)))
    if short is None:
        assert stores[0].view.dump() == stores[1].view.dump(), "the fast path has written something"
        return False
    accepted = declared.shape.accept(orjson.loads(sent))
    long = stores[1].view.run(lambda view: orjson.dumps(declared.body(Call(view, accepted))))
    assert short == long
    assert stores[0].view.dump() == stores[1].view.dump()
    return True


@given(ITEMS, st.one_of(st.just(GOOD), KEYS), st.sampled_from(["plain", "plain", "one", "none", "", None, 1]))
def test_puts(item: Any, key: dict[str, Any], name: Any) -> None:
    whole = {**item, **key} if isinstance(item, dict) else item
    compare_paths("PutItem", {"TableName": name, "Item": whole})


@given(
    st.one_of(KEYS, ANYTHING), st.sampled_from(["plain", "one", "none", ["plain"]]), st.sampled_from([True, False, 1])
)
def test_gets(key: Any, name: Any, consistent: Any) -> None:
    compare_paths("GetItem", {"TableName": name, "Key": key})
    compare_paths("GetItem", {"TableName": name, "Key": key, "ConsistentRead": consistent})


@given(
    st.sampled_from(["p = :p", "#p=:p", "s = :p", "p = :p AND s = :p", "#n = :p", "p  = :p", "p < :p", "#p = p", 1]),
    st.one_of(KEYS, VALUES, st.fixed_dictionaries({"S": st.just("p")})),
    st.fixed_dictionaries(
        {},
        optional={
            "ExpressionAttributeNames": st.sampled_from([{"#p": "p"}, {"#p": "s"}, {"p": "p"}, {"#p": "p", "#q": "s"}]),
            "Limit": st.sampled_from([0, 1, 2, 1.5, True, 1 << 40]),
            "ScanIndexForward": st.sampled_from([True, False, 1]),
            "ConsistentRead": st.booleans(),
            "Select": st.just("COUNT"),
            "ReturnConsumedCapacity": st.sampled_from(["TOTAL", "other"]),
        },
    ),
    st.sampled_from(["plain", "plain", "one", "none"]),
)
def test_queries(condition: Any, value: Any, options: dict[str, Any], name: str) -> None:
    request = {"TableName": name, "KeyConditionExpression": condition, "ExpressionAttributeValues": {":p": value}}
    compare_paths("Query", {**request, **options})


def test_common_requests_use_the_fast_path() -> None:
    document = {"L": [{"S": "a"}, {"M": {"b": {"N": "-1.5"}, "c": {"NULL": True}}}]}
    assert compare_paths("PutItem", {"TableName": "plain", "Item": {**GOOD, "d": document, "e": {"BOOL": False}}})
    assert compare_paths("PutItem", {"TableName": "one", "Item": {"p": {"N": "-12345.5"}}})
    assert compare_paths("GetItem", {"TableName": "plain", "Key": GOOD})
    assert compare_paths("GetItem", {"TableName": "plain", "Key": {**GOOD, "s": {"N": "2"}}, "ConsistentRead": True})
    query = {"TableName": "plain", "ExpressionAttributeValues": {":p": GOOD["p"]}}
    assert compare_paths("Query", {**query, "KeyConditionExpression": "p = :p", "Limit": 1, "ScanIndexForward": False})
    names = {"ExpressionAttributeNames": {"#n0": "p"}}
    assert compare_paths("Query", {**query, **names, "KeyConditionExpression": "#n0 = :p"})
    of_pynamodb = {"ExpressionAttributeNames": {"#0": "p"}, "ReturnConsumedCapacity": "TOTAL"}
    assert compare_paths("Query", {**query, **of_pynamodb, "KeyConditionExpression": "#0 = :p"})


def test_a_reserved_word_needs_a_placeholder_on_the_fast_path() -> None:
    store = DynamoStore()
    store.table("words", "name:S")
    store.call("Scan", TableName="words")
    request = {"TableName": "words", "ExpressionAttributeValues": {":n": {"S": "a"}}}
    with pytest.raises(ApiError, match="reserved"):
        store.call("Query", **request, KeyConditionExpression="name = :n")


@pytest.mark.parametrize(
    "options",
    [{"ReturnValues": "NONE"}, {"Unknown": 1}, {"ConditionExpression": "attribute_exists(p)"}, {"Expected": None}],
)
def test_other_parameters_use_the_normal_path(options: dict[str, Any]) -> None:
    assert not compare_paths("PutItem", {"TableName": "plain", "Item": GOOD, **options})
    assert not compare_paths("GetItem", {"TableName": "plain", "Key": GOOD, **options})


def test_tables_with_indexes_or_a_stream_use_the_normal_path() -> None:
    store = DynamoStore()
    store.table("indexed", "p:S", indexes=[("i", "a:S", "ALL")])
    declared = OPERATIONS[f"{DYNAMODB}.PutItem"]
    store.call("PutItem", TableName="indexed", Item={"p": {"S": "1"}, "a": {"S": "1"}})
    assert declared.fast_path is not None
    assert declared.fast_path(store.view, {"TableName": "indexed", "Item": {"p": {"S": "1"}}}) is None


@given(ITEMS)
def test_plain_items_pass_all_checks_unchanged(item: Any) -> None:
    sent = orjson.dumps(item)
    size = plain_size(item)
    assert orjson.dumps(item) == sent
    if size < 0:
        return
    copy = ITEM.convert(orjson.loads(sent))
    try:
        assert check_item(copy) == size
    except ApiError as error:
        pytest.fail(f"plain, and yet {error.message}")
    assert orjson.dumps(copy) == sent


def nested(levels: int) -> dict[str, Any]:
    value: dict[str, Any] = {"S": "x"}
    for level in range(levels):
        value = {"L": [value]} if level % 2 else {"M": {"m": value}}
    return {"a": value}


def test_depth() -> None:
    assert plain_size(nested(31)) == check_item(nested(31))
    assert plain_size(nested(32)) == -1
