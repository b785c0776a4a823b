"""Turns an expression of APPLY or FILTER, such as `floor(@price * 1.19) >= $least`, into a function of a row."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from typing import Final

from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.search.expressions.effort import ResourceMeter
from elastickv.redis_api.search.expressions.functions import FUNCTIONS, Function
from elastickv.redis_api.search.expressions.operators import OPERATORS, Operator
from elastickv.redis_api.search.expressions.values import Row, Value
from elastickv.redis_api.search.schema.arguments import not_supported, shown

Evaluate = Callable[[Row], Value]

MAX_EXPRESSION_BYTES: Final = 256 << 10
MAX_TOKEN_BYTES: Final = 16 << 10
MAX_LEVELS: Final = 64

_OR, _AND, _NOT, _COMPARISON, _SUM, _PRODUCT, _POWER, _SIGN = range(1, 9)
_PRECEDENCE: Final = {
    b"||": _OR,
    b"&&": _AND,
    **dict.fromkeys((b"==", b"!=", b"<", b"<=", b">", b">="), _COMPARISON),
    **dict.fromkeys((b"+", b"-"), _SUM),
    **dict.fromkeys((b"*", b"/", b"%"), _PRODUCT),
    b"^": _POWER,
}
_SPACE: Final = re.compile(rb"\s*")
_TOKEN: Final = re.compile(
    rb"""(?P<number>(?:\d+\.?\d*|\.\d+)(?:[eE][-+]?\d+)?)
    |(?P<property>@(?:[\w.$\x80-\xff]|\\.)+)
    |(?P<parameter>\$\w+)
    |(?P<word>[A-Za-z_]\w*)
    |(?P<text>"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*')
    |(?P<symbol>\|\||&&|[=!<>]=|[-+*/%^<>!(),])""",
    re.VERBOSE | re.DOTALL,
)
_ESCAPED: Final = re.compile(rb"\\([^0-9A-Za-z\x80-\xff])")
_CONSTANTS: Final[dict[bytes, Value]] = {b"inf": float("inf"), b"null": None}


class Expression:
    """A parsed expression. Both the constructor and `evaluate` may raise RedisError."""

    def __init__(self, text: bytes, parameters: Mapping[bytes, bytes], effort: ResourceMeter) -> None:
        if len(text) > MAX_EXPRESSION_BYTES:
            raise RedisError(b"ERR an expression may have at most %d bytes" % MAX_EXPRESSION_BYTES)
        self.properties: dict[bytes, None] = {}
        """The properties that the expression reads, in the order in which they appear."""
        self._text = text
        self._parameters = parameters
        self._effort = effort
        self._kind: str | None = None
        self._token = b""
        self._start = self._end = self._levels = 0
        self._advance()
        self.evaluate = self._operation(_OR)
        if self._token:
            raise self._error(b"expected an operator")

    def _error(self, reason: bytes) -> RedisError:
        near = shown(self._text[self._start :]) if self._start < len(self._text) else b"the end"
        return RedisError(b"ERR Syntax error at offset %d of the expression, near %b: %b" % (self._start, near, reason))

    def _advance(self) -> bytes:
        """Consume the current token and return it. At the end of the text, the token is empty."""
        passed, space = self._token, _SPACE.match(self._text, self._end)
        assert space is not None
        self._start = start = space.end()
        match = _TOKEN.match(self._text, start, start + MAX_TOKEN_BYTES + 1)
        if match is not None and len(match[0]) <= MAX_TOKEN_BYTES:
            self._kind, self._token, self._end = match.lastgroup, match[0], match.end()
        elif start == len(self._text):
            self._kind, self._token = None, b""
        elif match is not None or self._text[start] in b"\"'":
            raise self._error(b"a text, name or number must end within %d bytes" % MAX_TOKEN_BYTES)
        else:
            raise self._error(b"unexpected character")
        self._effort.work(2 + len(self._token) // 16)
        return passed

    def _expect(self, symbol: bytes) -> None:
        if self._token != symbol:
            raise self._error(b"expected " + symbol)
        self._advance()

    def _operation(self, least: int) -> Evaluate:
        """Read operands, and the operators between them that have at least this precedence."""
        self._levels += 1
        if self._levels > MAX_LEVELS:
            raise RedisError(b"ERR an expression may have at most %d levels" % MAX_LEVELS)
        left = self._operand()
        while (precedence := _PRECEDENCE.get(self._token, 0)) >= least:
            # Equal operators form one chain, so a thousand alternatives are only one level.
            symbols, operands = [], []
            while _PRECEDENCE.get(self._token) == precedence:
                symbols.append(self._advance())
                operands.append(self._operation(_POWER if precedence == _POWER else precedence + 1))
            if precedence in (_OR, _AND):
                left = _logical([left, *operands], precedence == _OR, self._effort)
            else:
                left = _chain(left, list(zip(map(OPERATORS.__getitem__, symbols), operands, strict=True)), self._effort)
        self._levels -= 1
        return left

    def _operand(self) -> Evaluate:
        kind, token, use = self._kind, self._token, self._effort.use
        if kind is None or (kind == "symbol" and token not in (b"(", b"!", b"-", b"+")):
            raise self._error(b"expected a value")
        if kind == "word":
            return self._named()
        self._advance()
        if kind == "symbol":
            return self._after(token)
        if kind == "number":
            number = float(token)
            return lambda row: number
        if kind == "property":
            name = _ESCAPED.sub(rb"\1", token[1:])
            self.properties[name] = None
            return lambda row: use(row.get(name))
        text = _ESCAPED.sub(rb"\1", token[1:-1]) if kind == "text" else self._parameters.get(token[1:])
        if text is None:
            raise RedisError(b"ERR No such parameter %b" % shown(token[1:]))
        return lambda row: use(text)

    def _after(self, symbol: bytes) -> Evaluate:
        if symbol == b"(":
            inner = self._operation(_OR)
            self._expect(b")")
            return inner
        if symbol == b"!":
            negated = self._operation(_NOT)
            return lambda row: float(not negated(row))
        return _chain(lambda row: 0.0, [(OPERATORS[symbol], self._operation(_SIGN))], self._effort)

    def _named(self) -> Evaluate:
        name = self._token.lower()
        if name in _CONSTANTS:
            self._advance()
            constant = _CONSTANTS[name]
            return lambda row: constant
        if name == b"matched_terms":
            raise not_supported(b"the function matched_terms")
        if name not in FUNCTIONS and name != b"case":
            raise self._error(b"unknown function; the name of a property begins with @")
        self._advance()
        if name == b"case":
            condition, if_true, if_false = self._arguments(name, 3, 3)
            return lambda row: if_true(row) if condition(row) else if_false(row)
        function = FUNCTIONS[name]
        return _call(function, self._arguments(name, function.least, function.most), self._effort)

    def _arguments(self, name: bytes, least: int, most: int) -> list[Evaluate]:
        self._expect(b"(")
        arguments: list[Evaluate] = []
        while self._token not in (b")", b""):
            if arguments:
                self._expect(b",")
            arguments.append(self._operation(_OR))
        self._expect(b")")
        if not least <= len(arguments) <= most:
            allowed = b"%d" % least if least == most else b"%d to %d" % (least, most)
            raise RedisError(b"ERR the function %b takes %b arguments, not %d" % (name, allowed, len(arguments)))
        return arguments


def _logical(operands: list[Evaluate], decisive: bool, effort: ResourceMeter) -> Evaluate:
    """The first operand whose truth is `decisive` ends the evaluation."""

    def evaluate(row: Row) -> Value:
        effort.work(1)
        for operand in effort.paced(operands):
            if bool(operand(row)) is decisive:
                return float(decisive)
        return float(not decisive)

    return evaluate


def _chain(first: Evaluate, rest: list[tuple[Operator, Evaluate]], effort: ResourceMeter) -> Evaluate:
    def evaluate(row: Row) -> Value:
        value = first(row)
        for operator, operand in rest:
            effort.work(1)
            value = operator(value, operand(row))
        return value

    return evaluate


def _call(function: Function, arguments: list[Evaluate], effort: ResourceMeter) -> Evaluate:
    def evaluate(row: Row) -> Value:
        effort.work(function.steps + len(arguments) // 2)
        values = [argument(row) for argument in arguments]
        if function.bytes_per_unit:
            effort.work(sum([len(value) for value in values if isinstance(value, bytes)]) // function.bytes_per_unit)
        return effort.use(function.compute(*values)) if function.takes_null or None not in values else None

    return evaluate
