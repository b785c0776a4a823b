"""BatchGetItem and BatchWriteItem."""

from __future__ import annotations

from typing import Any, Final

import orjson

from elastickv.dynamodb_api.items import records, writes
from elastickv.dynamodb_api.items.capacity import ConsumedCapacity, capacity_mode, collection_metrics, read_units
from elastickv.dynamodb_api.items.fetching import fetching_together
from elastickv.dynamodb_api.items.item_shapes import ATTRIBUTES_TO_GET
from elastickv.dynamodb_api.items.items import item_key
from elastickv.dynamodb_api.items.parameters import check_styles
from elastickv.dynamodb_api.items.projections import Projection
from elastickv.dynamodb_api.model import pacing
from elastickv.dynamodb_api.model.attributes import MAX_ITEM_BYTES, SEVERAL, TOO_LARGE, Item, check_item
from elastickv.dynamodb_api.model.errors import ValidationException
from elastickv.dynamodb_api.model.kinds import BAD_KEYS, Boolean, ListOf, MapOf, String, Struct, required
from elastickv.dynamodb_api.model.registry import READ, WRITE, Call, Growth, operation, tables_in
from elastickv.dynamodb_api.model.shapes import (
    ITEM,
    NAMES,
    NEW_TABLE_NAME,
    RETURN_CONSUMED_CAPACITY,
    RETURN_ITEM_COLLECTION_METRICS,
    Shape,
)
from elastickv.dynamodb_api.model.time_limit import TimeLimit
from elastickv.dynamodb_api.model.validation_messages import ONE_ERROR, newer_messages
from elastickv.dynamodb_api.tables import item_checks, tables
from elastickv.dynamodb_api.tables.tables import Table
from elastickv.thresholds import THRESHOLDS

MAX_KEYS: Final = 100
MAX_ANSWER_BYTES: Final = 16 << 20
MAX_SECONDS: Final = 0.25
"""The limit of CPU time. The remaining keys are returned as UnprocessedKeys, like those after 16 MB."""
DUPLICATES: Final = "Provided list of item keys contains duplicates"

_AT_LEAST_ONE: Final = "failed to satisfy constraint: Member must have length greater than or equal to 1"
_BLOCK: Final = Struct(
    "KeysAndAttributes",
    Keys=required(ListOf(ITEM)),
    AttributesToGet=ATTRIBUTES_TO_GET,
    ConsistentRead=Boolean(),
    ProjectionExpression=String(),
    ExpressionAttributeNames=NAMES,
)


class _Blocks(MapOf):
    def show(self, value: Any) -> str:
        return orjson.dumps(value).decode()  # in messages about this request, AWS formats the value as JSON


@operation(
    "BatchGetItem",
    permission=READ,
    authorize=tables_in("RequestItems"),
    shape=Shape(
        RequestItems=required(_Blocks(_BLOCK, keys=NEW_TABLE_NAME)),
        ReturnConsumedCapacity=RETURN_CONSUMED_CAPACITY,
    ),
    write=False,
)
@newer_messages
def batch_get_item(call: Call) -> dict[str, Any]:
    """Read items of several tables by their keys."""
    blocks: dict[str, dict[str, Any]] = call.request["RequestItems"]
    if not blocks:
        raise ValidationException(f"{ONE_ERROR}Value at 'RequestItems' {_AT_LEAST_ONE}")
    projections = _check_get(blocks)

    found = {name: tables.table(call.view, name) for name in blocks}
    for name, block in blocks.items():
        for key in block["Keys"]:
            item_checks.check_key(found[name], key)
        projections[name].check_keys(found[name])
    call.view.expect(item_key(found[name], key) for name, block in blocks.items() for key in block["Keys"])
    responses: dict[str, list[Any]] = {}
    unprocessed: dict[str, dict[str, Any]] = {}
    consumed = []
    time_limit = TimeLimit(MAX_SECONDS)
    total = 0
    for name, block in blocks.items():
        table = found[name]
        items = responses.setdefault(name, [])
        cost = ConsumedCapacity(name)
        consistent = bool(block.get("ConsistentRead"))
        for number, key in enumerate(block["Keys"]):
            pacing.checkpoint(long=total > THRESHOLDS.long_answer_bytes)
            record = call.view.get(item_key(table, key))
            size = records.size(record) if record is not None else 0
            if total + size > MAX_ANSWER_BYTES or time_limit.is_exceeded():
                unprocessed[name] = {**block, "Keys": block["Keys"][number:]}
                break
            total += size
            cost.read(read_units(size, consistent))
            if record is not None:
                items.append(projections[name].of(record))
        consumed.append(cost)
    response: dict[str, Any] = {"Responses": responses, "UnprocessedKeys": unprocessed}
    mode = capacity_mode(call.request)
    if mode:
        response["ConsumedCapacity"] = [cost.describe(mode) for cost in consumed]
    return response


