"""Parses and checks the expressions of a request.

The result is cached by the text, the names, and the types of the values. Checks that need the values themselves, such
as the order of the bounds of BETWEEN, are repeated for each request.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Generic, TypeVar

from elastickv.dynamodb_api.expressions import nodes
from elastickv.dynamodb_api.expressions.evaluate import Test, condition_test
from elastickv.dynamodb_api.expressions.lexer import TOO_LONG, ExpressionError, TooLong
from elastickv.dynamodb_api.expressions.parser import (
    REDUNDANT,
    parse_condition,
    parse_projection,
    parse_update,
)
from elastickv.dynamodb_api.expressions.resolvers import (
    ConditionResolver,
    Names,
    PlainConditionResolver,
    PlainUpdateResolver,
    Resolver,
    UpdateResolver,
    Values,
    overlaps,
)
from elastickv.dynamodb_api.model.errors import ValidationException
from elastickv.thresholds import THRESHOLDS

Tree = TypeVar("Tree")


@dataclass(frozen=True, slots=True)
class Prepared(Generic[Tree]):
    """A checked tree without placeholders of names."""

    tree: Tree
    names: frozenset[str]
    """The placeholders of names in the expression."""
    values: frozenset[str]
    """The placeholders of values in the expression."""
    paths: tuple[nodes.Path, ...]
    """All document paths in the order of the text."""
    checks: tuple[Callable[[Values], str | None], ...] = ()
    """Checks that need the values. They return an error message or None."""
    test: Test | None = None
    """The function that tests an item, if this is a condition."""

    @property
    def nested_heads(self) -> set[str]:
        """The top-level attributes of the expression's nested paths, such as `a` for `a.b` or `a[0]`."""
        return {str(path.steps[0]) for path in self.paths if len(path.steps) > 1}

    @property
    def heads(self) -> set[str]:
        """The attributes that the expression uses."""
        return {str(path.steps[0]) for path in self.paths}


_cache: dict[tuple[Any, ...], Prepared[Any]] = {}
"""The checked trees, oldest first. When the cache is full, the older half is removed."""


def _signature(names: Names | None, values: Values | None) -> tuple[Any, ...]:
    """Return the part of the cache key that has the attribute names and the types of the values."""
    return (
        tuple(names.items()) if names else None,
        tuple([(name, next(iter(value))) for name, value in values.items()]) if values else None,
    )


def _prepare(
    kind: str, text: str, names: Names | None, values: Values | None, make: Callable[[], Prepared[Tree]]
) -> Prepared[Tree]:
    """Return the checked tree from the cache, or call `make`. `kind` is the name of the parameter."""
    key = (kind, text, *_signature(names, values))
    prepared = _cache.get(key)
    try:
        if prepared is None:
            prepared = make()
            if len(_cache) >= THRESHOLDS.cached_expressions:
                for old in list(_cache)[: THRESHOLDS.cached_expressions // 2]:
                    del _cache[old]
            _cache[key] = prepared
        elif prepared.checks:
            assert values is not None
            for check in prepared.checks:
                message = check(values)
                if message is not None:
                    raise ExpressionError(message)
    except ExpressionError as error:
        raise ValidationException(f"Invalid {kind}: {error.message}") from None
    return prepared


def condition(
    text: str, names: Names | None, values: Values | None, kind: str = "ConditionExpression"
) -> Prepared[nodes.Condition]:
    """Parse and check the parameter `kind`, which may also be a FilterExpression or KeyConditionExpression. Raises
    ValidationException."""

    def make() -> Prepared[nodes.Condition]:
        parsed = parse_condition(text)
        resolver = ConditionResolver(names, values)
        resolver.not_size(parsed.condition)
        resolved = resolver.condition(parsed.condition)
        if parsed.redundant_parentheses and kind != "KeyConditionExpression":
            raise ExpressionError(REDUNDANT)
        resolver.raise_first("unknown function", "misused function", "reserved", "operand")
        return Prepared(
            resolved,
            frozenset(resolver.names),
            frozenset(resolver.values),
            tuple(resolver.paths),
            tuple(resolver.checks),
            condition_test(resolved),
        )

    return _prepare(kind, text, names, values, make)


def _parsed_update(text: str) -> nodes.Update:
    try:
        return parse_update(text)
    except TooLong:
        raise ExpressionError(TOO_LONG) from None  # for an update, the message of AWS does not contain the length


def update(text: str, names: Names | None, values: Values | None) -> Prepared[nodes.Update]:
    def make() -> Prepared[nodes.Update]:
        resolver = UpdateResolver(names, values)
        resolved = resolver.update(_parsed_update(text))
        resolver.raise_first(
            "reserved",
            "unknown function",
            "misused function",
            "section",
            "name",
            "value",
            "overlap",
            "conflict",
            "operand",
            "count",
            "type",
        )
        return Prepared(resolved, frozenset(resolver.names), frozenset(resolver.values), tuple(resolver.paths))

    return _prepare("UpdateExpression", text, names, values, make)


def projection(text: str, names: Names | None) -> Prepared[nodes.Projection]:
    def make() -> Prepared[nodes.Projection]:
        resolver = Resolver(names, None)
        paths: list[nodes.Path] = []
        for written in parse_projection(text).paths:
            path = resolver.path(written)
            overlaps(resolver, paths, path)
            paths.append(path)
        resolver.raise_first("reserved", "name", "overlap", "conflict")
        return Prepared(nodes.Projection(tuple(paths)), frozenset(resolver.names), frozenset(), tuple(paths))

    return _prepare("ProjectionExpression", text, names, None, make)


# the trees of PartiQL statements, which have no placeholders and no reserved words


def checked_condition(tree: nodes.Condition, values: Values) -> Test:
    """Check a condition and return the function that tests items. Raises ValidationException."""
    resolver = PlainConditionResolver(None, values)
    resolver.not_size(tree)
    resolved = resolver.condition(tree)
    try:
        resolver.raise_first("unknown function", "misused function", "operand")
    except ExpressionError as error:
        raise ValidationException(error.message) from None
    return condition_test(resolved)


def check_update(tree: nodes.Update, values: Values) -> None:
    """Check an update. Raises ValidationException."""
    resolver = PlainUpdateResolver(None, values)
    resolver.update(tree)
    try:
        resolver.raise_first("unknown function", "section", "overlap", "conflict", "operand", "count", "type")
    except ExpressionError as error:
        raise ValidationException(error.message) from None
