"""Replaces the placeholders of names in a tree, and checks everything that does not depend on an item.

AWS does not report the first error in the text. It checks one kind of error after the other: for example, an unknown
function is reported before a reserved word, wherever they are. So this module notes the first error of each kind, and
reports the error whose kind comes first in AWS. (dynalite has recorded this order with AWS.)
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import Final

from elastickv.dynamodb_api.expressions import nodes
from elastickv.dynamodb_api.expressions.lexer import ExpressionError
from elastickv.dynamodb_api.expressions.reserved import is_reserved
from elastickv.dynamodb_api.model.attributes import SETS, Value, kind_of, order, show

Names = Mapping[str, str]
Values = Mapping[str, Value]


_CONDITION_FUNCTIONS: Final = {
    "attribute_exists": 1,
    "attribute_not_exists": 1,
    "attribute_type": 2,
    "begins_with": 2,
    "contains": 2,
    "size": 1,
}
_UPDATE_FUNCTIONS: Final = {"if_not_exists": 2, "list_append": 2}
_TYPES: Final = ("B", "NULL", "SS", "BOOL", "L", "BS", "N", "NS", "S", "M")
_ANY_TYPE: Final = "{NS,SS,L,BS,N,M,B,BOOL,NULL,S}"
_LONG_TYPES: Final = {
    "S": "STRING",
    "N": "NUMBER",
    "B": "BINARY",
    "NULL": "NULL",
    "BOOL": "BOOLEAN",
    "L": "LIST",
    "M": "MAP",
}
_WRONG_OPERAND: Final = "Incorrect operand type for operator or function; "


class Resolver:
    """Replaces the placeholders of names in a tree, and notes the first error of each kind."""

    expression = ""
    functions: Mapping[str, int] = {}
    """The functions of this kind of expression, and the number of their arguments."""
    others: Mapping[str, int] = {}
    """Functions that only exist in the other kind of expression."""

    def __init__(self, names: Names | None, values: Values | None) -> None:
        self.given_names = names or {}
        self.given_values = values or {}
        self.names: set[str] = set()
        self.values: set[str] = set()
        self.paths: list[nodes.Path] = []
        self.errors: dict[str, str] = {}
        """The first message of each kind of error."""
        self.checks: list[Callable[[Values], str | None]] = []

    def note(self, kind: str, message: str) -> None:
        self.errors.setdefault(kind, message)

    def path(self, path: nodes.Path) -> nodes.Path:
        steps: list[str | int] = []
        for step in path.steps:
            if isinstance(step, str):
                if step[0] == "#":
                    self.names.add(step)
                    name = self.given_names.get(step)
                    if name is None:
                        self.note(
                            "name",
                            "An expression attribute name used in the document path is not defined; "
                            f"attribute name: {step}",
                        )
                        name = step
                    step = name
                elif is_reserved(step):
                    self.note("reserved", f"Attribute name is a reserved keyword; reserved keyword: {step}")
            steps.append(step)
        resolved = nodes.Path(tuple(steps))
        self.paths.append(resolved)
        return resolved

    def value(self, reference: nodes.ValueRef) -> nodes.ValueRef:
        self.values.add(reference.name)
        if reference.name not in self.given_values:
            self.note(
                "value",
                f"An expression attribute value used in expression is not defined; attribute value: {reference.name}",
            )
        return reference

    def type_of(self, operand: nodes.Operand) -> str | None:
        """The type of an operand that is a value of the request; None when the type depends on the item."""
        if isinstance(operand, nodes.ValueRef):
            value = self.given_values.get(operand.name)
            return kind_of(value) if value else None
        return None

    def operand(self, operand: nodes.Operand) -> nodes.Operand:
        if isinstance(operand, nodes.Path):
            return self.path(operand)
        if isinstance(operand, nodes.ValueRef):
            return self.value(operand)
        if isinstance(operand, nodes.Function):
            return self.function(operand)
        left, right = self.operand(operand.left), self.operand(operand.right)
        self.numbers(operand.operator, (left, right))
        return nodes.Arithmetic(operand.operator, left, right)

    def function(self, function: nodes.Function) -> nodes.Function:
        arguments = tuple(self.operand(argument) for argument in function.arguments)
        if function.name in self.others:
            self.note(
                "unknown function", f"The function is not allowed in {self.expression}; function: {function.name}"
            )
        elif function.name not in self.functions:
            self.note("unknown function", f"Invalid function name; function: {function.name}")
        elif len(arguments) != self.functions[function.name]:
            self.note(
                "count",
                "Incorrect number of operands for operator or function; "
                f"operator or function: {function.name}, number of operands: {len(arguments)}",
            )
        else:
            self.check_arguments(function.name, arguments)
        return nodes.Function(function.name, arguments)

    def check_arguments(self, name: str, arguments: tuple[nodes.Operand, ...]) -> None:
        """Check the types of a function's arguments."""

    def numbers(self, name: str, arguments: Iterable[nodes.Operand]) -> None:
        self.typed(name, arguments, ("N",))

    def typed(self, name: str, arguments: Iterable[nodes.Operand], allowed: tuple[str, ...]) -> None:
        """Check that all arguments that are values of the request have one of the allowed types."""
        for argument in arguments:
            kind = self.type_of(argument)
            if kind is not None and kind not in allowed:
                self.note("type", f"{_WRONG_OPERAND}operator or function: {name}, operand type: {kind}")
                return

    def misused(self, name: str) -> None:
        self.note(
            "misused function",
            f"The function is not allowed to be used this way in an expression; function: {name}",
        )

    def needs_path(self, name: str, argument: nodes.Operand) -> bool:
        if isinstance(argument, nodes.Path):
            return True
        self.note("type", f"Operator or function requires a document path; operator or function: {name}")
        return False

    def raise_first(self, *kinds: str) -> None:
        """Raise the first error, in the given order of kinds."""
        for kind in kinds:
            if kind in self.errors:
                raise ExpressionError(self.errors[kind])


