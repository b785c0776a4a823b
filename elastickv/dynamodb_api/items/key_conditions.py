"""Checks the key condition of a Query (expression or legacy parameter), and finds the range of keys to read."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from elastickv.dynamodb_api.expressions import legacy, nodes
from elastickv.dynamodb_api.expressions.evaluate import condition_test
from elastickv.dynamodb_api.items import composite_keys
from elastickv.dynamodb_api.items.item_keys import begins, equals, group_start, lower, upper
from elastickv.dynamodb_api.model.attributes import INVALID, Item, Value
from elastickv.dynamodb_api.model.errors import ValidationException
from elastickv.dynamodb_api.tables.tables import KeyAttribute
from elastickv.kv.keyspace import prefix_end

_OPERATORS: Final = {"=": "EQ", "<": "LT", "<=": "LE", ">": "GT", ">=": "GE"}
_MIRRORED: Final = {"=": "=", "<": ">", "<=": ">=", ">": "<", ">=": "<="}
_NOT_INDEXABLE: Final = frozenset(("NULL", "NOT_NULL", "NE", "CONTAINS", "NOT_CONTAINS", "IN"))

NOT_SUPPORTED: Final = "Query key condition not supported"
_INVALID_OPERATOR: Final = "Invalid operator used in KeyConditionExpression: "
_INVALID_CONDITION: Final = "Invalid condition in KeyConditionExpression: "


@dataclass(frozen=True, slots=True)
class KeyCondition:
    """The condition on one attribute."""

    operator: str
    """The legacy name, such as GE."""
    values: Sequence[Value]


KeyConditions = Mapping[str, KeyCondition]


def from_legacy(conditions: Mapping[str, Mapping[str, Any]]) -> KeyConditions:
    """Check the legacy parameter KeyConditions."""
    found = {name: KeyCondition(operator, values) for name, operator, values in legacy.conditions(conditions)}
    if not found:
        raise ValidationException("Conditions can be of length 1 or 2 only")
    return found


def from_expression(condition: nodes.Condition, values: Mapping[str, Value]) -> KeyConditions:
    """Check a KeyConditionExpression. It may have one comparison for each key attribute, joined by AND."""
    found: dict[str, KeyCondition] = {}
    parts = condition.conditions if isinstance(condition, nodes.And) else (condition,)
    for part in parts:
        _read(part, values, found)
    for key_condition in found.values():
        legacy.check_operator(key_condition.operator, key_condition.values)
    return found


def _read(condition: nodes.Condition, values: Mapping[str, Value], found: dict[str, KeyCondition]) -> None:  # noqa: C901
    operands: tuple[nodes.Operand, ...]
    if isinstance(condition, nodes.And):
        for part in condition.conditions:
            _read(part, values, found)
        return
    if isinstance(condition, nodes.Or):
        raise ValidationException(_INVALID_OPERATOR + "OR")
    if isinstance(condition, nodes.Not):
        raise ValidationException(_INVALID_OPERATOR + "NOT")
    if isinstance(condition, nodes.In):
        raise ValidationException(_INVALID_OPERATOR + "IN")
    if isinstance(condition, nodes.Function):
        if condition.name != "begins_with":
            raise ValidationException(_INVALID_OPERATOR + condition.name)
        operator = "BEGINS_WITH"
        operands = condition.arguments
        first = operands[0]
        if not isinstance(first, nodes.Path):
            raise ValidationException(
                f"{_INVALID_CONDITION}begins_with operator must have the key attribute as its first operand"
            )
    elif isinstance(condition, nodes.Between):
        operator = "BETWEEN"
        operands = (condition.operand, condition.low, condition.high)
        if not isinstance(condition.operand, nodes.Path):
            raise ValidationException(
                f"{_INVALID_CONDITION}BETWEEN operator must have the key attribute as its first operand"
            )
    else:
        if condition.operator == "<>":
            raise ValidationException(_INVALID_OPERATOR + "<>")
        operator, operands = _compared(condition)
    name = ""
    given: list[Value] = []
    for operand in operands:
        if isinstance(operand, nodes.Path):
            if name:
                raise ValidationException(f"{_INVALID_CONDITION}Multiple attribute names used in one condition")
            if len(operand.steps) > 1:
                raise ValidationException(
                    "Invalid KeyConditionExpression: "
                    "KeyConditionExpressions cannot have conditions on nested attributes"
                )
            name = str(operand.steps[0])
        elif isinstance(operand, nodes.ValueRef):
            given.append(values[operand.name])
        else:
            raise ValidationException("KeyConditionExpressions cannot contain nested operations")
    if not name:
        raise ValidationException(f"{_INVALID_CONDITION}No key attribute specified")
    if name in found:
        raise ValidationException(
            "Invalid KeyConditionExpression: KeyConditionExpressions must only contain one condition per key"
        )
    found[name] = KeyCondition(operator, given)


def _compared(condition: nodes.Comparison) -> tuple[str, tuple[nodes.Operand, ...]]:
    """Return the operator and the operands, with the attribute on the left side."""
    if isinstance(condition.left, nodes.ValueRef) and isinstance(condition.right, nodes.Path):
        return _OPERATORS[_MIRRORED[condition.operator]], (condition.right, condition.left)
    return _OPERATORS[condition.operator], (condition.left, condition.right)


def check_attribute(
    conditions: KeyConditions, hashes: Sequence[KeyAttribute], ranges: Sequence[KeyAttribute], number: int
) -> None:
    """Check the conditions for one attribute of the key. `number` counts the attributes of the partition key, and then
    those of the sort key."""
    count = len(hashes) + len(ranges)
    if len(conditions) > max(count, 2):
        raise ValidationException(
            f"The number of query conditions ({len(conditions)}) exceeds the number of key attributes defined in the "
            f"schema ({count})"
        )
    in_partition_key = number < len(hashes)
    attribute = hashes[number] if in_partition_key else ranges[number - len(hashes)]
    if number == 0 and len(conditions) > count:
        raise ValidationException(NOT_SUPPORTED)
    if number == len(hashes):
        _check_order(conditions, ranges, len(conditions) - len(hashes))
    condition = conditions.get(attribute.name)
    if condition is None:
        if in_partition_key:
            raise _missing(attribute)
        return
    if condition.operator in _NOT_INDEXABLE:
        raise ValidationException("Attempted conditional constraint is not an indexable operation")
    if any(attribute.type not in value for value in condition.values):
        raise ValidationException(f"{INVALID}Condition parameter type does not match schema type")
    if in_partition_key and condition.operator != "EQ":
        raise ValidationException(NOT_SUPPORTED)
    for value in condition.values:
        if attribute.type != "N" and not value[attribute.type]:
            kind = "string" if attribute.type == "S" else "binary"
            raise ValidationException(
                "One or more parameter values are not valid. The AttributeValue for a key attribute "
                f"cannot contain an empty {kind} value. Key: {attribute.name}"
            )


def _missing(attribute: KeyAttribute) -> ValidationException:
    return ValidationException(f"Query condition missed key schema element: {attribute.name}")


def _check_order(conditions: KeyConditions, ranges: Sequence[KeyAttribute], number: int) -> None:
    """Check that the conditions on the sort key are for its first attributes, and that all but the last are equalities.
    `number` is the number of conditions that are not for the partition key."""
    given = [attribute.name for attribute in ranges if attribute.name in conditions]
    if len(given) < number:
        raise next(_missing(attribute) for attribute in ranges if attribute.name not in conditions)
    if not given:
        return
    last = given[-1]
    without_equality = []
    for attribute in ranges:
        if attribute.name == last:
            break
        condition = conditions.get(attribute.name)
        if condition is None or condition.operator != "EQ":
            without_equality.append(attribute.name)
    if without_equality:
        raise ValidationException(
            f"RANGE key attributes {', '.join(without_equality)} must have equality conditions specified in the query "
            f"because a condition is present on key attribute {last}"
        )


@dataclass(frozen=True, slots=True)
class KeyRange:
    """The range of engine keys that a Query reads."""

    start: bytes
    end: bytes
    matches: Callable[[Item], bool] | None
    """Tests whether an item in the range meets the key condition. None if all of them do."""


def key_range(partition_prefix: bytes, ranges: Sequence[KeyAttribute], conditions: KeyConditions) -> KeyRange:
    """Return the range for conditions that are already checked. `ranges` are the attributes of the sort key."""
    given = [(attribute.name, conditions[attribute.name]) for attribute in ranges if attribute.name in conditions]
    if not given:
        return KeyRange(partition_prefix, prefix_end(partition_prefix), None)
    if len(ranges) == 1:
        return _single(partition_prefix, *given[0])
    *equal, (_, last) = given
    span = composite_keys.span(
        partition_prefix,
        [condition.values[0] for _, condition in equal],
        last.operator,
        last.values,
        count=len(ranges),
    )
    return KeyRange(span.start, span.end, None if span.exact else sort_test(given))


def _single(prefix: bytes, name: str, condition: KeyCondition) -> KeyRange:
    """The range for a sort key with one attribute."""
    operator, values = condition.operator, condition.values
    value = values[0]
    start, end = prefix, prefix_end(prefix)
    if operator == "EQ":
        start, end = equals(prefix, value)
    elif operator == "BEGINS_WITH":
        start, end = begins(prefix, value)
    elif operator == "BETWEEN":
        start = lower(prefix, value, including=True)
        end = upper(prefix, values[1], including=True)
    elif operator in ("LT", "LE"):
        end = upper(prefix, value, including=operator == "LE")
    else:
        start = lower(prefix, value, including=operator == "GE")
    if all(group_start(bound) is None for bound in values):
        return KeyRange(start, end, None)
    return KeyRange(start, end, sort_test([(name, condition)]))


def sort_test(given: Sequence[tuple[str, KeyCondition]]) -> Callable[[Item], bool]:
    """Create a function that tests whether an item meets conditions on its sort key."""
    values: dict[str, Value] = {}
    trees = [legacy.tree(name, condition.operator, condition.values, values) for name, condition in given]
    test = condition_test(trees[0] if len(trees) == 1 else nodes.And(tuple(trees)))
    return lambda item: test(item, values)
