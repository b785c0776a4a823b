"""Puts, updates, deletes or checks one item. Single operations, batches, transactions and PartiQL use these functions.

The request must be checked before. The functions only raise errors that depend on the present item.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, TypeVar

from elastickv.dynamodb_api.expressions.nodes import Condition, DeleteAction, RemoveAction, Update
from elastickv.dynamodb_api.expressions.paths import project
from elastickv.dynamodb_api.expressions.resolve import Prepared
from elastickv.dynamodb_api.expressions.update import WRONG_TYPE, apply_update
from elastickv.dynamodb_api.items import records
from elastickv.dynamodb_api.items.items import item_key, remove, store
from elastickv.dynamodb_api.model.attributes import (
    MAX_ITEM_BYTES,
    UPDATE_TOO_LARGE,
    Item,
    Key,
    Value,
    item_size,
    text_bytes,
    value_size,
)
from elastickv.dynamodb_api.model.errors import ConditionalCheckFailedException, ValidationException
from elastickv.dynamodb_api.tables.item_checks import check_updated
from elastickv.dynamodb_api.tables.tables import Table
from elastickv.kv.views.view import View

R = TypeVar("R")

ItemTest = Callable[[Item], bool]
"""Tests whether an item meets a condition. The parameter is {} if the item does not exist."""


@dataclass(slots=True)
class Change:
    """An item before and after a write."""

    table: Table
    before: bytes | None
    """The old record."""
    decoded: Item | None
    """The old item, if it was decoded. Use `old` instead."""
    new: Item | None
    new_size: int

    @property
    def old(self) -> Item | None:
        """The old item, which is decoded on first use; None if the item did not exist."""
        if self.decoded is None and self.before is not None:
            self.decoded = records.decode(self.before)
        return self.decoded

    @property
    def old_size(self) -> int:
        return records.size(self.before) if self.before is not None else 0


def atomically(view: View, table: Table, write: Callable[[], R]) -> R:
    """Write one item, and undo everything if this fails. If the table has no indexes and no stream, nothing can fail
    after the first put, so there is nothing to undo."""
    if not table.indexes and not table.stream_view:
        return write()
    view.begin()
    try:
        result = write()
    except BaseException:
        view.undo()
        raise
    view.keep()
    return result


def condition_of(prepared: Prepared[Condition] | None, values: Mapping[str, Value]) -> ItemTest | None:
    """Create the function that tests items for a condition expression."""
    if prepared is None:
        return None
    test = prepared.test
    assert test is not None
    return lambda item: test(item, values)


def _read_and_test(
    view: View, engine_key: bytes, condition: ItemTest | None, return_item: bool
) -> tuple[bytes | None, Item | None]:
    """Return the present record, and the item if there is a condition. Raises ConditionalCheckFailedException."""
    before = view.get(engine_key)
    if condition is None:
        return before, None
    old = records.decode_first(before) if before is not None else None
    if not condition(old if old is not None else {}):
        if return_item and old is not None:
            raise ConditionalCheckFailedException(Item=old)
        raise ConditionalCheckFailedException()
    return before, old


def put(
    view: View, table: Table, item: Item, size: int, condition: ItemTest | None = None, *, return_item: bool = False
) -> Change:
    """Put an item if the condition holds. `return_item` is True if ReturnValuesOnConditionCheckFailure is ALL_OLD."""
    engine_key = item_key(table, item)
    before, old = _read_and_test(view, engine_key, condition, return_item)
    store(view, table, engine_key, before, item, size, old=old)
    return Change(table, before, old, item, size)


def delete(
    view: View, table: Table, key: Key, condition: ItemTest | None = None, *, return_item: bool = False
) -> Change:
    engine_key = item_key(table, key)
    before, old = _read_and_test(view, engine_key, condition, return_item)
    if before is not None:
        remove(view, table, engine_key, before, old=old)
    return Change(table, before, old, None, 0)


def check(view: View, table: Table, key: Key, condition: ItemTest, *, return_item: bool = False) -> Change:
    """Test a condition without writing (ConditionCheck of a transaction)."""
    before, old = _read_and_test(view, item_key(table, key), condition, return_item)
    return Change(table, before, old, old, records.size(before) if before is not None else 0)


def update(
    view: View,
    table: Table,
    key: Key,
    actions: Update | None,
    values: Mapping[str, Value],
    condition: ItemTest | None = None,
    *,
    return_item: bool = False,
    mismatch: str = WRONG_TYPE,
) -> Change:
    """Update an item, or create it. If `actions` is None, only make sure that it exists."""
    engine_key = item_key(table, key)
    before, old = _read_and_test(view, engine_key, condition, return_item)
    if before is None:
        if actions is not None and actions.actions and _only_removes(actions):
            # REMOVE and DELETE do not create an item.
            return Change(table, None, None, None, 0)
        # The operands can be attributes of the key, for example SET GSI1PK = PK.
        old, new, size = dict(key), dict(key), item_size(key)
    else:
        if old is None:
            old = records.decode_first(before)
        new, size = records.decode_first(before), records.size(before)
    if actions is not None:
        apply_update(actions, old, new, values, mismatch=mismatch)
        heads = {str(action.path.steps[0]) for action in actions.actions}
        size -= sum([_attribute_size(old, name) for name in heads])
        for name in heads:
            size += _attribute_size(new, name)
            if size > MAX_ITEM_BYTES:  # checked after each attribute, because hundreds may have a copy of a long list
                raise ValidationException(UPDATE_TOO_LARGE)
        check_updated(table, actions, new)
    found = old if before is not None else None
    store(view, table, engine_key, before, new, size, old=found)
    return Change(table, before, found, new, size)


def _only_removes(update: Update) -> bool:
    return all(isinstance(action, RemoveAction | DeleteAction) for action in update.actions)


def _attribute_size(item: Item, name: str) -> int:
    value = item.get(name)
    return 0 if value is None else text_bytes(name) + value_size(value)


def returned(mode: str, change: Change, update: Update | None) -> Any:
    """Return the Attributes of the response for a value of ReturnValues (`mode`), or None."""
    if mode == "ALL_OLD":
        return records.fragment(change.before) if change.before is not None else None
    if mode == "ALL_NEW":
        return change.new
    if mode == "NONE" or update is None:
        return None
    item = change.old if mode == "UPDATED_OLD" else change.new
    return project(item or {}, [action.path for action in update.actions]) or None
