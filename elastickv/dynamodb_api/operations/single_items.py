"""GetItem, PutItem, DeleteItem and UpdateItem."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from elastickv.dynamodb_api.expressions import legacy
from elastickv.dynamodb_api.expressions.charge import update_size
from elastickv.dynamodb_api.expressions.nodes import Update
from elastickv.dynamodb_api.expressions.update import LEGACY_MISMATCH, WRONG_TYPE
from elastickv.dynamodb_api.items import item_shapes, items, records, writes
from elastickv.dynamodb_api.items.capacity import ConsumedCapacity, capacity_mode, read_units
from elastickv.dynamodb_api.items.items import item_key
from elastickv.dynamodb_api.items.parameters import Expressions, check_styles
from elastickv.dynamodb_api.items.plain_items import plain_item_key, plain_size, plain_table
from elastickv.dynamodb_api.items.projections import Projection
from elastickv.dynamodb_api.items.writes import ItemTest
from elastickv.dynamodb_api.model.attributes import (
    EMPTY_NAME,
    MAX_ITEM_BYTES,
    TOO_LARGE,
    UPDATE_TOO_LARGE,
    Value,
    check_item,
    check_name,
)
from elastickv.dynamodb_api.model.errors import ValidationException
from elastickv.dynamodb_api.model.kinds import Boolean, MapOf, String, Struct, required
from elastickv.dynamodb_api.model.registry import READ, WRITE, Call, Growth, operation
from elastickv.dynamodb_api.model.shapes import (
    ATTRIBUTE_VALUE,
    ITEM,
    NAMES,
    RETURN_CONSUMED_CAPACITY,
    RETURN_ITEM_COLLECTION_METRICS,
    TABLE_NAME,
    VALUES,
    Shape,
)
from elastickv.dynamodb_api.model.validation_messages import newer_messages, prefixed_messages
from elastickv.dynamodb_api.tables import item_checks, tables
from elastickv.kv.views.view import View


def _fast_get(view: View, request: dict[str, Any]) -> bytes | None:
    """The fast path for requests with a plain key and without projection."""
    if len(request) != 2 and (len(request) != 3 or request.get("ConsistentRead").__class__ is not bool):
        return None
    key: Any = request.get("Key")
    if plain_size(key) < 0:
        return None
    table = plain_table(view, request.get("TableName"))
    if table is None or len(key) != len(table.keys):
        return None
    engine_key = plain_item_key(table, key)
    if engine_key is None:
        return None
    record = view.get(engine_key)
    return b"{}" if record is None else b'{"Item":%b}' % record[records.BODY :]


@operation(
    "GetItem",
    permission=READ,
    shape=Shape(
        ReturnConsumedCapacity=RETURN_CONSUMED_CAPACITY,
        AttributesToGet=item_shapes.ATTRIBUTES_TO_GET,
        TableName=required(TABLE_NAME),
        Key=required(ITEM),
        ConsistentRead=Boolean(),
        ProjectionExpression=String(),
        ExpressionAttributeNames=NAMES,
    ),
    write=False,
    fast_path=_fast_get,
)
@newer_messages
def get_item(call: Call) -> dict[str, Any]:
    """Read the item with a key."""
    request = call.request
    check_styles(request, ("ProjectionExpression",), ("AttributesToGet",))
    key = request["Key"]
    check_item(key)
    projection = Projection(request)

    table = tables.table(call.view, request["TableName"])
    item_checks.check_key(table, key)
    projection.check_keys(table)
    record = call.view.get(item_key(table, key))
    response: dict[str, Any] = {}
    if record is not None:
        response["Item"] = projection.of(record)
    mode = capacity_mode(request)
    if mode:
        consumed = ConsumedCapacity(request["TableName"])
        size = records.size(record) if record is not None else 0
        consumed.read(read_units(size, request.get("ConsistentRead", False)))
        response["ConsumedCapacity"] = consumed.describe(mode)
    return response


def _fast_put(view: View, request: dict[str, Any]) -> bytes | None:
    """The fast path for a plain item without other parameters, if the table has no indexes and no stream."""
    if len(request) != 2:
        return None
    item: Any = request.get("Item")
    size = plain_size(item)
    if size < 0 or size > MAX_ITEM_BYTES:
        return None
    table = plain_table(view, request.get("TableName"))
    if table is None or table.indexes or table.stream_view:
        return None
    engine_key = plain_item_key(table, item)
    if engine_key is None:
        return None
    items.store(view, table, engine_key, view.get(engine_key), item, size)
    return b"{}"


@operation(
    "PutItem",
    permission=WRITE,
    growth=Growth.CHECKED_IN_BODY,
    shape=item_shapes.WriteShape(
        ReturnConsumedCapacity=RETURN_CONSUMED_CAPACITY,
        TableName=required(TABLE_NAME),
        Item=required(ITEM),
        ConditionalOperator=item_shapes.CONDITIONAL_OPERATOR,
        Expected=item_shapes.EXPECTED,
        ReturnValues=item_shapes.RETURN_VALUES,
        ReturnItemCollectionMetrics=RETURN_ITEM_COLLECTION_METRICS,
        ReturnValuesOnConditionCheckFailure=item_shapes.ON_CONDITION_FAILURE,
        ConditionExpression=String(),
        ExpressionAttributeValues=VALUES,
        ExpressionAttributeNames=NAMES,
    ),
    undo_on_error=False,
    fast_path=_fast_put,
)
def put_item(call: Call) -> dict[str, Any]:
    """Write an item. It replaces the item with the same key."""
    view, request = call.view, call.request
    item = request["Item"]
    size, condition = _read_condition(request)
    if size > MAX_ITEM_BYTES:
        raise ValidationException(TOO_LARGE)

    table = tables.table(view, request["TableName"])
    item_checks.check_item(table, item)

    def write() -> dict[str, Any]:
        change = writes.put(view, table, item, size, condition, return_item=item_shapes.returns_item(request))
        return _response(call, change, item)

    return writes.atomically(view, table, write)


@prefixed_messages
def _read_condition(request: Mapping[str, Any]) -> tuple[int, ItemTest | None]:
    """Check everything in a put or delete that does not depend on the table. Returns the size of the item or key, and
    the condition."""
    check_styles(request, ("ConditionExpression",), ("Expected", "ConditionalOperator"), newer_messages=True)
    size = check_item(request["Item"] if "Item" in request else request["Key"])
    if request.get("ReturnValues", "NONE") not in ("ALL_OLD", "NONE"):
        raise ValidationException("ReturnValues can only be ALL_OLD or NONE")
    if "Item" in request and size > MAX_ITEM_BYTES:
        return size, None  # AWS does not report other errors
    condition = item_shapes.expected_of(request)
    expressions = Expressions(request, newer_messages=True)
    condition = item_shapes.expression_of(expressions) or condition
    expressions.finish()
    return size, condition


def _response(
    call: Call, change: writes.Change, key: Mapping[str, Value], update: Update | None = None
) -> dict[str, Any]:
    attributes = writes.returned(call.request.get("ReturnValues", "NONE"), change, update)
    return item_shapes.add_metrics(call, change, {} if attributes is None else {"Attributes": attributes}, key)


@operation(
    "DeleteItem",
    permission=WRITE,
    growth=Growth.CHECKED_IN_BODY,
    shape=item_shapes.WriteShape(
        ReturnConsumedCapacity=RETURN_CONSUMED_CAPACITY,
        TableName=required(TABLE_NAME),
        ReturnValues=item_shapes.RETURN_VALUES,
        ReturnItemCollectionMetrics=RETURN_ITEM_COLLECTION_METRICS,
        Key=required(ITEM),
        ConditionalOperator=item_shapes.CONDITIONAL_OPERATOR,
        Expected=item_shapes.EXPECTED,
        ReturnValuesOnConditionCheckFailure=item_shapes.ON_CONDITION_FAILURE,
        ConditionExpression=String(),
        ExpressionAttributeValues=VALUES,
        ExpressionAttributeNames=NAMES,
    ),
    undo_on_error=False,
)
def delete_item(call: Call) -> dict[str, Any]:
    """Delete the item with a key, if it exists."""
    request = call.request
    key = request["Key"]
    _, condition = _read_condition(request)
    table = tables.table(call.view, request["TableName"])
    item_checks.check_key(table, key)

    def write() -> dict[str, Any]:
        change = writes.delete(call.view, table, key, condition, return_item=item_shapes.returns_item(request))
        return _response(call, change, key)

    return writes.atomically(call.view, table, write)


@operation(
    "UpdateItem",
    permission=WRITE,
    growth=Growth.CHECKED_IN_BODY,
    shape=item_shapes.WriteShape(
        one_by_one=True,
        ReturnConsumedCapacity=RETURN_CONSUMED_CAPACITY,
        TableName=required(TABLE_NAME),
        ReturnItemCollectionMetrics=RETURN_ITEM_COLLECTION_METRICS,
        ReturnValues=item_shapes.RETURN_VALUES,
        ConditionalOperator=item_shapes.CONDITIONAL_OPERATOR,
        Key=required(ITEM),
        Expected=item_shapes.EXPECTED,
        AttributeUpdates=MapOf(
            Struct("AttributeValueUpdate", Action=String(enum=("ADD", "DELETE", "PUT")), Value=ATTRIBUTE_VALUE)
        ),
        ReturnValuesOnConditionCheckFailure=item_shapes.ON_CONDITION_FAILURE,
        ConditionExpression=String(),
        UpdateExpression=String(),
        ExpressionAttributeValues=VALUES,
        ExpressionAttributeNames=NAMES,
    ),
    undo_on_error=False,
)
def update_item(call: Call) -> dict[str, Any]:
    """Change attributes of an item, or create the item."""
    request = call.request
    key = request["Key"]
    actions, values, nested_heads, condition = _read_update(request)

    table = tables.table(call.view, request["TableName"])
    item_checks.check_key(table, key)
    if actions is not None:
        item_checks.check_update(table, actions, values)
    item_checks.check_nested_keys(table, nested_heads)
    if "UpdateExpression" in request:
        assert actions is not None
        if update_size(actions, values) > MAX_ITEM_BYTES:
            raise ValidationException(UPDATE_TOO_LARGE)

    def write() -> dict[str, Any]:
        change = writes.update(
            call.view,
            table,
            key,
            actions,
            values,
            condition,
            return_item=item_shapes.returns_item(request),
            mismatch=LEGACY_MISMATCH if "AttributeUpdates" in request else WRONG_TYPE,
        )
        return _response(call, change, key, actions)

    return writes.atomically(call.view, table, write)


@prefixed_messages
def _read_update(request: Mapping[str, Any]) -> tuple[Update | None, Mapping[str, Value], set[str], ItemTest | None]:
    """Check everything that does not depend on the table. Returns the update, its values, the top-level attributes of
    its nested paths, and the condition."""
    check_styles(
        request,
        ("UpdateExpression", "ConditionExpression"),
        ("AttributeUpdates", "Expected", "ConditionalOperator"),
        newer_messages=True,
    )
    check_item(request["Key"])
    actions: Update | None = None
    values: Mapping[str, Value] = {}
    legacy_updates = request.get("AttributeUpdates")
    if legacy_updates is not None:
        if "" in legacy_updates:
            raise ValidationException(EMPTY_NAME)
        for name in legacy_updates:
            check_name(name)
        actions, values = legacy.attribute_updates(legacy_updates)
    condition = item_shapes.expected_of(request)
    expressions = Expressions(request, newer_messages=True)
    prepared = expressions.update()
    condition = item_shapes.expression_of(expressions) or condition
    expressions.finish()
    if prepared is None:
        return actions, values, set(), condition
    return prepared.tree, expressions.values, prepared.nested_heads, condition