def _check_get(blocks: dict[str, dict[str, Any]]) -> dict[str, Projection]:
    """Check everything that does not depend on the tables."""
    for name, block in blocks.items():
        count = len(block["Keys"])
        if not 1 <= count <= MAX_KEYS:
            constraint = f"failed to satisfy constraint: Member must have length less than or equal to {MAX_KEYS}"
            raise ValidationException(
                f"{ONE_ERROR}Value at 'RequestItems.{name}.member.Keys' {constraint if count else _AT_LEAST_ONE}"
            )
    projections: dict[str, Projection] = {}
    count = 0
    for name, block in blocks.items():
        check_styles(block, ("ProjectionExpression",), ("AttributesToGet",))
        projections[name] = Projection(block)
        seen = set()
        for key in block["Keys"]:
            check_item(key)
            seen.add(orjson.dumps(key, option=orjson.OPT_SORT_KEYS))
            count += 1
        if len(seen) < len(block["Keys"]):
            raise ValidationException(DUPLICATES)
        if count > MAX_KEYS:
            raise ValidationException("Too many items requested for the BatchGetItem call")
    styles = [style for style in ("AttributesToGet", "ProjectionExpression") if _uses(blocks, style)]
    if len(styles) > 1:
        raise ValidationException(
            "Can not use both expression and non-expression parameters in the same request: "
            "Non-expression parameters: {AttributesToGet} Expression parameters: {ProjectionExpression}"
        )
    return projections


def _uses(blocks: dict[str, dict[str, Any]], parameter: str) -> bool:
    return any(parameter in block for block in blocks.values())


MAX_REQUESTS: Final = 25


class _PutRequest(Struct):
    def show(self, value: Any) -> str:
        return f"{super().show(value)[:-1]}, workloadProfileName=null)"  # AWS shows this internal member


_REQUESTS: Final = ListOf(
    Struct(
        "WriteRequest",
        PutRequest=_PutRequest("PutRequest", Item=required(ITEM)),
        DeleteRequest=Struct("DeleteRequest", Key=required(ITEM)),
    )
)


class _Shape(Shape):
    """The request of BatchWriteItem. An invalid table name is only reported if there is no other error."""

    def exception(self, request: dict[str, Any], errors: list[str]) -> ValidationException:
        others = [error for error in errors if BAD_KEYS not in error]
        return super().exception(request, others or errors)


@operation(
    "BatchWriteItem",
    permission=WRITE,
    growth=Growth.CHECKED_IN_BODY,
    authorize=tables_in("RequestItems"),
    shape=_Shape(
        ReturnConsumedCapacity=RETURN_CONSUMED_CAPACITY,
        ReturnItemCollectionMetrics=RETURN_ITEM_COLLECTION_METRICS,
        RequestItems=required(
            MapOf(_REQUESTS, keys=NEW_TABLE_NAME, values=ListOf(_REQUESTS.member, min=1, max=MAX_REQUESTS))
        ),
    ),
)
def batch_write_item(call: Call) -> dict[str, Any]:
    """Put and delete items of several tables. In contrast to AWS, either all or none of them are written."""
    requests: dict[str, list[dict[str, Any]]] = call.request["RequestItems"]
    if not requests:
        raise ValidationException("The requestItems parameter is required for BatchWriteItem")
    sizes = _check_write(requests)

    found = {name: tables.table(call.view, name) for name in requests}
    seen: set[bytes] = set()  # of all tables, because a request can have both the name and the ARN of a table
    for name, write_requests in requests.items():
        _check_table(found[name], write_requests, seen)
    keyed = ((found[name], _item_of(request)) for name in requests for request in requests[name])
    with fetching_together(call.view, ((table, item_key(table, item)) for table, item in keyed)):
        return _write(call, found, sizes)