class ConditionResolver(Resolver):
    expression = "a condition expression"
    functions = _CONDITION_FUNCTIONS
    others = _UPDATE_FUNCTIONS

    def note(self, kind: str, message: str) -> None:
        super().note("reference" if kind in ("name", "value") else kind, message)

    def type_of(self, operand: nodes.Operand) -> str | None:
        if isinstance(operand, nodes.Function) and operand.name == "size":
            return "N"
        return super().type_of(operand)

    def condition(self, condition: nodes.Condition) -> nodes.Condition:
        if isinstance(condition, nodes.And):
            return nodes.And(tuple([self.part(part) for part in condition.conditions]))
        if isinstance(condition, nodes.Or):
            return nodes.Or(tuple([self.part(part) for part in condition.conditions]))
        if isinstance(condition, nodes.Not):
            return nodes.Not(self.part(condition.condition))
        resolved = self.leaf(condition)
        # For these kinds of errors, the first condition with an error counts.
        for kind in ("reference", "count", "distinct", "type"):
            if kind in self.errors:
                self.note("operand", self.errors[kind])
        return resolved

    def part(self, condition: nodes.Condition) -> nodes.Condition:
        self.not_size(condition)
        return self.condition(condition)

    def not_size(self, condition: nodes.Condition) -> None:
        if isinstance(condition, nodes.Function) and condition.name == "size":
            self.misused("size")

    def leaf(self, condition: nodes.Comparison | nodes.Between | nodes.In | nodes.Function) -> nodes.Condition:
        if isinstance(condition, nodes.Function):
            return self.function(condition)
        if isinstance(condition, nodes.Comparison):
            left, right = self.operand(condition.left), self.operand(condition.right)
            self.only_size(left, right)
            self.distinct(condition.operator, (left, right))
            if condition.operator not in ("=", "<>"):
                self.typed(condition.operator, (left, right), ("S", "N", "B"))
            return nodes.Comparison(condition.operator, left, right)
        if isinstance(condition, nodes.Between):
            operand, low, high = map(self.operand, (condition.operand, condition.low, condition.high))
            self.only_size(operand, low, high)
            self.typed("BETWEEN", (operand, low, high), ("S", "N", "B"))
            if isinstance(low, nodes.ValueRef) and isinstance(high, nodes.ValueRef):
                self.bounds(low.name, high.name)
            return nodes.Between(operand, low, high)
        operand = self.operand(condition.operand)
        options = tuple([self.operand(option) for option in condition.options])
        self.only_size(operand, *options)
        return nodes.In(operand, options)

    def only_size(self, *operands: nodes.Operand) -> None:
        for operand in operands:
            if isinstance(operand, nodes.Function) and operand.name != "size":
                self.misused(operand.name)

    def function(self, function: nodes.Function) -> nodes.Function:
        for argument in function.arguments:
            if isinstance(argument, nodes.Function) and argument.name != "size":
                self.misused(argument.name)
        return super().function(function)

    def distinct(self, name: str, operands: tuple[nodes.Operand, ...]) -> None:
        first, *others = operands
        if isinstance(first, nodes.Path) and others and first == others[0]:
            self.note(
                "distinct",
                "The first operand must be distinct from the remaining operands for this operator or function; "
                f"operator: {name}, first operand: {first}",
            )

    def check_arguments(self, name: str, arguments: tuple[nodes.Operand, ...]) -> None:
        self.distinct(name, arguments)
        if name in ("attribute_exists", "attribute_not_exists"):
            self.needs_path(name, arguments[0])
        elif name == "begins_with":
            self.typed(name, arguments, ("S", "B"))
        elif name == "size":
            self.typed(name, arguments, ("S", "B", "SS", "NS", "BS", "L", "M"))
        elif name == "attribute_type":
            wanted = arguments[1]
            kind = self.type_of(wanted)
            if kind != "S":
                self.note("type", f"{_WRONG_OPERAND}operator or function: {name}, operand type: {kind or _ANY_TYPE}")
            else:
                assert isinstance(wanted, nodes.ValueRef)
                self.known_type(wanted.name)

    def known_type(self, reference: str) -> None:
        def check(values: Values) -> str | None:
            name = values[reference]["S"]
            if name in _TYPES:
                return None
            return f"Invalid attribute type name found; type: {name}, valid types: {{{','.join(_TYPES)}}}"

        self.check_values(check)

    def bounds(self, low: str, high: str) -> None:
        def check(values: Values) -> str | None:
            lower, upper = values[low], values[high]
            quoted = (
                f"lower bound operand: AttributeValue: {show(lower)}, "
                f"upper bound operand: AttributeValue: {show(upper)}"
            )
            if kind_of(lower) != kind_of(upper):
                return f"The BETWEEN operator requires same data type for lower and upper bounds; {quoted}"
            if order(lower) > order(upper):
                return "The BETWEEN operator requires upper bound to be greater than or equal to lower bound; " + quoted
            return None

        if low in self.given_values and high in self.given_values and "type" not in self.errors:
            self.check_values(check)

    def check_values(self, check: Callable[[Values], str | None]) -> None:
        """Run a check of the request's values now, and keep the check for later requests that use the cached tree."""
        message = check(self.given_values)
        if message is not None:
            self.note("type", message)
        else:
            self.checks.append(check)


