"""The commands for numbers, strings and booleans in documents."""

from __future__ import annotations

import math
import operator
from collections.abc import Callable
from typing import Any, Final

from elastickv.redis_api.codecs.arguments import INT64_MAX, INT64_MIN
from elastickv.redis_api.codecs.errors import RedisError, wrong_arity
from elastickv.redis_api.commands.json.matches import (
    changing_command,
    edit_each,
    existing,
    growing_command,
    one_or_all,
    read_command,
    save,
    wrong_type,
)
from elastickv.redis_api.commands.json.reads import length
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import Reply
from elastickv.redis_api.values.json.document import Location, argument
from elastickv.redis_api.values.json.path_syntax import parse_path
from elastickv.redis_api.values.json.stored import BOOLEAN, INTEGER, NUMBER, STRING, length_of, type_of
from elastickv.redis_api.values.json.text import encode
from elastickv.thresholds import THRESHOLDS

_NUMBERS: Final = (INTEGER, NUMBER)
_OVERFLOW: Final = RedisError(b"ERR numeric overflow")
_NOT_A_NUMBER: Final = RedisError(b"ERR result is not a number")


def _calculate(call: Call, operation: Callable[[Any, Any], Any]) -> Reply:
    path = parse_path(call.argv[2])
    operand = argument(call.db, call.argv[3]).root()
    if type_of(operand) not in _NUMBERS:
        raise wrong_type(NUMBER, operand)
    document = existing(call)

    def calculate(location: Location) -> Any:
        result = operation(document.at(location), operand)
        if type(result) is int and not INT64_MIN <= result <= INT64_MAX:
            raise _OVERFLOW
        if not math.isfinite(result):
            raise _NOT_A_NUMBER
        document.set(location, result)
        return result

    results = edit_each(document, path, _NUMBERS, calculate, "a number")
    save(call, document, path)
    if call.protocol == 3:
        return results[-1:] if path.legacy else results
    if path.legacy:
        return encode(results[-1])
    pieces, size = [], THRESHOLDS.document_packed_locations
    for at in range(0, len(results), size):
        pieces.append(encode(results[at : at + size])[1:-1])
        call.view.pause()
    return b"[%b]" % b",".join(pieces)


@manual("""
    JSON.NUMINCRBY key path value:double
    Adds to the numbers at a path.
    since: 8.0.0, complexity: O(N) for a path that visits N values
    example: JSON.NUMINCRBY json $.object.m{i} 1.5
    large: JSON.NUMINCRBY json $.object.* 1
""")
@changing_command("json.numincrby", arity=4)
def json_numincrby(call: Call) -> Reply:
    return _calculate(call, operator.add)


@manual("""
    JSON.NUMMULTBY key path value:double
    Multiplies the numbers at a path.
    since: 8.0.0, complexity: O(N) for a path that visits N values
    example: JSON.NUMMULTBY json $.object.m{i} 2
    large: JSON.NUMMULTBY json $.object.* 2
""")
@changing_command("json.nummultby", arity=4)
def json_nummultby(call: Call) -> Reply:
    return _calculate(call, operator.mul)


@manual("""
    JSON.NUMPOWBY key path value:double
    Raises the numbers at a path to a power.
    since: 8.0.0, complexity: O(N) for a path that visits N values
    example: JSON.NUMPOWBY json $.object.m{i} 2
    large: JSON.NUMPOWBY json $.object.* 2
""")
@changing_command("json.numpowby", arity=4)
def json_numpowby(call: Call) -> Reply:
    return _calculate(call, _power)


def _power(base: Any, exponent: Any) -> Any:
    if type(base) is int and type(exponent) is int and exponent >= 0:
        if abs(base) > 1 and exponent >= 64:
            raise _OVERFLOW
        return base**exponent
    try:
        return math.pow(base, exponent)
    except (OverflowError, ValueError):
        raise _NOT_A_NUMBER from None


@manual("""
    JSON.TOGGLE key path
    Turns true into false and false into true at a path.
    since: 8.0.0, complexity: O(N) for a path that visits N values
    example: JSON.TOGGLE json $.flag
    large: JSON.TOGGLE json $..*
""")
@changing_command("json.toggle", arity=3)
def json_toggle(call: Call) -> Reply:
    path = parse_path(call.argv[2])
    document = existing(call)

    def toggle(location: Location) -> Reply:
        value = not document.at(location)
        document.set(location, value)
        return encode(value) if path.legacy else int(value)

    results = edit_each(document, path, (BOOLEAN,), toggle, "a bool")
    save(call, document, path)
    return one_or_all(path, results)


@manual("""
    JSON.STRAPPEND key [path] value
    Appends a JSON string to the strings at a path.
    since: 8.0.0, complexity: O(N) for a value of N bytes, and for a path that visits N values
    example: JSON.STRAPPEND json $.text {q}more{q}
    large: JSON.STRAPPEND json $.text {q}{'x'*length}{q}
""")
@growing_command("json.strappend", arity=-3)
def json_strappend(call: Call) -> Reply:
    argv = call.argv
    if len(argv) > 4:
        raise wrong_arity("json.strappend")
    path = parse_path(argv[2] if len(argv) == 4 else b".")
    suffix = argument(call.db, argv[-1]).root()
    if type_of(suffix) != STRING:
        raise wrong_type(STRING, suffix)
    document = existing(call)

    def append(location: Location) -> int:
        document.append(location, (suffix,) if isinstance(suffix, str) else suffix.pieces())
        return length_of(document.at(location))

    lengths = edit_each(document, path, (STRING,), append, "a string")
    save(call, document, path)
    return one_or_all(path, lengths)


@manual("""
    JSON.STRLEN key [path]
    Returns the lengths in bytes of the strings at a path.
    since: 8.0.0, complexity: O(N) for a path that visits N values
    example: JSON.STRLEN json $.text
    large: JSON.STRLEN json $..*
""")
@read_command("json.strlen", arity=-2)
def json_strlen(call: Call) -> Reply:
    return length(call, STRING)