def _write(call: Call, found: dict[str, Table], sizes: dict[str, list[int]]) -> dict[str, Any]:
    """`found` has the tables, and `sizes` is the result of `_check_write`."""
    requests: dict[str, list[dict[str, Any]]] = call.request["RequestItems"]
    response: dict[str, Any] = {"UnprocessedItems": {}}
    mode = capacity_mode(call.request)
    metrics: dict[str, list[Any]] = {}
    consumed = []
    for name, write_requests in requests.items():
        table = found[name]
        cost = ConsumedCapacity(name)
        keys = {}
        for write_request, size in zip(write_requests, sizes[name], strict=True):
            pacing.checkpoint()
            if "PutRequest" in write_request:
                key = write_request["PutRequest"]["Item"]
                change = writes.put(call.view, table, key, size)
            else:
                key = write_request["DeleteRequest"]["Key"]
                change = writes.delete(call.view, table, key)
            if mode:
                old = change.old if table.indexes else None
                cost.write(table, old, change.old_size, change.new, change.new_size)
            keys[str(key[table.hash.name])] = key
        consumed.append(cost)
        if call.request.get("ReturnItemCollectionMetrics") == "SIZE":
            table_metrics = [collection_metrics(call.view, table, key) for key in keys.values()]
            if any(table_metrics):
                metrics[name] = table_metrics
    if mode:
        response["ConsumedCapacity"] = [cost.describe(mode) for cost in consumed]
    if metrics:
        response["ItemCollectionMetrics"] = metrics
    return response


def _item_of(write_request: dict[str, Any]) -> Item:
    """Return the item to put, or the key to delete."""
    put = write_request.get("PutRequest")
    item: Item = write_request["DeleteRequest"]["Key"] if put is None else put["Item"]
    return item


def _check_write(requests: dict[str, list[dict[str, Any]]]) -> dict[str, list[int]]:
    """Check everything that does not depend on the tables. Returns the sizes of the items to put, and 0 for
    deletions."""
    sizes: dict[str, list[int]] = {}
    if sum(map(len, requests.values())) > MAX_REQUESTS:
        raise ValidationException("Too many items requested for the BatchWriteItem call")
    for name, write_requests in requests.items():
        if any(len(write_request) != 1 for write_request in write_requests):
            # AWS has this message, although the error is not about attribute values.
            raise ValidationException(SEVERAL)
        sizes[name] = []
        for write_request in write_requests:
            size = 0
            if "PutRequest" in write_request:
                size = check_item(write_request["PutRequest"]["Item"])
                if size > MAX_ITEM_BYTES:
                    raise ValidationException(TOO_LARGE)
            else:
                check_item(write_request["DeleteRequest"]["Key"])
            sizes[name].append(size)
    return sizes


def _check_table(table: Table, write_requests: list[dict[str, Any]], seen: set[bytes]) -> None:
    """Check the requests for one table, and add the engine keys of their items to `seen`."""
    expected = len(seen) + len(write_requests)
    for write_request in write_requests:
        if "PutRequest" in write_request:
            item = write_request["PutRequest"]["Item"]
            for attribute in table.keys:
                value = item.get(attribute.name)
                if value is None or attribute.type not in value:
                    raise ValidationException(item_checks.MISMATCH)
            item_checks.check_item(table, item)
        else:
            item = write_request["DeleteRequest"]["Key"]
            item_checks.check_key(table, item)
        seen.add(item_key(table, item))
    if len(seen) < expected:
        raise ValidationException(DUPLICATES)
