"""Calculates the size of an UpdateExpression, which UpdateItem limits in addition to the size of the item.

The size depends on the expression and its values only, not on the item. A too large expression is refused even if its
condition would fail. The numbers were measured with AWS in October 2026 (github.com/paritysuite/dynamodb-conformance).
They are valid in 31 of 33 regions; the others only limit the size of the item, and so do transactions, PartiQL and
AttributeUpdates in all regions.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from elastickv.dynamodb_api.expressions import nodes
from elastickv.dynamodb_api.model.attributes import Value, text_bytes, value_size

# All sizes are in bytes.
_UPDATE: Final = 3
_SET_OR_ADD: Final = 19
_REMOVE_OR_DELETE: Final = 1
_TARGET_STEP: Final = 4
_READ: Final = 1
_READ_STEP: Final = 14
"""The size of each step of a path that is read. The value at the path does not count."""
_FUNCTIONS: Final = {"+": 34, "-": 37, "list_append": 37, "if_not_exists": 39}
"""The size of each operator and function. The operands count as well, but not the results."""


def update_size(update: nodes.Update, values: Mapping[str, Value]) -> int:
    """Return the size of an UpdateExpression in bytes."""
    sizes = {name: value_size(value) for name, value in values.items()}  # an expression may use a value many times
    total = _UPDATE
    for action in update.actions:
        total += _target(action.path.steps)
        if isinstance(action, nodes.RemoveAction | nodes.DeleteAction):
            total += _REMOVE_OR_DELETE
        else:
            total += _SET_OR_ADD + _operand(action.value, sizes)
    return total


def _target(steps: nodes.Steps) -> int:
    return sum(map(_step, steps)) + _TARGET_STEP * (len(steps) - 1)


def _step(step: str | int) -> int:
    return len(str(step)) if isinstance(step, int) else text_bytes(step)


def _operand(operand: nodes.Operand, sizes: Mapping[str, int]) -> int:
    if isinstance(operand, nodes.ValueRef):
        return sizes[operand.name]
    if isinstance(operand, nodes.Path):
        return _READ + sum(_READ_STEP + _step(step) for step in operand.steps)
    if isinstance(operand, nodes.Arithmetic):
        return _FUNCTIONS[operand.operator] + _operand(operand.left, sizes) + _operand(operand.right, sizes)
    return _FUNCTIONS[operand.name] + sum(_operand(argument, sizes) for argument in operand.arguments)
