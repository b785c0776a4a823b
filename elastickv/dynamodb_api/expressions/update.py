"""Applies an update to an item.

All operands and list indexes refer to the item before the update. Elements are removed from lists and appended to them
after all other changes. If the index of a SET is after the end of the list, the element is appended; several such
elements are appended in the order of their indexes.
"""

from __future__ import annotations

from typing import Any, Final

from elastickv.dynamodb_api.expressions import nodes
from elastickv.dynamodb_api.expressions.paths import child, lookup
from elastickv.dynamodb_api.expressions.resolvers import Values
from elastickv.dynamodb_api.model import decimals
from elastickv.dynamodb_api.model.attributes import (
    INVALID,
    MAX_DEPTH,
    SETS,
    TOO_DEEP,
    Item,
    Value,
    depth_of,
    in_order,
    kind_of,
)
from elastickv.dynamodb_api.model.errors import ValidationException
from elastickv.dynamodb_api.model.time_limit import TimeLimit

WRONG_TYPE: Final = "An operand in the update expression has an incorrect data type"
LEGACY_MISMATCH: Final = "Type mismatch for attribute to update"
NO_SUCH_PATH: Final = "The document path provided in the update expression is invalid for update"
NO_SUCH_ATTRIBUTE: Final = "The provided expression refers to an attribute that does not exist in the item"
TOO_LONG: Final = "The update takes too long for values of this size"
MAX_SECONDS: Final = 0.25
"""The limit of CPU time for an update."""

_REMOVED: Final[Value] = {}
"""Marks a removed element until the end of the update."""


class _Changes:
    """Applies the actions to `new`. Operands are read from `old`."""

    def __init__(self, old: Item, new: Item, values: Values, mismatch: str) -> None:
        self.old = old
        self.new = new
        self.values = values
        self.mismatch = mismatch
        self.deep = any(depth_of(value) > MAX_DEPTH for value in values.values())
        """A value of the request is nested more deeply than an attribute may be."""
        self.lists: dict[int, tuple[Value, dict[int, Value]]] = {}
        """Lists that the update changes, and their new elements by index. The key is the `id` of the list."""

    # reading

    def operand(self, operand: nodes.Operand) -> Value:
        if isinstance(operand, nodes.ValueRef):
            return self.values[operand.name]
        if isinstance(operand, nodes.Path):
            found = lookup(self.old, operand.steps)
            if found is None:
                raise ValidationException(NO_SUCH_ATTRIBUTE)
            return found
        if isinstance(operand, nodes.Arithmetic):
            left, right = self.operand(operand.left), self.operand(operand.right)
            if "N" not in left or "N" not in right:
                raise ValidationException(self.mismatch)
            return {"N": decimals.add(left["N"], right["N"], negate=operand.operator == "-")}
        return self.function(operand)

    def function(self, function: nodes.Function) -> Value:
        first, second = function.arguments
        if function.name == "if_not_exists":
            assert isinstance(first, nodes.Path)
            found = lookup(self.old, first.steps)
            return found if found is not None else self.operand(second)
        left, right = self.operand(first), self.operand(second)
        if "L" not in left or "L" not in right:
            raise ValidationException(self.mismatch)
        return {"L": [*left["L"], *right["L"]]}

    # writing

    def parent(self, steps: nodes.Steps) -> Value:
        """Return the map or list that contains the last step of the path."""
        if len(steps) == 1:
            return {"M": self.new}
        value: Value | None = self.new.get(str(steps[0]))
        for step in steps[1:-1]:
            if value is None:
                break
            value = child(value, step)
        if value is None or ("L" if isinstance(steps[-1], int) else "M") not in value:
            raise ValidationException(NO_SUCH_PATH)
        return value

    def put(self, parent: Value, step: Any, value: Value) -> None:
        if isinstance(step, int):
            self.elements(parent)[step] = value
        else:
            parent["M"][step] = value

    def remove(self, parent: Value, step: Any) -> None:
        if not isinstance(step, int):
            parent["M"].pop(step, None)
        elif step < len(parent["L"]):
            self.elements(parent)[step] = _REMOVED

    def elements(self, parent: Value) -> dict[int, Value]:
        return self.lists.setdefault(id(parent), (parent, {}))[1]

    def finish(self) -> None:
        """Apply the postponed changes to the elements of lists."""
        for parent, changed in self.lists.values():
            elements: list[Value] = parent["L"]
            length = len(elements)
            for index, value in changed.items():
                if index < length:
                    elements[index] = value
            elements.extend(changed[index] for index in sorted(changed) if index >= length)
            parent["L"] = [value for value in elements if value is not _REMOVED]

    # actions

    def apply(self, action: nodes.Action, value: Value) -> None:
        steps = action.path.steps
        parent = self.parent(steps)
        step = steps[-1]
        if isinstance(action, nodes.SetAction):
            if (len(steps) > 1 or self.deep) and len(steps) - 1 + depth_of(value) > MAX_DEPTH:
                raise ValidationException(TOO_DEEP)
            self.put(parent, step, value)
            return
        if isinstance(action, nodes.RemoveAction):
            self.remove(parent, step)
            return
        existing = child(parent, step)
        kind = kind_of(value)
        if existing is not None and kind not in existing:
            raise ValidationException(self.mismatch)
        if isinstance(action, nodes.AddAction):
            self.put(parent, step, self.sum(kind, existing, value))
        elif existing is not None:
            deleted = set(value[kind])
            remaining = [member for member in existing[kind] if member not in deleted]
            if remaining:
                self.put(parent, step, {kind: remaining})
            else:
                self.remove(parent, step)

    def sum(self, kind: str, existing: Value | None, value: Value) -> Value:
        if kind == "N":
            return {"N": decimals.add(existing["N"] if existing else "0", value["N"])}
        if existing is None:
            return value
        before: list[Any] = existing[kind]
        if kind in SETS:
            known = set(before)
            return {kind: in_order(kind, before + [member for member in value[kind] if member not in known])}
        return {kind: before + value[kind]}


def apply_update(update: nodes.Update, old: Item, new: Item, values: Values, *, mismatch: str = WRONG_TYPE) -> None:
    """Apply an update to `new`, which must be a deep copy of `old`. Raises ValidationException.

    `mismatch` is the message for operands of the wrong type, which differs for legacy parameters.
    """
    changes = _Changes(old, new, values, mismatch)
    # All operands are evaluated first, so that no action sees the changes of another one.
    operands = [
        _REMOVED if isinstance(action, nodes.RemoveAction) else changes.operand(action.value)
        for action in update.actions
    ]
    time_limit = TimeLimit(MAX_SECONDS)
    for action, value in zip(update.actions, operands, strict=True):
        changes.apply(action, value)
        if time_limit.is_exceeded():
            raise ValidationException(TOO_LONG)
    changes.finish()


def part_of_key(name: str) -> ValidationException:
    return ValidationException(f"{INVALID}Cannot update attribute {name}. This attribute is part of the key")
