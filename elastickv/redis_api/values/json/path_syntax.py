"""Parses paths: JSONPath such as `$.books[?(@.price < 10)].title`, and legacy paths such as `.books[0]` or `books`."""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Any, Final

import orjson

from elastickv.redis_api.codecs.errors import RedisError
from elastickv.thresholds import THRESHOLDS

MAX_BYTES: Final = 8192
MAX_NESTING: Final = 16
"""The maximum depth of nested filters and parentheses."""


class Step:
    """`.name`, `[0,1]` or `..*`. A selector is a name, an index, a slice, WILDCARD, or the `Condition` of a filter."""

    def __init__(self, selectors: list[Any], descends: bool) -> None:
        self.selectors = selectors
        self.descends = descends

    def has_only_names(self) -> bool:
        return all(isinstance(selector, str) for selector in self.selectors)


WILDCARD: Final[Any] = object()


class Query:
    """The steps from the root (`$`) or, in a filter, from the value that is tested (`@`)."""

    def __init__(self, steps: list[Step], from_root: bool) -> None:
        self.steps = steps
        self.from_root = from_root
        keys = [step.selectors[0] for step in steps if len(step.selectors) == 1 and not step.descends]
        is_static = len(keys) == len(steps) and all(type(key) in (str, int) for key in keys)
        self.keys: list[Any] | None = keys if is_static else None
        """The names and indexes, if the steps consist of nothing else."""
        self.conditions = 0
        """The number of comparisons and other conditions in all filters. Only set for the query of a whole path."""
        self.may_overlap = any(step.descends or len(step.selectors) > 1 for step in steps)
        """Whether a value may match twice, or be inside of another match."""

    def depends_on(self, edited: Query) -> bool:
        """Whether an edit at the matches of another path may change what this whole path selects.

        Example: `$.messages[*].text` does not depend on `$.views`, because the paths part at their first name."""
        if self.conditions:  # a filter may look at any value
            return True
        for own, other in zip(self.steps, edited.steps, strict=False):
            if own.descends or other.descends:
                break
            if own.has_only_names() and other.has_only_names() and set(own.selectors).isdisjoint(other.selectors):
                return False
        return True


class Condition:
    """The operands of "||", "&&" and "!" are conditions. Those of "exists" and comparisons are queries or scalars."""

    def __init__(self, operator: str, operands: list[Any]) -> None:
        self.operator = operator
        self.operands = operands


class Path:
    def __init__(self, text: bytes, query: Query, legacy: bool) -> None:
        self.text = text
        self.query = query
        self.legacy = legacy
        """Whether this is a legacy path, for which commands answer with one value instead of an array of all
        matches."""
        self.is_root = not query.steps

    def shown(self) -> bytes:
        """Return the path for an error message. As in Redis, a legacy path is shown as JSONPath."""
        text = self.text[:256]
        if not self.legacy:
            return text
        return b"$" if self.is_root else (b"$" if text.startswith(b".") else b"$.") + text


_SPACES: Final = re.compile(r"\s*")
_NAME: Final = re.compile(r"""[^\s.\[\]()*,<>=!&|~?"']+""")
_QUOTED: Final = re.compile(r"""'(?>(?:[^'\\]+|\\.)*)'|"(?>(?:[^"\\]+|\\.)*)\"""", re.DOTALL)
_ESCAPE: Final = re.compile(r"(?:\\u[0-9a-fA-F]{4})+|\\.", re.DOTALL)
_INDEX: Final = r"\s*(-?[0-9]{1,20})?\s*"
_INDEX_OR_SLICE: Final = re.compile(rf"{_INDEX}(?:(:){_INDEX}(?::{_INDEX})?)?")
_SCALAR: Final = re.compile(r"-?[0-9]+(?:\.[0-9]+)?(?:[eE][+-]?[0-9]+)?|true|false|null")
_COMPARISON: Final = re.compile(r"==|!=|<=|>=|=~|<|>")


def parse_path(text: bytes) -> Path:
    """Parse a path, with a cache for short paths. Raises RedisError."""
    return _cached(text) if len(text) <= THRESHOLDS.cached_pattern_bytes else _parse(text)


def _parse(text: bytes) -> Path:
    if len(text) > MAX_BYTES:
        raise RedisError(b"ERR the path has more than %d bytes" % MAX_BYTES)
    try:
        decoded = text.decode().strip()
    except UnicodeDecodeError:
        raise RedisError(b"ERR the path is not valid UTF-8") from None
    if decoded == ".":
        return Path(text, Query([], True), True)
    legacy = decoded[:2] not in ("$", "$.", "$[")
    parser = _Parser(decoded, int(not legacy))
    steps = [Step([parser.name()], False)] if legacy and not decoded.startswith((".", "[")) else []
    steps += parser.steps()
    if parser.at < len(decoded):
        raise parser.error("'.' or '['")
    query = Query(steps, True)
    query.conditions = parser.conditions
    return Path(text, query, legacy)


