"""Turns the tree of a condition into a function that tests an item.

The function is cached with the tree (`resolve`), so that testing an item does not need the tree. If a path does not
exist in the item, all comparisons with it are false, except <>. Values of different types are not equal, and neither
less nor greater.
"""

from __future__ import annotations

from base64 import b64decode
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final

from elastickv.dynamodb_api.expressions import nodes
from elastickv.dynamodb_api.expressions.paths import lookup
from elastickv.dynamodb_api.model.attributes import ORDERED, Value, equal, kind_of, order
from elastickv.dynamodb_api.model.errors import ValidationException
from elastickv.dynamodb_api.model.time_limit import TimeLimit

Document = Mapping[str, Value]
Values = Mapping[str, Value]
Test = Callable[[Document, Values], bool]
Getter = Callable[[Document, Values], Value | None]

MAX_SECONDS: Final = 0.25
"""The limit of CPU time for testing one item."""
TOO_LONG: Final = "The condition takes too long for an item of this size"
_UNLIMITED_COMPARISONS: Final = 8
"""MAX_SECONDS is only enforced for conditions with more comparisons than this."""


def condition_test(condition: nodes.Condition) -> Test:
    """Create the function that tests an item."""
    if isinstance(condition, nodes.Comparison):
        return _comparison(condition)
    if isinstance(condition, nodes.Function):
        return _FUNCTIONS[condition.name](condition)
    if isinstance(condition, nodes.And):
        both = [condition_test(part) for part in condition.conditions]
        if _comparisons(condition) > _UNLIMITED_COMPARISONS:
            return _with_time_limit(both, until=False)
        return lambda item, values: all(test(item, values) for test in both)
    if isinstance(condition, nodes.Or):
        either = [condition_test(part) for part in condition.conditions]
        if _comparisons(condition) > _UNLIMITED_COMPARISONS:
            return _with_time_limit(either, until=True)
        return lambda item, values: any(test(item, values) for test in either)
    if isinstance(condition, nodes.Not):
        inner = condition_test(condition.condition)
        return lambda item, values: not inner(item, values)
    if isinstance(condition, nodes.Between):
        return _between(condition)
    return _in(condition)


def _comparisons(condition: nodes.Condition) -> int:
    """The number of comparisons and functions in a condition."""
    if isinstance(condition, nodes.And | nodes.Or):
        return sum(map(_comparisons, condition.conditions))
    return _comparisons(condition.condition) if isinstance(condition, nodes.Not) else 1


def _with_time_limit(tests: Sequence[Test], *, until: bool) -> Test:
    """Combine many conditions. They are tested until the result of one is `until`, or until the time limit is exceeded,
    which raises ValidationException."""

    def test_all(item: Document, values: Values) -> bool:
        time_limit = TimeLimit(MAX_SECONDS)
        for test in tests:
            if test(item, values) is until:
                return until
            if time_limit.is_exceeded():
                raise ValidationException(TOO_LONG)
        return not until

    return test_all


def _getter(operand: nodes.Operand) -> Getter:
    if isinstance(operand, nodes.ValueRef):
        reference = operand.name
        return lambda item, values: values[reference]
    if isinstance(operand, nodes.Path):
        steps = operand.steps
        if len(steps) == 1:
            name = str(steps[0])
            return lambda item, values: item.get(name)
        return lambda item, values: lookup(item, steps)
    assert isinstance(operand, nodes.Function), "conditions have no arithmetic"
    inner = _getter(operand.arguments[0])
    return lambda item, values: size_of(inner(item, values))


