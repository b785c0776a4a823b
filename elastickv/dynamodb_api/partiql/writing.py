"""Executes INSERT, UPDATE, DELETE and EXISTS."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Final

from elastickv.dynamodb_api.expressions.nodes import And, Condition, Path
from elastickv.dynamodb_api.expressions.paths import project
from elastickv.dynamodb_api.expressions.resolve import check_update, checked_condition
from elastickv.dynamodb_api.items import records, writes
from elastickv.dynamodb_api.items.items import item_key
from elastickv.dynamodb_api.items.writes import ItemTest
from elastickv.dynamodb_api.model.attributes import MAX_ITEM_BYTES, TOO_DEEP, TOO_LARGE, Item, Key, check_item
from elastickv.dynamodb_api.model.errors import (
    ConditionalCheckFailedException,
    DuplicateItemException,
    ValidationException,
)
from elastickv.dynamodb_api.partiql import keys
from elastickv.dynamodb_api.partiql.faults import NotOneItem, checking_key
from elastickv.dynamodb_api.partiql.statements import Change, Delete, Exists, Insert, Values
from elastickv.dynamodb_api.tables import item_checks, tables
from elastickv.dynamodb_api.tables.tables import Table
from elastickv.kv.views.view import View

WriteStatement = Insert | Change | Delete | Exists

NO_KEY: Final = "Where clause does not contain a mandatory equality on all key attributes"
PATH_TOO_DEEP: Final = "Nesting Levels have exceeded supported limits"
NO_CONDITION: Final = "EXISTS() must contain a single item read with additional condition"


@dataclass(slots=True)
class Plan:
    """A checked statement, ready to be executed. Further errors depend on the present item."""

    statement: WriteStatement
    table: Table
    key: Key
    condition: ItemTest | None

    @property
    def engine_key(self) -> bytes:
        return item_key(self.table, self.key)


def plan(view: View, statement: WriteStatement) -> Plan:  # noqa: C901
    """Check a statement. Raises ResourceNotFoundException or ValidationException."""
    if isinstance(statement, Insert):
        if check_item(statement.item) > MAX_ITEM_BYTES:
            raise ValidationException(TOO_LARGE)
        table = tables.table(view, statement.table)
        with checking_key():
            item_checks.check_item(table, statement.item)
        key = {attribute.name: statement.item[attribute.name] for attribute in table.keys}
        return Plan(statement, table, key, _absent(table))
    if isinstance(statement, Exists):
        select = statement.select
        if select.index:
            raise ValidationException("Reads on indices are not supported within transactions.")
        where, values = select.where, select.values
    else:
        where, values = statement.where, statement.values
        _check_returning(statement)
    if where is not None:
        checked_condition(where, values)
    if isinstance(statement, Change):
        check_update(statement.update, values)
    table = tables.table(view, statement.table)
    named = keys.item_key(where, table.keys, values)
    if isinstance(statement, Exists):
        if named is None or not named[1]:
            raise ValidationException(NO_CONDITION)
    elif named is None:
        raise NotOneItem(NO_KEY, item_checks.MISMATCH)
    key, rest = named
    if not isinstance(statement, Exists):
        name = keys.contradicted(rest, key, values)
        if name is not None:
            raise NotOneItem(
                f"Multiple conditions on same key {name}. Only single item Update/Insert/Delete are supported"
            )
    with checking_key():
        item_checks.check_key(table, key)
    if isinstance(statement, Change):
        item_checks.check_update(table, statement.update, values)
    condition = _condition(rest, values)
    if not isinstance(statement, Delete):
        condition = _present(table, condition)
    elif condition is not None:
        condition = _absent(table, condition)
    return Plan(statement, table, key, condition)


def _check_returning(statement: Change | Delete) -> None:
    if isinstance(statement, Delete) and statement.returning not in ("", "ALL_OLD"):
        clause = statement.returning.replace("_", " ")
        raise ValidationException(
            f"Invalid returning clause: RETURNING {clause} *. Only RETURNING ALL OLD * is allowed in DELETE statements."
        )


def _condition(rest: Sequence[Condition], values: Values) -> ItemTest | None:
    if not rest:
        return None
    test = checked_condition(rest[0] if len(rest) == 1 else And(tuple(rest)), values)
    return lambda item: test(item, values)


def _absent(table: Table, condition: ItemTest | None = None) -> ItemTest:
    """Create the condition of INSERT: the item does not exist. For DELETE with a condition, it is also met if the item
    meets `condition`."""
    name = table.hash.name
    if condition is None:
        return lambda item: name not in item
    return lambda item: name not in item or condition(item)


def _present(table: Table, condition: ItemTest | None) -> ItemTest:
    """Create the condition of UPDATE and EXISTS: the item exists and meets `condition`."""
    name = table.hash.name
    if condition is None:
        return lambda item: name in item
    return lambda item: name in item and condition(item)


def execute(view: View, planned: Plan, *, return_item: bool = False) -> writes.Change:
    """Execute a statement. Raises ConditionalCheckFailedException, DuplicateItemException or ValidationException."""
    statement, table = planned.statement, planned.table
    if isinstance(statement, Insert):
        size = check_item(statement.item)
        try:
            return writes.put(view, table, statement.item, size, planned.condition, return_item=return_item)
        except ConditionalCheckFailedException:
            raise DuplicateItemException() from None
    if isinstance(statement, Change):
        try:
            return writes.update(
                view,
                table,
                planned.key,
                statement.update,
                statement.values,
                planned.condition,
                return_item=return_item,
            )
        except ValidationException as error:
            if error.message == TOO_DEEP:
                raise ValidationException(PATH_TOO_DEEP) from None
            raise
    if isinstance(statement, Delete):
        return writes.delete(view, table, planned.key, planned.condition, return_item=return_item)
    assert planned.condition is not None
    return writes.check(view, table, planned.key, planned.condition, return_item=return_item)


def returned(planned: Plan, change: writes.Change) -> Any:
    """Return the item, or the part of it, for the RETURNING clause, or None."""
    statement = planned.statement
    if not isinstance(statement, Change | Delete) or not statement.returning:
        return None
    which, _, when = statement.returning.partition("_")
    if which == "ALL":
        if when == "OLD":
            return records.fragment(change.before) if change.before is not None else None
        return change.new
    assert isinstance(statement, Change)
    item: Item | None = change.old if when == "OLD" else change.new
    paths: list[Path] = [action.path for action in statement.update.actions]
    return project(item or {}, paths) or None