class UpdateResolver(Resolver):
    expression = "an update expression"
    functions = _UPDATE_FUNCTIONS
    others = _CONDITION_FUNCTIONS

    def __init__(self, names: Names | None, values: Values | None) -> None:
        super().__init__(names, values)
        self.targets: list[nodes.Path] = []

    def update(self, update: nodes.Update) -> nodes.Update:
        seen: set[str] = set()
        for section in update.sections:
            if section in seen:
                self.note("section", f'The "{section}" section can only be used once in an update expression;')
            seen.add(section)
        return nodes.Update(tuple([self.action(action) for action in update.actions]), update.sections)

    def action(self, action: nodes.Action) -> nodes.Action:
        path = self.path(action.path)
        if isinstance(action, nodes.RemoveAction):
            self.target(path)
            return nodes.RemoveAction(path)
        if isinstance(action, nodes.SetAction):
            value = self.operand(action.value)
            self.target(path)
            return nodes.SetAction(path, value)
        reference = self.value(action.value)
        self.target(path)
        kind = self.type_of(reference)
        if isinstance(action, nodes.AddAction):
            self.operator("ADD", kind, kind == "N" or kind in SETS)
            return nodes.AddAction(path, reference)
        self.operator("DELETE", kind, kind in SETS)
        return nodes.DeleteAction(path, reference)

    def operator(self, name: str, kind: str | None, fits: bool) -> None:
        if kind is not None and not fits:
            self.note("operand", f"{_WRONG_OPERAND}operator: {name}, operand type: {_LONG_TYPES[kind]}")

    def function(self, function: nodes.Function) -> nodes.Function:
        for argument in function.arguments:
            if isinstance(argument, nodes.Function) and argument.name == "list_append":
                self.misused(argument.name)
        return super().function(function)

    def target(self, path: nodes.Path) -> None:
        overlaps(self, self.targets, path)
        self.targets.append(path)

    def check_arguments(self, name: str, arguments: tuple[nodes.Operand, ...]) -> None:
        if name == "list_append":
            self.typed(name, arguments, ("L",))
        else:
            self.needs_path(name, arguments[0])


def overlaps(resolver: Resolver, before: list[nodes.Path], path: nodes.Path) -> None:
    """Note an error when a path contains an earlier one, or when one uses a map where the other uses a list."""
    for other in before:
        for other_step, step in zip(other.steps, path.steps, strict=False):
            if type(other_step) is not type(step):
                resolver.note(
                    "conflict",
                    "Two document paths conflict with each other; must remove or rewrite one of these paths; "
                    f"path one: {other}, path two: {path}",
                )
                break
            if other_step != step:
                break
        else:
            resolver.note(
                "overlap",
                "Two document paths overlap with each other; must remove or rewrite one of these paths; "
                f"path one: {other}, path two: {path}",
            )


class PlainConditionResolver(ConditionResolver):
    def path(self, path: nodes.Path) -> nodes.Path:
        self.paths.append(path)
        return path


class PlainUpdateResolver(UpdateResolver):
    def path(self, path: nodes.Path) -> nodes.Path:
        self.paths.append(path)
        return path