def size_of(value: Value | None) -> Value | None:
    """The function size(): the number of UTF-16 units of a text, bytes of binary data, or members of a set, list or
    map. None for other types."""
    if value is None:
        return None
    kind = kind_of(value)
    data = value[kind]
    if kind == "S":
        return {"N": str(len(data) if data.isascii() else len(data.encode("utf-16-le")) // 2)}
    if kind == "B":
        return {"N": str(len(b64decode(data)))}
    if kind in ("SS", "NS", "BS", "L", "M"):
        return {"N": str(len(data))}
    return None


def in_order(left: Value | None, right: Value | None) -> tuple[Any, Any] | None:
    """Return sort keys for two values, or None when they cannot be ordered."""
    if left is None or right is None:
        return None
    kind = kind_of(left)
    if kind not in right or kind not in ORDERED:
        return None
    return order(left), order(right)


def _comparison(condition: nodes.Comparison) -> Test:
    left, right = _getter(condition.left), _getter(condition.right)
    operator = condition.operator
    if operator == "=":

        def is_equal(item: Document, values: Values) -> bool:
            left_value, right_value = left(item, values), right(item, values)
            return left_value is not None and right_value is not None and equal(left_value, right_value)

        return is_equal
    if operator == "<>":

        def is_unequal(item: Document, values: Values) -> bool:
            left_value, right_value = left(item, values), right(item, values)
            # A path that does not exist is unequal to everything, also to another such path.
            return left_value is None or right_value is None or not equal(left_value, right_value)

        return is_unequal
    compare = _ORDERS[operator]

    def is_ordered(item: Document, values: Values) -> bool:
        pair = in_order(left(item, values), right(item, values))
        return pair is not None and compare(*pair)

    return is_ordered


_ORDERS: Final[Mapping[str, Callable[[Any, Any], bool]]] = {
    "<": lambda left, right: left < right,
    "<=": lambda left, right: left <= right,
    ">": lambda left, right: left > right,
    ">=": lambda left, right: left >= right,
}


def _between(condition: nodes.Between) -> Test:
    operand, low, high = _getter(condition.operand), _getter(condition.low), _getter(condition.high)

    def is_between(item: Document, values: Values) -> bool:
        value = operand(item, values)
        lower = in_order(low(item, values), value)
        if lower is None or lower[0] > lower[1]:
            return False
        upper = in_order(value, high(item, values))
        return upper is not None and bool(upper[0] <= upper[1])

    return is_between


def _in(condition: nodes.In) -> Test:
    operand = _getter(condition.operand)
    options = [_getter(candidate) for candidate in condition.options]

    def is_one_of(item: Document, values: Values) -> bool:
        value = operand(item, values)
        if value is None:
            return False
        time_limit = TimeLimit(MAX_SECONDS) if kind_of(value) not in ORDERED else None
        for option in options:
            option_value = option(item, values)
            if option_value is not None and equal(value, option_value):
                return True
            if time_limit is not None and time_limit.is_exceeded():
                raise ValidationException(TOO_LONG)
        return False

    return is_one_of


def _exists(condition: nodes.Function) -> Test:
    value = _getter(condition.arguments[0])
    return lambda item, values: value(item, values) is not None


def _not_exists(condition: nodes.Function) -> Test:
    value = _getter(condition.arguments[0])
    return lambda item, values: value(item, values) is None


def _attribute_type(condition: nodes.Function) -> Test:
    value, wanted = map(_getter, condition.arguments)

    def has_type(item: Document, values: Values) -> bool:
        actual, type_name = value(item, values), wanted(item, values)
        return actual is not None and type_name is not None and type_name.get("S") in actual

    return has_type


def _begins_with(condition: nodes.Function) -> Test:
    value, start = map(_getter, condition.arguments)

    def begins(item: Document, values: Values) -> bool:
        actual, prefix = value(item, values), start(item, values)
        return actual is not None and prefix is not None and begins_with(actual, prefix)

    return begins


def begins_with(value: Value, start: Value) -> bool:
    if "S" in value and "S" in start:
        text: str = value["S"]
        return text.startswith(start["S"])
    return "B" in value and "B" in start and b64decode(value["B"]).startswith(b64decode(start["B"]))


def _contains(condition: nodes.Function) -> Test:
    value, part = map(_getter, condition.arguments)

    def has(item: Document, values: Values) -> bool:
        actual, sought = value(item, values), part(item, values)
        return actual is not None and sought is not None and contains(actual, sought)

    return has


def contains(value: Value, part: Value) -> bool:
    """The function contains(), for texts, binary data, sets and lists."""
    kind = kind_of(value)
    data = value[kind]
    if kind == "L":
        return any(equal(element, part) for element in data)
    if kind == "S":
        return "S" in part and part["S"] in data
    if kind == "B":
        return "B" in part and b64decode(part["B"]) in b64decode(data)
    if kind in ("SS", "NS", "BS"):
        return part.get(kind[0]) in data
    return False


_FUNCTIONS: Final[Mapping[str, Callable[[nodes.Function], Test]]] = {
    "attribute_exists": _exists,
    "attribute_not_exists": _not_exists,
    "attribute_type": _attribute_type,
    "begins_with": _begins_with,
    "contains": _contains,
}
