"""INCREX: adds to the number in a string within bounds, and sets its deadline, as rate limiters do.

The reply has the new number and the increment that was applied. A sum outside the bounds changes nothing, not even the
deadline; with SATURATE, the bound takes its place.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from dataclasses import dataclass
from fractions import Fraction
from typing import Final, TypeVar

from elastickv.redis_api.codecs import long_double
from elastickv.redis_api.codecs.arguments import INT64_MAX, INT64_MIN, integer
from elastickv.redis_api.codecs.errors import NOT_A_FLOAT, RedisError
from elastickv.redis_api.codecs.long_double import LongDouble
from elastickv.redis_api.codecs.options import EXPIRY, Options, Syntax
from elastickv.redis_api.codecs.replies import Raw
from elastickv.redis_api.commands.strings import command
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import Flag, Reply
from elastickv.redis_api.values import events
from elastickv.redis_api.values.records import Record, RecordType
from elastickv.redis_api.values.string.strings import number_in

Bound = TypeVar("Bound")

_SYNTAX: Final = Syntax(
    once=["BYINT step | BYFLOAT step", f"{EXPIRY} | PERSIST", "PERSIST | ENX", "LBOUND low", "UBOUND high", "SATURATE"]
)
_CROSSED_BOUNDS: Final = RedisError(b"ERR LBOUND can't be greater than UBOUND")


@dataclass(frozen=True, slots=True)
class _Outcome:
    number: bytes
    applied: bytes = b"0"
    accepted: bool = False


@dataclass(frozen=True, slots=True)
class _Float:
    """A `long double` and its exact value, by which it is compared. Unlike `number`, an infinite `value` has a sign."""

    number: LongDouble
    value: Fraction | float


def _exact(number: LongDouble, negative: bool = False) -> _Float:
    if number.infinite:
        return _Float(number, -math.inf if negative else math.inf)
    return _Float(number, number.mantissa * Fraction(2) ** number.exponent)


_HIGHEST: Final = _exact(long_double.LARGEST)
_LOWEST: Final = _exact(long_double.LARGEST.times(-1))


def _integer(text: bytes, name: bytes) -> int:
    return integer(text, RedisError(b"ERR %b is not an integer or out of range" % name))


def _float(text: bytes, name: bytes) -> _Float:
    number = long_double.parse(text)
    if number is None:
        raise RedisError(b"ERR %b is not a valid float" % name)
    return _exact(number, text.startswith(b"-"))


def _bound(options: dict[bytes, bytes], name: bytes, parse: Callable[[bytes, bytes], Bound], default: Bound) -> Bound:
    return parse(options[name], name) if name in options else default


class _Integers:
    event = b"incrby"

    def __init__(self, options: dict[bytes, bytes]) -> None:
        self._step = int(options.get(b"BYINT", b"1"))
        self._lower = _bound(options, b"LBOUND", _integer, INT64_MIN)
        self._upper = _bound(options, b"UBOUND", _integer, INT64_MAX)
        if self._lower > self._upper:
            raise _CROSSED_BOUNDS

    def add_to(self, text: bytes, saturate: bool) -> _Outcome:
        before = integer(text)
        after = min(max(before + self._step, self._lower), self._upper)
        if after != before + self._step and not saturate:
            return _Outcome(text)
        if not INT64_MIN <= after - before <= INT64_MAX:
            raise RedisError(b"ERR applied increment would overflow")
        return _Outcome(b"%d" % after, b"%d" % (after - before), True)

    def shown(self, text: bytes, protocol: int) -> Reply:
        return int(text)


class _Floats:
    event = b"incrbyfloat"

    def __init__(self, options: dict[bytes, bytes]) -> None:
        self._step = _float(options[b"BYFLOAT"], b"Increment").number
        self._lower = _bound(options, b"LBOUND", _float, _LOWEST)
        self._upper = _bound(options, b"UBOUND", _float, _HIGHEST)
        if self._lower.value > self._upper.value:
            raise _CROSSED_BOUNDS

    def add_to(self, text: bytes, saturate: bool) -> _Outcome:
        before = long_double.parse(text)
        if before is None:
            raise NOT_A_FLOAT
        if before.infinite:
            raise RedisError(b"ERR value cannot be Infinity")
        after = before + self._step
        total = _exact(after, self._step.mantissa < 0).value
        if after.infinite or not self._lower.value <= total <= self._upper.value:
            if not saturate:
                return _Outcome(before.text())
            after = self._lower.number if total <= self._lower.value else self._upper.number
        applied = after + before.times(-1)
        if applied.infinite:
            raise RedisError(b"ERR applied increment would be Infinity")
        return _Outcome(after.text(), applied.text(), True)

    def shown(self, text: bytes, protocol: int) -> Reply:
        return Raw(b",%b\r\n" % text) if protocol == 3 else text


@manual("""
    INCREX key [increment: BYFLOAT float:double | BYINT integer:integer] [SATURATE] [LBOUND lowerbound]
        [UBOUND upperbound]
        [expiration: EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST]
        [ENX]
    Increments the number at a key within bounds and sets its expiration time. Returns the number and the applied
        increment.
    since: 8.8.0, complexity: O(1)
    large (Redis 8): INCREX new BYFLOAT 1e4900 UBOUND 1e-4900 SATURATE
""")
@command("increx", arity=-2, flags=Flag.WRITE | Flag.DENYOOM | Flag.FAST, key_access=("RW ACCESS UPDATE",))
def increx(call: Call) -> Reply:
    options = Options(_SYNTAX, call.argv, 2)
    while option := options.next():  # as in Redis, an error in the increment comes before those of later options
        if option == b"BYINT":
            _integer(options.value, b"Increment")
        elif option == b"BYFLOAT" and _float(options.value, b"Increment").number.infinite:
            raise RedisError(b"ERR BYFLOAT increment cannot be Infinity")
    given = options.given
    numbers = _Floats(given) if b"BYFLOAT" in given else _Integers(given)
    deadline = 0 if b"PERSIST" in given else options.deadline(call.view.now_ms) or None
    if b"ENX" in given and deadline is None:
        raise RedisError(b"ERR ENX flag requires an expiration")
    record = call.db.typed(call.argv[1], RecordType.STRING)
    outcome = numbers.add_to(b"0" if record is None else number_in(call.view, record), b"SATURATE" in given)
    if outcome.accepted:
        keeps = b"ENX" in given and record is not None and record.deadline
        _write(call, record, outcome.number, None if keeps else deadline, numbers.event)
    return [numbers.shown(outcome.number, call.protocol), numbers.shown(outcome.applied, call.protocol)]


def _write(call: Call, record: Record | None, number: bytes, deadline: int | None, event: bytes) -> None:
    """Store the new number. A `deadline` of 0 removes the key's deadline, and None keeps it."""
    db, name = call.db, call.argv[1]
    if deadline and deadline <= call.view.due_ms:
        if record is not None:
            db.remove(record)
            db.notify(events.GENERIC, b"del", name)
        return
    if record is not None and deadline is None:
        db.rewrite(record, number)
    else:
        db.set_string(name, number, deadline or 0)
    db.notify(events.STRING, event, name)
    if deadline:
        db.notify(events.GENERIC, b"expire", name)
    elif deadline == 0 and record is not None and record.deadline:
        db.notify(events.GENERIC, b"persist", name)
