"""Functions for the fast paths of GetItem, PutItem and Query.

They check plain items and keys, which are valid and have no binary values and sets, in one pass. The normal path needs
four passes for this. For all other items they return -1 or None, and the normal path then handles the request or
reports the error.
"""

from __future__ import annotations

import re
from typing import Any, Final

from elastickv.dynamodb_api.expressions.reserved import is_reserved
from elastickv.dynamodb_api.items.item_keys import partition, sort
from elastickv.dynamodb_api.model import decimals, pacing
from elastickv.dynamodb_api.model.attributes import MAX_DEPTH, Item, Value
from elastickv.dynamodb_api.model.shapes import TABLE_NAME
from elastickv.dynamodb_api.tables import tables
from elastickv.dynamodb_api.tables.tables import KeyAttribute, Table
from elastickv.kv.views.view import View
from elastickv.thresholds import THRESHOLDS

_LONGEST_NAME: Final = 255
_LONGEST_KEY: Final = 255
"""A key value of up to this many characters is within the size limit, even if each character has four bytes."""
_equality: Final = re.compile(r"(#[A-Za-z0-9_]{1,99}|[A-Za-z][A-Za-z0-9_]{0,99}) ?= ?(:[A-Za-z0-9_]{1,99})").fullmatch
_valid_table_names: Final = TABLE_NAME.valid_names


def plain_size(item: Any, depth: int = 0) -> int:
    """Return the size of an item in bytes, or -1 if it is not plain. `depth` is the number of lists and maps around
    it."""
    if item.__class__ is not dict:
        return -1
    size, next_pause = 0, THRESHOLDS.large_item_bytes
    for name, value in item.items():
        if size > next_pause:
            next_pause = pacing.pause_at(size)
        if value.__class__ is not dict or len(value) != 1 or not 0 < len(name) <= _LONGEST_NAME:
            return -1
        size += len(name) if name.isascii() else len(name.encode())
        if "S" in value:
            text = value["S"]
            if text.__class__ is not str:
                return -1
            size += len(text) if text.isascii() else len(text.encode())
        elif "N" in value:
            text = value["N"]
            if text.__class__ is not str or not decimals.is_canonical(text):
                return -1
            size += decimals.size(text)
        else:
            more = _plain_document(value, depth)
            if more < 0:
                return -1
            size += more
    return size


def _plain_document(value: dict[str, Any], depth: int) -> int:
    """Return the size of a value that is not a text or number, or -1 if it is not plain."""
    ((kind, data),) = value.items()
    if kind == "BOOL":
        return 1 if data.__class__ is bool else -1
    if kind == "NULL":
        return 1 if data is True else -1
    if depth >= MAX_DEPTH:
        return -1
    if kind == "M":
        size = plain_size(data, depth + 1)
        return 3 + len(data) + size if size >= 0 else -1
    if kind == "L" and data.__class__ is list:
        total, next_pause = 3 + len(data), THRESHOLDS.large_item_bytes
        for element in data:
            if total > next_pause:
                next_pause = pacing.pause_at(total)
            size = plain_size({"-": element}, depth + 1)
            if size < 0:
                return -1
            total += size - 1
        return total
    return -1


def plain_table(view: View, name: Any) -> Table | None:
    """Return the table for a fast path; None if it is missing or being restored, or the normal path has not checked its
    name before."""
    found = tables.find(view, name) if name.__class__ is str and name in _valid_table_names else None
    return None if found is None or found.restoring else found


def plain_item_key(table: Table, item: Item) -> bytes | None:
    """Return the engine key of a plain item, or None if its key is missing or invalid."""
    partition_value = _plain_key(item, table.hash)
    if partition_value is None:
        return None
    engine_key = table.prefix + partition(partition_value)
    if table.range is None:
        return engine_key
    sort_value = _plain_key(item, table.range)
    return None if sort_value is None else engine_key + sort(sort_value)


def plain_partition(table: Table, request: dict[str, Any]) -> bytes | None:
    """Return the prefix of the items that a Query reads, if its only condition is a plain partition key; otherwise
    None."""
    condition = request.get("KeyConditionExpression")
    found = _equality(condition) if condition.__class__ is str else None
    if found is None:
        return None
    name, placeholder = found.groups()
    names = request.get("ExpressionAttributeNames")
    if name[0] == "#":
        name = names.get(name) if names.__class__ is dict and len(names) == 1 else None
    elif "ExpressionAttributeNames" in request or is_reserved(name):
        return None
    values: Any = request.get("ExpressionAttributeValues")
    if name != table.hash.name or plain_size(values) < 0 or len(values) != 1 or placeholder not in values:
        return None
    value = _plain_key({name: values[placeholder]}, table.hash)
    return None if value is None else table.prefix + partition(value)


def _plain_key(item: Item, attribute: KeyAttribute) -> Value | None:
    value = item.get(attribute.name)
    if value is None:
        return None
    data = value.get(attribute.type)
    return value if data and len(data) <= _LONGEST_KEY else None
