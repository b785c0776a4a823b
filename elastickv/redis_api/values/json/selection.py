"""Finds the values that a path selects, in the order of Redis, and refuses a path that costs too much."""

from __future__ import annotations

from collections.abc import Iterator
from operator import itemgetter
from typing import Any, Final

from elastickv.redis_api.codecs.errors import LimitError
from elastickv.redis_api.values.json import patterns
from elastickv.redis_api.values.json.document import Document, Location
from elastickv.redis_api.values.json.parts import BYTES_PER_STEP
from elastickv.redis_api.values.json.path_syntax import WILDCARD, Condition, Query, Step
from elastickv.redis_api.values.json.stored import (
    ARRAY,
    INTEGER,
    MISSING,
    NUMBER,
    OBJECT,
    STRING,
    Key,
    length_of,
    type_of,
)

MAX_MATCHES: Final = 1_000_000
FREE_STEPS: Final = 100_000
STEPS_PER_BYTE: Final = 4
MAX_STEPS: Final = 20_000_000
"""A path may take FREE_STEPS, and for each byte of the document STEPS_PER_BYTE and one for each condition, but not more
than this. That is enough to visit and test each value a few times, and too little for `$..*..*..*`."""

_TOO_MANY: Final = LimitError(b"ERR the path matches more than %d values" % MAX_MATCHES)
_TOO_COSTLY: Final = b"ERR the path needs more than the %d steps that are allowed for this document"
_CONTAINERS: Final = frozenset((ARRAY, OBJECT))
_NUMBERS: Final = frozenset((INTEGER, NUMBER))

Match = tuple[Location, Any]
_Visit = tuple[int, Location, Any]
"""(index of the path's next step, location, value)."""


def select(document: Document, query: Query) -> Iterator[Match]:
    """Yield the matches with their open values. The document must not change meanwhile."""
    if query.keys is None:
        return _Selection(document, query.conditions).all(query)
    found = follow(document, document.root(), query.keys)
    return iter(() if found is None else (found,))


def first_value(document: Document, query: Query) -> Any:
    """The value of the first match, or MISSING."""
    for _, value in select(document, query):
        return value
    return MISSING


def follow(document: Document, value: Any, keys: list[Any]) -> Match | None:
    """`select` for a path of names and indexes."""
    location: list[Key] = []
    for key in keys:
        if type(key) is int and key < 0:
            if type_of(value) != ARRAY or -key > len(value):
                return None
            key += len(value)
        value = document.values.child(value, key)
        if value is MISSING:
            return None
        location.append(key)
    return tuple(location), value


class _Selection:
    def __init__(self, document: Document, conditions: int) -> None:
        self._document = document
        self._values = document.values
        self._allowed = min(FREE_STEPS + (STEPS_PER_BYTE + conditions) * document.size_bytes, MAX_STEPS)
        self._spent = 0

    def all(self, query: Query) -> Iterator[Match]:
        for number, match in enumerate(self._matches(query, self._document.root())):
            if number == MAX_MATCHES:
                raise _TOO_MANY
            yield match

    def _spend(self, steps: int) -> None:
        self._spent += steps
        if self._spent > self._allowed:
            raise LimitError(_TOO_COSTLY % self._allowed)
        self._values.parts.work(steps)

    def _matches(self, query: Query, start: Any) -> Iterator[Match]:
        steps = query.steps
        first: _Visit = (0, (), start)
        stack: list[Iterator[_Visit]] = [iter((first,))]
        while stack:
            visit = next(stack[-1], None)
            if visit is None:
                stack.pop()
                continue
            number, location, value = visit
            self._spend(1)
            if number == len(steps):
                yield location, value
            elif type_of(value) in _CONTAINERS:
                stack.append(self._successors(steps[number], number, location, value))

    def _successors(self, step: Step, number: int, location: Location, value: Any) -> Iterator[_Visit]:
        self._spend(len(step.selectors) - 1)
        for selector in step.selectors:
            for key, child in self._selected(selector, value):
                yield number + 1, (*location, key), child
        if step.descends:
            for key, child in self._values.children(value):
                if type_of(child) in _CONTAINERS:
                    yield number, (*location, key), child
            self._spend(len(value))

    def _selected(self, selector: Any, value: Any) -> Iterator[tuple[Key, Any]]:
        if selector is WILDCARD:
            yield from self._values.children(value)
        elif isinstance(selector, Condition):
            for key, child in self._values.children(value):
                if self._holds(selector, child):
                    yield key, child
        elif isinstance(selector, slice):
            if type_of(value) == ARRAY:
                yield from self._values.elements(value, range(len(value))[selector])
        elif found := follow(self._document, value, [selector]):
            yield found[0][0], found[1]

    def _holds(self, condition: Condition, value: Any) -> bool:
        self._spend(1)
        operator, operands = condition.operator, condition.operands
        if operator in ("||", "&&"):
            decisive = operator == "||"
            for operand in operands:
                if self._holds(operand, value) == decisive:
                    return decisive
            return not decisive
        if operator == "!":
            return not self._holds(operands[0], value)
        if operator == "exists":
            return next(self._selected_by(operands[0], value), MISSING) is not MISSING
        compared = False
        for left in self._selected_by(operands[0], value):
            for right in self._selected_by(operands[1], value):
                self._spend(int(compared))
                compared = True
                if self._compare(operator, left, right):
                    return True
        return operator == "!=" and not compared

    def _selected_by(self, operand: Any, value: Any) -> Iterator[Any]:
        """The values of an operand. A comparison holds if it holds for any of them."""
        if not isinstance(operand, Query):
            return iter((operand,))
        start = self._document.root() if operand.from_root else value
        if operand.keys is None:
            return map(itemgetter(1), self._matches(operand, start))
        self._spend(len(operand.keys))
        found = follow(self._document, start, operand.keys)
        return iter(() if found is None else (found[1],))

    def _compare(self, operator: str, left: Any, right: Any) -> bool:
        kind, other_kind = type_of(left), type_of(right)
        if operator == "=~":
            return kind == other_kind == STRING and self._search(left, right)
        if operator in ("==", "!="):
            return self._equal(left, right) == (operator == "==")
        if kind == other_kind == STRING:
            left, right = self._string(left), self._string(right)
        elif kind not in _NUMBERS or other_kind not in _NUMBERS:
            return operator.endswith("=") and self._equal(left, right)
        if operator.startswith(">"):
            left, right = right, left
        return bool(left <= right if operator.endswith("=") else left < right)

    def _equal(self, left: Any, right: Any) -> bool:
        before = self._values.parts.steps
        equal = self._values.equal(left, right, self._values, True)
        self._spend(self._values.parts.steps - before)
        return equal

    def _string(self, value: Any) -> str:
        self._spend(len(value) // BYTES_PER_STEP)
        return self._values.whole_string(value)

    def _search(self, subject: Any, pattern: Any) -> bool:
        patterns.check_length(length_of(pattern))
        source = self._string(pattern)
        compiled = patterns.compiled(source, self._spend)
        self._spend(patterns.steps_for(compiled, length_of(subject)))
        text = self._values.whole_string(subject)
        widened = patterns.with_unicode_classes(source, text, self._spend)
        if widened != source:
            compiled = patterns.compiled(widened, self._spend)
            self._spend(patterns.steps_for(compiled, length_of(subject)))
        return compiled.search(text.encode()) is not None