_cached: Final = lru_cache(maxsize=256)(_parse)


class _Parser:
    def __init__(self, text: str, at: int) -> None:
        self._text = text
        self.at = at
        self.conditions = 0
        self._nesting = 0

    def error(self, expected: str) -> RedisError:
        message = f"ERR invalid path '{self._text[:256]}': expected {expected} at character {self.at + 1}"
        return RedisError(message.encode())

    def _match(self, pattern: re.Pattern[str]) -> str:
        found = pattern.match(self._text, self.at)
        if found is None:
            return ""
        self.at = found.end()
        return found[0]

    def _take(self, word: str) -> bool:
        found = self._text.startswith(word, self.at)
        self.at += len(word) if found else 0
        return found

    def _take_after_spaces(self, word: str) -> bool:
        self._match(_SPACES)
        return self._take(word)

    def name(self) -> Any:
        if self._take("*"):
            return WILDCARD
        if name := self._match(_NAME):
            return name
        raise self.error("a name")

    def steps(self) -> list[Step]:
        steps = []
        while True:
            descends = self._take("..")
            dotted = descends or self._take(".")
            if self._take("["):
                selectors = [self._selector()]
                while self._take_after_spaces(","):
                    selectors.append(self._selector())
                if not self._take("]"):
                    raise self.error("']'")
                steps.append(Step(selectors, descends))
            elif dotted:
                steps.append(Step([self.name()], descends))
            else:
                return steps

    def _selector(self) -> Any:
        if self._take_after_spaces("*"):
            return WILDCARD
        if self._take("?"):
            return self._any_of()
        if quoted := self._match(_QUOTED):
            return self._unquoted(quoted)
        found = _INDEX_OR_SLICE.match(self._text, self.at)
        assert found is not None, "all parts of the pattern are optional"
        if not (found[1] or found[2]):
            raise self.error("an index, a slice, a name in quotes, '*' or a filter")
        start, stop, step = [int(digits) if digits else None for digits in found.group(1, 3, 4)]
        if step is not None and step < 1:
            raise self.error("a slice with a positive step")
        self.at = found.end()
        return slice(start, stop, step) if found[2] else start

    def _unquoted(self, quoted: str) -> str:
        try:
            return _ESCAPE.sub(_unescaped, quoted[1:-1])
        except ValueError:
            raise self.error("a string with complete characters") from None

    def _any_of(self) -> Condition:
        self._nesting += 1
        if self._nesting > MAX_NESTING:
            raise RedisError(b"ERR the filters of the path are nested more than %d levels deep" % MAX_NESTING)
        choices = [self._all_of()]
        while self._take_after_spaces("||"):
            choices.append(self._all_of())
        self._nesting -= 1
        return choices[0] if len(choices) == 1 else Condition("||", choices)

    def _all_of(self) -> Condition:
        conditions = [self._condition()]
        while self._take_after_spaces("&&"):
            conditions.append(self._condition())
        return conditions[0] if len(conditions) == 1 else Condition("&&", conditions)

    def _condition(self) -> Condition:
        self.conditions += 1
        negated = self._take_after_spaces("!")
        if self._take_after_spaces("("):
            condition = self._any_of()
            if not self._take_after_spaces(")"):
                raise self.error("')', '&&', '||' or one of the comparisons ==, !=, <, <=, >, >= and =~")
        else:
            left = self._operand()
            self._match(_SPACES)
            if not negated and (operator := self._match(_COMPARISON)):
                condition = Condition(operator, [left, self._operand()])
            elif isinstance(left, Query):
                condition = Condition("exists", [left])
            else:
                raise self.error("a comparison")
        return Condition("!", [condition]) if negated else condition

    def _operand(self) -> Any:
        if self._take_after_spaces("@"):
            return Query(self.steps(), False)
        if self._take("$"):
            return Query(self.steps(), True)
        if quoted := self._match(_QUOTED):
            return self._unquoted(quoted)
        try:
            return orjson.loads(self._match(_SCALAR))
        except ValueError:
            raise self.error("'@', '$', a string, a number, true, false or null") from None


def _unescaped(found: re.Match[str]) -> str:
    """Decode an escape sequence of JSON, or \\'. Other sequences stay, because regular expressions use them."""
    sequence = found[0]
    if sequence == "\\'":
        return "'"
    return str(orjson.loads(f'"{sequence}"')) if len(sequence) > 2 or sequence[1] in '"\\/bfnrt' else sequence
