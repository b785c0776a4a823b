"""The operators of expressions. They compute as C does, so no number causes an error."""

from __future__ import annotations

import math
import operator
from collections.abc import Callable
from typing import Any, Final

from elastickv.redis_api.search.expressions.values import Value, as_number, needed_number

Operator = Callable[[Value, Value], Value]


def _divide(left: float, right: float) -> float:
    return left / right if right else math.nan  # Redis has no infinity here


def _remainder(left: float, right: float) -> float:
    return math.fmod(left, right) if right and not math.isinf(left) else math.nan


def _power(base: float, exponent: float) -> float:
    try:
        return math.pow(base, exponent)
    except OverflowError:
        return -math.inf if base < 0 and exponent % 2 == 1 else math.inf
    except ValueError:
        return math.nan if base else math.inf


def _arithmetic(symbol: bytes, compute: Callable[[float, float], float]) -> Operator:
    name = b"the operator " + symbol

    def apply(left: Value, right: Value) -> Value:
        if left is None or right is None:
            return None
        return compute(needed_number(left, name), needed_number(right, name))

    return apply


def _ordering(symbol: bytes, holds: Callable[[Any, Any], bool]) -> Operator:
    name = b"the operator " + symbol

    def apply(left: Value, right: Value) -> Value:
        if left is None or right is None:
            return 0.0
        if isinstance(left, bytes) and isinstance(right, bytes):
            return float(holds(left, right))
        return float(holds(needed_number(left, name), needed_number(right, name)))

    return apply


def _are_equal(left: Value, right: Value) -> bool:
    if isinstance(left, float) or isinstance(right, float):
        return as_number(left) == as_number(right)
    return left == right


OPERATORS: Final[dict[bytes, Operator]] = {
    b"==": lambda left, right: float(_are_equal(left, right)),
    b"!=": lambda left, right: float(not _are_equal(left, right)),
    b"<": _ordering(b"<", operator.lt),
    b"<=": _ordering(b"<=", operator.le),
    b">": _ordering(b">", operator.gt),
    b">=": _ordering(b">=", operator.ge),
    b"+": _arithmetic(b"+", operator.add),
    b"-": _arithmetic(b"-", operator.sub),
    b"*": _arithmetic(b"*", operator.mul),
    b"/": _arithmetic(b"/", _divide),
    b"%": _arithmetic(b"%", _remainder),
    b"^": _arithmetic(b"^", _power),
}
